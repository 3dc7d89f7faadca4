"""Transactions of 10 records on 3 partitions with three replicas, from 1 and from 32 producers."""

import json

from feature_row import FeatureRow, Target

TOPIC, PARTITIONS, RECORDS = "bench-transactions", 3, 10
SECONDS = 4
# The most producers come first, so that Kafka's code is compiled when one alone is measured.
WARMUP_SECONDS = {32: 4, 1: 0.5}


def rate_of(producers):
    return f"transactions/s, {producers} producer{'s' if producers > 1 else ''}"


def measure(bench, row):
    bench.client(["topic", "create", TOPIC, "--partitions", str(PARTITIONS)], 60)
    seconds = bench.chosen.seconds or SECONDS
    committed = 0
    for producers, warmup in WARMUP_SECONDS.items():
        text, _ = bench.client(["bench", "txn", "--json", "--topic", TOPIC, "--records",
                                str(RECORDS), "--producers", str(producers), "--seconds",
                                str(seconds), "--warmup", str(min(warmup, seconds)), "--timeout",
                                "90"], seconds + 180)
        result = json.loads(text)
        committed += result["transactions"]
        bench.add(row, rate_of(producers), result["transactions_per_second"])
        bench.add(row, f"p99 with {producers}, ms", result["p99_ms"])
    for _ in range(10):  # The last markers follow their commit.
        text, _ = bench.client(["consume", TOPIC, "--from", "beginning", "--exit", "--isolation",
                                "read_committed", "--format", "r"], 120)
        if len(text) == committed * RECORDS:
            return
    raise bench.broker.error(f"{committed} transactions have left {len(text)} records")


def few_coordinators(nodes):
    for node in nodes:
        node.configure(["transaction.state.log.num.partitions=12",
                        "transaction.state.log.replication.factor=3",
                        "transaction.state.log.min.isr=2"])


ROWS = [
    FeatureRow("transactions", "transactions of 10 records on 3 partitions", measure,
               three_nodes=True, prepare=few_coordinators,
               targets=tuple(Target(rate_of(producers), at_least=1) for producers in (1, 32))),
]
