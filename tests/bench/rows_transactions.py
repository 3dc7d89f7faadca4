"""Transactions of 10 records on 3 partitions with three replicas, from 1 to 32 producers."""

from tests.bench.feature_row import FeatureRow, Load, Target

RECORDS, SECONDS = 10, 5
PRODUCERS = 32, 16, 1
DETAILED = 16


def rate_of(producers):
    return f"transactions/s, {producers} producer{'s' if producers > 1 else ''}"


def load_of(producers):
    return Load("transactions", "transactions", 100, 3,
                {"-records": RECORDS, "-producers": producers, "-linger": 0})


def expect_committed(bench, topic, records):
    for _ in range(10):  # The last markers follow their commit.
        text, _ = bench.client(["consume", topic, "--from", "beginning", "--exit", "--isolation",
                                "read_committed", "--format", "r"], 120)
        if len(text) == records:
            return
    raise bench.broker.error(f"{len(text)} of {records} committed records are there")


def transact(bench, producers, seconds):
    load = load_of(producers)
    with bench.new_topic(load) as topic:
        result, costs = bench.measured(bench.load, load, topic, seconds)
        expect_committed(bench, topic, result["records"])
    return result, costs


def measure(bench, row):
    def step(seconds):
        result, costs = transact(bench, max(PRODUCERS), seconds)
        return costs.broker, result["records"]

    bench.warm(row, step)
    while True:
        yield
        for producers in PRODUCERS:
            result, costs = transact(bench, producers, bench.chosen.seconds or SECONDS)
            bench.add(row, rate_of(producers), result["records_per_second"] / RECORDS)
            if producers == DETAILED:
                bench.add(row, f"broker CPU, ms a transaction, {producers} producers",
                          costs.broker / result["records"] * RECORDS * 1000)
                for name in ("p50", "p99"):
                    bench.add(row, f"{name}, ms, {producers} producers", result["latency_ms"][name])


ROWS = [
    FeatureRow("transactions", "three replicas, transactions", measure, three_nodes=True,
               shares_brokers=True,
               targets=tuple(Target(rate_of(producers), at_least=1) for producers in PRODUCERS)),
]
