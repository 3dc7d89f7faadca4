"""What a promotion takes along and what it leaves: defaults, deletions, and the offsets of groups
that wait. test_twin.py compares the result of whole drills."""

import json
import os
import time

from tests.cluster.test_incomplete_lists import OPEN_ACLS, deny
from tests.lib.harness import expect, guards
from tests.lib.outcomes import Inconclusive
from tests.lib.regions import Region
from tests.links.test_cut import open_transaction
from tests.links.test_promotion import offset_in_transaction

AUTO_CREATES = {"auto.create.topics.enable": "true"}


def link_both_ways(eu, us, topics, *options):
    for topic in topics:
        eu.create_topic(topic, 1)
        eu.write(topic, "abcd")
    us.link_from(eu, ".*", *options)
    us.wait_for_no_lag("eu", *topics)
    eu.link_from(us, ".*")


def switch(to, source, topic="t"):
    to.wait_for_no_lag(source.name, topic)
    report = to.query("link", "switchover", source.name)
    source.wait_for_no_lag(to.name, topic)
    return report


def trim(region, topic, before):
    region.run("topic", "trim", topic, "--before", before, "--execute")


def own_settings(region, topic):
    (described,) = region.query("topic", "describe", topic)
    return {key: value for key, value in described["configs"].items()
            if not key.startswith("moldau.link.")}


def names(region):
    return {each["topic"] for each in region.query("topic", "list")}


@guards("links")
def test_a_default_returns_as_a_default_from_a_standby_with_other_defaults(folder):
    with Region(folder, "eu", settings={"log.retention.ms": 86_400_000}) as eu, Region(
            folder, "us", settings={"log.retention.ms": 3_600_000,
                                    "message.max.bytes": 5_000_000}) as us:
        link_both_ways(eu, us, ["t"])
        eu.run("config", "set", "topic", "t", "retention.bytes=-1")
        us.run("config", "set", "topic", "t", "moldau.lookup=true")
        switch(us, eu)
        kept = own_settings(us, "t")
        expect(kept["retention.ms"] == "86400000" and "cleanup.policy" not in kept, kept)
        eu.run("config", "set", "broker", "all", "log.retention.ms=2d")
        switch(eu, us)
        expect(own_settings(eu, "t") == {"retention.bytes": "-1"}, own_settings(eu, "t"))


@guards("links")
def test_a_default_that_changes_at_the_passive_cluster_may_only_lengthen_a_retention(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        link_both_ways(eu, us, ["t"])
        for default, stays in (("30d", {}), ("1h", {"retention.ms": "2592000000"})):
            switch(us, eu)
            eu.run("config", "set", "broker", "all", f"log.retention.ms={default}")
            switch(eu, us)
            expect(own_settings(eu, "t") == stays, f"{default}: {own_settings(eu, 't')}")


@guards("links")
def test_a_switchover_deletes_nothing_and_raises_only_the_groups_of_the_source(folder):
    with Region(folder, "eu", nodes=3) as eu, Region(folder, "us") as us:
        link_both_ways(eu, us, ["t", "whole"])
        eu.run("group", "reset", "behind", "--topic", "t", "--to", "beginning", "--execute")
        us.run("consume", "t", "--group", "near", "--from", "beginning", "--count", 1)
        trim(eu, "t", 2)
        said = us.run("link", "switchover", "eu", "--dry-run").stderr
        expect("deleted old records of t," in said, said)
        report = switch(us, eu)
        expect(report["nothing_lost"] and report["topics_untrimmed"] == ["t"], report)
        expect(us.values("t") == list("abcd"), us.values("t"))
        offsets = [us.committed(group)["t", 0] for group in ("behind", "near")]
        expect(offsets == [2, 1], offsets)
        expect('_messagesin_total{topic="t"} 4\n' in us[1].get("/metrics?names=kafka")[1],
               "the copied records are not counted")
        eu.run("link", "verify", "us", status=1)
        trim(us, "t", 3)
        expect(switch(eu, us)["nothing_lost"], "the mirror has all that its source has")
        expect(eu.values("t") == ["c", "d"], eu.values("t"))
        expect(eu.committed("behind") == {("t", 0): 3}, eu.committed("behind"))


@guards("links")
def test_what_a_former_writer_has_trimmed_bars_the_way_back_until_groups_have_passed_it(folder):
    def reset(offset):
        us.run("group", "reset", "g", "--topic", "t", "--to", offset, "--execute")

    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        link_both_ways(eu, us, ["t"])
        trim(eu, "t", 2)
        switch(us, eu)
        lack = "The source has offsets 0 to 1 of partition 0"
        eu.refuses(lack, "link", "switchover", "us")
        reset(1)
        eu.refuses(lack, "link", "switchover", "us")
        expect("fenced topic" not in us[1].log.read_text(), "the source was fenced")
        reset(2)
        for _ in range(2):
            report = switch(eu, us)
            expect(not report["nothing_lost"] and not report["losses"], report)
            expect("offsets 0 to 1 of partition 0" in str(report["notes"]), report)
            expect(switch(us, eu)["nothing_lost"], "the other way lacks nothing")
            expect(us.values("t") == list("abcd"), us.values("t"))


def test_a_switchover_leaves_out_a_deleted_topic_but_not_a_hidden_one(folder):
    with Region(folder, "eu", settings=OPEN_ACLS) as eu, Region(folder, "us") as us:
        link_both_ways(eu, us, ["t", "deleted", "hidden"])
        eu.run("topic", "delete", "deleted")
        deny(eu, "topic:hidden")
        for topic in ("deleted", "hidden"):
            us.wait_for_state("eu", topic, "stopped")
        refused = us.run("link", "switchover", "eu", "--dry-run", "--json", status=1)
        look = json.loads(refused.stdout)
        expect([each["topic"] for each in look["obstacles"]] == ["hidden"], look)
        us.refuses("deleted", "link", "switchover", "eu", "--topic", "deleted")
        us.run("topic", "delete", "hidden")
        us.refuses("hide 1 topic from the link", "link", "switchover", "eu")
        us.run("link", "alter", "eu", "--topics", "t|deleted|hidden")
        us.refuses("Topic hidden is left out", "link", "switchover", "eu")
        us.run("link", "alter", "eu", "--topics", "t|deleted")
        report = switch(us, eu)
        expect(report["nothing_lost"] and report["topics_deleted"] == ["deleted"], report)
        expect(us.values("deleted") == list("abcd"), "the last copy is gone")
        switch(eu, us)
        expect("deleted" not in names(eu), "the deleted topic is back")


def test_a_dry_run_offers_no_option_for_a_group_that_the_link_may_not_read(folder):
    with Region(folder, "eu", settings=OPEN_ACLS) as eu, Region(folder, "us") as us:
        link_both_ways(eu, us, ["t"])
        eu.run("group", "reset", "secret", "--topic", "t", "--to", "beginning", "--execute")
        deny(eu, "group:secret")
        for options in ([], ["--accept-loss"]):
            said = us.run("link", "switchover", "eu", "--dry-run", *options, status=1).stderr
            expect("cannot go" in said and "--accept-loss" not in said, said)


def test_diverged_records_are_mirrored_only_by_a_pattern_that_spells_them(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        link_both_ways(eu, us, ["t"])
        us.run("link", "pause", "eu")
        us.wait("the pause", lambda: us.link("eu")["state"] == "paused")
        eu.run("link", "pause", "us")
        us.run("link", "failover", "eu")
        eu.write("t", ["lost"])
        us.run("link", "resume", "eu")
        eu.run("link", "resume", "us")
        side = eu.wait_for_state("us", "t", "mirroring")["side_topic"]
        switch(eu, us)
        report = switch(us, eu)
        expect(report["nothing_lost"] and side not in names(us), report)
        us.run("link", "alter", "eu", "--topics", r"t|t\.diverged-.*")
        us.wait_for_no_lag("eu", side)


def test_a_cluster_with_a_mirror_creates_no_topic_of_its_link_by_itself(folder):
    def asks_for(region, topic, *options):
        return region.run("produce", topic, *options, text="a\n", status=None).returncode == 0

    with Region(folder, "eu", settings=AUTO_CREATES) as eu, Region(
            folder, "us", settings=AUTO_CREATES) as us:
        link_both_ways(eu, us, ["t"])
        us.run("link", "alter", "eu", "--topics", "t.*")
        eu.run("link", "alter", "us", "--topics", "t[0-9]*")
        us.create_topic("test", 1)
        expect(not asks_for(us, "t1", "--timeout", 1) and "t1" not in names(us), names(us))
        us.wait_for_line(us[1], "topic t1, which is not created")
        expect(asks_for(eu, "t1") and asks_for(us, "local"), "a topic is not created")
        us.wait_for_no_lag("eu", "t1")
        expect(asks_for(eu, "t2") and not asks_for(us, "t3", "--timeout", 1), names(us))
        us.wait_for_no_lag("eu", "t2")
        us.run("link", "failover", "eu")
        expect(asks_for(us, "t4"), "the promoted cluster creates no topic")


@guards("link-cut")
def test_no_group_skips_records_after_a_failover_while_a_mirror_lags(folder):
    def read_by(region, group, *options):
        return region.run("consume", "t", "--group", group, *options).stdout.split()

    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.run("topic", "create", "t", "large", "--partitions", 1)
        eu.write("t", "abcd")
        eu.write("large", [os.urandom(500).hex() for _ in range(8000)], "--batch-bytes", 16000)
        read_by(eu, "old", "--from", "beginning", "--count", 2)
        read_by(eu, "outrun", "--from", "beginning", "--count", 1)
        us.link_from(eu, "t", "--bytes-per-second", 10_000)
        us.wait("the first offsets", lambda: (us.committed("old"), us.committed("outrun")) == (
            {("t", 0): 2}, {("t", 0): 1}))
        us.run("link", "alter", "eu", "--topics", "t|large")
        us.wait_for_state("eu", "large", "mirroring")
        read_by(eu, "old", "--count", 1)
        # A new manager knows no offset that may be copied, and must leave those that are there.
        us[1].stop()
        us.start()
        read_by(eu, "new", "--from", "beginning", "--count", 3)
        us.wait("the new group has an offset", lambda: us.committed("new") == {("t", 0): 0})
        expect(us.committed("old") == {("t", 0): 2}, us.committed("old"))
        eu[1].kill()
        trim(us, "t", 2)
        report = json.dumps(us.query("link", "failover", "eu")["state_left_out"])
        for group in ("new", "outrun", "old"):
            expect(f"group {group} begins at the first offset" in report, report)
            expect(read_by(us, group, "--from", "end", "--exit") == ["c", "d"], group)


@guards("link-cut")
def test_offsets_wait_for_a_stopped_mirror_unless_its_topic_is_deleted(folder):
    def commit(offset):
        eu.run("group", "reset", "job", "--topic", "in", "--to", offset, "--execute")

    def copied(offset):
        us.wait(f"offset {offset}", lambda: us.committed("job") == {("in", 0): offset})

    def waits_at(offset):
        us.wait("the link says what the offsets wait for",
                lambda: "out, which has stopped" in (us.link("eu")["cut_problem"] or ""))
        expect(us.committed("job") == {("in", 0): offset}, us.committed("job"))

    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.run("topic", "create", "in", "out", "--partitions", 1)
        eu.write("in", "abcd")
        eu.write("out", "A")
        commit(1)
        us.link_from(eu, "in|out")
        copied(1)
        us[1].stop()
        eu.write("out", "BC")
        eu.run("topic", "trim", "out", "--before", 2, "--execute")
        commit(2)
        us.start()
        waits_at(1)
        us.run("link", "resume", "eu", "--skip-gap")
        copied(2)

        eu.run("topic", "delete", "out")
        commit(3)
        copied(3)
        eu.create_topic("out", 1)
        us.wait_for_state("eu", "out", "stopped", "deleted and created again")
        commit(4)
        waits_at(3)
        us.run("link", "alter", "eu", "--topics", "in")
        copied(4)


@guards("link-cut")
def test_the_first_offset_outlasts_a_failover_for_the_group_that_begins_there(folder):
    with Region(folder, "eu") as eu, Region(
            folder, "us", settings={"log.retention.check.interval.ms": 100}) as us:
        eu.run("topic", "create", "t", "unread", "--partitions", 1, "--config", "retention.ms=1h")
        # They expire soon after the failover.
        stamp = int(time.time() * 1000) - 3_600_000 + 20_000
        for topic in ("t", "unread"):
            eu.write(topic, [json.dumps({"value": "a", "timestamp": stamp})], "--json-lines")
        eu.run("group", "reset", "g", "--topic", "t", "--to", "beginning", "--execute")
        us.link_from(eu, ".*")
        us.wait_for_no_lag("eu", "t", "unread")
        us.wait("the offset", lambda: us.committed("g") == {("t", 0): 0})
        us.run("link", "failover", "eu")
        if time.time() * 1000 > stamp + 3_600_000:
            raise Inconclusive("the records had expired before the failover")
        us.wait("the other topic expires", lambda: us.values("unread") == [])
        expect(us.values("t") == ["a"], "the group's first offset has expired")


def test_a_dry_run_names_what_the_switchover_would_wait_for(folder):
    def waits():
        look = us.query("link", "switchover", "eu", "--dry-run")
        return {each["topic"]: each["reason"] for each in look["waits"]}

    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        link_both_ways(eu, us, ["t", "input", "quiet"])
        eu.run("consume", "t", "--group", "g", "--from", "beginning", "--exit")
        eu.run("group", "reset", "job", "--topic", "input", "--to", "beginning", "--execute")
        us.wait("the offset", lambda: us.committed("g") == {("t", 0): 4})
        expect(waits() == {}, waits())
        with open_transaction(eu, "t", "open"), offset_in_transaction(
                eu, eu.bootstrap, "job", "input", 2):
            found = waits()
            expect(set(found) == {"t", "input"} and "from offset 4" in found["t"] and
                   "group job" in found["input"], found)
        us.wait("nothing to wait for", lambda: waits() == {})


def test_a_dry_run_names_partitions_without_a_leader(folder):
    with Region(folder, "eu", nodes=3) as eu, Region(folder, "us") as us:
        eu.create_topic("t", 3, "--replication-factor", 1)
        us.link_from(eu, "t", "--groups", "")
        us.wait_for_no_lag("eu", "t")
        eu.leader("t", 1).stop()
        said = us.run("link", "switchover", "eu", "--dry-run", status=None).stderr
        expect("Partition 1 has no leader" in said, said)


def test_a_dry_run_and_a_failover_name_a_missing_coordinator(folder):
    with Region(folder, "eu") as eu, Region(folder, "us", nodes=3, settings={
            "offsets.topic.replication.factor": 1}) as us:
        link_both_ways(eu, us, ["t"])
        eu.run("consume", "t", "--group", "g", "--from", "beginning", "--exit")
        us.wait("the offset", lambda: us.committed("g") == {("t", 0): 4})
        next(node for node in (us.leader("__consumer_offsets", index) for index in range(3))
             if node.id != 1).stop()
        us.wait("the dry run names it", lambda: "__consumer_offsets has no leader" in us.run(
            "link", "switchover", "eu", "--dry-run", status=None).stderr)
        said = us.run("link", "failover", "eu").stderr
        expect("could not be checked" in said, said)
