#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""One of three brokers has a small disk, which another program fills. Balancing relieves it.
That broker then gets a second disk, on which the replicas of a dead broker are rebuilt.

usage: unshare --mount [--map-root-user] tests/disks/balanced_disk.py LOG_FOLDER

It mounts a tmpfs for each node, and they go with the name space.
"""

import pathlib
import shutil
import subprocess
import sys

from tests.cluster.balanced import (
    SETTINGS, TOPIC, Counted, set_balance, wait_for_shares, wait_for_state,
)
from tests.lib.harness import PATIENT_QUERY_SECONDS, Cluster, expect

MB = 1 << 20
REPLICA_MB = 16


def relieve(cluster):
    def bulk_on_third():
        return max(sum(3 in each["replicas"] for each in cluster.partitions("bulk", via=node))
                   for node in cluster)

    def only_warns():
        said = cluster.run("cluster", "rebalance", "--json")
        return "disk.percent=80" in said.stderr and '"disk"' not in said.stdout

    cluster.create_topic("bulk", 3)
    cluster.create_topic(TOPIC, 3)
    wait_for_shares(cluster, {1: 2, 2: 2, 3: 2})
    cluster.wait("bulk is spread evenly", lambda: bulk_on_third() == 2)
    for partition in range(3):
        cluster.run("produce", "bulk", "--partition", partition,
                    text=("v" * (MB // 4) + "\n") * 4 * REPLICA_MB)
    cluster.wait_for_equal_replicas("bulk")
    cluster.set_on_all_brokers("broker", "all", "moldau.balance.enable", "false")
    wait_for_state(cluster, "off")
    with Counted(cluster):
        disk = shutil.disk_usage(cluster[3].data)
        excess = REPLICA_MB * MB // 2
        (cluster[3].data / "other").write_bytes(bytes(disk.total * 80 // 100 - disk.used + excess))
        cluster.wait("without balancing, the preview only warns of the disk", only_warns)
        set_balance(cluster, "enable", "true")
        cluster.wait("a replica has left the disk", lambda: bulk_on_third() < 2)
        wait_for_state(cluster, "idle")
    # The replica's files stay for a minute, and must not drive the other one away.
    expect(bulk_on_third() == 1, "more was moved than the disk needed")
    expect(cluster[1].metric('moldau_balance_moves_total{reason="disk"}') > 0, "another reason")
    cluster.wait_for_equal_replicas("bulk")


def mount(folder, size):
    folder.mkdir(exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", folder], check=True)


def rebuild_on_an_added_disk(cluster):
    third = cluster[3]
    disk = shutil.disk_usage(third.data)
    # Within five points of the limit, and too full for a replica of bulk.
    with open(third.data / "other", "r+b") as other:
        other.truncate(0)
        other.write(bytes(disk.total * 77 // 100 - shutil.disk_usage(third.data).used))
    third.stop()
    added = third.data.with_name("added")
    mount(added, "256m")
    third.settings["log.dirs"] = f"{third.data},{added}"
    third.format("--ignore-formatted")
    cluster.start(third)
    cluster.create_topic("small", 12)
    cluster.wait_for_full_isr("bulk", TOPIC)
    cluster[2].kill()
    set_balance(cluster, "down.ms", 1000)
    cluster.wait("the dead broker has no replica", lambda: all(
        set(each["isr"]) == set(each["replicas"]) == {1, 3}
        for topic in ("bulk", "small", TOPIC) for each in cluster.partitions(topic)))
    expect(list(added.glob("bulk-*")), "the added disk is not used")


def main():
    folder = pathlib.Path(sys.argv[1]).resolve() / "balanced_disk"
    shutil.rmtree(folder, ignore_errors=True)
    settings = {**SETTINGS, "default.replication.factor": 2, "min.insync.replicas": 1}
    del settings["moldau.balance.disk.percent"]
    with Cluster(folder, ["broker,controller", "broker", "broker"], settings,
                 start=False) as cluster:
        cluster.query_seconds = PATIENT_QUERY_SECONDS
        for node, size in zip(cluster, ("256m", "256m", "96m"), strict=True):
            mount(node.data, size)
        cluster.format()
        cluster.start()
        relieve(cluster)
        rebuild_on_an_added_disk(cluster)
    print("2 passed, 0 failed, 0 skipped")


if __name__ == "__main__":
    main()
