"""A consumer group of real clients: a rebalance, kill -9 of the node while they read and after.

Record n of the topic has the value n. Members are kcat processes that say what they read and which
partitions they have; Kafka's console consumer goes on where they have stopped.
"""

import pathlib
import re
import signal
import subprocess
import time

from tests.clients.stream import Client, StreamError

HERE = pathlib.Path(__file__).resolve().parent
TOPIC = "flights"
GROUP = "team"
PARTITIONS = 4  # of the topic, which comes by auto creation
STEP = 1000  # records between two events
WAIT_SECONDS_MAX = 60
OVERRIDES = [f"num.partitions={PARTITIONS}", "group.initial.rebalance.delay.ms=500"]


class Member:
    """A kcat in the group. It commits often, and when it leaves."""

    def __init__(self, node):
        self.client = Client(
            ["kcat", "-b", node.bootstrap, "-E", "-u", "-G", GROUP, "-f", "record %s\\n",
             "-X", "auto.offset.reset=earliest", "-X", "auto.commit.interval.ms=100",
             "-X", "session.timeout.ms=10000", TOPIC])
        self.records = []
        self.partitions = 0

    def look(self):
        for line in self.client.lines_until_now():
            if line.startswith("record "):
                self.records.append(int(line.split()[1]))
            elif "rebalanced" in line:
                # Both "assigned: t [0], t [1]" and "revoked: t [0], t [1]".
                found = len(re.findall(r"\[\d+\]", line.partition("):")[2]))
                self.partitions = found if "assigned" in line else 0

    def leave(self):
        self.client.process.send_signal(signal.SIGTERM)
        self.client.finish()
        self.look()


def produce(node, first):
    """The next records, with keys, so that every partition has some."""
    text = "".join(f"{n}\t{n}\n" for n in range(first, first + STEP))
    subprocess.run(["kcat", "-b", node.bootstrap, "-P", "-t", TOPIC, "-K", "\t", "-X",
                    "enable.idempotence=true"], input=text, text=True, check=True,
                   timeout=WAIT_SECONDS_MAX)
    return first + STEP


def wait(members, what, done):
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while True:
        for member in members:
            member.look()
        if done():
            return
        if time.monotonic() > deadline:
            state = [(len(member.records), member.partitions) for member in members]
            said = "\n".join(line for member in members for line in member.client.said
                             if not line.startswith("record "))
            raise StreamError(f"not within {WAIT_SECONDS_MAX} s: {what}; records and partitions of "
                              f"the members: {state}; they said:\n{said}")
        time.sleep(0.05)


def run_members(node, checks, members):
    """Gives the number of records that they have read."""
    def read():
        return sorted(record for member in members for record in member.records)

    def shared():
        return len(members) == 2 and all(member.partitions == PARTITIONS // 2 for member in members)

    end = produce(node, 0)
    members.append(Member(node))
    wait(members, "one member reads everything", lambda: len(read()) >= end)
    checks.check("one member reads everything", read() == list(range(end)))
    members.append(Member(node))
    wait(members, "two members share the partitions", shared)
    end = produce(node, end)
    wait(members, "two members read everything", lambda: len(read()) >= end)
    checks.check("two members share the partitions; each record once", read() == list(range(end)))
    node.kill()
    node.start()
    end = produce(node, end)
    wait(members, "they go on after kill -9", lambda: len(set(read())) >= end)
    checks.check("they go on after kill -9; no record is missed", set(read()) == set(range(end)))
    print(f"     read twice: {len(read()) - end}", flush=True)
    for member in members:
        member.leave()
    return end


def run_groups(node, checks):
    node.start()
    members = []
    try:
        end = run_members(node, checks, members)
    finally:
        for member in members:
            member.client.end()
    node.kill()
    node.start()
    after = produce(node, end)
    home = subprocess.run([str(HERE.parent / "kafka" / "home.sh")], check=True, text=True,
                          stdout=subprocess.PIPE).stdout.strip()
    said = subprocess.run(
        [f"{home}/bin/kafka-console-consumer.sh", "--bootstrap-server", node.bootstrap, "--topic",
         TOPIC, "--group", GROUP, "--from-beginning", "--timeout-ms", "10000"], text=True,
        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, timeout=WAIT_SECONDS_MAX).stdout
    got = sorted(int(line) for line in said.splitlines() if line.isdigit())
    checks.check("another client goes on where the group had committed, after kill -9",
                 got == list(range(end, after)), f"{len(got)} records, from {got[:3]}")
