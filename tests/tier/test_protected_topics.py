"""Protected records stay in the store, and in a restored cluster."""

import contextlib

from tests.lib.harness import expect
from tests.tier.sites import Site, found, moved_away
from tests.tier.test_removal import let_two_days_pass

HOLDS, MINIMUM, LOCK = (f"moldau.retention.{key}" for key in ("holds", "min.ms", "lock"))
VALUES = ["1", "2", "3"]


@contextlib.contextmanager
def without_newer_backups(site):
    """Ends the cluster before a backup has what the block changes."""
    backups = set(site.objects("0001-*"))
    yield
    site[1].kill()
    for path in set(site.objects("0001-*")) - backups:
        path.unlink()


def wait_for_manifests(site, key, count):
    site.wait(f"{count} manifests have {key}", lambda: count == sum(
        key.encode() in path.read_bytes() for path in site.objects("manifest")))


def test_held_records_leave_the_disks_but_not_the_store_and_are_restored(folder):
    with Site(folder, "main") as site, Site(folder, "spare") as spare:
        site.tiered("held", 1, "retention.ms=1", f"{HOLDS}=case-1")
        site.tiered("locked", 1, "retention.ms=1", f"{MINIMUM}=1d", f"{LOCK}=true",
                    "message.timestamp.type=LogAppendTime")
        site.tiered("free", 1, "retention.ms=1")
        for topic in ("held", "locked", "free"):
            site.write(topic, VALUES)
        site.tier("sync")
        site.wait("the free records expire", lambda: not site.read("free"))
        for topic in ("held", "locked"):
            site.wait_until_cold(topic)
            said = site.run("config", "set", "topic", topic, "remote.storage.enable=false",
                            "remote.log.delete.on.disable=true", status=1).stderr
            expect("cannot turn its tier off" in said and site.read(topic) == VALUES, said)

        told = str(spare.restore(site))
        expect(told.count("not its lock") == 1, told)
        kept = [each["retention"] for each in spare.query("topic", "describe", "held", "locked")]
        expect([(each["holds"], each["min_ms"], each["locked"]) for each in kept] ==
               [(["case-1"], -1, False), ([], 86_400_000, False)], kept)
        expect(spare.read("held") == spare.read("locked") == VALUES, "the restored records")

        site.run("topic", "hold", "held", "case-1", "--release")
        site.wait("the released records expire", lambda: not site.read("held"))


def test_a_take_over_keeps_the_lock_and_a_hold_that_no_backup_has(folder):
    with Site(folder, "main") as site, Site(folder, "new") as new:
        for topic in ("held", "locked", "ending"):
            site.tiered(topic, 1, "message.timestamp.type=LogAppendTime")
            site.write(topic, VALUES)
        site.run("topic", "lock", "ending", "--for", "1d", "--execute")
        site.run("topic", "lock", "ending", "--end", "--execute")
        for _ in range(2):
            site.tier("sync")
        with without_newer_backups(site):
            site.run("topic", "hold", "held", "case-1")
            site.run("topic", "lock", "locked", "--for", "1d", "--execute")
            wait_for_manifests(site, HOLDS, 1)
            wait_for_manifests(site, LOCK, 2)
        expect("not its lock" not in str(new.restore(site, "--take-over", "--force")), "a lock")
        for topic in ("locked", "ending"):
            new.run("config", "unset", "topic", topic, MINIMUM, status=1)
        new.run("topic", "delete", "held", status=1)


def test_another_cluster_removes_no_protected_topic_of_a_stopped_one(folder):
    topics = {"young": [f"{MINIMUM}=30d"], "old": [f"{MINIMUM}=1d"], "held": []}
    with Site(folder, "main") as site, Site(folder, "spare") as spare:
        for topic, settings in topics.items():
            site.tiered(topic, 1, *settings)
            site.write(topic, VALUES)
        site.tier("sync")
        with without_newer_backups(site):
            site.run("topic", "hold", "held", "case-1")
            wait_for_manifests(site, HOLDS, 1)
        let_two_days_pass(site)
        with contextlib.ExitStack() as unreadable:
            for path in [site.store / site.id / "backups", *site.objects("manifest")]:
                unreadable.enter_context(moved_away(path))
            done = spare.tier("remove", site.id, "--execute", status=1)
            expect(len(found(done, "note")) == 3 and not found(done, "remove"), done)
        done = spare.tier("remove", site.id, "--execute", status=1)
        expect(found(done, "remove") == found(done, "remove", "topic old") != [], done)
        expect("has protected it" in found(done, "note", "topic held")[0], done)
        spare.restore(site, "--topic", "held", "--topic", "young")
        expect(spare.read("held") == spare.read("young") == VALUES, "the restored records")
