"""This build notes who has ordered dead letters. The release must take such a group."""

from tests.lib.harness import expect
from tests.lib.regions import Region
from tests.upgrade.releases import RELEASED, start_released

KEY = "errors.deadletterqueue.topic.name"


def test_a_released_standby_and_controller_take_a_group_with_dead_letters(folder):
    # A principal that is bound to a region is noted also without ACLs.
    bound = {"moldau.residency.principals": "User:ANONYMOUS=eu"}
    with Region(folder, "eu", 1, bound) as eu, Region(folder, "us", start=False) as us:
        start_released(us)
        eu.create_topic("jobs", 1)
        eu.write("jobs", ["a"])
        eu.run("group", "reset", "workers", "--topic", "jobs", "--to", "end", "--execute")
        eu.run("config", "set", "group", "workers", f"{KEY}=dlq.jobs")
        us.create_topic("dlq.jobs", 1)
        us.link_from(eu, "jobs")
        us.wait_for_no_lag("eu", "jobs")
        us.run("link", "switchover", "eu")
        expect("dlq.jobs" in us.run("config", "describe", "group", "workers").stdout, "no copy")
        for node in eu:
            node.stop()
            node.command[0] = RELEASED
        eu.start()
        eu.run("config", "set", "group", "workers", "share.delivery.count.limit=3")
