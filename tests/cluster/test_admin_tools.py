"""Kafka's tools move partitions, elect leaders and change feature levels."""

import json

from tests.lib.harness import Cluster, expect, guards

ELR = "eligible.leader.replicas.version"
THROTTLE_BYTES = 10_000
RECORDS = "".join(f"{number:07}{'x' * 993}\n" for number in range(5_000))


def read_all(cluster, topic):
    return cluster.run("consume", topic, "--from", "beginning", "--exit").stdout


def reassign(cluster, topic, replicas, *action):
    plan = cluster.folder / "plan.json"
    plan.write_text(json.dumps({"version": 1, "partitions": [
        {"topic": topic, "partition": 0, "replicas": replicas}]}))
    return cluster.kafka("reassign-partitions", "--reassignment-json-file", plan, *action)


def wait_for_replicas(cluster, topic, replicas):
    def is_there():
        partition = cluster.partitions(topic)[0]
        return partition["replicas"] == replicas and set(partition["isr"]) == set(replicas)

    cluster.wait(f"{topic}-0 is on {replicas}", is_there)
    for node in cluster:
        if node.id not in replicas:
            cluster.wait(f"node {node.id} has deleted its copy",
                         lambda node=node: not (node.data / f"{topic}-0").exists())


def on_one_broker(cluster, topic):
    """Makes a topic with records. Returns its broker and the two others."""
    cluster.create_topic(topic, 1, "--replication-factor", 1)
    cluster.run("produce", topic, "--codec", "none", text=RECORDS)
    source = cluster.leader(topic).id
    return source, [node.id for node in cluster if node.id != source]


@guards("moves")
def test_a_partition_moves_and_gains_a_replica(folder):
    with Cluster(folder) as cluster:
        _, others = on_one_broker(cluster, "orders")
        reassign(cluster, "orders", others, "--execute")
        wait_for_replicas(cluster, "orders", others)
        expect(read_all(cluster, "orders") == RECORDS, "the records differ after the move")


@guards("moves")
def test_a_throttled_move_is_listed_cancelled_and_done_again(folder):
    with Cluster(folder, settings={"replica.fetch.max.bytes": 100_000}) as cluster:
        source, others = on_one_broker(cluster, "orders")
        # At this rate the move takes minutes, so it is still under way for the next tools.
        reassign(cluster, "orders", others, "--execute", "--throttle", THROTTLE_BYTES)
        listed = cluster.kafka("reassign-partitions", "--list")
        expect(f"adding: {others[0]},{others[1]}. removing: {source}" in listed, listed)
        verified = reassign(cluster, "orders", others, "--verify")
        expect("still in progress" in verified, verified)
        reassign(cluster, "orders", others, "--cancel")
        wait_for_replicas(cluster, "orders", [source])

        reassign(cluster, "orders", others, "--execute", "--throttle", THROTTLE_BYTES)
        cluster.active_controller().kill()
        cluster.start()
        reassign(cluster, "orders", others, "--execute", "--additional", "--throttle", 100_000_000)
        wait_for_replicas(cluster, "orders", others)
        verified = reassign(cluster, "orders", others, "--verify")
        expect("is completed" in verified and "Clearing" in verified, verified)
        settings = cluster.run("config", "describe", "topic", "orders").stdout
        expect("throttled" not in settings, settings)
        expect(read_all(cluster, "orders") == RECORDS, "the records differ after the move")


def test_preferred_and_unclean_elections_on_demand(folder):
    with Cluster(folder, ["controller", "broker", "broker"],
                 {"min.insync.replicas": 1}) as cluster:
        def elect(kind):
            cluster.kafka("leader-election", "--election-type", kind, "--topic", "orders",
                          "--partition", 0)

        cluster.create_topic("orders", 1)
        cluster.run("produce", "orders", text="one\n")
        preferred = cluster.leader("orders")
        preferred.stop()
        other = cluster.leader("orders")
        cluster.start()
        cluster.wait_for_full_isr("orders")
        elect("preferred")
        cluster.wait("the preferred replica leads", lambda: cluster.leader("orders") is preferred)

        other.stop()
        cluster.run("produce", "orders", text="two\n")
        preferred.kill()
        cluster.start(other)
        cluster.wait("nobody leads", lambda: cluster.partitions("orders")[0]["leader"] == -1)
        elect("unclean")
        expect(cluster.leader("orders") is other, "the only live replica leads")
        cluster.run("produce", "orders", text="three\n")
        cluster.start()
        cluster.wait_for_full_isr("orders")
        cluster.wait_for_equal_replicas("orders")
        read = read_all(cluster, "orders")
        expect(read == "one\nthree\n", read)


def test_an_older_cluster_upgrades_to_eligible_leader_replicas(folder):
    with Cluster(folder, start=False) as cluster:
        for node in cluster:
            node.format("--release-version", "3.9")
        cluster.start()
        cluster.create_topic("orders", 1)
        refused = cluster.kafka("features", "upgrade", "--feature", f"{ELR}=1", status=1)
        expect("depends on metadata.version" in refused, refused)
        cluster.kafka("features", "upgrade", "--feature", "metadata.version=30")
        cluster.kafka("features", "upgrade", "--feature", f"{ELR}=1")
        cluster.kafka("configs", "--alter", "--topic", "orders", "--add-config",
                      "min.insync.replicas=3")
        gone = cluster.leader("orders")
        gone.kill()
        cluster.wait_until_out_of_isr(gone, "orders")
        described = cluster.kafka("topics", "--describe", "--topic", "orders")
        expect(f"Elr: {gone.id}\t" in described, described)
