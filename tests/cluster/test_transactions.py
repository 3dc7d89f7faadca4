"""Other people's clients read, process and write exactly once, while they and nodes are killed.

A copier reads the topic `input` in a group, and writes record n to the partitions n % 3 and
(n + 1) % 3 of the topic of its name, in one transaction with the group's offsets. It aborts every
fourth transaction. Nothing here should make a client give up, so one that ends fails the test.
"""

import collections
import contextlib
import itertools
import subprocess
import threading

from tests.clients import frameworks
from tests.lib.harness import MOLDAU, ROOT, WAIT_SECONDS_MAX, Cluster, expect, guards

BUILT = ROOT / "build/clients"
JAVA = ROOT / "tests/clients/java/run.sh"
COPIERS = {
    "java": [JAVA, "Copier"],
    "librdkafka": [BUILT / "python/bin/python", ROOT / "tests/clients/python/copier.py"],
    "franz-go": [BUILT / "go-copier"],
}
RECORDS_IN_STEP = 300
RECORDS_A_SECOND = 150
SETTINGS = {"transaction.state.log.num.partitions": 3}


class Application:
    """A client that runs until it is killed. Each start takes the next of `arguments`."""

    def __init__(self, cluster, name, command, arguments):
        self.command = [*command, cluster.bootstrap]
        self.arguments = itertools.cycle(arguments)
        self.log = cluster.folder / f"{name}.log"
        self.start()

    def start(self):
        with self.log.open("ab") as log:
            self.process = subprocess.Popen([*self.command, *next(self.arguments)], stdout=log,
                                            stderr=log, stdin=subprocess.DEVNULL)

    def check_alive(self):
        expect(self.process.poll() is None,
               f"{self.log.stem} has ended: {self.log.read_text(errors='replace')[-2000:]}")

    def kill(self):
        self.process.kill()
        self.process.wait()

    def kill_and_start(self):
        self.check_alive()
        self.kill()
        self.start()


def read(cluster, topic, isolation="read_committed"):
    """Partition, key and value of each record."""
    text = cluster.run("consume", topic, "--from", "beginning", "--exit", "--isolation", isolation,
                       "--format", "%p %k %s\\n").stdout
    return [tuple(line.split(" ", 2)) for line in text.splitlines()]


def value_of(number):
    return f"record {number} " * 10


def feed_through(cluster, applications, outputs, mishaps):
    """Each mishap comes while records flow. `outputs` has the records that each topic gets for
    one of the input. Returns the number of records fed."""
    def has_all(topic, count):
        for application in applications:
            application.check_alive()
        return len(read(cluster, topic)) >= outputs[topic] * count

    fed = 0
    for mishap in [lambda: None, *mishaps]:
        lines = cluster.folder / "input.txt"
        lines.write_text("".join(f"{n}:{value_of(n)}\n" for n in range(fed, fed + RECORDS_IN_STEP)))
        with subprocess.Popen([MOLDAU, "produce", "input", lines, "-K", ":", "--quiet", "--rate",
                               str(RECORDS_A_SECOND), "--timeout", str(WAIT_SECONDS_MAX),
                               "--bootstrap", cluster.bootstrap]) as feeder:
            first = next(iter(outputs))
            cluster.wait("records flow", lambda topic=first, count=fed + 1: has_all(topic, count))
            mishap()
        expect(feeder.returncode == 0, "the input was not written")
        fed += RECORDS_IN_STEP
        for topic in outputs:
            cluster.wait(f"{topic} has all", lambda topic=topic, count=fed: has_all(topic, count))
    return fed


def crashes_of(cluster):
    def crash(node):
        node.kill()
        if len(cluster.nodes) > 1:
            cluster.wait_until_out_of_isr(node, "input")
        cluster.start(node)
        cluster.wait_for_full_isr("input", "__transaction_state", "__consumer_offsets")

    return [lambda node=node: crash(node) for node in cluster]


def check_copy(cluster, name, fed):
    wanted = collections.Counter((str((n + i) % 3), str(n), value_of(n))
                                 for n in range(fed) for i in range(2))
    seen = collections.Counter(read(cluster, name))
    expect(seen == wanted, f"{name}: too many {list(seen - wanted)[:5]}, "
                           f"missing {list(wanted - seen)[:5]}")
    expect(len(read(cluster, name, "read_uncommitted")) > 2 * fed, f"{name} has aborted nothing")


def copy_with_each_client(cluster):
    for topic in ("input", *COPIERS):
        cluster.create_topic(topic)
    codecs = {"java": ("gzip", "zstd"), "librdkafka": ("lz4", "none"), "franz-go": ("snappy",)}
    with contextlib.ExitStack() as running:
        copiers = []
        for name, command in COPIERS.items():
            copiers.append(Application(cluster, name, command,
                                       [(name, codec) for codec in codecs[name]]))
            running.callback(copiers[-1].kill)

        def kill_copiers():
            for copier in copiers:
                copier.kill_and_start()

        fed = feed_through(cluster, copiers, dict.fromkeys(COPIERS, 2),
                           [*crashes_of(cluster), kill_copiers])
        cluster.wait("no transaction is open", lambda: not cluster.query("txn", "describe")["open"])
        for name in COPIERS:
            check_copy(cluster, name, fed)


@guards("crash")
def test_copiers_on_three_nodes(folder):
    with Cluster(folder, settings=SETTINGS) as cluster:
        copy_with_each_client(cluster)


@guards("crash")
def test_copiers_on_one_node(folder):
    with Cluster(folder, 1, SETTINGS) as cluster:
        copy_with_each_client(cluster)


@guards("crash")
def test_copiers_with_version_1_of_the_protocol(folder):
    with Cluster(folder, settings=SETTINGS, start=False) as cluster:
        for node in cluster:
            node.format("--feature", "transaction.version=1")
        cluster.start()
        copy_with_each_client(cluster)


@guards("crash")
def test_streams_counts_exactly(folder):
    with Cluster(folder, settings=SETTINGS) as cluster:
        for topic in ("input", "counts"):
            cluster.create_topic(topic)
        streams = Application(cluster, "streams", [JAVA, "ExactCounts"], [(folder / "state",)])
        try:
            first, *others = crashes_of(cluster)
            fed = feed_through(cluster, [streams], {"counts": 1},
                               [first, streams.kill_and_start, *others])
        finally:
            streams.kill()
        counts = collections.defaultdict(list)
        for _, digit, count in read(cluster, "counts"):
            counts[digit].append(int(count))
        wanted = {str(digit): list(range(1, fed // 10 + 1)) for digit in range(10)}
        expect(counts == wanted, f"counts of {fed} records: {dict(counts)}")


@guards("crash")
def test_connect_has_an_exactly_once_source(folder):
    settings = ("exactly.once.source.support=enabled\nscheduled.rebalance.max.delay.ms=0\n" +
                "".join(f"{topic}.storage.replication.factor=3\n{topic}.storage.partitions=1\n"
                        for topic in ("offset", "config", "status")))
    source, lines, ended = folder / "source.txt", [], threading.Event()
    source.touch()

    def add_lines():
        with source.open("a", buffering=1) as file:
            while not ended.wait(0.005):
                lines.append(f"line {len(lines)}")
                file.write(lines[-1] + "\n")

    def copied():
        return [value for _, _, value in read(cluster, "input")]

    def wait_for(count):
        worker.wait("lines are missing", lambda: len(copied()) >= count)

    with Cluster(folder, settings=SETTINGS) as cluster:
        cluster.create_topic("input", 1)
        worker = frameworks.Worker(cluster, folder, settings)
        writer = threading.Thread(target=add_lines)
        writer.start()
        try:
            worker.wait("the worker does not respond", worker.answers)
            # The connector keeps back what exceeds a batch until the file grows again.
            worker.add("source", "FileStreamSourceConnector", file=str(source), topic="input",
                       **{"exactly.once.support": "required", "batch.size": "1000000"})
            for crash in crashes_of(cluster):
                wait_for(len(lines) + 1)
                crash()
            wait_for(len(lines) + 1)
            worker.end()
            worker = frameworks.Worker(cluster, folder, settings)
            wait_for(len(lines) + 1)
            ended.set()
            writer.join()
            wait_for(len(lines))
        finally:
            ended.set()
            worker.end()
        expect(copied() == lines, "the topic does not have each line once, in order")
