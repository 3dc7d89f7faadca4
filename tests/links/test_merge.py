"""Topics that are written in every region."""

import collections

from tests.cluster.test_clocks import give_own_clock
from tests.lib.harness import expect, guards
from tests.lib.regions import Region, merge_all, numbered, wait_until_merged

KEYED = ("-K", ":", "--null")
TABLE = ("--config", "cleanup.policy=compact")


def set_links(command, *regions):
    for region in regions:
        for link in region.query("link", "list"):
            region.run("link", command, link["name"])


@guards("links")
def test_each_record_arrives_once_in_every_region(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us, Region(folder, "asia") as asia:
        regions = (eu, us, asia)
        for region in (eu, us):
            region.create_topic("chat", 2)
            region.write("chat", numbered(region.name, 0, 20), *KEYED)
        merge_all(regions, "chat")
        asia.wait_for_state("eu", "chat", "refused", "moldau topic create chat --partitions 2")
        asia.create_topic("chat", 1)
        asia.wait_for_state("eu", "chat", "refused", "1 partition here and 2 at the source")
        asia.run("topic", "alter", "chat", "--partitions", 2)
        asia.write("chat", numbered("asia", 0, 20), *KEYED)
        wait_until_merged(regions, "chat")
        us[1].kill()
        us.start()
        for region in regions:
            region.write("chat", numbered(region.name, 20, 40), *KEYED, "--transactional-id", "t")
        wanted = sorted(f"{region.name}{n}" for region in regions for n in range(40))
        for region in regions:
            region.wait("all records", lambda region=region: len(region.values("chat")) >= 120)
        wait_until_merged(regions, "chat")
        for region in regions:
            expect(sorted(region.values("chat")) == wanted, region.values("chat"))


@guards("links")
def test_a_merge_refuses_what_it_cannot_order(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        for region in (eu, us):
            region.create_topic("filled", 1, *TABLE)
            region.write("filled", [f"ann:{region.name}"], *KEYED)
            region.create_topic("keyless", 1)
        eu.write("keyless", ["a", "b"])
        for region in (eu, us):
            region.run("config", "set", "topic", "keyless", "cleanup.policy=compact")
        eu.create_topic("promoted", 1)
        eu.write("promoted", ["first"])
        us.link_from(eu, "promoted")
        us.wait_for_no_lag("eu", "promoted")
        us.run("link", "delete", "eu")
        us.run("link", "failover", "eu")
        eu.run("topic", "fork", "promoted", "fork")
        us.create_topic("fork", 1)
        merge_all((eu, us), ".*")
        for region, link in ((eu, "us"), (us, "eu")):
            for topic, saying in (("filled", "Both topics have records"), ("fork", "A fork"),
                                  ("promoted", "A promoted mirror")):
                region.wait_for_state(link, topic, "refused", saying)
            expect(region.table("filled") == {"ann": region.name}, region.records("filled"))
        # A refusal has changed nothing: a merged table would take no transaction.
        eu.write("filled", ["bob:eu"], *KEYED, "--transactional-id", "t")
        us.run("topic", "delete", "filled")
        us.create_topic("filled", 1, *TABLE)
        wait_until_merged((eu, us), "filled", "keyless")
        wait_until_merged((eu, us), "filled", "keyless")
        expect(us.table("filled") == {"ann": "eu", "bob": "eu"}, us.records("filled"))
        expect(eu.values("keyless") == us.values("keyless") == ["a", "b"], us.records("keyless"))


@guards("links")
def test_the_first_records_of_a_batch_that_a_trim_has_cut_come_by_another_link(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us, Region(folder, "asia") as asia:
        regions = (eu, us, asia)
        for region in regions:
            region.create_topic("chat", 1)
        merge_all((eu, us), "chat")
        eu.write("chat", "abcd")
        us.wait("us has all", lambda: len(us.values("chat")) == 4)
        us.run("topic", "trim", "chat", "-p", 0, "--before", 2, "--execute")
        for source, wanted in ((us, "cd"), (eu, "cdab")):
            asia.link_from(source, "chat", mode="merge")
            asia.wait(f"asia has {wanted}", lambda wanted=wanted: asia.values("chat") == [*wanted])
        asia.run("link", "verify", "eu")
        for region in (eu, us):
            region.link_from(asia, "chat", mode="merge")
        eu.write("chat", ["e"])
        for _ in range(2):
            wait_until_merged(regions, "chat")
        found = ["".join(region.values("chat")) for region in regions]
        expect(found == ["abcde", "cde", "cdabe"], found)


@guards("links")
def test_a_record_that_one_link_has_passed_over_comes_by_another(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us, Region(folder, "asia") as asia:
        for region in (eu, us, asia):
            region.create_topic("chat", 1)
        merge_all((eu, us), "chat")
        for value in "abcd":
            eu.write("chat", [value])
        us.wait("us has all", lambda: len(us.values("chat")) == 4)
        us.run("topic", "trim", "chat", "-p", 0, "--before", 2, "--execute")
        for source, wanted in ((us, "cd"), (eu, "cdab")):
            asia.link_from(source, "chat", mode="merge")
            asia.wait(f"asia has {wanted}", lambda wanted=wanted: asia.values("chat") == [*wanted])
        asia.run("link", "verify", "eu")
        asia[1].kill()
        asia.start()
        for region in (eu, us):
            region.link_from(asia, "chat", mode="merge")
        eu.write("chat", ["e"])
        for _ in range(2):
            wait_until_merged((eu, us, asia), "chat")
        found = ["".join(region.values("chat")) for region in (eu, us, asia)]
        expect(found == ["abcde", "cde", "cdabe"], found)


@guards("links")
def test_a_trim_up_to_a_late_batch_brings_no_record_back(folder):
    with (Region(folder, "eu") as eu, Region(folder, "us") as us, Region(folder, "uk") as uk,
          Region(folder, "asia") as asia):
        for region in (eu, us, uk, asia):
            region.create_topic("chat", 1)
        for batch in ("ab", "cd"):
            eu.write("chat", batch)
        for region in (us, uk):
            region.link_from(eu, "chat", mode="merge")
            region.wait("all records", lambda region=region: len(region.values("chat")) == 4)
        us.run("topic", "trim", "chat", "--before", 2, "--execute")
        for source, wanted in ((us, "cd"), (eu, "cdab")):
            asia.link_from(source, "chat", mode="merge")
            asia.wait(f"asia has {wanted}", lambda wanted=wanted: asia.values("chat") == [*wanted])
        # An empty batch has the offset 2.
        asia.run("topic", "trim", "chat", "--before", 3, "--execute")
        uk.write("chat", "e")
        asia.link_from(uk, "chat", mode="merge")
        asia.wait("asia has all of uk", lambda: "e" in asia.values("chat"))
        expect(asia.values("chat") == [*"abe"], asia.values("chat"))


@guards("links")
def test_a_trim_stands_only_for_the_batches_that_it_has_deleted(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us, Region(folder, "asia") as asia:
        for region in (eu, us, asia):
            region.create_topic("chat", 1)
        us.link_from(eu, "chat", mode="merge")
        for batch in ("ab", "cd", "ef"):
            eu.write("chat", batch)
        us.wait("us has all", lambda: len(us.values("chat")) == 6)
        us.run("topic", "trim", "chat", "--before", 4, "--execute")
        # The trim in asia takes only a record of its own.
        asia.write("chat", "x")
        asia.link_from(us, "chat", mode="merge")
        asia.wait("asia has all of us", lambda: asia.values("chat") == [*"xef"])
        asia.run("topic", "trim", "chat", "--before", 1, "--execute")
        asia[1].kill()
        asia.start()
        asia.link_from(eu, "chat", mode="merge")
        asia.wait_for_no_lag("eu", "chat")
        expect(asia.values("chat") == [*"efabcd"], asia.values("chat"))
        # A region that has kept them brings no batch back that a trim has deleted.
        asia.run("topic", "trim", "chat", "--before", 11, "--execute")
        asia.run("link", "delete", "eu")
        eu.write("chat", "g")
        asia.wait("us passes g on", lambda: asia.values("chat") == ["g"])
        asia.link_from(eu, "chat", mode="merge")
        asia.wait_for_no_lag("eu", "chat")
        expect(asia.values("chat") == ["g"], asia.values("chat"))


@guards("links")
def test_tables_converge_and_keep_the_writes_that_lose(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        regions = (eu, us)
        for region in regions:
            region.create_topic("scores", 2, *TABLE)
        eu.write("scores", ["ann:0", "bob:0", "cem:0"], *KEYED)
        merge_all(regions, "scores", "--conflicts")
        wait_until_merged(regions, "scores")
        set_links("pause", *regions)
        eu.write("scores", ["ann:eu", "bob:eu", "dan:eu"], *KEYED)
        us.write("scores", ["ann:us", "bob:", "cem:us"], *KEYED)
        eu.write("scores", ["cem:eu"], *KEYED)
        set_links("resume", *regions)
        wait_until_merged(regions, "scores")
        for region in regions:
            expect(region.table("scores") == {"ann": "us", "cem": "eu", "dan": "eu"},
                   region.records("scores"))
        expect(us.table("scores.conflicts") == {"ann": "eu", "bob": "eu"}, "eu's writes are gone")
        (lost,) = eu.records("scores.conflicts")
        expect(lost["key"] == "cem" and us.id in str(lost["headers"]), lost)
        eu.refuses("takes no transactions", "produce", "scores", "--transactional-id", "t", *KEYED,
                   text="ann:1\n")
        eu.refuses("merges", "link", "switchover", "us")


@guards("links")
def test_a_write_that_comes_by_two_ways_is_no_conflict(folder):
    eager = {"log.cleaner.backoff.ms": 100}
    with (Region(folder, "eu") as eu, Region(folder, "us", settings=eager) as us,
          Region(folder, "asia", settings=eager) as asia):
        regions = (eu, us, asia)
        for region in regions:
            region.create_topic("scores", 1, *TABLE, "-c", "min.cleanable.dirty.ratio=0")
        merge_all(regions, "scores", "--conflicts")
        wait_until_merged(regions, "scores")

        def compact(region, value):
            def is_gone():
                region.write("scores", ["filler:x"], *KEYED)
                return value not in region.values("scores")
            region.run("config", "set", "topic", "scores", "segment.ms=1")
            region.wait(f"compaction in {region.name}", is_gone)

        # asia overwrites `ann` without knowing of eu's write, and us compacts `bob` before asia
        # has seen it.
        set_links("pause", asia)
        eu.write("scores", ["ann:eu", "bob:first", "cem:second", "dan:eu"], *KEYED)
        us.wait_for_no_lag("eu", "scores")
        asia.write("scores", ["ann:asia"], *KEYED)
        us.write("scores", ["bob:us"], *KEYED)
        compact(us, "first")
        asia.run("link", "resume", "us")
        asia.wait_for_no_lag("us", "scores")
        asia.write("scores", ["cem:"], *KEYED)
        us.write("scores", ["dan:"], *KEYED)
        asia.wait_for_no_lag("us", "scores")
        compact(asia, "second")
        asia[1].stop()
        asia.start()
        asia.run("link", "resume", "eu")
        wait_until_merged(regions, "scores")
        kept = {region.name: region.table("scores.conflicts") for region in regions}
        expect(kept == {"eu": {}, "us": {}, "asia": {"ann": "eu"}}, kept)


@guards("links")
def test_conflicts_go_to_no_topic_that_the_link_has_not_created(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        def is_refused_until_the_topic_is_deleted():
            us.wait_for_state("eu", "scores", "refused", "is not this table's conflict topic")
            expect(len(us.partitions("scores.conflicts")) == 1, "the link has changed the topic")
            expect(us.records("scores.conflicts") == [], "the link has written to the topic")
            us.run("topic", "delete", "scores.conflicts")
            us.wait_for_no_lag("eu", "scores")

        for region in (eu, us):
            region.create_topic("scores", 2, *TABLE)
        us.create_topic("scores.conflicts", 1)
        us.link_from(eu, "scores", "--conflicts", mode="merge")
        is_refused_until_the_topic_is_deleted()

        # The topic of a merge that has begun is replaced, and then a write loses.
        set_links("pause", us)
        us.run("topic", "delete", "scores.conflicts")
        us.create_topic("scores.conflicts", 1)
        for region in (eu, us):
            region.write("scores", [f"ann:{region.name}"], *KEYED, "-p", 0)
        set_links("resume", us)
        is_refused_until_the_topic_is_deleted()
        expect(us.table("scores") == {"ann": "us"}, us.records("scores"))
        expect(us.table("scores.conflicts") == {"ann": "eu"}, "the losing write is gone")


@guards("links")
def test_a_deleted_key_does_not_return_and_its_tombstone_goes(folder):
    eager = {"log.cleaner.backoff.ms": 100}
    with Region(folder, "eu", settings=eager) as eu, Region(folder, "us", settings=eager) as us:
        regions = (eu, us)
        for region in regions:
            region.create_topic("scores", 1, *TABLE, "-c", "delete.retention.ms=1", "-c",
                                "segment.ms=1", "-c", "min.cleanable.dirty.ratio=0")
        merge_all(regions, "scores")
        wait_until_merged(regions, "scores")
        set_links("pause", *regions)
        us.write("scores", ["ann:old"], *KEYED)
        eu.write("scores", ["ann:"], *KEYED)

        def compacted():
            eu.write("scores", ["filler:x"], *KEYED)
            return collections.Counter(each["key"] for each in eu.records("scores"))

        for _ in range(4):
            # The cleaner may take a filler before any read has seen all three.
            for _ in range(3):
                compacted()
            eu.wait("compaction", lambda: eu.values("scores").count("x") <= 2)
        expect(compacted()["ann"] == 1, "the tombstone is gone before us has it")
        set_links("resume", *regions)
        wait_until_merged(regions, "scores")
        eu.wait("the tombstone goes", lambda: compacted()["ann"] == 0)
        expect("ann" not in us.table("scores") | eu.table("scores"), "the key has returned")


@guards("wrong-clock")
def test_a_clock_that_is_ahead_on_another_node_gives_no_version(folder):
    with (Region(folder, "eu", ["broker", "controller"], start=False) as eu,
          Region(folder, "us") as us):
        regions = (eu, us)
        eu.format()
        give_own_clock(eu[2], folder).touch()
        eu.start()
        eu.wait("the clocks disagree", lambda: "no majority" in eu.run("cluster").stdout)
        for region in regions:
            region.create_topic("scores", 1, *TABLE)
        merge_all(regions, "scores")
        wait_until_merged(regions, "scores")
        eu.write("scores", ["ann:eu", "bob:eu"], *KEYED)
        us.write("scores", ["ann:us"], *KEYED)
        eu.wait("the later write wins in both regions", lambda: all(
            region.table("scores") == {"ann": "us", "bob": "eu"} for region in regions))
