"""Records that a manifest does not yield: the commands name them, and restore what is left."""

import shutil

from tests.lib.harness import expect, guards
from tests.tier.sites import Site, found, moved_away
from tests.tier.test_eras import copy_disks, go_back, snapshot, twin
from tests.tier.test_restore import open_transaction

COLD = ("local.retention.ms=1", "segment.ms=100", "file.delete.delay.ms=0")


def store_each(site, *values):
    for value in values:
        site.write("t", [value])
        site.tier("sync")


def rescued(site, old):
    site.tier("restore", "--from", f"{old.id}.rescued")
    return [site.read(topic) for topic in site.topics() if topic.startswith("t.rescued-0-")]


@guards("restore")
def test_orphans_come_back_after_their_manifest_went_back(folder):
    with Site(folder, "site") as site:
        site.tiered("t", 1, *COLD)
        store_each(site, "a")
        (manifest,) = site.objects("manifest")
        older = manifest.read_bytes()
        store_each(site, "b", "c")
        site.wait("the disk has no record", lambda: [
            int(path.stem) for path in (site[1].data / "t-0").glob("*.log")] == [3])
        site[1].stop()
        manifest.write_bytes(older)
        # As after commits that failed, of uploads that lack their index.
        for path in site.objects("*.log"):
            shutil.copy(path, path.with_name(f"{path.name[:20]}-0-{int(path.name[:20])}.log"))
        site.start()
        result = site.tier("check", status=1)
        for run in ("first", "second"):
            expect(rescued(site, site) == [["b", "c"]], f"the {run} run")
        expect(f"--from {site.id}.rescued" in str(found(result, "orphaned", "t-0")), result)
        site.run("topic", "trim", "t", "--before", "end", "--execute")
        site.tier("sync")
        site.tier("check")


@guards("tier", "set-aside")
def test_a_manifest_from_before_the_tier_was_turned_on_again_can_be_given_up(folder):
    with Site(folder, "site") as site:
        site.tiered("t", 1, "remote.log.delete.on.disable=true")
        store_each(site, "a")
        partition = site.objects("manifest")[0].parent
        site[1].stop()
        older = shutil.copytree(partition, folder / "older")
        site.start()
        site.run("config", "set", "topic", "t", "remote.storage.enable=false")
        site.run("config", "set", "topic", "t", "remote.storage.enable=true", *COLD)
        site.tier("sync")
        site.wait_until_cold("t")
        site[1].stop()
        shutil.rmtree(partition)
        older.rename(partition)
        site.start()
        site.write("t", ["b"])
        advice = "moldau tier give-up t --partition 0 --offset 0"
        expect(advice in "".join(found(site.tier("check", status=1), "missing", "t-0")), advice)
        site.tier(*advice.split()[2:], "--execute")
        site.tier("sync")
        site.tier("check", "--read-all")
        expect(site.read("t") == ["b"], site.read("t"))
        expect(rescued(site, site) == [["a"]], "the record that the earlier tier has")


@guards("tier")
def test_a_held_topic_whose_objects_are_all_lost_uploads_again(folder):
    """No trim can drop its lost offsets."""
    with Site(folder, "site") as site:
        site.tiered("t", 1, "moldau.retention.holds=case", *COLD)
        site.tier("sync")
        (manifest,) = site.objects("manifest")
        empty = manifest.read_bytes()
        store_each(site, "a")
        site.wait_until_cold("t")
        site[1].stop()
        for path in site.objects("*.log") + site.objects("*.idx"):
            path.unlink()
        manifest.write_bytes(empty)
        site.start()
        site.write("t", ["b"])
        site.tier("give-up", "t", "--partition", 0, "--offset", 0, "--execute")
        site.tier("sync")
        site.tier("check", "--read-all")
        expect(site.read("t") == ["b"], site.read("t"))


@guards("restore")
def test_first_uploads_come_back_to_disks_from_before_the_tier(folder):
    with Site(folder, "site") as site, twin(folder, site) as older:
        site.tiered("other")
        site.create_topic("t", 1)
        site.tier("sync")
        others = set(site.objects("manifest"))
        snapshot(site, older)
        site.run("config", "set", "topic", "t", "remote.storage.enable=true")
        site.tier("sync")
        (manifest,) = set(site.objects("manifest")) - others
        empty = manifest.read_bytes()
        store_each(site, "a")
        go_back(site, older)
        manifest.write_bytes(empty)
        site.tier("sync", "--take-over", status=1)
        site.run("config", "set", "topic", "t", "remote.storage.enable=true")
        site.take_over()
        expect(rescued(site, site) == [["a"]], "the record")


@guards("restore")
def test_orphans_come_back_without_their_manifest_and_their_cluster(folder):
    with Site(folder, "old") as old:
        old.tiered("t")
        store_each(old, "a", "b")
    old.objects("manifest")[0].unlink()
    with Site(folder, "new") as new:
        result = new.restore(old, status=1)
        expect(rescued(new, old) == [["a", "b"]], "the records")
        expect(f"--from {old.id}.rescued" in found(result, "orphaned", "t-0")[0], result)


@guards("restore")
def test_an_orphan_whose_abort_is_damaged_commits_no_aborted_record(folder):
    with Site(folder, "old") as old:
        old.tiered("t", 1, "remote.copy.lag.ms=3600000", "remote.copy.lag.bytes=1000000")
        with open_transaction(old, "t", "aborted") as producer:
            producer.kill()
        old.write("t", ["committed"], "--transactional-id", "aborted")
        old.tier("sync")
    old.objects("manifest")[0].unlink()
    abort = b"\x08\0\0\0\0\x0c"  # the marker's key, between two lengths
    for path in old.objects("*.log"):
        path.write_bytes(path.read_bytes().replace(abort, b"broken"))
    with Site(folder, "new") as new:
        for run in ("first", "second"):
            new.tier("restore", "--from", f"{old.id}.rescued", status=1)
            values = [value for topic in new.topics()
                      for value in new.read(topic, "--isolation", "read_committed")]
            expect(values == ["committed"], f"the {run} run: {values}")


@guards("tier")
def test_a_leader_spares_an_orphan_of_which_it_has_only_the_beginning(folder):
    with Site(folder, "site", 1, {"moldau.tier.sync.ms": 800}) as site:
        for topic in ("longer", "t"):
            site.tiered(topic)
            site.write(topic, ["a"])
        site.write("longer", ["lost"])
        site.tier("sync")
        site[1].stop()
        own, longer = ((site[1].data / f"{topic}-0" / f"{0:020}.log").read_bytes()
                       for topic in ("t", "longer"))
        named = next(path for path in site.objects("*.log") if path.read_bytes() == own)
        named.with_name(f"{0:020}-0-1.log").write_bytes(own + longer[len(own):])
        needless = shutil.copy(named, named.with_name(f"{0:020}-0-2.log"))
        site.start()
        store_each(site, "other")
        site.wait("the leader has swept", lambda: not needless.exists())
        expect(rescued(site, site) == [["lost"]], "the record that only the orphan has")


@guards("tier")
def test_check_names_records_that_damage_took_before_their_copy(folder):
    with Site(folder, "site") as site:
        site.tiered("t", 1, "remote.copy.lag.ms=3600000")
        store_each(site, "a")
        for value in ("precious", "c"):
            site.write("t", [value])
        site.tier("check")
        site[1].stop()
        segment = site[1].data / "t-0" / f"{0:020}.log"
        segment.write_bytes(segment.read_bytes().replace(b"precious", b"spoiled!"))
        site.start()
        for place in ("on the disk", "in the store"):
            (text,) = found(site.tier("check", status=1), "missing", "t-0")
            expect("offsets 1 to 1" in text, f"the hole {place}: {text}")
            site.tier("sync")
        site.tier("give-up", "t", "--partition", 0, "--offset", 1, "--execute")
        store_each(site, "d")
        expect(site.read("t") == ["a", "c", "d"], "the records around the hole")
        site.tier("check")


def test_check_waits_for_the_leaders_of_a_fresh_copy(folder):
    with Site(folder, "main") as main, twin(folder, main) as copy:
        main.tiered("t", 4)
        store_each(main, "a")
        main[1].stop()
        copy_disks(main, copy)
        main.start()
        store_each(main, "b")
        copy.start()
        result = copy.tier("check", status=None)
        alarms = {each["subject"] for each in result["findings"] if not each["safe"]}
        expect(alarms <= {"backup"}, f"a copy lacks only a backup of its own: {result}")


@guards("restore")
def test_a_restore_brings_the_rest_of_a_topic_that_lacks_an_object(folder):
    with Site(folder, "old") as old:
        old.tiered("t")
        store_each(old, "a", "b", "c")
    lost = old.objects("*.log")[1]
    for name, options in (("copy", ()), ("heir", ("--take-over",))):
        with Site(folder, name) as new:
            with moved_away(lost):
                result = new.restore(old, *options, status=1)
                rest = new.run("consume", "t", "-p", 0, "--from", 2, "--exit").stdout
                expect(rest == "c\n", rest)
                for told in (result, new.restore(old, *options, status=1)):
                    (text,) = found(told, "missing", "t-0")
                    expect("offsets 1 to 1" in text and lost.name in text, text)
            new.restore(old, *options)
            expect(new.read("t") == ["a", "b", "c"], "the object is back")
