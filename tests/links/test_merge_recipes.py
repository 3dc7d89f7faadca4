"""The manual's steps for merged topics, with the program's defaults."""

from tests.lib.harness import expect, guards
from tests.lib.regions import Region, merge_all, numbered, wait_until_merged
from tests.links.test_verify import KEYED, TABLE, verified


def plain(folder, name):
    return Region(folder, name, settings={"auto.create.topics.enable": "true"})


def wait_for_table(regions, wanted):
    wait_until_merged(regions, "scores")
    for region in regions:
        region.wait(f"{region.name} has {wanted}",
                    lambda region=region: region.table("scores") == wanted)


@guards("links")
def test_verify_names_what_a_lost_region_has_left_in_only_one_other(folder):
    with plain(folder, "eu") as eu, plain(folder, "us") as us, plain(folder, "asia") as asia:
        regions = (eu, us, asia)
        for region in regions:
            region.create_topic("chat", 2)
        merge_all(regions, "chat")
        for region in regions:
            region.write("chat", numbered(region.name, 0, 10), *KEYED)
        wait_until_merged(regions, "chat")
        us.run("link", "pause", "asia")
        for partition in (0, 1):
            asia.write("chat", numbered(f"last-{partition}-", 0, 20), *KEYED, "-p", partition)
        eu.wait_for_no_lag("asia", "chat")
        told = verified(us, "eu")["chat"]
        expect((told["compared"], told["behind"], told["missing"]) == (30, 40, []), told)
        expect(verified(eu, "us")["chat"]["newer_here"] == 40, "they are on their way to us")

        def names_asia(region, link, side, origin=asia.id):
            missing = verified(region, link, status=1)["chat"]["missing"]
            expect([(each["partition"], each["origin"], each["missing_at"], each["records"])
                    for each in missing] == [(0, origin, side, 20), (1, origin, side, 20)], missing)
            return missing

        asia[1].kill()
        us.wait("the paused link has a problem", lambda: us.link("asia")["problem"])
        names_asia(us, "eu", "here")
        eu.wait("the link has a problem", lambda: eu.link("asia")["topics"][0]["problem"])
        names_asia(eu, "us", "source")
        us.run("link", "delete", "asia")
        said = us.run("link", "verify", "eu", status=1).stdout
        expect(f"lacks 20 records that were written in cluster {asia.id} (asia)" in said, said)
        us.run("link", "forget", asia.id)
        for each in names_asia(us, "eu", "here", None):
            records = eu.run("consume", "chat", "-p", each["partition"], "--from",
                             each["first_offset"], "--until", each["last_offset"] + 1,
                             "--isolation", "read_committed", "--json").stdout
            us.run("produce", "chat", "--json-lines", text=records)
        wait_until_merged((eu, us), "chat")
        expect(len(set(us.values("chat"))) == len(set(eu.values("chat"))) == 70, us.values("chat"))


@guards("links")
def test_a_standby_brings_its_table_into_the_merge(folder):
    with plain(folder, "eu") as eu, plain(folder, "us") as us, plain(folder, "spare") as spare:
        for region in (eu, us):
            region.create_topic("scores", 2, *TABLE)
            region.create_topic("chat", 1)
        merge_all((eu, us), "scores|chat")
        spare.link_from(eu, "scores|chat")
        wait_until_merged((eu, us), "scores", "chat")
        for region, lines in ((eu, ["ann:1", "bob:1", "cem:1"]), (us, ["dan:1", "eve:1"])):
            region.write("scores", lines, *KEYED)
            region.write("chat", lines)
        wait_until_merged((eu, us), "scores", "chat")
        us.run("link", "pause", "eu")
        eu.write("scores", ["ann:eu", "bob:eu", "dan:", "new:eu"], *KEYED)
        eu.write("chat", ["only the standby has it"])
        spare.wait_for_no_lag("eu", "scores", "chat")
        spare.wait("the cut", lambda: "only the standby has it" in spare.values(
            "chat", "--isolation", "read_committed"))
        eu[1].kill()
        us.write("scores", ["bob:us", "cem:"], *KEYED)

        spare.run("link", "failover", "eu")
        for region in (spare, us):
            region.run("link", "delete", "eu")
        spare.run("topic", "fork", "scores", "scores-saved")
        spare.run("topic", "delete", "scores")
        spare.run("topic", "fork", "scores-saved", "scores")
        merge_all((us, spare), "scores|chat")
        wanted = {"ann": "eu", "bob": "us", "eve": "1", "new": "eu"}
        wait_for_table((us, spare), wanted)
        us.run("link", "forget", eu.id)
        spare.run("topic", "delete", "scores-saved")
        spare.write("scores", ["bob:spare"], *KEYED)
        spare.write("chat", ["new"])
        wait_for_table((us, spare), wanted | {"bob": "spare"})
        wait_until_merged((us, spare), "chat")
        for region, link in ((us, "spare"), (spare, "us")):
            told = verified(region, link)
            expect(told["chat"]["compared"] == 7 and told["scores"]["result"] == "equal", told)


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
