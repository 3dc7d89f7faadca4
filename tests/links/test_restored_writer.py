"""A table fails back although its writer was restored, and the mirror never noticed."""

from tests.lib.harness import expect, guards
from tests.lib.regions import Region, numbered
from tests.links.test_continuity import EAGER, KEYED, TABLE, back_up, names, restore


def saved(region, link, topic):
    side = region.wait_for_state(link, topic, "mirroring")["side_topic"]
    return region.values(side)


@guards("link-source", "one-writer")
def test_a_restored_writer_saves_what_it_wrote_below_the_boundary(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        for topic in ("parted", "other", "same"):
            eu.create_topic(topic, 1, *TABLE)
        for topic in ("parted", "same"):
            eu.write(topic, numbered("both", 0, 10), *KEYED)
        back_up(eu)
        for topic in ("parted", "other"):
            eu.write(topic, numbered("copied", 0, 5), *KEYED)
        us.link_from(eu, "parted|other|same")
        us.wait_for_no_lag("eu", "parted", "other", "same")
        us.run("link", "pause", "eu")
        restore(eu)
        for topic in ("parted", "other", "same"):
            eu.write(topic, numbered("own", 0, 5), *KEYED)
            eu.write(topic, numbered("own", 5, 8), *KEYED)
        us.run("link", "failover", "eu")
        eu.link_from(us, "parted|other|same")
        for topic in ("parted", "other", "same"):
            found = saved(eu, "us", topic)
            expect(found == names("own", 8), f"the side topic of {topic} has {found}")
            eu.wait("the tables agree", lambda topic=topic: eu.table(topic) == us.table(topic))


@guards("link-source", "one-writer")
def test_a_table_that_the_new_writer_has_compacted_saves_only_its_tail(folder):
    with Region(folder, "eu") as eu, Region(folder, "us", settings=EAGER) as us:
        def is_thinned():
            us.write("scores", ["both9:later"], *KEYED)
            return "both9" not in us.values("scores")

        eu.create_topic("scores", 1, *TABLE)
        eu.write("scores", numbered("both", 0, 10), *KEYED)
        us.link_from(eu, "scores")
        us.wait_for_no_lag("eu", "scores")
        us.run("link", "pause", "eu")
        us.run("link", "failover", "eu")
        eu.write("scores", numbered("own", 0, 3), *KEYED)
        us.run("config", "set", "topic", "scores", "segment.ms=1", "min.cleanable.dirty.ratio=0")
        us.wait("compaction thins the last common batch", is_thinned)
        eu.link_from(us, "scores")
        found = saved(eu, "us", "scores")
        expect(found == names("own", 3), found)
