"""A restore lets no job skip work, and refuses a loss that it knows of before its first change."""

from tests.cluster.cut_wire import Transactions
from tests.lib.harness import expect, guards
from tests.tier.sites import ACLS, Site, found, moved_away
from tests.tier.test_queues import QUEUES
from tests.tier.test_restore import committed

ORDERS = [f"order {number}" for number in range(20)]


def refused(new, old, *options):
    """The kinds and subjects of the losses, which --accept-loss then accepts."""
    topics, objects = new.topics(), old.objects("manifest")
    before = [path.read_bytes() for path in objects]
    result = new.restore(old, *options, status=1)
    expect(new.topics() == topics and list(result["counts"]) == ["losses"], result)
    expect([path.read_bytes() for path in objects] == before, "a manifest has changed")
    said = new.run("tier", "restore", "--from", old.id, *options, status=1).stdout
    expect("Nothing was restored" in said and "--accept-loss" in said, said)
    losses = {(each["kind"], each["subject"]) for each in result["findings"] if not each["safe"]}
    accepted = new.restore(old, *options, "--accept-loss")
    expect(all(found(accepted, *loss) for loss in losses), accepted)
    return losses


def move_group(site, group, offset, *options):
    site.run("group", "reset", group, *options, "-t", "orders", "--to", offset, "--execute")


def last_backup(site):
    return int(site.objects("0001-*")[-1].name.split("-")[1])


@guards("restore")
def test_jobs_without_transactions_repeat_the_work_whose_output_is_lost(folder):
    with Site(folder, "old", 1, QUEUES) as old:
        for topic, count in (("orders", 20), ("invoices", 5)):
            old.tiered(topic)
            old.write(topic, ORDERS[:count])
        move_group(old, "billing", 5)
        move_group(old, "workers", 5, "--share")
        old.tier("sync")
        old.write("invoices", ORDERS[5:])
        move_group(old, "billing", 20)
        move_group(old, "workers", 20, "--share")
        move_group(old, "newer", 20)
        old.create_topic("other", 1)
        old.wait("a backup has the offsets",
                 lambda: old.tier("status", status=None)["backups"][0]["groups"] == 3)
        old.lose()
    with Site(folder, "new", 1, QUEUES) as new:
        result = new.restore(old)
        expect(new.read("invoices") == ORDERS[:5] and found(result, "behind", "invoices"), result)
        offsets = [committed(new, group)["orders", 0] for group in ("billing", "newer")]
        expect(offsets == [5, 0] and found(result, "changed", "group newer"), offsets)
        taken = new.run("consume", "orders", "--share-group", "workers", "--exit").stdout
        expect(taken.splitlines() == ORDERS[5:], taken)


@guards("restore")
def test_a_restore_refuses_a_topic_whose_uploads_had_stopped(folder):
    with Site(folder, "old", 1, {"moldau.tier.sync.ms": 400}) as old:
        for topic in ("orders", "clicks"):
            old.tiered(topic)
            old.write(topic, ORDERS[:5])
        move_group(old, "billing", 5)
        old.tier("sync")
        prefix = old.store / old.id / old.query("topic", "describe", "orders")[0]["id"]
        with moved_away(prefix):
            prefix.touch()
            old.write("orders", ORDERS[5:])
            first = last_backup(old)
            old.wait("no backup is older than the records", lambda: last_backup(old) > first + 13)
            old.lose()
            prefix.unlink()
    with Site(folder, "new") as new:
        new.restore(old, "--topic", "clicks")
        losses = refused(new, old)
        expect(losses == {("behind", "orders-0"), ("behind", "offsets")}, losses)
        expect(new.read("orders") == ORDERS[:5], "the uploaded orders")


@guards("restore")
def test_a_restore_refuses_to_part_a_job_from_its_state(folder):
    with Site(folder, "old") as old, Site(folder, "new") as new, Site(folder, "spare") as spare:
        for topic in ("orders", "whole-counts-changelog", "marked"):
            old.tiered(topic)
        old.write("orders", ORDERS)
        for group, offset in (("counter", 20), ("whole", 20), ("unstarted", 0)):
            move_group(old, group, offset)
        for group in ("counter", "unstarted"):
            old.create_topic(f"{group}-counts-changelog", 1)
        # All that this group has not read is a commit marker.
        old.write("marked", ["a"], "--transactional-id", "writer")
        old.run("group", "reset", "reader", "-t", "marked", "--to", 1, "--execute")
        old.tier("sync")
        old.run("topic", "trim", "marked", "--before", 2, "--execute")
        old.tier("sync")
        result = spare.restore(old, status=1)
        expect(spare.read("orders") == ORDERS and result["counts"]["groups"] == 3, result)
        said = str(spare.restore(old, "--accept-loss"))
        expect("has lost its state" in said and "only --accept-loss" not in said, said)
        expect(committed(spare, "counter") == {("orders", 0): 20}, "the accepted offsets")
        losses = refused(new, old, "--take-over", "--force")
        expect(losses == {("missing", "group counter")}, losses)


@guards("restore")
def test_a_restore_refuses_transactions_that_no_cut_covers(folder):
    with Site(folder, "old") as old, Site(folder, "new") as new, Site(folder, "spare") as spare:
        for topic in ("debits", "credits"):
            old.tiered(topic)
        bank = Transactions(old, "bank")
        for topic in ("debits", "credits"):
            bank.send(topic, "transfer")
        bank.end()
        old.tier("sync")
        old.run("config", "set", "topic", "debits", "remote.log.copy.disable=true")
        old.tier("sync")
        losses = refused(new, old)
        expect(losses == {("transaction", "debits-0")}, losses)
        spare.restore(old, "--latest")


@guards("restore", "access")
def test_a_single_topic_comes_back_with_its_acls(folder):
    with Site(folder, "old", 1, ACLS) as old:
        old.tiered("orders")
        old.run("acl", "deny", "ann", "read", "topic:ord*")
        old.run("acl", "allow", "bob", "read", "topic:orders", "topic:other", "group:billing")
        old.tier("sync")
    with Site(folder, "new", 1, ACLS) as new:
        new.restore(old, "--topic", "orders")
        acls = new.run("acl", "list").stdout
        expect("ann" in acls and "bob" in acls, acls)
        expect(not any(word in acls for word in ("ord*", "other", "billing")), acls)
    with Site(folder, "open") as new:
        losses = refused(new, old, "--topic", "orders")
        expect(losses == {("not-restored", "the protection of the ACLs")}, losses)
