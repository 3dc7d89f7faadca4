"""This build's commands move the partitions of brokers that run a release."""

import subprocess

from tests.cluster.test_resizing import BULK, SMALL, min_isr
from tests.lib.harness import COMBINED, MOLDAU, Cluster, expect, guards
from tests.upgrade.releases import RELEASED


@guards("upgrade")
def test_writes_go_on_while_a_released_leader_is_removed(folder):
    cluster = Cluster(folder, [COMBINED, "broker"], SMALL)
    for node in cluster:
        node.command[0] = RELEASED
    with cluster:
        cluster.create_topic("strict", 2, "--replication-factor", 1,
                             "--config", "min.insync.replicas=2")
        moving = [each["leader"] for each in cluster.partitions("strict")].index(2)
        cluster.run("produce", "strict", "--partition", moving, text=BULK)
        command = [MOLDAU, "cluster", "remove", "2", "--execute", "--throttle", "1000", "-b",
                   cluster.bootstrap]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
            try:
                cluster.wait("the leader knows of the move", lambda: 1 in cluster.partitions(
                    "strict", cluster[2])[moving]["replicas"])
                cluster.run("produce", "strict", "--partition", moving, text="meanwhile\n")
                expect(cluster.query("cluster", "moves"), "the copy has ended too early")
                cluster.run("config", "unset", "topic", "strict",
                            "leader.replication.throttled.replicas",
                            "follower.replication.throttled.replicas")
                cluster.wait("the minimum is restored", lambda: min_isr(cluster, "strict") == 2)
            finally:
                process.kill()
        # The broker may have ended already: it does so when it is unregistered.
        cluster[2].destroy()
        cluster[2].process = None
