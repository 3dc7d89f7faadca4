"""A copy by `sql --into`, or by `consume` and `produce`, has the same records or says why not."""

import base64
import json
import time
import uuid

from tests.lib.harness import guards
from tests.registry.registries import (
    consume, decoded, expect_equal, expect_in, framed, ok, put, register, registry_cluster,
)

PROMPT_GROUPS = {"group.initial.rebalance.delay.ms": 0}
COMMITTED = "--isolation", "read_committed"
CENTS = {"name": "cents", "type": "long"}
DAY_MS = 86_400_000


def avro(name, *fields):
    return {"type": "record", "name": name, "fields": [CENTS, *fields]}


def write(cluster, topic, records, *options, status=0):
    lines = "".join(json.dumps(record) + "\n" for record in records)
    return cluster.run("produce", topic, "-J", *options, text=lines, status=status).stderr


def by_header(header, payload):
    return {"value_base64": base64.b64encode(payload).decode(), "headers": [
        {"name": "__value_schema_id", "value_base64": base64.b64encode(header).decode()}]}


def saved(cluster, topic):
    lines = consume(cluster, topic, "--json", *COMMITTED).stdout.split("\n")[:-1]
    return [json.loads(line) | {"topic": "", "offset": 0} for line in lines]


def letters(cluster, topic):
    return [{header["name"]: header["value"] for header in record["headers"]}
            for record in saved(cluster, topic)]


def into(cluster, topic, query, *options, status=0):
    return cluster.run("sql", "--into", topic, "-g", topic, *options, query, status=status).stderr


@guards("copies")
def test_a_refused_row_is_a_dead_letter(folder):
    with registry_cluster(folder, settings=PROMPT_GROUPS) as cluster:
        number = register(cluster[1], "clean-value", avro("Bet"))
        cluster.create_topic("clean", 1, "--config", "moldau.schema.value=full")
        bad = {3: framed(number, b"\2extra"), 4: framed(99, b"\2"), 20: b"plain",
               49: framed(number, b"")}
        put(cluster, "raw", *(bad.get(n, framed(number, bytes([2 * n]))) for n in range(50)))
        write(cluster, "raw", [by_header(framed(number, b""), b"P")])
        good = [record for n, record in enumerate(saved(cluster, "raw")) if n not in bad]
        query = "SELECT key, value FROM raw"
        expect_in("offset 3; --dead-letter", into(cluster, "clean", query, status=1))
        expect_equal(saved(cluster, "clean"), good[:3])
        for summary in "48 records read, 44 written, 4 set aside", "0 records read":
            expect_in(summary, into(cluster, "clean", query, "--dead-letter", "bad"))
        expect_equal(saved(cluster, "clean"), good)
        expect_equal([int(each["moldau.offset"]) for each in letters(cluster, "bad")], list(bad))

        for wrong in ("value ->> 'cents' AS value", "value, 'now' AS timestamp",
                      "json_object('bet', value) AS value",
                      "iif(offset > 1, json_object('a'), value) AS value"):
            into(cluster, "out", f"SELECT {wrong} FROM clean", "--dead-letter", "none", status=2)
        expect_equal(saved(cluster, "none"), [])

        # No record stops a sound query, even as the only one that a run meets.
        query = ("SELECT json_set(value, value ->> 'path', 1) AS value, "
                 "value ->> 'at' AS timestamp FROM odd")
        for odd in (framed(99, b""), b'{"at":"x","path":"$.a"}', b'{"path":"a"}',
                    framed(number, b"\2")):
            put(cluster, "odd", odd)
            said = into(cluster, "even", query, "--dead-letter", "bad", status=1)
            expect_in("1 set aside", said)
            expect_in("nothing but dead letters", said)


@guards("copies")
def test_refusals_are_found_without_describe_configs(folder):
    acls = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found": "true"}
    with registry_cluster(folder, settings=PROMPT_GROUPS | acls) as cluster:
        cluster.create_topic("raw", 1, "--config", f"message.timestamp.after.max.ms={9 * DAY_MS}")
        small = "--config", "max.message.bytes=2000"
        cluster.create_topic("out", 1, *small, "--config", "cleanup.policy=compact")
        cluster.create_topic("bad", 1, *small)
        cluster.run("acl", "allow", "ANONYMOUS", "read,write", "topic:out", "topic:bad")
        ahead = int(time.time() * 1000) + DAY_MS
        bad = {2: {"key": None}, 5: {"value": "x" * 3000}, 9: {"timestamp": ahead}}
        write(cluster, "raw",
              ({"key": str(n), "value": "v" * 700} | bad.get(n, {}) for n in range(12)))
        into(cluster, "out", "SELECT key, value FROM raw", "--dead-letter", "bad")
        expect_equal([int(record["key"]) for record in saved(cluster, "out")],
                     [n for n in range(12) if n not in bad])
        expect_equal([[each.get(f"moldau.{name}") for name in ("offset", "omitted", "timestamp")]
                      for each in letters(cluster, "bad")],
                     [["2", None, None], ["5", "true", None], ["9", None, str(ahead)]])
        put(cluster, "bad", b"v")
        expect_equal(cluster[1].metric('moldau_audit_entries_total{kind="denial"}'), 0)


@guards("copies", short=True)
def test_decoded_lines_become_the_same_records(folder):
    with registry_cluster(folder) as cluster:
        old = register(cluster[1], "a", avro("Deposit"))
        new = register(cluster[1], "a", avro("Deposit", {"name": "n", "type": "int", "default": 1}))
        guid = uuid.UUID(ok(cluster[1], "GET", "/subjects/a/versions/1")["guid"]).bytes
        put(cluster, "a", framed(old, b"\2"), framed(new, b"\2\4"), (b"gone", None))
        write(cluster, "a", [by_header(b"\1" + guid, b"\6")])
        proto = register(cluster[1], "p", 'syntax = "proto3"; message A { int32 n = 1; } '
                         "message B { int32 n = 1; } message C { int32 m = 1; }", "PROTOBUF")
        put(cluster, "p", *(framed(proto, at + b"\x08\1") for at in (b"\0", b"\2\2", b"\2\4")))
        write(cluster, "p", [by_header(framed(proto, b"\2\4"), b"\x08\1")])
        for topic in "ap":
            write(cluster, f"{topic}-copy", decoded(cluster, topic), "--schema", topic)
            expect_equal(saved(cluster, f"{topic}-copy"), saved(cluster, topic))

        register(cluster[1], "w", avro("Withdrawal"))
        deposit = decoded(cluster, "a")[:1]
        expect_in("another record", write(cluster, "w", deposit, "--schema", "w", status=2))
        write(cluster, "w", deposit, "--schema", "w", "--schema-version", 1)
        foreign = [deposit[0] | {"value_schema": 77}]
        expect_in("warning", write(cluster, "w", foreign, "--schema", "w"))
        expect_in("encoded already",
                  write(cluster, "w", saved(cluster, "a"), "--schema", "a", status=2))


@guards("copies")
def test_a_copy_that_will_differ_is_warned_of(folder):
    with registry_cluster(folder, settings=PROMPT_GROUPS) as cluster:
        cluster.create_topic("old", 1, "--config", "retention.ms=-1")
        records = [{"key": "k", "value": "v", "timestamp": 1000, "offset": 0}] * 2
        expect_equal(write(cluster, "old", records, "-q", "--transactional-id", "t"), "")
        expect_equal(consume(cluster, "old", "--json").stderr, "")
        cluster.create_topic("brief", 1, "--config", "retention.ms=60000")
        expect_in("older than retention.ms=60000", write(cluster, "brief", records, status=2))
        expect_equal(saved(cluster, "brief"), [])
        for topic, setting, words in (
                ("small", "retention.bytes=3", "retention.bytes=3"),
                ("keyed", "cleanup.policy=compact", "is compacted"),
                ("stamped", "message.timestamp.type=LogAppendTime", "replaces")):
            cluster.create_topic(topic, 1, "--config", setting, "--config", "retention.ms=-1")
            expect_equal(write(cluster, topic, records, "-q").count(words), 1)
        register(cluster[1], "brief-value", avro("Bet"))
        expect_in("subject brief-value", write(cluster, "brief", [{"value": "v"}]))
        said = into(cluster, "brief", "SELECT value FROM old", status=1)
        expect_in("older than retention.ms", said)
