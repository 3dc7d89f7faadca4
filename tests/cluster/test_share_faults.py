"""Queues while their state takes no writes, a follower moves, or a topic refuses dead letters."""

import concurrent.futures
import random
import socket
import time

from tests.cluster.share_wire import ACCEPT, FAST, REJECT, Member, Queue, port_of
from tests.lib.balancers import add_listener
from tests.lib.batches import batch, Record
from tests.lib.harness import Cluster, expect, guards
from tests.lib.messages import ask


def same(found, expected):
    expect(found == expected, f"{found} instead of {expected}")


def fetch_until_records(member):
    return member.queue.cluster.wait("records come", lambda: member.fetch(wait=500))


@guards("queue")
def test_a_fetch_that_waits_for_the_state_is_no_delivery(folder):
    cluster = Cluster(folder, 3, FAST)
    ports = add_listener(cluster, "ANY", settings={"moldau.routing": "any"})
    with cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        cluster.create_topic("work", 1, "-r", 2)
        queues = [Queue(cluster, "work", is_new=False)]
        leader = cluster.leader("work")
        replicas = cluster.partitions("work")[0]["replicas"]
        entry = next(cluster[one] for one in replicas if one != leader.id)
        absent = next(node for node in cluster if node.id not in replicas)
        for name in "direct", "local", "relayed":
            ask(leader, "CreateTopics", 7, name=name, num_partitions=-1, replication_factor=-1,
                assignments=[{"broker_ids": [leader.id, entry.id]}], configs=[])
            cluster.wait_for_full_isr(name)
            queues.append(Queue(cluster, name, is_new=False))
        ways = port_of(leader), port_of(leader), ports[leader.id], ports[entry.id]
        waiter, *leavers = (Member(queue, port, "ann") for queue, port in
                            zip(queues, ways, strict=True))
        sockets = [member.connection.open().socket for member in leavers]
        absent.stop()
        for member in waiter, *leavers:
            member.queue.produce(1)
            same(fetch_until_records(member), [(0, 0, 1)])
            same(member.acknowledge([(0, 0, ACCEPT)]), 0)
        queues[0].set("share.record.lock.duration.ms=1000")
        cluster.set_on_all_brokers("topic", "__share_group_state", "min.insync.replicas", "3")
        for queue in queues:
            queue.produce(3)
        waits = [pool.submit(member.fetch) for member in (waiter, *leavers)]
        cluster.wait("all are held", lambda: leader.metric("moldau_share_records_locked") == 12)
        time.sleep(1.5)  # longer than the lock of the first queue
        for one in sockets:
            one.shutdown(socket.SHUT_WR)  # All that a leader sees of a client that has closed.
        # The lock that begins with the delivery has to outlast the look at the metric.
        queues[0].set("share.record.lock.duration.ms=30000")
        cluster.run("config", "set", "topic", "__share_group_state", "min.insync.replicas=2")
        same(waits[0].result() or fetch_until_records(waiter), [(1, 3, 1)])
        same(leader.metric("moldau_share_locks_expired_total"), 0)
        for member in leavers:
            same(fetch_until_records(Member(member.queue, port_of(leader), "bob")), [(1, 3, 1)])


@guards("queue")
def test_locks_outlive_new_epochs_of_their_leader(folder):
    with Cluster(folder, 3, FAST) as cluster:
        queue = Queue(cluster, "work")
        leader = cluster.leader("work")
        others = [node.id for node in cluster if node is not leader]
        queue.produce(10)
        ann, bob = (Member(queue, port_of(leader), name) for name in ("ann", "bob"))
        same(fetch_until_records(ann), [(0, 9, 1)])

        def move_to(*replicas):
            ask(leader, "AlterPartitionReassignments", 0, name="work", partition_index=0,
                replicas=list(replicas))
            cluster.wait("the replicas have moved", lambda: sorted(
                cluster.partitions("work", leader)[0]["replicas"]) == sorted(replicas))
            cluster.wait_for_full_isr("work")

        move_to(leader.id, others[0])
        same(bob.fetch(wait=200), [])
        same(ann.acknowledge([(0, 2, ACCEPT)]), 0)
        move_to(leader.id, others[1])
        move_to(leader.id, others[0])
        same(bob.fetch(wait=200), [])
        same(ann.acknowledge([(3, 4, ACCEPT)]), 0)
        for order in (others[0], leader.id), (leader.id, others[0]):
            move_to(*order)
            cluster.wait("the preferred replica leads", lambda order=order: (
                ask(leader, "ElectLeaders", 2, election_type=0, topic="work", partitions=[0])
                and cluster.leader("work").id == order[0]))
            cluster.wait_for_full_isr("work")
        same(fetch_until_records(bob), [(5, 9, 1)])


def reject_all(cluster, name, records, *configs, copies=True):
    """The letters as their values and the headers behind Kafka's six."""
    options = [word for one in ("errors.deadletterqueue.group.enable=true", *configs)
               for word in ("--config", one)]
    cluster.create_topic(f"dlq.{name}", 1, *options)
    queue = Queue(cluster, name, 1, f"errors.deadletterqueue.topic.name=dlq.{name}",
                  f"errors.deadletterqueue.copy.record.enable={str(copies).lower()}")
    queue.append(batch(*records, packed=True))
    ann = Member(queue, port_of(cluster[1]), "ann")
    same(ann.fetch(), [(0, len(records) - 1, 1)])
    same(ann.acknowledge([(0, len(records) - 1, REJECT)], epoch=-1), 0)
    cluster.wait("they are archived", lambda: queue.start_offset() == len(records))
    return [[letter[0], *letter[7:]] for letter in queue.letters(f"dlq.{name}")]


@guards("queue")
def test_letters_take_the_form_that_their_topic_takes(folder):
    with Cluster(folder, 1, FAST) as cluster:
        noise = random.Random(1).randbytes(3000).hex().encode()
        same(reject_all(cluster, "large", [b"a", noise, b"b" * 50_000], "max.message.bytes=2000"),
             [["a"], [None, "MESSAGE_TOO_LARGE"], ["b" * 50_000]])
        expect("offset 1 of large-0" in cluster[1].log.read_text(), "the log is silent")
        same(reject_all(cluster, "packed", [b"c" * 2_000_000]), [["c" * 2_000_000]])
        same(reject_all(cluster, "keys", [b"a", Record(b"b", b"k")], "cleanup.policy=compact"),
             [["a"], ["b"]])
        same(reject_all(cluster, "bare", [b"a"], "cleanup.policy=compact", copies=False), [[""]])
        same(reject_all(cluster, "late", [b"d" * 500_000], "message.timestamp.before.max.ms=0"),
             [["d" * 500_000]])


@guards("queue")
def test_letters_that_wait_hold_up_no_other_record(folder):
    with Cluster(folder, 1, FAST) as cluster:
        queue = Queue(cluster, "work", 1, "errors.deadletterqueue.topic.name=dlq.work",
                      "share.partition.max.record.locks=100")
        ann = Member(queue, port_of(cluster[1]), "ann")
        for first in 0, 100, 200:
            queue.produce(100)
            same(ann.fetch(), [(first, first + 99, 1)])
            same(ann.acknowledge([(first, first, REJECT), (first + 1, first + 99, ACCEPT)]), 0)
        same(queue.start_offset(), 0)
        cluster.create_topic("dlq.work", 1, "--config", "errors.deadletterqueue.group.enable=true")
        cluster.wait("they are archived", lambda: queue.start_offset() == 300)
        same([letter[3] for letter in queue.letters("dlq.work")], ["0", "100", "200"])


@guards("queue")
def test_offsets_that_compaction_has_emptied_get_no_letter(folder):
    with Cluster(folder, 1, FAST | {"log.cleaner.backoff.ms": 100}) as cluster:
        cluster.create_topic("work", 1, "--config", "cleanup.policy=compact", "--config",
                             "segment.ms=100", "--config", "min.cleanable.dirty.ratio=0")
        cluster.create_topic("dlq.work", 1, "--config", "errors.deadletterqueue.group.enable=true")
        queue = Queue(cluster, "work", 1, "errors.deadletterqueue.topic.name=dlq.work",
                      is_new=False)
        queue.append(batch(*(Record(b"v", key) for key in (b"x", b"y", b"x", b"x", b"z"))))
        time.sleep(0.3)
        queue.append(batch(Record(b"v", b"last")))
        cluster.wait("it is compacted", lambda: cluster.run(
            "consume", "work", "--from", "beginning", "--exit").stdout.count("v") == 4)
        ann = Member(queue, port_of(cluster[1]), "ann")
        same(ann.fetch(), [(1, 1, 1), (3, 5, 1)])
        same(ann.acknowledge([(1, 1, REJECT), (3, 5, REJECT)]), 0)
        cluster.wait("they are archived", lambda: queue.start_offset() == 6)
        same([letter[3] for letter in queue.letters("dlq.work")], ["1", "3", "4", "5"])
