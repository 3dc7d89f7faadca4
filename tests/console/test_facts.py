"""The console beside other features: schemas, the tier and share groups."""

import base64
import json

from tests.console import scene
from tests.console.api import Api
from tests.console.browser import tab_of
from tests.lib import ports
from tests.lib.harness import expect, thorough

PAYMENT = '{"id":9007199254740993,"sum":12345678901234567.10}'
AVRO = {"type": "record", "name": "Payment", "fields": [
    {"name": "id", "type": "long"},
    {"name": "sum", "type": {"type": "bytes", "logicalType": "decimal", "precision": 20,
                             "scale": 2}}]}


def test_produce_goes_by_the_schemas(folder):
    registry = f"127.0.0.1:{ports.free_ports(1)[0]}"
    with scene.cluster_of(folder, moldau_registry_listener=registry) as cluster:
        api = Api(cluster[1].http)

        def register(subject, kind, text):
            cluster.run("schema", "add", subject, "-", "--type", kind, text=text)

        def produce(topic, warning="", **body):
            done = api.call("POST", f"/v1/topics/{topic}/produce", body)
            said = " ".join(done.get("warnings", []))
            expect(warning in said and bool(warning) == bool(said), (body, done))
            return api.all_records(topic)[0]

        cluster.run("topic", "create", "avro", "proto", "json", "foreign", "-p", 1)
        register("avro-key", "avro", '"int"')
        register("avro-value", "avro", json.dumps(AVRO))
        register("proto-value", "protobuf", 'syntax = "proto3"; message P { int64 id = 1; }')
        register("json-value", "json", '{"type":"object"}')
        cluster.run("produce", "avro", "--key-schema", "avro-key", "--schema", "avro-value",
                    "--key", "7", text=PAYMENT)
        (stored,) = api.all_records("avro")
        tombstone = produce("avro", key="7", value=None)
        expect(tombstone["key"] == stored["key"], f"it deletes another key: {tombstone}")
        value = produce("avro", key="7", value=PAYMENT)["value"]
        expect(value == stored["value"] and value["decoded"]["text"] == PAYMENT, value)
        for body in ({"value": '{"id":1}'}, {"key": "seven", "value": None}):
            for asked in body, body | {"encode_key": True, "encode_value": True}:
                api.call("POST", "/v1/topics/avro/produce", asked, 400)
        expect(len(api.all_records("avro")) == 3, "a refused record was written")
        value = produce("avro", "names no schema", value="ping", encode_value=False)["value"]
        expect(value["text"] == "ping", value)
        produce("avro", "deletes no record", key="7", value=None, encode_key=False)
        register("avro-key", "avro", '"long"')
        produce("avro", "older version", key="7", value=None)
        value = produce("proto", value='{"id":5}')["value"]
        expect(base64.b64decode(value["base64"])[5:] == b"\0\x08\x05", value)
        value = produce("json", "names no schema", value=PAYMENT)["value"]
        expect(value["text"] == PAYMENT, value)
        value = produce("json", value=PAYMENT, encode_value=True)["value"]
        expect(value["decoded"]["text"] == PAYMENT, value)
        produce("foreign", key="\0\0\0\3\t\2a", value="v")
        produce("foreign", "encoded otherwise", key="a", value=None)
        api.call("POST", "/v1/topics/foreign/produce", {"value": "1", "encode_value": True}, 400)
        register("foreign-value", "avro", '{"type":"long","logicalType":"timestamp-millis"}')
        api.call("POST", "/v1/topics/foreign/produce", {"value": "1769860800"}, 400)
        produce("foreign", value="1769860800000")

        def doubt(test):
            return api.get("/v1/topics/proto/records", field=test)["schema_warning"]

        expect(doubt("id=5") is None, doubt("id=5"))
        register("proto-value", "protobuf", 'syntax = "proto3"; message P { int64 number = 1; }')
        produce("proto", value='{"number":5}')
        expect("renamed" in (doubt("number=5") or ""), "the older record is missed in silence")


def check_tier(cluster, api):
    cluster.create_topic("history", 2, "-c", "remote.storage.enable=true")
    cluster.create_topic("dlq.jobs", 1, "-c", "errors.deadletterqueue.group.enable=true")
    scene.produce(cluster, "history", [{"value": str(7**n), "partition": n % 2} for n in range(99)])
    cluster.run("tier", "sync")
    status = json.loads(cluster.run("tier", "status", "history", "--json").stdout)
    sizes = {one["partition"]: one["stored_bytes"] for one in status["partitions"]}
    whole = {"stored_bytes": sum(sizes.values()), "uncopied_bytes": 0}
    topic = api.get("/v1/topics/history")
    expect(topic.get("tier") == whole and all(sizes.values()), (topic, sizes))
    expect(sizes == {one["partition"]: one["tier"]["stored_bytes"]
                     for one in topic["partition_page"]["items"]}, topic)
    listed = api.get("/v1/topics", sort="stored_bytes", order="desc")["items"]
    expect([one["tier"] for one in listed] == [whole, None], listed)


def check_settings(cluster, api):
    settings = api.get("/v1/topics/history/settings")["items"]
    differing = [one["name"] for one in settings if one["differs"]]
    expect(differing == ["remote.storage.enable"], differing)
    cluster.run("group", "reset", "workers", "--share", "--topic", "history", "--to", "beginning",
                "--execute")
    cluster.run("config", "set", "group", "workers", "share.delivery.count.limit=3",
                "errors.deadletterqueue.topic.name=dlq.jobs")
    cluster.wait("the group has its limit", lambda: api.get("/v1/groups/workers")[
        "share_settings"]["share.delivery.count.limit"] == "3")


def walk_facts(folder, pictures):
    with scene.cluster_of(folder, remote_log_storage_system_enable="true",
                          moldau_tier_url=f"file://{folder}/store") as cluster:
        api = Api(cluster[1].http)
        check_tier(cluster, api)
        check_settings(cluster, api)
        with tab_of(api.origin, folder) as tab:
            for path, *texts in [("topics", "In the store"),
                                 ("topics/history", "0 B not yet copied", "remote.storage.enable"),
                                 ("groups/workers", "30 s", "2,000", "dlq.jobs")]:
                tab.open(f"/{path}", *texts)
                if pictures:
                    tab.inspect(path.replace("/", "-"), everywhere=True)


def test_tiered_sizes_and_settings(folder):
    walk_facts(folder, pictures=False)


@thorough
def test_pictures_of_tiered_sizes_and_settings(folder):
    walk_facts(folder, pictures=True)
