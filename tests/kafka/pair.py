"""Apache Kafka and Moldau beside each other, on one server.properties, to be asked the same."""

import contextlib
import os
import pathlib
import signal
import subprocess
import sys
import time

from tests.lib import ports

HERE = pathlib.Path(__file__).resolve().parent

CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qg"  # start.sh's
# Instead of brief.jvm's plain logger: tools change a broker's loggers, and print through theirs.
WHOLE_LOG4J = "-Dlog4j.provider=org.apache.logging.log4j.core.impl.Log4jProvider"
READY_SECONDS_MAX = 60
STOP_SECONDS_MAX = 20

# Beside what start.sh writes: nothing waits for company, and nothing is deleted by time while
# questions are asked.
PROPERTIES = [
    "min.insync.replicas=1",  # Unset, Kafka stores it for all brokers, and Moldau does not.
    "auto.create.topics.enable=false",
    "controller.quorum.append.linger.ms=0",
    "group.consumer.assignment.interval.ms=0",
    "group.consumer.assignor.offload.enable=false",
    "group.initial.rebalance.delay.ms=0",
    "group.streams.assignment.interval.ms=0",
    "group.streams.initial.rebalance.delay.ms=0",
    "group.streams.num.standby.replicas=1",
    # Otherwise a fenced static member's heartbeat costs its successor its tasks in Kafka 4.4.0.
    "group.streams.num.warmup.replicas=0",
    "group.share.assignment.interval.ms=0",
    "group.share.assignor.offload.enable=false",
    "log.retention.ms=-1",
    "offsets.topic.num.partitions=3",
    "share.coordinator.state.topic.num.partitions=3",
    "transaction.state.log.num.partitions=3",
]


class PairError(RuntimeError):
    pass


def end(pid):
    """SIGTERM, and SIGKILL for whoever does not hear it."""
    until = time.monotonic() + STOP_SECONDS_MAX
    for signal_number in (signal.SIGTERM, signal.SIGKILL):
        try:
            os.killpg(pid, signal_number)
            while time.monotonic() < until:
                os.killpg(pid, 0)
                time.sleep(0.02)
        except ProcessLookupError:
            return


class Kafka:
    def __init__(self, home, folder, port, properties, levels=()):
        self.folder, self.port, self.levels = folder, port, levels
        self.properties = [*PROPERTIES, *properties]
        command = [HERE / "start.sh", home, folder, str(port), *self.properties]
        environment = {**os.environ, "HEAP": "512m", "BRIEF": "1", "KAFKA_OPTS": WHOLE_LOG4J,
                       "FORMAT": " ".join(levels)}
        self.starting = subprocess.Popen(command, env=environment, stdout=subprocess.PIPE)

    def server_properties(self):
        """start.sh writes them first, its last line last."""
        path = self.folder / "server.properties"
        while True:
            text = path.read_text(encoding="utf-8") if path.exists() else ""
            if text.endswith(self.properties[-1] + "\n"):
                return text
            if self.starting.poll() is not None:
                raise PairError(f"Apache Kafka does not start, see {self.folder}")
            time.sleep(0.01)

    def wait(self):
        output, _ = self.starting.communicate()
        if self.starting.returncode != 0:
            raise PairError(f"Apache Kafka does not start, see {self.folder}/server.log")
        print("Apache Kafka:", output.decode().strip())

    def stop(self):
        self.starting.kill()
        pid = self.folder / "pid"
        if pid.exists():
            end(int(pid.read_text(encoding="ascii")))


class Moldau:
    """On Kafka's server.properties, but for ports and folder."""

    def __init__(self, binary, folder, port, kafka):
        self.port, self.folder = port, folder
        folder.mkdir(parents=True)
        config = kafka.server_properties()
        for ours, theirs in ((port, kafka.port), (port + 1, kafka.port + 1)):
            config = config.replace(f":{theirs}", f":{ours}")
        config = config.replace(str(kafka.folder), str(folder))
        path = folder / "server.properties"
        path.write_text(config, encoding="utf-8")
        with open(folder / "server.log", "wb") as log:
            subprocess.run([binary, "storage", "format", "-t", CLUSTER_ID, "-c", path,
                            *kafka.levels], check=True, stdout=log, stderr=log)
            self.process = subprocess.Popen(
                [binary, "start", "-c", path, "--override", "moldau.http.listener="], stdout=log,
                stderr=log, start_new_session=True)

    def check(self):
        if self.process.poll() is not None:
            raise PairError(f"Moldau ended with status {self.process.returncode}, see "
                            f"{self.folder}/server.log")

    def wait(self):
        until = time.monotonic() + READY_SECONDS_MAX
        while ports.is_free(self.port):
            self.check()
            if time.monotonic() > until:
                raise PairError(f"Moldau is not ready, see {self.folder}/server.log")
            time.sleep(0.01)

    def stop(self):
        if self.process.poll() is None:
            self.process.terminate()
            self.process.wait(STOP_SECONDS_MAX)


@contextlib.contextmanager
def running(moldau_binary, kafka_home, folder, properties=(), levels=()):
    """Both, ready, on empty directories under the folder; a Moldau that died is an error.
    `levels` are options with which both directories are formatted."""
    # Whoever ends us for taking too long ends them too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    theirs, _, ours, _ = ports.free_ports(4)
    kafka = Kafka(kafka_home, folder / "kafka", theirs, properties, levels)
    moldau = None
    try:
        moldau = Moldau(moldau_binary, folder / "moldau", ours, kafka)
        moldau.wait()
        kafka.wait()
        yield kafka, moldau
        moldau.check()
    finally:
        if moldau is not None:
            moldau.stop()
        kafka.stop()
