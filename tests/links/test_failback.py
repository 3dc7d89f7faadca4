"""Failing back, and the groups that have read the records which it cuts off."""

import contextlib
import subprocess

from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, expect, guards
from tests.lib.regions import Region


@contextlib.contextmanager
def member(region, group, topic):
    command = [MOLDAU, "consume", topic, "--group", group, "-b", region.bootstrap]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            region.wait(f"{group} has a member",
                        lambda: region.query("group", "describe", group)[0]["members"])
            yield
            process.terminate()
            process.wait(WAIT_SECONDS_MAX)
        finally:
            process.kill()


@guards("links")
def test_failing_back_waits_for_the_members_of_a_group_that_must_move_back(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        def read(group):
            return eu.run("consume", "orders", "--group", group, "--from", "beginning",
                          "--exit").stdout.split()

        for topic in ("orders", "other"):
            eu.create_topic(topic, 1)
        eu.write("orders", ["a", "b"])
        read("audit")
        us.link_from(eu, "orders", "--groups", "")
        us.wait_for_no_lag("eu", "orders")
        us.run("link", "pause", "eu")
        us.run("link", "failover", "eu")
        eu.write("orders", ["lost-1", "lost-2"])
        read("billing")
        us.write("orders", ["c", "d", "e"])
        # The members read another topic, so that only the link can move the offsets in this one.
        with member(eu, "audit", "other"):
            with member(eu, "billing", "other"):
                eu.link_from(us, "orders", "--groups", "")
                eu.wait_for_state("us", "orders", "failing-back", "the group billing has members")
                expect(eu.committed("billing")["orders", 0] == 4, eu.committed("billing"))
                expect("c" not in eu.values("orders"), "it mirrors before the group is moved back")
            # This group has read nothing that is cut off, so its member holds nothing up.
            eu.wait_for_no_lag("us", "orders")
        for group in ("audit", "billing"):
            found = read(group)
            expect(found == ["c", "d", "e"], f"{group} goes on with {found}")
