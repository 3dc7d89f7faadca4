"""Three replicas with consumers attached: small producers, compression, TLS and a backlog."""

import dataclasses
import functools
import math

from tests.bench import rows_reads, rows_writes, table
from tests.bench.feature_row import FeatureRow, Load, Target

BACKLOG_RECORDS = 1_000_000
P99_MS_MAX = 200
RATE_MIN = 500
READ, WRITERS = "read, MB/s", "writers' p50, ms"
MEMORY = Target("most memory, MB", at_most=194, by_kafka=False)
AS_JAVA = {"-request-bytes": rows_writes.JAVA_REQUEST_BYTES, "-consumers": 1}
PRODUCERS = Load("producers", "latency", 1024, 96, {"-keyed": True, "-producers": 50})


def read_backlog(bench):
    writes = dataclasses.replace(rows_writes.END_TO_END, load="beside")
    with rows_reads.filled(bench, BACKLOG_RECORDS) as source, bench.new_topic(writes) as topic:
        result, costs = bench.measured(bench.load, writes, topic, 60,
                                       rows_reads.reader_command(bench, *source, 0))
        if bench.offsets(topic, writes.partitions) != result["records"]:
            raise bench.broker.error(f"the log does not have the {result['records']} records")
        return result, costs, source[1]


def backlog(bench, row):
    def step(_seconds):
        _, costs, records = read_backlog(bench)
        return costs.broker, records

    bench.warm(row, step)
    while True:
        yield
        result, costs, records = read_backlog(bench)
        bench.add(row, READ, records * rows_reads.RECORD_BYTES / 1e6 / result["seconds"])
        bench.add(row, WRITERS, result["latency_ms"]["p50"])
        bench.add(row, "writers' p99, ms", result["latency_ms"]["p99"])
        bench.add_costs(row, records, costs)


def small_producers(bench, row):
    options = PRODUCERS.options | {"-rate": bench.chosen.rate // 4}
    yield from rows_writes.end_to_end(bench, row, dataclasses.replace(PRODUCERS, options=options))


def highest_rate(first, holds):
    """Doubles or halves a rate until one holds and one does not, then bisects to within a tenth."""
    held, failed, rate = 0, math.inf, first
    while failed > max(held * 1.1, RATE_MIN):
        if holds(rate):
            held = rate
        else:
            failed = rate
        rate = round(min(held * 2, math.sqrt(held * failed))) if held else rate // 2
    return held


def fastest_producers(bench, row):
    def at(rate):
        return dataclasses.replace(PRODUCERS, options=PRODUCERS.options | {"-rate": rate})

    def holds(rate):
        # Not by checked_load(), for which a load that falls behind is an error.
        with bench.new_topic(PRODUCERS) as topic:
            result, _ = bench.load(at(rate), topic, bench.chosen.seconds or rows_writes.SECONDS)
            if bench.offsets(topic, PRODUCERS.partitions) != result["records"]:
                raise bench.broker.error(f"the log does not have the {result['records']} records")
        return result["latency_ms"]["p99"] < P99_MS_MAX

    rows_writes.warm(bench, row, at(bench.chosen.rate // 4))
    while True:
        yield
        bench.add(row, "records/s", highest_rate(bench.chosen.rate // 2, holds))


def over_tls(bench, row):
    node = bench.broker.nodes[1]
    options = AS_JAVA | {"-brokers": f"127.0.0.1:{node.tls_port}", "-trusted": node.trusted}
    yield from rows_writes.saturate(Load(row.key, options=options), bench, row)


def replicated(key, name, measure, cpu, *targets):
    return FeatureRow(key, name, measure, three_nodes=True, shares_brokers=True,
                      targets=(*targets, Target(table.CPU, at_most=cpu), MEMORY))


def saturated(name, load, cpu, *targets):
    return replicated(load.key, name, functools.partial(rows_writes.saturate, load), cpu, *targets)


def faster(by):
    return Target("records/s", at_least=by)


ROWS = [
    replicated("producers", "50 producers on 96, a consumer", small_producers, 0.3),
    FeatureRow("producers-most", f"50 producers on 96, p99 under {P99_MS_MAX} ms",
               fastest_producers, three_nodes=True, shares_brokers=True),
    saturated("keyed on 256, a consumer", Load("keyed", partitions=256, options=AS_JAVA | {
        "-keyed": True, "-batch-bytes": rows_writes.JAVA_BATCH_BYTES}), 0.25, faster(2),
              Target(rows_writes.DISK_BYTES, at_most=2, by_kafka=False),
              Target(rows_writes.DISK_WRITES, at_most=10, by_kafka=False)),
    saturated("requests of 1 MiB, a consumer", Load("consumer", options=AS_JAVA), 0.3, faster(1.4)),
    saturated("requests of 1 MiB, three consumers",
              Load("consumers", options=AS_JAVA | {"-consumers": 3}), 0.3, faster(1.4)),
    *(saturated(f"JSON in {codec}, a consumer",
                Load(codec, size=300, options=AS_JAVA | {"-json": codec}), 0.35)
      for codec in ("lz4", "zstd")),
    replicated("tls-consumer", "TLS, a consumer", over_tls, 0.33, faster(1.5)),
    replicated("backlog", "a backlog of 1 GB beside writers", backlog, 1,
               Target(READ, at_least=1), Target(WRITERS, at_most=0.5)),
]
