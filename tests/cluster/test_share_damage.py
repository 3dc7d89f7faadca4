"""The leader of a queue has lost jobs, and the other replica is down."""

from tests.cluster.share_wire import ACCEPT, FAST, REJECT, Member, Queue, port_of
from tests.lib.batches import batch
from tests.lib.harness import Cluster, expect, guards

SETTINGS = FAST | {"min.insync.replicas": 1}
SEGMENT_BYTES = 1 << 20
LOST_OFFSET = 1


def first_segment(node, queue):
    return node.data / f"{queue.name}-0/{0:020}.log"


def damage(node, queue):
    segment = first_segment(node, queue)
    segment.write_bytes(segment.read_bytes().replace(b"precious", b"damaged!"))


def work(queue, first, last, verdict=ACCEPT):
    """The next delivery has to be of these offsets. Yields its bytes."""
    delivery = None
    lag_after = 1 if first > LOST_OFFSET else 0

    def attempt():
        nonlocal delivery
        # A leader that meets the damage resigns, and fails an acknowledgement whose write is under
        # way. If that write is stored, the jobs do not come again.
        if delivery and queue.lag() == lag_after:
            return delivery
        member = Member(queue, port_of(queue.cluster.leader(queue.name)), "ann")
        try:
            if not (jobs := member.fetch(wait=500)):
                return None
            delivery = (jobs[0][0], jobs[-1][1]), member.entries[0]["records"]
            error = member.acknowledge([(start, end, verdict) for start, end, _ in jobs], epoch=-1)
            return None if error else delivery
        finally:
            member.hang_up()

    offsets, records = queue.cluster.wait(f"jobs of {queue.name} come", attempt)
    expect(offsets == (first, last), f"{queue.name} delivers {offsets}, not {first} to {last}")
    return records


def fetch_nothing(queue):
    member = Member(queue, port_of(queue.cluster.leader(queue.name)), "ann")
    jobs = member.fetch(wait=100)
    member.hang_up()
    expect(not jobs, f"{queue.name} delivers {jobs}")
    return True


@guards("different-damage")
def test_a_queue_goes_on_and_gets_lost_jobs_later(folder):
    with Cluster(folder, ["broker", "broker", "controller"], settings=SETTINGS) as cluster:
        last, other = cluster[1], cluster[2]
        queues = back, gone, rejected, headless = [
            Queue(cluster, name, 1, "share.partition.max.record.locks=100",
                  "errors.deadletterqueue.topic.name=dlq.all",
                  "errors.deadletterqueue.copy.record.enable=true")
            for name in ("back", "gone", "rejected", "headless")]
        cluster.run("config", "set", "topic", "__share_group_state", "min.insync.replicas=1")
        cluster.run("config", "set", "topic", "headless", f"segment.bytes={SEGMENT_BYTES}")
        for queue in queues:
            queue.produce(1)
            work(queue, 0, 0)
            size = SEGMENT_BYTES - 1000 if queue is headless else 0  # The next batch does not fit.
            cluster.run("produce", queue.name, text="precious".ljust(size) + "\n")
        work(rejected, 1, 1, REJECT)
        recent = Queue(cluster, "recent", 1, "share.auto.offset.reset=by_duration:PT1H")
        recent.produce(1, age=7_200_000)
        recent.append(batch(b"precious"))
        queues.append(recent)
        for queue in queues:
            queue.produce(100, size=10)
        other.stop()
        last.stop()
        for queue in back, gone, rejected, recent:
            damage(last, queue)
        damage(other, gone)
        first_segment(last, headless).unlink()
        cluster.start(last)
        cluster.create_topic("dlq.all", 1, "-r", 1,
                             "--config", "errors.deadletterqueue.group.enable=true")
        for queue in queues:
            work(queue, 2, 101)
        last.stop()
        cluster.start(last)
        for queue in queues:
            queue.produce(1)
            work(queue, 102, 102)
        cluster.start(other)
        for queue in back, recent:
            expect(b"precious" in work(queue, 1, 1), "the lost job came without its record")
        cluster.wait("the leader finishes the job that no replica has",
                     lambda: fetch_nothing(gone) and gone.lag() == 0)
        letters = cluster.wait("the letter comes",
                               lambda: fetch_nothing(rejected) and rejected.letters("dlq.all"))
        expect("precious" in letters[0][0], "it has no copy")
        for topic in "headless", "__share_group_state":
            cluster.wait_for_full_isr(topic)
        last.stop()
        expect(b"precious" in work(headless, 1, 1), "the first job came without its record")
