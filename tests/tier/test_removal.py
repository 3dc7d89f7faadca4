"""`tier remove` and `tier give-up` delete only what no cluster uses, or can read."""

import contextlib
import os
import re
import time

from tests.lib.harness import expect, guards
from tests.lib.ports import free_ports
from tests.tier.sites import ACLS, Site, found, moved_away
from tests.tier.test_gaps import COLD, rescued, store_each


def let_two_days_pass(site):
    then = time.time() - 2 * 86400
    for path in site.store.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            os.utime(path, (then, then))


def advised_give_up(result):
    (text,) = found(result, "missing", "t-0")
    return re.search(r"`moldau tier (give-up .*?)`", text)[1].split()


def is_refused(site, key):
    done = site.run("get", "t", key, "--timeout", 1, status=None)
    expect(not done.stdout, f"{key} may have a newer value than {done.stdout}")
    return "offsets 1 to 1" in done.stderr


def wait_until_freed(site, end):
    site.wait(f"each disk begins at offset {end}", lambda: all(
        [int(path.stem) for path in (node.data / "t-0").glob("*.log")] == [end] for node in site))


@guards("restore")
def test_remove_keeps_what_an_heir_uses(folder):
    with Site(folder, "old") as old:
        for topic in ("t", "copied"):
            old.tiered(topic)
        old.write("copied", ["c"])
        store_each(old, "a")
    with Site(folder, "heir") as heir:
        heir.restore(old, "--topic", "t", "--take-over")
        heir.restore(old, "--topic", "copied")
        before = old.objects()
        expect(found(heir.tier("remove", old.id, "--execute", status=1), "store"), "it is young")
        early = heir.tier("remove", old.id, status=1)
        expect(found(early, "store") and found(early, "remove", "copied"), f"no list: {early}")
        let_two_days_pass(old)
        plan = heir.tier("remove", old.id, status=1)
        expect(found(plan, "remove") == found(plan, "remove", "copied") != [], plan)
        expect(heir.id in found(plan, "note", "topic t")[0], plan)
        typo = heir.tier("remove", old.id, "--topic", "copied", "--topic", "u", "--execute",
                         status=1)
        expect(found(typo, "unknown") == found(typo, "unknown", "topic u") != [], typo)
        heir.tier("remove", "nobody.rescued", status=1)
        expect(old.objects() == before, "neither a refusal nor a plan deletes")
        # The heir's note protects the topic, too.
        for manifest in old.objects("manifest"):
            manifest.unlink()
        heir.tier("remove", old.id, "--execute", status=1)
        expect(len(old.objects("*.log")) == 1, old.objects())
        expect((heir.read("t"), heir.read("copied")) == (["a"], ["c"]), "the heir's records")
    stranger = old.store / "photos" / "2020" / "cat"
    stranger.parent.mkdir(parents=True)
    stranger.touch()
    with Site(folder, "last") as last:
        let_two_days_pass(old)
        last.tier("remove", "photos", "--execute", status=1)
        last.tier("remove", heir.id, "--execute")
        expect(not heir.objects("[!.]*") and old.objects("*.log"), "only the named folder goes")
        last.tier("remove", old.id, "--execute")
        expect(not old.objects("[!.]*") and stranger.exists(), old.objects())


@guards("restore")
def test_a_spare_with_the_same_id_cannot_remove_production(folder):
    with Site(folder, "main") as main:
        main.tiered("t", 1, *COLD)
        store_each(main, "a")
        own = main.objects("*.log")
        with Site(folder, "spare", cluster_id=main.id) as spare:
            expect("same id" in str(found(spare.restore(main), "note")), "the warning")
            spare.tier("sync")
            expect("deleted/" not in str(spare.tier("check")), "no advice orders a deletion")
            let_two_days_pass(main)
            main.tier("sync")
            for options in ((), ("--topic", "t")):
                result = spare.tier("remove", main.id, *options, "--execute", status=1)
                expect(found(result, "store"), result)
        let_two_days_pass(main)
        main.tier("sync")
        main.tier("remove", main.id, "--execute")
        expect(main.objects("*.log") == own and main.read("t") == ["a"], main.objects())
        expect(len(main.tier("restore", status=1)["backups"]) == 1, "the spare's backups are gone")
        main.tier("check")


@guards("restore")
def test_a_lost_object_costs_only_its_offsets(folder):
    with Site(folder, "old") as old:
        old.tiered("t", 1, "moldau.lookup=true")
        for record in ("k:stale", "k:lost", "newer:kept"):
            old.write("t", [record], "-K", ":")
            old.tier("sync")
    lost = old.objects("*.log")[1]
    with Site(folder, "new") as new:
        with moved_away(lost):
            advice = advised_give_up(new.restore(old, "--take-over", status=1))
            expect(new.run("get", "t", "newer").stdout == "kept\n", "a key behind the loss")
            for key in ("k", "unknown"):
                new.wait("the lookup names the loss", lambda key=key: is_refused(new, key))
            expect("offsets 1 to 1" in found(new.tier(*advice), "give-up")[0], "the plan")
        new.wait("k is back", lambda: new.run("get", "t", "k", status=None).stdout == "lost\n")
        new.tier(*advice, "--execute", status=1)
        new[1].stop()
        lost.unlink()
        new.start()
        new.tier(*advised_give_up(new.tier("check", status=1)), "--execute")
        expect(new.read("t") == ["stale", "kept"], "the records around the loss")
        store_each(new, "later")
        new.tier("check")


@guards("tier")
def test_nothing_is_given_up_that_a_disk_has(folder):
    with Site(folder, "site") as site:
        site.tiered("t")
        store_each(site, "a", "b")
        site.objects("*.log")[0].unlink()
        site.tier("give-up", "t", "--partition", 0, "--offset", 0, "--execute", status=1)
        site.tier("sync")
        site.tiered("trimmed")
        site.write("trimmed", ["erased", "spared"])
        site.tier("sync")
        site.run("topic", "trim", "trimmed", "--before", 1, "--execute")
        next(path for path in site.objects("*.log") if b"spared" in path.read_bytes()).unlink()
        expect("give-up" not in str(site.tier("check", status=1)), "the disk has what is left")
        site.tier("sync")
        site.tier("check")
    with Site(folder, "new") as new:
        new.restore(site)
        expect(new.read("t") == ["a", "b"], "the disk's records are in the store again")


@guards("tier")
def test_giving_up_a_gap_keeps_the_older_records(folder):
    with Site(folder, "site") as site:
        site.tiered("t", 1, *COLD)
        store_each(site, "a")
        older = {path: path.read_bytes() for path in site.objects("0/*")}
        store_each(site, "b")
        wait_until_freed(site, 2)
        site[1].stop()
        for path in site.objects("0/*"):
            path.unlink()
        for path, content in older.items():
            path.write_bytes(content)
        site.start()
        site.tier(*advised_give_up(site.tier("check", status=1)), "--execute")
        store_each(site, "c")
        expect(site.read("t") == ["a", "c"], "the records around the gap")
        site.tier("check")


@guards("tier")
def test_giving_up_an_object_keeps_the_part_that_a_disk_has(folder):
    with Site(folder, "site", 3) as site:
        site.create_topic("t", 1, "--config", "segment.ms=1", "--config", "file.delete.delay.ms=0")
        for value in (*"abcdefg", "b" * 200):
            site.write("t", [value])
            # A follower that fetches two batches at once would put them into one segment.
            site.wait_for_equal_replicas("t")
        site.run("config", "set", "topic", "t", "remote.storage.enable=true", "segment.ms=86400000")
        site.tier("sync")
        site.wait("the segments are merged", lambda: len(site.objects("*.log")) == 1)
        site.run("config", "set", "topic", "t", "local.retention.bytes=200")
        wait_until_freed(site, 7)
        site.objects("*.log")[0].unlink()
        advice = advised_give_up(site.tier("check", status=1))
        site[3].stop()
        expect("broker 3" in str(site.tier(*advice, "--execute", status=1)), "a replica is down")
        site[3].start()
        site.wait("every replica responds", lambda: site.tier(*advice, status=None)["safe"])
        (text,) = found(site.tier(*advice, "--execute"), "give-up")
        expect("offsets 0 to 6" in text, text)
    with Site(folder, "new") as new:
        new.restore(site)
        expect(new.read("t") == ["b" * 200], "the record that only the disks had")


def give_up_from_start(site, *options):
    return site.tier("give-up", "t", "--partition", 0, "--offset", 0, *options)


@guards("tier")
def test_giving_up_a_damaged_object_keeps_its_intact_batches(folder):
    with Site(folder, "site") as site:
        site.create_topic("t", 1)
        for value in ("intact", "spoilt"):
            site.write("t", [value])
        site.run("config", "set", "topic", "t", "remote.storage.enable=true", *COLD)
        wait_until_freed(site, 2)
        for path in site.objects("*.log"):
            path.write_bytes(path.read_bytes().replace(b"spoilt", b"SPOILT"))
        give_up_from_start(site, "--execute")
        store_each(site, "later")
        expect(found(site.tier("restore", "--from", f"{site.id}.rescued", status=1), "damaged"),
               "the restore names the damage")
        parts = [site.read(topic) for topic in site.topics() if topic.startswith("t.rescued")]
        expect(parts == [["intact"]] and site.read("t") == ["later"], parts)


@guards("tier")
def test_a_partition_goes_on_without_its_manifest(folder):
    with Site(folder, "site") as site:
        site.tiered("t")
        store_each(site, "a")
        (manifest,) = site.objects("manifest")
        for value, lose in (("b", manifest.unlink), ("c", lambda: manifest.write_text("damaged"))):
            site[1].stop()
            lose()
            site.start()
            site.write("t", [value])
            give_up_from_start(site)
            site.tier("check", status=1)
            give_up_from_start(site, "--execute")
            site.tier("sync")
    with Site(folder, "new") as new:
        new.restore(site, "--take-over")
        expect(new.read("t") == ["a", "b", "c"], "the disk's records are in the store again")
        expect(f"{site.id}.rescued" in str(found(new.tier("check"), "owed")), "the heir's debt")
        let_two_days_pass(site)
        expect(found(new.tier("remove", site.id, status=1), "note", ".rescued"), "what stays")


@guards("restore")
def test_giving_up_a_manifest_rescues_the_objects_that_were_taken_over(folder):
    with Site(folder, "old") as old:
        old.tiered("t")
        store_each(old, "inherited")
    with Site(folder, "heir", settings={"moldau.tier.sync.ms": 1000}) as heir:
        heir.restore(old, "--take-over")
        heir.tier("sync")
        heir[1].stop()
        heir.objects("manifest")[0].unlink()
        heir.start()
        heir.write("t", ["own"])
        heir.tier(*advised_give_up(heir.tier("check", status=1)), "--execute")
        heir.wait("the leader has swept", lambda: not old.objects("*.log"))
        expect(heir.read("t") == ["own"], "the partition begins where its disk does")
        expect(rescued(heir, heir) == [["inherited"]], "the older records")


def store_a_page(site):
    """Each record has a segment of its own, on the disk and in the store."""
    values = [f"{number:0200}" for number in range(170)]
    site.tiered("t", 1, "internal.segment.bytes=300", "segment.ms=1", "file.delete.delay.ms=0")
    site.write("t", values, "--batch-bytes", 300)
    site.tier("sync")
    return values


@guards("tier")
def test_giving_up_a_page_keeps_the_part_that_a_disk_has(folder):
    with Site(folder, "site") as site:
        values = store_a_page(site)
        log = site[1].data / "t-0"
        size = sum(path.stat().st_size for path in sorted(log.glob("*.log"))[100:])
        site.run("config", "set", "topic", "t", f"local.retention.bytes={size}")
        site.wait("the disk begins at 100", lambda: int(min(log.glob("*.log")).stem) == 100)
        for path in site.objects("*.page") + site.objects("*.log")[:128]:
            path.unlink()
        (text,) = found(give_up_from_start(site, "--execute"), "give-up")
        expect("offsets 0 to 99" in text, text)
        expect("writes them again" in str(site.tier("check", status=1)), "the advice for the rest")
        site.tier("sync")
        site.tier("check")
    with Site(folder, "new") as new:
        new.restore(site, "--take-over")
        expect(new.read("t") == values[100:], "the records that only the disk had")


@guards("restore")
def test_the_segments_of_a_lost_page_come_back_after_a_take_over(folder):
    with Site(folder, "old") as old:
        values = store_a_page(old)
    with Site(folder, "heir") as heir:
        heir.restore(old, "--take-over")
        heir.tier("sync")
        old.objects("*.page")[0].unlink()
        expect(found(give_up_from_start(heir, "--execute"), "orphaned"), "the advice")
        expect(rescued(heir, heir) == [values[:128]], "the records of the page")


@guards("tier")
def test_who_may_remove_and_give_up(folder):
    plain = "org.apache.kafka.common.security.plain.PlainLoginModule"
    site = Site(folder, "site", 1, ACLS | {
        "inter.broker.listener.name": "PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN",
        "listener.security.protocol.map":
            "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
        "listener.name.users.plain.sasl.jaas.config": f'{plain} required user_ann="of-ann";'})
    users = f"127.0.0.1:{free_ports(1)[0]}"
    site[1].settings["listeners"] += f",USERS://{users}"
    (folder / "password").write_text("of-ann\n")
    ann = ["-b", users, "--sasl-mechanism", "PLAIN", "--sasl-user", "ann", "--sasl-password-file",
           folder / "password"]
    remove = ["remove", site.id]
    give_up = ["give-up", "t", "--partition", 0, "--offset", 0]

    def lacking_right(*command):
        done = site.run("tier", *command, *ann, status=None)
        named = re.search(r"needs the permission (\w+)", done.stderr)
        return named[1] if named else done.returncode

    with site:
        site.tiered("t", 1, *COLD)
        store_each(site, "a")
        wait_until_freed(site, 1)
        site.objects("*.log")[0].unlink()
        for right, lacking in (("describe", ["Alter"] * 4),
                               ("alter", [0, "AlterConfigs", "Delete", "AlterConfigs"]),
                               ("alter-configs", [0, 0, "Delete", "Delete"])):
            site.run("acl", "allow", "ann", right, "cluster")
            site.wait(f"with {right}, ann lacks {lacking}", lambda lacking=lacking: lacking == [
                lacking_right(*command, *flag)
                for command in (remove, give_up) for flag in ([], ["--execute"])])
        site.tier("check", status=1)
        site.run("acl", "allow", "ann", "delete", "topic:t")
        site.wait("ann gives the offset up", lambda: lacking_right(*give_up, "--execute") == 0)
        site.tier("check")
