"""What a backup has after `moldau tier sync`, and what a restore must not bring back."""

from tests.lib.harness import expect, guards
from tests.lib.messages import ask
from tests.tier.sites import ACLS, Site, found, moved_away
from tests.tier.stores import Proxy, S3Server

OPEN = ACLS | {"allow.everyone.if.no.acl.found": "true"}


def offsets_of(site, group):
    return {(each["topic"], each["partition"]): each["committed"]
            for each in site.query("group", "describe", group)[0]["partitions"]}


@guards("restore", "access")
def test_no_topic_comes_back_without_its_acls(folder):
    with Site(folder, "old", 1, ACLS) as old:
        old.tiered("orders")
        old.write("orders", ["secret"])
        old.run("acl", "deny", "ann", "read", "topic:orders")
        old.run("acl", "allow", "boss", "alter", "cluster")
        old.tier("sync")
        acls = old.query("acl", "list")
    with Site(folder, "new", 1, OPEN | {"moldau.acls.max": 1}) as new:
        result = new.restore(old, status=1)
        expect("orders" not in new.topics(), "the topic is back, and an ACL is not")
        expect("moldau.acls.max" in found(result, "not-restored", "ACLs")[0], result)
        new[1].stop()
        new[1].settings["moldau.acls.max"] = 100
        new.start()
        with moved_away(old.store / old.id / "backups"):
            result = new.restore(old, status=1)
        expect("not known" in found(result, "not-restored", "protection")[0], result)
        expect("orders" not in new.topics(), "the topic is back, and its ACLs are not known")
        new.restore(old)
        expect(new.query("acl", "list") == acls and new.read("orders") == ["secret"], "all is back")


@guards("restore")
def test_sync_waits_for_the_marker_of_committed_offsets(folder):
    single = {"default.replication.factor": 1, "min.insync.replicas": 1,
              "offsets.topic.replication.factor": 1, "transaction.state.log.num.partitions": 2}
    with Site(folder, "old", ["controller", "broker", "broker"], single) as old:
        groups, transactions = old[2], old[3]
        transactions.stop()
        old.tiered("orders")
        old.write("orders", range(10))
        old.run("group", "reset", "g", "-t", "orders", "--to", 1, "--execute")
        old.start()
        name = old.wait("an id has the other coordinator", lambda: next(
            (key for key in "abcd" if ask(groups, "FindCoordinator", 3, key=key, key_type=1)[
                "node_id"] == transactions.id), None))

        def begin():
            given = ask(transactions, "InitProducerId", 2, transactional_id=name,
                        transaction_timeout_ms=600_000)
            return given["error_code"] == 0 and {
                "transactional_id": name, "producer_id": given["producer_id"],
                "producer_epoch": given["producer_epoch"]}

        producer = old.wait("the producer has an id", begin)
        expect(ask(transactions, "AddOffsetsToTxn", 3, group_id="g", **producer)["error_code"] == 0,
               "the group is in the transaction")
        old.wait("the offset is in the transaction", lambda: ask(
            groups, "TxnOffsetCommit", 3, group_id="g", member_id="", name="orders",
            partition_index=0, committed_offset=7, **producer)["topics"][0]["partitions"][0][
                "error_code"] == 0)
        groups.stop()
        expect(ask(transactions, "EndTxn", 3, committed=True, **producer)["error_code"] == 0,
               "the commit is acknowledged")
        transactions.stop()
        old.start(groups)
        old.wait("the group has its coordinator", lambda: offsets_of(old, "g"))
        result = old.tier("sync", "--timeout", 2, status=1)
        expect("no marker yet" in found(result, "behind", "__consumer_offsets")[0], result)
        old.start()
        old.tier("sync")
        groups.stop()
        old.tier("sync", "--timeout", 1, status=1)
        old.lose()
    with Site(folder, "new") as new:
        expect("older than the backup" in found(new.restore(old), "note", "groups")[0], "their age")
        expect(offsets_of(new, "g") == {("orders", 0): 7}, offsets_of(new, "g"))


@guards("restore")
def test_a_topic_that_no_backup_has_stays_in_its_life(folder):
    def live(site, life, topic):
        site.tiered(f"base{life}")
        site.tier("sync")
        backups = set(site.objects(f"000{life}-*"))
        site.tiered(topic)
        site.write(topic, [topic])
        site.tier("sync")
        site.lose()
        for path in set(site.objects(f"000{life}-*")) - backups:
            path.unlink()

    with Site(folder, "old") as old:
        live(old, 1, "first")
    with Site(folder, "again", cluster_id=old.id) as again:
        live(again, 2, "second")
    for life, own, other in ((2, "second", "first"), (1, "first", "second")):
        with Site(folder, f"new{life}") as new:
            result = new.restore(old, "--life", life)
            expect(other not in new.topics() and new.read(own) == [own], new.topics())
            expect(f"--life {3 - life} --topic {other}" in found(result, "note", other)[0], result)
            new.restore(old, "--life", 3 - life, "--topic", other)
            expect(new.read(other) == [other], "the remedy works")


@guards("restore")
def test_topics_that_were_deleted_before_a_sync_stay_deleted(folder):
    with Site(folder, "old") as old:
        old.tiered("base")
        old.create_topic("plain", 1)
        old.write("plain", range(10))
        old.run("group", "reset", "g", "-t", "plain", "--to", 5, "--execute")
        old.tier("sync")
        backups = set(old.objects("0001-*"))
        for topic in ("gone", "again"):
            old.tiered(topic)
            old.write(topic, ["deleted"])
        old.wait("both are in the store", lambda: {
            each["topic"] for each in old.tier("status", status=None)["partitions"]
            if each["copied"] == 1} == {"gone", "again"})
        objects = {path: path.read_bytes() for path in old.objects() if path.parent.name == "0"}
        for topic in ("gone", "again"):
            old.run("topic", "delete", topic)
        # No backup has seen them, and the loss comes before the brokers delete their objects.
        for path in set(old.objects("0001-*")) - backups:
            path.unlink()
        old.create_topic("again", 1)
        old.tier("sync")
        old.lose()
    for path in (old.store / old.id / "deleted").glob("*"):
        path.unlink()
    for path, content in objects.items():
        path.write_bytes(content)
    with Site(folder, "new") as new:
        new.restore(old)
        expect("gone" not in new.topics() and new.read("again") == [], new.topics())
        expect(offsets_of(new, "g") == {("plain", 0): 0}, "the group skips no new record")


@guards("restore")
def test_a_take_over_that_has_failed_goes_on_without_a_lost_object(folder):
    with S3Server(folder) as s3, Proxy(s3) as proxy:
        with Site(folder, "old", 1, s3.settings()) as old:
            old.tiered("orders", 3)
            for partition in (0, 1):
                old.write("orders", [partition], "-p", partition)
            old.tier("sync")
        s3.delete(max(key for key in s3.objects() if key.endswith(".log")))
        with Site(folder, "new", 1, s3.settings(proxy)) as new:
            def refuse_new_manifests(request):
                refused = (request.method == "PUT" and new.id in request.target
                           and request.target.endswith("/manifest"))
                return proxy.full(request) if refused else proxy.forward(request)

            proxy.rule = refuse_new_manifests
            result = new.restore(old, "--take-over", status=1)
            expect(found(result, "not-restored", "orders"), result)
            proxy.heal()
            result = new.restore(old, "--take-over", status=1)
            expect(found(result, "missing", "orders-1"), result)
            expect(new.read("orders", "-p", 0) == ["0"], "the other records")
            expect(found(new.tier("check", status=1), "missing", "orders-1"), "the loss is named")


@guards("restore")
def test_a_partition_that_is_not_tiered_again_costs_only_its_own_records(folder):
    with Site(folder, "old") as old:
        old.tiered("orders", 2)
        for partition in (0, 1):
            old.write("orders", [partition], "-p", partition)
        old.tier("sync")
        manifest = old.objects("manifest")[0]
        live = manifest.read_bytes()
        old.run("config", "set", "topic", "orders", "remote.storage.enable=false",
                "remote.log.delete.on.disable=true")
        off = old.wait("the manifest says so",
                       lambda: (now := manifest.read_bytes()) != live and now)
        old.run("config", "set", "topic", "orders", "remote.storage.enable=true")
        old.tier("sync")
    manifest.write_bytes(off)
    with Site(folder, "new") as new:
        result = new.restore(old, status=None)
        expect(new.read("orders") == ["1"] and found(result, "not-restored", "orders-0"), result)


@guards("restore")
def test_a_backup_above_64_mib(folder):
    settings = {"offset.metadata.max.bytes": 32_000, "offsets.topic.num.partitions": 1}
    groups, text = [f"g{number}" for number in range(36)], "x" * 32_000

    def commit(site, group, indexes):
        done = ask(site[1], "OffsetCommit", 8, group_id=group, member_id="", name="orders",
                   partitions=[{"partition_index": index, "committed_offset": 0,
                                "committed_metadata": text} for index in indexes])
        return all(each["error_code"] == 0 for each in done["topics"][0]["partitions"])

    def large():
        return old.objects("0001-*-*")

    with Site(folder, "old", 1, settings) as old:
        old.create_topic("orders", 60)
        old.run("group", "reset", "small", "-t", "orders", "--to", 0, "--execute")
        old.tier("sync")
        # This change comes last. After a later one, the broker would write a backup of its own in
        # ten seconds, which would hide the loss of the newest object.
        old.run("config", "set", "topic", "orders", "remote.storage.enable=true")
        old.tier("sync")
        for group in groups:
            for first in (0, 20, 40):
                expect(commit(old, group, range(first, first + 20)), "the commit is refused")
        old.tier("sync")
        expect(large()[-1].stat().st_size > 64 << 20, large())
        with Site(folder, "new", 1, settings) as new:
            expect(new.restore(old)["counts"]["groups"] == len(groups) + 1, "all groups")
            fetched = ask(new[1], "OffsetFetch", 6, group_id=groups[-1], topics=None)["topics"][0]
            expect([each["metadata"] for each in fetched["partitions"]] == [text] * 60, "the texts")
        with moved_away(large()[-1]):
            expect("not in the store" in found(old.tier("check", status=1), "damaged")[0], "lost")
        old.run("group", "delete", *groups)
        for _ in range(12):
            old.tier("sync")
        expect(not large(), "the large objects go with their backups")


@guards("restore")
def test_check_and_restore_go_through_pages_and_long_listings(folder):
    many = [f"{number:0200}" for number in range(700)]
    with Site(folder, "old") as old:
        old.create_topic("orders", 1)
        old.write("orders", many, "--batch-bytes", 300)
        old.run("config", "set", "topic", "orders", "remote.storage.enable=true",
                "internal.segment.bytes=200", "segment.ms=1")
        old.tier("sync")
        segments, pages = old.objects("*.log"), old.objects("*.page")
        clean = old.tier("check")
        expect(clean["counts"]["segments"] > 600 and not clean["findings"], clean)
        stray = segments[550].with_name(segments[550].name[:21] + "0-1.log")
        stray.write_text("x")
        with moved_away(segments[600]):
            result = old.tier("check", status=1)
            expect([stray.name in text for text in found(result, "orphaned")] == [True], result)
            with moved_away(pages[0]):
                missing = found(old.tier("check", status=1), "missing")
        expect(len(missing) == 2 and pages[0].name in missing[0]
               and segments[600].name in missing[1], f"a lost page hides other losses: {missing}")
    with Site(folder, "copy") as copy:
        with moved_away(segments[600]), moved_away(pages[1]):
            missing = found(copy.restore(old, status=1), "missing")
        expect(len(missing) == 2 and pages[1].name in missing[0], missing)
        made = {path: path.stat().st_ino for path in copy.objects("*.log")}
        copy.restore(old)
        expect(len(made) > 500 and all(path.stat().st_ino == inode for path, inode in made.items()),
               "the first run's copies stay")
        copy.tier("sync")
        copy.lose()
    with Site(folder, "heir") as heir:
        heir.restore(copy, "--take-over")
        heir.write("orders", ["heir"])
        heir.tier("sync")
        heir.lose()
    with Site(folder, "last") as last:
        last.restore(heir, "--take-over")
        expect(last.read("orders") == [*many, "heir"], "the records of a restore of a restore")
        expect(not last.tier("check")["findings"], "its objects")


@guards("restore")
def test_backups_that_are_unreadable_for_a_moment_begin_no_new_life(folder):
    with Site(folder, "site") as site:
        site.tiered("orders")
        site.tier("sync")
        site[1].stop()
        backups = {path: path.read_bytes() for path in site.objects("0001-*")}
        for path, whole in backups.items():
            path.write_bytes(whole[:-1])
        site.start()
        site.wait("it has probed the store", lambda: site[1].metric("moldau_tier_usable"))
        result = site.tier("sync", "--timeout", 2, status=1)
        expect("checksum" in found(result, "backup")[0], result)
        for path, whole in backups.items():
            path.write_bytes(whole)
        site.tier("sync")
        expect(not site.objects("0002-*"), "the cluster has begun a second life")
