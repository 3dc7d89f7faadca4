"""What Kafka's own frameworks ask of a node: Kafka Streams and a worker of Kafka Connect.

Streams counts words, with a table whose changelog lies in the cluster; the node gets kill -9, and
the application starts anew without its files. Connect copies a file line by line into a topic and
out of it into another file, and the node gets kill -9 meanwhile.
"""

import json
import pathlib
import subprocess
import time
import urllib.error
import urllib.request

from tests.clients.stream import StreamError
from tests.lib import ports

JAVA = str(pathlib.Path(__file__).resolve().parent / "java" / "run.sh")
RECORDS = 1000
WAIT_SECONDS_MAX = 240
WORKER = """
group.id=workers
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
offset.storage.topic=connect-offsets
offset.storage.replication.factor=1
config.storage.topic=connect-configs
config.storage.replication.factor=1
status.storage.topic=connect-status
status.storage.replication.factor=1
offset.flush.interval.ms=500
plugin.discovery=service_load
"""
OVERRIDES = ["group.initial.rebalance.delay.ms=0"]


def count_words(node, folder, first, last):
    done = subprocess.run([JAVA, "WordCount", node.bootstrap, str(folder / "state"), str(first),
                           str(last)], capture_output=True, text=True, check=False)
    return done.returncode == 0, done.stdout + done.stderr


class Worker:
    """One process of Connect in distributed mode."""

    def __init__(self, node, folder, more_settings=""):
        port, = ports.free_ports(1)
        self.url = f"http://127.0.0.1:{port}/connectors"
        settings = folder / "worker.properties"
        settings.write_text(f"bootstrap.servers={node.bootstrap}\nlisteners=http://127.0.0.1:{port}"
                            f"{WORKER}{more_settings}")
        self.log = folder / "worker.log"
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                [JAVA, "org.apache.kafka.connect.cli.ConnectDistributed", str(settings)],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def wait(self, what, done):
        until = time.monotonic() + WAIT_SECONDS_MAX
        while not done():
            if time.monotonic() > until or self.process.poll() is not None:
                end = self.log.read_text(errors="replace")[-3000:]
                raise StreamError(f"{what}; the end of {self.log}:\n{end}")
            time.sleep(0.1)

    def answers(self):
        try:
            with urllib.request.urlopen(self.url, timeout=5) as page:
                return json.load(page) == []
        except (urllib.error.URLError, OSError):
            return False

    def add(self, name, connector, **settings):
        config = {"connector.class": f"org.apache.kafka.connect.file.{connector}", **settings}
        request = urllib.request.Request(
            self.url, json.dumps({"name": name, "config": config}).encode(),
            {"Content-Type": "application/json"})
        with urllib.request.urlopen(request, timeout=WAIT_SECONDS_MAX):
            pass

    def end(self):
        self.process.kill()
        self.process.wait()


def copy_lines(node, checks, worker, folder):
    source, copy = folder / "source.txt", folder / "copy.txt"
    copy.write_text("")

    def add_lines(first, last):
        with open(source, "a", encoding="ascii") as file:
            file.write("".join(f"line {i}\n" for i in range(first, last)))

    def copied(count):
        # Connect's producers are not idempotent unless told so: a line may come twice after a kill.
        return list(dict.fromkeys(copy.read_text().splitlines())) == [
            f"line {i}" for i in range(count)]

    worker.wait("the worker does not answer", worker.answers)
    add_lines(0, RECORDS)
    worker.add("source", "FileStreamSourceConnector", file=str(source), topic="lines")
    worker.add("copy", "FileStreamSinkConnector", file=str(copy), topics="lines")
    worker.wait("the copy is not whole", lambda: copied(RECORDS))
    checks.check("Connect copies a file through a topic", True)
    node.kill()
    node.start()
    add_lines(RECORDS, 2 * RECORDS)
    worker.wait("the copy does not go on", lambda: copied(2 * RECORDS))
    checks.check("Connect goes on after kill -9", True)


def run_frameworks(node, checks):
    folder = node.data.parent
    node.start()
    worker = Worker(node, folder)
    try:
        checks.check("Streams counts words", *count_words(node, folder, 0, RECORDS))
        copy_lines(node, checks, worker, folder)
        checks.check("Streams goes on from its changelog",
                     *count_words(node, folder, RECORDS, 2 * RECORDS))
    finally:
        worker.end()
