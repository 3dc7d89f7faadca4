"""A replica is removed while the one that stays has lost a record."""

from tests.lib.gaps import wait_at_gap
from tests.lib.harness import Cluster, expect, guards

ROLES = ["controller", "broker", "broker"]
SETTINGS = {"min.insync.replicas": 1, "moldau.tail.cache.bytes": 0}
LOST = "b" * 1000


def begin(cluster):
    """Returns the leader and its follower."""
    cluster.create_topic("a", 1)
    for record in ("a", LOST, "c"):
        cluster.run("produce", "a", text=record + "\n")
    leader = cluster.leader("a")
    return leader, cluster[3 if leader.id == 2 else 2]


def damage(*nodes):
    for node in nodes:
        with (node.data / f"a-0/{0:020}.log").open("r+b") as segment:
            segment.seek(500)
            segment.write(b"damage")


def wait_for_skip(cluster):
    cluster.wait("consumers skip the record", lambda: cluster.run(
        "consume", "a", "--from", "beginning", "--exit").stdout == "a\nc\n")


def kept_by(cluster, removed):
    cluster.wait("the replica is removed", lambda: not (removed.data / "a-0").exists())
    return b"".join(file.read_bytes() for file in removed.data.glob("*.dropped"))


def wait_for_comparison(cluster, removed):
    cluster.wait("the removed replica keeps its records until it has seen them elsewhere",
                 lambda: ".dropped: the in-sync replica" in removed.log.read_text())


@guards("set-aside")
def test_the_only_intact_copy_has_not_heard_of_the_damage(folder):
    with Cluster(folder, ROLES, SETTINGS | {"broker.session.timeout.ms": 4000}) as cluster:
        leader, follower = begin(cluster)
        follower.pause()
        cluster.wait_until_out_of_isr(follower, "a")
        damage(leader)
        wait_at_gap(cluster, leader, "a", ["a"])
        cluster.run("topic", "alter", "a", "--replication-factor", 1)
        wait_for_skip(cluster)
        follower.resume()
        expect(LOST.encode() in kept_by(cluster, follower), "the last copy of a record is gone")


@guards("set-aside")
def test_leader_and_follower_tell_each_other_of_their_holes(folder):
    with Cluster(folder, ROLES, SETTINGS) as cluster:
        replicas = begin(cluster)
        damage(*replicas)
        wait_for_skip(cluster)
        cluster.wait_for_full_isr("a")
        cluster.run("produce", "a", text="the last record\n")
        cluster.run("topic", "alter", "a", "--replication-factor", 1)
        leader = cluster.leader("a")
        (follower,) = (node for node in replicas if node is not leader)
        wait_for_comparison(cluster, follower)
        cluster.run("cluster", "drain", leader.id, "--execute")
        wait_for_comparison(cluster, leader)
