"""A copy of the disks gets the store only by the command, and only if it is not behind it."""

import json
import os
import pathlib
import shutil
import time

from tests.cluster.cut_wire import Transactions
from tests.lib.harness import MOLDAU, expect, guards, output_of
from tests.manual.pages import section
from tests.tier.sites import ACLS, Site, moved_away
from tests.tier.test_eras import (
    HISTORY, contents, copy_disks, fill, go_back, refused_take_over, snapshot, stop, twin,
    wait_until_read_only, without_later_steps,
)
from tests.tier.test_restore_at_cut import transfer, visible

REGISTRY = {"moldau.registry.listener": "127.0.0.1:0"}


@guards("one-owner")
def test_neither_a_new_broker_nor_a_lower_level_admits_a_copy(folder):
    with Site(folder, "main") as main, twin(folder, main) as copy:
        fill(main, "orders")
        stop(main)
        copy_disks(main, copy)
        [mark] = main.objects("eras/[!.]*")
        os.utime(mark, (time.time() - 60,) * 2)
        before = contents(main)
        copy.start()
        copy.run("topic", "delete", "orders")
        added = copy.add_node("broker")
        added.format(cluster_id=copy.id)
        copy.start()
        copy.wait("the new broker stays out", lambda: "read-only" in added.log.read_text())
        added.stop()
        copy.run("cluster", "features", "downgrade", "moldau.version=0", status=1)
        time.sleep(3)
        expect(contents(main) == before, "the copy has changed the store")


def run_the_recipe(folder, copy, new):
    [block] = section("operating/restore.md", "Replace older disks")
    (folder / "bin").mkdir()
    (folder / "bin" / "moldau").symlink_to(pathlib.Path(MOLDAU).resolve())
    output_of("bash", "-euxo", "pipefail", "-c", block.text, cwd=folder, env=os.environ | {
        "PATH": f"{folder / 'bin'}:{os.environ['PATH']}",
        "id": copy.id, "copy": copy.bootstrap, "new": new.bootstrap})


@guards("one-owner", "restore")
def test_older_disks_are_refused_and_a_job_skips_nothing_in_their_replacement(folder):
    def bill(cluster):
        taken = cluster.run("consume", "orders", "--group", "billing", "--from", "beginning",
                            "--exit")
        cluster.write("invoices", taken.stdout.splitlines())

    orders = [f"order{number}" for number in range(20)]
    with Site(folder, "main") as site, twin(folder, site) as older, Site(folder, "new") as new:
        site.tiered("orders")
        site.create_topic("invoices", 1)
        site.write("orders", orders[:5])
        bill(site)
        site.tier("sync")
        snapshot(site, older)
        site.write("orders", orders[5:])
        bill(site)
        site.tier("sync")
        go_back(site, older)
        wait_until_read_only(site)
        before = contents(site)
        lacks = refused_take_over(site)
        expect(lacks == "orders-0: this cluster lacks the store's offsets 5 to 19", lacks)
        expect(site.read("orders") == orders[:5], "the copy serves what it has, and no more")
        expect(contents(site) == before, "the copy has changed the store")
        run_the_recipe(folder, site, new)
        bill(new)
        expect(new.read("orders") == new.read("invoices") == orders, new.read("invoices"))


@guards("one-owner")
def test_older_disks_are_refused_after_a_restore_has_taken_their_objects(folder):
    with Site(folder, "main") as site, twin(folder, site) as older, Site(folder, "new") as new:
        site.tiered("orders")
        snapshot(site, older)
        site.write("orders", ["later"])
        site.tier("sync")
        go_back(site, older)
        wait_until_read_only(site)
        new.tier("restore", "--from", site.id, "--take-over")
        lacks = refused_take_over(site)
        expect(lacks == f"topic orders: cluster {new.id} has taken over its objects", lacks)


@guards("one-owner", "access", "protected")
def test_each_later_change_that_a_take_over_would_undo_is_refused(folder):
    changes = {
        "topic archive: the store has retention.ms=-1": "config set topic archive retention.ms=-1",
        "topic held: the store has moldau.retention.holds=case": "topic hold held case",
        "topic locked: the store has moldau.retention.lock=true":
            "config set topic locked moldau.retention.lock=true",
        "topic off: the store's owner has turned its tier off":
            "config set topic off remote.storage.enable=false remote.log.delete.on.disable=true",
        "topic later: the store has its records":
            "config set topic later remote.storage.enable=true",
        "grown-1: the store has this partition": "topic alter grown --partitions 2",
        "the ACL 'allow User:ann": "acl remove ann read topic:archive",
        "the ACL 'deny User:bob": "acl deny bob read topic:archive"}
    with Site(folder, "main", 1, ACLS) as site, twin(folder, site) as older:
        for topic in ("archive", "held", "off", "grown"):
            site.tiered(topic)
        site.tiered("locked", 1, "moldau.retention.min.ms=1d",
                    "message.timestamp.type=LogAppendTime")
        site.create_topic("later", 1)
        site.run("acl", "allow", "ann", "read", "topic:archive")
        site.write("archive", ["old"])
        site.tier("sync")
        snapshot(site, older)
        for command in changes.values():
            site.run(*command.split())
        site.tier("sync")
        go_back(site, older)
        wait_until_read_only(site)
        lacks = refused_take_over(site)
        expect(all(words in lacks for words in changes), lacks)
        # A quorum that has lost these changes lacks nothing once they are repeated.
        for command in changes.values():
            site.run(*command.split())
        site.take_over()
        site.write("archive", ["new"])
        site.tier("sync")
        site.tier("check", "--read-all")
        expect(not (site.store / f"{site.id}.rescued").exists(), "records were set aside")


@guards("one-owner")
def test_a_copy_cannot_delete_its_way_to_the_store(folder):
    with Site(folder, "main") as site, twin(folder, site) as older:
        topics = ("deleted", "off", "outgrown")
        fill(site, *topics)
        snapshot(site, older)
        for topic in topics:
            site.write(topic, ["newer"])
        site.tier("sync")
        go_back(site, older)
        wait_until_read_only(site)
        site.run("topic", "delete", "deleted")
        site.run("config", "set", "topic", "off", "remote.storage.enable=false",
                 "remote.log.delete.on.disable=true")
        site.write("outgrown", ["own", "more"])
        lacks = refused_take_over(site)
        expect(all(topic in lacks for topic in topics), lacks)


@guards("one-owner")
def test_a_cluster_that_has_moved_to_other_machines_takes_over(folder):
    with Site(folder, "main") as main, twin(folder, main) as moved:
        fill(main, "orders", "spare")
        stop(main)
        copy_disks(main, moved)
        moved.start()
        wait_until_read_only(moved)
        moved.run("topic", "delete", "spare")
        moved.write("orders", ["own"])
        moved.take_over()
        moved.tier("check", "--read-all")
        expect(moved.read("orders") == [*HISTORY, "own"], moved.read("orders"))
        expect(not (main.store / f"{main.id}.rescued").exists(), "records were set aside")


@guards("one-owner")
def test_a_quorum_that_has_lost_only_steps_takes_over(folder):
    with Site(folder, "main", ["controller", "broker"]) as site:
        fill(site, "orders")
        site.tiered("table", 1, "cleanup.policy=compact")
        stop(site)
        older = shutil.copytree(site[1].data, folder / "older")
        site.start()
        site.write("orders", ["later"])
        site.write("table", ["key:value"], "-K", ":")
        site.tier("sync")
        stop(site)
        site[1].erase()
        shutil.copytree(older, site[1].data)
        shutil.rmtree(site[2].data / "__cluster_metadata-0")
        site[2].format("--new-metadata-log", cluster_id=site.id)
        site.start()
        site.run("cluster", "elect", "--execute", status=None)
        wait_until_read_only(site)
        site.take_over()
        site.write("orders", ["last"])
        site.tier("sync")
        expect(site.read("orders") == [*HISTORY, "later", "last"], site.read("orders"))
        expect(not (site.store / f"{site.id}.rescued").exists(), "records were set aside")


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
        with without_later_steps(site):
            site[1].resume()
            Transactions(site, "fees").send("debits", "fee")
            transfer(bank, "second", 2)
            site.wait("the store has only the credit", lambda: ("credits", 4) in [
                (each["topic"], each["copied"])
                for each in site.tier("sync", "--timeout", 1, status=1)["partitions"]])
            site[1].kill()
        go_back(site, older)
        expect(visible(site, "credits") == ["first"], "a credit without its debit")
        expect("credits-0" in refused_take_over(site), "the partition is not named")


def add_schema(site, subject, schema, *options):
    path = site.store.parent / "schema.avsc"
    path.write_text(json.dumps(schema))
    return site.wait("the schema is added",
                     lambda: site.query("schema", "add", subject, path, *options))["id"]


def schema_with_id(site, number):
    return json.loads(site.run("schema", "get", "--id", number, status=None).stdout or "null")


@guards("one-owner", "restore")
def test_schemas_that_are_set_aside_keep_their_ids_and_come_back(folder):
    money = {"type": "fixed", "name": "Money", "size": 8}
    bet = {"type": "array", "items": "Money"}
    with Site(folder, "main", 1, REGISTRY) as site, twin(folder, site) as older:
        add_schema(site, "first", "int")
        site.tier("sync")
        site[1].pause()
        copy_disks(site, older)
        # On a real snapshot this file would show nothing.
        (older[1].data / "moldau.schema-ids").unlink()
        with without_later_steps(site):
            site[1].resume()
            lost = [add_schema(site, "money", money), add_schema(site, "gone", "long"),
                    add_schema(site, "bet", bet, "--reference", "Money=money:1")]
            site.run("schema", "delete", "gone")
            site.tier("sync")
            site[1].kill()
        with moved_away(site.store):
            go_back(site, older)
            expect(add_schema(site, "money", "string") not in lost, "an id is given again")
        expect("schema import" in str(site.take_over()), "the take-over names no remedy")
        result = site.tier("restore", "--from", f"{site.id}.rescued")
        [topic] = [each["topic"] for each in result["partitions"]]
        expect(f"moldau schema import {topic}" in str(result), result)
        imported = site.query("schema", "import", topic)
        expect([schema_with_id(site, number) for number in lost] == [money, "long", bet], imported)
        expect(site.query("schema", "import", topic) == imported, "a second run adds versions")
        expect("gone" not in site.run("schema", "list").stdout, "a deleted subject is back")
        expect(site.query("schema", "mode", "money")["inherited"], "the mode IMPORT stays")
