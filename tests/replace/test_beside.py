"""A node of Moldau joins one of Apache Kafka 4.4, at that release's default levels."""

import json

from tests.lib.harness import expect, guards
from tests.lib.messages import Connection
from tests.replace.mixed import MixedCluster

SETTINGS = {"offsets.topic.replication.factor": 1, "metric.reporters": "",
            "num.io.threads": 4, "transaction.two.phase.commit.enable": "true"}
AUDIT = "__moldau_audit"
IN_FIRST_RECORD = 65  # a position in a segment


def findings(cluster, *files):
    said = json.loads(cluster.run("check", "--replace", "--json", *files, status=1).stdout)
    return {each["rule"]: each for each in said["findings"]}


def expect_obstacles(cluster):
    found = findings(cluster)
    expect(set(found) == {"not-served", "restart-not-safe", "no-effect"}, f"{found}")
    expect("num.io.threads" in found["no-effect"]["what"], f"{found}")
    file = cluster.folder / "controller.properties"
    file.write_text(cluster[1].file.read_text().replace(":PLAINTEXT", ":SASL_PLAINTEXT")
                    + "inter.broker.listener.name=PLAINTEXT\nauthorizer.class.name=com.example.A\n")
    found = findings(cluster, file)
    expect({"kerberos", "java-plug-in"} <= set(found), f"{found}")
    text = cluster.run("check", "--replace", status=1).stdout
    expect("Not checked:" in text and "broker and active controller" in text, text)


def move(cluster, topic, *nodes):
    connection = Connection(cluster[1].bootstrap)
    response = connection.ask("AlterPartitionReassignments", 0, name=topic, partition_index=0,
                              replicas=[node.id for node in nodes])
    connection.close()
    expect(response["responses"][0]["partitions"][0]["error_code"] == 0, response)


def create_on(cluster, topic, node):
    cluster.create_topic(topic, 1, "--replication-factor", 1)
    move(cluster, topic, node)
    cluster.wait(f"{topic} has moved", lambda: all(
        cluster.partitions(topic, each)[0]["replicas"] == [node.id] for each in cluster))


def expect_audit_entry_at_kafka(cluster, kafka, ours):
    expect(cluster.leader(AUDIT) is kafka, "Kafka does not lead the trail")
    create_on(cluster, "drafts", ours)
    cluster.run("produce", "drafts", text="a\n")
    cluster.run("topic", "trim", "drafts", "--before", "end", "--execute")
    cluster.wait("the entry is in the topic", lambda: '"event":"records-deleted"' in cluster.run(
        "consume", AUDIT, "--from", "beginning", "--exit").stdout)
    cluster.wait("no entry waits", lambda: ours.metric("moldau_audit_waiting") == 0)


def expect_last_replica_to_lead_again(cluster, kafka, ours):
    """It withdraws for a damaged batch, and Kafka's controller needs two reports of its return."""
    create_on(cluster, "damaged", ours)
    for text in ("first\n", "second\n"):
        cluster.run("produce", "damaged", text=text)
    ours.stop()
    with (ours.data / "damaged-0" / f"{0:020}.log").open("r+b") as segment:
        segment.seek(IN_FIRST_RECORD)
        segment.write(b"\xff")
    cluster.start(ours)
    move(cluster, "damaged", ours, kafka)
    cluster.wait("it is elected again", lambda: "goes on without the records" in ours.said())
    cluster.run("produce", "damaged", text="third\n")


def join_kafka(folder, step):
    with MixedCluster(folder, "4.4.0", 2, SETTINGS, dynamic=True) as cluster:
        kafka, ours = cluster
        kafka.format("--standalone")
        cluster.start(kafka)
        expect_obstacles(cluster)
        cluster.create_topic(AUDIT, 1)
        ours.runs = "moldau"
        ours.settings["moldau.audit.enable"] = "true"
        ours.format("--no-initial-controllers")
        cluster.start(ours)
        cluster.wait("it is a voter", lambda: cluster.run("quorum", "add", ours.id))
        cluster.create_topic("orders", 2, "--replication-factor", 2)
        summary = json.loads(ours.get("/v1/cluster")[1])["summary"]
        expect("down" not in summary, summary)
        cluster.run("quorum", "remove", ours.id)
        step(cluster, kafka, ours)
        ours.stop()
        cluster.run("quorum", "unregister", ours.id)
        cluster.expect_no_private_requests()


@guards("replace-kafka", short=True)
def test_moldau_joins_a_default_kafka(folder):
    join_kafka(folder, expect_audit_entry_at_kafka)


@guards("replace-kafka", "damaged-replica")
def test_a_damaged_last_replica_leads_again(folder):
    join_kafka(folder, expect_last_replica_to_lead_again)
