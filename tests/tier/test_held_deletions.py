"""A cluster that may be a copy of a stopped one goes on with its backup, and deletes no record."""

import shutil

from tests.lib.harness import expect, guards
from tests.tier.released.make_site import SETTINGS
from tests.tier.sites import Site, found
from tests.tier.test_eras import (
    HISTORY, copy_disks, fill, go_back, refused_take_over, stop, twin, wait_until_read_only,
)
from tests.tier.test_released import unpack


def is_held(site):
    return "--take-over" in "".join(found(site.tier("sync"), "owed"))


@guards("one-owner")
def test_an_original_loses_nothing_to_a_copy_at_its_own_place(folder):
    topics = ("deleted", "expired", "trimmed", "off")
    with Site(folder, "main") as site, twin(folder, site) as original:
        site.tiered("table", 1, "cleanup.policy=compact")
        site.write("table", ["key:precious"], "-K", ":")
        fill(site, *topics, "emptied")
        stop(site)
        site[1].data.rename(folder / "disk")
        shutil.copytree(folder / "disk", site[1].data)
        copy_disks(site, original)
        site.start()
        site.run("topic", "delete", "deleted")
        site.run("config", "set", "topic", "expired", "retention.ms=1")
        site.run("topic", "trim", "trimmed", "--before", "end", "--execute")
        site.run("config", "set", "topic", "off", "remote.storage.enable=false",
                 "remote.log.delete.on.disable=true")
        site.run("config", "set", "topic", "emptied", "remote.storage.enable=false",
                 "remote.log.delete.on.disable=true")
        site.run("config", "set", "topic", "emptied", "remote.storage.enable=true")
        site.write("table", ["key:other"], "-K", ":")
        site.tier("sync")
        owed = site.tier("check", status=1)
        go_back(site, original)
        wait_until_read_only(site)
        lacks = refused_take_over(site)
        expect("table-0" in lacks, lacks)
        for topic in topics:
            expect(site.read(topic) == HISTORY, f"the original has lost records of {topic}")
        expect(all(found(owed, "owed", topic) for topic in ("deleted", "trimmed", "off")), owed)
        expect(site.read("table") == ["precious"], "the value that the copy has replaced")
    with Site(folder, "new") as new:
        new.tier("restore", "--from", f"{site.id}.rescued")
        [rescued] = [topic for topic in new.topics() if topic.startswith("emptied.rescued")]
        expect(new.read(rescued) == HISTORY, "the records that were set aside")


@guards("one-owner")
def test_a_snapshot_at_another_place_deletes_only_after_a_take_over(folder):
    with Site(folder, "main") as main, twin(folder, main) as moved:
        fill(main, "orders")
        stop(main)
        objects = main.objects("*.log")
        moved[1].data.parent.mkdir(parents=True, exist_ok=True)
        main[1].data.rename(moved[1].data)
        moved.start()
        moved.run("topic", "delete", "orders")
        fill(moved, "later")
        stop(moved)
        moved.start()
        expect(is_held(moved), "a restart has ended the hold")
        expect("--take-over" in moved.run("check", status=None).stdout, "moldau check says so")
        expect(all(path.exists() for path in objects), "the snapshot has deleted objects")
        expect(not found(moved.take_over(), "owed"), "the hold goes on")
        moved.wait("the objects are gone", lambda: not any(path.exists() for path in objects))
        expect(not moved.objects("0002-*"), "the cluster has begun a second life")


@guards("one-owner", "restore")
def test_a_hold_keeps_the_earlier_backups_and_is_named_afterwards(folder):
    with Site(folder, "main") as site, twin(folder, site) as original, Site(folder, "new") as new:
        fill(site, "deleted", "orders")
        stop(site)
        earlier = set(site.objects("backups/0*"))
        copy_disks(site, original)
        site[1].data.rename(folder / "disk")
        copy_disks(original, site)
        site.start()
        site.run("topic", "delete", "deleted")
        for _ in range(25):
            site.tier("sync")
        go_back(site, original)
        wait_until_read_only(site)
        told = new.restore(site)
        expect("on hold" in "".join(found(told, "note")), told)
        backups = set(site.objects("backups/0*"))
        expect(earlier <= backups and len(backups) <= 25, backups)
        for path in backups - earlier:
            path.unlink()
        new.restore(site, "--topic", "deleted")
        expect(new.read("deleted") == HISTORY, "the topic that the copy has deleted")


def test_a_broker_that_has_not_moved_ends_the_hold(folder):
    with Site(folder, "main", ["broker,controller", "broker"]) as site:
        site.tiered("orders")
        site.wait("both write", lambda: all(node.metric("moldau_tier_usable") for node in site))
        stop(site)
        site[1].settings["log.dirs"] = site[1].data.rename(folder / "moved")
        site.start(site[1])
        site.wait("the log says so", lambda: "on hold" in site[1].log.read_text())
        site.start()
        site.wait("the hold ends", lambda: not is_held(site))


@guards("one-owner", "upgrade")
def test_a_moved_node_without_an_era_leaves_the_store_to_its_original(folder):
    """An original would find an owner record of this node, and take itself for the copy."""
    with Site(folder, "old", 1, SETTINGS, start=False) as site:
        unpack(folder, "ed7885bb")
        site.start()
        site.wait("deletions are on hold", lambda: is_held(site))
        expect(not site.objects("eras/[!.]*"), "a cluster on hold has written an owner record")
        site.take_over()
        expect(site.objects("eras/[!.]*"), "the take-over has written no owner record")


@guards("one-owner")
def test_a_trim_in_a_copy_takes_no_record_that_the_store_never_had(folder):
    with Site(folder, "main") as site, twin(folder, site) as original:
        site.tiered("orders", 1, "remote.copy.lag.ms=3600000", "remote.copy.lag.bytes=1000000")
        site.write("orders", ["stored"])
        site.tier("sync")
        site.write("orders", ["local"])
        stop(site)
        copy_disks(site, original)
        site[1].data.rename(folder / "disk")
        copy_disks(original, site)
        site.start()
        site.run("topic", "trim", "orders", "--before", "end", "--execute")
        site.tier("sync", "--timeout", 2, status=None)
        go_back(site, original)
        site.take_over()
        expect(site.read("orders") == ["stored", "local"], "the original has lost records")
