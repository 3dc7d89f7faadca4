"""A take-over from older disks stops for what the original has added since, and names the groups
that it raises."""

import re
import shutil

from tests.cluster.cut_wire import Transactions
from tests.lib.harness import expect, guards
from tests.tier.sites import Site, found
from tests.tier.test_eras import go_back, snapshot, twin, wait_until_read_only
from tests.tier.test_restore import committed
from tests.tier.test_restore_at_cut import transfer

NEWER = [f"newer{number}" for number in range(5)]


def follow_the_refusal(site, *commands):
    refused = site.tier("sync", "--take-over", status=1)
    advised = re.findall("`moldau ((?:config|topic) .*?)`",
                         " ".join(found(refused, "store", "topic ")))
    expect(advised == list(commands), refused)
    wait_until_read_only(site)
    for command in advised:
        site.run(*command.split())
    return site.take_over()


def grow_and_tier(folder, backup_has_it):
    with Site(folder, "main") as site, twin(folder, site) as older:
        site.tiered("grown")
        for topic in ("later", "both"):
            site.create_topic(topic, 1)
            site.write(topic, ["older"])
        site.tier("sync")
        snapshot(site, older)
        backups = site.store / site.id / "backups"
        earlier = shutil.copytree(backups, folder / "backups")
        for topic in ("grown", "both"):
            site.run("topic", "alter", topic, "--partitions", 3)
            site.write(topic, NEWER, "-p", 1)
        site.run("config", "set", "topic", "both", "remote.storage.enable=true")
        site.run("config", "set", "topic", "later", "remote.storage.enable=true", "retention.ms=-1")
        site.write("later", NEWER)
        site.tier("sync")
        site[1].kill()
        if not backup_has_it:
            shutil.rmtree(backups)
            earlier.rename(backups)
        go_back(site, older)
        wait_until_read_only(site)
        follow_the_refusal(site, "config set topic later retention.ms=-1",
                           "config set topic both remote.storage.enable=true",
                           "topic alter both --partitions 3", "topic alter grown --partitions 3",
                           "config set topic later remote.storage.enable=true")
        expect(site.read("later") == ["older", *NEWER], site.read("later"))
        for topic in ("grown", "both"):
            site.write(topic, ["own"], "-p", 1)
            got = site.read(topic, "-p", 1, "--format", "%o %s\\n")
            expect(got == [f"{at} {value}" for at, value in enumerate([*NEWER, "own"])], got)
        site.tier("sync")
        site.tier("check", "--read-all")
        expect(not (site.store / f"{site.id}.rescued").exists(), "records were set aside")


@guards("one-owner", "restore")
def test_added_partitions_and_tiered_topics_come_back_at_their_offsets(folder):
    grow_and_tier(folder, backup_has_it=True)


@guards("one-owner", "restore")
def test_changes_that_no_backup_has_are_found_in_the_manifests(folder):
    grow_and_tier(folder, backup_has_it=False)


@guards("one-owner", "restore")
def test_a_topic_that_the_original_has_grown_and_deleted_is_restored_again(folder):
    with Site(folder, "main") as site, twin(folder, site) as older:
        for topic in ("other", "orders"):
            site.tiered(topic)
            site.write(topic, ["older"])
        site.tier("sync")
        snapshot(site, older)
        site.run("topic", "alter", "orders", "--partitions", 2)
        site.write("orders", NEWER, "-p", 1)
        site.tier("sync")
        site.run("topic", "delete", "orders")
        site.wait("its objects are gone", lambda: len(site.objects("*.log")) == 1)
        site.tier("sync")
        go_back(site, older)
        wait_until_read_only(site)
        follow_the_refusal(site, "topic alter orders --partitions 2")
    with Site(folder, "new") as new:
        new.restore(site, "--life", 2)
        expect(new.read("orders") == ["older"], "the topic counts as deleted")


@guards("one-owner")
def test_topics_without_a_tier_stop_no_take_over(folder):
    with Site(folder, "main") as site, twin(folder, site) as older:
        site.create_topic("plain", 1)
        for topic in ("kept", "before", "after"):
            site.tiered(topic, 1, "remote.log.delete.on.disable=true")
            site.write(topic, ["older"])
        site.tier("sync")
        site.run("config", "set", "topic", "before", "remote.storage.enable=false")
        snapshot(site, older)
        site.run("topic", "alter", "plain", "--partitions", 2)
        site.tier("sync")
        go_back(site, older)
        wait_until_read_only(site)
        site.run("config", "set", "topic", "after", "remote.storage.enable=false")
        site.run("topic", "alter", "kept", "--partitions", 2)
        expect(not found(site.take_over(), "store"), "a step was asked for")


def raise_groups(folder, *untiered):
    """Returns the result of the take-over."""
    with Site(folder, "main") as site, twin(folder, site) as older:
        for topic in ("orders", "debits", "credits"):
            site.tiered(topic)
        for topic in untiered:
            site.create_topic(topic, 1)
        site.write("orders", "abc")
        bank = Transactions(site, "bank")
        transfer(bank, "first", 1)
        for group in ("plain", "idle"):
            site.run("group", "reset", group, "-t", "orders", "--to", 1, "--execute")
        site.tier("sync")
        snapshot(site, older)
        transfer(bank, "second", 3)
        for group in ("plain", "young"):
            site.run("group", "reset", group, "-t", "orders", "--to", 2, "--execute")
        site.tier("sync")
        go_back(site, older)
        wait_until_read_only(site)
        result = site.take_over()
        expect(committed(site, "bank")["orders", 0] == 3, "the group was not raised")
        expect("orders-0 from 1 to 3" in "".join(found(result, "changed", "group bank")), result)
        expect("bank: orders-0 from 1 to 3" in site[1].log.read_text(), "the log lacks the offsets")
        expect(not found(result, "changed", "group idle") + found(result, "missing"), result)
        return result


@guards("restore")
def test_a_raised_transactional_group_is_named_with_its_former_offsets(folder):
    result = raise_groups(folder)
    expect(len(found(result, "changed", "group ")) == 1, result)


@guards("restore")
def test_beside_a_topic_without_a_tier_each_raised_group_is_named(folder):
    result = raise_groups(folder, "totals")
    for group, rise in (("plain", "from 1 to 2"), ("young", "from none to 2")):
        [text] = found(result, "changed", f"group {group}")
        expect(f"orders-0 {rise}" in text and "not tiered" in text, text)
