"""A tiered cluster goes to this build and back, and a release restores what this build stored."""

from tests.lib.harness import MOLDAU, expect, guards
from tests.tier.sites import Site, found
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
