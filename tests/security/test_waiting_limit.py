"""A shipped rule fires when so many records of a queue wait that they hold up others."""

from tests.cluster.share_wire import ACCEPT, FAST, RELEASE, Member, Queue, port_of
from tests.lib.batches import Record, batch
from tests.lib.harness import Cluster, expect
from tests.security.alerts import expect_alerts, scrape

KIND = 'kind="share-waiting-limit"'
PROBLEM = f"moldau_problems{{{KIND}}}"
RANGES_MAX, PAIRS = 20_000, 2000
HOUR = 3_600_000


def finish_all(member):
    """Accepts all records that come, and returns their number."""
    count, acks = 0, []
    while ranges := member.fetch(records=PAIRS, acks=acks, wait=200):
        acks = [(first, last, ACCEPT) for first, last, _ in ranges]
        count += sum(last - first + 1 for first, last, _ in ranges)
    return count


def test_a_rule_fires_at_the_limit_of_waiting_records(folder):
    """Each second record waits for one key, so each finished one is a range of the stored state."""
    def add_and_finish(batches, at_least):
        for _ in range(batches):
            queue.append(batch(*[Record(b"v", b"acme"), Record(b"v", None)] * PAIRS))
        cluster.wait(f"{at_least} are done", lambda: done.append(finish_all(ann)) or
                     sum(done) >= at_least)

    with Cluster(folder, 1, FAST) as cluster:
        node, done = cluster[1], []
        queue = Queue(cluster, "work", 1, "moldau.share.order=key",
                      f"moldau.share.backoff.ms={HOUR}", f"moldau.share.backoff.max.ms={HOUR}")
        ann = Member(queue, port_of(node), "ann")
        queue.append(batch(Record(b"fails", b"acme")))
        expect(ann.fetch() and ann.acknowledge([(0, 0, RELEASE)]) == 0, "no record backs off")
        add_and_finish(8, 8 * PAIRS)
        expect(node.metric(PROBLEM) == 0, "it reports the limit too early")
        add_and_finish(4, RANGES_MAX - 1)
        cluster.wait("the problem", lambda: not finish_all(ann) and node.metric(PROBLEM) == 1)
        expect(sum(done) <= RANGES_MAX + PAIRS, f"{sum(done)} ranges are stored")
        expect_alerts(folder, [scrape(node)], ["MoldauProblem"], KIND)
        said = cluster.run("check", status=1).stdout
        expect("limit of waiting records (work-0 of group work)" in said, said)

        node.kill()
        ann.hang_up()
        cluster.start()
        queue.set("moldau.share.order=none", "moldau.share.backoff.ms=0")
        rest = []

        def work():
            ranges = ann.fetch(records=PAIRS, wait=200)
            rest.extend(offset for first, last, _ in ranges for offset in range(first, last + 1))
            expect(not ranges or ann.acknowledge([(*each[:2], ACCEPT) for each in ranges]) == 0,
                   "the acknowledgement has failed")
            return queue.lag() == 0

        cluster.wait("the queue is empty", work)
        expect(len(set(rest)) == len(rest) == 1 + 24 * PAIRS - sum(done), f"{len(rest)} came")
        cluster.run("group", "delete", "work")
        cluster.wait("the problem ends", lambda: node.metric(PROBLEM) == 0)
