#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""A node on a disk that forgets what was not synced, with clients that must not notice.

usage: tests/disks/power_loss.py LOG_FOLDER [--seed N] [--defer]

The power goes again and again while idempotent producers write and a group reads, now and then also
while the node starts; the node is killed and starts on what the disk has left. The seed, which is
printed, decides when, and what each loss takes. Closes with `N passed, N failed, N skipped`.
"""

import argparse
import os
import pathlib
import random
import re
import subprocess
import sys
import time

from tests.commands.client import Client, end_on_sigterm, expect, run_checks
from tests.disks.forgetful import Disk
from tests.disks.load import (
    DEFER, Group, LARGE, Producer, READ_SECONDS_MAX, SMALL, kcat, metric_sum,
)
from tests.lib.node import Node, NodeError
from tests.lib.polling import wait_for

LOSSES = 10
LOAD_SECONDS = (0.2, 2)  # between a start and the next loss
LOSSES_WHILE_STARTING = 0.4  # of all
START_SECONDS = (0, 0.2)  # until such a loss
PARTITIONS = [SMALL, SMALL, SMALL, LARGE, LARGE]
# Segments end, and the journal is full, every few moments.
OVERRIDES = ["log.segment.bytes=4194304", "moldau.journal.bytes=4194304",
             "offsets.topic.num.partitions=4", "group.initial.rebalance.delay.ms=0"]
# Rounds of some hundred KiB, in small pieces.
HEAVY_RECORDS = 4000
HEAVY = ["--spread", "round-robin", "--batch-bytes", "8192", "--in-flight", "1", "--warmup", "0",
         "--keep"]
HEAVY_PARTITIONS = 64
HEAVY_TRIES = 20  # until the journal is ready
FORGOTTEN_TRIES = 20
FORGOTTEN_WRITES = 12  # each outlasts a loss of power once in three times
HALF = 4096
LOST_METADATA = re.compile(r"cannot start: .*__cluster_metadata.* was on (the )?disk")


class Machine(Client):
    """A node, its disk, and the commands of its clients."""

    def __init__(self, folder, seed, overrides, defers):
        self.defers = defers
        self.node = Node(folder, "server", [*overrides, DEFER] if defers else overrides)
        super().__init__(folder, self.node.bootstrap)
        self.disk = Disk(self.node.data, seed)
        self.chance = random.Random(seed)

    def lose_power(self):
        """The node meets errors before it is gone. Gives how many changes were not synced."""
        unsynced = self.disk.lose_power()
        self.node.destroy()
        self.disk.restore_power()
        return unsynced


def the_disk_forgets(machine):
    """What was synced is there after each loss; of the rest something is missing."""
    lost = 0
    for number in range(FORGOTTEN_TRIES):
        path = machine.node.data / f"try-{number}"
        with open(path, "wb", buffering=0) as file:
            file.write(b"a" * HALF)
            os.fsync(file.fileno())
            folder = os.open(path.parent, os.O_RDONLY)
            os.fsync(folder)
            os.close(folder)
            file.write(b"b" * HALF)
        machine.lose_power()
        content = path.read_bytes()
        expect(content[:HALF] == b"a" * HALF, f"{path} has lost what was synced")
        lost += content[HALF:] != b"b" * HALF
        path.unlink()
    expect(lost > 0, "it forgets nothing")


def nothing_acknowledged_is_lost(machine):
    node, chance = machine.node, machine.chance
    node.start()
    machine.run("topic", "create", "load", "-p", str(len(PARTITIONS)))
    producers = [Producer(node, "load", number, **load) for number, load in enumerate(PARTITIONS)]
    group = Group(node, "readers", "load")
    unsynced = []
    starts = []
    for number in range(LOSSES):
        machine.run("topic", "create", f"made-{number}")
        if number > 0:
            machine.run("topic", "delete", f"made-{number - 1}")
        until = time.monotonic() + chance.uniform(*LOAD_SECONDS)
        while time.monotonic() < until:
            group.look(machine)
        if machine.defers:
            wait_for("a write is deferred", lambda: metric_sum(node, "moldau_deferred_bytes") > 0)
        unsynced.append(machine.lose_power())
        if chance.random() < LOSSES_WHILE_STARTING:
            node.launch()
            time.sleep(chance.uniform(*START_SECONDS))
            machine.lose_power()
        starts.append(node.start())
    for producer in producers:
        producer.finish()
    group.look(machine)
    found = [difference for producer in producers if (difference := producer.difference(node))]
    expect(not found, "; ".join(found))
    topics = {topic["topic"] for topic in machine.document("topic", "list")}
    expect(topics - {"__consumer_offsets"} == {"load", f"made-{LOSSES - 1}"}, f"topics: {topics}")
    expect(machine.defers or max(unsynced) > 0, "there was nothing to lose")
    expect(len(group.committed) == len(PARTITIONS) and min(group.committed.values()) > 0,
           f"committed: {group.committed}")
    print(f"     {sum(producer.count for producer in producers)} records, {LOSSES} losses of power "
          f"with {min(unsynced)} to {max(unsynced)} changes not synced, ready after "
          f"{min(starts) * 1000:.0f} to {max(starts) * 1000:.0f} ms")


def a_heavy_load_on_many_partitions_is_kept(other):
    """Its batches are copied for the journal as they come, and written from there."""
    machine = Machine(other.node.data.parent / "heavy", other.chance.randrange(1 << 32), [],
                      other.defers)
    node = machine.node
    with machine.disk:
        try:
            node.start()
            machine.run("topic", "create", "heavy", "-p", str(HEAVY_PARTITIONS))
            records = 0
            while metric_sum(node, "moldau_staged_bytes_total") < HEAVY_RECORDS * 1024:
                expect(records < HEAVY_TRIES * HEAVY_RECORDS, "nothing is staged")
                machine.run("bench", "produce", "-t", "heavy", "-n", str(HEAVY_RECORDS), *HEAVY)
                records += HEAVY_RECORDS
            deferred = metric_sum(node, "moldau_deferred_bytes")
            expect(machine.lose_power() + deferred > 0, "there was nothing to lose")
            node.start()
            reader = kcat(node, "-C", "-t", "heavy", "-e", "-q", "-X", "check.crcs=true", "-f",
                          "%S\n", stdout=subprocess.PIPE)
            whole = reader.communicate(timeout=READ_SECONDS_MAX)[0].split().count(b"1024")
            expect(whole == records, f"{whole} of {records} records are there")
        finally:
            node.destroy()


def a_disk_that_lies_is_found_out(machine):
    """The same checks fail when the disk forgets what was synced, too."""
    machine.run("topic", "create", "forgotten")
    machine.disk.forget_syncs()
    producer = Producer(machine.node, "forgotten", 0, **SMALL)
    ends = {0}

    def has_enough_writes():
        topic, = machine.document("topic", "describe", "forgotten", "--offsets")
        ends.add(topic["partitions"][0]["latest"])
        return len(ends) > FORGOTTEN_WRITES

    wait_for("the records arrive in many writes", has_enough_writes)
    producer.finish()
    expect(producer.difference(machine.node) is None, "it is wrong before the power goes")
    machine.lose_power()
    try:
        machine.node.start()
    except NodeError:
        # If high watermarks were written meanwhile and are left, the node itself notices.
        if not LOST_METADATA.search(machine.node.tail()):
            raise
        return
    expect(producer.difference(machine.node) is not None, "nobody notices")


NODE_CHECKS = (nothing_acknowledged_is_lost, a_heavy_load_on_many_partitions_is_kept)
CHECKS = (the_disk_forgets, *NODE_CHECKS, a_disk_that_lies_is_found_out)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("logs", type=pathlib.Path)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    parser.add_argument("--defer", action="store_true")
    options = parser.parse_args()
    end_on_sigterm()
    print(f"     seed {options.seed}", flush=True)
    folder = options.logs.resolve() / ("power_loss_deferred" if options.defer else "power_loss")
    machine = Machine(folder, options.seed, OVERRIDES, options.defer)
    with machine.disk:
        try:
            return run_checks(NODE_CHECKS if options.defer else CHECKS, machine, [])
        finally:
            machine.node.destroy()


if __name__ == "__main__":
    sys.exit(main())
