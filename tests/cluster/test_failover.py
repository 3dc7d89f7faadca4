"""Nodes fail under the load of Kafka's verifiable clients, and no acknowledged record is lost."""

from tests.cluster.verifiable import Load
from tests.lib.harness import Cluster, expect, guards


def kill_and_restart(cluster, load, node):
    node.kill()
    load.wait_for_progress()
    cluster.start(node)
    cluster.wait_for_full_isr(load.topic)


def pause_and_resume(cluster, load, node):
    """The node comes back in the belief that it still leads."""
    node.pause()
    load.wait_for_progress()
    node.resume()
    cluster.wait_for_full_isr(load.topic)


def other_leader(cluster, load):
    """A partition's leader that is not the active controller, if there is one."""
    controller = cluster.active_controller()
    leaders = [cluster.leader(load.topic, number) for number in range(3)]
    return next((node for node in leaders if node is not controller), leaders[0])


def fail_a_leader_and_the_controller(cluster, load, fault):
    fault(cluster, load, other_leader(cluster, load))
    epoch = cluster.wait("the quorum responds", lambda: cluster.query("quorum"))["epoch"]
    fault(cluster, load, cluster.active_controller())
    cluster.wait("the quorum has a new epoch", lambda: cluster.query("quorum")["epoch"] > epoch)


@guards("crash")
def test_kill_of_a_leader_and_of_the_active_controller(folder):
    with Cluster(folder) as cluster, Load(cluster) as load:
        fail_a_leader_and_the_controller(cluster, load, kill_and_restart)


@guards("lost-machine")
def test_pause_of_a_leader_and_of_the_active_controller(folder):
    with Cluster(folder) as cluster, Load(cluster) as load:
        fail_a_leader_and_the_controller(cluster, load, pause_and_resume)


@guards("crash")
def test_rolling_restart(folder):
    with Cluster(folder) as cluster, Load(cluster) as load:
        for node in cluster:
            node.stop()
            cluster.start(node)
            cluster.wait_for_full_isr(load.topic, "__consumer_offsets")


@guards("crash")
def test_a_group_carries_on_when_its_coordinator_moves(folder):
    def coordinator():
        return next((cluster.if_up(each["coordinator"]) for each in cluster.query("group", "list")
                     if each["group"] == load.group), None)

    def committed():
        return {offset["partition"]: offset["offset"]
                for event in load.consumer.events("offsets_committed") if event["success"]
                for offset in event["offsets"]}

    with Cluster(folder) as cluster, Load(cluster) as load:
        first = cluster.wait("the group has a coordinator", coordinator)
        first.kill()
        load.wait_for_progress()
        second = cluster.wait("the group has another coordinator", coordinator)
        cluster.start(first)
        cluster.wait_for_full_isr(load.topic, "__consumer_offsets")
        # Nobody commits while the coordinator moves again: the offsets must come from a replica.
        load.consumer.stop()
        offsets = committed()
        second.kill()
        load.replace_consumer()
        load.wait_for_progress()
        starts = {}
        for event in load.consumer.events("record_data"):
            starts.setdefault(event["partition"], event["offset"])
        expect(starts == offsets, f"{offsets} were committed, the next member began at {starts}")
        cluster.start(second)


@guards("empty-disk")
def test_an_emptied_disk_is_copied_back(folder):
    """On a broker that is no voter: a voter of a static quorum must not lose its log."""
    with Cluster(folder, ["broker,controller", "broker", "broker"]) as cluster, \
            Load(cluster) as load:
        node = cluster[3]
        node.kill()
        node.erase()
        node.format()
        cluster.start(node)
        load.wait_for_progress()
        cluster.wait_for_full_isr(load.topic)


@guards("crash")
def test_kill_of_all_nodes_at_once(folder):
    with Cluster(folder) as cluster, Load(cluster) as load:
        for _ in range(3):
            for node in cluster:
                node.kill()
            cluster.start()
            load.wait_for_progress()


@guards("crash")
def test_separate_controllers(folder):
    with Cluster(folder, ["controller"] * 3 + ["broker"] * 3) as cluster, Load(cluster) as load:
        fail_a_leader_and_the_controller(cluster, load, kill_and_restart)


@guards("crash")
def test_five_voters_outlive_two(folder):
    settings = {"default.replication.factor": 5, "offsets.topic.replication.factor": 5}
    with Cluster(folder, 5, settings) as cluster, Load(cluster) as load:
        for _ in range(2):
            cluster.active_controller().kill()
            load.wait_for_progress()
        cluster.start()


@guards("crash")
def test_each_node_in_turn(folder):
    with Cluster(folder) as cluster, Load(cluster) as load:
        for fault in kill_and_restart, pause_and_resume:
            for node in cluster:
                fault(cluster, load, node)
