"""The metrics that clients push (KIP-714) reach their topic, by each way into the cluster."""

import contextlib
import gzip
import json
import subprocess

from tests import ROOT
from tests.lib.balancers import Balanced, Edge, Process, add_listener
from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, Cluster, expect, kafka_tool, thorough
from tests.lib.messages import Connection

TOPIC = "client-metrics"
COLLECTING = {"moldau.client.metrics.topic": TOPIC}
CONNECTIONS = "org.apache.kafka.producer.connection.creation."
THROTTLING = "org.apache.kafka.producer.produce.throttle."
INVALID_REQUEST, THROTTLED, UNKNOWN_SUBSCRIPTION, TOO_LARGE = 42, 89, 117, 118
LIBRDKAFKA = """
import sys, confluent_kafka
producer = confluent_kafka.Producer({"bootstrap.servers": sys.argv[1], "client.id": sys.argv[2]})
while True:
    producer.produce("t", "x")
    producer.flush()
    producer.poll(0.5)
"""


def start_librdkafka(folder, address, name):
    client = Process(folder / f"{name}.log")
    client.launch([ROOT / "build/clients/python/bin/python", "-c", LIBRDKAFKA, address, name])
    return client


def start_java(folder, address, name):
    client = Process(folder / f"{name}.log")
    client.launch([kafka_tool("console-producer"), "--bootstrap-server", address, "--topic", "t",
                   "--command-property", f"client.id={name}"], stdin=subprocess.PIPE)
    return client


def records(cluster):
    """Each with its headers as further fields."""
    lines = cluster.run("consume", TOPIC, "--from", "beginning", "--exit", "--json").stdout
    return [record | {header["name"]: header["value"] for header in record["headers"]}
            for record in map(json.loads, filter(None, lines.split("\n")))]


def names_pushed(cluster, python, client):
    """OpenTelemetry's own classes read the values."""
    values = subprocess.check_output(
        [MOLDAU, "consume", TOPIC, "-b", cluster.bootstrap, "--from", "beginning", "--exit", "-q",
         "--header", f"client_id={client}", "--format", "%R%s"], timeout=WAIT_SECONDS_MAX)
    names = subprocess.check_output([python, ROOT / "tests/balancers/otlp_names.py"], input=values)
    return set(names.decode().split())


def pushes(node, outcome):
    return node.metric(f'moldau_client_metrics_pushes_total{{outcome="{outcome}"}}')


def findings(cluster, rule="client-metrics-lost"):
    found = json.loads(cluster.run("check", "--json", status=None).stdout)
    return " ".join(json.dumps(each) for each in found if each["rule"] == rule)


def check_pushes(folder, ways_of_java):
    python = subprocess.check_output([ROOT / "examples/logs/python.sh"], text=True).strip()
    front = Balanced(folder, COLLECTING)
    cluster = front.cluster
    servers = add_listener(cluster, "EDGES", settings={"moldau.edge.principals": "User:ANONYMOUS"})
    with front, Edge(folder, servers.values()).start() as edge, contextlib.ExitStack() as clients:
        cluster.create_topic(TOPIC)
        cluster.kafka("client-metrics", "--alter", "--name", "s", "--metrics", CONNECTIONS,
                      "--interval", 500, "--match",
                      "client_id=(java|rd)-.*,client_software_name=.*-kafka-.*")
        # A broker that knows this topic knows the subscription, too.
        cluster.create_topic("t")
        clients.enter_context(start_librdkafka(folder, cluster.bootstrap, "unmatched"))
        software = {}
        for way, door in (("direct", cluster), ("balanced", front), ("edge", edge)):
            clients.enter_context(start_librdkafka(folder, door.bootstrap, f"rd-{way}"))
            software[f"rd-{way}"] = "confluent-kafka-python"
            if way in ways_of_java:
                clients.enter_context(start_java(folder, door.bootstrap, f"java-{way}"))
                software[f"java-{way}"] = "apache-kafka-java"
        cluster.wait("all have pushed",
                     lambda: {each["client_id"] for each in records(cluster)} >= software.keys())
        for name in software:
            names = names_pushed(cluster, python, name)
            expect(names == {CONNECTIONS + "rate", CONNECTIONS + "total"}, f"{name}: {names}")
        expect(not any(pushes(node, "refused") for node in cluster), "a push was refused")

        cluster.run("config", "set", "client-metrics", "s", f"metrics={THROTTLING}")
        for name in software:
            cluster.wait(f"{name} follows the change", lambda name=name: (
                THROTTLING + "time.max" in names_pushed(cluster, python, name)))
        found = records(cluster)
        for each in found:
            wanted = {"client_software_name": software.get(each["client_id"]),
                      "client_instance_id": each["key"], "client_source_address": "127.0.0.1",
                      "principal": "User:ANONYMOUS"}
            expect(each | wanted == each, f"{each}")
        expect(len({each["key"] for each in found}) == len(software), "not one id for each client")
        expect(not findings(cluster), "check reports a loss")
        expect("interval.ms" not in findings(cluster, "no-effect"), "check doubts the subscription")


def test_java_and_librdkafka_push(folder):
    check_pushes(folder, ["edge"])


@thorough
def test_java_pushes_by_the_other_ways(folder):
    check_pushes(folder, ["direct", "balanced"])


def connect(address, *login):
    return contextlib.closing(Connection(int(address.rsplit(":", 1)[1]), *login))


def push(connection, metrics, **more):
    """Reads the subscription first. Gives the error code."""
    instance = {"client_instance_id": bytes(range(16))}
    terms = connection.ask("GetTelemetrySubscriptions", 0, **instance)
    return connection.ask("PushTelemetry", 0, subscription_id=terms["subscription_id"],
                          metrics=metrics, **instance, **more)["error_code"]


def push_once(node, metrics):
    with connect(node.bootstrap) as connection:
        expect(push(connection, metrics) == 0, "the push is refused")


def test_only_a_subscription_opens_the_topic(folder):
    cluster = Cluster(folder, 1, COLLECTING | {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS", "telemetry.max.bytes": 1000})
    port = add_listener(cluster, "USERS", "SASL_PLAINTEXT", settings={
        "sasl.enabled.mechanisms": "PLAIN",
        "plain.sasl.jaas.config": "org.apache.kafka.common.security.plain.PlainLoginModule "
                                  'required user_ann="secret";'})[1]
    login = (f"127.0.0.1:{port}", "ann", "secret")
    with cluster:
        with connect(*login) as ann:
            expect(push(ann, b"unasked") == UNKNOWN_SUBSCRIPTION, "a push needs no subscription")
        cluster.set_on_all_brokers("client-metrics", "s", "metrics", "*")
        with connect(*login) as ann:
            codes = [push(ann, gzip.compress(bytes(1001)), compression_type=1),
                     push(ann, gzip.compress(b"first"), compression_type=1), push(ann, b"early"),
                     push(ann, b"last", terminating=True), push(ann, b"late", terminating=True)]
        expect(codes == [TOO_LARGE, 0, THROTTLED, 0, INVALID_REQUEST], f"{codes}")
        cluster.wait("two are written", lambda: pushes(cluster[1], "written") == 2)
        found = [(each["principal"], each["value"]) for each in records(cluster)]
        expect(found == [("User:ann", "first"), ("User:ann", "last")], f"{found}")
        expect(pushes(cluster[1], "refused") == 4, "the refusals are not counted")
        described = json.loads(cluster.run("topic", "describe", TOPIC, "--json").stdout)[0]
        expect(described["configs"] == {"retention.bytes": str(1 << 30)}, f"{described}")

        cluster.set_on_all_brokers("client-metrics", "s", "match", "client_id=(?!x).*")
        cluster.wait("check names the pattern", lambda: "RE2" in findings(cluster))
        cluster.run("config", "unset", "client-metrics", "s", "match")
        cluster.wait("check is quiet again", lambda: not findings(cluster))


def test_no_client_waits_for_the_topic(folder):
    cluster = Cluster(folder, ["broker,controller", "broker"], {
        "auto.create.topics.enable": "false", "moldau.memory.limit.bytes": 256 << 20})
    entry, other = cluster
    entry.settings |= COLLECTING
    with cluster:
        for node, wanted in ((entry, {71, 72}), (other, set())):
            with connect(node.bootstrap) as connection:
                keys = {row["api_key"] for row in connection.ask("ApiVersions", 0)["api_keys"]}
            expect(keys & {71, 72} == wanted, f"node {node.id} advertises {keys}")
        cluster.set_on_all_brokers("client-metrics", "s", "metrics", "*")
        push_once(entry, b"without a topic")
        cluster.wait("check names the topic", lambda: "does not exist" in findings(cluster))

        cluster.create_topic(TOPIC, 1, "--replication-factor", 2,
                             "--config", "min.insync.replicas=2")
        other.stop()
        cluster.wait_until_out_of_isr(other, TOPIC)
        for _ in range(10):
            push_once(entry, b"x" * 900_000)
        expect(pushes(entry, "dropped") == 7, "the queue of 4 MiB does not hold four of them")
        cluster.run("config", "set", "topic", TOPIC, "min.insync.replicas=1")
        cluster.wait("the others are written", lambda: pushes(entry, "written") == 4)
        expect(len(records(cluster)) == 4, "the topic has other records")
