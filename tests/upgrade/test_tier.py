"""A tiered cluster goes to this build and back, and a release restores what this build stored."""

import shutil

from tests.lib.harness import MOLDAU, expect, guards
from tests.tier.sites import Site, found
from tests.tier.test_eras import HISTORY, fill, go_back, snapshot, twin, wait_until_read_only
from tests.upgrade.releases import RELEASED, restart_as, start_released, wait_for_level


@guards("upgrade")
def test_nodes_of_two_releases_share_a_store_from_level_5_on(folder):
    """0.21.0 leaves a tier from 0.6.0 at that level. This build raises it, and it stays so."""
    written = []
    with Site(folder, "site", 3, start=False) as site:
        start_released(site)
        site.tiered("orders", 3, "internal.segment.bytes=1000", "local.retention.ms=1")
        site.tiered("plans", 3, "cleanup.policy=compact")
        site.tier("sync")
        site.run("cluster", "features", "downgrade", "moldau.version=5")
        wait_for_level(site, 5)
        site.binary = MOLDAU
        for binary in (MOLDAU, RELEASED, MOLDAU):
            for node in site:
                restart_as(site, node, binary)
                site.wait_for_full_isr("orders", "plans")
                for partition in range(3):
                    written.append(f"{len(written):04}{'.' * 800}")
                    site.write("orders", written[-1:], "-p", partition)
                    site.write("plans", [f"{len(written)}:{written[-1]}"], "-K", ":")
                site.run("group", "reset", "g", "-t", "orders", "--to", "end", "--execute")
                expect(not found(site.tier("sync"), "owed"), "deletions are on hold")
                site.wait_until_cold("orders")
                expect(sorted(site.read("orders")) == written, f"the orders, after node {node.id}")
            wait_for_level(site, 9)
            site.tier("check", "--read-all")
        expect(len(site.objects("eras/[!.]*")) == 1, "the store has a second chain of eras")
        expect(not site.objects("0002-*"), "the cluster has begun a second era")
        site.lose()
    with Site(folder, "new", start=False) as new:
        start_released(new)
        new.restore(site)
        for topic in ("orders", "plans"):
            expect(sorted(new.read(topic)) == written, f"the restored {topic}")
        expect(new.read("orders", "--group", "g") == [], "the group's offsets")


@guards("upgrade", "one-owner")
def test_older_disks_that_have_taken_over_with_the_release_go_on(folder):
    """0.21.0 has let them continue from the store, and then take it over."""
    with Site(folder, "site", start=False) as site, twin(folder, site) as older:
        start_released(site)
        fill(site, "orders")
        site.tiered("plans", 1, "cleanup.policy=compact")
        site.write("plans", ["ann:free"], "-K", ":", "--transactional-id", "clerk")
        site.tier("sync")
        snapshot(site, older)
        fill(site, "later")
        site.write("orders", ["newer"])
        site.write("plans", ["bob:gold"], "-K", ":", "--transactional-id", "clerk")
        site.tier("sync")
        go_back(site, older)
        wait_until_read_only(site)
        site.take_over()
        site.binary = MOLDAU
        restart_as(site, site[1], MOLDAU)
        site.write("orders", ["last"])
        site.write("plans", ["eve:free"], "-K", ":", "--transactional-id", "clerk")
        site.take_over()
        site.tier("check", "--read-all")
        site[1].stop()
        shutil.rmtree(site[1].data / "orders-0")
        site.start()
        site.run("cluster", "elect", "--execute", status=None)
        expect(site.read("orders") == [*HISTORY, "newer", "last"], "the log begins from the store")
    with Site(folder, "new") as new:
        new.restore(site, "--life", 2)
        expect(new.read("orders") == [*HISTORY, "newer", "last"], new.read("orders"))
        expect(new.read("plans") == ["free", "gold", "free"], new.read("plans"))


@guards("upgrade", "tier")
def test_a_store_that_the_release_has_put_beside_the_data_opens(folder):
    with Site(folder, "site", start=False) as site:
        del site[1].settings["moldau.tier.url"]
        start_released(site)
        fill(site, "orders")
        expect(list(site[1].data.parent.glob("*-tier/*/marker")), "the store lies elsewhere")
        site.binary = MOLDAU
        restart_as(site, site[1], MOLDAU)
        site.write("orders", ["new"])
        site.tier("sync")
        expect(site.read("orders") == [*HISTORY, "new"], "the records")
