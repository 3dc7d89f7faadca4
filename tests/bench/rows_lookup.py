"""Key lookups among ten million keys, what the index costs a produce, and a fork of 10 GB."""

import json
import random
import struct
import time

from tests.bench import wire
from tests.bench.feature_row import FeatureRow, Target
from tests.lib.messages import frame

KEYS, PARTITIONS, SECONDS = 10_000_000, 4, 5
FORK_BYTES = 10 * 10**9
MEMORY = "memory of the node, MB"
P99 = "p99 of one lookup, ms"
RATE = "lookups a second of broker CPU"
COST = "CPU a record with the index, by that without"
FORK = "seconds until the fork serves"


def key_of(number):
    return b"user-%010d" % number


def create(bench, topic, *settings):
    configs = [word for setting in settings for word in ("--config", setting)]
    bench.client(["topic", "create", topic, "--partitions", str(PARTITIONS), *configs], 60)


def working_seconds(broker):
    return broker.cpu_seconds() - broker.polled_seconds()


def load(bench, topic, file):
    """The broker's CPU seconds for it, until it has nothing left to do."""
    before = working_seconds(bench.broker)
    bench.client(["produce", topic, str(file), "-K", ":", "--codec", "none", "--quiet"], 600)
    bench.wait_until_quiet()
    return working_seconds(bench.broker) - before


def compact(data):
    return bytes([len(data) + 1]) + data


def look_up(connection, topic, key):
    """One key in a request, for all partitions, as `moldau get` sends it."""
    partitions = b"".join(struct.pack(">iqx", index, -1) for index in range(PARTITIONS))
    # By hand, since the schemas' writer would add to the measured time.
    body = (compact(topic.encode()) + struct.pack(">qiB", -1, 2000, 2) + compact(key) +
            bytes([0, PARTITIONS + 1]) + partitions + b"\0")
    if key[::-1] not in connection.exchange(frame("LookUpKeys", 0, body)):
        raise wire.WireError(f"no value of {key.decode()}")


def measure_lookups(bench, row):
    keys = 20_000 if bench.chosen.seconds else KEYS
    file = bench.broker.folder / "keyed"
    with open(file, "wb") as out:
        out.writelines(key_of(n) + b":" + key_of(n)[::-1].ljust(100, b"v") + b"\n"
                       for n in range(keys))
    create(bench, "bench-plain")
    plain = load(bench, "bench-plain", file)
    bench.client(["topic", "delete", "bench-plain"], 60)
    create(bench, "bench-keys", "moldau.lookup=true")
    bench.add(row, COST, load(bench, "bench-keys", file) / max(plain, 0.01))
    file.unlink()
    for path in (bench.broker.folder / "data").glob("bench-keys-*/*"):
        with open(path, "rb") as cached:
            while cached.read(1 << 24):
                pass
    chance, times = random.Random(1), []
    with wire.connect(bench.broker.port) as connection:
        before = working_seconds(bench.broker)
        until = time.monotonic() + (bench.chosen.seconds or SECONDS)
        while (began := time.monotonic()) < until:
            look_up(connection, "bench-keys", key_of(chance.randrange(keys)))
            times.append(time.monotonic() - began)
    bench.add(row, RATE, len(times) / max(working_seconds(bench.broker) - before, 0.01))
    bench.add(row, P99, sorted(times)[len(times) * 99 // 100] * 1000)
    bench.add(row, MEMORY, bench.broker.memory_mb())


def measure_fork(bench, row):
    size = FORK_BYTES // 1000 if bench.chosen.seconds else FORK_BYTES
    create(bench, "bench-source")
    bench.client(["bench", "produce", "--topic", "bench-source", "--size", "10000", "--records",
                  str(size // 10_000), "--keep"], 900)
    bench.wait_until_quiet()
    began = time.monotonic()
    said, _ = bench.client(["topic", "fork", "bench-source", "bench-fork", "--json"], 600)
    bench.add(row, FORK, time.monotonic() - began)
    bench.add(row, "copied, MB", json.loads(said)["copied_bytes"] / 10**6)


ROWS = [FeatureRow("lookup", "key lookups among 10 million keys", measure_lookups,
                   moldau_alone=True,
                   targets=(Target(MEMORY, at_most=200, by_kafka=False),
                            Target(P99, at_most=1, by_kafka=False),
                            Target(RATE, at_least=20_000, by_kafka=False),
                            Target(COST, at_most=1.5, by_kafka=False))),
        FeatureRow("fork", "fork of a topic of 10 GB", measure_fork, moldau_alone=True,
                   targets=(Target(FORK, at_most=2, by_kafka=False),))]
