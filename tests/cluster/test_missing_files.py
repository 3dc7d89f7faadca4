"""A broker crashes, and returns without the first segment of a replica."""

from tests.lib.harness import Cluster, expect, guards

ROLES = ["controller", "broker", "broker"]
SEGMENT_BYTES = 1 << 20
RECORDS = [letter * (SEGMENT_BYTES * 2 // 3) + "\n" for letter in "abc"]
FIRST_SEGMENT = f"{0:020}.log"
EPOCHS = "leader-epoch-checkpoint"


def expect_other_replica_to_keep_all(folder, sync, *losses):
    """Each loss is a crash, and names the files that it takes."""
    settings = {"moldau.log.sync": sync, "min.insync.replicas": 1}
    with Cluster(folder, ROLES, settings=settings) as cluster:
        damaged, intact = cluster[2], cluster[3]
        cluster.create_topic("a", 1)
        cluster.run("config", "set", "topic", "a", f"segment.bytes={SEGMENT_BYTES}")
        for record in RECORDS:
            cluster.run("produce", "a", text=record)
        intact.stop()
        for lost_files in losses:
            # The journal would bring the segment back. The stop also stores the log's start.
            damaged.stop()
            cluster.start(damaged)
            damaged.kill()
            for name in lost_files:
                (damaged.data / "a-0" / name).unlink()
            cluster.start(damaged)
            cluster.run("consume", "a", "--from", "beginning", "--exit")
        cluster.run("produce", "a", text="d\n")
        cluster.start(intact)
        cluster.wait_for_full_isr("a")
        cluster.run("produce", "a", text="e\n")
        damaged.stop()
        read = cluster.run("consume", "a", "--from", "beginning", "--exit").stdout
        letters = "".join(line[0] for line in read.splitlines())
        expect(letters == "abcde", f"the intact replica has the records {letters}")


@guards("damaged-replica")
def test_the_leader_epochs_are_lost_too(folder):
    expect_other_replica_to_keep_all(folder, "ack", [FIRST_SEGMENT, EPOCHS])


@guards("damaged-replica")
def test_without_synced_writes(folder):
    expect_other_replica_to_keep_all(folder, "os", [FIRST_SEGMENT], [])


@guards("damaged-replica")
def test_without_synced_writes_and_leader_epochs(folder):
    expect_other_replica_to_keep_all(folder, "os", [FIRST_SEGMENT, EPOCHS])


@guards("damaged-replica")
def test_the_leader_epochs_are_lost_later(folder):
    expect_other_replica_to_keep_all(folder, "ack", [FIRST_SEGMENT], [EPOCHS])


@guards("damaged-replica")
def test_a_new_replica_of_a_leader_without_any_record(folder):
    with Cluster(folder, [*ROLES, "broker"], settings={"min.insync.replicas": 1}) as cluster:
        cluster.create_topic("a", 1, "--replication-factor", 2)
        damaged, intact = (cluster[each] for each in cluster.partitions("a")[0]["replicas"])
        cluster.run("produce", "a", text="a\nb\n")
        intact.stop()
        damaged.stop()
        (damaged.data / "a-0" / FIRST_SEGMENT).unlink()
        (damaged.data / "a-0" / f"{2:020}.log").touch()
        cluster.start(damaged)
        cluster.wait("the loss is accepted", lambda: cluster.run(
            "consume", "a", "--from", "beginning", "--exit").stdout == "")
        cluster.run("topic", "alter", "a", "--replication-factor", 3)
        cluster.wait("the new replica joins", lambda: len(cluster.partitions("a")[0]["isr"]) == 2)
        damaged.stop()
        new = cluster.leader("a")
        cluster.start(intact)
        cluster.wait("the intact one joins", lambda: intact.id in cluster.partitions("a")[0]["isr"])
        cluster.run("produce", "a", text="c\n")
        new.stop()
        read = cluster.run("consume", "a", "--from", "beginning", "--exit").stdout
        expect(read == "a\nb\nc\n", f"the intact replica has {read!r}")
