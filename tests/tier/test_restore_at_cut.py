"""A restore has each transaction whole or not at all."""

from tests.cluster.cut_wire import Transactions
from tests.lib.harness import expect, guards
from tests.tier.sites import Site, found
from tests.tier.test_restore import committed


def visible(site, topic):
    return site.read(topic, "--isolation", "read_committed")


def transfer(bank, name, order, commit=True):
    bank.send("debits", name)
    bank.send("credits", name)
    bank.send_offset("bank", "orders", order)
    bank.end(commit)


def tear_in_the_store(old):
    """An open transaction keeps the later debits from the store, which gets their credits."""
    for topic in ("orders", "debits"):
        old.tiered(topic)
    old.tiered("credits", 2)
    old.write("orders", ["a", "b"])
    bank = Transactions(old, "bank")
    old.run("group", "reset", "job", "-t", "orders", "--to", 1, "--execute")
    transfer(bank, "first", 1)
    old.tier("sync")
    Transactions(old, "fees").send("debits", "fee")
    bank.send("credits", "early")
    old.write("credits", ["plain before"], "-p", 0)
    transfer(bank, "second", 2)
    transfer(bank, "aborted", 3, commit=False)
    old.write("credits", ["plain behind"], "-p", 0)
    old.write("orders", ["c"])
    for group in ("job", "plain"):
        old.run("group", "reset", group, "-t", "orders", "--to", 3, "--execute")

    def is_stored():
        result = old.tier("sync", "--timeout", 1, status=1)
        return [each["subject"] for each in result["findings"] if not each["safe"]] == ["debits-0"]

    old.wait("the store has all but the debits", is_stored)
    old.lose()


@guards("restore")
def test_a_restore_ends_at_a_cut_and_sets_the_rest_aside(folder):
    with Site(folder, "old") as old:
        tear_in_the_store(old)
    with Site(folder, "spare") as spare:
        result = spare.restore(old, "--topic", "credits")
        expect(visible(spare, "credits") == ["first", "plain before"], visible(spare, "credits"))
        expect("leaves it out" in found(result, "transaction", "topic debits")[0], result)
        spare.tier("check", "--read-all")
        spare.run("topic", "delete", "credits")
        expect("can tear" in found(spare.restore(old, "--latest"), "transaction")[0], "no warning")
        expect(len(visible(spare, "credits")) == 5, visible(spare, "credits"))
    with Site(folder, "new") as new:
        listed = new.tier("restore", status=1)
        expect("debits-0" in found(listed, "transaction", old.id)[0], listed)
        for _ in range(2):
            result = new.restore(old, "--take-over")
        expect(result["backups"][0]["cut_age_ms"] > result["backups"][0]["age_ms"], result)
        seen = [visible(new, topic) for topic in ("debits", "credits", "orders")]
        expect(seen == [["first"], ["first", "plain before"], ["a", "b", "c"]], seen)
        offsets = [committed(new, group)["orders", 0] for group in ("bank", "job", "plain")]
        expect(offsets == [1, 1, 0], offsets)
        expect(found(result, "changed", "group plain"), result)
        command = found(result, "transaction", "topic credits")[0].split("`")[1].split()
        new.run(*command[1:])
        aside = new.run("consume", command[-1], "--from", "beginning", "--exit",
                        "--json").stdout.splitlines()
        new.write("credits", aside, "--json-lines")
        expect(sorted(visible(new, "credits")) == [
            "early", "first", "plain before", "plain behind", "second"], aside)
        new.tier("sync")
        new.tier("check", "--read-all")


@guards("restore")
def test_a_partition_without_a_leader_holds_back_only_a_cut_that_needs_it(folder):
    single = {"default.replication.factor": 1, "min.insync.replicas": 1,
              "offsets.topic.replication.factor": 1}
    with Site(folder, "old", ["broker,controller", "broker"], single) as old:
        def pay(name):
            bank.send("fees", name)
            bank.end()
            old.wait("its marker", lambda: name in visible(old, "fees"))

        def findings():
            result = old.tier("sync", "--timeout", 1, status=1)
            behind = [each for each in result["findings"]
                      if not each["safe"] and not each["subject"].startswith("spread-")]
            # A sync that fails anyway does not say whether its backup has a new cut.
            return behind or found(old.tier("status", status=None), "transaction")

        def is_held():
            old.tier("sync", "--timeout", 1, status=1)
            remarks = found(old.tier("status", status=None), "transaction")
            return "of spread has no leader" in str(remarks)

        old[2].stop()
        old.tiered("fees")
        old.run("group", "reset", "audit", "-t", "fees", "--to", 0, "--execute")
        bank = Transactions(old, "bank")
        old.start()
        old.tiered("spread", 2)
        old.write("spread", ["plain"])
        pay("first")
        old.tier("sync")
        old[2].stop()
        pay("second")
        old.wait("the store has all but that partition", lambda: not findings())
        with Site(folder, "spare") as spare:
            spare.restore(old, status=None)
            seen = [visible(spare, topic) for topic in ("fees", "spread")]
            expect(seen == [["first", "second"], ["plain"]], seen)
        old.start()
        old.wait_for_full_isr("spread")
        old.write("spread", ["tied"], "--transactional-id", "teller")
        old.tier("sync")
        old[2].stop()
        old.wait("the cut is held", is_held)


@guards("restore")
def test_compaction_keeps_the_values_of_the_cut(folder):
    settings = {"log.cleaner.backoff.ms": 100}
    with Site(folder, "old", 1, settings) as old:
        for topic, options in (("table", ["--transactional-id", "job"]), ("witness", [])):
            old.tiered(topic, 1, "cleanup.policy=compact", "segment.ms=1",
                       "min.cleanable.dirty.ratio=0")
            for value in "123":
                old.write(topic, [f"key:{value}"], "-K", ":", *options)
        old.wait("a table without transactions is compacted",
                 lambda: "1" not in old.read("witness"))
        expect(old.read("table") == ["1", "2", "3"], old.read("table"))
        old[1].stop()
        old[1].settings["moldau.tier.sync.ms"] = 500
        old.start()
        old.wait("the cut has passed the old value", lambda: "1" not in old.read("table"))
