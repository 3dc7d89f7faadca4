"""Protected records stay in the store, and in a restored cluster."""

from tests.lib.harness import expect
from tests.tier.sites import Site, found
from tests.tier.test_removal import let_two_days_pass

HOLDS, MINIMUM, LOCK = (f"moldau.retention.{key}" for key in ("holds", "min.ms", "lock"))
VALUES = ["1", "2", "3"]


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


def test_another_cluster_removes_no_protected_topic_of_a_stopped_one(folder):
    topics = {"held": f"{HOLDS}=case-1", "young": f"{MINIMUM}=30d", "old": f"{MINIMUM}=1d"}
    with Site(folder, "main") as site, Site(folder, "spare") as spare:
        for topic, setting in topics.items():
            site.tiered(topic, 1, setting)
            site.write(topic, VALUES)
        site.tier("sync")
        site[1].stop()
        let_two_days_pass(site)
        done = spare.tier("remove", site.id, "--execute")
        expect(found(done, "remove") == found(done, "remove", "topic old") != [], done)
        expect("has protected it" in found(done, "note", "topic held")[0], done)
        spare.restore(site, "--topic", "held", "--topic", "young")
        expect(spare.read("held") == spare.read("young") == VALUES, "the restored records")
