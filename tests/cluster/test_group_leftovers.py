"""What deleted topics and departed consumers leave behind misleads and hinders nobody."""

from tests.cluster.share_wire import ACCEPT, FAST, Member, Queue, port_of
from tests.lib.harness import Cluster, expect, guards


@guards("crash")
def test_a_topic_that_is_replaced_while_the_coordinator_is_down_has_no_offsets(folder):
    settings = {"offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 1}
    with Cluster(folder, settings=settings) as cluster:
        for topic in "replaced", "kept":
            cluster.create_topic(topic, 1)
            cluster.run("group", "reset", "g", "--topic", topic, "--to", "beginning", "--execute")
        coordinator = cluster.leader("__consumer_offsets")
        coordinator.stop()
        cluster.run("topic", "delete", "replaced")
        cluster.run("topic", "create", "replaced", "--partitions", 1)
        cluster.start(coordinator)
        group, = cluster.wait("the group is back", lambda: cluster.query("group", "describe", "g"))
        topics = [each["topic"] for each in group["partitions"]]
        expect(topics == ["kept"], f"the group has offsets of {topics}")


def test_idle_share_partitions_make_way_and_keep_their_progress(folder):
    """Each of the two cores may load 576 in this memory."""
    def held():
        """Unlike moldau_share_partitions, this counts those that are still loading."""
        return node.metric('moldau_limit_used{limit="share.partitions"}')

    def use_the_others():
        Member(queue, port_of(node), "other").send(
            "ShareFetch", (), range(1, 700), max_wait_ms=0, min_bytes=1, max_records=1,
            batch_size=1, share_acquire_mode=0, forgotten_topics_data=[])
        return held()

    with Cluster(folder, 1, FAST | {"moldau.memory.limit.bytes": 32 << 20}) as cluster:
        node = cluster[1]
        queue = Queue(cluster, "jobs", 700)
        queue.produce(2)
        member = Member(queue, port_of(node), "m")
        expect(member.fetch(1, strict=True) == [(0, 0, 1)], f"the fetch got {member.response}")
        member.send("ShareAcknowledge", [(0, 0, ACCEPT)], epoch=-1)
        cluster.wait("the one with progress has gone", lambda: use_the_others() == 699)
        # All would go together after a minute.
        left = cluster.wait("some have gone", lambda: [count for count in [held()] if count <= 576])
        expect(left == [576], f"{left} stay, where half of the limit has room")
        expect(member.fetch() == [(1, 1, 1)], f"the next fetch got {member.response}")
