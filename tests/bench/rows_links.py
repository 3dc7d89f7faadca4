"""A mirror between two nodes: Moldau's link, beside MirrorMaker 2 between two of Apache Kafka."""

import contextlib
import copy
import json
import os
import pathlib
import subprocess
import time
import types

import brokers
from feature_row import FeatureRow, Target

SECONDS, BACKLOG_SECONDS, RATE = 8, 3, 5000
BACKLOG = types.SimpleNamespace(key="mirrored", load="produce", size=1024, partitions=8, options={})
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


def measure(bench, row):
    seconds = bench.chosen.seconds or SECONDS
    source, target = bench.broker, second_node(bench)
    at_target = copy.copy(bench)
    at_target.broker = target
    topic = bench.create_topic(BACKLOG)
    backlog = bench.checked_load(BACKLOG, topic, min(seconds, BACKLOG_SECONDS)).written
    with contextlib.ExitStack() as ending:
        ending.callback(target.destroy)
        target.start()
        working = [source, target]
        if source.name == "Kafka":
            maker = MirrorMaker(target.folder / "mirror-maker")
            ending.callback(maker.destroy)
            maker.begin(source, target)
            working.append(maker)
        else:
            at_target.client(["link", "create", "bench", "--source", f"127.0.0.1:{source.port}",
                              "--topics", "bench-.*"], 60)
        # The start, and the time in which Java compiles, do not count.
        before = wait_for_copy(bench, target, backlog // 4)
        started, cpu = time.monotonic(), sum(each.cpu_seconds() for each in working)
        copied = wait_for_copy(bench, target, backlog) - before
        wall = time.monotonic() - started
        cpu = sum(each.cpu_seconds() for each in working) - cpu
        if copied < backlog // 10:
            raise source.error("the mirror was nearly complete before the measuring began")
        bench.add(row, THROUGHPUT, copied / wall)
        bench.add(row, CPU, cpu / copied * 1e6)
        lags = lags_ms(bench, at_target, topic, seconds)
        bench.add(row, "p50 lag, ms", lags[len(lags) // 2])
        bench.add(row, LAG, lags[len(lags) * 99 // 100])


ROWS = [FeatureRow("mirror", "mirror, beside MirrorMaker 2", measure, targets=(
    Target(THROUGHPUT, at_least=2), Target(CPU, at_most=0.25), Target(LAG, at_most=1)))]
