"""What reading from the start costs: cached, cold, by many groups, and for the writers beside it.

The reader is franz-go (tests/clients/go/reads).
"""

import contextlib
import functools
import os
import signal
import subprocess
import types

import brokers
from feature_row import FeatureRow, Target

READER = brokers.ROOT / "build/clients/go-reads"
PARTITIONS, RECORD_BYTES = 16, 1024
RECORDS = 2_000_000
GROUPS, RECORDS_OF_GROUPS = 100, 40_000
SHORT_RUN_DIVISOR = 20  # with --seconds
WRITER_SECONDS = 5
RAISED = "writers' p99 beside a reader, by that without"


@functools.cache
def build_reader():
    script = ('source tools/setup.sh && need go && cd tests/clients/go && '
              'go build -mod=readonly -o "$1" ./reads')
    subprocess.run(["bash", "-c", script, "build", READER], cwd=brokers.ROOT, check=True)


def reader_command(bench, topic, records, groups):
    return [str(READER), f"127.0.0.1:{bench.broker.port}", topic, str(records), str(groups)]


def filled(bench, topic, records):
    bench.client(["topic", "create", topic, "--partitions", str(PARTITIONS)], 60)
    bench.offsets(topic, PARTITIONS)
    bench.client(["bench", "produce", "--keep", "--topic", topic, "--records", str(records),
                  "--size", str(RECORD_BYTES)], 300)
    bench.bytes += records * RECORD_BYTES
    return topic


def read(bench, topic, records, groups=0):
    """Nothing and the reader's CPU seconds, as Bench.measured wants them."""
    before = os.times()
    done = subprocess.run(reader_command(bench, topic, records, groups), capture_output=True,
                          text=True, check=False)
    if done.returncode != 0:
        raise bench.broker.error(f"the reader ended with {done.returncode}: {done.stderr[-500:]}")
    after = os.times()
    return None, (after.children_user + after.children_system - before.children_user -
                  before.children_system)


def add_read(bench, row, name, source, groups=0):
    topic, records = source
    _, costs = bench.measured(read, bench, topic, records, groups)
    delivered = records * max(groups, 1)
    bench.add(row, f"{name}: MB/s", delivered * RECORD_BYTES / 1e6 / costs.machine["wall"])
    bench.add(row, f"{name}: broker CPU, us a record", costs.broker / delivered * 1e6)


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


def add_writers(bench, row, source):
    load = types.SimpleNamespace(key="writers", load="latency", size=RECORD_BYTES, partitions=12,
                                 options={"--spread": "round-robin", "--linger": 1, "--warmup": 1})
    topic = bench.create_topic(load)

    def p99():
        result, _ = bench.load(load, topic, bench.chosen.seconds or WRITER_SECONDS)
        return result["latency_ms"]["p99"]

    if bench.chosen.warmup != 0:
        p99()
    leave_page_cache(bench, source[0])
    alone = p99()
    with catching_up(bench, *source):
        beside = p99()
    bench.add(row, "writers' p99, ms", alone)
    bench.add(row, "writers' p99 beside a reader, ms", beside)
    bench.add(row, RAISED, beside / alone)


def measure(bench, row):
    build_reader()
    divisor = SHORT_RUN_DIVISOR if bench.chosen.seconds else 1
    small = filled(bench, "groups", RECORDS_OF_GROUPS // divisor), RECORDS_OF_GROUPS // divisor
    # Java compiles the fetch path, and both create the topic of the groups' offsets.
    read(bench, *small, groups=GROUPS // 5)
    add_read(bench, row, f"{GROUPS} groups", small, GROUPS)
    large = filled(bench, "reads", RECORDS // divisor), RECORDS // divisor
    add_read(bench, row, "right after writing", large)
    add_read(bench, row, "cached", large)
    leave_page_cache(bench, large[0])
    add_read(bench, row, "cold", large)
    add_writers(bench, row, large)
    bench.add(row, "most memory, MB", bench.broker.memory_mb("VmHWM"))


def prepare(nodes):
    nodes[0].configure(["group.initial.rebalance.delay.ms=0"])


ROWS = [
    FeatureRow("reads", "read 2 GB from the start", measure, prepare=prepare, targets=(
        Target("cached: broker CPU, us a record", at_most=0.8),
        Target("cached: MB/s", at_least=1),
        Target("cold: MB/s", at_least=1),
        Target(f"{GROUPS} groups: broker CPU, us a record", at_most=0.8),
        Target(RAISED, at_most=1.5, by_kafka=False))),
]
