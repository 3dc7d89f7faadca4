"""The last leader returns with less than it had, while the other eligible replica is down."""

import shutil

from tests.lib.harness import Cluster, expect, guards


def expect_no_loss(folder, harm, disk=0, end="kill", dies_once=False):
    """harm(directory, backup) changes the leader's directory that holds the partition."""
    with Cluster(folder, ["controller", "broker", "broker"], start=False) as cluster:
        for node in (cluster[2], cluster[3]):
            node.settings["log.dirs"] = f"{node.data}/0,{node.data}/1"
            node.settings["replica.high.watermark.checkpoint.interval.ms"] = 3_600_000
        cluster.format()
        cluster.start()
        topics = ("a", "b")
        for topic in topics:
            cluster.create_topic(topic, 1)
            cluster.run("produce", topic, text="first\n")
        last, other = cluster[2], cluster[3]
        directory, backup = last.data / str(disk), folder / "backup"
        last.stop()
        shutil.copytree(directory, backup)
        cluster.start(last)
        cluster.wait_for_full_isr(*topics)
        for topic in topics:
            cluster.run("produce", topic, text="second\n")
        other.stop()
        getattr(last, end)()
        harm(directory, backup)
        if dies_once:
            cluster[1].stop()
            last.launch()
            cluster.wait("the start has removed the marker of the clean stop",
                         lambda: not (directory / ".kafka_cleanshutdown").exists())
            last.kill()
            cluster.start(cluster[1])
        cluster.start(last)
        cluster.start(other)
        cluster.wait_for_full_isr(*topics)
        for topic in topics:
            read = cluster.run("consume", topic, "--from", "beginning", "--exit").stdout
            expect(read == "first\nsecond\n", f"{topic} holds {read!r}")
        shutil.rmtree(backup)


def partition_in(directory):
    return next(directory.glob("[ab]-0"))


def lose_journal(directory, backup):
    """After a loss of power, only the journal had the last record."""
    (directory / "moldau.journal").unlink()
    partition = partition_in(directory)
    shutil.rmtree(partition)
    shutil.copytree(backup / partition.name, partition)


def wipe(directory, backup):
    shutil.rmtree(directory)
    directory.mkdir()
    shutil.copy(backup / "meta.properties", directory)


def wipe_with_a_star(directory, backup):
    marker = (directory / ".kafka_cleanshutdown").read_bytes()
    wipe(directory, backup)
    (directory / ".kafka_cleanshutdown").write_bytes(marker)


def restore(directory, backup):
    shutil.rmtree(directory)
    shutil.copytree(backup, directory)


@guards("restored-disk")
def test_a_crash_without_the_journal(folder):
    expect_no_loss(folder, lose_journal)


@guards("restored-disk")
def test_one_wiped_disk_that_keeps_its_id(folder):
    expect_no_loss(folder, wipe, disk=1, end="stop")


@guards("restored-disk")
def test_a_wipe_that_leaves_the_marker_of_the_clean_stop(folder):
    expect_no_loss(folder, wipe_with_a_star, disk=1, end="stop")


@guards("restored-disk")
def test_such_a_wipe_of_the_disk_that_had_the_metadata_log(folder):
    expect_no_loss(folder, wipe_with_a_star, end="stop")


@guards("restored-disk")
def test_a_wiped_disk_that_had_the_metadata_log(folder):
    expect_no_loss(folder, wipe)


@guards("restored-disk", short=True)
def test_one_disk_from_a_backup(folder):
    expect_no_loss(folder, restore, disk=1, end="stop")


@guards("restored-disk")
def test_a_backup_whose_first_start_dies_before_it_registers(folder):
    expect_no_loss(folder, restore, disk=1, end="stop", dies_once=True)


@guards("restored-disk")
def test_one_disk_from_a_backup_after_a_crash(folder):
    expect_no_loss(folder, restore, disk=1)


@guards("restored-disk")
def test_the_disk_of_the_metadata_log_from_a_backup(folder):
    expect_no_loss(folder, restore, end="stop")


@guards("restored-disk")
def test_a_removed_partition(folder):
    expect_no_loss(folder, lambda directory, _: shutil.rmtree(partition_in(directory)))
