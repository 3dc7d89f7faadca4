"""A deleted record leaves the disks, the journal and the store, whatever happens meanwhile."""

import contextlib
import os
import shutil
import time

from tests.lib.harness import expect, guards
from tests.tier.sites import Site, found, moved_away

SECRET = "diagnosis-of-alice"
SOON = {"log.segment.delete.delay.ms": 0, "log.cleaner.backoff.ms": 100,
        "moldau.journal.bytes": 1 << 20}
FORGETFUL = SOON | {"metadata.log.max.record.bytes.between.snapshots": 1,
                    "metadata.log.segment.ms": 100,
                    "default.replication.factor": 1, "min.insync.replicas": 1}
METADATA = "__cluster_metadata-0"
COLD = ("local.retention.ms=1", "segment.ms=100")
OFF = ("remote.storage.enable=false", "remote.log.delete.on.disable=true")


def holders(*folders):
    """The files with the secret."""
    names = []
    for folder in folders:
        for parent, _, files in os.walk(folder):
            for name in files:
                with contextlib.suppress(FileNotFoundError), open(f"{parent}/{name}", "rb") as file:
                    if SECRET.encode() in file.read():
                        names.append(name)
    return names


def owed(site):
    """What `moldau check` says of it."""
    said = site.run("check", "--json", status=None).stdout
    return said if "deletion-owed" in said else ""


@contextlib.contextmanager
def store_away(site):
    with moved_away(site.store):
        site.store.touch()
        try:
            yield
        finally:
            site.store.unlink()


def trim_metadata_log(site, controller):
    """As its retention does once a minute: only a snapshot tells what has happened so far."""
    def newest(suffix):
        return max(path.name[:20] for path in (controller.data / METADATA).glob(f"0*{suffix}"))

    before = newest(".log")
    start = site.wait("a new segment", lambda: (now := newest(".log")) > before and now)
    site.wait("a snapshot", lambda: newest(".checkpoint") >= start)
    controller.stop()
    for path in (controller.data / METADATA).glob("0*"):
        if path.name < start:
            path.unlink()
    site.start(controller)


def store_the_secret(site, topic, *settings):
    site.tiered(topic, 1, *settings)
    site.write(topic, [SECRET])
    site.tier("sync")
    expect(holders(site.store), "the store has the record")


@guards("deletion")
def test_a_removed_tier_is_emptied_after_its_settings_are_gone(folder):
    with Site(folder, "main", 1, SOON) as site:
        store_the_secret(site, "orders", *COLD)
        site.wait_until_cold("orders")
        with store_away(site):
            site.run("config", "set", "topic", "orders", *OFF)
            site.run("config", "unset", "topic", "orders", *(each.split("=")[0] for each in OFF))
            site[1].kill()
            site.start()
            site.wait("the check names the debt", lambda: "turned off" in owed(site))
        site.wait("no file has the record", lambda: not holders(site.store, site[1].data))
        site.wait("nothing is owed", lambda: not owed(site))


@guards("deletion")
def test_a_deleted_key_leaves_the_store_of_a_quiet_topic(folder):
    with Site(folder, "main", 1, SOON | {"moldau.tier.sync.ms": 1000}) as site:
        site.tiered("users", 1, "cleanup.policy=compact", "delete.retention.ms=100")
        site.write("users", [f"{SECRET}:{SECRET}", "bob:stays"], "-K", ":")
        site.write("users", [f"{SECRET}:"], "-K", ":", "--null")
        site.tier("sync")
        expect(holders(site.store), "the store never had the key")
        site.run("config", "set", "topic", "users", "segment.ms=100")
        site.wait("the store is rid of it", lambda: not holders(site.store))
        expect("stays" in site.read("users"), "only the key is gone")


@guards("deletion")
def test_a_compacted_key_is_owed_until_it_has_left_the_store(folder):
    with Site(folder, "main", 1, SOON) as site:
        site.tiered("users", 1, "cleanup.policy=compact", "delete.retention.ms=100",
                    "segment.ms=100", "min.cleanable.dirty.ratio=0.01")
        site.write("users", [f"alice:{SECRET}", "bob:stays"], "-K", ":")
        site.tier("sync")
        site.run("config", "set", "topic", "users", "remote.log.copy.disable=true")
        site.write("users", ["alice:"], "-K", ":", "--null")
        site.wait("the disk is rid of it", lambda: site.write("users", ["carol:1"], "-K", ":")
                  or not holders(site[1].data))
        site.run("config", "set", "topic", "users", "cleanup.policy=delete")
        site[1].stop()
        site.start()
        site.wait("both checks name the debt", lambda: "compaction" in owed(site) and found(
            site.tier("check", status=None), "owed", "users-0"))
        site.run("config", "unset", "topic", "users", "remote.log.copy.disable")
        site.tier("sync")
        site.wait("nothing is owed", lambda: not found(site.tier("check"), "owed"))
        expect(not holders(site.store) and "stays" in site.read("users"), "only the key is gone")


@guards("deletion")
def test_a_key_that_comes_back_with_a_backup_goes_without_another_write(folder):
    with Site(folder, "main", 1, SOON) as site:
        site.tiered("users", 1, "cleanup.policy=compact", "segment.ms=100",
                    "min.cleanable.dirty.ratio=0.01")
        site.write("users", ["bob:precious"], "-K", ":")
        site.write("users", [f"alice:{SECRET}"], "-K", ":")
        site.tier("sync")
        site.run("config", "set", "topic", "users", "remote.log.copy.disable=true")
        site.write("users", ["alice:"], "-K", ":", "--null")
        site.wait("the disk is rid of it", lambda: site.write("users", ["carol:1"], "-K", ":")
                  or not holders(site[1].data))
        site[1].stop()
        segment = site[1].data / "users-0" / f"{0:020}.log"
        segment.write_bytes(segment.read_bytes().replace(b"precious", b"spoiled!"))
        site.start()
        expect("precious" not in site.read("users"), "the leader has met the damage")
        site.run("config", "unset", "topic", "users", "remote.log.copy.disable", "segment.ms")
        site[1].stop()
        site.start()
        expect("precious" in site.read("users"), "the backup is read back")
        site.wait("no file has the key", lambda: not holders(site.store, site[1].data))


@guards("deletion")
def test_a_broker_that_was_away_pays_what_it_has_missed(folder):
    with Site(folder, "main", ["controller", "broker", "broker"], FORGETFUL) as site:
        away, witness = site[2], site[3]
        witness.stop()
        site.create_topic("plain", 1)
        site.write("plain", [SECRET])
        store_the_secret(site, "deleted")
        store_the_secret(site, "again", *COLD)
        site.wait_until_cold("again")
        site.start(witness)
        away.stop()
        with store_away(site):
            site.run("config", "set", "topic", "again", *OFF)
            site.run("config", "set", "topic", "again", "remote.storage.enable=true")
            for topic in ("plain", "deleted"):
                site.run("topic", "delete", topic)
            site.wait("the check names the debt", lambda: "deleted topics" in owed(site))
            witness.kill()
        # It comes back to a snapshot, and has no older metadata to compare that with.
        trim_metadata_log(site, site[1])
        shutil.rmtree(away.data / METADATA)
        (away.data / "replication-offset-checkpoint").unlink()
        site.start(away)
        site.wait("no file has the record", lambda: not holders(site.store, away.data))
        site.write("again", ["newer"])
        expect(site.read("again") == ["newer"], "the tier begins anew")


@guards("deletion", "restore")
def test_a_restore_leaves_out_a_removed_tier_that_is_on_again(folder):
    with Site(folder, "old", 1, SOON) as old:
        store_the_secret(old, "orders", *COLD)
        old.wait_until_cold("orders")
        partition = old.objects("manifest")[0].parent
        unpaid = {path: path.read_bytes() for path in partition.iterdir()
                  if path.name == "manifest" or path.suffix in (".log", ".idx")}
        old.run("config", "set", "topic", "orders", *OFF)
        old.run("config", "set", "topic", "orders", "remote.storage.enable=true")
        old.tier("sync")
    for path, content in unpaid.items():
        path.write_bytes(content)
    with Site(folder, "new") as new:
        new.restore(old, status=None)
        expect(new.read("orders") == [], "the deleted record is back")


def test_the_checks_name_what_no_broker_deletes(folder):
    with Site(folder, "main", 1, SOON) as site:
        store_the_secret(site, "orders")
        site[1].stop()
        stray = site[1].data / f"old-0.{0:032}-stray"
        stray.mkdir()
        site.start()
        site.wait("the check names the directory", lambda: stray.name in owed(site))
        stray.rmdir()
        site.wait("the finding ends", lambda: not owed(site))
        with store_away(site):
            site.run("topic", "delete", "orders")
            next(folder.rglob("manifest")).write_text("damaged")
        site.wait("the check names the topic",
                  lambda: found(site.tier("check", status=None) or {"findings": []}, "owed",
                                "topic orders"))


def test_the_objects_of_a_fork_go_a_day_after_it_has_failed(folder):
    with Site(folder, "main", 1, SOON) as site:
        store_the_secret(site, "orders")
        site[1].stop()
        root = site.store / site.id
        made = root / "forks" / site.objects("manifest")[0].parents[1].name
        made.parent.mkdir()
        made.touch()
        failed, slow = (root / (letter * 21 + "A") / "0" / site.objects("*.log")[0].name
                        for letter in "FS")
        for copy in (failed, slow):
            copy.parent.mkdir(parents=True)
            copy.write_text(SECRET)
            (root / "forks" / copy.parents[1].name).touch()
        for path in set(site.objects()) - {slow}:
            os.utime(path, (time.time() - 25 * 3600,) * 2)
        site.start()
        site.wait("its objects go", lambda: not failed.exists() and not made.exists())
        site.tier("check")
        expect(slow.exists(), "a fork that still copies stays")
        site.run("topic", "fork", "orders", "newer")
        expect(len(site.objects("forks/" + "?" * 22)) == 2, "a fork leaves such a note")


@guards("restore")
def test_small_copies_are_restored_and_an_inherited_orphan_goes_with_its_topic(folder):
    with Site(folder, "old", settings={"moldau.tier.sync.ms": 1000}) as old:
        old.tiered("orders")
        old.write("orders", ["first"])
        old.tier("sync")
        old.write("orders", ["order"])
        old.wait("the timer's copy has its index in the manifest",
                 lambda: any(path.read_bytes()[5] == 2 for path in old.objects("manifest")))
        old.tier("sync")
    segment = old.objects("*.log")[0]
    segment.with_name(f"{2:020}-0-7.log").write_bytes(segment.read_bytes())
    for name, options in (("spare", []), ("heir", ["--take-over"])):
        with Site(folder, name) as new:
            new.restore(old, *options)
            expect(new.read("orders") == ["first", "order"], f"the records of the {name}")
            new.tier("check", "--read-all")
            if options:
                expect(new.objects("inherited/*/0"), "the take-over is noted")
                new.run("topic", "delete", "orders")
                new.wait("the old folder has no records", lambda: not old.objects("*.log"))
