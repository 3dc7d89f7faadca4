"""What the tests of balancing share: settings, waits, and a writer that counts its records."""

import collections
import subprocess
import threading

from tests.lib.harness import WAIT_SECONDS_MAX, expect

TOPIC = "counted"
# The machine's own disk may be fuller than the default limit.
SETTINGS = {"moldau.balance.enable": "true", "moldau.balance.interval.ms": 300,
            "moldau.balance.disk.percent": 100, "moldau.cores": 1,
            "moldau.journal.bytes": 1 << 20, "moldau.disk.reserve.bytes": 1 << 20}

# A new replica gets one batch of each partition, and then waits.
STANDING_MOVES = {"moldau.balance.rate": 1, "replica.fetch.max.bytes": 1}


def set_balance(cluster, key, value):
    cluster.run("config", "set", "broker", "all", f"moldau.balance.{key}={value}")


def add_broker(cluster, settings=None):
    node = cluster.add_node("broker")
    node.settings.update(settings or {})
    node.format()
    cluster.start(node)
    return node


def write_batches(cluster, partitions):
    for partition in list(range(partitions)) * 3:
        cluster.run("produce", TOPIC, "--partition", partition, text="v" * 10_000 + "\n")


def replicas(cluster):
    return [set(each["replicas"]) for each in cluster.partitions(TOPIC)]


def shares(cluster):
    return collections.Counter(node for each in replicas(cluster) for node in each)


def wait_for_state(cluster, state):
    cluster.wait(f"balancing is {state}", lambda: cluster.query("cluster")["balancing"] == state)


def wait_for_shares(cluster, wanted):
    cluster.wait(f"the brokers have these replicas: {wanted}", lambda: shares(cluster) == wanted)
    wait_for_state(cluster, "idle")


class Counted:
    """kcat writes numbered records of 1 kB during the block. At its end each must be there once,
    in order, and on every replica."""

    def __init__(self, cluster):
        self.cluster, self.sent, self.ended = cluster, 0, threading.Event()
        self.writer = threading.Thread(target=self.write)
        with open(cluster.folder / "kcat.log", "w") as log:
            self.kcat = subprocess.Popen(
                ["kcat", "-P", "-E", "-b", cluster.bootstrap, "-t", TOPIC, "-K:", "-X",
                 "enable.idempotence=true", "-X", "message.timeout.ms=0", "-X",
                 "reconnect.backoff.max.ms=500", "-X", "batch.num.messages=1"],
                stdin=subprocess.PIPE, stderr=log, text=True)

    def write(self):
        while not self.ended.wait(0.1):
            for number in range(self.sent, self.sent + 5):
                print(f"{number}:{'v' * 1000}", file=self.kcat.stdin, flush=True)
            self.sent += 5
        self.kcat.stdin.close()

    def read(self):
        lines = subprocess.run(
            ["kcat", "-C", "-e", "-q", "-E", "-b", self.cluster.bootstrap, "-t", TOPIC, "-f",
             "%p %k\n"], stdout=subprocess.PIPE, text=True, check=True,
            timeout=WAIT_SECONDS_MAX).stdout.splitlines()
        return [tuple(map(int, line.split())) for line in lines]

    def __enter__(self):
        self.writer.start()
        return self

    def __exit__(self, kind, *_):
        self.ended.set()
        try:
            if kind is None:
                expect(self.kcat.wait(WAIT_SECONDS_MAX) == 0, "a send failed: see kcat.log")
                self.account()
        finally:
            self.kcat.kill()
            self.kcat.wait()
            self.writer.join()

    def account(self):
        self.cluster.wait_for_full_isr(TOPIC)
        self.cluster.wait_for_equal_replicas(TOPIC)
        # A new leader's high watermark may be behind for a moment.
        found = self.cluster.wait(f"{self.sent} records can be read",
                                  lambda: len(read := self.read()) >= self.sent and read)
        expect(sorted(number for _, number in found) == list(range(self.sent)),
               f"{self.sent} records were sent, and the {len(found)} that were read are others")
        expect(sorted(found, key=lambda each: each[0]) == sorted(found), "records are out of order")
