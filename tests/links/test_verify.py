"""moldau link verify."""

import concurrent.futures
import itertools
import json
import os
import shutil

from tests.cluster.cut_wire import Transactions
from tests.lib.harness import expect, guards
from tests.lib.regions import Region, merge_all, numbered, wait_until_merged

KEYED = ("-K", ":", "--null")
TABLE = ("--config", "cleanup.policy=compact")


def verified(region, link, *options, status=0):
    told = region.run("link", "verify", link, "--json", *options, status=status).stdout
    return {topic["name"]: topic for topic in json.loads(told)["topics"]}


def counts(topic):
    return topic["result"], topic["compared"], topic["behind"], topic["deleted"]


@guards("links")
def test_verify_names_the_first_difference_of_a_mirror(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("orders", 1)
        eu.create_topic("prices", 1, *TABLE)
        eu.write("orders", range(10))
        eu.write("prices", ["tea:1", "rice:2", "tea:3"], *KEYED)
        us.link_from(eu, "orders|prices")
        us.wait_for_no_lag("eu", "orders", "prices")
        eu[1].stop()
        backup = folder / "backup"
        shutil.copytree(eu[1].data, backup)
        eu.start()
        eu.write("orders", ["a", "b"])
        eu.write("prices", ["rice:4"], *KEYED)
        us.wait_for_no_lag("eu", "orders", "prices")
        us.run("link", "pause", "eu")
        eu.run("topic", "trim", "orders", "--before", 2, "--execute")
        told = verified(us, "eu")
        expect(counts(told["orders"]) == ("equal", 10, 0, 2), told)
        expect(counts(told["prices"]) == ("equal", 2, 0, 0), told)

        eu[1].stop()
        shutil.rmtree(eu[1].data)
        shutil.copytree(backup, eu[1].data)
        expect(verified(us, "eu", "-t", "orders", status=1)["orders"]["result"] == "failed", "")
        eu.start()
        eu.write("prices", ["rice:5"], *KEYED)
        told = verified(us, "eu", status=1)
        expect("ends at offset 10" in told["orders"]["difference"]["what"], told)
        expect(told["prices"]["difference"]["key"] == "rice", told)
        eu.write("orders", ["c", "d", "e"])
        said = us.run("link", "verify", "eu", "-t", "orders", status=1).stdout
        expect("partition 0, offset 10 at the source, offset 10 here" in said, said)
        said = us.run("link", "verify", "eu", "-t", "absent", status=2).stderr
        expect("has no topic absent" in said, said)


@guards("links")
def test_only_its_own_retention_excuses_what_a_copy_lacks(folder):
    prompt = {"log.retention.check.interval.ms": 100, "log.initial.task.delay.ms": 0}
    with Region(folder, "eu") as eu, Region(folder, "us", settings=prompt) as us:
        mirrors = ("trimmed", "expired", "held", "keyless", "full")
        for topic in mirrors:
            eu.create_topic(topic, 1, "--config", "segment.bytes=1048576")
            eu.write(topic, "abc")
        eu.write("full", [os.urandom(400_000).hex() for _ in range(4)])
        eu.run("config", "set", "topic", "keyless", "cleanup.policy=compact,delete")
        for region in (eu, us):
            region.create_topic("chat", 1)
        eu.write("chat", "abc")
        own = "retention.ms,retention.bytes,moldau.retention.holds"
        us.link_from(eu, "|".join(mirrors), "--own-settings", own)
        us.run("link", "create", "merge", "--mode", "merge", "--source", eu.bootstrap,
               "--topics", "chat")
        us.wait_for_no_lag("eu", *mirrors)
        us.wait("the merge has all", lambda: len(us.values("chat")) == 3)
        us.wait_for_no_lag("merge", "chat")
        expect(counts(verified(us, "eu")["keyless"]) == ("equal", 3, 0, 0), "keyless records count")

        eu.run("topic", "hold", "held", "case-1")
        for topic in ("trimmed", "keyless", "chat"):
            us.run("topic", "trim", topic, "--before", "end", "--execute")
        for topic in ("expired", "held"):
            us.run("config", "set", "topic", topic, "retention.ms=1")
        us.run("config", "set", "topic", "trimmed", "retention.bytes=1000")
        us.run("config", "set", "topic", "full", "retention.bytes=1000")
        us.wait("retention has run", lambda: not us.values("expired") and not us.values("held")
                and "a" not in us.values("full"))
        told = verified(us, "eu", status=1) | verified(us, "merge", status=1)
        equal = {name for name, topic in told.items() if topic["result"] == "equal"}
        expect(equal == {"expired", "full"}, told)
        for topic in ("trimmed", "held", "keyless", "chat"):
            expect("lacks 3 records" in told[topic]["difference"]["what"], told[topic])


@guards("links")
def test_verify_counts_what_merged_tables_still_owe_each_other(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        regions = (eu, us)
        for region in regions:
            region.create_topic("scores", 2, *TABLE)
            region.create_topic("chat", 1)
        merge_all(regions, "scores|chat")
        wait_until_merged(regions, "scores", "chat")
        for region in regions:
            region.write("scores", [*numbered(region.name, 0, 5), f"both:{region.name}"], *KEYED)
        for _ in range(2):
            wait_until_merged(regions, "scores")
        told = verified(us, "eu")
        expect(counts(told["scores"]) == ("equal", 11, 0, 0), told)
        expect(counts(told["chat"]) == ("equal", 0, 0, 0), told)

        us.run("link", "pause", "eu")
        eu.write("scores", ["both:later", "eu0:"], *KEYED)
        expect(counts(verified(us, "eu")["scores"]) == ("equal", 9, 2, 0), "two keys are behind")
        expect(verified(eu, "us")["scores"]["newer_here"] == 2, "two keys are newer in eu")


@guards("links")
def test_verify_is_quiet_while_merging_regions_write(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us, Region(folder, "asia") as asia:
        regions = (eu, us, asia)
        for region in regions:
            region.create_topic("chat", 2)
        merge_all(regions, "chat")
        wait_until_merged(regions, "chat")
        aborted = Transactions(eu, "aborted")
        aborted.send("chat", "never merged")
        aborted.end(commit=False)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writers = [pool.submit(region.write, "chat", range(600), "--rate", 200,
                                   "--transactional-id", "t", "--commit-every", 10)
                       for region in regions]
            while not all(writer.done() for writer in writers):
                for here, there in itertools.permutations(regions, 2):
                    verified(here, there.name)
            for writer in writers:
                writer.result()
        wait_until_merged(regions, "chat")
        us.wait("all records", lambda: verified(us, "eu")["chat"]["compared"] == 1800)


@guards("links")
def test_verify_tells_of_a_gap_before_and_after_it_is_skipped(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("orders", 1)
        eu.write("orders", range(10))
        us.link_from(eu, "orders")
        us.wait_for_no_lag("eu", "orders")
        us.run("link", "pause", "eu")
        eu.write("orders", range(70))
        eu.run("topic", "trim", "orders", "--before", 60, "--execute")
        us.run("link", "resume", "eu")
        us.wait_for_state("eu", "orders", "stopped")
        told = verified(us, "eu", status=1)["orders"]
        expect(told["result"] == "failed" and "has stopped" in told["problem"], told)
        us.run("link", "resume", "eu", "--skip-gap")
        us.wait_for_no_lag("eu", "orders")
        told = verified(us, "eu")["orders"]
        expect(counts(told) == ("equal", 20, 0, 60) and "skipped" in told["problem"], told)
