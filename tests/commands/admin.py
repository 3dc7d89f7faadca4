#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""The commands that look at a cluster and change it, against a node of ours; on_kafka.py runs most
of them against Apache Kafka too.

usage: tests/commands/admin.py LOG_FOLDER [NAME...]    with NAMEs, only the checks that contain one
"""

import json
import os
import pathlib
import re
import subprocess
import sys

from tests.commands import shells
from tests.commands.client import Client, end_on_sigterm, expect, run_checks
from tests.lib.node import MOLDAU, Node
from tests.lib.polling import wait_for

WAIT_SECONDS_MAX = 20


def eventually(look, wanted, what):
    """What a controller has written is in force a moment later."""
    wait_for(lambda: f"{what}: {look()}, not {wanted}", lambda: look() == wanted, WAIT_SECONDS_MAX)


def setting(commands, kind, name, key):
    found = commands.document("config", "describe", kind, name, "--all")
    values = {entry["key"]: (entry["value"], entry["source"]) for entry in found}
    return values.get(key)


def topic_settings(commands):
    commands.run("topic", "create", "set", "-p", "1")

    def retention():
        return setting(commands, "topic", "set", "retention.ms")

    planned = commands.output("config", "set", "topic", "set", "retention.ms=1h", "--dry-run")
    expect(b"would set retention.ms: 604800000 (7d) -> 3600000 (1h)" in planned, f"{planned}")
    expect(retention()[0] == "604800000", "a dry run has set something")
    commands.run("config", "set", "topic", "set", "retention.ms=1h", "segment.bytes=2MiB")
    eventually(retention, ("3600000", "topic"), "retention.ms")
    eventually(lambda: setting(commands, "topic", "set", "segment.bytes"), ("2097152", "topic"),
               "segment.bytes")
    # What holds for a broker is no topic's own, although its topics tell it.
    commands.run("config", "set", "broker", "1", "log.retention.bytes=1GiB")
    eventually(lambda: setting(commands, "topic", "set", "retention.bytes")[0], "1073741824",
               "retention.bytes")
    told = commands.output("config", "describe", "topic", "set", "retention.ms").decode()
    expect("retention.ms = 3600000 (1h)" in told and "from: topic" in told, told)
    listed = [entry for entry in commands.document("config", "list", "topic")
              if entry["name"] == "set"]
    expect({entry["key"] for entry in listed} == {"retention.ms", "segment.bytes"}, f"{listed}")
    commands.run("config", "unset", "broker", "1", "log.retention.bytes")
    undone = commands.output("config", "unset", "topic", "set", "retention.ms").decode()
    expect("3600000 (1h) -> " in undone, undone)
    eventually(lambda: retention()[0], "604800000", "retention.ms after unset")


def more_partitions(commands):
    commands.run("topic", "create", "grown", "-p", "1")

    def partitions():
        return {topic["topic"]: topic["partitions"]
                for topic in commands.document("topic", "list")}["grown"]

    planned = commands.output("topic", "alter", "grown", "-p", "3", "--dry-run")
    expect(planned == b"would alter topic grown\n", f"{planned}")
    expect(partitions() == 1, "a dry run has added partitions")
    done = commands.document("topic", "alter", "grown", "--partitions", "3")
    expect(done == [{"topic": "grown", "ok": True}], f"{done}")
    eventually(partitions, 3, "partitions")
    fewer = commands.run("topic", "alter", "grown", "-p", "2", "--json", status=1)
    expect(json.loads(fewer.stdout) ==
           [{"topic": "grown", "ok": False, "error": "INVALID_PARTITIONS"}], f"{fewer.stdout}")
    expect(b"grown" in fewer.stderr and b"would not be an increase" in fewer.stderr,
           f"{fewer.stderr}")
    commands.run("topic", "alter", "nothing", "-p", "2", status=1)
    commands.run("topic", "alter", "grown", status=2)


def wrong_settings(commands):
    commands.run("topic", "create", "wrong", "-p", "1")
    misspelt = commands.run("config", "set", "topic", "wrong", "retention.m=1", status=1)
    expect(b"did you mean retention.ms?" in misspelt.stderr, f"{misspelt.stderr}")
    unknown = commands.run("config", "describe", "topic", "wrong", "retention.m", status=1)
    expect(b"did you mean retention.ms?" in unknown.stderr, f"{unknown.stderr}")
    commands.run("config", "set", "topic", "wrong", "retention.ms=soon", status=1)
    commands.run("config", "set", "topic", "wrong", "retention.ms", status=2)
    commands.run("config", "describe", "topic", "nothing", status=1)
    commands.run("config", "describe", "planet", "x", status=2)


def other_settings(commands):
    for kind, name, key, value in (("broker", "all", "log.retention.ms", "7200000"),
                                   ("broker", "1", "log.retention.ms", "10800000"),
                                   ("client-metrics", "slow", "interval.ms", "60000"),
                                   ("group", "crowd", "consumer.session.timeout.ms", "50000")):
        commands.run("config", "set", kind, name, f"{key}={value}")

        def own(kind=kind, name=name, key=key):
            return [entry["value"] for entry in commands.document("config", "list", kind)
                    if (entry["name"], entry["key"]) == (name, key)]

        eventually(own, [value], f"{kind} {name}")
        commands.run("config", "unset", kind, name, key)
        eventually(own, [], f"{kind} {name} after unset")


def settings_without_effect(commands):
    """Whoever sets them is told at once, and `check` tells everybody else."""
    commands.run("topic", "create", "limited", "-p", "1")
    for kind, name, setting in (("group", "crowd", "streams.assignor.name=sticky"),
                                ("client-metrics", "slow", "interval.ms=60000"),
                                ("broker", "all", "num.io.threads=9"),
                                ("broker", "all", "min.insync.racks=2"),
                                ("broker", "all", "retention.ms=1000")):
        key = setting.split("=")[0]
        planned, = commands.document("config", "set", kind, name, setting, "--dry-run")
        expect(planned["no_effect"], f"{planned}")
        told = commands.output("config", "set", kind, name, setting).decode()
        expect(f"\n  without effect: {planned['no_effect']}\n" in told, told)

        def noted(key=key):
            found = json.loads(commands.run("check", "--json", status=None).stdout)
            return any(one["rule"] == "no-effect" and key in one["what"] for one in found)

        eventually(noted, True, f"a note about {key}")
        told = commands.output("config", "unset", kind, name, key)
        expect(b"without effect" not in told, f"{told}")
        eventually(noted, False, f"a note about {key} that is gone")
    works, = commands.document("config", "set", "topic", "limited", "retention.ms=1h")
    expect(works["no_effect"] == "", f"{works}")
    spelt, misspelt = commands.document(
        "config", "set", "broker", "all", "listener.name.plaintext.max.connections=900",
        "listener.name.plaintxt.max.connections=900", "--dry-run")
    expect(not spelt["no_effect"] and "listener" in misspelt["no_effect"], f"{spelt} {misspelt}")


def quotas(commands):
    def listed():
        return [(quota["entity"], quota["quotas"]) for quota in commands.document("quota", "list")]

    commands.run("quota", "set", "--user", "alice", "produce=10MB", "--dry-run")
    expect(listed() == [], "a dry run has set something")
    commands.run("quota", "set", "--user", "alice", "produce=10MB", "request=25")
    commands.run("quota", "set", "--any-client", "consume=1MiB")
    alice = ({"user": "alice"}, {"producer_byte_rate": 10_000_000, "request_percentage": 25})
    anybody = ({"client-id": None}, {"consumer_byte_rate": 1 << 20})
    eventually(lambda: sorted(listed(), key=str), sorted([alice, anybody], key=str), "quotas")
    expect(b"10MB" in commands.output("quota", "list"), "the table lacks a quota")
    commands.run("quota", "remove", "--user", "alice", "produce")
    alice = ({"user": "alice"}, {"request_percentage": 25})
    eventually(lambda: alice in listed(), True, "one quota gone")
    commands.run("quota", "remove", "--user", "alice")
    commands.run("quota", "remove", "--any-client")
    eventually(listed, [], "quotas after removal")
    commands.run("quota", "set", "--user", "alice", "speed=1", status=2)
    commands.run("quota", "set", "produce=1", status=2)


def cluster_at_a_glance(commands):
    told = commands.document("cluster")
    states = [(broker["id"], broker["state"]) for broker in told["brokers"]]
    expect(states == [(1, "up")], f"{told}")
    expect(told["partitions_without_leader"] == 0 and len(told["cluster_id"]) == 22, f"{told}")
    expect(b"healthy" in commands.output("cluster"), "not healthy")
    features = {feature["feature"]: feature["finalized"]
                for feature in commands.document("cluster", "features")}
    expect(features["metadata.version"] >= 25, f"{features}")
    disks, = commands.document("cluster", "disks")
    expect(disks["dirs"][0]["free_bytes"] > 0, f"{disks}")
    quorum = commands.document("quorum")
    expect(quorum["leader"] == 1 and quorum["nodes"][0]["role"] == "leader", f"{quorum}")
    expect(b"1 voter: 0 may fail" in commands.output("quorum"), "no word about failures")


def check_a_cluster(commands):
    def rules():
        done = subprocess.run([MOLDAU, "check", "--json"], env=commands.environment,
                              capture_output=True, timeout=60, check=False)
        expect(b"not checked" not in done.stderr, f"{done.stderr}")
        return {(found["rule"], found["gravity"]): found for found in json.loads(done.stdout)}

    commands.run("topic", "create", "risky", "-p", "1")
    commands.run("produce", "risky", text=b"unread\n")
    commands.run("group", "reset", "idle", "--to", "beginning", "--topic", "risky", "--execute")
    before = rules()
    expect(("unclean-election", "danger") not in before, f"{before}")
    commands.run("config", "set", "topic", "risky", "unclean.leader.election.enable=true",
                 "retention.ms=-1")
    eventually(lambda: ("unclean-election", "danger") in rules(), True, "the danger is found")
    found = rules()[("unclean-election", "danger")]
    expect(found["where"] == "risky", f"{found}")
    commands.run("check", status=1)
    fix = found["fix"].split()
    expect(fix[0] == "moldau", f"{fix}")
    commands.run(*fix[1:])  # as told
    eventually(lambda: ("unclean-election", "danger") in rules(), False, "after the fix")


def check_fixes_a_brokers_own_value(commands):
    def fixes():
        findings = json.loads(commands.run("check", "--json", status=None).stdout)
        return [found["fix"] for found in findings if found["rule"] == "unclean-election"]

    key = "unclean.leader.election.enable"
    commands.run("topic", "create", "inheriting", "-p", "1")
    commands.run("config", "set", "broker", "1", f"{key}=true")
    eventually(fixes, [f"moldau config set broker 1 {key}=false"] * 2, "for broker and topics")
    commands.run(*fixes()[0].split()[1:])
    eventually(fixes, [], "after the fix")
    commands.run("config", "unset", "broker", "1", key)


def unknown_names_are_explained(commands):
    for command, hint in ((("group", "delete"), b"`moldau group list`"),
                          (("txn", "abort"), b"`moldau txn list`")):
        error = commands.run(*command, "nobody", status=1).stderr
        expect(b"nobody does not exist" in error and hint in error, f"{error}")


def check_a_file(commands):
    file = commands.folder / "server.properties"
    file.write_text("process.roles=broker,controller\nnode.id=1\nlog.dirs=/tmp/kafka\n"
                    "controller.listener.names=CONTROLLER\nnum.partition=3\n"
                    "listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\n"
                    "controller.quorum.bootstrap.servers=localhost:9093\n")
    done = commands.run("check", str(file), status=1)
    for words in (b"danger  the data is in /tmp/kafka", b"did you mean num.partitions?",
                  f"{file}:5".encode()):
        expect(words in done.stdout, f"{words} is not in {done.stdout.decode()}")
    expect(b"\x1b[" not in done.stdout, "colour without a terminal")
    colour_on_a_terminal(commands, file, done.stdout)
    commands.run("check", "/nowhere/server.properties", status=2)


def colour_on_a_terminal(commands, file, plain):
    """There only, and not for those who want none; the words are the same."""
    kept = commands.environment
    try:
        commands.environment = {**kept, "NO_COLOR": "1"}
        shown = commands.shown("check", str(file), status=1).replace(b"\r\n", b"\n")
        expect(shown == plain, f"with NO_COLOR: {shown}")
        del commands.environment["NO_COLOR"]
        shown = commands.shown("check", str(file), status=1).replace(b"\r\n", b"\n")
        expect(b"\x1b[31mdanger\x1b[0m" in shown, f"no colour on a terminal: {shown}")
        expect(re.sub(rb"\x1b\[\d+m", b"", shown) == plain, f"other words on a terminal: {shown}")
    finally:
        commands.environment = kept


def profiles(commands):
    file = commands.folder / "profiles"
    bootstrap = commands.environment["MOLDAU_BOOTSTRAP"]
    file.write_text(f"[default]\nbootstrap.servers={bootstrap}\n\n[lost]\n"
                    "bootstrap.servers=127.0.0.1:1\nrequest.timeout.ms=500\n")
    kept = commands.environment
    commands.environment = {**kept, "MOLDAU_PROFILES": str(file)}
    try:
        lost = commands.run("cluster", "--profile", "lost", status=1)
        expect(b"127.0.0.1:1" in lost.stderr, f"{lost.stderr}")
        unknown = commands.run("cluster", "--profile", "moon", status=2)
        expect(b"it has default, lost" in unknown.stderr, f"{unknown.stderr}")
        del commands.environment["MOLDAU_BOOTSTRAP"]
        expect(commands.document("cluster")["brokers"], "the default profile is not used")
        commands.run("cluster", "--bootstrap", "127.0.0.1:1", "--timeout", "0.5", status=1)
        client = commands.folder / "client.properties"
        client.write_text(f"bootstrap.servers={bootstrap}\nacks=all\n")
        expect(commands.document("cluster", "--profile", str(client)), "a client.properties")
    finally:
        commands.environment = kept


def watching(commands):
    """An answer a line, again and again; a topic that is made meanwhile is in it."""
    with subprocess.Popen([MOLDAU, "topic", "list", "--json", "--watch", "0.1"],
                          env=commands.environment, stdout=subprocess.PIPE) as process:
        try:
            json.loads(process.stdout.readline())
            commands.run("topic", "create", "seen", "-p", "1")
            for _ in range(int(WAIT_SECONDS_MAX / 0.1)):
                listed = json.loads(process.stdout.readline())
                if any(topic["topic"] == "seen" for topic in listed):
                    return
            expect(False, "the new topic was never listed")
        finally:
            process.kill()


def watching_every_state(commands):
    """Whatever shows a state shows it again."""
    for line in ("topic list", "group list", "quota list", "cluster", "cluster disks",
                 "cluster features", "quorum", "check"):
        with commands.start(*line.split(), "--json", "--watch", "0.1") as process:
            answers = [process.stdout.readline() for _ in range(2)]
        expect(all(answers), f"{line} --watch: {answers}")
        expect(all(json.loads(answer) is not None for answer in answers), f"{line}: {answers}")


def metrics(commands):
    http = f"127.0.0.1:{commands.node.http}"
    commands.run("topic", "create", "measured", "-p", "1")
    topics, = commands.document("metrics", "--http", http, "cluster_topics")
    expect(topics["value"] >= 1, f"{topics}")
    table = commands.output("metrics", "--http", http, "request_seconds", "CreateTopics").decode()
    expect("moldau_request_seconds" in table and "P99" in table, table)
    nobody = commands.run("metrics", "--http", "127.0.0.1:1", status=1)
    expect(b"moldau.http.listener" in nobody.stderr, f"{nobody.stderr}")


KAFKA_TOO = (topic_settings, more_partitions, wrong_settings, other_settings, quotas,
             cluster_at_a_glance, check_a_cluster, profiles, watching, watching_every_state,
             *shells.CHECKS)
OURS = (settings_without_effect, check_fixes_a_brokers_own_value, unknown_names_are_explained,
        check_a_file, metrics)


def main():
    end_on_sigterm()
    logs = pathlib.Path(sys.argv[1]).resolve()
    node = Node(logs / "admin", "server")
    node.start()
    commands = Client(logs / "admin" / "files", node.bootstrap)
    commands.node = node
    status = run_checks((*KAFKA_TOO, *OURS), commands, sys.argv[2:])
    node.stop()
    return status


if __name__ == "__main__":
    sys.exit(main())
