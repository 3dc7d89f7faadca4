"""Links beside a release without lineages, and moldau.version 3."""

import subprocess

from tests.lib.harness import MOLDAU, expect
from tests.lib.regions import Region
from tests.upgrade.releases import RELEASED, before


def restart_as(region, binary):
    region[1].stop()
    region[1].command[0] = binary
    region.start()


def level(region):
    return next(each["finalized"] for each in region.query("cluster", "features")
                if each["feature"] == "moldau.version")


@before(0, 4)
def test_a_topic_moves_between_releases_and_levels(folder):
    written = []

    def move(source, target):
        target.wait_for_no_lag(source.name, "t")
        target.run("link", "switchover", source.name)
        written.append(f"record {len(written)}")
        target.write("t", written[-1:])
        source.wait("it has failed back", lambda: source.values("t") == written)

    with Region(folder, "old", start=False) as old, Region(folder, "new") as new:
        old[1].command[0] = RELEASED
        old.format()
        old.start()
        old.create_topic("t", 1)
        new.link_from(old, "t")
        old.link_from(new, "t")
        move(old, new)
        move(new, old)
        expect(level(new) == 3, level(new))

        restart_as(old, MOLDAU)
        move(old, new)
        expect(level(old) == 0, level(old))
        old.run("cluster", "features", "upgrade", "moldau.version=3")
        move(new, old)

        old.run("cluster", "features", "downgrade", "moldau.version=0", status=1)
        # Release 0.1.0 serves no level at all.
        if " 0.1." in subprocess.check_output([RELEASED, "--version"], text=True):
            return
        old.run("cluster", "features", "downgrade", "moldau.version=1")
        restart_as(old, RELEASED)
        move(old, new)
        expect([each["topic"] for each in old.query("topic", "list")] == ["t"], "it had a tail")
