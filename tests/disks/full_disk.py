#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""A node on a small file system that its clients fill, and then somebody else.

usage: unshare --mount [--map-root-user] tests/disks/full_disk.py LOG_FOLDER [--defer]

It mounts a tmpfs, which goes with the name space. Closes with `N passed, N failed, N skipped`.
"""

import argparse
import os
import pathlib
import subprocess
import sys
import time

from tests.commands.client import Client, end_on_sigterm, expect, run_checks
from tests.disks.load import DEFER, kcat, metric_sum, Producer, SMALL
from tests.lib.node import get, Node

DISK_MB = 96
RESERVE_BYTES = 8 << 20
OLD_MB = 32  # of the topic that is deleted then
FAST = {"size": 20_000, "step": 40}
LATE_RECORDS_MAX = 1600  # 16 MB, which fit into what the deleted topic has left
WAIT_SECONDS_MAX = 60
# Between two looks at the disk another program may leave nothing for the metadata log: then nobody
# writes to it.
OVERRIDES = ["metadata.max.idle.interval.ms=0", f"moldau.disk.reserve.bytes={RESERVE_BYTES}",
             "moldau.journal.bytes=4194304", "log.segment.bytes=8388608",
             "offsets.topic.num.partitions=4"]
REFUSED = "records are refused until"


class Machine(Client):
    """A node on a disk of its own, and the commands of its clients."""

    def __init__(self, folder, defers):
        self.defers = defers
        self.node = Node(folder, "server", [*OVERRIDES, DEFER] if defers else OVERRIDES)
        super().__init__(folder, self.node.bootstrap)
        self.node.data.mkdir(exist_ok=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_MB}m", "tmpfs", self.node.data],
                       check=True)
        self.old = self.orders = None

    def free_bytes(self):
        space = os.statvfs(self.node.data)
        return space.f_bavail * space.f_frsize

    def is_full(self):
        return REFUSED in get(self.node, "/readyz")[1]

    def wait(self, what, done):
        until = time.monotonic() + WAIT_SECONDS_MAX
        while not done():
            self.node.check_alive()
            expect(time.monotonic() < until, f"not within {WAIT_SECONDS_MAX} s: {what}")
            time.sleep(0.02)


def producers_fill_it(machine):
    """Up to the reserve, and no further; the last producer goes on trying."""
    machine.node.start()
    machine.run("topic", "create", "old", "orders")
    before = machine.free_bytes()
    machine.old = Producer(machine.node, "old", 0, **FAST)
    machine.wait("a topic to delete", lambda: before - machine.free_bytes() > OLD_MB << 20)
    machine.old.finish()
    machine.orders = Producer(machine.node, "orders", 0, **FAST)
    machine.wait("records are refused", machine.is_full)
    time.sleep(1)
    expect(machine.free_bytes() > RESERVE_BYTES * 3 / 4, f"{machine.free_bytes()} bytes are free")


def operators_are_told(machine):
    folder = machine.node.data
    status, text = get(machine.node, "/readyz")
    expect(status == 200 and f"{folder} has only " in text, f"/readyz: {status} {text}")
    expect(f'moldau_disk_full{{directory="{folder}"}} 1\n' in get(machine.node, "/metrics")[1],
           "no metric says that it is full")
    machine.wait("the log says so", lambda: f"{folder} has only " in machine.node.log.read_text())


def a_producer_may_try_again(machine):
    """It is told so: KAFKA_STORAGE_ERROR. This one does not want to."""
    hasty = kcat(machine.node, "-P", "-t", "old", "-X", "retries=0", stdin=subprocess.PIPE,
                 stderr=subprocess.PIPE)
    said = hasty.communicate(b"x\n", timeout=WAIT_SECONDS_MAX)[1].decode()
    expect("Disk error when trying to access log file" in said, f"it was told: {said}")


def everything_else_goes_on(machine):
    """Also after kill -9."""
    for offset in "5", "6":
        machine.run("group", "reset", "readers", "--topic", "old", "--to", offset, "--execute")
        expect(machine.output("group", "export", "readers").decode() == f"old,0,{offset}\n",
               "the offset is not committed")
        found = machine.old.difference(machine.node)
        expect(found is None, found)
        machine.run("topic", "create", f"new-{offset}")
        machine.node.kill()
        machine.node.start()
    expect(machine.output("group", "export", "readers").decode() == "old,0,6\n", "it went back")
    machine.wait("it is full as before", machine.is_full)


def a_held_topic_makes_no_room(machine):
    """`check` says so."""
    machine.run("topic", "hold", "old", "case-1")
    machine.run("config", "set", "topic", "old", "retention.bytes=1")
    machine.run("topic", "delete", "old", status=1)
    said = machine.run("check", status=1).stdout.decode()
    expect("protected topics keep their records: old" in " ".join(said.split()), said)
    found = machine.old.difference(machine.node)
    expect(found is None and machine.is_full(), found)
    machine.run("config", "unset", "topic", "old", "retention.bytes")
    machine.run("topic", "hold", "old", "case-1", "--release")


def a_deleted_topic_makes_room(machine):
    """The producer that was refused comes to its end, and never knew."""
    machine.orders.finishing = True  # It would fill the room within two seconds.
    machine.run("topic", "delete", "old")
    machine.orders.finish()
    expect(not machine.is_full(), "it says that it is full")
    for begin in (lambda: None, machine.node.start):
        begin()
        found = machine.orders.difference(machine.node)
        expect(found is None, found)
        machine.node.stop()
    machine.node.start()


def take_the_rest(machine):
    greedy = machine.node.data / "greedy"
    with open(greedy, "wb", buffering=0) as file:
        try:
            while True:
                file.write(bytes(1 << 20))
        except OSError:
            pass
    return greedy


def another_program_takes_the_rest(machine):
    """To the last byte: the node goes on with what it has held back."""
    held = machine.node.data / "moldau.reserve"
    machine.wait("space is held back", held.exists)
    machine.run("topic", "create", "late")
    late = Producer(machine.node, "late", 0, **FAST, count_max=LATE_RECORDS_MAX)
    time.sleep(0.5)
    greedy = take_the_rest(machine)
    machine.wait("it is given back", lambda: not held.exists())
    late.finishing = True
    machine.run("topic", "create", "more")
    machine.run("topic", "delete", "more")
    machine.wait("records are refused", machine.is_full)
    greedy.unlink()
    late.finish()
    for producer in late, machine.orders:
        found = producer.difference(machine.node)
        expect(found is None, found)
    machine.node.stop()


def small_appends_outlast_a_kill_without_space(machine):
    node = machine.node
    node.start()
    machine.run("topic", "delete", "orders")
    node.stop()  # That removes its files at once.
    node.start()
    machine.run("topic", "create", "small")
    small = Producer(node, "small", 0, **SMALL)
    waiting = "moldau_deferred_bytes" if machine.defers else "moldau_journaled_bytes_total"
    machine.wait("the journal has records", lambda: metric_sum(node, waiting) > 20_000)
    machine.wait("space is held back", (node.data / "moldau.reserve").exists)
    small.finish()
    node.kill()
    take_the_rest(machine)
    node.start()
    found = small.difference(node)
    expect(found is None, found)
    node.stop()


CHECKS = (producers_fill_it, operators_are_told, a_producer_may_try_again, everything_else_goes_on,
          a_held_topic_makes_no_room, a_deleted_topic_makes_room, another_program_takes_the_rest,
          small_appends_outlast_a_kill_without_space)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("logs", type=pathlib.Path)
    parser.add_argument("--defer", action="store_true")
    options = parser.parse_args()
    end_on_sigterm()
    folder = options.logs.resolve() / ("full_disk_deferred" if options.defer else "full_disk")
    return run_checks(CHECKS, Machine(folder, options.defer), [])


if __name__ == "__main__":
    sys.exit(main())
