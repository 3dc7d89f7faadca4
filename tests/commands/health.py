"""Checks that a node shows what it does not serve: in /readyz, /metrics and `moldau check`."""

import json
import os
import struct
import time

from tests.commands.client import Client, expect
from tests.lib.batches import crc32c
from tests.lib.node import get, Node
from tests.lib.polling import wait_for

MONTH_MS = 30 * 86_400_000


def rewrite_metadata(node, replacements):
    """Stores values that only another version would accept, in place of as long ones."""
    for segment in (node.data / "__cluster_metadata-0").glob("*.log"):
        data = segment.read_bytes()
        for old, new in replacements.items():
            data = data.replace(old, new)
        data, at = bytearray(data), 0
        while at + 61 <= len(data) and (size := struct.unpack_from(">i", data, at + 8)[0]) > 0:
            struct.pack_into(">I", data, at + 17, crc32c(data[at + 21:at + 12 + size]))
            at += 12 + size
        segment.write_bytes(data)


def expect_reported(node, client, kind, words):
    wait_for(lambda: f"/readyz: {node.get('/readyz')}", lambda: words in node.get("/readyz")[1], 30)
    expect((page := node.get("/readyz"))[0] == 200, f"/readyz: {page}")
    expect(f'moldau_problems{{kind="{kind}"}} 1\n' in get(node, "/metrics")[1], "no metric")
    findings = json.loads(client.run("check", "--json", status=1).stdout)
    expect(any(f["rule"] == kind and words in f["what"] for f in findings), f"check: {findings}")


def stored_settings_lose_no_records(commands):
    node = Node(commands.folder / "stored", "server", ["log.retention.check.interval.ms=100"])
    client = Client(commands.folder, node.bootstrap)
    node.start()
    settings = {"repeated": "cleanup.policy=compact,compact",
                "unreadable": "retention.ms=77777777777", "ordinary": "retention.ms=88888888888"}
    old = int(time.time() * 1000) - MONTH_MS
    for topic, setting in settings.items():
        client.run("topic", "create", topic, "-c", setting)
        client.run("produce", topic, "-J", text=b"".join(
            json.dumps({"key": key, "value": "v", "timestamp": old}).encode() + b"\n"
            for key in "abc"))
    node.stop()
    rewrite_metadata(node, {b"77777777777": b"three years", b"88888888888": b"00000001000"})
    node.start()
    expect_reported(node, client, "cleanup-suspended",
                    "(unreadable): the stored value of retention.ms")

    def kept(topic):
        return client.output("consume", topic, "--from", "beginning", "--exit").count(b"\n")

    def wait_until_empty(topic):
        wait_for(f"retention empties {topic}", lambda: kept(topic) <= 0, 30)

    expect((kept("repeated"), kept("unreadable")) == (3, 3), "records are gone after the start")
    wait_until_empty("ordinary")
    expect((kept("repeated"), kept("unreadable")) == (3, 3), "retention has removed records")
    client.run("config", "set", "topic", "unreadable", "retention.ms=1000")
    wait_until_empty("unreadable")
    expect(get(node, "/readyz") == (200, "ready\n"), "the finding stays")
    node.stop()


def a_partition_out_of_service(commands):
    node = Node(commands.folder / "unserved", "server")
    client = Client(commands.folder, node.bootstrap)
    node.start()
    client.run("topic", "create", "orders")
    client.run("produce", "orders", text=b"one\n")
    node.stop()
    next((node.data / "orders-0").glob("*.log")).chmod(0)
    if os.getuid() == 0:
        node.command[:0] = ["setpriv", "--bounding-set=-dac_override,-dac_read_search",
                            "--inh-caps=-all"]
    node.start()
    client.run("produce", "orders", "--timeout", "1", text=b"two\n", status=1)
    expect_reported(node, client, "partition-not-served", "1 partition is not served (orders-0)")
    node.kill()


CHECKS = (stored_settings_lose_no_records, a_partition_out_of_service)
