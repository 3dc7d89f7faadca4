"""Who writes a topic after promotions, deletions and changes of a link."""

from tests.lib.harness import expect, guards
from tests.lib.regions import Region, merge_all, wait_until_merged


def refuses_writes(region, topic, saying):
    region.wait(f"{region.name} refuses writes", lambda: saying in region.run(
        "produce", topic, "--timeout", 5, text="probe\n", status=None).stderr)


def has(region, topic, wanted):
    region.wait(f"{region.name} has {wanted}",
                lambda: sorted(region.values(topic)) == sorted(wanted))


def side_values(region, link, topic):
    return region.values(region.wait_for_state(link, topic, "mirroring")["side_topic"])


@guards("one-writer")
def test_a_deleted_topic_comes_back_only_on_request(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("t", 1)
        eu.write("t", ["a", "b"])
        us.link_from(eu, "t")
        us.wait_for_no_lag("eu", "t")
        eu.link_from(us, "t")
        eu.refuses("has a topic t", "link", "undelete", "us", "--topic", "t")
        eu.refuses("no note", "link", "undelete", "us", "--topic", "other")
        eu.run("topic", "delete", "t")
        eu.wait_for_state("us", "t", "refused", "moldau link undelete us --topic t")
        expect(not eu.query("topic", "list"), "the topic is back")

        eu.run("link", "undelete", "us", "--topic", "t")
        eu.wait_for_no_lag("us", "t")
        us.wait_for_state("eu", "t", "stopped", "circle")
        eu.run("link", "failover", "us")
        eu.write("t", ["c"])
        has(us, "t", "abc")


@guards("one-writer", short=True)
def test_of_three_writers_the_last_one_stays_and_no_record_is_lost(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us, Region(folder, "ap") as ap:
        eu.create_topic("t", 1)
        eu.write("t", ["a"])
        for standby in (us, ap):
            standby.link_from(eu, "t")
            standby.wait_for_no_lag("eu", "t")
        for standby in (us, ap):
            standby.run("link", "pause", "eu")
            standby.run("link", "failover", "eu")
        for region in (eu, us, ap):
            region.write("t", [region.name])
        # Neither of the others has a link from ap: its visits tell them.
        ap.link_from(us, "t")
        ap.run("link", "resume", "eu")
        for region in (eu, us):
            refuses_writes(region, "t", "is fenced")
        us.link_from(ap, "t")
        eu.link_from(ap, "t")
        for region in (eu, us):
            has(region, "t", ["a", "ap"])
            kept = [value for value in side_values(region, "ap", "t") if value != "probe"]
            expect(kept == [region.name], kept)


@guards("one-writer")
def test_a_writer_that_missed_two_terms_fails_back_and_so_does_its_mirror(folder):
    with (Region(folder, "eu") as eu, Region(folder, "us") as us, Region(folder, "ap") as ap,
          Region(folder, "near") as near):
        eu.create_topic("t", 1)
        eu.write("t", ["a"])
        for region, source in ((us, eu), (near, eu), (ap, us)):
            region.link_from(source, "t")
            region.wait_for_no_lag(source.name, "t")
        us.run("link", "delete", "eu")
        us.run("link", "failover", "eu", "--take-over")
        eu.write("t", ["tail-1", "tail-2"])
        near.wait_for_no_lag("eu", "t")
        us.write("t", ["b"])
        ap.wait_for_no_lag("us", "t")
        ap.run("link", "switchover", "us")
        ap.write("t", ["c", "d"])
        eu.link_from(ap, "t")
        for region, link in ((eu, "ap"), (near, "eu")):
            has(region, "t", "abcd")
            kept = side_values(region, link, "t")
            expect(kept == ["tail-1", "tail-2"], kept)


@guards("links")
def test_a_link_copies_only_what_its_pattern_matches_now(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        for topic in ("kept", "left"):
            eu.create_topic(topic, 1)
        us.link_from(eu, "kept|left")
        us.wait_for_no_lag("eu", "kept", "left")
        us.run("link", "alter", "eu", "--topics", "kept")
        us.wait_for_state("eu", "left", "refused", "pattern does not match")
        for topic in ("left", "kept"):
            eu.write(topic, ["a"])
        has(us, "kept", "a")
        expect(not us.values("left"), "it is still copied")
        refuses_writes(us, "left", "read-only")
        us.run("link", "create", "second", "--source", eu.bootstrap, "--topics", "left")
        has(us, "left", "a")


@guards("links")
def test_a_merged_topic_keeps_its_kind(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        for region in (eu, us):
            region.create_topic("t", 1)
        merge_all((eu, us), "t")
        wait_until_merged((eu, us), "t")
        compact = ("config", "set", "topic", "t", "cleanup.policy=compact")
        eu.refuses("Create a new topic", *compact)
        eu.run("config", "set", "topic", "t", "retention.ms=1d")
        for region, other in ((eu, us), (us, eu)):
            region.run("link", "alter", other.name, "--topics", "none")
            region.wait_for_state(other.name, "t", "refused", "pattern does not match")
        for region, other in ((eu, us), (us, eu)):
            region.run("link", "forget", other.id)
            region.run(*compact)
        eu.run("link", "alter", "us", "--topics", "t")
        eu.wait_for_state("us", "t", "refused", "another cleanup.policy")
