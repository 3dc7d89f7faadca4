"""A reader of offsets that the store lacks ends, or is told."""

import shutil

from tests.lib.harness import expect
from tests.tier.sites import Site
from tests.tier.test_eras import HISTORY, fill
from tests.tier.test_queues import QUEUES, set_group


def write_cold(site, value):
    site.write("orders", [value])
    site.wait("it is only in the store", lambda: [
        path.stem for path in (site[1].data / "orders-0").glob("*.log")
    ] == [f"{len(HISTORY) + 1:020}"])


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
