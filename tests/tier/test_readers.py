"""The other readers of a log, on records that are only in a store that is slow or away."""

import contextlib
import json
import re
import subprocess

from tests.lib import segments
from tests.lib.balancers import add_listener
from tests.lib.harness import WAIT_SECONDS_MAX, expect, guards
from tests.tier import cold
from tests.tier.cold import ALL, COUNT
from tests.tier.sites import Site
from tests.tier.test_tiered_topics import CLIENT, client, committed, numbers_from

OFFSET_NOT_AVAILABLE = 78
IN_RACK = """
import sys
from confluent_kafka import Consumer, TopicPartition
consumer = Consumer({"bootstrap.servers": sys.argv[1], "group.id": "g", "client.rack": sys.argv[2],
                     "auto.offset.reset": "error", "enable.auto.commit": False})
consumer.assign([TopicPartition("t", 0, 0)])
for message in consumer.consume(int(sys.argv[3])):
    print(int(message.value().split()[0]))
"""


def page(site, path):
    status, text = site[1].get(path)
    expect(status == 200, text)
    return json.loads(text)


def scan(site, query):
    """The offsets on all pages of the console."""
    offsets, cursor = [], ""
    while cursor is not None:
        rest = cursor and f"&cursor={cursor}"
        one = page(site, f"/v1/topics/t/records?bytes=10&{query}{rest}")
        expect(one["not_seen"] == [], one["not_seen"])
        offsets += [item["offset"] for item in one["items"]]
        cursor = one["next"]
    return offsets


@guards("tier")
def test_the_console_waits_for_a_slow_store_and_names_one_that_fails(folder):
    with cold.far_site(folder) as (site, proxy):
        cold.fill(site, "t", partitions=2)
        expect(scan(site, "key=k7") == [7, 7], "a search")
        cold.restart(site)
        proxy.rule = cold.slowly(proxy)
        expect(sorted(scan(site, "order=oldest&limit=200")) == sorted(2 * ALL), "all pages")
        counts = page(site, f"/v1/topics/t/histogram?minutes={2 * COUNT}")["counts"]
        expect(sum(counts) == 2 * COUNT, counts)
        for rule, why in ((cold.refusing(proxy), "KAFKA_STORAGE_ERROR"),
                          (cold.for_segments(proxy, proxy.stall), "is slow")):
            proxy.rule = rule
            cold.restart(site)
            one = page(site, "/v1/topics/t/records?order=oldest")
            expect(one["items"] == [] and why in one["not_seen"][0], one)
            newest = page(site, "/v1/topics/t/records?limit=1")
            expect(newest["items"][0]["offset"] == COUNT - 1, newest)


@guards("tier")
def test_commands_and_links_wait_for_a_store_that_fails_and_then_is_slow(folder):
    commands = {
        "consume": ("consume", "t", "--from", "beginning", "--exit", "--format", "%o\\n"),
        "by time": ("consume", "t", "--from", f"@{cold.time_of(0)}", "--exit", "--format", "%o\\n"),
        "group": ("consume", "t", "-g", "g", "--from", "beginning", "--exit", "--format", "%o\\n"),
        "sql": ("sql", "--csv", "select offset as '-1' from t"),
        "logs": ("logs", "t", "--since", "30h", "--json")}
    with (cold.far_site(folder) as (site, proxy), Site(folder, "mirror") as mirror,
          contextlib.ExitStack() as stack):
        cold.fill(site, "t")
        proxy.rule = cold.refusing(proxy)
        mirror.run("link", "create", "in", "--source", site.bootstrap, "--topics", "t")
        readers = {name: stack.enter_context(cold.running(site, *command, "--timeout", 100))
                   for name, command in commands.items()}
        site.wait("a read has failed", lambda: "from the store" in site[1].log.read_text())
        proxy.rule = cold.slowly(proxy)
        outputs = {name: cold.output_of(reader) for name, reader in readers.items()}
        expect(len(outputs.pop("logs").splitlines()) == COUNT, "logs")
        for name, output in outputs.items():
            expect([n for n in cold.numbers_in(output) if n >= 0] == ALL, name)
        mirror.wait("all is mirrored", lambda: cold.read(mirror, "t") == ALL)
        cold.restart(site)
        mirror.run("link", "verify", "in")


@guards("tier")
def test_followers_and_one_address_serve_the_store_and_lags_count_it(folder):
    site = Site(folder, "site", 3, {
        "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"})
    for node in site:
        node.settings["broker.rack"] = f"rack{node.id}"
    ports = add_listener(site, "FRONT", settings={"moldau.routing": "any"})
    with site:
        cold.fill(site, "t")
        follower = next(node for node in site if node is not site.leader("t"))
        reader = subprocess.Popen([CLIENT[0], "-c", IN_RACK, site.bootstrap, f"rack{follower.id}",
                                   str(COUNT)], stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        expect(numbers_from(reader) == ALL, "in the follower's rack")
        expect(follower.metric("moldau_tier_downloaded_bytes_total") > 1e6, "who has served them")

        groups = [f"g{number}" for number in range(6)]
        for group in groups:
            site.run("group", "reset", group, "-t", "t", "--to", 0, "--execute")

        def lags(unit):
            text = "".join(node.get("/metrics")[1] for node in site)
            return list(map(float, re.findall(rf"^moldau_group_lag_{unit}\S+ (\S+)", text, re.M)))

        site.wait("each group has its age", lambda: len(lags("seconds")) == len(groups))
        expect(set(lags("records")) == {COUNT} and min(lags("seconds")) >= COUNT * 60, "the lags")

        cold.restart(site)
        for port in ports.values():
            expect(cold.read(site, "t", "-b", f"127.0.0.1:{port}") == ALL, f"through {port}")


@guards("tier")
def test_a_store_that_stalls_holds_up_no_lookup_of_a_local_record(folder):
    with cold.far_site(folder) as (site, proxy):
        site.tiered("t", 1, *cold.SETTINGS, "moldau.lookup=true", "local.retention.bytes=1500000")
        client(site, "write", "t", 0, 900)
        site.tier("sync")
        site.wait_until_cold("t")
        site.create_topic("local", 1, "--config", "moldau.lookup=true")
        # More indexes than may take in records at once.
        site.tiered("wide", 20, *cold.SETTINGS, "local.retention.ms=1")
        for partition in range(20):
            cold.write(site, "wide", [partition], partition)
        site.tier("sync")
        for partition in range(20):
            site.wait_until_cold("wide", partition)

        proxy.rule = cold.for_segments(proxy, proxy.stall)
        proxy.requests.clear()
        site.run("config", "set", "topic", "wide", "moldau.lookup=true")
        site.wait("it downloads", lambda: cold.downloads(proxy) >= 4)
        site.write("local", ["a:1"], "-K", ":")
        expect(site.run("get", "local", "a", "--timeout", 10).stdout == "1\n", "another topic")
        cold.restart(site)
        expect(cold.numbers_in(site.run("get", "t", 899, "--timeout", 10).stdout) == [899],
               "a local record of a topic with aborted transactions in the store")
        proxy.heal()
        found = site.run("get", "t", *range(900), "--timeout", WAIT_SECONDS_MAX, status=1).stdout
        expect(cold.numbers_in(found) == committed(900), "with the store")


@guards("tier")
def test_a_new_leader_does_not_deny_a_time_that_lies_beyond_its_high_watermark(folder):
    with Site(folder, "site", ["controller", "broker", "broker", "broker"],
              {"broker.session.timeout.ms": 120_000, "replica.lag.time.max.ms": 120_000}) as site:
        cold.fill(site, "t", "local.retention.bytes=1500000")
        first, second, third = (site[each] for each in site.partitions("t")[0]["replicas"])
        third.pause()
        site.write("t", [json.dumps({"value": "late", "timestamp": cold.time_of(COUNT)})],
                   "--json-lines", "--acks", 1)
        site.wait("the second has it", lambda: b"late" in segments.log_bytes(second.data / "t-0"))
        first.kill()
        site.wait("the second leads", lambda: site.leader("t") is second)
        expect(cold.list_offset(second, "t", cold.time_of(7))[:2] == (0, 7), "an early time")
        found = cold.list_offset(second, "t", cold.time_of(COUNT))
        expect(found[0] == OFFSET_NOT_AVAILABLE, found)
        third.resume()
        site.wait("it is found",
                  lambda: cold.list_offset(second, "t", cold.time_of(COUNT))[:2] == (0, COUNT))
