"""Voters that come back with another disk, and the steps of docs/operating/recovery.md."""

import shutil
import subprocess

from tests.cluster.test_quorum import has_logged, topics
from tests.lib.harness import Cluster, expect, guards


def expect_end(node, text):
    status = node.process.wait(timeout=60)
    node.process = None
    expect(status == 1 and has_logged(node, text), f"node {node.id}, {status}: {node.tail()}")


def fill_and_kill(cluster):
    cluster.create_topic("orders", 1)
    cluster.run("produce", "orders", text="kept\n")
    for node in cluster:
        node.pause()
    for node in cluster:
        node.kill()


def expect_record(cluster):
    cluster.wait_for_full_isr("orders")
    read = cluster.run("consume", "orders", "--from", "beginning", "--exit").stdout
    expect(read.startswith("kept\n"), f"orders holds {read!r}")


@guards("standalone-voter", short=True)
def test_the_majority_serves_beside_a_voter_that_founded_a_quorum(folder):
    with Cluster(folder, dynamic=True,
                 settings={"controller.quorum.auto.join.enable": "true"}) as cluster:
        founder = cluster.active_controller()
        others = [node for node in cluster if node is not founder]
        fill_and_kill(cluster)
        founder.erase()
        founder.format("--standalone")
        for _ in range(2):  # Each start raises its epoch.
            cluster.start(founder)
            founder.kill()
        cluster.start(founder)
        for node in others:
            node.launch()
        expect_end(founder, "second quorum")
        cluster.wait("the others are ready", lambda: all(node.is_ready() for node in others))
        cluster.run("produce", "orders", text="later\n")
        founder.erase()
        founder.format("--no-initial-controllers")
        cluster.start(founder)
        expect_record(cluster)


def rebuild_from_the_last_voter(folder, dynamic):
    with Cluster(folder, ["controller"] * 3 + ["broker"], dynamic=dynamic) as cluster:
        initial = ",".join(f"{node.id}@{node.controller}:{node.id:X>21}A"
                           for node in cluster.voters)

        def empty_two():
            for node in (cluster[1], cluster[2]):
                node.erase()
                node.format(*(("--initial-controllers", initial) if dynamic else ()))

        fill_and_kill(cluster)
        empty_two()
        cluster.start(cluster[1], cluster[2])
        for node in (cluster[3], cluster[4]):
            node.launch()
            expect_end(node, "keeps its committed metadata")
        cluster[1].kill()
        cluster[2].kill()
        empty_two()
        cluster[3].log.write_text("")
        cluster[3].launch()
        cluster.wait("the intact voter runs", lambda: has_logged(cluster[3], "in epoch"))
        cluster.start(cluster[1], cluster[2])
        cluster.start()
        expect_record(cluster)


@guards("lost-quorum", short=True)
def test_a_static_quorum_is_rebuilt_from_its_last_voter(folder):
    rebuild_from_the_last_voter(folder, dynamic=False)


@guards("lost-quorum")
def test_a_dynamic_quorum_is_rebuilt_from_its_last_voter(folder):
    rebuild_from_the_last_voter(folder, dynamic=True)


@guards("restored-voter")
def test_a_restored_voter_counts_in_a_bare_majority_only_by_the_logged_command(folder):
    with Cluster(folder, ["controller"] * 3 + ["broker"], dynamic=True) as cluster:
        witness, restored = cluster[2], cluster[3]
        restored.stop()
        shutil.copytree(restored.data, folder / "backup")
        cluster.start(restored)
        fill_and_kill(cluster)
        restored.erase()
        shutil.move(folder / "backup", restored.data)
        trail = witness.settings["moldau.audit.file"] = folder / "trail.jsonl"
        for node in (witness, restored):
            node.launch()
        command = ["storage", "accept-loss", "--data-dir", str(witness.data)]
        cluster.wait("the log names the command", lambda: has_logged(witness, " ".join(command)))
        subprocess.run([cluster.binary, *command], check=True, capture_output=True)
        cluster.wait("the audit trail has it", lambda: "accept-loss gave up" in trail.read_text())
        cluster.start(cluster[4])
        expect_record(cluster)


@guards("lost-quorum")
def test_a_broker_follows_a_restored_controller_only_when_told(folder):
    with Cluster(folder, ["controller", "broker"]) as cluster:
        controller, broker = cluster
        cluster.create_topic("orders", 1)
        cluster.run("produce", "orders", text="kept\n")
        controller.pause()
        shutil.copytree(controller.data, folder / "backup")
        controller.resume()
        cluster.create_topic("newer", 1)
        broker.stop()
        controller.kill()
        controller.erase()
        shutil.move(folder / "backup", controller.data)
        cluster.start(controller)
        broker.launch()
        expect_end(broker, "without the committed metadata at offsets")
        for name in ("__cluster_metadata-0", "replication-offset-checkpoint"):
            shutil.move(broker.data / name, folder / name)
        cluster.start(broker)
        expect_record(cluster)
        expect("newer" not in topics(cluster, broker), "the backup cannot have this topic")


def times_set_aside(partition, *nodes):
    """By their logs, because a node soon removes a file whose records another replica has."""
    return sum(node.log.read_text(errors="replace").count(f"/{partition} drops the offsets")
               for node in nodes)


def dump_of(cluster, files):
    return "".join(cluster.run("log", "dump", file, "--records").stdout for file in files)


@guards("lost-quorum")
def test_what_a_broker_takes_beside_a_restored_controller_is_kept_or_named(folder):
    settings = {"min.insync.replicas": 1, "broker.session.timeout.ms": 4000}
    with Cluster(folder, ["controller", "broker", "broker"], settings=settings) as cluster:
        controller, newer, older = cluster
        for topic in ("orders", "waiting"):
            cluster.create_topic(topic, 1)
            cluster.run("produce", topic, text="kept\n")
        older.stop()
        controller.pause()
        shutil.copytree(controller.data, folder / "backup")
        controller.resume()
        # This takes two leader epochs, as does the election of the other broker below.
        newer.stop()
        cluster.start(newer)
        cluster.create_topic("unknown", 1, "--replication-factor", 1)
        cluster.run("produce", "orders", text="since the backup\n")
        controller.kill()
        for topic in ("orders", "waiting", "unknown"):
            cluster.run("produce", topic, text="meanwhile\n")
        controller.erase()
        shutil.move(folder / "backup", controller.data)
        controller.launch()
        expect_end(newer, "committed metadata")
        cluster.start(older)
        cluster.wait("the fencing", lambda: newer.id not in cluster.brokers())
        cluster.run("cluster", "elect", "--topic", "orders", "--without", newer.id, "--execute")
        # Both logs now end at the same epoch and offset.
        cluster.run("produce", "orders", text="a\nb\n")

        shutil.move(newer.data / "__cluster_metadata-0", folder / "given-up")
        newer.format("--new-metadata-log")
        cluster.start(newer)
        cluster.wait_for_full_isr("orders", "waiting")
        dropped = dump_of(cluster, newer.data.glob("orders-0.*.dropped"))
        expect("since the backup" in dropped and "meanwhile" in dropped, f"set aside: {dropped!r}")
        cluster.wait_for_equal_replicas("orders")
        expect("meanwhile" in dump_of(cluster, newer.data.glob("unknown-0*-stray/*.log")),
               "the topic that the backup lacks is not set aside")
        read = cluster.run("consume", "waiting", "--from", "beginning", "--exit").stdout
        expect(read == "kept\nmeanwhile\n", f"waiting holds {read!r}")
        expect(times_set_aside("orders-0", newer), "the log does not tell what was set aside")
        expect(not list(older.data.glob("waiting-0.*")) and not times_set_aside("waiting-0", older),
               "equal records were set aside")
        for name in ("orders-0.", "unknown-0."):
            cluster.wait(f"`moldau check` names {name}",
                         lambda name=name: name in cluster.run("check", status=None).stdout)


@guards("lost-quorum")
def test_an_epoch_that_the_leader_has_compacted_away_is_set_aside_at_a_leap(folder):
    settings = {"min.insync.replicas": 1, "log.cleaner.backoff.ms": 100}
    with Cluster(folder, ["controller", "broker", "broker"], settings=settings) as cluster:
        _, leader, away = cluster
        cluster.create_topic("table", 1, "--config", "cleanup.policy=compact", "--config",
                             "segment.ms=100", "--config", "min.cleanable.dirty.ratio=0")
        cluster.run("produce", "table", "-K", ":", text="key:doubtful\n")
        away.stop()

        def is_compacted():
            cluster.run("produce", "table", "-K", ":", text="key:later\n")
            read = cluster.run("consume", "table", "--from", "beginning", "--exit").stdout
            return "doubtful" not in read

        cluster.wait("the compaction", is_compacted)
        shutil.move(away.data / "__cluster_metadata-0", folder / "given-up")
        away.format("--new-metadata-log")
        cluster.start(away)
        cluster.wait_for_full_isr("table")
        aside = set(away.data.glob("table-0.*"))
        expect("doubtful" in dump_of(cluster, aside), f"set aside: {aside}")
        before = times_set_aside("table-0", away, leader)

        cluster.run("produce", "table", "-K", ":", text="other:after the leap\n")
        for node in (away, leader):
            node.stop()
            cluster.start(node)
            cluster.wait_for_full_isr("table")
        found = {file for node in (away, leader) for file in node.data.glob("table-0.*")}
        expect(found == aside and times_set_aside("table-0", away, leader) == before,
               f"equal records were set aside: {found}")
