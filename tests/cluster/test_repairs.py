"""What the controller does for existing partitions without balancing, and what it leaves alone."""

from tests.cluster.balanced import add_broker
from tests.lib.harness import COMBINED, Cluster, expect, guards

INTERNAL = ("__consumer_offsets", "__transaction_state")
SMALL = {"moldau.cores": 1, "transaction.state.log.num.partitions": 2}


def holders(cluster, topic):
    return [set(each["replicas"]) for each in cluster.partitions(topic)]


def read(cluster, *options):
    return cluster.run("consume", "orders", "--from", "beginning", "--exit", *options).stdout


@guards("moves", short=True)
def test_internal_topics_grow_and_a_dead_broker_is_rebuilt(folder):
    cluster = Cluster(folder, ["controller", "broker"], SMALL | {
        "moldau.balance.interval.ms": 300, "moldau.balance.disk.percent": 100})
    for settings in cluster.settings, *(node.settings for node in cluster):
        for key in ("default.replication.factor", "offsets.topic.replication.factor",
                    "min.insync.replicas"):
            del settings[key]
    with cluster:
        cluster.run("produce", "orders", "--transactional-id", "t", text="first\n")
        expect(read(cluster, "--group", "billing") == "first\n", "the first record")
        # As 0.21.0 has stored it on one broker.
        cluster.run("config", "set", "topic", "__transaction_state", "min.insync.replicas=1")
        for _ in range(2):
            add_broker(cluster)
        cluster.wait("the internal topics have three replicas in sync", lambda: all(
            len(each["isr"]) == 3 for topic in INTERNAL for each in cluster.partitions(topic)))
        for topic in INTERNAL:
            said = cluster.run("config", "describe", "topic", topic, "min.insync.replicas").stdout
            expect(said.split()[2] == "2", said)
        expect(holders(cluster, "orders") == [{2}], "a topic of users has changed")
        cluster.run("topic", "alter", "orders", "--replication-factor", 3)

        add_broker(cluster)
        cluster.run("config", "set", "broker", "all", "moldau.balance.down.ms=1000")
        cluster[2].kill()
        cluster.wait("the replicas of broker 2 are rebuilt", lambda: all(
            each == {3, 4, 5} for topic in ("orders", *INTERNAL)
            for each in holders(cluster, topic)))
        cluster[3].kill()
        cluster.run("produce", "orders", "--transactional-id", "t", text="second\n")
        expect(read(cluster, "--group", "billing") == "second\n", "the offset is lost")
        expect(read(cluster) == "first\nsecond\n", "a record is lost")
        expect(cluster.query("cluster")["balancing"] == "off", "a repair has turned balancing on")


@guards("moves", short=True)
def test_a_drained_broker_stays_empty_while_it_is_down_and_afterwards(folder):
    with Cluster(folder, [COMBINED, "broker", "broker"], SMALL) as cluster:
        def expect_no_new_replica(topic):
            cluster.create_topic(topic, 6, "--replication-factor", 2)
            cluster.run("topic", "alter", topic, "--partitions", 12)
            expect(all(3 not in each for each in holders(cluster, topic)), f"{topic} is on 3")

        cluster.create_topic("orders", 3, "--replication-factor", 2)
        cluster[3].stop()
        cluster.wait_until_out_of_isr(cluster[3], "orders")
        said = cluster.run("cluster", "drain", 3, "--execute").stdout
        expect_no_new_replica("while-down")
        cluster.start(cluster[3])
        expect_no_new_replica("afterwards")

        cluster.run(*said.split("To undo that: moldau ")[1].splitlines()[0].split())
        cluster.wait("broker 3 takes replicas again", lambda: cluster.run(
            "topic", "alter", "orders", "--replication-factor", 3))


def test_a_drain_that_cannot_cordon_moves_the_replicas_and_fails(folder):
    with Cluster(folder, [COMBINED, "broker"], SMALL, start=False) as cluster:
        for node in cluster:
            node.format("--release-version", "4.0")
        cluster.start()
        cluster.create_topic("orders", 2, "--replication-factor", 1)
        said = cluster.run("cluster", "drain", 2, "--execute", status=1).stderr
        expect("metadata.version 4.3" in said and "cluster remove" in said, said)
        expect(holders(cluster, "orders") == [{1}, {1}], "a replica has stayed")
        cluster.run("cluster", "remove", 2, "--execute")
