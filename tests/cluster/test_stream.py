"""The flights of tests/clients go in with one client and out with the others, while nodes die.

The clients compare key, value, offset and timestamp of every record (tests/clients/stream.py).
"""

import contextlib
import subprocess
import time

from tests.clients import stream
from tests.lib.harness import WAIT_SECONDS_MAX, Cluster, expect, guards

PARTITIONS = 6
MEGABYTES = 30
# Of a replica's final size: the node is killed when it has stored this much.
KILL_AT = 0.2


def stored_bytes(node, topic):
    return sum(path.stat().st_size for path in node.data.glob(f"{topic}-*/*.log"))


def kill_in_mid_stream(cluster, node, topic, producer, size):
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    # No cluster.wait(): the kill should meet requests in flight.
    while stored_bytes(node, topic) < KILL_AT * size:
        cluster.check_alive()
        expect(time.monotonic() < deadline and producer.process.poll() in (None, 0),
               f"{topic} does not grow: {producer.lines_until_now()}")
        time.sleep(0.002)
    node.kill()
    producer.process.stdin.close()  # Until then it holds the second half back.
    return stored_bytes(node, topic)


def transfer(cluster, node, clients, megabytes):
    """The first client produces, the second reads meanwhile, the third when the node is back."""
    producer, reader, again = (stream.CLIENTS[name] for name in clients)
    source = stream.load_input()
    count = source.records(megabytes)
    topic = f"{clients[0]}-{node.id}"
    cluster.create_topic(topic, PARTITIONS, "--config", "retention.ms=-1")
    common = [cluster.bootstrap, topic, str(PARTITIONS), str(count), source.path]
    verify = ["verify", *common, *(["any-time"] if clients[0] == "kcat" else [])]
    with contextlib.ExitStack() as running:
        reading = stream.Client(reader + verify)
        running.callback(reading.end)
        writing = stream.Client([*producer, "produce", *common, "none"], subprocess.PIPE)
        running.callback(writing.end)
        at_kill = kill_in_mid_stream(cluster, node, topic, writing, megabytes * 1e6)
        lines = [writing.wait_for("acked"), reading.wait_for("compared")]
        reading.finish()
    cluster.start(node)
    cluster.wait_for_full_isr(topic)
    cluster.wait_for_equal_replicas(topic)
    lines.append(stream.call(again + verify, "compared"))
    expect(all(int(line.split()[1]) == count for line in lines), f"{lines}, not {count} records")
    final = stored_bytes(node, topic)
    expect(at_kill < final, f"{topic}: the kill came after the last record")
    print(f"      {count} records by {clients[0]}; node {node.id} was killed at "
          f"{at_kill * 100 // final} %", flush=True)


# kcat stops at the end of each partition, so it never is the one that reads meanwhile.
CLIENTS = [("go", "java", "kcat"), ("java", "go", "kcat"), ("kcat", "go", "java")]


@guards("crash")
def test_each_client_while_a_node_is_killed(folder):
    with Cluster(folder, settings={"log.segment.bytes": stream.SEGMENT_BYTES}) as cluster:
        for node, clients in zip(cluster, CLIENTS, strict=True):
            transfer(cluster, node, clients, MEGABYTES)


@guards("crash")
def test_each_client_while_the_active_controller_is_killed(folder):
    with Cluster(folder) as cluster:
        for clients in CLIENTS:
            transfer(cluster, cluster.active_controller(), clients, 5 * MEGABYTES)
