"""kcat, Debian's, through the checks of checks.py.

It makes no topics: they come from our own command. It cannot set a record's time either: the
readers fill it in, and the check of times asks for the moment between two halves of the records.
"""

import json
import re
import signal
import subprocess
import sys
import time

import checks

from tests.clients.stream import Client as Process
from tests.lib.node import MOLDAU

SECONDS_MAX = 30
CONSUMER = ("-X", "auto.offset.reset=earliest", "-X", "session.timeout.ms=6000", "-X",
            "heartbeat.interval.ms=200")
FORMAT = "record %p %o %k\t%s\\n"


def seen_in(line):
    head, value = line.split("\t")
    partition, offset, key = head.split()[1:]
    return checks.Seen(int(partition), int(offset), key.encode(), value.encode(),
                       checks.FIRST_TIME + int(key))


class Member:
    def __init__(self, command):
        self.owned, self.lost = set(), 0
        self.process = Process(command)

    def poll(self):
        time.sleep(0.02)
        seen = []
        for line in self.process.lines_until_now():
            if line.startswith("record "):
                seen.append(seen_in(line))
            elif "rebalanced" in line:
                # "assigned: t [0], t [1]" or "incremental revoke of 1 partition(s) (...): t [1]"
                partitions = {int(number) for number in re.findall(r"\[(\d+)\]", line)}
                if "assign" in line:
                    self.owned = self.owned | partitions
                else:
                    self.owned = self.owned - partitions
                    self.lost += len(partitions)
        return seen

    def commit(self, *_):
        """It does so at its end, and the first member of `resume` ends at the right record."""
        self.process.finish()

    def close(self):
        if self.process.process.poll() is None:
            self.process.process.send_signal(signal.SIGTERM)
        self.process.finish()


class Client:
    def __init__(self, bootstrap):
        self.bootstrap = bootstrap
        self.groups_seen = set()
        self.middles = {}  # topic -> the time between the halves of its records
        said = subprocess.run(["kcat", "-V"], text=True, capture_output=True, check=True).stdout
        found = re.search(r"Version (\S+) .*librdkafka (\S+)", said)
        self.version = f"{found[1]} (librdkafka {found[2]})"

    def command(self, *arguments):
        return ["kcat", "-b", self.bootstrap, *arguments]

    def run(self, *arguments, data=None):
        return subprocess.run(self.command(*arguments), input=data, text=True, check=True,
                              stdout=subprocess.PIPE, timeout=SECONDS_MAX).stdout

    def create(self, topic, partitions):
        subprocess.run([MOLDAU, "topic", "create", topic, "--partitions", str(partitions),
                        "--bootstrap", self.bootstrap], check=True, stdout=sys.stderr)
        if topic == "create":
            raise checks.Beyond("it makes no topics")

    def produce(self, topic, records, codec):
        middle = len(records) // 2
        self.send(topic, records[:middle], codec)
        time.sleep(0.01)
        self.middles[topic] = int(time.time() * 1000)
        time.sleep(0.01)
        self.send(topic, records[middle:], codec)

    def send(self, topic, records, codec):
        for partition in sorted({each.partition for each in records}):
            lines = [f"{each.key.decode()}\t{each.value.decode()}\n" for each in records
                     if each.partition == partition]
            self.run("-P", "-t", topic, "-p", str(partition), "-K", "\t", "-z", codec, "-X",
                     "enable.idempotence=true", data="".join(lines))

    def read(self, topic, partition, offset, count):
        said = self.run("-C", "-t", topic, "-p", str(partition), "-o", str(offset), "-c",
                        str(count), "-q", "-f", FORMAT)
        return [seen_in(line) for line in said.splitlines()]

    def offset_at(self, topic, partition, _):
        said = self.run("-Q", "-t", f"{topic}:{partition}:{self.middles[topic]}")
        return int(said.split()[-1])

    def metadata(self):
        return {topic["topic"]: topic for topic in json.loads(self.run("-L", "-J"))["topics"]}

    def topics(self):
        return list(self.metadata())

    def partitions(self, topic):
        return len(self.metadata()[topic]["partitions"])

    def groups(self):
        raise checks.Beyond("it lists topics and no groups")

    def config(self, _):
        raise checks.Beyond("it shows partitions and no configs")

    def set_config(self, *_):
        raise checks.Beyond("it alters nothing")

    def delete(self, _):
        raise checks.Beyond("it deletes nothing")

    def member(self, group, topic, instance=None, cooperative=False):
        options = ["-X", f"group.instance.id={instance}"] if instance else []
        if cooperative:
            options += ["-X", "partition.assignment.strategy=cooperative-sticky"]
        if group == "resume" and group not in self.groups_seen:
            options += ["-c", str(checks.COMMITTED)]
        self.groups_seen.add(group)
        return Member(
            self.command("-E", "-u", "-G", group, "-f", FORMAT, *CONSUMER, *options, topic))


checks.run(Client(sys.argv[1]))
