"""Whether other work delays the loop that runs the quorum and the heartbeats.

The probe is DescribeQuorum on the controller listener of each node. It takes the path of a
heartbeat: from the loop of its connection to loop 0 and back, without the disk.
"""

import concurrent.futures
import contextlib
import threading
import time

from tests.bench import rows_cluster, wire
from tests.bench.feature_row import FeatureRow, Load, Target
from tests.lib.messages import request

DESCRIBE_QUORUM = request("DescribeQuorum", 0, topic_name="__cluster_metadata")
PROBE_SECONDS = 0.01
POLL_SECONDS = 0.5  # A scrape is work for loop 0.
COMPACTED = Load("compacted", size=100, partitions=4, options={"-keyed": True})
COMPACTED_RECORDS, SEGMENT_BYTES = 3_000_000, 16 << 20
SHORT_RUN_DIVISOR = 16  # with --brief-java
ELECTIONS, FENCED = "elections", "live brokers that were fenced"
P99, WORST = "p99 at the active controller, ms", "worst at the active controller, ms"
WORST_OF_OTHERS = "worst at another node, ms"


def probe(port, ended):
    """The waits. A stall counts for each request that would have been sent during it."""
    waits = []
    while not ended.is_set():
        # A node that restarts is probed from its first response on.
        with contextlib.suppress(ConnectionError), wire.connect(port) as connection:
            connection.exchange(DESCRIBE_QUORUM)
            while not ended.wait(PROBE_SECONDS) or not waits:
                began = time.monotonic()
                connection.exchange(DESCRIBE_QUORUM)
                wait = time.monotonic() - began
                waits += [wait - missed * PROBE_SECONDS
                          for missed in range(int(wait / PROBE_SECONDS) + 1)]
        ended.wait(PROBE_SECONDS)
    return sorted(waits)


def active_controller(trio):
    return trio.wait("an active controller", lambda: trio.nodes.get(
        int(trio.nodes[1].metric("moldau_quorum_leader"))))


@contextlib.contextmanager
def probed(bench, row, phase):
    nodes, active = bench.broker.nodes.values(), active_controller(bench.broker)
    ended = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        probes = {node: pool.submit(probe, node.port + 1, ended) for node in nodes}
        began = time.monotonic()
        try:
            yield
        finally:
            ended.set()
        bench.add(row, f"{phase}, s", time.monotonic() - began)
    try:
        waits = {node: each.result() for node, each in probes.items()}
    except TimeoutError:
        raise bench.broker.error(f"DescribeQuorum took {wire.ANSWER_SECONDS_MAX} s") from None
    if not all(waits.values()):
        raise bench.broker.error("a node has responded to no DescribeQuorum")
    own = waits.pop(active)
    bench.add(row, f"{phase}: {P99}", own[len(own) * 99 // 100] * 1000)
    bench.add(row, f"{phase}: {WORST}", own[-1] * 1000)
    bench.add(row, f"{phase}: {WORST_OF_OTHERS}", max(each[-1] for each in waits.values()) * 1000)


@contextlib.contextmanager
def upsets_counted(bench, row):
    nodes = bench.broker.nodes.values()

    def counts():
        return (max(node.metric("moldau_quorum_epoch") for node in nodes),
                sum(node.fences() for node in nodes))

    before = counts()
    yield
    for name, now, then in zip((ELECTIONS, FENCED), counts(), before, strict=True):
        bench.add(row, name, now - then)


def wait_for_all(trio, what, holds):
    def polled():
        time.sleep(POLL_SECONDS)
        trio.check_alive()
        return all(holds(node) for node in trio.nodes.values())

    trio.wait(what, polled)


def wait_until_served(trio, partitions):
    for node in trio.nodes.values():
        node.wait_until_ready()
    wait_for_all(trio, "all partitions", lambda node: (
        node.metric("moldau_partitions") >= partitions and
        node.metric("moldau_partitions_under_replicated") == 0))


def many_partitions(bench, row):
    trio = bench.broker
    with upsets_counted(bench, row):
        with probed(bench, row, "creating them"):
            partitions = rows_cluster.create_idle_topics(bench)
            wait_until_served(trio, partitions)
        # The stop of the active controller would be a cause for an election.
        active = active_controller(trio)
        restarted = next(node for node in trio.nodes.values() if node is not active)
        with probed(bench, row, "a restart"):
            restarted.stop()
            restarted.start()
            wait_until_served(trio, partitions)


def compaction(bench, row):
    divisor = SHORT_RUN_DIVISOR if bench.chosen.brief_java else 1
    topic = bench.create_topic(COMPACTED)
    configure = ["config", "set", "topic", topic]
    bench.client([*configure, f"segment.bytes={SEGMENT_BYTES // divisor}"], 60)
    bench.load(COMPACTED, topic, 60, [f"-records={COMPACTED_RECORDS // divisor}"])
    with upsets_counted(bench, row), probed(bench, row, "compacting"):
        bench.client([*configure, "cleanup.policy=compact"], 60)
        wait_for_all(bench.broker, "the end of the compaction", lambda node: (
            node.metric("moldau_cleaner_runs_total") >= COMPACTED.partitions))
    bench.add(row, "read by all cleaners, MB", sum(
        node.metric("moldau_cleaner_read_bytes_total")
        for node in bench.broker.nodes.values()) / 1e6)


def prompt_cleaner(nodes):
    for node in nodes:
        node.configure(["log.cleaner.backoff.ms=100"])


CALM = tuple(Target(figure, at_most=0, by_kafka=False) for figure in (ELECTIONS, FENCED))
ROWS = [
    FeatureRow("quorum-many", "the quorum beside many partitions", many_partitions,
               three_nodes=True, moldau_alone=True, targets=CALM),
    FeatureRow("quorum-compaction", "the quorum beside a compaction", compaction,
               three_nodes=True, moldau_alone=True, targets=CALM, prepare=prompt_cleaner),
]
