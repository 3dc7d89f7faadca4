"""Clients that do not notice what happens to a node's disk: producers whose records are known
beforehand, and a group whose offsets must not go back."""

import atexit
import contextlib
import math
import re
import subprocess
import threading
import time

from tests.commands.client import expect
from tests.lib.node import get

STEP_SECONDS = 0.02  # of a producer, which writes `step` records each time
# Small batches are synced in the journal, large ones in their segments.
SMALL = {"size": 50, "step": 60}
LARGE = {"size": 20_000, "step": 5}
FLUSH_SECONDS_MAX = 60
READ_SECONDS_MAX = 60
DEFER = "moldau.log.defer=always"
PATIENT = ["-E", "-X", "reconnect.backoff.max.ms=200"]  # -E: a node that is away is no end


def kcat(node, *arguments, **pipes):
    """One that runs beside the test, and ends with it at the latest."""
    process = subprocess.Popen(["kcat", "-b", node.bootstrap, *PATIENT, *arguments],
                               start_new_session=True, **pipes)
    atexit.register(process.kill)
    return process


def metric_sum(node, name):
    return sum(map(float, re.findall(rf"^{name}\S* (\S+)", get(node, "/metrics")[1], re.M)))


def record(number, size):
    return b"%d %s\n" % (number, b"x" * (number * 7919 % size))


class Producer:
    """A kcat that writes the records 0, 1, ... to one partition until it is told to finish, or
    has written `count_max`."""

    def __init__(self, node, topic, partition, size, step, count_max=math.inf):
        self.topic, self.partition, self.size, self.step = topic, partition, size, step
        self.count, self.count_max = 0, count_max
        self.finishing = False
        self.process = kcat(node, "-P", "-t", topic, "-p", str(partition), "-X",
                            "enable.idempotence=true", "-X", "queue.buffering.max.kbytes=8192",
                            stdin=subprocess.PIPE, stderr=subprocess.PIPE)
        self.feeder = threading.Thread(target=self.feed, daemon=True)
        self.feeder.start()

    def feed(self):
        with contextlib.suppress(BrokenPipeError):  # finish() says why it has ended.
            while not self.finishing and self.count < self.count_max:
                lines = range(self.count, self.count + self.step)
                self.process.stdin.write(b"".join(record(number, self.size) for number in lines))
                self.process.stdin.flush()
                self.count += self.step
                time.sleep(STEP_SECONDS)

    def finish(self):
        """Until everything that it has written is acknowledged."""
        self.finishing = True
        self.feeder.join(FLUSH_SECONDS_MAX)
        said = self.process.communicate(timeout=FLUSH_SECONDS_MAX)[1]
        expect(self.process.returncode == 0,
               f"the producer of partition {self.partition} ended with {self.process.returncode}: "
               f"{said.decode(errors='replace')[-500:]}")

    def difference(self, node):
        """What a reader sees otherwise than it was written; nothing when each record is there,
        once and in order."""
        try:
            read = subprocess.run(
                ["kcat", "-b", node.bootstrap, "-C", "-t", self.topic, "-p", str(self.partition),
                 "-o", "beginning", "-e", "-q"], capture_output=True, timeout=READ_SECONDS_MAX,
                check=False)
        except subprocess.TimeoutExpired:
            return f"partition {self.partition} is not read in {READ_SECONDS_MAX} s"
        if read.returncode != 0:
            return f"partition {self.partition} is not read: {read.stderr.decode()[-300:]}"
        lines = read.stdout.splitlines(keepends=True)
        for number, line in enumerate(lines):
            if line != record(number, self.size):
                return f"partition {self.partition} has {line[:20]} in the place of {number}"
        if len(lines) != self.count:
            return f"partition {self.partition} has {len(lines)} records of {self.count}"
        return None


class Group:
    """A kcat that reads as a consumer group, and what the node has said to be committed."""

    def __init__(self, node, name, topic):
        self.name = name
        self.committed = {}
        self.process = kcat(node, "-q", "-X", "auto.offset.reset=earliest", "-X",
                            "auto.commit.interval.ms=50", "-G", name, topic,
                            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def look(self, client):
        """No offset may be lower than at any look before."""
        for line in client.output("group", "export", self.name).decode().split():
            topic, partition, offset = line.split(",")
            before = self.committed.get((topic, partition), 0)
            expect(int(offset) >= before,
                   f"committed for {topic} {partition}: {offset} after {before}")
            self.committed[topic, partition] = int(offset)
