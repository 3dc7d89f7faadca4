#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Writes the directories that test_growth.py starts from, with a binary of commit 85bdf1c.

usage: tests/cluster/stored/make.py MOLDAU SCRATCH_FOLDER

Each holds the topic orders with two partitions of 50 records, and the offsets of the group billing,
which has read them all. Ten more records of partition 0 follow, and then kill -9.
"""

import pathlib
import subprocess
import sys

from tests.lib.node import Node

HERE = pathlib.Path(__file__).resolve().parent

SMALL = ["moldau.journal.bytes=1048576", "moldau.disk.reserve.bytes=1048576",
         "offsets.topic.num.partitions=3", "group.initial.rebalance.delay.ms=0",
         "log.retention.ms=-1", "offsets.retention.minutes=100000000"]


def make(binary, folder, name):
    node = Node(folder / name, "server", SMALL, ["--cores", "1"], binary)
    if name == "static":
        node.overrides.append(f"controller.quorum.voters=1@{node.controller}")
    node.start()

    def run(*arguments, text=""):
        subprocess.run([binary, *arguments, "-b", node.bootstrap], input=text, text=True,
                       check=True, stdout=subprocess.DEVNULL)

    def produce(partition, numbers):
        run("produce", "orders", "-p", str(partition),
            text="".join(f"order {partition}-{number}\n" for number in numbers))

    run("topic", "create", "orders", "--partitions", "2")
    produce(0, range(50))
    produce(1, range(50))
    run("consume", "orders", "--group", "billing", "--from", "beginning", "--count", "100")
    produce(0, range(50, 60))
    node.kill()
    subprocess.run(["tar", "--owner=0", "--group=0", "--sort=name", "-czf",
                    HERE / f"85bdf1c-{name}.tar.gz", "-C", node.data, "."], check=True)


if __name__ == "__main__":
    for quorum in ("standalone", "static"):
        make(sys.argv[1], pathlib.Path(sys.argv[2]), quorum)
