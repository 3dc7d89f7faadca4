"""What three nodes of Moldau do at rest with many partitions, and under a long saturating load."""

import time
import types

from tests.bench.feature_row import FeatureRow, Target, keep_little

IDLE_TOPICS = 20  # one request may create at most 10,000 partitions
IDLE_SECONDS = 20
SATURATED_SECONDS = 600
IDLE_CPU, IDLE_MEMORY = "CPU of the busiest node, % of a core", "memory of the largest node, MB"
FENCED = "brokers fenced"


def fenced(bench):
    return sum(node.log.read_text("utf-8", errors="replace").count("fences broker")
               for node in bench.broker.nodes.values())


def create_idle_topics(bench):
    """Gives the number of their partitions: ten times --many."""
    each = bench.chosen.many // 2
    for number in range(IDLE_TOPICS):
        bench.client(["topic", "create", f"idle-{number}", "--partitions", str(each), "--timeout",
                      "120"], 180)
    return IDLE_TOPICS * each


def measure_idle(bench, row):
    began = time.monotonic()
    create_idle_topics(bench)
    nodes = bench.broker.nodes.values()
    for node in nodes:
        node.wait_until_ready()
    bench.add(row, "creating them, s", time.monotonic() - began)
    seconds = bench.chosen.seconds or IDLE_SECONDS
    # Followers are still beginning their sessions.
    time.sleep(seconds)
    before = [node.cpu_seconds() for node in nodes]
    time.sleep(seconds)
    used = max(node.cpu_seconds() - cpu for node, cpu in zip(nodes, before, strict=True))
    bench.add(row, IDLE_CPU, used / seconds * 100)
    bench.add(row, IDLE_MEMORY, bench.broker.memory_mb())
    bench.add(row, FENCED, fenced(bench))


def measure_saturated(bench, row):
    load = types.SimpleNamespace(key=row.key, load="produce", size=1024, partitions=16, options={})
    topic = bench.create_topic(load)
    done = bench.checked_load(load, topic, bench.chosen.seconds or SATURATED_SECONDS)
    bench.add(row, "records/s", done.result["records_per_second"])
    bench.add(row, "most memory, MB", bench.broker.memory_mb("VmHWM"))
    bench.add(row, FENCED, fenced(bench))


ROWS = [
    FeatureRow("idle-replicas", "idle partitions with three replicas", measure_idle,
               three_nodes=True, moldau_alone=True,
               targets=(Target(IDLE_CPU, at_most=5, by_kafka=False),
                        Target(IDLE_MEMORY, at_most=400, by_kafka=False))),
    FeatureRow("saturated", "three replicas, saturated for long", measure_saturated,
               three_nodes=True, moldau_alone=True, prepare=keep_little,
               targets=(Target(FENCED, at_most=0, by_kafka=False),)),
]
