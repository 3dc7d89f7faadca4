"""Schemas and requests that programs send and cannot correct. The registry takes them and warns."""

import base64
import json

from tests.registry.registries import (
    consume, expect_equal, expect_in, framed, ok, put, register, registry_cluster,
)

DECIMAL = {"type": "bytes", "logicalType": "decimal"}
BYTES = "BOI=", b"\x04\x04\xe2"
# The members of a field, its value in JSON, and its bytes.
UNUSUAL_FIELDS = {
    "oracle": ({"type": ["null", DECIMAL | {"precision": 64, "scale": 127}]},
               "BOI=", b"\x02\x04\x04\xe2"),
    "negative": ({"type": DECIMAL | {"precision": 5, "scale": -2}}, *BYTES),
    "quoted": ({"type": DECIMAL | {"precision": "10"}}, *BYTES),
    "unbounded": ({"type": DECIMAL}, *BYTES),
    "misplaced": (DECIMAL | {"precision": 10}, *BYTES),
    "pointed": ({"type": DECIMAL | {"precision": 10, "scale": 2.0}}, 12.5, b"\x04\x04\xe2"),
    "narrow": ({"type": DECIMAL | {"type": "fixed", "name": "F", "size": 2, "precision": 9}},
               "BOI=", b"\x04\xe2"),
    "day": ({"type": {"type": "string", "logicalType": "date"}}, "31.1.", b"\x0a31.1."),
    "misspelt": ({"type": {"type": "long", "logicalType": "timestamp_millis"}}, 7, b"\x0e"),
}


def test_an_unusual_logical_type_is_registered_written_and_read(folder):
    schema = json.dumps({"type": "record", "name": "Payment", "fields": [
        {"name": name, **members} for name, (members, _, _) in UNUSUAL_FIELDS.items()]})
    values = {name: value for name, (_, value, _) in UNUSUAL_FIELDS.items()}
    payload = b"".join(encoded for _, _, encoded in UNUSUAL_FIELDS.values())
    with registry_cluster(folder) as cluster:
        checked = cluster.run("schema", "check", "t-value", "-", text=schema)
        registered = ok(cluster[1], "POST", "/subjects/t-value/versions", {"schema": schema})
        added = cluster.run("schema", "add", "other-value", "-", text=schema)
        cluster.create_topic("t", 1, "--config", "moldau.schema.value=full")
        produced = cluster.run("produce", "t", "--schema", "t-value", text=json.dumps(values))
        for warning in checked.stderr, registered["warning"], added.stderr, produced.stderr:
            for name in UNUSUAL_FIELDS:
                expect_in(f"{name}: ", warning)
        stored = json.loads(consume(cluster, "t", "--json").stdout)
        expect_equal(base64.b64decode(stored["value_base64"]), framed(registered["id"], payload))
        expect_equal(json.loads(consume(cluster, "t", "--decode").stdout), values)
        columns = ", ".join(f"decode(value) ->> '{name}' AS {name}" for name in values)
        selected = cluster.run("sql", "--json", f"SELECT {columns} FROM t")
        expect_equal(json.loads(selected.stdout), values)
        summed = cluster.run("sql", "SELECT sum(decode(value) ->> 'oracle') FROM t")
        expect_in("warning: ", summed.stderr)


def test_only_the_commands_refuse_a_change_of_scale(folder):
    old, new = (json.dumps(DECIMAL | {"precision": 9, "scale": scale}) for scale in (2, 4))
    with registry_cluster(folder) as cluster:
        register(cluster[1], "t-value", old)
        for command in "check", "add":
            said = cluster.run("schema", command, "t-value", "-", "--type", "avro", text=new,
                               status=1)
            expect_in("decimal(9, 4) cannot read", said.stdout + said.stderr)
        registered = ok(cluster[1], "POST", "/subjects/t-value/versions", {"schema": new})
        expect_equal(registered["version"], 2)
        expect_in("decimal(9, 4) cannot read", registered["warning"])


def test_a_time_in_another_unit_is_refused(folder):
    types = {"day": {"type": "int", "logicalType": "date"},
             "at": {"type": "long", "logicalType": "timestamp-millis"}}
    with registry_cluster(folder) as cluster:
        register(cluster[1], "t-value", {"type": "record", "name": "R", "fields": [
            {"name": name, "type": one} for name, one in types.items()]})
        produce = "produce", "t", "--schema", "t-value"
        for name, line in (("day", '{"day":20260131,"at":0}'), ("at", '{"day":0,"at":1769860800}')):
            expect_in(f"{name}: The type counts", cluster.run(*produce, text=line, status=2).stderr)
        cluster.run(*produce, text='{"day":20484,"at":"1970-01-21T11:37:40Z"}')
        said = cluster.run(*produce, text='{"day":20484,"at":1769860800000}').stderr
        expect_equal(said.count("warning"), 0)
        expect_equal(consume(cluster, "t", "--decode").stdout.count("\n"), 2)


def test_unknown_options_and_settings_are_ignored_with_a_warning(folder):
    with registry_cluster(folder) as cluster:
        node = cluster[1]
        number = register(node, "a", '"int"')
        expect_equal(ok(node, "GET", "/subjects?tenant=eu&deleted=0"), ["a"])
        cluster.wait("the log names it", lambda: 'option "tenant"' in node.log.read_text())
        expect_equal(ok(node, "GET", f"/schemas/ids/{number}?format=json")["schema"], '"int"')
        changed = ok(node, "PUT", "/config", {"compatibility": "FULL", "owner": "ann"})
        expect_in("no setting 'owner'", changed["warning"])
        expect_equal(ok(node, "GET", "/config"), {"compatibilityLevel": "FULL"})


def test_a_property_may_repeat_with_the_same_value(folder):
    twice = '{"type":"bet","type":"bet"}'
    with registry_cluster(folder) as cluster:
        number = register(cluster[1], "t-value", {"required": ["type"]}, "JSON")
        cluster.create_topic("t", 1, "--config", "moldau.schema.value=full")
        put(cluster, "t", framed(number, twice.encode()))
        cluster.run("produce", "t", "--schema", "t-value", text=twice)
        expect_equal(consume(cluster, "t", "--decode").stdout, '{"type":"bet"}\n' * 2)
