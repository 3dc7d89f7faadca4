"""A node of Moldau joins one of Apache Kafka 4.4, at that release's default levels."""

import json

from harness import expect
from mixed import MixedCluster

SETTINGS = {"offsets.topic.replication.factor": 1, "metric.reporters": "",
            "num.io.threads": 4, "transaction.two.phase.commit.enable": "true"}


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


def test_moldau_joins_a_default_kafka(folder):
    with MixedCluster(folder, "4.4.0", 2, SETTINGS, dynamic=True) as cluster:
        kafka, ours = cluster
        kafka.format("--standalone")
        cluster.start(kafka)
        expect_obstacles(cluster)
        ours.runs = "moldau"
        ours.format("--no-initial-controllers")
        cluster.start(ours)
        cluster.wait("it is a voter", lambda: cluster.run("quorum", "add", ours.id))
        cluster.create_topic("orders", 2, "--replication-factor", 2)
        summary = json.loads(ours.get("/v1/cluster")[1])["summary"]
        expect("down" not in summary, summary)
        cluster.run("quorum", "remove", ours.id)
        ours.stop()
        cluster.run("quorum", "unregister", ours.id)
        cluster.expect_no_private_requests()
