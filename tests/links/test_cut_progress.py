"""What must not hold a link's cut back, and what a failover claims for a mirror outside of it."""

import contextlib
import os
import time

from tests.cluster.cut_wire import Transactions
from tests.lib.harness import expect, guards, thorough
from tests.lib.regions import Region
from tests.links.test_continuity import EAGER, EAGER_TABLE, KEYED, restart
from tests.links.test_cut import (
    COMMITTED, begin, bill_beyond_the_cut, expect_one_invoice_each, fail_over, hold_the_cut,
    wait_for_committed,
)
from tests.links.test_promotion import fill, reset, wait_for_offset

OFTEN = {"log.retention.check.interval.ms": 100, "log.initial.task.delay.ms": 0}
SELDOM = {"log.initial.task.delay.ms": 3_600_000, "log.cleaner.backoff.ms": 3_600_000}
NODES = ["broker,controller", "broker"]
SINGLE = {"default.replication.factor": 1, "min.insync.replicas": 1,
          "offsets.topic.replication.factor": 1}
KEPT_MS = (5000, 15_000, 40_000)


def commit(producer, *topics):
    for topic in topics:
        producer.send(topic, "paid")
    producer.end()


@guards("link-cut")
def test_a_topic_that_the_cluster_refuses_holds_back_no_cut(folder):
    with Region(folder, "eu") as eu, Region(folder, "us", 1, {"moldau.partitions.max": 2}) as us:
        eu.create_topic("small", 1)
        eu.create_topic("large", 3)
        commit(Transactions(eu, "bank"), "small", "large")
        us.link_from(eu, ".*")
        wait_for_committed(us, "small", 1)


@guards("link-cut")
def test_a_failover_without_lag_from_a_running_source_keeps_every_transaction(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("t", 1)
        us.link_from(eu, "t")
        bank = Transactions(eu, "bank")
        commit(bank, "t")
        wait_for_committed(us, "t", 1)
        commit(bank, "t")
        us.wait("the marker is copied", lambda: len(us.batches("t", 0)) == 4)
        done = fail_over(us, "eu")
        expect(len(us.values("t", *COMMITTED)) == 2, done)


@thorough
def test_a_first_copy_holds_back_no_other_application(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        for topic in ("t", "archive"):
            eu.create_topic(topic, 1)
        eu.write("archive", (os.urandom(25_000).hex() for _ in range(1000)),
                 "--transactional-id", "archivist")
        bank = Transactions(eu, "bank")
        us.link_from(eu, "t", "--bytes-per-second", 300_000)
        commit(bank, "t")
        wait_for_committed(us, "t", 1)
        us.run("link", "alter", "eu", "--topics", "t|archive")
        us.wait_for_state("eu", "archive", "mirroring")
        commit(bank, "t")
        wait_for_committed(us, "t", 2)
        expect(not us.wait_for_state("eu", "archive", "mirroring")["at_cut"], us.link("eu"))
        us.run("link", "alter", "eu", "--bytes-per-second", 0)
        us.wait("it joins the cut",
                lambda: us.wait_for_state("eu", "archive", "mirroring")["at_cut"])


@guards("link-cut")
def test_a_mirror_that_is_copied_afresh_is_not_at_the_older_cut(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        begin(eu, us)
        hold_the_cut(eu, us)
        us.run("topic", "delete", "invoices")
        us.wait("it is copied again", lambda: us.values("invoices"))
        done = fail_over(us, "eu", "--accept-loss")
        expect(done["orders"]["at_cut"] and not done["invoices"]["at_cut"], done)


@guards("link-cut")
def test_an_offset_outside_of_transactions_stays_behind_a_cut_that_is_held(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        begin(eu, us)
        reset(eu, "job", "orders", 1)
        wait_for_offset(us, "job", "orders", 1)
        hold_the_cut(eu, us)
        bill_beyond_the_cut(eu, us)
        for group in ("job", "late"):
            reset(eu, group, "orders", 2)
        # The link reads all offsets for this.
        us.run("link", "switchover", "eu", "--dry-run", status=1)
        eu[1].kill()
        fail_over(us, "eu")
        expect(us.committed("job") == {("orders", 0): 1}, us.committed("job"))
        expect(us.committed("late") == {("orders", 0): 0}, "a first offset is ahead of the cut")


@guards("link-cut")
def test_an_offset_waits_for_output_without_transactions(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        fill(eu, "photos", "prints")
        reset(eu, "printer", "photos", 1)
        us.link_from(eu, ".*", "--bytes-per-second", 10_000)
        wait_for_offset(us, "printer", "photos", 1)
        eu.write("prints", (os.urandom(10_000).hex() for _ in range(400)))
        reset(eu, "printer", "photos", 9)
        us.wait("the link has read the offset",
                lambda: "of prints" in (us.link("eu")["cut_problem"] or "")
                or us.committed("printer") != {("photos", 0): 1})
        expect(us.committed("printer") == {("photos", 0): 1}, "it has overtaken its output")
        us.run("link", "alter", "eu", "--bytes-per-second", 0)
        wait_for_offset(us, "printer", "photos", 9)
        expect(len(us.values("prints")) == 410, "it has overtaken its output")


@guards("link-cut")
def test_a_partition_without_a_leader_holds_back_no_other_application(folder):
    with Region(folder, "eu", NODES, SINGLE) as eu, Region(folder, "us") as us:
        eu[2].stop()
        fill(eu, "fees")
        reset(eu, "audit", "fees", 1)
        bank = Transactions(eu, "bank")
        eu.start()
        eu.create_topic("spread", 2)
        us.link_from(eu, ".*")
        commit(bank, "fees")
        wait_for_committed(us, "fees", 11)
        eu[2].stop()
        commit(bank, "fees")
        reset(eu, "audit", "fees", 2)
        wait_for_committed(us, "fees", 12)
        wait_for_offset(us, "audit", "fees", 2)
        expect([each["name"] for each in us.link("eu")["topics"] if each["at_cut"]] == ["fees"],
               us.link("eu"))
        eu.start()
        us.wait("it joins the cut", lambda: all(each["at_cut"] for each in us.link("eu")["topics"]))


@guards("link-cut")
def test_a_copied_offset_expires_only_after_its_original_has_gone(folder):
    brief = {"offsets.retention.minutes": 1, "offsets.retention.check.interval.ms": 500}
    with Region(folder, "eu") as eu, Region(folder, "us", 1, brief) as us:
        fill(eu, "t")
        us.link_from(eu, "t")
        for group in ("quiet", "deleted"):
            reset(eu, group, "t", 3)
            wait_for_offset(us, group, "t", 3)
        eu.run("group", "delete", "deleted")
        reset(eu, "later", "t", 3)
        wait_for_offset(us, "later", "t", 3)
        us.run("link", "pause", "eu")
        time.sleep(55)  # Nothing can expire sooner, and each look costs a process.
        us.wait("a copy expires", lambda: "deleted" not in us.run("group", "list").stdout)
        expect(us.committed("quiet") == {("t", 0): 3}, us.committed("quiet"))


def see_retention_at_work(region):
    for _ in range(2):
        region.write("witness", ["expires"])
        region.wait("another topic expires", lambda: not region.values("witness"))


@guards("link-cut")
def test_neither_input_nor_output_expires_beyond_an_old_cut(folder):
    with Region(folder, "eu") as eu, Region(folder, "us", 1, OFTEN) as us:
        begin(eu, us)
        us.create_topic("witness", 1)
        us.run("config", "set", "topic", "witness", "retention.ms=1")
        hold_the_cut(eu, us)
        bill_beyond_the_cut(eu, us)
        for topic in ("invoices", "orders", "slow"):
            eu.run("config", "set", "topic", topic, "retention.ms=1")
        us.wait("a topic that no job reads expires", lambda: not us.values("slow"))
        see_retention_at_work(us)
        expect("second" in str(us.values("invoices")), "no reader could see the invoice")
        expect("second" in us.values("orders"), "the job could not repeat its work")
        us.wait("the metric tells of the old cut",
                lambda: us[1].metric('moldau_link_cut_age_seconds{link="eu"}') > 1)
        eu.run("config", "set", "topic", "orders", "retention.bytes=0")
        us.wait("the size limit holds", lambda: not us.values("orders"))
        expect("billing is at offset 1" in us.run("link", "describe", "eu").stdout, us.link("eu"))
        said = us.run("link", "failover", "eu", "--topic", "orders", status=None).stderr
        expect("billing is at offset 1" in said and "Add --topic" in said, said)


@thorough
def test_the_input_of_a_job_that_has_ended_expires(folder):
    with Region(folder, "eu") as eu, Region(folder, "us", 1, OFTEN) as us:
        begin(eu, us)
        eu.write("orders", ["unread"])
        us.wait_for_no_lag("eu", "orders")
        eu.run("config", "set", "topic", "orders", "retention.ms=20000")
        us.wait("the input expires", lambda: not us.values("orders"))


def let_pass(region, retention_ms):
    for each in (retention_ms // 2, 1):
        region.run("config", "set", "topic", "witness", f"retention.ms={each}")
        see_retention_at_work(region)


@contextlib.contextmanager
def overdue_beyond_the_cut(folder, topic, kept_ms):
    with Region(folder, "eu", 1, SELDOM) as eu, Region(folder, "us", 1, OFTEN) as us:
        begin(eu, us)
        us.create_topic("witness", 1)
        hold_the_cut(eu, us)
        bill_beyond_the_cut(eu, us)
        # The marker of a promotion would keep the segment that it lies in.
        eu.run("config", "set", "topic", topic, f"retention.ms={kept_ms}", "segment.ms=1")
        let_pass(us, kept_ms)
        yield us


def expect_kept_after(release, folder, topic, *options):
    """A machine that stalls for a whole retention may find the record expired by right. That proves
    nothing, so it gets a longer one."""
    for kept_ms in KEPT_MS:
        with overdue_beyond_the_cut(folder / str(kept_ms), topic, kept_ms) as us:
            since = time.monotonic()
            release(us)
            see_retention_at_work(us)
            found = us.values(topic, *options)
            if "second" in str(found):
                us.wait("the record expires", lambda: not us.values(topic))
                return
            expect(time.monotonic() - since > kept_ms / 1000 and kept_ms != KEPT_MS[-1], found)


@guards("link-cut")
def test_a_job_has_time_for_its_input_after_a_failover_at_an_old_cut(folder):
    def release(us):
        fail_over(us, "eu")
        restart(us)
        expect(us.committed("billing") == {("orders", 0): 1}, us.committed("billing"))

    expect_kept_after(release, folder, "orders")


@guards("link-cut")
def test_readers_have_time_for_the_output_that_an_old_cut_has_hidden(folder):
    def release(us):
        us.run("link", "alter", "eu", "--topics", "orders|invoices|mixed")
        us.wait("the cut moves", lambda: len(us.values("invoices", *COMMITTED)) != 1)

    expect_kept_after(release, folder, "invoices", *COMMITTED)


@guards("link-cut")
def test_a_tombstone_in_the_input_of_a_job_stays_beyond_an_old_cut(folder):
    with Region(folder, "eu", 1, SELDOM) as eu, Region(folder, "us", 1, EAGER) as us:
        def is_replaced(value):
            eu.write("orders", ["other:newer"], *KEYED)
            us.wait_for_no_lag("eu", "orders")
            return value not in us.values("orders")

        begin(eu, us)
        hold_the_cut(eu, us)
        eu.run("config", "set", "topic", "orders", *EAGER_TABLE[1::2], "delete.retention.ms=1")
        eu.write("orders", ["gone:"], *KEYED, "--null")
        for value in "abc":
            eu.write("orders", [f"other:{value}"], *KEYED)
            us.wait("a compaction", lambda value=value: is_replaced(value))
        found = [(each["key"], each["value"]) for each in us.records("orders")]
        expect(("gone", None) in found, found)


@guards("link-cut")
def test_a_stopped_mirror_holds_back_only_the_topics_that_are_tied_to_it(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us, Region(folder, "asia") as asia:
        begin(eu, us)
        asia.link_from(us, ".*")
        wait_for_committed(asia, "invoices", 1)
        hold_the_cut(eu, us, ["invoices"])
        bill_beyond_the_cut(eu, us)
        commit(Transactions(eu, "other"), "mixed")
        for region, link in ((asia, "us"), (us, "eu")):
            wait_for_committed(region, "mixed", 1)
            expect(len(region.values("invoices", *COMMITTED)) == 1, "a reader has passed the cut")
            done = region.query("link", "failover", link, "--accept-loss")
            expect(any("can be torn" in loss for loss in done["losses"]), done)
            expect([each["name"] for each in done["topics"] if each["at_cut"]] == ["mixed"], done)
            expect("can be torn" in str(done), done)
            expect(region.values("mixed", *COMMITTED) == ["paid"], done)
            expect_one_invoice_each(region)
