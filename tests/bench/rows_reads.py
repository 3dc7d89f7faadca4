"""What reading from the start costs: cached, cold, by many groups, and for the writers beside it.

The reader is franz-go (tests/clients/go/reads).
"""

import contextlib
import os
import signal
import subprocess

from tests.bench import bare_disk, rows_writes
from tests.bench.feature_row import FeatureRow, Load, Target

PARTITIONS, RECORD_BYTES = 16, 1024
RECORDS = 2_000_000
GROUPS, RECORDS_OF_GROUPS = 100, 40_000
SHORT_RUN_DIVISOR = 20  # with --brief-java
WRITER_SECONDS, DISK_SECONDS = 5, 2
RAISED = "writers' p99 beside a reader, by that without"


def reader_command(bench, topic, records, groups):
    return [bench.go_program("reads"), f"127.0.0.1:{bench.broker.port}", topic, str(records),
            str(groups)]


@contextlib.contextmanager
def filled(bench, records):
    """Yields the topic and its records."""
    records //= SHORT_RUN_DIVISOR if bench.chosen.brief_java else 1
    load = Load("reads", "produce", RECORD_BYTES, PARTITIONS, {"-records": records})
    with bench.new_topic(load) as topic:
        bench.load(load, topic, 60)
        yield topic, records


def read(bench, source, groups=0):
    """Costs, and the records that were delivered."""
    _, costs = bench.measured(bench.run, reader_command(bench, *source, groups), 300)
    return costs, source[1] * max(groups, 1)


def add_read(bench, row, name, source, groups=0):
    costs, delivered = read(bench, source, groups)
    bench.add(row, f"{name}: MB/s", delivered * RECORD_BYTES / 1e6 / costs.machine["wall"])
    bench.add(row, f"{name}: broker CPU, us a record", costs.broker / delivered * 1e6)


def warm(bench, row, source, groups=0):
    def step(_seconds):
        costs, delivered = read(bench, source, groups)
        return costs.broker, delivered

    bench.warm(row, step)


def leave_page_cache(bench, topic):
    os.sync()
    for path in (bench.broker.folder / "data").glob(f"{topic}-*/*.log"):
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def catching_up(bench, topic, records):
    """A reader begins again and again. It has the lowest priority: a real one has its own cores."""
    command = ["nice", "-n", "19", "bash", "-c", 'while "$@"; do :; done', "reader",
               *reader_command(bench, topic, records, 0)]
    with subprocess.Popen(command, process_group=0) as process:
        try:
            yield
            if process.poll() is not None:
                raise bench.broker.error("the reader beside the writers has failed")
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


def from_the_start(bench, row):
    with filled(bench, RECORDS) as source:
        warm(bench, row, source)
    while True:
        yield
        _, disk = bare_disk.rates(bench.chosen.folder, min(DISK_SECONDS, bench.chosen.seconds or 9))
        with filled(bench, RECORDS) as source:
            add_read(bench, row, "right after writing", source)
            add_read(bench, row, "again", source)
            leave_page_cache(bench, source[0])
            add_read(bench, row, "cold", source)
        bench.add(row, "the disk by itself, MB/s", disk)


def by_many_groups(bench, row):
    with filled(bench, RECORDS_OF_GROUPS) as source:
        warm(bench, row, source, GROUPS)
        while True:
            yield
            add_read(bench, row, f"{GROUPS} groups", source, GROUPS)


def beside_writers(bench, row):
    seconds = bench.chosen.seconds or WRITER_SECONDS
    with filled(bench, RECORDS) as source:
        with catching_up(bench, *source):
            rows_writes.warm(bench, row, rows_writes.END_TO_END)
        while True:
            yield
            leave_page_cache(bench, source[0])
            alone, _ = rows_writes.paced(bench, seconds)
            with catching_up(bench, *source):
                beside, bare_p99 = rows_writes.paced(bench, seconds)
            p99 = [each.result["latency_ms"]["p99"] for each in (alone, beside)]
            bench.add(row, "writers' p99 beside a reader, ms", p99[1])
            bench.add(row, "p99 of a bare write and sync, ms", bare_p99)
            bench.add(row, RAISED, p99[1] / p99[0])


def without_delay(nodes):
    nodes[0].configure(["group.initial.rebalance.delay.ms=0"])


ROWS = [
    FeatureRow("reads", "read 2 GB", from_the_start, shares_brokers=True, targets=(
        Target("right after writing: broker CPU, us a record", at_most=1.5),
        Target("right after writing: MB/s", at_least=1), Target("again: MB/s", at_least=1),
        Target("cold: MB/s", at_least=1))),
    FeatureRow("reads-groups", "read 40 MB each", by_many_groups, prepare=without_delay,
               targets=(Target(f"{GROUPS} groups: broker CPU, us a record", at_most=0.8),)),
    FeatureRow("reads-writers", "end to end beside a reader", beside_writers,
               targets=(Target(RAISED, at_most=1.5, by_kafka=False),)),
]
