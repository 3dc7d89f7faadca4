"""What a share group has accepted stays accepted while __share_group_state is pruned and its
coordinators move, and goes with its topic and its group."""

import re

from tests.lib.harness import Cluster, expect, guards

STATE = "__share_group_state"
SETTINGS = {
    "share.coordinator.state.topic.num.partitions": 2,
    "share.coordinator.snapshot.update.records.per.snapshot": 2,
    "share.coordinator.state.topic.prune.interval.ms": 100,
    "share.coordinator.cold.partition.snapshot.interval.ms": 100,
    "group.share.assignment.interval.ms": 0,
    "group.share.heartbeat.interval.ms": 200,
}


def feed(cluster, topic, values):
    cluster.run("produce", topic, "--key-separator", ":",
                text="".join(f"{value}:{value}\n" for value in values))


def take(cluster, topic, count):
    text = cluster.run("consume", topic, "--share-group", "workers", "--count", count).stdout
    return sorted(map(int, text.split()))


def states(cluster):
    return sum(int(value) for node in cluster if node.is_up for value in re.findall(
        r"^moldau_share_coordinator_partitions\S* (\d+)", node.get("/metrics")[1], re.M))


def stored_records(cluster):
    return len(cluster.run("consume", STATE, "--from", "beginning", "--exit",
                           "--format", "%o\\n").stdout.split())


@guards("queue", short=True)
def test_state_outlives_pruning_and_kills(folder):
    with Cluster(folder, 3, SETTINGS) as cluster:
        cluster.create_topic("jobs", 3)
        cluster.create_topic("idle", 1)
        cluster.run("config", "set", "group", "workers", "share.auto.offset.reset=earliest")
        feed(cluster, "idle", [0, 1])
        expect(take(cluster, "idle", 1) == [0], "the first record")
        for round_, victims in enumerate([[cluster.leader(STATE, 0)], list(cluster), []]):
            values = list(range(round_ * 30, round_ * 30 + 30))
            feed(cluster, "jobs", values)
            expect(take(cluster, "jobs", 30) == values, f"round {round_} got other records")
            cluster.wait("the state is pruned", lambda: stored_records(cluster) <= 12)
            for node in victims:
                node.kill()
            cluster.start(*victims)
            cluster.wait_for_full_isr("jobs", STATE)
        expect(take(cluster, "idle", 1) == [1], "the idle partition's state was pruned")


@guards("queue")
def test_state_follows_partitions_topics_and_the_group(folder):
    with Cluster(folder, 1, SETTINGS) as cluster:
        cluster.create_topic("jobs", 1)
        cluster.create_topic("other", 1)
        for topic in ("jobs", "other"):
            cluster.run("group", "reset", "workers", "--share", "--topic", topic, "--to", "end",
                        "--execute")
        # The group begins at the end, yet it must not skip what an added partition already has.
        cluster.run("topic", "alter", "jobs", "--partitions", 3)
        feed(cluster, "jobs", range(20))
        expect(take(cluster, "jobs", 20) == list(range(20)), "records were skipped")
        expect(states(cluster) == 4, f"{states(cluster)} states")
        cluster.run("topic", "delete", "jobs")
        cluster.wait("the topic's state is gone", lambda: states(cluster) == 1)
        cluster.run("group", "delete", "workers")
        expect(states(cluster) == 0 and cluster.query("group", "list") == [], "the group is left")
        cluster.wait("the log is pruned", lambda: stored_records(cluster) == 0)
