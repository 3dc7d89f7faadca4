"""Syslog over TCP until it is in a topic: straight into Moldau, or by rsyslog's omkafka into Kafka.

Both write the same JSON under the same key, without compression, idempotently and with acks=all.
"""

import concurrent.futures
import contextlib
import os
import pathlib
import socket
import subprocess
import time
import types

from tests.bench import machine
from tests.bench.feature_row import FeatureRow, Target, keep_little
from tests.lib import ports

ROOT = pathlib.Path(__file__).resolve().parents[2]
TOPIC = types.SimpleNamespace(key="syslog", partitions=6)
SENDERS, HOSTS, BLOCK_LINES, BLOCKS, SECONDS_MAX = 4, 100, 10_000, 75, 600
RATE, CPU = "lines/s", "CPU of broker and rsyslog, us a line"
RSYSLOG = """global(workDirectory="{folder}")
module(load="imptcp" threads="2")
module(load="omkafka")
template(name="key" type="string" string="%hostname%")
template(name="entry" type="list") {{
  constant(value="{{\\"time\\":\\"") property(name="timereported" dateFormat="rfc3339")
  constant(value="\\",\\"host\\":\\"") property(name="hostname" format="json")
  constant(value="\\",\\"app\\":\\"") property(name="app-name" format="json")
  constant(value="\\",\\"severity\\":\\"") property(name="syslogseverity-text")
  constant(value="\\",\\"message\\":\\"") property(name="msg" format="json")
  constant(value="\\",\\"attributes\\":{{\\"source\\":\\"") property(name="fromhost-ip")
  constant(value="\\",\\"facility\\":\\"") property(name="syslogfacility-text")
  constant(value="\\",\\"pid\\":\\"") property(name="procid" format="json")
  constant(value="\\"}}}}")
}}
input(type="imptcp" address="127.0.0.1" port="{port}" ruleset="kafka")
ruleset(name="kafka" queue.type="FixedArray" queue.size="200000" queue.dequeueBatchSize="2048"
        queue.timeoutEnqueue="600000") {{
  action(type="omkafka" broker="127.0.0.1:{broker}" topic="{topic}" template="entry" dynaKey="on"
         key="key" partitions.auto="on" action.resumeRetryCount="-1" action.resumeInterval="1"
         confParam=["enable.idempotence=true", "linger.ms=5",
                    "queue.buffering.max.messages=5000000"])
}}
"""


def with_listener(nodes):
    keep_little(nodes)
    node = nodes[0]
    node.syslog = ports.free_ports(1)[0]
    if node.name == "Moldau":
        node.configure([f"moldau.syslog.listeners=tcp://127.0.0.1:{node.syslog}",
                        f"moldau.syslog.topic=bench-{TOPIC.key}"])


@contextlib.contextmanager
def relay(node, topic):
    """What stands before the broker. Yields a function that tells its CPU seconds."""
    if node.name == "Moldau":
        yield lambda: 0
        return
    subprocess.run([ROOT / "tools/setup.sh", "syslog"], check=True)
    settings = node.folder / "rsyslog.conf"
    settings.write_text(RSYSLOG.format(folder=node.folder, port=node.syslog, broker=node.port,
                                       topic=topic))
    with subprocess.Popen(["rsyslogd", "-n", "-f", settings, "-i", node.folder / "rsyslog.pid"],
                          env={"PATH": os.environ["PATH"] + ":/usr/sbin"}) as process:
        def cpu_seconds():
            fields = machine.process_fields(pathlib.Path(f"/proc/{process.pid}/stat").read_text())
            return (int(fields[11]) + int(fields[12])) / machine.TICKS

        try:
            yield cpu_seconds
        finally:
            process.kill()


def connect(node):
    until = time.monotonic() + 60
    while True:
        try:
            return socket.create_connection(("127.0.0.1", node.syslog), timeout=SECONDS_MAX)
        except ConnectionError:
            if time.monotonic() > until:
                raise node.error("nothing takes syslog") from None
            time.sleep(0.1)


def block_of(sender):
    return "".join(
        f"<30>1 2026-01-31T12:00:{n % 60:02}.{n:06}Z web-{sender}-{n % HOSTS} nginx {n % 900} - - "
        f'10.0.{n % 250}.{sender} "GET /orders/{n * 7919} HTTP/1.1" 200 {n * 31 % 9000} '
        f'"Mozilla/5.0 (X11; Linux x86_64)" {n % 400} ms\n' for n in range(BLOCK_LINES)).encode()


def send_all(bench, topic, blocks):
    """Seconds until all lines are in the topic."""
    def send(connection, block):
        with connection:
            for _ in range(blocks):
                connection.sendall(block)

    wanted = bench.offsets(topic, TOPIC.partitions) + SENDERS * blocks * BLOCK_LINES
    connections = [connect(bench.broker) for _ in range(SENDERS)]
    texts = [block_of(sender) for sender in range(SENDERS)]
    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(SENDERS) as pool:
        list(pool.map(send, connections, texts))
    while (end := bench.offsets(topic, TOPIC.partitions)) < wanted:
        if time.monotonic() > began + SECONDS_MAX:
            break
        time.sleep(0.02)
    if end != wanted:
        raise bench.broker.error(f"{end} of {wanted} lines are in the topic")
    return time.monotonic() - began


def measure(bench, row):
    node, topic = bench.broker, bench.create_topic(TOPIC)
    blocks = max(1, int(bench.chosen.seconds)) if bench.chosen.seconds else BLOCKS
    lines = SENDERS * blocks * BLOCK_LINES
    with relay(node, topic) as relay_cpu:
        def once():
            before = node.cpu_seconds(), relay_cpu()
            seconds = send_all(bench, topic, blocks)
            bench.bytes += lines * 300
            return seconds, node.cpu_seconds() - before[0], relay_cpu() - before[1]

        bench.warm(row, lambda _seconds: (once()[1], lines))
        while True:
            yield
            seconds, broker, relayed = once()
            bench.add(row, RATE, lines / seconds)
            bench.add(row, CPU, (broker + relayed) / lines * 1e6)
            bench.add(row, "of that the broker", broker / lines * 1e6)


ROWS = [FeatureRow("syslog", "syslog over TCP", measure, prepare=with_listener,
                   targets=(Target(RATE, at_least=2), Target(CPU, at_most=0.5)))]
