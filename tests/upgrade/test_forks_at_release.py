"""This build merges forks that the release has made."""

from tests.lib.harness import MOLDAU, expect
from tests.upgrade.releases import before
from tests.upgrade.test_rolling import Region, start_released


@before(0, 9)
def test_forks_without_a_note_of_their_sources_merge_no_record_twice(folder):
    with Region(folder, "eu", start=False) as eu, Region(folder, "us", start=False) as us:
        pairs = (eu, us), (us, eu)
        for region in eu, us:
            start_released(region)
            region.create_topic("bets", 1)
            region.write("bets", [region.name])
        for region, other in pairs:
            region.link_from(other, "bets", mode="merge")
            region.wait_for_no_lag(other.name, "bets")
            region.run("link", "delete", other.name)
        for region in eu, us:
            region.write("bets", [f"unmerged-{region.name}"])
            region.run("topic", "fork", "bets", "copy")
            region[1].stop()
            region.binary = region[1].command[0] = MOLDAU
            region.start()
            region.write("copy", [f"later-{region.name}"])
        for region, other in pairs:
            region.link_from(other, "copy", mode="merge")
            region.wait_for_no_lag(other.name, "copy")
            found = sorted(region.values("copy"))
            expect(found == ["eu", "later-eu", "later-us", "unmerged-eu", "unmerged-us", "us"],
                   found)
