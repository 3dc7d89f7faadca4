"""The manual's steps for merged topics, with the program's defaults."""

from tests.lib.harness import expect, guards
from tests.lib.regions import Region, merge_all, numbered, wait_until_merged
from tests.links.test_continuity import back_up, restore
from tests.links.test_verify import KEYED, TABLE, verified


def plain(folder, name):
    return Region(folder, name, settings={"auto.create.topics.enable": "true"})


def wait_for_table(regions, wanted):
    wait_until_merged(regions, "scores")
    for region in regions:
        region.wait(f"{region.name} has {wanted}",
                    lambda region=region: region.table("scores") == wanted)


@guards("links")
def test_an_empty_topic_replaces_a_lost_region(folder):
    def create_topics(region):
        region.create_topic("chat", 2)
        region.create_topic("scores", 2, *TABLE)

    def write(region, lines):
        written.extend(line.split(":")[1] for line in lines)
        for topic in ("chat", "scores"):
            region.write(topic, lines, *KEYED)

    def has_all(*regions):
        wait_for_table(regions, {value: value for value in written})
        wait_until_merged(regions, "chat")
        for region in regions:
            region.wait(f"{region.name} has each record once",
                        lambda region=region: sorted(region.values("chat")) == sorted(written))

    with plain(folder, "eu") as eu, plain(folder, "us") as us, plain(folder, "asia") as asia:
        written = []
        for region in (eu, us, asia):
            create_topics(region)
        merge_all((eu, us, asia), "chat|scores")
        wait_until_merged((eu, us, asia), "chat", "scores")
        for region in (eu, us, asia):
            write(region, numbered(region.name, 0, 10))
        us.run("link", "pause", "asia")
        write(asia, numbered("last", 0, 20))
        eu.wait_for_no_lag("asia", "chat", "scores")
        asia[1].kill()
        has_all(eu, us)

        with plain(folder, "new") as new:
            create_topics(new)
            new.write("scores", ["eu0:too early"], *KEYED)
            for region in (eu, us):
                region.run("link", "delete", "asia")
                region.link_from(new, "chat|scores", mode="merge")
                new.link_from(region, "chat|scores", mode="merge")
                for here, there in ((region, new), (new, region)):
                    here.wait_for_state(there.name, "scores", "refused", "Both topics have records")
            new.run("topic", "delete", "scores")
            new.create_topic("scores", 2, *TABLE)
            has_all(eu, us, new)
            for region in (eu, us):
                region.run("link", "forget", asia.id)
            write(new, numbered("new", 0, 5))
            has_all(eu, us, new)
            for link in ("eu", "us"):
                told = verified(new, link)
                expect(told["chat"]["compared"] == told["scores"]["compared"] == 55, told)


@guards("links", "link-source")
def test_a_table_does_not_continue_where_deleted_keys_could_come_back(folder):
    with plain(folder, "eu") as eu, plain(folder, "us") as us:
        for region in (eu, us):
            region.create_topic("scores", 1, *TABLE, "-c", "delete.retention.ms=1")
        merge_all((eu, us), "scores")
        wait_until_merged((eu, us), "scores")
        back_up(us)
        us.write("scores", ["ann:1"], *KEYED)
        wait_for_table((eu, us), {"ann": "1"})
        restore(us)
        eu.wait_for_state("us", "scores", "stopped", "link rejoin")
        eu.refuses("deleted keys could come back", "link", "rejoin", "us")
        eu.run("link", "rejoin", "us", "--accept-loss")
        wait_for_table((eu, us), {"ann": "1"})

        eu.run("link", "delete", "us")
        us.run("link", "pause", "eu")
        eu.run("link", "forget", us.id)
        eu.link_from(us, "scores", mode="merge")
        us.run("link", "resume", "eu")
        for region, link in ((eu, "us"), (us, "eu")):
            region.wait_for_state(link, "scores", "refused", "deleted keys")
        us.run("topic", "delete", "scores")
        us.create_topic("scores", 1, *TABLE)
        wait_for_table((eu, us), {"ann": "1"})


@guards("links")
def test_a_table_that_was_deleted_in_all_regions_begins_empty(folder):
    with plain(folder, "eu") as eu, plain(folder, "us") as us:
        regions = (eu, us)

        def create_and_write(*keys):
            for region in regions:
                region.create_topic("scores", 2, *TABLE)
            wait_until_merged(regions, "scores")
            for region, key in zip(regions, keys, strict=True):
                region.write("scores", [f"{key}:1"], *KEYED)
            wait_for_table(regions, dict.fromkeys(keys, "1"))

        merge_all(regions, "scores")
        create_and_write("ann", "bob")
        for region in regions:
            region.run("topic", "delete", "scores")
        create_and_write("cem", "dan")
