"""franz-go writes as fast as it can, or at a rate with a consumer behind it."""

import functools
import operator

from tests.bench import bare_disk, machine, table
from tests.bench.feature_row import FeatureRow, Load, Target

SECONDS = 12
DISK_SECONDS = 3
JAVA_BATCH_BYTES = 16 << 10  # Java's batch.size unless it is told otherwise
JAVA_REQUEST_BYTES = 1 << 20  # the same for max.request.size
DISK_BYTES = "bytes to the disk for each byte of a replica's values"
DISK_WRITES = "writes to the disk for each MiB of a replica's values"
END_TO_END = Load("e2e", "latency", 1024, 12, {"-keyed": True, "-linger": 1})


def once(bench, load, seconds):
    """On a topic of its own, so that the disk does not fill."""
    with bench.new_topic(load) as topic:
        return bench.checked_load(load, topic, seconds)


def warm(bench, row, load):
    def step(seconds):
        done = once(bench, load, seconds)
        return done.costs.broker, done.written

    bench.warm(row, step)


def saturate(load, bench, row):
    warm(bench, row, load)
    seconds = bench.chosen.seconds or SECONDS
    copies = len(bench.broker.pids())
    while True:
        yield
        disk, _ = bare_disk.rates(bench.chosen.folder, min(DISK_SECONDS, seconds / 5))
        bench.pause()
        with bench.new_topic(load) as topic:
            before = machine.disk_writes(bench.chosen.folder)
            done = bench.checked_load(load, topic, seconds)
            writes, size = map(operator.sub, machine.disk_writes(bench.chosen.folder), before)
        written = done.result["bytes_per_second"] / 1e6 * copies
        bench.add(row, "records/s", done.result["records_per_second"])
        bench.add(row, "written by all replicas, MB/s", written)
        bench.add(row, "the disk by itself, MB/s", disk)
        bench.add(row, "written, by what the disk takes", written / disk)
        replica_bytes = done.result["bytes"] * copies
        bench.add(row, DISK_BYTES, size / replica_bytes)
        bench.add(row, DISK_WRITES, writes / (replica_bytes / 2**20))
        bench.add_costs(row, done.written, done.costs)


def paced(bench, seconds, load=END_TO_END):
    """An end-to-end load, and the p99 of a bare write and sync beside it."""
    with bench.new_topic(load) as topic, bare_disk.syncing(bench.chosen.folder) as bare_p99:
        done = bench.checked_load(load, topic, seconds)
        return done, bare_p99()


def end_to_end(bench, row, load=END_TO_END):
    warm(bench, row, load)
    while True:
        yield
        done, bare_p99 = paced(bench, bench.chosen.seconds or SECONDS, load)
        for name in ("p50", "p99", "p99.9"):
            bench.add(row, f"{name}, ms", done.result["latency_ms"][name])
        bench.add(row, "p99 of a bare write and sync, ms", bare_p99)
        bench.add_costs(row, done.written, done.costs)


def produce(key, name, size, partitions, options=None, **traits):
    load = Load(key, "produce", size, partitions, options or {})
    return FeatureRow(key, name, functools.partial(saturate, load), shares_brokers=True, **traits)


ROWS = [
    produce("1k-16", "produce 1 KiB on 16", 1024, 16),
    produce("1k-1", "produce 1 KiB on 1", 1024, 1),
    produce("1k-64", "produce 1 KiB on 64, keyed", 1024, 64, {"-keyed": True}),
    produce("1k-256", "produce 1 KiB on 256, keyed", 1024, 256,
            {"-keyed": True, "-batch-bytes": JAVA_BATCH_BYTES}),
    produce("100b-16", "produce 100 B on 16", 100, 16),
    FeatureRow("e2e", "end to end", end_to_end, shares_brokers=True),
    produce("replicas", table.REPLICATED, 1024, 16, three_nodes=True),
    produce("replicas-1m", "three replicas, requests of 1 MiB", 1024, 16,
            {"-request-bytes": JAVA_REQUEST_BYTES}, three_nodes=True),
    FeatureRow("replicas-e2e", "three replicas, end to end", end_to_end, three_nodes=True,
               shares_brokers=True, targets=(Target(table.CPU, at_most=0.25),)),
]
