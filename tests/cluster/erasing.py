"""What the tests of `moldau topic erase` share: values that can be found in raw bytes."""

import contextlib
import json
import os
import pathlib
import random

from tests.lib.harness import WAIT_SECONDS_MAX, expect

COMPACTED = ("--config", "cleanup.policy=compact")


def secret(name):
    """No codec can shorten it, and it is longer than a block of gzip. So each stores it as is."""
    return random.Random(name).randbytes(40_000)


def holders(name, *folders):
    """The files that have a part of secret(name)."""
    parts = [secret(name)[at:at + 24] for at in (100, 3000, 9000)]
    found = []
    for folder in folders:
        for parent, _, files in os.walk(folder):
            for path in (pathlib.Path(parent, file) for file in files):
                with contextlib.suppress(FileNotFoundError):
                    content = path.read_bytes()
                    if any(part in content for part in parts):
                        found.append(path)
    return found


def erase(cluster, topic, *words, status=0, wait=WAIT_SECONDS_MAX):
    """The receipt. status=None accepts any."""
    done = cluster.run("topic", "erase", topic, *words, "--execute", "--json", "--wait", int(wait),
                       status=None)
    expect(done.stdout and status in (None, done.returncode), f"erase: {done.stdout}{done.stderr}")
    receipt = json.loads(done.stdout)
    expect(receipt["erased"] == (done.returncode == 0) == (not receipt["remaining"]), done.stdout)
    return receipt


def remains(receipt, place, saying="", broker=None):
    return [each for each in receipt["remaining"] if each["place"] == place
            and saying in each["reason"] and broker in (None, each["broker"])]
