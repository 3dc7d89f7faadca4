"""What time alone removes from a topic that nobody writes to, and what it must leave."""

import json

from tests.cluster.test_clocks import give_own_clock
from tests.lib.harness import Cluster, expect, guards

DAY_MS = 86_400_000
BRIEF = {"cleanup.policy": "compact", "segment.ms": 500, "delete.retention.ms": 500,
         "min.cleanable.dirty.ratio": 1}


def create(cluster, topic, partitions, settings):
    cluster.create_topic(topic, partitions, *(
        word for key, value in settings.items() for word in ("--config", f"{key}={value}")))


def put(cluster, topic, partition, *records):
    lines = [json.dumps({"key": key, "value": value}) for key, value in records]
    cluster.run("produce", topic, "--json-lines", "--partition", partition,
                text="\n".join(lines) + "\n")


def replicas_with(folder, partition, text):
    """A segment may be replaced while it is read."""
    found = set()
    for path in folder.glob(f"**/{partition}/*.log"):
        try:
            if text.encode() in path.read_bytes():
                found.add(path.parent)
        except FileNotFoundError:
            return replicas_with(folder, partition, text)
    return len(found)


@guards("deletion")
def test_deleted_keys_leave_every_replica_and_never_come_back(folder):
    with Cluster(folder, settings={"log.cleaner.backoff.ms": 100}) as cluster:
        create(cluster, "users", 1, BRIEF | {"cleanup.policy": "delete"})
        put(cluster, "users", 0, (None, "keyless"), ("moved", "old address"), ("alone", "secret"))
        cluster.run("config", "set", "topic", "users", "cleanup.policy=compact")
        cluster.run("topic", "alter", "users", "--partitions", 2)
        cluster.run("config", "set", "topic", "users", "moldau.lookup=true")
        cluster.wait_for_full_isr("users")
        put(cluster, "users", 1, ("moved", "new address"), ("moved", None), ("beside", None))
        put(cluster, "users", 0, ("alone", None))
        cluster.wait_for_equal_replicas("users")
        for partition, text in ((0, "secret"), (0, "alone"), (1, "new address"), (1, "beside")):
            cluster.wait(f"{text} has left every replica", lambda partition=partition, text=text:
                         replicas_with(folder, f"users-{partition}", text) == 0)
        expect(replicas_with(folder, "users-1", "moved") == 3,
               "a tombstone is gone although another partition has its key")
        expect("deleted" in cluster.run("get", "users", "moved", status=1).stderr, "it came back")
        read = cluster.run("consume", "users", "--from", "beginning", "--exit").stdout
        expect("keyless" in read, f"the record without a key is gone: {read!r}")


def test_offsets_last_as_long_as_their_records_while_there_is_room(folder):
    def topics():
        group, = cluster.query("group", "describe", "g")
        return sorted(each["topic"] for each in group["partitions"])

    def commit(group, topic):
        cluster.run("group", "reset", group, "--topic", topic, "--to", "beginning", "--execute")

    settings = {"offsets.retention.check.interval.ms": 100, "moldau.groups.max": 8,
                "offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 1}
    with Cluster(folder, 1, settings, start=False) as cluster:
        cluster.format()
        ten_days_later = give_own_clock(cluster[1], folder)
        cluster.start()
        for topic, own in {"hour": {"retention.ms": 3_600_000}, "week": {},
                           "month": {"retention.ms": 30 * DAY_MS},
                           "table": {"cleanup.policy": "compact"}}.items():
            create(cluster, topic, 1, own)
            commit("g", topic)
        cluster[1].stop()
        ten_days_later.touch()
        cluster.start()
        cluster.wait("the offsets of a week have expired", lambda: "week" not in topics())
        expect(topics() == ["month", "table"], f"the group has offsets of {topics()}")
        for number in range(6):
            commit(f"new-{number}", "month")
        cluster.wait("the old group has made way",
                     lambda: "g" not in cluster.run("group", "list").stdout.split())
        expect(cluster.run("group", "list").stdout.count("new-") == 6, "a young group is gone")
