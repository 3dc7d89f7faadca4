"""One Protobuf id means the same messages to every client, and so does a copy of its records."""

import contextlib
import itertools
import json
import re

from tests.lib.harness import Cluster, expect, guards
from tests.registry.registries import (
    call, consume, decoded, expect_equal, expect_in, framed, ok, put, register, registry_cluster,
    with_registry,
)

# In the spelling that 0.9.0 stores.
FILE = """syntax = "proto3";

message Event {
  map<string, string> labels = 1;

  message Paid {
    int64 paid = 1;
  }

  message Refunded {
    int64 refunded = 1;
  }
}
"""
BY_JAVA = FILE.replace("map<string, string> labels = 1;", """repeated .Event.LabelsEntry labels = 1;
  message LabelsEntry { option map_entry = true; string key = 1; string value = 2; }""")
ESCAPED = r"""import "confluent/meta.proto"; message A {
  optional float f = 1 [default = 1e+06, (confluent.field_meta) = { doc: "Stra\303\237e" }]; }"""
SECOND_NESTED = b"\4\0\2\x08\x07"


def post(node, target, text, **more):
    return call(node, "POST", f"/subjects/{target}",
                {"schema": text, "schemaType": "PROTOBUF", **more})[1]


def served(node, schema_id, query=""):
    return ok(node, "GET", f"/schemas/ids/{schema_id}{query}")["schema"]


def second_for_java(text):
    return re.findall(r"  message (\w+)", text)[1]


@guards("schema-ids")
def test_a_new_id_numbers_messages_as_its_writer_does(folder):
    with registry_cluster(folder) as cluster:
        [node] = cluster
        usual = register(node, "t-value", BY_JAVA, "PROTOBUF")
        expect_equal(second_for_java(served(node, usual)), "Paid")
        descriptor = served(node, usual, "?format=serialized")
        for text in FILE, descriptor, served(node, usual):
            for target in "t-value/versions", "t-value?normalize=true":
                expect_equal(post(node, target, text).get("id"), usual)
        expect_equal(post(node, "t-value/versions", FILE)["schema"], served(node, usual))

        expect_equal(post(node, "t-value?normalize=true", BY_JAVA).get("error_code"), 40403)
        expect_in("maps moved behind", post(node, "t-value?normalize=true", BY_JAVA)["message"])
        expect_in("maps behind", post(node, "n/versions?normalize=true", FILE)["warning"])
        normal = post(node, "t-value/versions?normalize=true", BY_JAVA)["id"]
        expect_equal(second_for_java(served(node, normal)), "Refunded")
        put(cluster, "t", framed(usual, SECOND_NESTED), framed(normal, SECOND_NESTED))
        expect_equal([one["value"] for one in decoded(cluster, "t")],
                     [{"paid": 7}, {"refunded": 7}])

        # Java prints the fields of a text that it has read before its messages.
        register(node, "u-value", served(node, normal), "PROTOBUF")
        expect_equal(post(node, "u-value", FILE).get("id"), normal)
        expect_equal(post(node, "u-value", descriptor).get("error_code"), 40403)
        expect("Event.Paid" not in cluster.run("check", status=None).stdout, "a clear id is named")


def by_go(node, target):
    """The id for confluent-kafka-go 2.15.0, which sends FILE wherever its file has the map."""
    return call(node, "POST", f"/subjects/{target}", {"schema": FILE, "schemaType": "PROTOBUF"},
                {"User-Agent": "Go-http-client/1.1"})[1].get("id")


def file_with_map_at(place):
    """The file, and the indexes that Go gives Paid and Refunded."""
    parts = re.findall(r"  message .*?}", FILE, re.S)
    parts.insert(place, "map<string, string> labels = 1;")
    return (f'syntax = "proto3"; message Event {{ {" ".join(parts)} }}',
            [index for index in range(3) if index != place])


@guards("schema-ids")
def test_go_gets_the_numbering_of_its_file_or_an_unclear_id(folder):
    queries = "?normalize=false", "?normalize=true"
    with registry_cluster(folder) as cluster:
        [node] = cluster
        records = []
        for n, (place, query) in enumerate(itertools.product(range(3), queries)):
            text, indexes = file_with_map_at(place)
            own = post(node, f"s{n}-value/versions{query}", text)["id"]
            register(node, f"s{n}-value", file_with_map_at(2)[0], "PROTOBUF")  # for Java
            for route, asked in itertools.product(("", "/versions"), queries):
                expect_equal(by_go(node, f"s{n}-value{route}{asked}"), own)
            names = re.findall(r"  message (\w+)", served(node, own))
            expect_equal([names[index] for index in indexes], ["Paid", "Refunded"])
            records += [framed(own, bytes([4, 0, 2 * index, 8, 7])) for index in indexes]
        put(cluster, "t", *records)
        expect_equal([one["value"] for one in decoded(cluster, "t")],
                     [{"paid": 7}, {"refunded": 7}] * 6)

        # Java's normalized text does not tell the file's order either.
        post(node, "java-value/versions?normalize=true", BY_JAVA)
        expect_equal(by_go(node, "java-value"), None)
        for subject, query in ("a", queries[0]), ("b", queries[1]), ("java", queries[1]):
            unclear = by_go(node, f"{subject}-value/versions{query}")
            expect_equal(served(node, unclear), FILE)
        put(cluster, "a", framed(unclear, SECOND_NESTED))
        expect_in("Event.Refunded", consume(cluster, "a", "--decode").stderr)
        ok(node, "DELETE", "/subjects/a-value/versions/1")
        clear = register(node, "a-value", FILE, "PROTOBUF")
        expect_equal(by_go(node, "a-value/versions"), clear)
        expect_equal(second_for_java(served(node, clear)), "Paid")

        # Writers of top-level messages find a normalized file, however they count.
        file, by_java = (text.replace("{\n", "{ Paid p = 2; Refunded r = 3;", 1)
                         for text in (FILE, BY_JAVA))
        shared = post(node, "top-value/versions?normalize=true", file)["id"]
        for text, query in itertools.product((file, by_java), queries):
            expect_equal(post(node, f"top-value{query}", text).get("id"), shared)


@contextlib.contextmanager
def old_registry(folder, texts):
    """It has one version of each subject of `texts`, with ids from 1."""
    def line(number, subject):
        place = {"subject": subject, "version": 1}
        value = place | {"id": number, "schemaType": "PROTOBUF", "schema": texts[subject]}
        return f"{json.dumps(place | {'magic': 1, 'keytype': 'SCHEMA'})}|{json.dumps(value)}\n"

    with Cluster(folder, 1) as cluster:
        [node] = cluster
        cluster.create_topic("_schemas", 1, "--config", "cleanup.policy=compact")
        cluster.run("produce", "_schemas", "-K", "|",
                    text="".join(line(*one) for one in enumerate(texts, 1)))
        node.stop()
        with_registry(cluster).start(node)
        yield cluster


@guards("schema-ids")
def test_only_writers_of_nested_values_leave_an_old_id(folder):
    top_level = FILE.replace("{\n", "{\n  Event.Paid p = 2;\n  Event.Refunded r = 3;\n", 1)
    large = 'syntax = "proto2";\n\nmessage A {\n  optional float f = 1 [default = 1e+06];\n}\n'
    with old_registry(folder, {"t-value": FILE, "u-value": top_level, "a": large}) as cluster:
        [node] = cluster
        expect_equal(post(node, "t-value", BY_JAVA)["id"], 1)
        clear = register(node, "t-value", BY_JAVA, "PROTOBUF")
        expect_equal(second_for_java(served(node, clear)), "Paid")
        for text, wanted in (BY_JAVA, clear), (served(node, clear), clear), (FILE, 1):
            for target in "t-value", "t-value/versions":
                expect_equal(post(node, target, text)["id"], wanted)
        expect_equal(ok(node, "GET", "/subjects/t-value/versions"), [1, 2])

        descriptor = served(node, 2, "?format=serialized")
        for subject in "u-value", "new-key":
            expect_equal(register(node, subject, descriptor, "PROTOBUF"), 2)
        expect_equal(register(node, "b", large, "PROTOBUF"), 3)
        ok(node, "PUT", "/mode/lost", {"mode": "IMPORT"})
        expect_equal(post(node, "lost/versions", large, id=50)["guid"],
                     ok(node, "GET", "/schemas/ids/3")["guid"])

        groups = ["optional group A = 1 {}", "optional group B = 2 {}"]
        ids = {register(node, "g", f"message M {{ {' '.join(order)} }}", "PROTOBUF")
               for order in (groups, groups[::-1])}
        expect_equal(len(ids), 2)


@guards("schema-ids")
def test_an_old_id_is_decoded_as_before_with_a_warning(folder):
    with old_registry(folder, {"t-value": FILE, "a": ESCAPED}) as cluster:
        [node] = cluster
        expect_in('1e06, (confluent.field_meta) = { doc: "Straße" }', served(node, 2))
        expect_equal(post(node, "a", served(node, 2)).get("id"), 2)

        expect_equal(served(node, 1), FILE)
        descriptor = served(node, 1, "?format=serialized")
        ok(node, "PUT", "/mode/t-value", {"mode": "READONLY"})
        for text in FILE, BY_JAVA, descriptor:
            for query in "", "?normalize=true":
                expect_equal(post(node, f"t-value/versions{query}", text).get("id"), 1)
        ok(node, "DELETE", "/mode/t-value")
        expect_in("Event.Paid", cluster.run("check", status=None).stdout)
        put(cluster, "t", framed(1, SECOND_NESTED))
        saved = consume(cluster, "t", "--decode", "--json")
        for done in saved, cluster.run("sql", "SELECT decode(value) FROM t"):
            expect_in("paid", done.stdout)
            expect_in("Event.Refunded", done.stderr)
        produce = "produce", "copy", "--schema", "t-value"
        expect_in("Event.Refunded",
                  cluster.run(*produce, "--message", "Event.Paid", text='{"paid":7}\n').stderr)
        expect_in("without --decode",
                  cluster.run(*produce, "--json-lines", text=saved.stdout, status=2).stderr)

        # The manual's two ways out.
        ok(node, "DELETE", "/subjects/t-value/versions/1")
        expect_equal(second_for_java(served(node, register(node, "t-value", FILE, "PROTOBUF"))),
                     "Paid")
        ok(node, "DELETE", "/subjects/t-value/versions/1?permanent=true")
        ok(node, "PUT", "/mode/t-value?force=true", {"mode": "IMPORT"})
        expect_equal(post(node, "t-value/versions", descriptor, id=1, version=1).get("id"), 1)
        expect_equal(decoded(cluster, "t")[0]["value"], {"paid": 7})


@guards("schema-ids")
def test_a_decoded_copy_has_the_same_messages(folder):
    text = "\r".join(["package p;", "// the events", "message In { optional uint64 n = 1; }",
                      "message Out { optional uint64 n = 1 [default = 5]; }",
                      "message Note { optional string s = 1; }"])
    payloads = [b"\0\x08" + b"\xff" * 9 + b"\1", b"\2\2\x08\x07\x78\1", b"\2\2", b"\2\4\x0a\1\xdf"]
    with registry_cluster(folder) as cluster:
        [node] = cluster
        schema_id = register(node, "t-value", text, "PROTOBUF")
        put(cluster, "t", *(framed(schema_id, payload) for payload in payloads))
        cluster.run("produce", "copy", "--json-lines", "--schema", "t-value",
                    text=consume(cluster, "t", "--decode", "--json").stdout)

        def values(topic):
            records = map(json.loads, consume(cluster, topic, "--json").stdout.splitlines())
            return [one.get("value_base64") or one["value"] for one in records]

        expect_equal(values("copy"), values("t"))
