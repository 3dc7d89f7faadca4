"""A member joins a large group of the consumer protocol: how long until it has its share.

The members are tests/clients/go/joins.
"""

import statistics
import subprocess
import time

from tests.bench.feature_row import FeatureRow, Target

MEMBERS, PARTITIONS = 500, 5000
JOINS = 3
SHORT_RUN_DIVISOR = 20  # with --seconds
# A fifth of the default: the time to settle is mostly a multiple of it.
HEARTBEAT_MS = 1000
# Each join is charged the CPU of this time, however soon it settles: heartbeats go on meanwhile.
WINDOW_SECONDS = 3
SETTLED, CPU = "a join settles, ms", "broker CPU of a join and its 3 s, ms"


def seconds_to_settle(bench, members):
    line = members.stdout.readline()
    if not line:
        raise bench.broker.error("the members of the group have failed")
    return float(line)


def join_once(bench, members):
    began, cpu = time.monotonic(), bench.broker.cpu_seconds()
    print(file=members.stdin, flush=True)
    seconds = seconds_to_settle(bench, members)
    time.sleep(max(0, began + WINDOW_SECONDS - time.monotonic()))
    return seconds, bench.broker.cpu_seconds() - cpu


def measure(bench, row):
    divisor = SHORT_RUN_DIVISOR if bench.chosen.seconds else 1
    partitions = str(PARTITIONS // divisor)
    # One replica: the row is about the coordinator, whose topic has three.
    bench.client(["topic", "create", "joined", "--partitions", partitions, "--replication-factor",
                  "1", "--timeout", "120"], 150)
    bench.wait_until_quiet()
    command = [bench.go_program("joins"), f"127.0.0.1:{bench.broker.port}", "joining", "joined",
               partitions, str(MEMBERS // divisor)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as members:
        bench.add(row, "the group forms, ms", seconds_to_settle(bench, members) * 1000)
        join_once(bench, members)  # The interval between two assignments passes.
        bench.warm(row, lambda _seconds: (join_once(bench, members)[1], 1))
        while True:
            yield
            joins = [join_once(bench, members) for _ in range(1 if divisor > 1 else JOINS)]
            bench.add(row, SETTLED, statistics.mean(seconds for seconds, _ in joins) * 1000)
            bench.add(row, CPU, statistics.mean(cpu for _, cpu in joins) * 1000)


def prepare(nodes):
    for node in nodes:
        node.configure([f"group.consumer.min.heartbeat.interval.ms={HEARTBEAT_MS}",
                        f"group.consumer.heartbeat.interval.ms={HEARTBEAT_MS}",
                        "offsets.topic.num.partitions=3"])


ROWS = [
    FeatureRow("join", "a member joins a group of 500 on 5,000 partitions", measure,
               three_nodes=True, prepare=prepare,
               targets=(Target(SETTLED, at_most=1), Target(CPU, at_most=0.5))),
]
