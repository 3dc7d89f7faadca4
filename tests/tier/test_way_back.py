"""Older disks come back as a restore does, and a move that needs an operator is a problem."""

import shutil

from tests.cluster.cut_wire import Transactions
from tests.lib.harness import expect, guards
from tests.tier.sites import Site, found, moved_away
from tests.tier.test_eras import (
    HISTORY, copy_disks, fill, go_back, snapshot, stop, twin, wait_until_read_only,
)
from tests.tier.test_restore import committed
from tests.tier.test_restore_at_cut import transfer, visible

PROBLEM = 'moldau_problems{kind="tier-store"}'


def outgrow_disks(site, older):
    """The disks have one transfer, the cut two, and the store also the credit of a third."""
    for topic in ("orders", "debits", "credits"):
        site.tiered(topic)
    site.write("orders", "abc")
    bank = Transactions(site, "bank")
    transfer(bank, "first", 1)
    site.run("group", "reset", "plain", "-t", "orders", "--to", 1, "--execute")
    site.tier("sync")
    snapshot(site, older)
    transfer(bank, "second", 2)
    site.run("group", "reset", "plain", "-t", "orders", "--to", 2, "--execute")
    site.tier("sync")
    copy_only_the_credit(site, bank, "third", 3)


def copy_only_the_credit(site, bank, name, order):
    Transactions(site, "fees").send("debits", "fee")
    transfer(bank, name, order)
    site.wait("the store has the credit", lambda: ("credits", 2 * order) in [
        (each["topic"], each["copied"])
        for each in site.tier("sync", "--timeout", 1, status=1)["partitions"]])
    site[1].kill()


@guards("one-owner", "restore")
def test_older_disks_end_at_the_cut_with_its_offsets(folder):
    with Site(folder, "main") as site, twin(folder, site) as older:
        outgrow_disks(site, older)
        go_back(site, older)
        wait_until_read_only(site)
        expect(visible(site, "credits") == ["first", "second"], visible(site, "credits"))
        site[1].kill()
        site.start()
        result = site.take_over()
        expect(not found(result, "transaction"), result)
        for topic in ("debits", "credits"):
            expect(visible(site, topic) == ["first", "second"], visible(site, topic))
        offsets = [committed(site, group)["orders", 0] for group in ("bank", "plain")]
        expect(offsets == [2, 2], offsets)
        site.tier("check", "--read-all")
        [rescued] = site.tier("restore", "--from", f"{site.id}.rescued")["partitions"]
        expect(visible(site, rescued["topic"]) == ["third"], "the credit behind the cut")


@guards("one-owner", "restore")
def test_a_job_skips_nothing_when_its_output_does_not_reach_the_cut(folder):
    with Site(folder, "main") as site, twin(folder, site) as older:
        outgrow_disks(site, older)
        with moved_away(site.store):
            go_back(site, older)
            site.write("debits", ["own"])
        wait_until_read_only(site)
        expect(visible(site, "debits") == ["first", "own"], visible(site, "debits"))
        result = site.take_over()
        expect("can be torn" in "".join(found(result, "transaction", "debits-0")), result)
        expect(committed(site, "bank")["orders", 0] == 1, "the job skips the second order")


@guards("one-owner", "restore")
def test_disks_that_lack_a_commit_and_no_step_are_a_copy(folder):
    with Site(folder, "main") as site, twin(folder, site) as older:
        for topic in ("orders", "debits", "credits"):
            site.tiered(topic)
        site.write("orders", "ab")
        bank = Transactions(site, "bank")
        transfer(bank, "first", 1)
        site.tier("sync")
        site[1].pause()
        copy_disks(site, older)
        earlier = shutil.copytree(site.store / site.id, folder / "earlier")
        site[1].resume()
        copy_only_the_credit(site, bank, "second", 2)
        # As if the node had died right after that upload.
        for name in ("eras", "backups"):
            shutil.rmtree(site.store / site.id / name)
            (earlier / name).rename(site.store / site.id / name)
        go_back(site, older)
        expect(visible(site, "credits") == ["first"], "a credit without its debit")
        wait_until_read_only(site)
        site.take_over()
        for topic in ("debits", "credits"):
            expect(visible(site, topic) == ["first"], visible(site, topic))
        [rescued] = site.tier("restore", "--from", f"{site.id}.rescued")["partitions"]
        expect(visible(site, rescued["topic"]) == ["second"], "the credit behind the cut")
        transfer(Transactions(site, "bank"), "again", 2)
        site.tier("sync")
        site[1].kill()
        site.start()
        expect(visible(site, "credits") == ["first", "again"], visible(site, "credits"))
        expect(not found(site.tier("sync"), "owed", str(site.store)), "a crash has caused a hold")


@guards("restore")
def test_a_job_whose_output_is_not_tiered_keeps_the_offsets_of_the_disks(folder):
    with Site(folder, "main") as site, twin(folder, site) as older:
        site.tiered("orders")
        for topic in ("debits", "credits"):
            site.create_topic(topic, 1)
        site.write("orders", "ab")
        bank = Transactions(site, "bank")
        transfer(bank, "first", 1)
        site.tier("sync")
        snapshot(site, older)
        transfer(bank, "second", 2)
        site.tier("sync")
        go_back(site, older)
        wait_until_read_only(site)
        site.take_over()
        expect(committed(site, "bank")["orders", 0] == 1, "the job skips the second order")


@guards("one-owner")
def test_a_snapshot_of_an_idle_cluster_does_not_pass_for_its_running_original(folder):
    with Site(folder, "main") as site, twin(folder, site) as staging:
        # Two nodes cannot share a path and ports here, so the snapshot gets a home that fits it.
        staging.format()
        staging.start()
        home = staging[1].data / "moldau.tier-home"
        staging.wait("it has a home", home.exists)
        stop(staging)
        for path in set(staging[1].data.iterdir()) - {home}:
            shutil.move(path, folder)
        fill(site, "orders")
        stop(site)
        site.start()
        site.tier("sync")
        site[1].pause()
        shutil.copytree(site[1].data, staging[1].data, dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns(home.name))
        site[1].resume()
        del staging[1].settings["remote.log.manager.task.interval.ms"]
        staging.start()
        staging.run("topic", "delete", "orders")
        wait_until_read_only(staging)
        site.tier("check", "--read-all")
        expect(site.read("orders") == HISTORY, "the original has its records")


@guards("deletion")
def test_a_listener_comes_and_goes_without_a_hold_and_copied_files_are_a_problem(folder):
    with Site(folder, "main") as site, twin(folder, site) as other:
        site.tiered("orders")
        site.tier("sync")
        node = site[1]
        listeners = node.settings["listeners"]
        node.settings["listener.security.protocol.map"] += ",APPS:PLAINTEXT"
        for more in (f",APPS://{other[1].bootstrap}", ""):
            stop(site)
            node.settings["listeners"] = listeners + more
            site.start()
            expect(not found(site.tier("sync"), "owed"), f"a hold with {listeners}{more}")
            site.wait("there is no problem", lambda: not node.metric(PROBLEM))
        stop(site)
        shutil.copytree(node.data.rename(folder / "disk"), node.data)
        site.start()
        expect(found(site.tier("sync"), "owed"), "the sync names no hold")
        expect(found(site.tier("check", status=1), "owed"), "the check names no hold")
        expect(node.metric(PROBLEM), "the metric shows no hold")
        expect("on hold" in site.run("check", status=1).stdout, "moldau check names no hold")
        site.take_over()
        site.wait("the problem ends", lambda: not node.metric(PROBLEM))


@guards("tier")
def test_a_broker_that_is_left_on_a_copy_of_the_store_is_a_problem(folder):
    with Site(folder, "main", ["broker,controller", "broker"],
              {"moldau.tier.sync.ms": 1000}) as site:
        def is_named():
            # Both stores may get the steps of the start, and an idle cluster takes no further one.
            site.write("orders", ["order"])
            said = " ".join(site.run("check", status=None).stdout.split())
            return "moldau.tier.url that leads to the same" in said

        site.tiered("orders")
        site.tier("sync")
        site.wait("both write", lambda: all(node.metric("moldau_tier_usable") for node in site))
        site.wait("there is no problem", lambda: not any(node.metric(PROBLEM) for node in site))
        stop(site)
        site[1].settings["moldau.tier.url"] = shutil.copytree(site.store, folder / "new").as_uri()
        site.start()
        site.wait("the check says so", is_named)
        expect(any(node.metric(PROBLEM) for node in site), "the metric shows nothing")
