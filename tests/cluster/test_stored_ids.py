"""Transactional ids that only __transaction_state has, through its compaction and a failover."""

import contextlib

from tests.cluster.flink_wire import STARTING, TOPIC, ResponseError, Sink, id_of, string
from tests.lib.harness import Cluster, Failure, expect, guards

STATE = "__transaction_state"
INVALID_PRODUCER_EPOCH = 47
IDS, AT_ONCE = 400, 20
# The cache holds 80 ids.
SETTINGS = {"transaction.state.log.num.partitions": 1, "moldau.transactions.bytes": 1 << 16,
            "log.cleaner.backoff.ms": 100}


def sink_at(node):
    return Sink(int(node.bootstrap.split(":")[1]), 1, AT_ONCE)


def expect_fenced(sink, producers):
    try:
        sink.add(producers)
    except ResponseError as error:
        expect(error.code == INVALID_PRODUCER_EPOCH, error)
    else:
        raise Failure("a fenced producer has begun a transaction")


@guards("crash")
def test_old_ids_make_way_and_keep_their_commits_and_epochs(folder):
    def is_compacted(node):
        first = node.data / f"{STATE}-0" / f"{0:020}.log"
        # The name is free for a moment while the cleaner swaps the segments.
        with contextlib.suppress(FileNotFoundError):
            return first.read_bytes().count(string(id_of(AT_ONCE))) == 1
        return False

    with Cluster(folder, settings=SETTINGS) as cluster:
        cluster.create_topic(TOPIC, 1)
        with sink_at(cluster[1]) as sink:
            sink.create_coordinators()
        cluster.wait_for_full_isr(STATE)
        first, committed = cluster.leader(STATE), {}
        with sink_at(first) as sink:
            zombie = sink.init([0], STARTING)
            idle = sink.init(range(AT_ONCE))
            for number in range(AT_ONCE, IDS, AT_ONCE):
                producers = sink.init(range(number, number + AT_ONCE))
                sink.add(producers)
                sink.commit(producers)
                # The repeat waits for the markers. Until then these ids cannot make way.
                sink.commit(producers)
                committed |= producers
            cluster.run("config", "set", "topic", STATE, "max.compaction.lag.ms=1000")
            cluster.wait("the log is compacted", lambda: is_compacted(first))
            sink.commit(committed)
            expect_fenced(sink, zombie)
        first.kill()
        with sink_at(cluster.leader(STATE)) as sink:
            sink.commit(committed, STARTING)
            expect_fenced(sink, zombie)
            sink.add(idle)
        cluster.wait("the node is fenced", lambda: first.id not in cluster.brokers())
        states = {txn["transactional_id"]: txn["state"] for txn in cluster.query("txn", "list")}
        expect(states == {id_of(number): "Ongoing" if number in idle else "CompleteCommit"
                          for number in range(IDS)}, states)
