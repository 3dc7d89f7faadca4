"""Topics that demand schemas: moldau.schema.value, key and subject."""

import json
import random
import time
import types
import uuid

from tests.lib.balancers import add_listener
from tests.lib.batches import (
    INVALID_RECORD, NOT_ENOUGH_REPLICAS, Record, batch, produce, produce_all, varint,
)
from tests.lib.harness import Cluster, expect
from tests.lib.regions import Region
from tests.registry.registries import (
    call, expect_in, framed, ok, register, registry_cluster, with_registry,
)

BET = """syntax = "proto3"; package bets;
         message Bet { repeated Leg legs = 1; } message Leg { double odds = 1; bytes note = 2; }"""
GOOD_BET = b"\0\x0a\x00"
BAD_BET = b"\0\x0a\x00\x0a\x02\x08\x01"  # legs[1].odds is a varint


def create(cluster, topic, **settings):
    options = [word for key, value in settings.items()
               for word in ("--config", f"moldau.schema.{key}={value}")]
    cluster.create_topic(topic, 1, *options)


def expect_stored(outcome, offset):
    expect((outcome.error, outcome.offset) == (0, offset), f"{outcome}")


def expect_refused(outcome, index, *words):
    expect(outcome.error == INVALID_RECORD and list(outcome.refused) == [index], f"{outcome}")
    for word in (f"record {index} ", *words):
        expect(word in outcome.refused[index] and word in outcome.message, f"{word}: {outcome}")


def check_ids(cluster, node):
    create(cluster, "ids", value="id", key="id")
    value = register(node, "ids-value", BET, "PROTOBUF")
    key = register(node, "ids-key", '"string"')
    good = Record(framed(value, BAD_BET), framed(key, b""))
    expect_refused(produce(node, "ids", good, b'{"plain":1}'), 1, "names no schema")
    expect_refused(produce(node, "ids", good, good, framed(999, b"")), 2, "id 999")
    expect_refused(produce(node, "ids", good, framed(key, b"")), 1, "subject ids-value")
    expect_refused(produce(node, "ids", Record(None, b"k")), 0, "The key names no schema")
    expect_stored(produce(node, "ids", good, Record(None, good.key), good.value), 0)
    # The node has the schema in its cache, without this subject.
    ok(node, "PUT", "/config/ids-value", {"compatibility": "NONE"})
    expect(register(node, "ids-value", '"string"') == key, "the schema has another id")
    expect_stored(produce(node, "ids", framed(key, b"")), 3)
    many = [framed(1000 + number, b"") for number in range(300)]
    expect("id 1000," in produce(node, "ids", *many).message, "a flood of ids")


def check_bytes(cluster, node):
    create(cluster, "bets", value="full")
    schema = register(node, "bets-value", BET, "PROTOBUF")
    good, bad = framed(schema, GOOD_BET), framed(schema, BAD_BET)
    # A Leg that is checked off the loop, and is longer than the window of a compressed batch.
    large = framed(schema, b"\x02\x02\x12" + varint(40_000) + random.Random(1).randbytes(80_000))
    for packed in (False, True):
        for first in (good, large):
            expect_refused(produce(node, "bets", first, bad, packed=packed), 1, "legs[1].odds")
    expect_refused(produce(node, "bets", large[:-1], packed=True), 0, "note")
    expect_stored(produce(node, "bets", large, good, None, packed=True), 0)
    guid = uuid.UUID(ok(node, "GET", "/subjects/bets-value/versions/1")["guid"])
    header = [("__value_schema_id", b"\1" + guid.bytes + b"\0")]
    expect_refused(produce(node, "bets", Record(BAD_BET[1:], None, header)), 0, "legs[1].odds")
    expect_stored(produce(node, "bets", Record(GOOD_BET[1:], None, header)), 3)
    for options in ((), ("--transactional-id", "t")):
        error = cluster.run("produce", "bets", *options, text="plain\n", status=1).stderr
        expect("names no schema" in error, error)
    status, body = call(types.SimpleNamespace(registry=node.http), "POST",
                        "/v1/topics/bets/records", "{}", {"Content-Type": "application/x-ndjson"})
    expect(status == 400 and "names no schema" in str(body), f"{status} {body}")
    cluster.run("config", "set", "topic", "bets", "moldau.schema.value=none")
    cluster.wait("the demand ends", lambda: produce(node, "bets", b"plain").error == 0)


def check_naming(cluster, node):
    cases = (("a", "record", "bets.Bet"), ("b", "topic-record", "b-bets.Bet"))
    for topic, naming, subject in cases:
        create(cluster, topic, value="id", subject=naming)
        schema = register(node, subject, BET, "PROTOBUF")
        bet, leg = framed(schema, GOOD_BET), framed(schema, b"\x02\x02")
        expect_refused(produce(node, topic, bet, leg), 1, subject.replace("Bet", "Leg"))
        expect_stored(produce(node, topic, bet), 0)
    cluster.run("config", "set", "topic", "a", "moldau.schema.key=id")
    cluster.wait("keys are checked", lambda: produce(node, "a", Record(bet, b"plain")).error)
    cluster.run("config", "set", "topic", "b", "moldau.schema.subject=topic")
    cluster.wait("the subject is b-value", lambda: produce(node, "b", bet).error)


def check_erasure(cluster, node):
    cluster.create_topic("people", 1, "--config", "cleanup.policy=compact")
    cluster.wait("a key without a schema is stored",
                 lambda: produce(node, "people", Record(b"v", b"old")).error == 0)
    register(node, "people-key", '"string"')
    guid = uuid.UUID(ok(node, "GET", "/subjects/people-key/versions/1")["guid"])
    cluster.run("config", "set", "topic", "people", "moldau.schema.key=full")
    cluster.wait("keys are checked", lambda: produce(node, "people", Record(b"v", b"old")).error)
    named = Record(b"v", b"\x06ann", [("__key_schema_id", b"\1" + guid.bytes)])
    expect(produce(node, "people", named).error == 0, "the header does not name the schema")
    cluster.run("topic", "erase", "people", "--hex", "06616e6e", "--execute")
    said = cluster.run("topic", "erase", "people", "old", "--execute", status=1).stdout
    expect("config set topic people moldau.schema.key=none" in said, said)
    cluster.set_on_all_brokers("topic", "people", "moldau.schema.key", "none")
    cluster.run("topic", "erase", "people", "old", "--execute")
    cluster.run("topic", "delete", "people")


def check_costly_schema(cluster, node):
    create(cluster, "costly", value="full")
    schema = register(node, "costly-value", {"allOf": [{}] * 30_000, "not": {"const": 2}}, "JSON")
    good, bad = framed(schema, b"1"), framed(schema, b"2")
    # The loop leaves these small batches to a worker, which judges all of their records.
    for packed in (False, True):
        expect_refused(produce(node, "costly", *[good] * 9, bad, packed=packed), 9, '"not"')
    outcome = produce(node, "costly", *[good] * 1100)
    expect(outcome.error == INVALID_RECORD and "smaller batches" in outcome.message, f"{outcome}")
    expect_stored(produce(node, "costly", *[good] * 10), 0)


def test_a_bad_record_is_named_and_nothing_of_its_batch_is_stored(folder):
    with registry_cluster(folder) as cluster:
        for check in (check_ids, check_bytes, check_naming, check_erasure):
            check(cluster, cluster[1])
        error = cluster.run("cluster", "features", "downgrade", "moldau.version=0", status=1).stderr
        expect("deletes: moldau.schema." in error and " of topic bets" in error, error)


def test_a_costly_check_leaves_the_loop_and_has_a_limit(folder):
    with registry_cluster(folder) as cluster:
        check_costly_schema(cluster, cluster[1])


def test_a_batch_cannot_hold_more_parsed_schemas_than_the_memory_limit_allows(folder):
    with registry_cluster(folder, 1, {"moldau.memory.limit.bytes": 256 << 20}) as cluster:
        node = cluster[1]
        create(cluster, "t", value="id")
        ok(node, "PUT", "/config", {"compatibility": "NONE"})
        # Each has 40 KB of text, and takes several MB when it is parsed.
        records = [framed(register(node, "t-value", {"title": str(number), "allOf": [{}] * 10_000},
                                   "JSON"), b"1") for number in range(12)]
        outcome = produce(node, "t", *records)
        expect(outcome.error == NOT_ENOUGH_REPLICAS and "fewer schemas" in outcome.message,
               f"{outcome}")
        for offset, record in enumerate(records):
            expect_stored(produce(node, "t", record), offset)
        large = {"schemaType": "JSON", "schema": json.dumps({"allOf": [{}] * 49_000})}
        error = call(node, "POST", "/subjects/t-value/versions", large)[1]
        expect("more memory" in error.get("message", ""), error)


def test_a_link_neither_copies_the_demand_nor_has_to_meet_it(folder):
    with with_registry(Region(folder, "eu")) as eu, Region(folder, "us") as us:
        eu.create_topic("t", 1, "--config", "retention.ms=987654321")
        eu.write("t", ["plain"])
        eu.run("config", "set", "topic", "t", "moldau.schema.value=id")
        us.link_from(eu, "t")
        us.wait("it is mirrored", lambda: us.values("t") == ["plain"])
        settings = us.run("config", "describe", "topic", "t").stdout
        expect("987654321" in settings and "moldau.schema" not in settings, settings)
        us.run("config", "set", "topic", "t", "moldau.schema.value=full")
        eu.run("config", "set", "topic", "t", "moldau.schema.value=none", "retention.ms=876543210")
        eu.wait("the demand ends", lambda: produce(eu[1], "t", b"more").error == 0)
        us.wait("it follows", lambda: us.values("t") == ["plain", "more"]
                and "876543210" in us.run("config", "describe", "topic", "t").stdout)
        us.run("link", "failover", "eu")
        us.wait("its own demand holds",
                lambda: produce(us[1], "t", b"plain").error == INVALID_RECORD)


def test_an_imported_schema_with_a_remote_ref_is_found_and_gets_versions(folder):
    def body(target, **more):
        schema = {"properties": {"a": {"$ref": f"https://schemas.invalid/{target}"}}} | more
        return {"schemaType": "JSON", "schema": json.dumps(schema)}

    with registry_cluster(folder) as cluster:
        node, versions, old = cluster[1], "/subjects/t-value/versions", body("a", required=["a"])
        expect("never fetched" in call(node, "POST", versions, old)[1]["message"], "it is taken")
        ok(node, "PUT", "/mode/t-value", {"mode": "IMPORT"})
        ok(node, "POST", versions, old | {"id": 7})
        ok(node, "PUT", "/mode/t-value", {"mode": "READWRITE"})
        for target in (versions, "/subjects/t-value"):
            expect(ok(node, "POST", target, old)["id"] == 7, target)
        expect(ok(node, "POST", versions, body("a"))["version"] == 2, "no new version")
        expect("never fetched" in call(node, "POST", versions, body("b"))[1]["message"], "taken")
        create(cluster, "t", value="full")
        expect_refused(produce(node, "t", framed(7, b'{"a":1}')), 0, "not among its references")


def test_a_schema_that_cannot_be_checked_is_named_in_time(folder):
    def schema(pattern):
        return json.dumps({"properties": {"amount": {"pattern": pattern}, "cents": {"minimum": 1}}})

    with registry_cluster(folder) as cluster:
        node, rule = cluster[1], "moldau.schema.value=full"
        for command in (("schema", "check", "t-value", "-"), ("schema", "add", "t-value", "-"),
                        ("topic", "create", "t", "--config", rule),
                        ("config", "set", "topic", "t", rule)):
            expect_in("(?<!x)", cluster.run(*command, text=schema("(?<!x)")).stderr)
        expect_in("id 1, version 1 of subject t-value", cluster.run("check", status=1).stdout)
        cluster.wait("the log tells it", lambda: "(?<!x)" in node.log.read_text())
        refused = cluster.run("produce", "open", "--schema", "t-value", status=None,
                              text='{"amount":"1","cents":0}\n')
        expect(refused.returncode != 0 and "at least 1" in refused.stderr, refused.stderr)
        cluster.run("schema", "delete", "t-value")
        decimal = register(node, "t-value", schema(r"^(?!^[-+.]*$)[+-]?0*\d*\.?\d*$"), "JSON")
        expect("t-value" not in cluster.run("check", status=None).stdout, "it is still named")
        expect_refused(produce(node, "t", framed(decimal, b'{"amount":"-."}')), 0, "pattern")
        expect_refused(produce(node, "t", framed(decimal, b'{"cents":0,"cents":5}')), 0, "twice")
        expect_stored(produce(node, "t", framed(decimal, b'{"amount":"1.50"}')), 0)


def test_a_demand_without_a_registry_is_explained(folder):
    with Cluster(folder, 1) as cluster:
        create(cluster, "t", value="id")
        cluster.wait("the check tells it",
                     lambda: "topic t cannot check" in cluster.run("check", status=None).stdout)
        cluster.wait("the producer tells it", lambda: "registry is off" in cluster.run(
            "produce", "t", "--raw", "--timeout", 2, text="\0\0\0\0\1\n", status=1).stderr)


def test_a_deleted_subject_stops_counting(folder):
    with registry_cluster(folder) as cluster:
        create(cluster, "t", value="id")
        record = framed(register(cluster[1], "t-value", '"null"'), b"")
        expect_stored(produce(cluster[1], "t", record), 0)
        ok(cluster[1], "DELETE", "/subjects/t-value")
        cluster.wait("the record is refused",
                     lambda: produce(cluster[1], "t", record).error == INVALID_RECORD)


def test_batches_keep_their_order_while_the_registry_is_asked_or_away(folder):
    # With a second replica of _schemas the registry would never be away.
    cluster = with_registry(Cluster(folder, ["controller", "broker", "broker"],
                                    {"moldau.balance.enable": "false"}, start=False))
    routed = add_listener([cluster[2], cluster[3]], "ROUTED", settings={"moldau.routing": "any"})
    with cluster:
        registry, broker = cluster[2], cluster[3]
        # The topic and _schemas each lie on the one broker that is up.
        cluster.format()
        cluster.start(cluster[1], registry)
        ok(registry, "PUT", "/config", {"compatibility": "NONE"})
        first, second = (framed(register(registry, "t-value", text), b"")
                         for text in ('"null"', '"long"'))
        cluster.start(broker)
        registry.stop()
        cluster.create_topic("t", 1, "-r", 1, "--config", "moldau.schema.value=id")
        cluster.start(registry)
        cluster.wait_for_full_isr("t", "_schemas")
        # Only the first batch has to wait for the registry.
        outcomes = produce_all(broker, "t", [batch(first), batch(None), batch(None)])
        expect([each.offset for each in outcomes] == [0, 1, 2], f"{outcomes}")
        relay = types.SimpleNamespace(bootstrap=f"127.0.0.1:{routed[registry.id]}")
        expect_refused(produce(relay, "t", first, framed(999, b"")), 1, "id 999")

        registry.stop()
        batches = [batch(second, producer=(7, 0, 0)), batch(None, producer=(7, 0, 1))]
        outcomes = produce_all(broker, "t", batches)
        expect([each.error for each in outcomes] == [NOT_ENOUGH_REPLICAS] * 2, f"{outcomes}")
        expect("registry" in outcomes[0].message, outcomes[0].message)
        expect_stored(produce(broker, "t", None, producer=(8, 0, 0)), 3)
        time.sleep(6)  # The broker now wants to confirm the first schema, and cannot.
        expect_stored(produce(broker, "t", first), 4)
        cluster.start(registry)
        cluster.wait("the first batch is taken",
                     lambda: produce_all(broker, "t", batches[:1])[0].error == 0)
        expect_stored(produce_all(broker, "t", batches[1:])[0], 6)


def test_a_rehearsal_uses_the_subjects_of_its_originals_and_cannot_change_them(folder):
    with registry_cluster(folder) as cluster:
        node = cluster[1]
        number = register(node, "t-value", '"int"')
        other = register(node, "other-value", '"long"')
        cluster.create_topic("__rehearsal.t", 1, "--config", "moldau.schema.value=full")
        expect(register(node, "__rehearsal.t-value", '"int"') == number != other, "another id")
        for subject, status in ("__rehearsal.t-value", 0), ("other-value", 1):
            cluster.run("produce", "__rehearsal.t", "--schema", subject, text="1\n", status=status)
        for change in (("POST", "/subjects/__rehearsal.t-value/versions", {"schema": '"long"'}),
                       ("DELETE", "/subjects/__rehearsal.t-value")):
            expect_in("only reads", call(node, *change)[1]["message"])
        expect(ok(node, "GET", "/subjects") == ["other-value", "t-value"], "other subjects")
        expect(ok(node, "GET", "/subjects/t-value/versions") == [1], "other versions")
