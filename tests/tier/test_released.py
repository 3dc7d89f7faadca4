"""What released/make_site.py wrote with a release opens with its disk, and is restored without."""

import tarfile

from tests.cluster.stored.make_cluster import clusters
from tests.cluster.stored.rules import expect_rules, expect_the_level
from tests.lib.harness import expect, guards
from tests.tier.released.make_site import ORDERS, PRICES, SETTINGS, archive_of
from tests.tier.sites import Site

# Releases before 0.9.0 took no cuts, so their transactions can be torn.
NO_CUT = "--accept-loss"


def unpack(folder, commit):
    with tarfile.open(archive_of(commit)) as archive:
        archive.extractall(folder)


def expect_it_goes_on(site, *sync_options):
    def taken(*options):
        return site.run("consume", "orders", "--exit", *options).stdout.splitlines()

    expect(site.read("orders") == ORDERS, "the orders")
    expect(taken("--group", "billing") == ORDERS[100:], "the group's offset")
    expect(taken("--share-group", "workers") == ORDERS[50:], "the share group's start offset")
    expect(site.read("plans") == ["silver", "free"], "the compacted topic")
    expect("alice" in site.run("user", "list").stdout, "the user")
    expect("alice" in site.run("acl", "list").stdout, "the ACL")
    site.write("payments", ["new"], "--transactional-id", "payer")
    site.wait("read_committed gives the committed payments", lambda: site.read(
        "payments", "--isolation", "read_committed") == ["committed", "." * 900, "new"])
    site.tier("sync", *sync_options)
    site.tier("check", "--read-all")
    expect_the_level(site)


def expect_it_opens(folder, commit, *sync_options):
    with Site(folder, "old", 1, SETTINGS, start=False) as site:
        unpack(folder, commit)
        site.start()
        expect_it_goes_on(site, *sync_options)


def expect_it_is_restored(folder, commit, *options):
    unpack(folder, commit)
    with Site(folder, "new", 1, SETTINGS) as site:
        result = site.restore(Site(folder, "old"), "--take-over", *options)
        expect_it_goes_on(site)
    return result


@guards("upgrade", "tier")
def test_a_node_of_7b8dc9ff_opens_with_its_store(folder):
    # The node has other addresses, so its deletions are on hold.
    expect_it_opens(folder, "7b8dc9ff", "--take-over")


@guards("upgrade", "restore")
def test_a_store_of_7b8dc9ff_is_restored(folder):
    expect_it_is_restored(folder, "7b8dc9ff", NO_CUT)


@guards("upgrade", "tier")
def test_a_node_of_ed7885bb_opens_with_its_store(folder):
    expect_it_opens(folder, "ed7885bb", "--take-over")


@guards("upgrade", "restore")
def test_a_store_of_ed7885bb_is_restored(folder):
    expect_it_is_restored(folder, "ed7885bb", NO_CUT)


@guards("upgrade", "tier")
def test_a_node_of_4e1cc0ea_opens_with_its_store(folder):
    expect_it_opens(folder, "4e1cc0ea", "--take-over")


@guards("upgrade", "restore")
def test_a_store_of_4e1cc0ea_is_restored(folder):
    expect_it_is_restored(folder, "4e1cc0ea", NO_CUT)


@guards("upgrade", "tier")
def test_a_node_of_0d8c2718_opens_with_its_store(folder):
    # The unpacked disk is a copy, which releases from 0.8.0 on can tell.
    expect_it_opens(folder, "0d8c2718", "--take-over")


@guards("upgrade", "restore")
def test_a_store_of_0d8c2718_is_restored(folder):
    expect_it_is_restored(folder, "0d8c2718", NO_CUT)


@guards("upgrade", "tier")
def test_a_node_of_81278e51_opens_with_its_store(folder):
    expect_it_opens(folder, "81278e51", "--take-over")


@guards("upgrade", "restore")
def test_a_store_of_81278e51_is_restored(folder):
    expect_it_is_restored(folder, "81278e51")


@guards("upgrade", "tier")
def test_a_node_of_2a15de8c_opens_with_its_store(folder):
    expect_it_opens(folder, "2a15de8c", "--take-over")


@guards("upgrade", "restore")
def test_a_store_of_2a15de8c_is_restored(folder):
    expect_it_is_restored(folder, "2a15de8c")


@guards("upgrade", "tier")
def test_a_node_of_d456742a_opens_with_its_store(folder):
    expect_it_opens(folder, "d456742a", "--take-over")


@guards("upgrade", "restore")
def test_a_store_of_d456742a_is_restored(folder):
    result = expect_it_is_restored(folder, "d456742a")
    expect(result["backups"][0]["cut_age_ms"] >= 0, f"the restore has found no cut: {result}")


@guards("upgrade", "tier")
def test_a_node_of_3836a958_opens_with_its_store(folder):
    expect_it_opens(folder, "3836a958", "--take-over")


@guards("upgrade", "restore")
def test_a_store_of_3836a958_is_restored(folder):
    expect_it_is_restored(folder, "3836a958")


@guards("upgrade", "tier")
def test_a_node_of_03e7f693_opens_with_its_store(folder):
    expect_it_opens(folder, "03e7f693", "--take-over")


@guards("upgrade", "restore")
def test_a_store_of_03e7f693_is_restored_with_an_inline_index(folder):
    unpack(folder, "03e7f693")
    with Site(folder, "new", 1, SETTINGS) as site:
        site.restore(Site(folder, "old"), "--take-over")
        expect(site.read("notes") == ["first", "inline"], "the notes")
        expect_it_goes_on(site)


@guards("upgrade", "tier")
def test_a_node_of_65fd3122_opens_with_its_store_its_link_and_its_rules(folder):
    with clusters(folder) as (_, source), Site(folder, "old", 1, SETTINGS, start=False) as site:
        unpack(folder, "65fd3122")
        site.start()
        expect_it_goes_on(site, "--take-over")
        expect_rules(site)
        expect(site.read("prices") == PRICES, "the mirror")
        source.start()
        source.write("prices", ["new"])
        site.wait("the link goes on", lambda: site.read("prices") == [*PRICES, "new"])


@guards("upgrade", "restore")
def test_a_store_of_65fd3122_is_restored_with_its_mirror_and_its_rules(folder):
    unpack(folder, "65fd3122")
    with Site(folder, "new", 1, SETTINGS) as site:
        site.restore(Site(folder, "old"), "--take-over")
        expect(site.read("notes") == ["first", "inline"], "the notes")
        expect(site.read("prices") == PRICES, "the mirror")
        expect_it_goes_on(site)
        expect_rules(site, is_restored=True)
