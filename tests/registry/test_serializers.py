"""Other people's serializers against three nodes, one of which is killed."""

import base64
import concurrent.futures
import http.client
import json
import os
import threading

from tests.lib.harness import ROOT, expect, guards, thorough, output_of
from tests.registry.registries import (
    call, client_python, consume, decoded, expect_equal, ok, put, register, registry_cluster,
    url_of,
)

CLIENTS = ROOT / "tests/registry/clients"
KEY = "a long key"
BET = {"who": "Žofie", "stake": {"cents": 250}, "tags": {"sport": "ice hockey"}}


def kill_the_leader(cluster):
    """Returns all URLs, first that of the dead node."""
    cluster.wait_for_full_isr("_schemas")
    victim = cluster.leader("_schemas")
    victim.kill()
    return url_of(victim, *(node for node in cluster if node is not victim))


def test_python_and_the_commands_read_each_other(folder):
    python = client_python()
    with registry_cluster(folder, 3) as cluster:
        def client(task, urls, *rest):
            return output_of(python, "-B", CLIENTS / "serializers.py", task, cluster.bootstrap,
                             urls, folder, *rest)

        topics = "avro", "json", "protobuf"
        cluster.run("topic", "create", *topics, "--partitions", 1)
        client("write", url_of(*cluster))
        urls = kill_the_leader(cluster)
        ours = BET | {"who": "bob"}
        for topic in topics:
            records = decoded(cluster, topic)
            expect_equal([(each["key"], {name: each["value"][name] for name in BET})
                          for each in records], [(KEY, BET)] * 2)
            expect_equal([type(each["value_schema"]) for each in records], [int, str])
            expect_equal(decoded(cluster, topic, "--registry", urls), records)
            # What was framed by headers is framed so again.
            line = json.dumps(records[1] | {"value": ours})
            cluster.run("produce", topic, "-J", "--schema", f"{topic}-value", "--key-schema",
                        f"{topic}-key", *(["--message", "shop.Bet"] if topic == "protobuf" else []),
                        text=line)
        expect_equal(json.loads(client("read", urls, 3)),
                     {topic: [[KEY, BET], [KEY, BET], [KEY, ours]] for topic in topics})


@guards("schema-ids", short=True)
def test_no_acknowledged_id_is_lost_or_given_twice(folder):
    with registry_cluster(folder, 3) as cluster:
        register(cluster[1], "first", '"long"')
        given, done = {}, threading.Event()

        def add_schemas(node):
            for number in range(100_000):
                if done.is_set():
                    return
                name = f"R{node.id}x{number}"
                text = json.dumps({"type": "record", "name": name, "fields": []})
                try:
                    status, body = call(node, "POST", f"/subjects/{name}/versions",
                                        {"schema": text})
                except (OSError, http.client.HTTPException):
                    done.wait(0.05)
                    continue
                expect(status == 200 or status >= 500, f"{status} {body}")
                if status == 200:
                    given[name] = body["id"]

        def wait_for_more():
            wanted = len(given) + 20
            cluster.wait("schemas are added", lambda: len(given) >= wanted)

        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            writers = [pool.submit(add_schemas, node) for node in cluster]
            try:
                wait_for_more()
                kill_the_leader(cluster)
                wait_for_more()
                cluster.start()
            finally:
                done.set()
            for writer in writers:
                writer.result()
        expect_equal(len(set(given.values())), len(given))
        nodes = list(cluster)
        for name, number in given.items():
            schema = ok(nodes[number % 3], "GET", f"/schemas/ids/{number}")["schema"]
            expect_equal(json.loads(schema)["name"], name)


@thorough
def test_node_and_the_commands_read_each_other(folder):
    modules = output_of(CLIENTS / "node/install.sh").strip()

    def client(task, urls, given=None):
        return json.loads(output_of("node", CLIENTS / "node/serializers.js", task, urls,
                                    input=json.dumps(given),
                                    env=os.environ | {"NODE_PATH": modules}))

    with registry_cluster(folder, 3) as cluster:
        bet = {"who": "ann", "stake": 5}
        wanted = {"node-avro": bet, "node-json": bet, "node-protobuf": {"precision": 3, "scale": 2}}
        for topic, value in client("write", url_of(*cluster)).items():
            put(cluster, topic, base64.b64decode(value))
        urls, ours = kill_the_leader(cluster), {}
        for topic, value in wanted.items():
            (record,) = decoded(cluster, topic)
            expect(value.items() <= record["value"].items(), record)
            cluster.run("produce", topic, "--schema", f"{topic}-value", text=json.dumps(value))
            last = json.loads(consume(cluster, topic, "--json").stdout.split("\n")[1])
            ours[topic] = last.get("value_base64") or base64.b64encode(
                last["value"].encode()).decode()
        read = client("read", urls, ours)
        expect(all(value.items() <= read[topic].items() for topic, value in wanted.items()), read)


@thorough
def test_go_manages_subjects_without_the_first_leader(folder):
    output_of("go", "build", "-mod=readonly", "-o", folder / "client", ".", cwd=CLIENTS / "go")
    with registry_cluster(folder, 3) as cluster:
        register(cluster[1], "first", '"long"')
        urls = kill_the_leader(cluster)
        cluster.leader("_schemas")
        put(cluster, "go", base64.b64decode(output_of(folder / "client", urls)))
        expect_equal([each["value"] for each in decoded(cluster, "go")], [{"stake": 7}])
