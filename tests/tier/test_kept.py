"""Acknowledged records of tiered topics outlive damage, and a cluster that goes back in time."""

import shutil
import time

from tests.lib.harness import expect, guards
from tests.tier.sites import Site, found, moved_away
from tests.tier.test_eras import without_later_steps

NODES = ["controller", "broker", "broker"]
QUICK = {"moldau.tier.sync.ms": 800}


def large(name, count):
    return [f"{name}{number}".ljust(100_000, ".") for number in range(count)]


def copied(site, topic):
    return next(each["copied"] for each in site.tier("status", status=None)["partitions"]
                if each["topic"] == topic)


def spoil(path, position):
    with path.open("r+b") as file:
        file.seek(position)
        file.write(b"spoiled")


def go_on_and_back(site, folder):
    """The disks have "first" in the end, and pass for the original. Returns the later records."""
    site.create_topic("t", 1, "-r", 2, "-c", "remote.storage.enable=true",
                      "-c", "min.insync.replicas=2")
    site.write("t", ["first"])
    site.tier("sync")
    for node in reversed(list(site)):
        node.stop()
        shutil.copytree(node.data, folder / f"old-{node.id}")
    later = [f"later{run}" for run in range(6)]
    with without_later_steps(site):
        site.start()
        for value in later:
            site.wait_for_full_isr("t")
            site.leader("t").stop()
            site.start()
            site.wait_for_full_isr("t")
            site.write("t", [value])
        site.tier("sync")
        site.lose()
    for node in site:
        shutil.copytree(folder / f"old-{node.id}", node.data)
    return later


@guards("tier")
def test_replicas_from_copies_of_their_disks_go_on_where_the_store_ends(folder):
    with Site(folder, "old", NODES, QUICK) as site:
        later = go_on_and_back(site, folder)
        site.start()
        site.write("t", ["last"])
        expect(site.read("t") == ["first", *later, "last"], site.read("t"))
        site.take_over()
        site.wait_for_full_isr("t")
        expect(not found(site.tier("status"), "note", ".rescued"), "records were set aside")


@guards("tier")
def test_a_cluster_that_has_gone_on_without_its_store_keeps_both_histories(folder):
    with Site(folder, "old", NODES, QUICK) as site:
        later = go_on_and_back(site, folder)
        # As of leaders that were stopped between an upload and its manifest.
        for nonce, path in enumerate(site.objects("*.log"), 1):
            shutil.copy(path, path.with_name(f"{path.name.rpartition('-')[0]}-{nonce}.log"))
        with moved_away(site.store):
            site.start()
            site.wait_for_full_isr("t")
            site.write("t", ["other"])
        site.take_over()
        site.wait("it copies again", lambda: copied(site, "t") == 2)
        expect(site.read("t") == ["first", "other"], site.read("t"))
        expect(found(site.tier("status", status=None), "note", ".rescued"), "the note")
        site.tier("restore", "--from", f"{site.id}.rescued")
        [rescued] = site.topics() - {"t"}
        expect(site.read(rescued) == later, site.read(rescued))
        shutil.rmtree(site.store / f"{site.id}.rescued")
        expect(not found(site.tier("status", status=None), "note", ".rescued"), "the note stays")
        site.tier("check", "--read-all")


@guards("tier")
def test_the_last_replica_of_a_table_is_mended_from_its_backup(folder):
    with Site(folder, "table", NODES, QUICK) as site:
        site.create_topic("t", 1, "-r", 2, "-c", "remote.storage.enable=true",
                          "-c", "cleanup.policy=compact", "-c", "min.insync.replicas=1")
        site.write("t", ["precious"], "--key", "one")
        site.write("t", ["second"], "--key", "two")
        site.tier("sync")
        last = site.leader("t")
        other = next(node for node in (site[2], site[3]) if node is not last)
        other.stop()
        site.run("config", "set", "topic", "t", "remote.copy.lag.ms=3600000")
        site.write("t", ["not copied"], "--key", "three")
        last.stop()
        spoil(last.data / "t-0" / f"{0:020}.log", 66)
        site.start(last)
        values = ["precious", "second", "not copied"]
        site.wait("it has all", lambda: site.read("t") == values)
        site.start()
        site.wait_for_full_isr("t")
        last.stop()
        expect(site.read("t") == values, site.read("t"))


@guards("tier", short=True)
def test_an_object_that_is_damaged_before_its_segment_goes_is_written_again(folder):
    with Site(folder, "rot", NODES, QUICK) as site:
        site.create_topic("t", 1, "-r", 2, "-c", "remote.storage.enable=true",
                          "-c", f"segment.bytes={1 << 20}")
        values = large("value", 45)
        site.write("t", values)
        site.tier("sync")
        spoil(site.objects("*.log")[0], 5000)
        site.run("config", "set", "topic", "t", "local.retention.bytes=1")
        site.wait_until_cold("t")
        site.tier("check", "--read-all")
        expect(site.read("t") == values, "the records")


def test_the_status_of_an_idle_partition_follows_its_manifest(folder):
    with Site(folder, "idle", 1, QUICK) as site:
        site.tiered("t")
        site.write("t", ["one"])
        site.tier("sync")
        site[1].stop()
        site.start()
        site.wait("all is safe", lambda: not site.tier("status", status=None)["findings"])
        with moved_away(site.objects("manifest")[0]):
            site.wait("its leader finds out", lambda: "no manifest" in str(
                site.tier("status", status=None)["findings"]))
        site.wait("all is safe again", lambda: not site.tier("status", status=None)["findings"])


def test_the_brokers_defaults_for_lags_and_local_retention_change_at_run_time(folder):
    with Site(folder, "defaults", 1, QUICK) as site:
        def change(*settings):
            site.run("config", "set", "broker", "all", *settings)

        def write_held(name):
            site.wait("the topic has the lag",
                      lambda: site.setting("t", "remote.copy.lag.ms") == "3600000")
            before = len(values)
            values.extend(large(name, 15))
            site.write("t", values[before:])
            time.sleep(2)
            expect(copied(site, "t") == before, f"{name} was copied")

        values = []
        site.tiered("t", 1, f"segment.bytes={1 << 20}")
        change("log.remote.copy.lag.ms=3600000")
        write_held("a")
        change("log.remote.copy.lag.ms=0")
        site.wait("it is copied without a lag", lambda: copied(site, "t") == 15)
        change("log.remote.copy.lag.ms=3600000")
        write_held("b")
        change("log.remote.copy.lag.bytes=1000000")
        site.wait("it is copied for its size", lambda: copied(site, "t") == 30)
        expect((site[1].data / "t-0" / f"{0:020}.log").exists(), "a local segment is gone")
        change("log.remote.copy.lag.ms=0", "log.local.retention.ms=1")
        site.wait_until_cold("t")
        expect(site.read("t") == values, "the records")
