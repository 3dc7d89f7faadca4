"""A search by time meets damage on the leader, while a follower has the record."""

import time

from tests.cluster.share_wire import FAST, Member, Queue, port_of
from tests.lib.harness import Cluster, expect, guards
from tests.lib.messages import ask

HOUR_MS = 3_600_000


def damaged_queue(cluster, name):
    """Offset 1 is the first record of the last hour, and the leader's copy of it is damaged."""
    cluster.create_topic(name, 1)
    queue = Queue(cluster, name, 1, "share.auto.offset.reset=by_duration:PT1H", is_new=False)
    queue.produce(1, age=2 * HOUR_MS)
    queue.produce(1, size=1000)
    queue.produce(1)
    cluster.wait_for_equal_replicas(name)
    with (cluster.leader(name).data / f"{name}-0/{0:020}.log").open("r+b") as segment:
        segment.seek(500)
        segment.write(b"damage")
    return queue


def offset_of_the_last_hour(cluster, topic):
    listed = ask(cluster.leader(topic), "ListOffsets", 7, replica_id=-1, name=topic,
                 current_leader_epoch=-1, timestamp=int(time.time() * 1000) - HOUR_MS)
    return [each["offset"] for each in listed["topics"][0]["partitions"] if not each["error_code"]]


def first_jobs(queue):
    member = Member(queue, port_of(queue.cluster.leader(queue.name)), "ann")
    try:
        return member.fetch(wait=1000)
    finally:
        member.hang_up()


@guards("different-damage")
def test_nobody_begins_behind_a_record_that_a_follower_has(folder):
    with Cluster(folder, 3, FAST | {"moldau.tail.cache.bytes": 0}) as cluster:
        damaged_queue(cluster, "listed")
        listed = cluster.wait("a leader lists", lambda: offset_of_the_last_hour(cluster, "listed"))
        queue = damaged_queue(cluster, "shared")
        jobs = cluster.wait("jobs come", lambda: first_jobs(queue))
        expect(listed == [1] and jobs[0][0] == 1, f"ListOffsets says {listed}, a queue {jobs}")
        found = sum(len(list(node.data.glob("*/*.damaged"))) for node in cluster)
        expect(found == 2, f"the searches met {found} damaged ranges")
