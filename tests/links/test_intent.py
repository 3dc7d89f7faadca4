"""Tests at a standby leave production alone, and a switchover compares where the logs start."""

import os

from tests.cluster.test_incomplete_lists import OPEN_ACLS, deny
from tests.lib.harness import expect, guards
from tests.lib.regions import Region


def link_both_ways(eu, us):
    eu.create_topic("t", 1)
    eu.write("t", "ab")
    us.link_from(eu, ".*")
    us.wait_for_no_lag("eu", "t")
    eu.link_from(us, ".*")
    eu.wait_for_state("us", "t", "standby")


def has(region, wanted):
    region.wait(f"{region.name} has {wanted}", lambda: region.values("t") == list(wanted))


@guards("one-writer")
def test_a_rehearsal_touches_neither_production_nor_a_real_failover(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        link_both_ways(eu, us)
        eu.run("consume", "t", "--group", "g", "--from", "beginning", "--exit")
        us.wait("the offset is copied", lambda: us.committed("g") == {("t", 0): 2})
        made = us.query("link", "rehearse", "eu")
        us.write("__rehearsal.t", "xy", "--transactional-id", "trial")
        read = us.run("consume", "__rehearsal.t", "--group", "__rehearsal.g", "--exit",
                      "--isolation", "read_uncommitted").stdout
        expect(read.split() == ["x", "y"], read)
        us.refuses("exists", "link", "rehearse", "eu")
        eu.write("t", "c")
        has(us, "abc")

        us.run("link", "failover", "eu")
        us.write("t", "d")
        has(eu, "abcd")
        expect(us.committed("g") == {("t", 0): 2}, us.committed("g"))
        expect(len(eu.link("us")["topics"]) == 1, "the way back has copied the fork")

        def has_setting(group):
            return "51234" in us.run("config", "describe", "group", group).stdout

        for group in ("g", "__rehearsal.g"):
            us.run("config", "set", "group", group, "consumer.session.timeout.ms=51234")
        us.wait("the settings hold", lambda: has_setting("__rehearsal.g"))
        expect(us.query("link", "rehearse", "eu", "--end") == made, made)
        us.wait("the rehearsal's setting is gone", lambda: not has_setting("__rehearsal.g"))
        expect(has_setting("g"), "production's group has lost its setting")
        us.wait("the fork is gone", lambda: us.run(
            "topic", "describe", "__rehearsal.t", status=None).returncode == 1)


def test_a_rehearsal_skips_a_group_that_its_user_may_not_describe(folder):
    with Region(folder, "eu") as eu, Region(folder, "us", settings=OPEN_ACLS) as us:
        eu.create_topic("t", 1)
        eu.write("t", "a")
        us.link_from(eu, "t")
        us.wait_for_no_lag("eu", "t")
        us.create_topic("other", 1)
        us.run("group", "reset", "payroll", "--topic", "other", "--to", "end", "--execute")
        deny(us, "group:payroll")
        said = us.run("link", "rehearse", "eu", "--topic", "t").stderr
        expect("group payroll is left out" in said, said)
        expect(us.values("__rehearsal.t") == ["a"], "the fork lacks its record")


@guards("one-writer")
def test_the_failover_of_a_deleted_link_replaces_the_writer_only_on_request(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        def make_copy(value):
            us.run("link", "delete", "eu")
            said = us.run("link", "failover", "eu").stderr
            us.write("t", value)
            eu.wait_for_state("us", "t", "refused", "two writers")
            expect("--take-over" in said, said)
            us.link_from(eu, ".*")
            us.wait_for_state("eu", "t", "promoted", "two writers")
            us.wait("the check tells it", lambda: "two writers" in us.run(
                "check", status=None).stdout)

        link_both_ways(eu, us)
        make_copy("x")
        eu.write("t", "c")
        us.run("topic", "delete", "t")
        has(us, "abc")
        eu.wait_for_state("us", "t", "standby")

        make_copy("d")
        us.run("link", "failover", "eu", "--take-over")
        has(eu, "abcd")


@guards("one-writer")
def test_a_new_link_follows_only_the_copies_that_have_taken_over(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        for topic in ("moved", "tested"):
            eu.create_topic(topic, 1)
        us.link_from(eu, ".*")
        us.wait_for_no_lag("eu", "moved", "tested")
        us.run("link", "delete", "eu")
        us.run("link", "failover", "eu")
        us.run("link", "failover", "eu", "--topic", "moved", "--take-over")
        eu.link_from(us, ".*")
        eu.wait_for_no_lag("us", "moved")
        eu.wait_for_state("us", "tested", "refused", "two writers")
        eu.write("tested", "a")


@guards("one-writer")
def test_a_forgotten_new_writer_that_returns_does_not_fence_production(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("t", 1)
        us.link_from(eu, "t")
        us.wait_for_no_lag("eu", "t")
        us.run("link", "switchover", "eu")
        us[1].kill()
        eu.run("link", "forget", us.id)
        us.start()
        us.wait_for_state("eu", "t", "promoted", "two writers")
        eu.write("t", "a")


@guards("one-writer")
def test_a_way_back_names_the_mirror_of_a_deleted_topic(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        link_both_ways(eu, us)
        eu.run("topic", "delete", "t")
        eu.create_topic("t", 1)
        eu.wait_for_state("us", "t", "refused", "Delete that copy at the source")


@guards("links")
def test_old_records_that_the_mirror_lacks_bar_a_switchover_unless_they_have_expired(folder):
    # The source does not get round to deleting anything.
    lazy = {"log.retention.check.interval.ms": 3_600_000, "log.initial.task.delay.ms": 3_600_000}
    prompt = {"log.retention.check.interval.ms": 100, "log.initial.task.delay.ms": 0}
    with Region(folder, "eu", settings=lazy) as eu, Region(folder, "us", settings=prompt) as us:
        topics = {"kept": -1, "expired": 1}
        for topic, retention in topics.items():
            eu.create_topic(topic, 1, "-c", f"retention.ms={retention}")
            eu.write(topic, "ab")
        eu.create_topic("full", 1, "-c", "retention.bytes=1", "-c", "segment.bytes=1048576")
        eu.write("full", [os.urandom(400_000).hex() for _ in range(4)])
        eu.run("config", "set", "topic", "kept", "retention.bytes=1000000")
        us.link_from(eu, ".*", "--own-settings", "retention.ms")
        us.wait_for_no_lag("eu", "full")
        us.wait("the full mirror has lost a segment", lambda: us.query(
            "topic", "describe", "full", "--offsets")[0]["partitions"][0]["earliest"] > 0)
        us.wait_for_no_lag("eu", *topics)
        for topic in topics:
            us.run("config", "set", "topic", topic, "retention.ms=1")
        us.wait("the mirrors are empty", lambda: not any(map(us.values, topics)))
        said = us.run("link", "verify", "eu", "--topic", "kept").stdout
        expect("lacks the source's oldest records" in said, said)
        us.refuses("The source has offsets 0 to 1 of partition 0", "link", "switchover", "eu")
        told = us.query("link", "switchover", "eu", "--accept-loss")
        expect(not told["nothing_lost"], told)
        expect([each["topic"] for each in told["doubts"]] == ["kept"], told)


def test_a_chain_says_that_it_does_not_compare_with_the_writer(folder):
    def says_so(region, command, link):
        return "The source is a mirror itself" in region.run("link", command, link).stdout

    with Region(folder, "eu") as eu, Region(folder, "us") as us, Region(folder, "ap") as ap:
        eu.create_topic("orders", 1)
        eu.write("orders", ["one"])
        for region, source in ((us, eu), (ap, us)):
            region.link_from(source, "orders")
            region.wait_for_no_lag(source.name, "orders")
        for command in ("describe", "verify"):
            ap.wait(f"{command} names the chain", lambda one=command: says_so(ap, one, "us"))
            expect(not says_so(us, command, "eu"), f"{command} doubts a mirror of the writer")
        ap.wait("a healthy chain has no problem", lambda: not ap.link("us")["topics"][0]["problem"])
        us.run("link", "pause", "eu")
        eu.write("orders", ["two", "three"])
        ap.wait_for_state("us", "orders", "mirroring", "lacks 2 records")
