"""What the same light load costs with few event loops and with many: vary moldau.cores by --also.

The rows share three nodes and one topic, and go from the lightest to the heaviest, so that none
finds memory or threads that a heavier one has left.
"""

import dataclasses
import functools
import time

from tests.bench import machine, rows_writes
from tests.bench.feature_row import FeatureRow, Load

TOPIC = Load("loops", "latency", 1024, 96, {"-keyed": True})
REST_SECONDS = 3
IDLE_SECONDS = 10
FETCHES = 'moldau_request_seconds_count{api="Fetch"}'
IDLE_CPU = "CPU of all nodes, % of a core"
SWITCHES, CONSUMER_FETCHES = "context switches a record", "the consumer's fetches a record"
FOLLOWER_FETCHES = "followers' fetches a record"
MEMORY, THREADS = "memory of all nodes, MB", "threads of the largest node"


@functools.cache
def topic_of(bench):
    """The topic, and when it has rested. Each log has a record, so no load pays for its files."""
    topic = bench.create_topic(TOPIC)
    for index in range(TOPIC.partitions):
        bench.broker.acknowledged_again(topic, index, None)
    return topic, time.monotonic() + min(REST_SECONDS, bench.chosen.pause)


def rested_topic(bench):
    topic, rested = topic_of(bench)
    time.sleep(max(0, rested - time.monotonic()))
    return topic


def fetches(bench):
    """Of consumers and followers together. Apache Kafka tells them only by JMX."""
    if bench.broker.name == "Kafka":
        return 0
    return sum(node.metric(FETCHES) for node in bench.broker.nodes.values())


def add_size(bench, row, line):
    bench.add(row, MEMORY, sum(node.memory_mb(line) for node in bench.broker.nodes.values()))
    bench.add(row, THREADS, max(len(machine.threads_of(pid)) for pid in bench.broker.pids()))


def idle(bench, row):
    trio = bench.broker
    topic_of(bench)
    while True:
        yield
        rested_topic(bench)
        switches = machine.context_switches(trio.pids())
        began, cpu = time.monotonic(), trio.cpu_seconds()
        time.sleep(bench.chosen.seconds or IDLE_SECONDS)
        cpu, seconds = trio.cpu_seconds() - cpu, time.monotonic() - began
        switches = machine.context_switches(trio.pids()) - switches
        bench.add(row, IDLE_CPU, cpu / seconds * 100)
        bench.add(row, "context switches a second", switches.total() / seconds)
        add_size(bench, row, "VmRSS")


def one_load(bench, row, load):
    """As Bench.checked_load(), whose many requests for offsets would be in the counts."""
    topic, pids = rested_topic(bench), bench.broker.pids()
    seconds = bench.chosen.seconds or rows_writes.SECONDS
    start = bench.offsets(topic, load.partitions)
    fetched, switches = fetches(bench), machine.context_switches(pids)
    result, costs = bench.measured(bench.load, load, topic, seconds)
    switches, fetched = machine.context_switches(pids) - switches, fetches(bench) - fetched
    written = bench.offsets(topic, load.partitions) - start
    bench.check(load, result, written, seconds)
    for name in ("p50", "p99"):
        bench.add(row, f"{name}, ms", result["latency_ms"][name])
    bench.add(row, SWITCHES, switches.total() / written)
    bench.add(row, CONSUMER_FETCHES, result["fetches"] / written)
    if fetched:
        bench.add(row, FOLLOWER_FETCHES, (fetched - result["fetches"]) / written)
    add_size(bench, row, "VmHWM")
    bench.add_costs(row, written, costs)


def paced(producers, rate_divisor, linger, bench, row):
    load = dataclasses.replace(TOPIC, options=TOPIC.options | {
        "-producers": producers, "-rate": max(1, bench.chosen.rate // rate_divisor),
        "-linger": linger})
    topic_of(bench)
    # On topics of its own: minutes of Apache Kafka's warm-up would fill the disk.
    rows_writes.warm(bench, row, load)
    while True:
        yield
        one_load(bench, row, load)


def on_one_topic(key, name, measure):
    return FeatureRow(key, name, measure, three_nodes=True, shares_brokers=TOPIC.key)


# The rates are parts of --rate, and the names have those of its default.
ROWS = [
    on_one_topic("loops-idle", "96 idle partitions", idle),
    on_one_topic("loops-1k", "2 producers on 96, 1,000 a second",
                 functools.partial(paced, 2, 20, 1)),
    on_one_topic("loops-2k", "20 producers on 96, 2,000 a second",
                 functools.partial(paced, 20, 10, 1)),
    on_one_topic("loops-20k", "2 producers on 96, 20,000 a second",
                 functools.partial(paced, 2, 1, 20)),
]
