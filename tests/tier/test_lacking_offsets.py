"""A reader of offsets that the store lacks ends, or is told."""

import shutil

from tests.lib.harness import expect, guards
from tests.tier.sites import Site, found
from tests.tier.test_eras import HISTORY, fill, snapshot, twin, wait_until_read_only
from tests.tier.test_queues import QUEUES, set_group


def write_cold(site, value):
    site.write("orders", [value])
    site.wait("it is only in the store", lambda: [
        path.stem for path in (site[1].data / "orders-0").glob("*.log")
    ] == [f"{len(HISTORY) + 1:020}"])


@guards("set-aside")
def test_readers_reach_the_end_when_an_original_has_taken_its_store_back(folder):
    with Site(folder, "main") as main, twin(folder, main) as copy:
        fill(main, "orders")
        snapshot(main, copy)
        main.tier("sync")
        copy.start()
        wait_until_read_only(copy)
        copy.write("orders", ["of the copy"])
        write_cold(main, "of the original")
        copy.take_over()
        copy[1].kill()
        wait_until_read_only(main)
        main.take_over()
        expect(main.read("orders") == HISTORY, "the common records")
        count = main.run("sql", "--csv", "select count(value) from orders").stdout
        expect(count.split()[-1] == str(len(HISTORY)), count)
        expect(found(main.tier("check", status=1), "missing", "orders"), "the gap is named")
        main.tier("restore", "--from", f"{main.id}.rescued")
        aside = sorted(main.read(topic) for topic in main.topics() if ".rescued" in topic)
        expect(aside == [["of the copy"], ["of the original"]], aside)
        main.tier("give-up", "orders", "--partition", 0, "--offset", len(HISTORY), "--execute")
        main.tier("check", "orders")


def test_readers_are_told_of_offsets_that_an_older_store_lacks(folder):
    with Site(folder, "main", 1, QUEUES) as site:
        fill(site, "orders")
        set_group(site, "workers")
        manifest = site.objects("*.log")[0].with_name("manifest")
        shutil.copy(manifest, folder / "older")
        write_cold(site, "later")
        site[1].stop()
        shutil.copy(manifest, folder / "newer")
        (folder / "older").replace(manifest)
        site.start()
        for command in (("consume", "orders", "--from", "beginning", "--exit"),
                        ("consume", "orders", "--share-group", "workers", "--exit"),
                        ("sql", "select value from orders")):
            done = site.run(*command, status=1)
            expect("moldau tier check" in done.stderr, done.stderr)
        (folder / "newer").replace(manifest)
        site.tier("sync")
        expect(site.read("orders") == [*HISTORY, "later"], "the manifest is put back")
