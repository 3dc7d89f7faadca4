"""A restore refuses each group whose offset lies below the restored start, and Kafka Streams has
none if it follows the manual."""

import collections
import contextlib
import shutil
import subprocess
import time

from tests.cluster.cut_wire import Transactions
from tests.cluster.test_transactions import JAVA, Application, read
from tests.lib.harness import MOLDAU, expect, guards
from tests.manual.pages import section
from tests.tier.sites import Site, found
from tests.tier.test_restore import committed

BETWEEN = "job-by-key-repartition"


def begin_a_job(site):
    site.tiered("orders")
    site.tiered(BETWEEN, 2, "file.delete.delay.ms=0")
    site.write("orders", "abcdef")
    for partition in (0, 1):
        site.write(BETWEEN, "abcdef", "-p", partition)
    job = Transactions(site, "job")
    job.send_offset("job", BETWEEN, 2)
    job.end()
    for group, offset in (("late", 1), ("level", 4), ("ahead", 6)):
        site.run("group", "reset", group, "-t", "orders", "--to", offset, "--execute")
    site.run("group", "reset", "queue", "--share", "-t", "orders", "--to", 3, "--execute")
    site.tier("sync")


def purge_and_die(site):
    """The store gets the trims, and no later backup."""
    backups = site.store / site.id / "backups"
    earlier = shutil.copytree(backups, site.folder / "backups")
    site.run("topic", "trim", BETWEEN, "--before", 5, "--execute")
    site.run("topic", "trim", "orders", "--before", 4, "--execute")
    site.write("orders", ["g"])
    for partition in (0, 1):
        site.write(BETWEEN, ["g"], "-p", partition)
    site.tier("sync")
    site[1].kill()
    shutil.rmtree(backups)
    earlier.rename(backups)


def expect_named(result):
    named = {each["subject"]: each["text"] for each in result["findings"]
             if each["kind"] == "missing"}
    wanted = {"group job": f": {BETWEEN}-0 offsets 2 to 4, {BETWEEN}-1 offsets 0 to 4.",
              "group late": ": orders-0 offsets 1 to 3.",
              "group queue": ": orders-0 offsets 3 to 3."}
    expect(named.keys() == wanted.keys(), result)
    for group, offsets in wanted.items():
        expect(offsets in named[group] and "reset the application" in named[group], named[group])


@guards("restore")
def test_a_restore_names_the_groups_that_skip_records(folder):
    with Site(folder, "old") as old, Site(folder, "spare") as spare, Site(folder, "new") as new:
        begin_a_job(old)
        expect(not found(spare.restore(old), "missing"), "nothing was purged yet")
        purge_and_die(old)
        expect_named(new.restore(old, status=1))
        expect("orders" not in new.topics(), "the refusal has restored a topic")
        expect_named(new.restore(old, "--accept-loss"))
        expect(committed(new, "late") == {("orders", 0): 4}, "the group is not at the start")
    remedy = subprocess.run([MOLDAU, "help", "restore#a-group-skips-records"], text=True,
                            capture_output=True, check=True).stdout
    expect("application-reset" in remedy, remedy)


@guards("restore")
def test_a_restore_names_no_group_for_a_topic_of_one_with_a_longer_name(folder):
    between = "shop-stats-by-key-repartition"
    with Site(folder, "old") as old, Site(folder, "new") as new:
        for topic, group in (("orders", "shop"), (between, "shop-stats"), ("x-y-repartition", "")):
            old.tiered(topic)
            old.write(topic, "abcdef")
            if group:
                old.run("group", "reset", group, "-t", topic, "--to", 6, "--execute")
            old.run("topic", "trim", topic, "--before", 5, "--execute")
        old.tier("sync")
        result = new.restore(old)
        expect(not found(result, "missing"), result)


@guards("restore")
def test_a_restore_names_the_group_whose_records_have_expired_since_the_loss(folder):
    with Site(folder, "old", 1, {"log.retention.check.interval.ms": 3_600_000}) as old:
        for topic, retention in (("brief", 20_000), ("lasting", 3_600_000)):
            old.tiered(topic, 1, f"retention.ms={retention}")
            old.write(topic, "abcdef")
            old.run("group", "reset", topic, "-t", topic, "--to", 2, "--execute")
        expired = time.time() + 20
        old.tier("sync")
        old.lose()
    with Site(folder, "new") as new:
        new.wait("the records are too old", lambda: time.time() > expired)
        result = new.restore(old, status=1)
        named = [each for each in result["findings"] if each["kind"] == "missing"]
        expect([each["subject"] for each in named] == ["group brief"], result)
        expect("brief-0 offsets 2 to 5" in named[0]["text"], named)


@contextlib.contextmanager
def streams_on(site):
    """With an empty state directory. But for the recipe, it would purge after each commit."""
    [recipe] = section("operating/restore.md", "Kafka Streams on a tier")
    settings = site.folder / "streams.properties"
    settings.write_text("repartition.purge.interval.ms=1\n" + recipe.text)
    streams = Application(site, "streams", [JAVA, f"-Dsettings={settings}", "ExactCounts"],
                          [(site.folder / "state",)])
    try:
        yield streams
    finally:
        streams.kill()


def feed(site, first):
    site.write("input", [f"{number}:order" for number in range(first, first + 100)], "-K", ":")


def expect_exact_counts(site, streams):
    orders = collections.Counter(key[-1] for _, key, _ in read(site, "input"))

    def has_counted():
        streams.check_alive()
        return len(read(site, "counts")) >= orders.total()

    site.wait("each order is counted", has_counted)
    counts = collections.defaultdict(list)
    for _, digit, count in read(site, "counts"):
        counts[digit].append(int(count))
    expect(counts == {digit: list(range(1, total + 1)) for digit, total in orders.items()}, counts)
    return orders.total()


@guards("restore")
def test_streams_follows_the_manual_through_a_restore_and_counts_exactly(folder):
    with Site(folder, "old") as old:
        for topic in ("input", "counts"):
            old.tiered(topic, 2)
        with streams_on(old) as streams:
            feed(old, 0)
            expect_exact_counts(old, streams)
            feed(old, 100)
            old.tier("sync")
            backups = shutil.copytree(old.store / old.id / "backups", folder / "backups")
            feed(old, 200)
            expect_exact_counts(old, streams)
            old.tier("sync")
            old.lose()
    # The store has work beyond its last cut, as it has at most times.
    shutil.rmtree(old.store / old.id / "backups")
    backups.rename(old.store / old.id / "backups")
    with Site(folder, "new") as new:
        result = new.restore(old)
        expect(not found(result, "missing") + found(result, "not-tiered", "exact-counts"), result)
        expect(found(result, "transaction", "topic counts"), "no work was beyond the cut")
        with streams_on(new) as streams:
            feed(new, 300)
            expect(expect_exact_counts(new, streams) == 400, "the input lacks orders")
