"""Back-off, order and delay on the wire: wake-ups, cut batches, other features, and the reasons."""

import concurrent.futures
import json
import struct

from tests.cluster.share_wire import ACCEPT, FAST, REJECT, RELEASE, Member, Queue, port_of
from tests.lib.balancers import add_listener
from tests.lib.batches import Record, batch
from tests.lib.harness import Cluster, expect, guards
from tests.lib.messages import ask
from tests.lib.ports import free_ports

ORDER = "moldau.share.order=key"
HOUR = 3_600_000
REFUSALS = 'moldau_limit_refusals_total{limit="share.partitions"'


def same(found, expected):
    expect(found == expected, f"{found} instead of {expected}")


def keyed(keys, **options):
    return batch(*(Record(b"value %d" % i, key.encode()) for i, key in enumerate(keys)), **options)


def member_of(queue, name="ann"):
    return Member(queue, port_of(queue.cluster.leader(queue.name)), name)


def records_in_first_batch(member):
    return struct.unpack(">i", member.entries[0]["records"][57:61])[0]


def values_of(node, series):
    lines = node.get("/metrics")[1].splitlines()
    return [float(line.split()[-1]) for line in lines if line.startswith(series)]


def check_wake_ups(cluster):
    """Each fetch waits for longer than the test's connections do, unless it is woken."""
    queue = Queue(cluster, "woken", 1, ORDER, "moldau.share.backoff.ms=200",
                  "moldau.share.delay.ms=0")
    ann, bob = member_of(queue), member_of(queue, "bob")
    queue.append(keyed("aaaaaaaa", packed=True, age=-500))
    same(ann.fetch(wait=HOUR), [(0, 0, 1)])
    same(records_in_first_batch(ann), 1)
    same(ann.fetch(acks=[(0, 0, RELEASE)], wait=HOUR), [(0, 0, 2)])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(bob.fetch, wait=HOUR)
        same(ann.acknowledge([(0, 0, ACCEPT)]), 0)
        same(waiting.result(), [(1, 1, 1)])


def check_holders_do_not_wait(cluster, port):
    """franz-go acknowledges only after its fetch has returned. The other partitions are empty."""
    queue = Queue(cluster, "held", 6, ORDER, "moldau.share.delay.ms=0",
                  "share.record.lock.duration.ms=60000")
    ann = Member(queue, port, "ann")
    cluster.wait("no partition has an error", lambda: not ann.fetch(wait=100) and not ann.entries)
    queue.append(keyed("a"))
    same(ann.fetch(wait=HOUR), [(0, 0, 1)])
    for offset, age in (1, 1000), (2, -500):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(ann.fetch, wait=HOUR)
            expect(not concurrent.futures.wait([waiting], 0.2).done, "no record waits for her")
            queue.append(keyed("a", age=age))
            same(waiting.result(), [])
        same(ann.fetch(wait=HOUR), [])
        same(ann.fetch(acks=[(offset - 1, offset - 1, ACCEPT)], wait=HOUR), [(offset, offset, 1)])
    ann.hang_up()


def check_compaction(cluster):
    """The leader has seen all records before compaction removes three from within their batch."""
    cluster.create_topic("compacted", 1, *(word for setting in (
        "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0.01",
        f"min.compaction.lag.ms={HOUR}") for word in ("--config", setting)))
    queue = Queue(cluster, "compacted", 1, ORDER, is_new=False)
    ann = member_of(queue)
    queue.append(keyed("aaaab", packed=True, age=1000))
    same(ann.fetch(), [(0, 0, 1), (4, 4, 1)])
    queue.append(keyed("b"))
    cluster.run("config", "set", "topic", queue.name, "min.compaction.lag.ms=0")
    cluster.wait("three records are gone", lambda: len(cluster.run(
        "consume", queue.name, "--from", "beginning", "--exit").stdout.splitlines()) <= 3)
    # The leader keeps its last read, which has those records, for a second after it has used it.
    bob = member_of(queue, "bob")
    same([bob.fetch(wait=0), bob.fetch(wait=1200)], [[], []])
    same(ann.fetch(acks=[(0, 0, RELEASE)]), [(3, 3, 1)])


def check_delays_are_no_lag(cluster):
    """Both groups have the setting, which has no effect on the consumer group."""
    def behind(group):
        described = json.loads(cluster.run("group", "describe", group, "--json").stdout)
        gauge = values_of(cluster[1], f'moldau_group_lag_seconds{{group="{group}"')
        return [int(seconds // 3600)
                for seconds in (described[0]["partitions"][0]["seconds_behind"], *gauge)]

    queue = Queue(cluster, "later", 1, "moldau.share.delay.ms=1d")
    queue.append(keyed("ab", age=3 * HOUR))
    same(member_of(queue).fetch(wait=0), [])
    cluster.run("group", "reset", "classic", "--topic", "later", "--to", "beginning", "--execute")
    cluster.run("config", "set", "group", "classic", "moldau.share.delay.ms=8d")
    cluster.wait("no record is due", lambda: behind("later") == [0, 0])
    same(behind("classic"), [3, 3])
    queue.set("moldau.share.delay.ms=8d")
    cluster.run("group", "reset", "later", "--to", "1", "--execute")
    same(waiting_in(cluster, "later"), [None])
    queue.set("moldau.share.delay.ms=1h")
    cluster.wait("the record is late", lambda: behind("later") == [2, 2])


def check_trims_and_letters(cluster):
    """The topic for the letters does not exist, so they wait."""
    queue = Queue(cluster, "trimmed", 1, ORDER, f"moldau.share.backoff.ms={HOUR}",
                  "errors.deadletterqueue.topic.name=dlq.none")
    ann = member_of(queue)
    queue.append(keyed("aaaa"))
    same(ann.fetch(), [(0, 0, 1)])
    same(ann.fetch(acks=[(0, 0, RELEASE)], wait=0), [])
    ask(cluster.leader(queue.name), "DeleteRecords", 2, name=queue.name, partition_index=0,
        offset=2)
    same(ann.fetch(), [(2, 2, 1)])
    same(ann.fetch(acks=[(2, 2, REJECT)]), [(3, 3, 1)])


def check_transactions(cluster):
    queue = Queue(cluster, "committed", 1, ORDER, "share.isolation.level=read_committed")
    node = cluster[1]
    ask(node, "FindCoordinator", 3, key="t", key_type=1)
    for committed in False, True:
        producer = cluster.wait("a producer id", lambda: (
            made := ask(node, "InitProducerId", 2, transactional_id="t")) and made[
                "error_code"] == 0 and made)
        ids = {"transactional_id": "t", "producer_id": producer["producer_id"],
               "producer_epoch": producer["producer_epoch"]}
        ask(node, "AddPartitionsToTxn", 3, name=queue.name, partitions=[0],
            **{f"v3_and_below_{key}": value for key, value in ids.items()})
        ask(node, "Produce", 9, transactional_id="t", acks=-1, name=queue.name, index=0,
            records=keyed("aa", producer=(ids["producer_id"], ids["producer_epoch"], 0),
                          transactional=True))
        same(ask(node, "EndTxn", 3, committed=committed, **ids)["error_code"], 0)
    ann = member_of(queue)
    same(ann.fetch(), [(3, 3, 1)])
    same(ann.fetch(acks=[(3, 3, ACCEPT)]), [(4, 4, 1)])
    same(ann.acknowledge([(4, 4, ACCEPT)]), 0)
    cluster.wait("the last marker is passed", lambda: queue.start_offset() == 6)
    ann.hang_up()


@guards("queue")
def test_a_new_leader_keeps_a_key_locked_and_takes_the_acknowledgement(folder):
    with Cluster(folder, 3, FAST) as cluster:
        queue = Queue(cluster, "work", 1, ORDER, "share.record.lock.duration.ms=60000")
        queue.append(keyed("aab"))
        old = cluster.leader("work")
        ann = Member(queue, port_of(old), "ann")
        same(cluster.wait("a record", lambda: ann.fetch(records=1, strict=True)), [(0, 0, 1)])
        old.stop()
        port = port_of(cluster.leader("work"))
        ann, bob = Member(queue, port, "ann"), Member(queue, port, "bob")
        same(cluster.wait("the other key", bob.fetch), [(2, 2, 1)])
        same(ann.fetch(wait=0), [])
        same(ann.acknowledge([(0, 0, ACCEPT)]), 0)
        same(bob.fetch(acks=[(2, 2, ACCEPT)]), [(1, 1, 1)])


@guards("queue")
def test_one_node(folder):
    with Cluster(folder, 1, FAST | {"log.cleaner.backoff.ms": 100}) as cluster:
        check_wake_ups(cluster)
        check_holders_do_not_wait(cluster, port_of(cluster[1]))
        check_compaction(cluster)
        check_delays_are_no_lag(cluster)
        check_trims_and_letters(cluster)
        check_transactions(cluster)
        same(sum(values_of(cluster[1], REFUSALS)), 0)


def waiting_in(cluster, group):
    described = json.loads(cluster.run("group", "describe", group, "--json").stdout)
    return [place["waiting"] for place in described[0]["partitions"]]


def test_each_leader_says_why_records_wait(folder):
    """Only one of the three leaders is the group's coordinator."""
    with Cluster(folder, 3, FAST, start=False) as cluster:
        entries = add_listener(cluster, "FRONT", advertised=f"127.0.0.1:{free_ports(1)[0]}",
                               settings={"moldau.routing": "any"})
        cluster.format()
        cluster.start()
        queue = Queue(cluster, "work", 3, ORDER, f"moldau.share.backoff.ms={HOUR}",
                      "moldau.share.delay.ms=0")
        members = []
        for partition in range(3):
            queue.append(keyed("aaaa", age=1000), partition)
            queue.append(keyed("bc", age=-HOUR // 2), partition)
        for partition in range(3):
            ann = Member(queue, port_of(cluster.leader("work", partition)), f"ann{partition}")
            cluster.wait("a record", lambda ann=ann: ann.fetch_all(wait=500))
            same(ann.fetch_all(acks={partition: [(0, 0, RELEASE)]}, wait=0), {})
            members.append(ann)
        wanted = {"backoff": 1, "delay": 2, "key": 3}
        cluster.wait("the reasons", lambda: waiting_in(cluster, "work") == [wanted] * 3)
        text = cluster.run("group", "describe", "work").stdout
        expect(["work", "2", "1", "2", "3"] in map(str.split, text.splitlines()), text)
        shown = json.loads(cluster[1].get("/v1/groups/work")[1])
        same([place["waiting"] for place in shown["partition_page"]["items"]], [wanted] * 3)
        same(shown["share_settings"]["moldau.share.order"], "key")
        for reason, count in wanted.items():
            series = f'moldau_share_records_waiting{{reason="{reason}"}}'
            same(sum(node.metric(series) for node in cluster), 3 * count)

        queue.set("moldau.share.order=none", "moldau.share.backoff.ms=0",
                  "moldau.share.delay.ms=-1")
        for partition, ann in enumerate(members):
            same(cluster.wait("the records", lambda ann=ann: ann.fetch_all(wait=500)),
                 {partition: [(0, 0, 2), (1, 5, 1)]})
        same(waiting_in(cluster, "work"), [None] * 3)
        expect("wait" not in cluster.run("group", "describe", "work").stdout, "nothing waits")
        check_holders_do_not_wait(cluster, next(iter(entries.values())))


def test_fewer_records_may_wait_when_the_memory_for_groups_is_short(folder):
    """The node has 1,152 units of 4 KiB, and the records of each partition would take 64."""
    def used():
        return node.metric('moldau_limit_used{limit="share.partitions"}')

    def take(offset, acks):
        """That record and the next of each partition."""
        missing = set(range(partitions))

        def fetch():
            for partition, ranges in ann.fetch_all(acks=dict(acks), wait=500).items():
                same(ranges, [(offset, offset + 1, 1)])
                missing.remove(partition)
            acks.clear()
            return not missing
        expect(fetch() or cluster.wait(f"offset {offset} comes", fetch), "records are missing")

    partitions = 24
    with Cluster(folder, 1, FAST | {"moldau.memory.limit.bytes": 32 << 20}) as cluster:
        node = cluster[1]
        queue = Queue(cluster, "work", partitions, ORDER, "share.partition.max.record.locks=4000")
        ann, records = member_of(queue), keyed("ab" * 3000, packed=True)
        for partition in range(partitions):
            queue.append(records, partition)
        take(0, {})
        expect(1152 / 2 < used() <= 1152 * 3 / 4 + partitions, f"{used()} units")
        seen = node.metric('moldau_share_records_waiting{reason="key"}')
        expect(seen < partitions * 5998, "each schedule is whole")
        expect(sum(values_of(node, REFUSALS)) > 0, "no refusal is counted")
        expect(node.metric('moldau_problems{kind="share-waiting-limit"}') > 0, "no problem")
        for offset in range(2, 72, 2):
            take(offset, {index: [(offset - 2, offset - 1, ACCEPT)] for index in range(partitions)})
        queue.set("moldau.share.order=none")
        ann.acknowledge({index: [(70, 71, ACCEPT)] for index in range(partitions)})
        cluster.wait("the memory is given back", lambda: used() == partitions)
