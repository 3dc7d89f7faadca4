"""A tiered cluster goes to this build and back, and a release restores what this build stored."""

from tests.lib.harness import MOLDAU, expect, guards
from tests.tier.sites import Site, found
from tests.tier.test_eras import copy_disks, stop, twin, wait_until_read_only
from tests.upgrade.releases import RELEASED, before, since


def start_released(site):
    for node in site:
        node.command[0] = RELEASED
    site.format()
    site.start()


@since(0, 6)
@guards("upgrade")
def test_nodes_of_two_releases_share_a_store(folder):
    written = []
    with Site(folder, "site", 3, start=False) as site:
        start_released(site)
        site.tiered("orders", 3, "internal.segment.bytes=1000", "local.retention.ms=1")
        site.tiered("plans", 3, "cleanup.policy=compact")
        for binary in (MOLDAU, RELEASED, MOLDAU):
            for node in site:
                node.stop()
                node.command[0] = binary
                site.start(node)
                site.wait_for_full_isr("orders", "plans")
                for partition in range(3):
                    written.append(f"{len(written):04}{'.' * 800}")
                    site.write("orders", written[-1:], "-p", partition)
                    site.write("plans", [f"{len(written)}:{written[-1]}"], "-K", ":")
                site.run("group", "reset", "g", "-t", "orders", "--to", "end", "--execute")
                site.tier("sync")
                site.wait_until_cold("orders")
                expect(sorted(site.read("orders")) == written, f"the orders, after node {node.id}")
            site.tier("check", "--read-all")
        site.lose()
    with Site(folder, "new", start=False) as new:
        start_released(new)
        new.restore(site)
        for topic in ("orders", "plans"):
            expect(sorted(new.read(topic)) == written, f"the restored {topic}")
        expect(new.read("orders", "--group", "g") == [], "the group's offsets")


@since(0, 6)
@guards("upgrade")
def test_a_cluster_with_an_era_rolls_back_and_stays_the_owner(folder):
    with Site(folder, "site", start=False) as site:
        start_released(site)
        site.tiered("orders")
        site.tier("sync")
        site.run("cluster", "features", "downgrade", "moldau.version=5")
        for binary in (MOLDAU, RELEASED, MOLDAU):
            site[1].stop()
            site[1].command[0] = binary
            site.start()
            if binary == MOLDAU:
                site.run("cluster", "features", "upgrade", "moldau.version=6")
            site.write("orders", ["order"])
            site.tier("sync")
            site.run("cluster", "features", "downgrade", "moldau.version=5")
        expect(len(site.objects("eras/[!.]*")) == 1, "the cluster has one chain")
        expect(not site.objects("0002-*"), "the cluster has begun a second life")


@since(0, 8)
@guards("upgrade")
def test_a_release_reads_what_level_7_has_stored_after_a_downgrade(folder):
    with Site(folder, "site", settings={"moldau.tier.sync.ms": 1000}, start=False) as site:
        start_released(site)
        site.tiered("orders")
        site.tier("sync")
        site[1].stop()
        site[1].command[0] = MOLDAU
        site.start()
        site.run("cluster", "features", "upgrade", "moldau.version=7")
        written = []

        def has_inline_index():
            written.append(f"order {len(written)}")
            site.write("orders", written[-1:])
            return any(path.read_bytes()[5] == 2 for path in site.objects("manifest"))

        site.wait("a manifest has version 2", has_inline_index)
        site.tier("check", "--read-all")
        site.run("cluster", "features", "downgrade", "moldau.version=6")
        site.wait("the broker has the level", lambda: any(
            (each["feature"], each["finalized"]) == ("moldau.version", 6)
            for each in site.query("cluster", "features")))
        site.tier("sync")
        site[1].stop()
        site[1].command[0] = RELEASED
        site.start()
        site.run("config", "set", "topic", "orders", "local.retention.ms=1")
        site.wait_until_cold("orders")
        expect(site.read("orders") == written, "the orders")
        site.tier("check", "--read-all")


@since(0, 7)
@before(0, 8)
def test_partitions_lead_during_an_upgrade_after_a_copy_has_taken_over(folder):
    roles = ["broker,controller", "broker"]
    with Site(folder, "site", roles, start=False) as site, twin(folder, site, roles) as copy:
        start_released(site)
        site.tiered("orders", 1, "min.insync.replicas=1")
        site.tier("sync")
        stop(site)
        copy_disks(site, copy)
        copy.start()
        copy.run("cluster", "features", "upgrade", "moldau.version=6")
        copy.take_over()
        copy.lose()
        site[1].command[0] = MOLDAU
        site.start(site[1])
        wait_until_read_only(site)
        site.write("orders", ["order"])
        expect(site.read("orders") == ["order"], "the partition serves")


@since(0, 7)
@guards("upgrade")
def test_a_cluster_at_level_5_rolls_both_ways_after_a_copy_has_reached_level_6(folder):
    tier = "remote.log.storage.system.enable"
    roles = ["broker,controller", "broker"]
    with Site(folder, "site", roles, {tier: "false"}, start=False) as site, \
            twin(folder, site, roles) as copy:
        start_released(site)
        site.run("cluster", "features", "upgrade", "moldau.version=5")
        stop(site)
        for node in site:
            node.settings[tier] = "true"
        site.start()
        site.tiered("orders", 1, "min.insync.replicas=1")
        site.wait("both write", lambda: all(node.metric("moldau_tier_usable") for node in site))
        stop(site)
        copy_disks(site, copy)
        copy.start()
        copy.run("cluster", "features", "upgrade", "moldau.version=6")
        copy.tier("sync", status=None)
        copy.lose()
        site.start()
        for binary in (MOLDAU, RELEASED):
            for node in reversed(list(site)):
                node.stop()
                node.command[0] = binary
                site.start(node)
                site.write("orders", ["order"])
                expect(not found(site.tier("sync"), "owed"), "deletions are on hold")
        expect(len(site.objects("eras/[!.]*")) == 1, "the cluster has one chain")
