"""A copy of the disks gets the store only by the command, and then loses nothing of it."""

import os
import subprocess
import time

from tests.lib.harness import MOLDAU, expect, guards
from tests.tier.sites import Site, found
from tests.tier.test_eras import (
    HISTORY, contents, copy_disks, fill, go_back, snapshot, stop, twin, wait_until_read_only,
)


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


@guards("one-owner", "restore")
def test_older_disks_expire_no_archive_and_back_up_a_deleted_topic_again(folder):
    with Site(folder, "main") as site, twin(folder, site) as older:
        site.tiered("archive")
        site.tiered("orders")
        site.write("orders", HISTORY)
        site.tier("sync")
        snapshot(site, older)
        site.run("topic", "delete", "orders")
        site.wait("its objects are gone", lambda: not site.objects("*.log"))
        site.run("config", "set", "topic", "archive", "retention.ms=-1")
        site.write("archive", ["old"], "-T", "-30d")
        site.tier("sync")
        go_back(site, older)
        wait_until_read_only(site)
        refused = site.tier("sync", "--take-over", status=1)
        expect("retention.ms=-1" in "".join(found(refused, "store", "archive")), refused)
        site.run("config", "set", "topic", "archive", "retention.ms=-1")
        site.take_over()
    with Site(folder, "new") as new:
        new.restore(site, "--life", 2)
        expect(new.read("archive") == ["old"], "the archive")
        expect(new.read("orders") == HISTORY, "the topic that was deleted")


@guards("one-owner")
def test_a_replaced_original_serves_no_record_of_its_successor(folder):
    with Site(folder, "main") as main, twin(folder, main) as copy:
        fill(main, "orders")
        snapshot(main, copy)
        main.tier("sync")
        copy.start()
        wait_until_read_only(copy)
        copy.write("orders", ["of the copy"])
        main.write("orders", ["of the original"])
        main.wait("it is only in the store", lambda: not (
            main[1].data / "orders-0" / f"{len(HISTORY):020}.log").exists())
        copy.take_over()
        stop(main)
        main.start()
        wait_until_read_only(main)
        expect(main.read("orders", "-n", len(HISTORY)) == HISTORY, "the common records")
        with subprocess.Popen([MOLDAU, "consume", "orders", "--from", "beginning", "--exit", "-b",
                               main.bootstrap], stdout=subprocess.PIPE, text=True) as reader:
            try:
                main.wait("the read ends or fails", lambda: reader.poll() is not None
                          or "has other records" in main[1].log.read_text())
            finally:
                reader.terminate()
            expect("of the copy" not in reader.stdout.read(), "an offset has another record")
        expect("has other records" in main[1].log.read_text(), "the log says why")


@guards("residency")
def test_records_that_a_take_over_sets_aside_keep_their_rule(folder):
    europe = {"broker.rack": "eu", "moldau.tier.region": "eu"}
    with Site(folder, "main", 1, europe) as main, twin(folder, main) as copy:
        main.tiered("patients")
        main.tier("sync")
        snapshot(main, copy)
        main.run("config", "set", "topic", "patients", "moldau.residency=eu")
        main.tier("sync")
        copy.start()
        wait_until_read_only(copy)
        copy.write("patients", ["own"])
        main.write("patients", ["ann"])
        main.tier("sync")
        copy.take_over()
        result = copy.tier("restore", "--from", f"{main.id}.rescued", status=1)
        expect("moldau.residency=eu" in found(result, "not-restored", "patients")[0], result)
