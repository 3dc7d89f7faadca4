"""A mirror between two nodes: Moldau's link, beside MirrorMaker 2 between two of Apache Kafka."""

import contextlib
import copy
import dataclasses
import json
import os
import pathlib
import signal
import subprocess
import time

from tests.bench import brokers
from tests.bench.feature_row import FeatureRow, Load, Target, keep_little

SECONDS, RATE = 8, 5000
BACKLOG_RECORDS, SHORT_RUN_DIVISOR = 600_000, 3
BACKLOG = Load("mirrored", "produce", 1024, 8)
COPY_SECONDS_MAX = 600
THROUGHPUT = "records/s while it catches up"
CPU = "CPU of both brokers and of MirrorMaker, us a record"
LAG = "p99 lag, ms"


def mirror_maker_jars(home):
    jars = home.with_name(home.name + "-mirror")
    version = home.name.removeprefix("kafka-")
    for name in ("connect-mirror", "connect-mirror-client"):
        if not (jars / f"{name}-{version}.jar").exists():
            subprocess.run(["mvn", "-q", "-B", f"-DoutputDirectory={jars}",
                            "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy",
                            f"-Dartifact=org.apache.kafka:{name}:{version}"], check=True)
    return jars


class MirrorMaker(brokers.Broker):
    """In its dedicated mode, with its defaults but for the topics' names and the replicas."""

    name = "MirrorMaker 2"

    def begin(self, source, target):
        factors = ("", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.",
                   "offset.storage.", "status.storage.", "config.storage.")
        file = self.folder / "mirror.properties"
        file.write_text("\n".join([
            "clusters=a,b", f"a.bootstrap.servers=127.0.0.1:{source.port}",
            f"b.bootstrap.servers=127.0.0.1:{target.port}", "a->b.enabled=true",
            "a->b.topics=bench-.*", f"tasks.max={os.cpu_count()}", "plugin.discovery=service_load",
            "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
            *(f"{prefix}replication.factor=1" for prefix in factors), ""]))
        # The home of the tools: Maven Central has no Connect of the brokers' version.
        home = pathlib.Path(subprocess.run([brokers.ROOT / "tests/kafka/home.sh"], check=True,
                                           stdout=subprocess.PIPE, text=True).stdout.split()[-1])
        options = [f"@{home}/config/brief.jvm"] if source.brief_java else []
        with open(self.log, "ab") as out:
            self.process = subprocess.Popen(
                ["java", "-Xmx1g", *options, f"-Dlog4j2.configurationFile={home}/config/log4j2.xml",
                 "-cp", f"{home}/libs/*:{mirror_maker_jars(home)}/*",
                 "org.apache.kafka.connect.mirror.MirrorMaker", file, "--clusters", "b"],
                stdin=subprocess.DEVNULL, stdout=out, stderr=out)
        self.pid = self.process.pid


def wait_for_copy(bench, target, records):
    until = time.monotonic() + COPY_SECONDS_MAX
    topic = f"bench-{BACKLOG.key}"
    while (there := target.offsets(topic, BACKLOG.partitions, COPY_SECONDS_MAX)) < records:
        if time.monotonic() > until:
            raise bench.broker.error(f"{there} of {records} records are mirrored")
        time.sleep(0.02)
    return there


def lags_ms(bench, at_target, topic, seconds):
    """From the time that the producer gives a record until a consumer of the mirror has it."""
    count = int(RATE * seconds)
    moldau = str(bench.chosen.moldau)
    ends = json.loads(at_target.client(["topic", "describe", topic, "--offsets", "--json"], 60)[0])
    with (subprocess.Popen([moldau, "consume", topic, "-p", "0", "--from",
                            str(ends[0]["partitions"][0]["latest"]), "-n", str(count), "--format",
                            "%T\\n", "-b", f"127.0.0.1:{at_target.broker.port}"],
                           stdout=subprocess.PIPE) as consumer,
          subprocess.Popen([moldau, "produce", topic, "-p", "0", "-q", "--rate", str(RATE),
                            "--linger", "1", "-b", f"127.0.0.1:{bench.broker.port}",
                            write_lines(bench, count)]) as producer):
        lags = [time.time() * 1000 - int(line) for line in consumer.stdout]
    if producer.returncode or len(lags) != count:
        raise bench.broker.error(f"{len(lags)} of {count} records came through the mirror")
    return sorted(lags[count // 4:])


def write_lines(bench, count):
    file = bench.broker.folder / "lines"
    file.write_text(("x" * BACKLOG.size + "\n") * count)
    return file


def second_node(bench):
    first = bench.broker
    folder = first.folder.with_name(first.folder.name + "-target")
    if first.name == "Kafka":
        return brokers.Kafka(folder, first.home, first.brief_java)
    return brokers.Moldau(folder, bench.chosen.moldau, [f"moldau.log.sync={bench.chosen.sync}"])


@contextlib.contextmanager
def held_back(at_target, maker):
    """The mirror stands still, and its processes stay warm."""
    if maker:
        os.kill(maker.pid, signal.SIGSTOP)
    else:
        at_target.client(["link", "pause", "bench"], 60)
    yield
    if maker:
        os.kill(maker.pid, signal.SIGCONT)
    else:
        at_target.client(["link", "resume", "bench"], 60)


def catch_up(bench, at_target, maker, topic):
    """Records, seconds and CPU seconds of the last three quarters of a new backlog."""
    records = BACKLOG_RECORDS // (SHORT_RUN_DIVISOR if bench.chosen.seconds else 1)
    working = [each for each in (bench.broker, at_target.broker, maker) if each]
    with held_back(at_target, maker):
        backlog = dataclasses.replace(BACKLOG, options={"-records": records})
        end = bench.checked_load(backlog, topic, 60).end
    before = wait_for_copy(bench, at_target.broker, end - records * 3 // 4)
    started, cpu = time.monotonic(), sum(each.cpu_seconds() for each in working)
    copied = wait_for_copy(bench, at_target.broker, end) - before
    if copied < records // 10:
        raise bench.broker.error("the mirror was nearly complete before the measuring began")
    return copied, time.monotonic() - started, sum(each.cpu_seconds() for each in working) - cpu


def measure(bench, row):
    source, target, maker = bench.broker, second_node(bench), None
    keep_little([target])
    at_target = copy.copy(bench)
    at_target.broker = target
    topic = bench.create_topic(BACKLOG)
    with contextlib.ExitStack() as ending:
        ending.callback(target.destroy)
        target.start()
        if source.name == "Kafka":
            maker = MirrorMaker(target.folder / "mirror-maker")
            ending.callback(maker.destroy)
            maker.begin(source, target)
        else:
            at_target.client(["link", "create", "bench", "--source", f"127.0.0.1:{source.port}",
                              "--topics", "bench-.*"], 60)
        wait_for_copy(bench, target, 0)

        def step(_seconds):
            copied, _, cpu = catch_up(bench, at_target, maker, topic)
            return cpu, copied

        bench.warm(row, step, [target.pid, maker.pid] if maker else [])
        while True:
            yield
            copied, wall, cpu = catch_up(bench, at_target, maker, topic)
            bench.add(row, THROUGHPUT, copied / wall)
            bench.add(row, CPU, cpu / copied * 1e6)
            lags = lags_ms(bench, at_target, topic, bench.chosen.seconds or SECONDS)
            bench.add(row, "p50 lag, ms", lags[len(lags) // 2])
            bench.add(row, LAG, lags[len(lags) * 99 // 100])


ROWS = [FeatureRow("mirror", "mirror, beside MirrorMaker 2", measure, prepare=keep_little, targets=(
    Target(THROUGHPUT, at_least=2), Target(CPU, at_most=0.25), Target(LAG, at_most=1)))]
