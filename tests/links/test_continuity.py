"""A link goes on only if its source still has what was copied: stops, and how they end."""

import shutil

from tests.lib.harness import expect, guards
from tests.lib.regions import Region, merge_all, wait_until_merged
from tests.links.test_unreadable import replace_in_metadata

KEYED = ("-K", ":")
TABLE = ("-c", "cleanup.policy=compact")
EAGER_TABLE = (*TABLE, "-c", "segment.ms=1", "-c", "min.cleanable.dirty.ratio=0")
EAGER = {"log.cleaner.backoff.ms": 100}


def names(prefix, count):
    return [f"{prefix}{n}" for n in range(count)]


def restart(region):
    region[1].stop()
    region.start()


def back_up(region):
    region[1].stop()
    shutil.copytree(region[1].data, region[1].data.with_name("backup"))
    region.start()


def restore(region):
    """The node comes back with the leader epochs that it had after the backup."""
    region[1].kill()
    region[1].erase()
    shutil.move(region[1].data.with_name("backup"), region[1].data)
    region.start()


def earliest(region, topic):
    return region.query("topic", "describe", topic, "--offsets")[0]["partitions"][0]["earliest"]


def overwrite_past(region, topic, offset):
    """Writes the key ann until compaction has left no record of it up to that offset."""
    def is_compacted():
        # Compaction keeps the header of an idempotent producer's last batch.
        region.write(topic, ["ann:later"], *KEYED, "--no-idempotence")
        return all(each["offset"] > offset for each in region.records(topic)
                   if each["key"] == "ann")

    region.wait(f"compaction passes offset {offset}", is_compacted)


def forget_witnesses(region):
    """As if the source were Apache Kafka, which tells no place in its metadata log."""
    region[1].stop()
    # A note's words with an unknown letter are ignored.
    expect(replace_in_metadata(region[1], rb" p(?=\d+(:-?\d+){5})", b" z") > 0, "no witness")
    region.start()


def ranges(entries):
    return [(each["partition"], each["kind"], each["first_offset"], each["last_offset"])
            for each in entries]


def stops(region, link, topic):
    return ranges(region.wait_for_state(link, topic, "stopped")["stops"])


@guards("link-source", short=True)
def test_a_mirror_of_a_restored_source_stays_stopped_until_it_rejoins(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("bets", 2)
        for partition in range(2):
            eu.write("bets", names("a", 10), "-p", partition)
        back_up(eu)
        us.link_from(eu, "bets")
        for lost in ("b", "c", "d"):
            eu.write("bets", names(lost, 5), "-p", 0)
        us.wait_for_no_lag("eu", "bets")
        # The link never sees the source shorter than the mirror, nor in another epoch.
        us.run("link", "pause", "eu")
        restore(eu)
        eu.write("bets", names("new", 15), "-p", 0)
        us.run("link", "resume", "eu", "--skip-lost")
        expect(stops(us, "eu", "bets") == [(0, "lost", 10, 24)], us.link("eu"))
        us.run("link", "pause", "eu")
        restart(us)
        expect(stops(us, "eu", "bets") == [(0, "lost", 10, 24)], us.link("eu"))
        us.run("link", "resume", "eu")
        us.refuses("has not stopped any topic at a gap", "link", "resume", "eu", "--skip-gap")
        said = us.run("link", "rejoin", "eu").stdout
        expect("partition 0 again from offset 10" in said, said)
        side = us.wait_for_state("eu", "bets", "mirroring")["side_topic"]
        us.wait("the mirror is the source's", lambda: us.records("bets") == eu.records("bets"))
        expect(us.values(side) == names("b", 5) + names("c", 5) + names("d", 5), us.values(side))
        us.refuses("has not stopped bets", "link", "rejoin", "eu", "--topic", "bets")


@guards("link-source")
def test_a_merge_with_a_restored_region_rejoins_and_its_tables_agree(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        for region in (eu, us):
            region.create_topic("chat", 1)
            region.create_topic("scores", 1, *TABLE)
        merge_all((eu, us), "chat|scores")
        eu.write("chat", names("a", 10))
        eu.write("scores", ["ann:old", "bob:old"], *KEYED)
        wait_until_merged((eu, us), "chat", "scores")
        back_up(eu)
        eu.write("chat", names("lost", 20))
        eu.write("scores", ["ann:lost", "bob:lost"], *KEYED)
        us.wait_for_no_lag("eu", "chat", "scores")
        us.run("link", "pause", "eu")
        restore(eu)
        eu.write("chat", names("new", 30))
        eu.write("scores", ["bob:new", "cem:new", "dan:new"], *KEYED)
        us.run("link", "resume", "eu")
        expect(stops(us, "eu", "chat") == [(0, "lost", 10, 29)], us.link("eu"))
        expect(stops(us, "eu", "scores") == [(0, "lost", 2, 3)], us.link("eu"))
        restart(us)
        us.run("link", "rejoin", "eu")
        wanted = names("a", 10) + names("lost", 20) + names("new", 30)
        us.wait("the new records", lambda: us.values("chat") == wanted)
        us[1].kill()
        us.start()
        table = {"ann": "lost", "bob": "new", "cem": "new", "dan": "new"}
        us.wait("the tables agree", lambda: us.table("scores") == eu.table("scores") == table)
        eu.write("chat", ["last"])
        us.wait("each record once", lambda: us.values("chat") == [*wanted, "last"])
        eu.wait("eu has its lost records back",
                lambda: sorted(eu.values("chat")) == sorted([*wanted, "last"]))
        wait_until_merged((eu, us), "chat")
        us.run("link", "verify", "eu", "--topic", "chat")


@guards("link-source")
def test_a_stop_moves_back_when_the_source_is_restored_again(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("bets", 1)
        eu.write("bets", names("a", 5))
        back_up(eu)
        older = eu[1].data.with_name("backup").rename(folder / "older")
        eu.write("bets", names("b", 5))
        back_up(eu)
        eu.write("bets", names("c", 5))
        us.link_from(eu, "bets")
        us.wait_for_no_lag("eu", "bets")
        restore(eu)
        expect(stops(us, "eu", "bets") == [(0, "lost", 10, 14)], us.link("eu"))
        older.rename(eu[1].data.with_name("backup"))
        restore(eu)
        # A running link would ignore the lower leader epochs for minutes.
        restart(us)
        us.wait("the stop moves", lambda: stops(us, "eu", "bets") == [(0, "lost", 5, 14)])


@guards("link-source")
def test_each_gap_is_skipped_by_itself_and_is_kept(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        def trim_while_paused(topic, before, *options):
            us.run("link", "pause", "eu")
            eu.write(topic, names(f"below{before}-", 10))
            eu.run("topic", "trim", topic, "--before", before, "--execute")
            us.run("link", "resume", "eu", *options)

        for topic in ("empty", "old"):
            eu.create_topic(topic, 1)
        eu.write("old", names("a", 10))
        eu.run("topic", "trim", "old", "--before", 9, "--execute")
        us.link_from(eu, ".*")
        us.wait_for_no_lag("eu", "empty", "old")
        told = us.wait_for_state("eu", "old", "mirroring")
        expect(not told["skipped"], "it owed more than there was")
        # The whole batch arrives, and the start moves only once that is committed.
        us.wait("the mirror starts where its source does", lambda: us.values("old") == ["a9"])
        trim_while_paused("empty", 8)
        expect(stops(us, "eu", "empty") == [(0, "gap", 0, 7)], us.link("eu"))
        us.refuses("has not stopped old", "link", "resume", "eu", "--skip-gap", "--topic", "old")
        expect("offsets 0 to 7" in us.run("link", "resume", "eu", "--skip-gap").stdout, "no word")
        us.wait_for_no_lag("eu", "empty")
        trim_while_paused("empty", 19)
        expect(stops(us, "eu", "empty") == [(0, "gap", 10, 18)], us.link("eu"))
        trim_while_paused("old", 15, "--skip-lost")
        us.wait_for_no_lag("eu", "empty", "old")
        us.run("link", "failover", "eu")
        skipped = {each["name"]: ranges(each["skipped"]) for each in us.link("eu")["topics"]}
        expect(skipped == {"empty": [(0, "gap", 0, 7), (0, "gap", 10, 18)],
                           "old": [(0, "gap", 10, 14)]}, skipped)
        expect("skipped offsets 10 to 14 of partition 0" in us.run("link", "describe", "eu").stdout,
               "the text is silent")


@guards("link-source")
def test_records_that_a_restore_brings_back_below_a_mirror_count_as_skipped(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        topics = ("bets", "empty", "rejoined", "trimmed")
        for topic in topics:
            eu.create_topic(topic, 1)
            for prefix in "ab":
                eu.write(topic, names(prefix, 5))
        eu.run("topic", "trim", "bets", "--before", 2, "--execute")
        back_up(eu)
        starts = {"bets": 5, "empty": 10, "rejoined": 5}
        for topic, before in starts.items():
            eu.run("topic", "trim", topic, "--before", before, "--execute")
        eu.write("rejoined", ["lost"])
        us.link_from(eu, ".*")
        us.wait_for_no_lag("eu", *topics)
        us.wait("the starts move", lambda: {each: earliest(us, each) for each in starts} == starts)
        # This mirror has had its first records, so the link has skipped nothing.
        us.run("topic", "trim", "trimmed", "--before", 5, "--execute")
        us[1].stop()
        restore(eu)
        us.start()
        expect(stops(us, "eu", "rejoined") == [(0, "lost", 10, 10)], us.link("eu"))
        us.run("link", "rejoin", "eu", "--topic", "rejoined")
        us.wait_for_no_lag("eu", *topics)
        skipped = {each["name"]: ranges(each["skipped"]) for each in us.link("eu")["topics"]}
        expect(skipped == {"bets": [(0, "gap", 2, 4)], "empty": [(0, "gap", 0, 9)],
                           "rejoined": [(0, "gap", 0, 4)], "trimmed": []}, skipped)
        said = us.run("link", "verify", "eu", status=1).stdout
        expect("bets: partition 0, offset 2 at the source. The copy lacks 3 records" in said, said)
        told = us.query("link", "switchover", "eu", "--accept-loss")
        doubted = sorted(each["topic"] for each in told["doubts"])
        expect(not told["nothing_lost"] and doubted == sorted(topics), told)


@guards("link-source")
def test_a_source_that_starts_lower_without_records_there_leaves_no_doubt(folder):
    with Region(folder, "eu") as eu, Region(folder, "uk") as uk, Region(folder, "us") as us:
        eu.create_topic("scores", 1, "-c", "cleanup.policy=compact,delete")
        for record in ("ann:trimmed", "bob:stays"):
            eu.write("scores", [record], *KEYED)
        eu.run("topic", "trim", "scores", "--before", 1, "--execute")
        for region in (uk, us):
            region.link_from(eu, "scores")
            region.wait_for_no_lag("eu", "scores")
            region.run("link", "pause", "eu")
        uk.run("link", "failover", "eu")
        # The tail makes eu copy the table again, and its new log starts at 0 at first.
        eu.write("scores", ["cem:tail"], *KEYED)
        eu.link_from(uk, "scores")
        eu.wait_for_no_lag("uk", "scores")
        us.run("link", "resume", "eu")
        uk.write("scores", ["dan:new"], *KEYED)
        us.wait("the new record", lambda: us.values("scores") == ["stays", "new"])
        us.wait_for_no_lag("eu", "scores")
        expect(not us.wait_for_state("eu", "scores", "mirroring")["skipped"], us.link("eu"))


@guards("link-source")
def test_a_rejoin_keeps_the_records_before_a_skipped_gap(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("bets", 1)
        eu.write("bets", names("a", 5))
        back_up(eu)
        us.link_from(eu, "bets")
        us.wait_for_no_lag("eu", "bets")
        us[1].stop()
        for value in ("skipped", "lost"):
            eu.write("bets", [value])
        eu.run("topic", "trim", "bets", "--before", 6, "--execute")
        us.start()
        expect(stops(us, "eu", "bets") == [(0, "gap", 5, 5)], us.link("eu"))
        us.run("link", "resume", "eu", "--skip-gap")
        us.wait("the record behind the gap", lambda: us.values("bets")[-1:] == ["lost"])
        us[1].stop()
        restore(eu)
        eu.write("bets", names("new", 3))
        us.start()
        expect(stops(us, "eu", "bets") == [(0, "lost", 5, 6)], us.link("eu"))
        us.run("link", "rejoin", "eu")
        us.wait("the new records", lambda: us.values("bets")[-1:] == ["new2"])
        expect(us.values("bets") == names("a", 5) + names("new", 3), us.values("bets"))


@guards("link-source")
def test_a_rejoin_takes_a_skipped_gap_for_no_compaction(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("bets", 1)
        us.link_from(eu, "bets")
        for offset, value in enumerate([*names("a", 5), *names("skipped", 3), "lost"]):
            if offset == 3:
                back_up(eu)
            if offset == 5:
                us.wait_for_no_lag("eu", "bets")
                us.run("link", "pause", "eu")
            eu.write("bets", [value])
        eu.run("topic", "trim", "bets", "--before", 8, "--execute")
        us.run("link", "resume", "eu")
        expect(stops(us, "eu", "bets") == [(0, "gap", 5, 7)], us.link("eu"))
        us.run("link", "resume", "eu", "--skip-gap")
        us.wait("the record behind the gap", lambda: us.values("bets")[-1:] == ["lost"])
        us.run("link", "pause", "eu")
        restore(eu)
        eu.run("topic", "trim", "bets", "--before", 2, "--execute")
        us.run("link", "resume", "eu")
        us.wait_for_state("eu", "bets", "stopped")
        us.run("link", "rejoin", "eu")
        us.wait_for_no_lag("eu", "bets")
        expect(us.values("bets") == names("a", 3), us.values("bets"))


@guards("link-source")
def test_epochs_decide_where_compaction_has_taken_the_last_batch(folder):
    with Region(folder, "eu", settings=EAGER) as eu, Region(folder, "us") as us:
        def compact_away(offset):
            def is_gone():
                eu.write("scores", ["ann:later"], *KEYED)
                left = [each["offset"] for each in eu.records("scores")]
                return left[0] == 0 and left[1] > offset + 3

            eu.wait(f"compaction takes offset {offset}", is_gone)

        eu.create_topic("scores", 1, *EAGER_TABLE)
        eu.write("scores", ["bob:stays"], *KEYED)
        eu.write("scores", ["ann:first"], *KEYED)
        us.link_from(eu, "scores")
        us.wait_for_no_lag("eu", "scores")
        us.run("link", "pause", "eu")
        back_up(eu)
        compact_away(1)
        restart(us)
        us.run("link", "resume", "eu")
        us.wait_for_no_lag("eu", "scores")

        copied = us.records("scores")[-1]["offset"]
        us.run("link", "pause", "eu")
        restore(eu)
        restart(eu)
        compact_away(copied)
        restart(us)
        us.run("link", "resume", "eu")
        expect(stops(us, "eu", "scores")[0][1] == "lost", us.link("eu"))
        us.run("link", "rejoin", "eu")
        eu.write("scores", ["cem:new"], *KEYED)
        us.wait("the tables agree", lambda: us.table("scores") == eu.table("scores"))


@guards("link-source")
def test_earlier_batches_show_a_restore_that_repeats_the_epoch_of_a_compacted_batch(folder):
    with Region(folder, "eu", settings=EAGER) as eu, Region(folder, "us") as us:
        eu.create_topic("scores", 1, *EAGER_TABLE)
        eu.write("scores", ["bob:stays"], *KEYED)
        back_up(eu)
        for key in names("lost", 6):
            eu.write("scores", [f"{key}:lost"], *KEYED)
        us.link_from(eu, "scores")
        us.wait_for_no_lag("eu", "scores")
        us.run("link", "pause", "eu")
        restore(eu)
        eu.write("scores", ["cem:new"], *KEYED)
        overwrite_past(eu, "scores", 8)
        forget_witnesses(us)
        us.run("link", "resume", "eu")
        us.wait_for_state("eu", "scores", "stopped", "The source has lost records")
        expect(stops(us, "eu", "scores") == [(0, "lost", 1, 6)], us.link("eu"))
        us.run("link", "rejoin", "eu")
        side = us.wait_for_state("eu", "scores", "mirroring")["side_topic"]
        table = {"bob": "stays", "cem": "new", "ann": "later"}
        us.wait("the mirror is the source's", lambda: us.table("scores") == table)
        expect(us.values(side) == ["lost"] * 6, us.values(side))


@guards("link-source")
def test_a_mirror_stops_when_the_source_has_gone_back_and_no_batch_shows_it(folder):
    with Region(folder, "eu", settings=EAGER) as eu, Region(folder, "us") as us:
        eu.create_topic("scores", 1, *EAGER_TABLE)
        eu.write("scores", ["bob:stays"], *KEYED)
        for topic in ("bets", "calm"):
            eu.create_topic(topic, 1)
            eu.write(topic, ["old"])
        back_up(eu)
        eu.write("scores", ["cem:lost", "dan:lost"], *KEYED)
        eu.write("bets", ["lost"])
        us.link_from(eu, ".*")
        us.wait_for_no_lag("eu", "scores", "bets", "calm")
        us.run("link", "pause", "eu")
        restore(eu)
        overwrite_past(eu, "scores", 4)
        for value in ("hidden", "new"):
            eu.write("bets", [value])
        eu.run("topic", "trim", "bets", "--before", 2, "--execute")
        restart(us)
        us.run("link", "resume", "eu")
        expect(stops(us, "eu", "scores") == [(0, "lost", 1, 2)], us.link("eu"))
        us.wait_for_state("eu", "bets", "stopped", "metadata has gone back")
        us.run("link", "rejoin", "eu")
        side = us.wait_for_state("eu", "scores", "mirroring")["side_topic"]
        us.wait("the tables agree", lambda: us.table("scores") == {"bob": "stays", "ann": "later"})
        expect(us.values(side) == ["lost"] * 2, us.values(side))
        us.wait("bets goes on", lambda: us.values("bets")[-1:] == ["new"])

        # A partition that has shown its batch after the restore may go by the epoch again.
        us.wait_for_no_lag("eu", "calm")
        eu.run("topic", "trim", "calm", "--before", 1, "--execute")
        restart(eu)
        eu.write("calm", ["new"])
        us.wait("calm goes on", lambda: us.values("calm")[-1:] == ["new"])


@guards("link-source")
def test_a_merge_goes_by_the_epoch_only_while_the_source_has_not_gone_back(folder):
    with Region(folder, "eu", settings=EAGER) as eu, Region(folder, "us") as us:
        eu.create_topic("scores", 1, *EAGER_TABLE)
        us.create_topic("scores", 1, *TABLE)
        merge_all((eu, us), "scores")
        for record in ("bob:stays", "ann:first"):
            eu.write("scores", [record], *KEYED, "--no-idempotence")
        wait_until_merged((eu, us), "scores")
        for region, link in ((us, "eu"), (eu, "us")):
            region.run("link", "pause", link)
        back_up(eu)
        overwrite_past(eu, "scores", 3)
        us.run("link", "resume", "eu")
        us.wait("a restart is no restore", lambda: us.table("scores")["ann"] == "later")
        us.wait_for_no_lag("eu", "scores")

        copied = eu.records("scores")[-1]["offset"]
        us.run("link", "pause", "eu")
        restore(eu)
        eu.write("scores", ["cem:new"], *KEYED)
        overwrite_past(eu, "scores", copied + 2)
        us.run("link", "resume", "eu")
        us.wait_for_state("eu", "scores", "stopped", "metadata has gone back")
        us.run("link", "rejoin", "eu")
        table = {"bob": "stays", "cem": "new", "ann": "later"}
        us.wait("the record at a reused offset", lambda: us.table("scores") == table)


@guards("link-source")
def test_both_sides_of_a_merge_recover_from_an_unclean_election(folder):
    risky = ("--replication-factor", 2, "-c", "min.insync.replicas=1",
             "-c", "unclean.leader.election.enable=true")
    with Region(folder, "eu", 3) as eu, Region(folder, "us") as us:
        eu.run("topic", "create", "chat", "--partitions", 1, *risky)
        us.create_topic("chat", 1)
        merge_all((eu, us), "chat")
        eu.write("chat", names("a", 10))
        wait_until_merged((eu, us), "chat")
        eu.wait_for_equal_replicas("chat")
        leader = eu.leader("chat")
        replicas = eu.partitions("chat")[0]["replicas"]
        (follower,) = (eu[each] for each in replicas if each != leader.id)
        follower.stop()
        eu.write("chat", names("lost", 20))
        us.write("chat", names("us", 5))
        wait_until_merged((eu, us), "chat")
        leader.kill()
        eu.start(follower)
        eu.write("chat", names("new", 40))
        expect(stops(us, "eu", "chat")[0][:3] == (0, "lost", 10), us.link("eu"))
        us.run("link", "rejoin", "eu")
        both = names("a", 10) + names("us", 5) + names("new", 40) + names("lost", 20)
        us.wait("us has all", lambda: sorted(us.values("chat")) == sorted(both))
        eu.wait("eu has all again", lambda: sorted(eu.values("chat")) == sorted(both))


@guards("link-source")
def test_what_a_mirror_never_had_is_no_gap_for_its_own_mirror(folder):
    with Region(folder, "eu") as eu, Region(folder, "uk") as uk, Region(folder, "us") as us:
        eu.create_topic("bets", 1)
        eu.write("bets", names("a", 10))
        eu.run("topic", "trim", "bets", "--before", 10, "--execute")
        # The large batch uses up the link's limit, so the mirror of bets stays empty at offset 0.
        eu.create_topic("bulk", 1)
        eu.write("bulk", ["x" * 100_000])
        uk.link_from(eu, "bulk", "--bytes-per-second", 1024)
        uk.wait_for_no_lag("eu", "bulk")
        uk.run("link", "alter", "eu", "--topics", "bulk|bets")
        uk.wait_for_state("eu", "bets", "mirroring")
        us.link_from(uk, "bets")
        us.wait_for_no_lag("uk", "bets")
        us.run("link", "pause", "uk")
        uk.run("link", "alter", "eu", "--bytes-per-second", 0)
        eu.write("bets", ["b"])
        uk.wait("the mirror begins at 10", lambda: earliest(uk, "bets") == 10)
        us.run("link", "resume", "uk")
        us.wait("the record arrives", lambda: us.values("bets") == ["b"])
