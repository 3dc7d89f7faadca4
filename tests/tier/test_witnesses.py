"""The store learns of a deletion or a retention in time, and may forget it without harm."""

import shutil

from tests.lib.harness import expect, guards
from tests.tier.sites import Site
from tests.tier.test_eras import (
    COLD, HISTORY, go_back, refused_take_over, snapshot, twin, wait_until_read_only,
)


@guards("one-owner")
def test_disks_from_just_before_a_deletion_are_a_copy(folder):
    with Site(folder, "main") as site, twin(folder, site) as older:
        site.tiered("orders")
        site.write("orders", HISTORY)
        site.tier("sync")
        snapshot(site, older)
        site.run("topic", "delete", "orders")
        site.wait("its objects are gone", lambda: not site.objects("*.log"))
        go_back(site, older)
        wait_until_read_only(site)
        expect("has deleted it" in refused_take_over(site), "the deletion is not named")
        site.run("topic", "delete", "orders")
        site.take_over()


@guards("deletion")
def test_older_disks_get_no_record_of_a_topic_whose_deletion_was_synced(folder):
    with Site(folder, "main") as site, twin(folder, site) as older:
        site.tiered("orders")
        site.write("orders", ["old"])
        site.tier("sync")
        snapshot(site, older)
        site.write("orders", ["secret"])
        site.tier("sync")
        site.run("topic", "delete", "orders")
        site.tier("sync")
        go_back(site, older)
        refused_take_over(site)
        expect(site.read("orders") == ["old"], "a deleted record is back")


@guards("restore")
def test_a_deleted_topic_that_no_backup_has_listed_stays_deleted(folder):
    with Site(folder, "main") as site:
        site.tiered("kept")
        site.tier("sync")
        site.tiered("brief", 1, *COLD)
        site.write("brief", HISTORY)
        site.wait_until_cold("brief")
        objects = site.objects("*.log")[0].parent
        older = shutil.copytree(objects, folder / "older", ignore=shutil.ignore_patterns(".*"))
        site.run("topic", "delete", "brief")
        site.wait("its objects are gone", lambda: not site.objects("*.log"))
        site[1].kill()
        site.start()
        site.tier("sync")
    shutil.copytree(older, objects, dirs_exist_ok=True)
    shutil.rmtree(site.store / site.id / "deleted")
    with Site(folder, "new") as new:
        new.restore(site)
        expect(new.topics() == {"kept"}, new.topics())


@guards("restore")
def test_an_older_note_of_its_deletion_does_not_hide_a_topic(folder):
    with Site(folder, "main") as site:
        site.tiered("orders")
        site.write("orders", HISTORY)
        site.tier("sync")
        note = site.store / site.id / "deleted" / site.objects("*.log")[0].parents[1].name
        note.parent.mkdir(exist_ok=True)
        note.write_text("deleted\n")
        site.wait("the note is gone", lambda: not note.exists())
    with Site(folder, "new") as new:
        new.restore(site)
        expect(new.read("orders") == HISTORY, "the topic is left out")
