"""What a cluster has run with can be restored, and `moldau tier check` says if it cannot."""

from tests.lib.harness import expect, guards
from tests.tier.sites import ACLS, Site, found

NUMBERS = [str(number) for number in range(20)]
COLD = ("local.retention.ms=1", "segment.ms=100", "file.delete.delay.ms=0")


@guards("restore", "residency")
def test_a_restore_asks_no_rule_for_new_topics(folder):
    topics = {"local": ("local.retention.ms=3d",), "late": ("remote.copy.lag.ms=259200000",),
              "table": ("cleanup.policy=compact", "max.compaction.lag.ms=1000")}
    with Site(folder, "old", 1, {"broker.rack": "eu", "message.max.bytes": 3_000_000}) as old:
        for topic, settings in topics.items():
            old.tiered(topic, 1, *settings)
            old.write(topic, ["key:value"], "-K", ":")
        old.run("config", "set", "broker", "all", "log.retention.ms=172800000",
                "log.cleaner.min.compaction.lag.ms=5000", "moldau.residency.default=eu")
        old.tier("sync")
        old.tier("check")
    with Site(folder, "new", 1, {"broker.rack": "eu"}) as new:
        new.restore(old)
        for topic in topics:
            expect(new.read(topic) == ["value"], f"the record of {topic}")
        expect(new.setting("local", "max.message.bytes") == "3000000", "the old default")
        ticket = ("--config", f"moldau.fork.ticket={old.id}")
        said = new.run("topic", "create", "forged", *ticket, "--config",
                       "max.compaction.lag.ms=1000", status=1).stderr
        expect("min.compaction.lag.ms" in said, said)
        new.run("topic", "create", "forged", *ticket)
        ruled = [topic["name"] for topic in new.query("residency", "report")["topics"]]
        expect(ruled == ["forged"], f"only a client's topic gets the default rule: {ruled}")


@guards("restore")
def test_a_topic_that_the_controller_refuses_is_not_taken_over(folder):
    with Site(folder, "old") as old, Site(folder, "new", 1, {"moldau.partitions.max": 3}) as new:
        for topic in ("first", "second"):
            old.tiered(topic, 2)
        old.tier("sync")
        result = new.restore(old, "--take-over", "--force", status=1)
        taken = [each["subject"] for each in old.tier("check", status=1)["findings"]
                 if not each["safe"]]
        expect(set(taken) == {"first-0", "first-1"} and new.topics() == {"first"}, taken)
        expect("moldau.partitions.max" in found(result, "not-restored", "second")[0], result)


@guards("tier")
def test_check_names_the_offsets_that_a_store_lacks_after_going_back(folder):
    with Site(folder, "site") as site:
        site.tiered("orders", 1, *COLD)
        site.tier("sync")
        (manifest,) = site.objects("manifest")
        older = manifest.read_bytes()
        site.write("orders", NUMBERS)
        site.tier("sync")
        site.wait_until_cold("orders")
        site.tier("check")
        manifest.write_bytes(older)
        for restarts in (False, True):
            if restarts:
                site[1].stop()
                site.start()
            result = site.tier("check", status=1)
            expect("offsets 0 to 19" in found(result, "missing", "orders-0")[0], result)
        site.run("topic", "trim", "orders", "--partition", 0, "--before", 20, "--execute")
        site.tier("check")


@guards("restore")
def test_a_partition_serves_and_copies_without_the_last_index(folder):
    with Site(folder, "old") as old:
        old.tiered("orders")
        for part in (NUMBERS[:10], NUMBERS[10:]):
            old.write("orders", part)
            old.tier("sync")
    old.objects("*.idx")[-1].unlink()
    with Site(folder, "new") as new:
        new.restore(old, "--take-over")
        new.write("orders", ["new"])
        new.tier("sync")
        expect(new.read("orders") == [*NUMBERS, "new"], "the records")


@guards("restore")
def test_the_backup_decides_what_is_tiered_unless_the_records_are_newer(folder):
    with Site(folder, "old") as old:
        for topic in ("ended", "again"):
            old.tiered(topic)
            old.write(topic, NUMBERS)
        old.tier("sync")
        unpaid = {path: path.read_bytes() for pattern in ("manifest", "*.log", "*.idx")
                  for path in old.objects(pattern)}
        old.create_topic("begun", 1)
        old.write("begun", NUMBERS)
        for topic in ("ended", "again"):
            old.run("config", "set", "topic", topic, "remote.storage.enable=false",
                    "remote.log.delete.on.disable=true")
        old.run("config", "set", "topic", "again", "remote.storage.enable=true")
        old.tier("sync")
        backups = old.objects("0001-*")
        old.run("config", "set", "topic", "begun", "remote.storage.enable=true")
        old.tier("sync")
    # As if neither the deletion nor the last backups had reached the store.
    for path, content in unpaid.items():
        path.write_bytes(content)
    for path in set(old.objects("0001-*")) - set(backups):
        path.unlink()
    with Site(folder, "new") as new:
        result = new.restore(old, status=None)
        expect(new.read("ended") == [] == new.read("again"), result)
        tiered = [new.setting(topic, "remote.storage.enable") for topic in ("ended", "again")]
        expect(tiered == ["false", "true"] and found(result, "not-restored", "again-0"), result)
        expect(new.read("begun") == NUMBERS, result)


@guards("restore", "access")
def test_every_broker_needs_an_authorizer(folder):
    with Site(folder, "old", 1, ACLS) as old:
        old.tiered("orders")
        old.run("acl", "allow", "ann", "read", "topic:orders")
        old.tier("sync")
    new = Site(folder, "new", 2, ACLS)
    del new[2].settings["authorizer.class.name"]
    with new:
        result = new.restore(old, "-b", new[1].bootstrap, status=1)
        expect("broker 2 has no authorizer" in found(result, "not-restored", "ACLs")[0], result)
        expect("orders" not in new.topics(), "the records are open to everybody")


@guards("deletion")
def test_deleted_records_that_the_store_has_again_are_named(folder):
    with Site(folder, "old") as old, Site(folder, "new") as new:
        for topic in ("trimmed", "deleted"):
            old.tiered(topic, 1, "file.delete.delay.ms=0")
            old.write(topic, ["secret"])
        old.tier("sync")
        before = {path: path.read_bytes() for path in old.objects("0/[!.]*")}
        old.run("topic", "trim", "trimmed", "--before", "end", "--execute")
        old.run("topic", "delete", "deleted")
        old.tier("sync")
        old.wait("all is paid", lambda: not found(old.tier("check"), "owed"))
        for path, content in before.items():
            path.write_bytes(content)
        expect(found(old.tier("check"), "owed", "trimmed-0"), "the check names the trim")
        expect(found(old.tier("sync", status=1), "behind", "trimmed-0"), "the sync names it")
        old.lose()
        # If the older manifest has failed the deletion's last commit, the broker has deleted again.
        for path, content in before.items():
            if not path.exists():
                path.write_bytes(content)
        result = new.restore(old, "--take-over")
        expect(len(found(result, "owed")) == 1, result)
