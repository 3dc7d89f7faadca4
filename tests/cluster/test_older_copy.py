"""Real clients at a leader whose data disk is an older copy, while other replicas are down."""

import shutil
import subprocess
import time

from tests.lib.harness import Cluster, expect, guards, kafka_tool

FIRST, SECOND = "a\nb\n", "c\nd\n"
WAIT_FOR_LOGS_SECONDS = 3


def records_in(output):
    """Without the warnings that the console consumer prints among them."""
    return "".join(line for line in output.read_text().splitlines(True) if len(line) == len("a\n"))


def copy_disk(cluster, folder, leader, end):
    marks = leader.data / "replication-offset-checkpoint"
    cluster.wait("the commit is stored",
                 lambda: marks.exists() and f"orders 0 {end}" in marks.read_text())
    shutil.rmtree(folder / "copy", ignore_errors=True)
    leader.pause()
    subprocess.run(["cp", "-a", leader.data, folder / "copy"], check=True)
    leader.resume()
    cluster.wait_for_full_isr("orders")


def begin(cluster, folder):
    """Returns the leader, which has a copy with FIRST, and its followers. All have SECOND too."""
    for node in cluster:
        node.settings["metadata.log.dir"] = node.data.parent / "metadata"
    cluster.format()
    cluster.start()
    cluster.create_topic("orders", 1)
    cluster.run("produce", "orders", text=FIRST)
    leader = cluster.leader("orders")
    copy_disk(cluster, folder, leader, end=2)
    cluster.run("produce", "orders", text=SECOND)
    return leader, [node for node in cluster if node.id not in (1, leader.id)]


def return_on_copy(cluster, folder, leader, followers):
    for follower in followers:
        follower.kill()
    leader.kill()
    # A snapshot keeps the inodes, and new ones would show the restore.
    for path in leader.data.rglob("*"):
        if path.is_file() and not (folder / "copy" / path.relative_to(leader.data)).exists():
            path.unlink()
    shutil.copytree(folder / "copy", leader.data, dirs_exist_ok=True)
    cluster.start(leader)
    expect(cluster.leader("orders") is leader, "the copy does not lead")


@guards("older-copy")
def test_the_java_consumer_does_not_go_back(folder):
    with Cluster(folder, ["controller", "broker", "broker"], start=False) as cluster:
        leader, followers = begin(cluster, folder)
        read = folder / "read"
        command = [kafka_tool("console-consumer"), "--bootstrap-server", cluster.bootstrap,
                   "--topic", "orders", "--partition", "0", "--offset", "earliest"]
        with read.open("w") as out, (folder / "consumer.log").open("w") as log:
            consumer = subprocess.Popen(command, stdout=out, stderr=log)
        try:
            cluster.wait("the consumer has read", lambda: records_in(read) == FIRST + SECOND)
            return_on_copy(cluster, folder, leader, followers)
            time.sleep(3 * WAIT_FOR_LOGS_SECONDS)
            served = cluster.run("consume", "orders", "--from", "beginning", "--exit").stdout
            expect(served == FIRST, f"the lone leader serves {served!r}")
            cluster.start(*followers)
            cluster.wait_for_full_isr("orders")
            cluster.run("produce", "orders", text="e\n")
            cluster.wait("the consumer reads on", lambda: records_in(read).endswith("e\n"))
        finally:
            consumer.kill()
            consumer.wait()
        expect(records_in(read) == FIRST + SECOND + "e\n", f"it has read {records_in(read)!r}")


@guards("older-copy")
def test_it_takes_acks_one_and_loses_no_committed_record(folder):
    with Cluster(folder, ["controller", "broker", "broker"], start=False) as cluster:
        leader, followers = begin(cluster, folder)
        return_on_copy(cluster, folder, leader, followers)
        cluster.run("produce", "orders", "--acks", "1", text="x\ny\nz\n")
        leader.stop()
        cluster.start(leader)
        cluster.start(*followers)
        cluster.wait_for_full_isr("orders")
        served = cluster.run("consume", "orders", "--from", "beginning", "--exit").stdout
        expect(served == FIRST + SECOND, f"the topic has {served!r}")


@guards("older-copy")
def test_deleted_records_stay_deleted(folder):
    with Cluster(folder, ["controller", "broker", "broker"], start=False) as cluster:
        leader, followers = begin(cluster, folder)
        cluster.run("topic", "trim", "orders", "--partition", 0, "--before", 4, "--execute")
        return_on_copy(cluster, folder, leader, followers)
        cluster.start(*followers)
        cluster.wait_for_full_isr("orders")
        cluster.run("produce", "orders", text="e\n")
        served = cluster.run("consume", "orders", "--from", "beginning", "--exit").stdout
        expect(served == "e\n", f"the topic has {served!r}")


@guards("older-copy", "set-aside")
def test_what_only_one_follower_calls_deleted_is_set_aside(folder):
    with Cluster(folder, ["controller", "broker", "broker"], start=False) as cluster:
        leader, followers = begin(cluster, folder)
        copy_disk(cluster, folder, leader, end=4)
        cluster.run("topic", "trim", "orders", "--partition", 0, "--before", 2, "--execute")
        return_on_copy(cluster, folder, leader, followers)
        cluster.start(*followers)
        cluster.wait("the records are deleted again", lambda: cluster.run(
            "consume", "orders", "--from", "beginning", "--exit").stdout == SECOND)
        kept = [file.name.split(".")[1] for file in leader.data.glob("*.dropped")]
        expect(kept == ["0-1"], f"the leader has set aside {kept}")


@guards("older-copy", "deletion")
def test_a_deletion_that_the_store_has_missed_is_repeated(folder):
    settings = {"remote.log.storage.system.enable": "true",
                "moldau.tier.url": f"file://{folder}/store"}
    with Cluster(folder, ["controller", *["broker"] * 3], settings=settings,
                 start=False) as cluster:
        leader, followers = begin(cluster, folder)
        cluster.run("config", "set", "topic", "orders", "remote.storage.enable=true")
        cluster.run("tier", "sync")
        (folder / "store").rename(folder / "store-away")
        copy_disk(cluster, folder, leader, end=4)
        cluster.run("topic", "trim", "orders", "--partition", 0, "--before", 2, "--execute")
        return_on_copy(cluster, folder, leader, followers)
        cluster.start(*followers)
        cluster.wait_for_full_isr("orders")
        cluster.wait("the records are deleted again", lambda: cluster.run(
            "consume", "orders", "--from", "beginning", "--exit").stdout == SECOND)
