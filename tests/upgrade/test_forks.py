"""The release notes no source of a fork. This build does, and the release must take that note."""

from tests.cluster.erasing import COMPACTED, erase, remains
from tests.lib.harness import MOLDAU, expect
from tests.lib.regions import Region
from tests.upgrade.releases import RELEASED, restart_as, start_released


def run_with(region, binary):
    region.binary = binary
    restart_as(region, region[1], binary)


def test_an_erasure_finds_the_forks_of_both_releases(folder):
    small = {"moldau.journal.bytes": 4 << 20, "moldau.disk.reserve.bytes": 1 << 20}
    with Region(folder, "eu", 1, small, start=False) as eu:
        start_released(eu)
        for topic in ("players", "wallets"):
            eu.create_topic(topic, 1, *COMPACTED)
            for key in (topic, "ann"):
                eu.run("produce", topic, "--key", key, text="value\n")
            eu.run("topic", "fork", topic, f"old-{topic}")
        run_with(eu, MOLDAU)
        eu.run("topic", "fork", "players", "new")
        run_with(eu, RELEASED)
        eu.run("config", "set", "topic", "new", "retention.ms=1000000")
        run_with(eu, MOLDAU)
        receipt = erase(eu, "players", "ann", status=1)
        left = sorted(each["reason"].split()[0] for each in remains(receipt, "topic"))
        expect(left == ["new", "old-players"], f"{receipt}")
