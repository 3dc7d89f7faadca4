"""The commands that plan moves, with rules for racks and beside balancing."""

import subprocess

from harness import COMBINED, MOLDAU, WAIT_SECONDS_MAX, Cluster, expect
from test_resizing import SMALL, fill, read, refuses

REGIONS = "moldau.min.insync.regions"
# The nodes share this machine's disk, however full it is.
ANY_DISK = SMALL | {"moldau.balance.disk.percent": 100}


def replicas(cluster, topic):
    return [each["replicas"] for each in cluster.partitions(topic)]


def test_plans_and_new_partitions_keep_the_regions(folder):
    cluster = Cluster(folder, [COMBINED, "broker", "broker"], ANY_DISK)
    for node, rack in zip(cluster, ("eu/a", "eu/b", "us/a"), strict=True):
        node.settings["broker.rack"] = rack
    with cluster:
        written = fill(cluster, "old", "--replication-factor", 2)
        expect("WHY" in cluster.run("cluster", "rebalance", "--regions").stdout, "no reasons")
        plan = cluster.query("cluster", "rebalance", "--regions")
        expect("rack" in {move["why"] for move in plan["moves"]} and not plan["obstacles"], plan)
        cluster.run("cluster", "rebalance", "--regions", "--execute")
        cluster.set_on_all_brokers("topic", "old", REGIONS, "2")
        refuses(cluster, "needs replicas in 2 regions", "drain", 3)
        refuses(cluster, "needs replicas in 2 regions", "remove", 3)
        expect(REGIONS in cluster.run("topic", "alter", "old", "-r", 1, status=1).stderr, "no rule")

        cluster.set_on_all_brokers("broker", "all", "moldau.leader.racks", "us")
        cluster.create_topic("new", 3, "--replication-factor", 2, "--config", f"{REGIONS}=2")
        cluster.run("topic", "alter", "new", "--partitions", 6)
        cluster.wait("six partitions that prefer broker 3",
                     lambda: [each[0] for each in replicas(cluster, "new")] == [3] * 6)
        cluster.run("cluster", "rebalance", "--execute")
        cluster.wait("broker 3 leads", lambda: all(
            each["leader"] == 3 for each in cluster.partitions("old")))
        expect(read(cluster, "old") == written, "records differ")

        cluster.create_topic("wide", 1, "--config", f"{REGIONS}=2")
        cluster[3].stop()
        cluster.wait_until_out_of_isr(cluster[3], "wide")
        with subprocess.Popen([MOLDAU, "topic", "alter", "wide", "-r", "2", "-b",
                               cluster[1].bootstrap], stdout=subprocess.DEVNULL) as alter:
            try:
                cluster.wait("a move that waits for its region", lambda: any(
                    REGIONS in move["waits_for"] for move in cluster.query("cluster", "moves")))
                cluster.start(cluster[3])
                expect(alter.wait(WAIT_SECONDS_MAX) == 0, "the move has failed")
            finally:
                alter.kill()


def test_a_drained_broker_is_cordoned_until_it_is_removed(folder):
    settings = ANY_DISK | {"moldau.balance.interval.ms": 200}
    with Cluster(folder, [COMBINED, "broker", "broker"], settings) as cluster:
        def is_used():
            return any(3 in each for each in replicas(cluster, "orders"))

        def is_cordoned():
            return any((each["key"], each["value"]) == ("cordoned.log.dirs", "*")
                       for each in cluster.query("config", "describe", "broker", 3))

        written = fill(cluster, "orders", "--replication-factor", 2)
        cluster.run("cluster", "drain", 3, "--execute")
        expect(not is_used() and not is_cordoned(), "a drain without balancing")
        cluster.set_on_all_brokers("broker", "all", "moldau.balance.enable", "true")
        cluster.wait("balancing fills broker 3", is_used)
        cluster.run("cluster", "drain", 3)
        refuses(cluster, "no other broker is up", "drain", 2, 3)
        expect(not is_cordoned(), "a preview or a refused drain has set a cordon")
        cluster.run("cluster", "drain", 3, "--execute")
        expect(is_cordoned() and not is_used(), replicas(cluster, "orders"))

        cluster.run("cluster", "remove", 3, "--execute")
        expect(cluster[3].process.wait(WAIT_SECONDS_MAX) == 0, cluster[3].tail())
        cluster[3].process = None
        cluster.start(cluster[3])
        cluster.wait("balancing fills the broker that joins again", is_used)
        expect(read(cluster, "orders") == written, "records differ")
