"""The commands that plan moves, with rules for racks and beside balancing."""

import json
import subprocess

from tests.cluster.test_hidden_topics import HidingCluster
from tests.cluster.test_resizing import SMALL, fill, read, refuses
from tests.lib.harness import (
    COMBINED, MOLDAU, PATIENT_QUERY_SECONDS, WAIT_SECONDS_MAX, Cluster, expect, guards,
)

REGIONS = "moldau.min.insync.regions"
# A stall must not fence a broker, which would change the plans.
STEADY = {"broker.session.timeout.ms": 20_000}
# The nodes share this machine's disk, however full it is.
ANY_DISK = SMALL | STEADY | {"moldau.balance.disk.percent": 100}


def replicas(cluster, topic):
    return [each["replicas"] for each in cluster.partitions(topic)]


def test_plans_and_new_partitions_keep_the_regions(folder):
    cluster = Cluster(folder, [COMBINED, "broker", "broker"], ANY_DISK)
    cluster.query_seconds = PATIENT_QUERY_SECONDS
    for node, rack in zip(cluster, ("eu/a", "eu/b", "eu/c"), strict=True):
        node.settings["broker.rack"] = rack
    with cluster:
        written = fill(cluster, "old", "--replication-factor", 2)
        cluster[3].stop()
        cluster[3].settings["broker.rack"] = "us/a"
        cluster.start(cluster[3])
        cluster.wait_for_full_isr("old")
        cluster.create_topic("born", 6, "--replication-factor", 2)
        expect(all(3 in each for each in replicas(cluster, "born")), "a new topic is in one region")
        expect("WHY" in cluster.run("cluster", "rebalance").stdout, "no reasons")
        plan = cluster.query("cluster", "rebalance")
        expect("rack" in {move["why"] for move in plan["moves"]} and not plan["obstacles"], plan)
        cluster.run("cluster", "rebalance", "--regions", "--execute")
        cluster.set_on_all_brokers("topic", "old", REGIONS, "2")
        refuses(cluster, "needs replicas in 2 regions", "drain", 3)
        refuses(cluster, "needs replicas in 2 regions", "remove", 3)
        expect(REGIONS in cluster.run("topic", "alter", "old", "-r", 1, status=1).stderr, "no rule")

        for racks, warns in (("us,ue", True), ("us,eu/a", False)):
            said = cluster.run("config", "set", "topic", "old", f"moldau.leader.racks={racks}",
                               "--dry-run").stderr
            expect(("names ue, but no broker" in said) if warns else not said, said)
        cluster.set_on_all_brokers("broker", "all", "moldau.leader.racks", "us")
        cluster.create_topic("new", 3, "--replication-factor", 2, "--config", f"{REGIONS}=2")
        cluster.run("topic", "alter", "new", "--partitions", 6)
        cluster.wait("six partitions that prefer broker 3",
                     lambda: [each[0] for each in replicas(cluster, "new")] == [3] * 6)
        cluster.run("cluster", "rebalance", "--execute")
        cluster.wait("broker 3 leads", lambda: all(
            each["leader"] == 3 for each in cluster.partitions("old")))
        cluster.wait("each record is read once", lambda: read(cluster, "old") == written)

        cluster.create_topic("wide", 1, "--config", f"{REGIONS}=2")
        raising = ("config", "set", "broker", "all", f"{REGIONS}=2", "--dry-run")
        expect(not cluster.run(*raising).stderr, "a warning in a healthy cluster")
        cluster[3].stop()
        cluster.wait_until_out_of_isr(cluster[3], "wide")
        cluster.wait("a warning", lambda: "acks=all fails for 1 topic (born)" in
                     cluster.run(*raising).stderr)
        with subprocess.Popen([MOLDAU, "topic", "alter", "wide", "-r", "2", "-b",
                               cluster[1].bootstrap], stdout=subprocess.DEVNULL) as alter:
            try:
                cluster.wait("a move that waits for its region", lambda: any(
                    REGIONS in move["waits_for"] for move in cluster.query("cluster", "moves")))
                cluster.start(cluster[3])
                expect(alter.wait(WAIT_SECONDS_MAX) == 0, "the move has failed")
            finally:
                alter.kill()


@guards("moves")
def test_a_partition_without_a_leader_keeps_no_other_from_draining(folder):
    with Cluster(folder, [COMBINED, "broker", "broker"], ANY_DISK) as cluster:
        written = fill(cluster, "orders", "--replication-factor", 2)
        cluster.create_topic("single", 3, "--replication-factor", 1)
        stuck = replicas(cluster, "single").index([3])
        cluster[3].stop()
        cluster.wait_until_out_of_isr(cluster[3], "orders")
        done = cluster.run("cluster", "drain", 3, "--execute", "--json", status=1)
        expect(f"single-{stuck} has no leader" in done.stderr, done.stderr)
        expect(not json.loads(done.stdout)["done"], done.stdout)
        cluster.wait("orders has left broker 3",
                     lambda: all(3 not in each for each in replicas(cluster, "orders")))
        expect(replicas(cluster, "single")[stuck] == [3], "the only copy was given up")
        cluster.wait("each record is read once", lambda: read(cluster, "orders") == written)


def test_a_drained_broker_is_cordoned_until_it_is_removed(folder):
    settings = ANY_DISK | {"moldau.balance.interval.ms": 200}
    with Cluster(folder, [COMBINED, "broker", "broker"], settings) as cluster:
        cluster.query_seconds = PATIENT_QUERY_SECONDS

        def is_used():
            return any(3 in each for each in replicas(cluster, "orders"))

        def is_cordoned():
            return any((each["key"], each["value"]) == ("cordoned.log.dirs", "*")
                       for each in cluster.query("config", "describe", "broker", 3))

        written = fill(cluster, "orders", "--replication-factor", 2)
        said = cluster.run("cluster", "drain", 3, "--execute").stdout
        expect(not is_used() and is_cordoned(), "a drain without balancing")
        cluster.wait("a rolling restart can go on", lambda: cluster.query("cluster")["healthy"])
        cluster.run(*said.split("To undo that: moldau ")[1].splitlines()[0].split())
        cluster.set_on_all_brokers("broker", "all", "moldau.balance.enable", "true")
        cluster.wait("balancing fills broker 3", is_used)
        cluster.run("cluster", "drain", 3)
        refuses(cluster, "no other broker is up", "drain", 2, 3)
        expect(not is_cordoned(), "a preview or a refused drain has set a cordon")
        cluster.run("cluster", "drain", 3, "--execute")
        cluster.wait("broker 3 is cordoned and empty", lambda: is_cordoned() and not is_used())

        cluster.run("cluster", "remove", 3, "--execute")
        expect(cluster[3].process.wait(WAIT_SECONDS_MAX) == 0, cluster[3].tail())
        cluster[3].process = None
        cluster.start(cluster[3])
        cluster.wait("balancing fills the broker that joins again", is_used)
        cluster.wait("each record is read once", lambda: read(cluster, "orders") == written)


def test_only_a_cordon_needs_a_right_on_settings(folder):
    cluster = HidingCluster(folder)
    for node in cluster:
        node.settings.update(STEADY)
    with cluster:
        cluster.wait_for_full_isr("__moldau_audit")
        cluster.run("acl", "allow", "ops", "alter", "cluster", "topic:*")
        cluster.create_topic("orders", 4)
        drain = "ops", "cluster", "drain", 4, "--execute"
        expect("assumes" not in cluster.run_as("ops", "cluster", "rebalance").stderr, "a warning")

        cluster.run("config", "set", "broker", "all", "moldau.balance.enable=true",
                    "moldau.balance.exclude.topics=orders,__moldau_audit")
        cluster.wait("the preview says that it lacks the settings",
                     lambda: "assumes" in cluster.run_as("ops", "cluster", "rebalance").stderr)
        said = cluster.wait("the drain is refused", lambda: cluster.run_as(*drain, status=1)).stderr
        expect("ALTER_CONFIGS" in said, said)
        cluster.run(*said.split("to run: moldau ")[1].split())
        cluster.wait("a cordoned broker is drained", lambda: cluster.run_as(*drain))
