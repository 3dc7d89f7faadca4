"""Merges go on without a repeat beside released regions, through an upgrade, and back."""

import collections

from tests.lib.harness import MOLDAU, expect, guards
from tests.lib.regions import Region, merge_all, wait_until_merged
from tests.upgrade.releases import RELEASED, restart_as, start_released

KEYED = ("-K", ":")
TABLE = ("--config", "cleanup.policy=compact")


class Writes:
    def __init__(self):
        self.values, self.table = [], {}

    def add(self, *regions, table=True):
        for region in regions:
            values = [f"{region.name}-{len(self.values) + n}" for n in range(4)]
            self.values += values
            for partition in (0, 1):
                region.write("chat", values[partition::2], "-p", partition)
            if table:
                self.table |= {"last": values[0], region.name: values[0]}
                region.write("scores", [f"last:{values[0]}", f"{region.name}:{values[0]}"], *KEYED)

    def expect_in(self, *regions):
        """Twice, since a region passes on what it has imported."""
        for _ in range(2):
            wait_until_merged(regions, "chat", *["scores"] * bool(self.table))
        for region in regions:
            region.wait(f"{region.name} has all",
                        lambda region=region: set(region.values("chat")) >= set(self.values))
            repeats = collections.Counter(region.values("chat")) - collections.Counter(self.values)
            expect(not repeats, f"{region.name} repeats {repeats}")
            if self.table:
                region.wait(f"{region.name} has {self.table}",
                            lambda region=region: region.table("scores") == self.table)


@guards("links")
def test_a_merge_rolls_there_and_back(folder):
    with (Region(folder, "eu", 3, start=False) as eu, Region(folder, "us", start=False) as us,
          Region(folder, "asia", start=False) as asia):
        regions, writes = (eu, us, asia), Writes()
        for region in regions:
            start_released(region)
            region.create_topic("chat", 2)
            region.create_topic("scores", 2, *TABLE)
            # This build would not let these three tables join.
            region.write("scores", [f"early-{region.name}:1"], *KEYED)
            writes.table[f"early-{region.name}"] = "1"
        merge_all(regions, "chat|scores")
        writes.expect_in(*regions)
        steps = [(us, us[1]), *((eu, node) for node in eu), (asia, asia[1])]
        for binary in (MOLDAU, RELEASED):
            for region, node in steps:
                # The region gets the next records of asia by two ways, or later.
                us.run("link", "pause", "asia")
                writes.add(*regions)
                restart_as(region, node, binary)
                us.run("link", "resume", "asia")
                writes.expect_in(*regions)


@guards("links")
def test_an_upgrade_brings_a_replaced_region_the_records_of_the_lost_one(folder):
    with (Region(folder, "eu") as eu, Region(folder, "us") as us,
          Region(folder, "new", start=False) as new):
        writes = Writes()
        start_released(new)
        for region in (eu, us, new):
            region.create_topic("chat", 2)
        merge_all((eu, us), "chat")
        for region in (eu, us, eu):
            writes.add(region, table=False)
            writes.expect_in(eu, us)
        us[1].kill()
        eu.run("link", "delete", "us")
        eu.run("link", "forget", us.id)
        merge_all((eu, new), "chat")
        writes.add(eu, new, table=False)
        wait_until_merged((eu, new), "chat")
        expect(not any("us" in each for each in new.values("chat")), "the release takes them")
        # The second reading begins below the source's start, which is no gap.
        eu.run("topic", "trim", "chat", "-p", 0, "--before", 2, "--execute")
        for binary in (MOLDAU, RELEASED, MOLDAU):
            restart_as(new, new[1], binary)
            new.wait_for_no_lag("eu", "chat")
            expect(sorted(new.values("chat")) == sorted(writes.values), new.values("chat"))
            writes.add(eu, table=False)
        expect(not new.link("eu")["topics"][0]["skipped"], new.link("eu"))
        expect(new[1].log.read_text().count("again, for the records") == 2, "once a partition")


@guards("links")
def test_a_standby_that_has_replaced_a_region_stays_a_member(folder):
    with (Region(folder, "eu", start=False) as eu, Region(folder, "us", start=False) as us,
          Region(folder, "spare", start=False) as spare):
        writes = Writes()
        for region in (eu, us, spare):
            start_released(region)
        for region in (eu, us):
            region.create_topic("chat", 2)
        merge_all((eu, us), "chat")
        spare.link_from(eu, "chat")
        writes.add(eu, us, table=False)
        writes.expect_in(eu, us)
        us.run("link", "delete", "eu")
        writes.add(eu, table=False)
        spare.wait("the cut", lambda: len(spare.values("chat", "--isolation", "read_committed"))
                   == len(writes.values))
        eu[1].stop()
        spare.run("link", "failover", "eu")
        spare.run("link", "delete", "eu")
        merge_all((us, spare), "chat")
        writes.expect_in(us, spare)
        for region in (us, spare):
            restart_as(region, region[1], MOLDAU)
            writes.add(us, spare, table=False)
            writes.expect_in(us, spare)
        # us has the first records of eu under that origin, and the standby has them as its own.
        with Region(folder, "asia") as asia:
            asia.create_topic("chat", 2)
            for region in (us, spare):
                asia.link_from(region, "chat", mode="merge")
                region.link_from(asia, "chat", mode="merge")
            writes.add(asia, table=False)
            writes.expect_in(us, spare, asia)


@guards("links", "one-writer")
def test_a_writer_does_not_become_the_mirror_of_a_region_that_merges_it(folder):
    with Region(folder, "eu", start=False) as eu, Region(folder, "uk", start=False) as uk:
        for region in (eu, uk):
            start_released(region)
        eu.create_topic("t", 1)
        eu.write("t", ["first"])
        uk.link_from(eu, "t")
        uk.wait_for_no_lag("eu", "t")
        uk.run("link", "delete", "eu")
        uk.run("link", "failover", "eu", "--take-over")
        uk.write("t", ["own"])
        uk.link_from(eu, "t", mode="merge")
        uk.wait_for_no_lag("eu", "t")
        for region in (eu, uk):
            restart_as(region, region[1], MOLDAU)
        eu.link_from(uk, "t")
        eu.wait_for_state("uk", "t", "refused", f"moldau link forget {uk.id}")
        uk.run("link", "delete", "eu")
        eu.run("link", "forget", uk.id, "--topic", "t")
        uk.write("t", ["later"])
        eu.wait("eu mirrors uk", lambda: eu.values("t") == ["first", "own", "later"])
