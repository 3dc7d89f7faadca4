"""What a source has finished with is no gap, and any other deleted range stops the link."""

import random

from tests.cluster.cut_wire import Transactions
from tests.lib.harness import expect, guards
from tests.lib.regions import Region, merge_all, wait_until_merged
from tests.links.test_continuity import earliest, names, ranges, stops
from tests.links.test_cut import COMMITTED, begin, fail_over, hold_the_cut, wait_for_committed
from tests.links.test_cut_progress import OFTEN, SELDOM
from tests.links.test_producers import Producer, settled
from tests.links.test_promotion import reset, wait_for_offset

TOTALS = "shop-totals-repartition"
MONTH_MS = 30 * 24 * 3600 * 1000


def trim(region, topic, before):
    region.run("topic", "trim", topic, "--before", before, "--execute")


def expect_no_gap(region, link, topic, state="mirroring"):
    region.wait_for_no_lag(link, topic)
    told = region.wait_for_state(link, topic, state)
    expect(not told["stops"], told)
    return ranges(told["skipped"])


@guards("link-source")
def test_only_a_repartition_topic_follows_a_trim_and_only_behind_its_groups(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        starts = {"shop-orders": 0, "foreign-repartition": 0, TOTALS: 6, "shop-b-repartition": 2,
                  "shop-held-repartition": 0}
        for topic in starts:
            eu.create_topic(topic, 1)
            eu.write(topic, range(10))
            reset(eu, "shop", topic, 8)
        us.link_from(eu, ".*")
        for topic in starts:
            wait_for_offset(us, "shop", topic, 8)
        reset(us, "audit", "shop-b-repartition", 2)
        us.run("topic", "hold", "shop-held-repartition", "case-1")
        for topic in starts:
            trim(eu, topic, 6)
        us.wait("the starts", lambda: {each: earliest(us, each) for each in starts} == starts)


@guards("link-source")
def test_a_purge_is_no_gap_unless_it_passes_the_application(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        processed = {TOTALS: 7, "shop-early-repartition": 6, "shop-orders": 7}
        for topic in processed:
            eu.create_topic(topic, 1)
            eu.write(topic, ["copied"])
        us.link_from(eu, ".*")
        us.wait_for_no_lag("eu", *processed)
        us[1].stop()
        for topic, offset in processed.items():
            eu.write(topic, range(6))
            eu.write(topic, ["kept"])
            reset(eu, "shop", topic, offset)
            trim(eu, topic, 7)
        us.start()
        expect(expect_no_gap(us, "eu", TOTALS) == [(0, "gap", 1, 6)], us.link("eu"))
        for topic in ("shop-early-repartition", "shop-orders"):
            expect(stops(us, "eu", topic) == [(0, "gap", 1, 6)], us.link("eu"))
        us.run("link", "switchover", "eu", "--topic", TOTALS)


@guards("link-cut")
def test_a_failover_at_a_cut_before_a_purge_has_the_records_to_process_again(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        def process(offset, *values):
            for value in values:
                shop.send(TOTALS, value)
            shop.send_offset("shop", TOTALS, offset)
            shop.end()
            wait_for_offset(eu, "shop", TOTALS, offset)

        begin(eu, us)
        eu.create_topic(TOTALS, 1)
        us.run("link", "alter", "eu", "--topics", ".*")
        shop = Transactions(eu, "shop")
        process(0, "unread", "unread too")
        wait_for_committed(us, TOTALS, 2)
        wait_for_offset(us, "shop", TOTALS, 0)
        hold_the_cut(eu, us, tied=(TOTALS,))
        us[1].stop()
        process(2, "purged")
        process(6, "later")
        trim(eu, TOTALS, 6)
        us.start()
        expect_no_gap(us, "eu", TOTALS)
        eu[1].kill()
        fail_over(us, "eu")
        expect(us.values(TOTALS, *COMMITTED) == ["unread", "unread too"], us.values(TOTALS))
        expect(us.committed("shop") == {(TOTALS, 0): 0}, us.committed("shop"))


@guards("link-cut")
def test_an_application_without_transactions_repeats_the_input_of_purged_records(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        def process(offset, *values):
            for topic in ("orders", TOTALS):
                for value in values:
                    eu.write(topic, [value])
                reset(eu, "shop", topic, offset)

        for topic in ("orders", TOTALS, "totals"):
            eu.create_topic(topic, 1)
        us.link_from(eu, ".*", "--bytes-per-second", 10_000)
        process(1, "read", "unread")
        for topic in ("orders", TOTALS):
            wait_for_offset(us, "shop", topic, 1)
        us[1].stop()
        # Each fetch of the other topics waits until the limit has paid for one of these batches.
        eu.write("totals", (random.Random(i).randbytes(2500).hex() for i in range(1600)),
                 "--batch-bytes", 6000)
        process(3, "purged", "later")
        trim(eu, TOTALS, 3)
        us.start()
        expect_no_gap(us, "eu", TOTALS)
        eu[1].kill()
        fail_over(us, "eu")
        expect(us.committed("shop") == {("orders", 0): 1, (TOTALS, 0): 1}, us.committed("shop"))
        expect(us.values(TOTALS)[-2:] == ["unread", "later"], us.values(TOTALS))


@guards("link-source")
def test_a_purge_of_fewer_offsets_than_open_transactions_is_no_gap(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic(TOTALS, 1)
        threads = [Transactions(eu, name) for name in names("shop", 2)]
        for thread in threads:
            thread.send(TOTALS, "open")
        us.link_from(eu, ".*")
        us.wait("both records", lambda: len(us.values(TOTALS)) == 2)
        us[1].stop()
        for thread in threads:
            thread.end()
        wait_for_committed(eu, TOTALS, 2)
        eu.write(TOTALS, ["next"])
        reset(eu, "shop", TOTALS, 3)
        trim(eu, TOTALS, 3)
        us.start()
        us.wait("no transaction stays open", lambda: "next" in us.values(TOTALS, *COMMITTED))


@guards("link-source")
def test_what_expires_during_an_outage_is_a_gap_only_for_an_archive(folder):
    with (Region(folder, "eu", settings=OFTEN) as eu, Region(folder, "us") as us,
          Region(folder, "vault") as vault):
        limits = {"by-time": "retention.ms=500", "by-size": "retention.bytes=0"}
        for topic, limit in limits.items():
            eu.create_topic(topic, 1, "-c", limit)
        us.link_from(eu, ".*")
        vault.link_from(eu, ".*", "--own-settings", "retention.ms,retention.bytes")
        for region in (us, vault):
            region.wait_for_no_lag("eu", *limits)
            region[1].stop()
        for topic in limits:
            eu.write(topic, range(5))
        eu.wait("the records expire", lambda: all(earliest(eu, each) == 5 for each in limits))
        for region in (us, vault):
            region.start()
        for topic in limits:
            expect(expect_no_gap(us, "eu", topic) == [(0, "gap", 0, 4)], us.link("eu"))
            expect(stops(vault, "eu", topic) == [(0, "gap", 0, 4)], vault.link("eu"))
        us.wait("the mirrors' starts follow", lambda: all(earliest(us, one) == 5 for one in limits))
        us.switch_over_without_loss("eu")


@guards("link-source")
def test_a_shortened_retention_explains_a_gap_only_once_the_mirror_has_caught_up(folder):
    with Region(folder, "eu", settings=OFTEN) as eu, Region(folder, "us") as us:
        def expire_during_an_outage(end):
            us[1].stop()
            for topic, limit in limits.items():
                eu.write(topic, range(5))
                eu.run("config", "set", "topic", topic, limit)
            eu.wait("the expiry", lambda: all(earliest(eu, each) == end for each in limits))
            us.start()

        def has_limit(topic):
            key, value = limits[topic].split("=")
            return us.query("topic", "describe", topic)[0]["configs"].get(key) == value

        def has_caught_up(topic):
            """No command shows that. The first such record is from the mirror's creation."""
            (log,) = us[1].data.glob("__cluster_metadata-0/*.log")
            return log.read_bytes().count(topic.encode() + b"\x13moldau.link.synced\x0e") > 1

        limits = {"by-time": "retention.ms=500", "by-size": "retention.bytes=0"}
        for topic in limits:
            eu.create_topic(topic, 1, "-c", "retention.ms=-1")
        us.link_from(eu, ".*")
        us.wait_for_no_lag("eu", *limits)
        expire_during_an_outage(5)
        us.wait("the limits", lambda: all(map(has_limit, limits)))
        for topic in limits:
            expect(stops(us, "eu", topic) == [(0, "gap", 0, 4)], us.link("eu"))
        us.run("link", "resume", "eu", "--skip-gap")
        us.wait("they catch up", lambda: all(map(has_caught_up, limits)))
        expire_during_an_outage(10)
        us.wait_for_no_lag("eu", *limits)


def write_late_event(region):
    producer = Producer(region)
    said = settled(region, lambda: producer.offer(region, "late", 0, age=MONTH_MS))
    expect(said["error_code"] == 0, said)


@guards("link-source")
def test_neither_a_late_event_nor_a_large_segment_makes_a_trim_an_expiry(folder):
    with Region(folder, "eu", settings=SELDOM) as eu, Region(folder, "us") as us:
        eu.create_topic("orders", 1)
        for topic in ("emptied", "full"):
            eu.create_topic(topic, 1, "-c", "retention.bytes=1000")
        topics = ("orders", "emptied", "full")
        for topic in topics:
            eu.write(topic, ["copied"])
        us.link_from(eu, ".*")
        us.wait_for_no_lag("eu", *topics)
        us[1].stop()
        large = random.Random(1).randbytes(2000).hex()
        for topic in topics:
            eu.write(topic, [large])
        write_late_event(eu)
        eu.write("emptied", ["small"])
        eu.write("full", [large])
        for topic in topics:
            trim(eu, topic, 2)
        us.start()
        expect_no_gap(us, "eu", "full")
        for topic in ("orders", "emptied"):
            expect(stops(us, "eu", topic) == [(0, "gap", 1, 1)], us.link("eu"))


@guards("link-source")
def test_a_restarted_merge_stops_at_a_trim_of_a_topic_that_was_idle(folder):
    with Region(folder, "eu", settings=SELDOM) as eu, Region(folder, "us", settings=SELDOM) as us:
        for region in (eu, us):
            region.create_topic("orders", 1)
        merge_all((eu, us), "orders")
        write_late_event(eu)
        wait_until_merged((eu, us), "orders")
        us[1].stop()
        eu.write("orders", ["missed"])
        trim(eu, "orders", 2)
        us.start()
        expect(stops(us, "eu", "orders") == [(0, "gap", 1, 1)], us.link("eu"))


@guards("link-source")
def test_a_merge_passes_over_deleted_copies_of_its_own_records_and_no_other(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        starts = {"emptied": 5, "halved": 3, "mixed": 5}
        for region in (eu, us):
            for topic in starts:
                region.create_topic(topic, 1)
        merge_all((eu, us), ".*")
        wait_until_merged((eu, us), *starts)
        us.run("link", "pause", "eu")
        us[1].stop()
        us.start()
        eu.write("mixed", ["missed"])
        for topic, start in starts.items():
            us.write(topic, names("own", 5))
            eu.wait("the copies", lambda topic=topic: "own4" in eu.values(topic))
            trim(eu, topic, start)
            eu.write(topic, ["new"])
        us.run("link", "resume", "eu")
        for topic in ("emptied", "halved"):
            expect_no_gap(us, "eu", topic, "merging")
            expect(us.values(topic) == [*names("own", 5), "new"], us.values(topic))
        expect(stops(us, "eu", "mixed") == [(0, "gap", 0, 4)], us.link("eu"))


@guards("link-source")
def test_a_merge_passes_what_has_expired_in_an_outage_and_no_more(folder):
    with Region(folder, "eu", settings=OFTEN) as eu, Region(folder, "us", settings=OFTEN) as us:
        limits = {"moves": (2000, 2000), "longer-in-us": (2000, -1), "trimmed": (MONTH_MS,) * 2}
        for topic, both in limits.items():
            for region, limit in zip((eu, us), both, strict=True):
                region.create_topic(topic, 1, "-c", f"retention.ms={limit}")
        merge_all((eu, us), ".*")
        wait_until_merged((eu, us), *limits)
        us[1].kill()
        for topic in limits:
            eu.write(topic, range(5))
        trim(eu, "trimmed", 5)
        eu.wait("the records expire", lambda: all(earliest(eu, each) == 5 for each in limits))
        us.start()
        for topic in ("longer-in-us", "trimmed"):
            expect(stops(us, "eu", topic) == [(0, "gap", 0, 4)], us.link("eu"))
        us.wait_for_no_lag("eu", "moves")
        told = us.wait_for_state("eu", "moves", "merging")
        expect(ranges(told["skipped"]) == [(0, "gap", 0, 4)], "only the outage speaks for expiry")


@guards("link-source")
def test_a_merge_passes_what_expires_while_its_source_is_being_filled(folder):
    with (Region(folder, "eu", settings=SELDOM) as eu, Region(folder, "us", settings=OFTEN) as us,
          Region(folder, "asia", settings=SELDOM) as asia):
        for region in (eu, us, asia):
            region.create_topic("orders", 1, *["-c", "retention.ms=-1"] * (region is us))
        us.link_from(asia, "orders", mode="merge")
        eu.link_from(us, "orders", mode="merge")
        write_late_event(asia)
        eu.wait("the first old record", lambda: eu.values("orders"))
        eu.wait_for_no_lag("us", "orders")
        eu.run("link", "pause", "us")
        write_late_event(asia)
        us.wait("the second one", lambda: len(us.values("orders")) == 2)
        us.run("config", "set", "topic", "orders", f"retention.ms={MONTH_MS // 2}")
        us.wait("they expire", lambda: earliest(us, "orders") == 2)
        us.write("orders", ["new"])
        eu.run("link", "resume", "us")
        eu.wait("the link has judged the gap", lambda: "new" in eu.values("orders")
                or eu.link("us")["topics"][0]["stops"])
        expect("new" in eu.values("orders"), eu.link("us"))
        expect(expect_no_gap(eu, "us", "orders", "merging") == [(0, "gap", 1, 1)], eu.link("us"))


@guards("link-source")
def test_a_merge_passes_what_the_size_limit_has_removed_among_the_records_of_others(folder):
    with (Region(folder, "eu", settings=OFTEN) as eu, Region(folder, "us") as us,
          Region(folder, "asia", settings=SELDOM) as asia):
        regions, topics = (eu, us, asia), ("mixed", "only-copies")
        for region in regions:
            for topic in topics:
                region.create_topic(topic, 1, "-c", "retention.bytes=3000", "-c", "segment.ms=1")
        merge_all(regions, ".*")
        wait_until_merged(regions, *topics)
        us[1].stop()
        large = random.Random(1).randbytes(500).hex()
        for topic in topics:
            def has_lost_its_start(topic=topic):
                for region in (eu if topic == "mixed" else asia, asia):
                    region.write(topic, [large])
                return earliest(eu, topic) > 0
            eu.wait("the limit removes records", has_lost_its_start)
        us.start()
        us.wait_for_no_lag("eu", *topics)
