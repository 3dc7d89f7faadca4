"""A broker returns on a wiped disk, or on a snapshot that was taken while it ran."""

import shutil

from tests.cluster.test_eligibility import restore, wipe
from tests.lib.gaps import read_for_a_moment, wait_at_gap
from tests.lib.harness import WAIT_SECONDS_MAX, Cluster, expect, guards

ROLES = ["controller", "broker", "broker"]


def expect_both_records(cluster):
    cluster.wait_for_full_isr("a")
    read = cluster.run("consume", "a", "--from", "beginning", "--exit").stdout
    expect(read == "first\nsecond\n", f"the topic holds {read!r}")


@guards("restored-disk")
def test_a_wiped_last_leader_waits_for_the_operator(folder):
    with Cluster(folder, ROLES, settings={"min.insync.replicas": 1}) as cluster:
        last, other = cluster[2], cluster[3]
        cluster.create_topic("a", 1)
        cluster.run("produce", "a", text="first\nsecond\n")
        other.stop()
        last.stop()
        shutil.copy(last.data / "meta.properties", folder)
        wipe(last.data, folder)
        cluster.start(last)
        expect(cluster.partitions("a")[0]["leader"] < 0, "the wiped broker leads")
        cluster.start(other)
        cluster.run("config", "set", "topic", "a", "unclean.leader.election.enable=true")
        expect_both_records(cluster)


@guards("restored-disk")
def test_a_wiped_data_disk_without_synced_writes_does_not_lead(folder):
    settings = {"moldau.log.sync": "os", "min.insync.replicas": 1}
    with Cluster(folder, ROLES, settings=settings, start=False) as cluster:
        last, other = cluster[2], cluster[3]
        last.settings |= {"log.dirs": last.data / "data", "metadata.log.dir": last.data / "meta"}
        cluster.format()
        cluster.start()
        cluster.create_topic("a", 1)
        cluster.run("produce", "a", text="first\nsecond\n")
        other.stop()
        last.stop()
        shutil.copy(last.data / "data/meta.properties", folder)
        wipe(last.data / "data", folder)
        cluster.start(last)
        expect(cluster.partitions("a")[0]["leader"] < 0, "the wiped broker leads")
        cluster.start(other)
        cluster.run("cluster", "elect", "--execute")
        expect_both_records(cluster)


def test_a_clean_stop_counts_with_the_metadata_log_on_its_own_disk(folder):
    with Cluster(folder, ROLES, settings={"moldau.log.sync": "os"}, start=False) as cluster:
        last, other = cluster[2], cluster[3]
        last.settings |= {"log.dirs": last.data / "data", "metadata.log.dir": last.data / "meta"}
        cluster.format()
        cluster.start()
        cluster.create_topic("a", 1)
        other.stop()
        last.stop()
        cluster.start(last)
        expect(cluster.partitions("a")[0]["leader"] == last.id, "the broker is not eligible")


@guards("crash")
def test_an_early_crash_without_synced_writes_is_no_wipe(folder):
    with Cluster(folder, ROLES, settings={"moldau.log.sync": "os"}) as cluster:
        cluster.create_topic("a", 2)
        for node in (cluster[1], cluster[2], cluster[3]):
            node.kill()
        cluster.start()
        cluster.wait_for_full_isr("a")


@guards("restored-disk")
def test_the_signs_of_a_wipe_expire_with_a_clean_stop(folder):
    """An older release that runs in between leaves moldau.unregistered in place."""
    with Cluster(folder, ROLES, settings={"min.insync.replicas": 1}, start=False) as cluster:
        last, other = cluster[2], cluster[3]
        signs = last.data / "moldau.unregistered"
        cluster.format()
        last.launch()
        cluster.wait("the start has noted its empty disk", signs.exists)
        content = signs.read_bytes()
        last.kill()
        cluster.start()
        cluster.create_topic("a", 1)
        cluster.run("produce", "a", text="first\nsecond\n")
        other.stop()
        last.stop()
        signs.write_bytes(content)
        cluster.start()
        expect_both_records(cluster)


def metadata_end(cluster):
    return cluster.query("quorum")["high_watermark"]


@guards("restored-disk")
def test_a_snapshot_is_noticed_by_a_restarted_controller(folder):
    settings = {"broker.heartbeat.interval.ms": 200, "min.insync.replicas": 2}
    with Cluster(folder, ROLES, settings=settings) as cluster:
        last, other = cluster[2], cluster[3]
        cluster.create_topic("a", 1)
        cluster.run("produce", "a", text="first\n")
        last.pause()
        shutil.copytree(last.data, folder / "backup")
        last.resume()
        cluster.wait_for_full_isr("a")
        cluster.run("produce", "a", text="second\n")
        end = metadata_end(cluster)
        cluster.wait("the disks' progress is in the log", lambda: metadata_end(cluster) > end + 8)
        other.stop()
        last.kill()
        cluster[1].kill()
        restore(last.data, folder / "backup")
        shutil.rmtree(folder / "backup")
        cluster.start(cluster[1], last)
        cluster.start(other)
        expect_both_records(cluster)


@guards("restored-disk")
def test_a_whole_cluster_from_backups_of_different_moments(folder):
    with Cluster(folder, settings={"broker.heartbeat.interval.ms": 200}) as cluster:
        cluster.create_topic("a", 1)
        for node, records in zip(cluster, ("first\n", "", "second\n"), strict=True):
            cluster.run("produce", "a", text=records)
            end = metadata_end(cluster) + 8
            cluster.wait("the progress is in the log", lambda end=end: metadata_end(cluster) > end)
            node.stop()
            shutil.copytree(node.data, folder / "backup" / str(node.id))
            cluster.start(node)
            cluster.wait_for_full_isr("a")
        for node in cluster:
            node.kill()
            restore(node.data, folder / "backup" / str(node.id))
            (node.data / "__cluster_metadata-0" / "moldau.restored").touch()
        shutil.rmtree(folder / "backup")
        cluster.start()
        cluster.run("cluster", "elect", "--execute")
        expect_both_records(cluster)


@guards("restored-disk")
def test_the_longest_log_is_elected_and_not_the_one_that_kept_its_disk(folder):
    settings = {"min.insync.replicas": 1, "broker.heartbeat.interval.ms": 200}
    with Cluster(folder, ROLES, settings=settings) as cluster:
        restored, behind = cluster[2], cluster[3]
        cluster.create_topic("a", 1)
        cluster.run("produce", "a", text="first\n")
        behind.stop()
        cluster.run("produce", "a", text="second\n")
        restored.stop()
        shutil.copytree(restored.data, folder / "backup")
        cluster.start(restored)
        end = metadata_end(cluster) + 4
        cluster.wait("heartbeats have told of the newer disk", lambda: metadata_end(cluster) > end)
        restored.stop()
        cluster.start(behind)
        said = cluster.run("cluster", "elect", "--execute", status=1).stderr
        expect("--without 2" in said, f"the broker that is down was not named: {said}")
        plan = cluster.query("cluster", "elect", "--topic", "a", "--without", 2)["partitions"]
        expect([each["leader"] for each in plan] == [3], f"the plan without broker 2 is {plan}")
        reasons = {each["broker"]: each["reason"] for each in plan[0]["reasons"]}
        expect(reasons[2].startswith("is eligible, but") and "in sync" in reasons[3], reasons)

        restore(restored.data, folder / "backup")
        shutil.rmtree(folder / "backup")
        cluster.start(restored)
        expect(cluster.partitions("a")[0]["leader"] < 0, "a plan or a backup has elected a leader")
        done = cluster.query("cluster", "elect", "--execute")["partitions"]
        expect([log["end_offset"] for log in done[0]["logs"]] == [2, 1], f"the logs are {done}")
        expect_both_records(cluster)


@guards("restored-disk")
def test_an_empty_last_leader_that_starts_last_does_not_win_over_a_backup(folder):
    settings = {"min.insync.replicas": 1, "broker.heartbeat.interval.ms": 200}
    with Cluster(folder, ROLES, settings=settings) as cluster:
        restored, emptied = cluster[2], cluster[3]
        cluster.create_topic("a", 1)
        cluster.run("produce", "a", text="first\nsecond\n")
        cluster.run("consume", "a", "--group", "g", "--from", "beginning", "--exit")
        restored.stop()
        shutil.copytree(restored.data, folder / "backup")
        cluster.start(restored)
        end = metadata_end(cluster) + 4
        cluster.wait("heartbeats have told of the newer disk", lambda: metadata_end(cluster) > end)
        restored.stop()
        emptied.stop()
        restore(restored.data, folder / "backup")
        shutil.rmtree(folder / "backup")
        shutil.copy(emptied.data / "meta.properties", folder)
        wipe(emptied.data, folder)
        cluster.start(restored)
        cluster.start(emptied)
        expect(cluster.partitions("a")[0]["leader"] < 0, "the order of the starts has decided")
        plan = cluster.run("cluster", "elect", "--topic", "a").stdout
        expect(plan.count("is on an empty, restored or failed disk") == 2, plan)
        cluster.run("cluster", "elect", "--execute")
        expect_both_records(cluster)
        again = cluster.run("consume", "a", "--group", "g", "--from", "beginning", "--exit").stdout
        expect(again == "", f"the group has lost its offset, and reads {again!r}")


@guards("damaged-replica", short=True)
def test_a_damaged_log_counts_up_to_its_damage_in_an_election(folder):
    with Cluster(folder, ROLES, settings={"min.insync.replicas": 2}) as cluster:
        cluster.create_topic("a", 1)
        for value in ("first", "second", "third", "fourth"):
            cluster.run("produce", "a", text=value + "\n")
        damaged = cluster.leader("a")
        gone = cluster[2 if damaged.id == 3 else 3]
        gone.stop()
        damaged.stop()
        segment = damaged.data / "a-0" / f"{0:020}.log"
        segment.write_bytes(segment.read_bytes().replace(b"third", b"THIRD"))
        cluster.start(damaged)

        def ends():
            # A replica finds its damage when it is read. Without a leader the reader waits.
            read_for_a_moment(cluster, damaged, "a")
            plan = cluster.query("cluster", "elect", "--without", gone.id)["partitions"]
            return {log["broker"]: log["end_offset"] for each in plan for log in each["logs"]}

        cluster.wait("the log counts up to its damage", lambda: ends() == {damaged.id: 2})
        cluster.run("cluster", "elect", "--without", gone.id, "--execute")
        cluster.wait("the damaged replica leads", lambda: cluster.leader("a") is damaged)
        wait_at_gap(cluster, damaged, "a", ["first", "second"])
        cluster.run("topic", "alter", "a", "--replication-factor", 1)
        read = cluster.run("consume", "a", "--from", "beginning", "--exit").stdout
        expect(read == "first\nsecond\nfourth\n", f"the topic holds {read!r}")


@guards("restored-controllers", short=True)
def test_controllers_from_a_backup_give_no_producer_id_or_epoch_again(folder):
    """The brokers give up their metadata together with their high watermarks."""
    with Cluster(folder, ROLES, settings={"min.insync.replicas": 1}) as cluster:
        controller, brokers = cluster[1], (cluster[2], cluster[3])
        cluster.create_topic("a", 1)
        controller.pause()
        shutil.copytree(controller.data, folder / "backup")
        controller.resume()
        values = [f"before-{number}" for number in range(4)]
        for value in values:
            leader = cluster.leader("a")
            leader.stop()
            cluster.start(leader)
            cluster.wait_for_full_isr("a")
            cluster.run("produce", "a", text=value + "\n")
        for node in (*brokers, controller):
            node.stop()
        restore(controller.data, folder / "backup")
        shutil.rmtree(folder / "backup")
        for node in brokers:
            shutil.rmtree(node.data / "__cluster_metadata-0")
            (node.data / "replication-offset-checkpoint").unlink()
        cluster.start()
        cluster.wait_for_full_isr("a")
        for number in range(4):
            values.append(f"after-{number}")
            cluster.run("produce", "a", text=values[-1] + "\n", via=brokers[number % 2])
        read = cluster.run("consume", "a", "--from", "beginning", "--exit").stdout.split()
        expect(read == values, f"the topic holds {read}")
        cluster.wait_for_equal_replicas("a")


@guards("given-up-metadata")
def test_the_leader_of_a_backup_gives_way_to_later_commits(folder):
    settings = {"min.insync.replicas": 2, "broker.heartbeat.interval.ms": 200}
    with Cluster(folder, [*ROLES, "broker"], settings=settings) as cluster:
        controller, *brokers = cluster
        cluster.create_topic("a", 1)
        cluster.run("produce", "a", text="first\n")
        stale = cluster.leader("a")
        others = [node for node in brokers if node is not stale]
        controller.stop()
        shutil.copytree(controller.data, folder / "backup")
        for node in others:
            node.kill()
        cluster.run("produce", "a", "--acks", 1, text="never committed\n", via=stale)
        stale.kill()
        cluster.start(controller, *others)
        cluster.wait("another leader", lambda: cluster.leader("a") in others)
        cluster.run("produce", "a", text="second\n")
        for node in (*others, controller):
            node.stop()
        restore(controller.data, folder / "backup")
        shutil.rmtree(folder / "backup")
        for node in brokers:
            shutil.rmtree(node.data / "__cluster_metadata-0")
            node.format("--new-metadata-log")
        # Each leaves the backup's ISR as it registers, so the last one is elected.
        cluster.start(controller, *others)
        cluster.start(stale)
        expect_both_records(cluster)


@guards("lost-quorum")
def test_a_running_broker_ends_beside_a_backup_with_fewer_voters(folder):
    with Cluster(folder, ["controller", "broker"], dynamic=True) as cluster:
        first, broker = cluster
        first.pause()
        shutil.copytree(first.data, folder / "backup")
        first.resume()
        added = [cluster.add_node("controller") for _ in range(2)]
        for node in added:
            node.settings["controller.quorum.auto.join.enable"] = "true"
            node.format("--no-initial-controllers")
        cluster.start(*added)
        cluster.wait("three voters", lambda: "3 voters" in cluster.run("quorum").stdout)
        cluster.create_topic("newer", 1)
        # The broker shall first hear from the restored voter when that has committed records.
        broker.pause()
        for node in (*added, first):
            node.kill()
        restore(first.data, folder / "backup")
        shutil.rmtree(folder / "backup")
        cluster.start(first)
        broker.resume()
        status = broker.process.wait(WAIT_SECONDS_MAX)
        broker.process = None
        expect(status == 1 and "keeps its committed metadata" in broker.log.read_text(),
               f"the broker ended with status {status}, and for another reason")
