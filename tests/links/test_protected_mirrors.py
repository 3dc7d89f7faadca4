"""A link adds protection to a mirror and never takes any away, and no promotion loses a record."""

from tests.lib.harness import expect
from tests.lib.regions import Region, merge_all, wait_until_merged
from tests.links.test_failback import member
from tests.links.test_tables import COMPACT, diverge

HOLDS, MINIMUM, LOCK = (f"moldau.retention.{key}" for key in ("holds", "min.ms", "lock"))
STAMPED = "message.timestamp.type=LogAppendTime"
DAY_MS = 86_400_000


def retention(region, topic):
    told = region.query("topic", "describe", topic)[0]["retention"]
    return told["holds"], told["min_ms"], told["locked"]


def configure(region, topic, *settings):
    region.run("config", "set", "topic", topic, *settings)


def wait_until_copied(source, mirror, topic, number):
    """All settings that the source has now."""
    configure(source, topic, f"max.message.bytes={number}")
    mirror.wait("the mirror has looked", lambda: mirror.query("topic", "describe", topic)[0][
        "configs"].get("max.message.bytes") == str(number))


def test_a_link_adds_holds_and_raises_but_never_releases_lowers_or_locks(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        for topic in ("bets", "ledger"):
            eu.create_topic(topic, 1)
            eu.write(topic, ["a", "b", "c"])
        configure(eu, "ledger", STAMPED, f"{MINIMUM}=2d", f"{LOCK}=true")
        us.link_from(eu, "bets|ledger")
        us.wait_for_no_lag("eu", "bets", "ledger")
        expect(retention(us, "ledger") == ([], 2 * DAY_MS, False), retention(us, "ledger"))
        us.run("topic", "hold", "bets", "of-us")
        configure(eu, "bets", f"{HOLDS}=of-eu", f"{MINIMUM}=2d", STAMPED)
        both = (["of-us", "of-eu"], 2 * DAY_MS)
        us.wait("the mirror follows", lambda: retention(us, "bets") == (*both, False))
        us.refuses("had the hold of-eu", "topic", "hold", "bets", "of-eu", "--release")
        us.refuses("at the source first", "config", "set", "topic", "ledger", f"{MINIMUM}=1d")
        us.run("topic", "hold", "bets", "brief")
        us.run("topic", "hold", "bets", "brief", "--release")
        us.run("topic", "lock", "bets", "--for", "2d", "--execute")
        for topic in ("bets", "ledger"):
            configure(eu, topic, f"{MINIMUM}=20d")
            wait_until_copied(eu, us, topic, 800_000)
        expect(retention(us, "bets") == (*both, True), "the link has changed a locked minimum")
        expect(retention(us, "ledger") == ([], 20 * DAY_MS, False), retention(us, "ledger"))

        us.run("link", "rehearse", "eu")
        expect("deleted 2 topic" in us.run("link", "rehearse", "eu", "--end").stdout, "rehearsal")

        eu.run("topic", "hold", "bets", "of-eu", "--release")
        eu.run("config", "unset", "topic", "bets", MINIMUM, "message.timestamp.type")
        eu.run("topic", "trim", "bets", "--before", 2, "--execute")
        wait_until_copied(eu, us, "bets", 900_000)
        expect(not us.wait_for_state("eu", "bets", "mirroring")["problem"], us.link("eu"))
        us.refuses("cannot be deleted", "topic", "delete", "bets")
        us.run("link", "switchover", "eu")
        expect(retention(us, "bets") == (*both, True), retention(us, "bets"))
        expect(us.values("bets") == ["a", "b", "c"], "the switchover has repeated the trim")


def test_a_mirror_is_released_after_its_source_and_says_what_it_lacks(folder):
    eager = {"log.retention.check.interval.ms": 100}
    with Region(folder, "eu") as eu, Region(folder, "us", settings=eager) as us:
        for topic in ("bets", "again"):
            eu.create_topic(topic, 1, "--config", f"{HOLDS}=case-1", "--config", "retention.ms=1h")
        eu.write("bets", ["old"], "-T", "-2d")
        us.link_from(eu, "bets|again")
        us.wait_for_no_lag("eu", "bets", "again")
        us.refuses("set that at the source", "topic", "lock", "bets", "--for", "1d")
        configure(eu, "bets", "retention.ms=-1")
        for topic in ("bets", "again"):
            eu.run("topic", "hold", topic, "case-1", "--release")
        us.wait("the mirror may be released",
                lambda: us.run("topic", "hold", "bets", "case-1", "--release"))
        eu.run("topic", "delete", "again")
        eu.create_topic("again", 1)
        us.wait_for_state("eu", "again", "stopped", "refuses to delete the topic")

        us.run("link", "alter", "eu", "--own-settings", HOLDS)
        configure(eu, "bets", f"{HOLDS}=case-2", "retention.ms=1h")
        us.wait("the mirror's copy expires", lambda: not us.values("bets"))
        said = us.run("link", "switchover", "eu", "--topic", "bets", "--accept-loss")
        expect("may lack records" in said.stderr and "Nothing was lost" not in said.stdout, said)


def test_a_hold_that_comes_while_a_table_fails_back_keeps_all_its_records(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        def side_topics():
            return sorted(each["topic"] for each in eu.query("topic", "list")
                          if "diverged" in each["topic"])

        diverge(eu, us, *COMPACT)
        before = eu.values("players")
        eu.create_topic("other", 1)
        eu.run("consume", "players", "--group", "cache", "--from", "beginning", "--exit")
        with member(eu, "cache", "other"):
            eu.link_from(us, "players", "--groups", "")
            eu.wait_for_state("us", "players", "failing-back", "has members")
            eu.wait("the tail is saved", lambda: [
                eu.values(side) for side in side_topics()] == [before[2:]])
            eu.run("topic", "hold", "players", "case-1")
        eu.wait("it has failed back", lambda: eu.table("players").get("fay"))
        saved = [(eu.values(side), retention(eu, side)[0]) for side in side_topics()]
        expect((before, ["case-1"]) in saved, saved)


def test_failing_back_saves_a_protected_table_in_a_protected_side_topic(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        diverge(eu, us, *COMPACT)
        before = eu.values("players")
        configure(eu, "players", STAMPED, f"{HOLDS}=case-1", f"{MINIMUM}=1d", f"{LOCK}=true")
        eu.run("topic", "lock", "players", "--end", "--execute")
        eu.link_from(us, "players")
        eu.wait("it has failed back", lambda: eu.table("players").get("fay"))
        (side,) = {each["topic"] for each in eu.query("topic", "list")} - {"players"}
        expect(eu.values(side) == before, eu.values(side))
        for topic in ("players", side):
            expect(retention(eu, topic) == (["case-1"], DAY_MS, True), retention(eu, topic))


def test_each_region_protects_its_own_copy_of_a_merged_topic(folder):
    eager = {"log.retention.check.interval.ms": 100}
    with Region(folder, "eu", settings=eager) as eu, Region(folder, "us", settings=eager) as us:
        for region in (eu, us):
            region.create_topic("bets", 1)
        eu.run("topic", "hold", "bets", "case-1")
        merge_all((eu, us), "bets")
        for region in (eu, us):
            region.write("bets", [region.name])
        wait_until_merged((eu, us), "bets")
        for region in (eu, us):
            region.wait("both have both", lambda r=region: len(r.values("bets")) == 2)
        for region in (eu, us):
            configure(region, "bets", "retention.ms=1")
        us.wait("the other copy expires", lambda: not us.values("bets"))
        expect(sorted(eu.values("bets")) == ["eu", "us"], eu.values("bets"))
