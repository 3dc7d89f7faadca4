"""An erased value leaves an idle partition, and does not return with an earlier copy of a disk."""

import contextlib
import shutil

from tests.lib.harness import Cluster, expect, guards

SETTINGS = {"log.cleaner.backoff.ms": 100, "log.segment.delete.delay.ms": 0,
            "log.cleanup.policy": "compact", "log.cleaner.max.compaction.lag.ms": 1000}


def lacks(node, value):
    with contextlib.suppress(FileNotFoundError):
        files = list((node.data / "people-0").glob("*.log*"))
        return files and not any(value.encode() in path.read_bytes() for path in files)
    return False


def put(cluster, *records):
    cluster.run("produce", "people", "-K", ":", text="".join(f"{each}\n" for each in records))


def wait_until_gone(cluster, value):
    cluster.wait(f"no replica has {value}", lambda: all(lacks(node, value) for node in cluster))


@guards("deletion")
def test_each_replica_compacts_without_another_write(folder):
    with Cluster(folder, settings=SETTINGS | {"log.cleaner.backoff.ms": 3_600_000}) as cluster:
        cluster.create_topic("people", 1)
        put(cluster, "ann:before-restart", "ann:after-restart")
        for node in cluster:
            expect(not lacks(node, "before-restart"), f"node {node.id} never had the value")
            node.settings.update(SETTINGS)
            node.stop()
            cluster.start(node)
        wait_until_gone(cluster, "before-restart")
        put(cluster, "ann:erased")
        wait_until_gone(cluster, "after-restart")


@guards("deletion")
def test_a_node_moves_by_two_passes_that_delete_nothing(folder):
    with Cluster(folder, 1, SETTINGS) as cluster:
        node, copy = cluster[1], folder / "copy"
        cluster.create_topic("people", 1)
        put(cluster, "ann:first", "ann:a")
        wait_until_gone(cluster, "first")
        cluster.run("config", "set", "topic", "people", "max.compaction.lag.ms=1h")
        put(cluster, "bob:second")
        node.pause()
        shutil.copytree(node.data, copy)
        node.resume()
        put(cluster, "bob:b", "cem:third", "cem:c")
        cluster.run("config", "unset", "topic", "people", "max.compaction.lag.ms")
        wait_until_gone(cluster, "third")
        node.stop()
        shutil.copytree(node.data, copy, dirs_exist_ok=True)
        shutil.rmtree(node.data)
        copy.rename(node.data)
        expect(not lacks(node, "second"), "the copy has no stale segment")
        cluster.run("log", "repair", node.data)
        cluster.start()
        read = cluster.run("consume", "people", "--from", "beginning", "--exit").stdout
        expect(read.split() == ["a", "b", "c"], read)
        expect(lacks(node, "second"), "the stale segment is still there")
