"""A failover ends at a cut: whole transactions, with the offsets that they have committed."""

import contextlib
import json
import signal
import subprocess

from tests.cluster.cut_wire import Transactions
from tests.lib.harness import MOLDAU, expect, guards
from tests.lib.regions import Region

COMMITTED = ("--isolation", "read_committed")
JOB = ("sql", "--into", "invoices", "--group", "billing", "SELECT key, value FROM orders")
TOPICS = ("orders", "invoices", "slow", "mixed")


def bill(region, *orders):
    region.write("orders", orders)
    region.run(*JOB)


def wait_for_committed(region, topic, count):
    region.wait(f"{count} committed records in {topic} of {region.name}",
                lambda: len(region.values(topic, *COMMITTED)) == count)


def begin(eu, us):
    for topic in TOPICS:
        eu.create_topic(topic, 1)
    us.link_from(eu, "|".join(TOPICS))
    bill(eu, "first")
    wait_for_committed(us, "invoices", 1)


def hold_the_cut(eu, us, tied=("invoices", "mixed")):
    """The mirror of "slow" stops at a gap with a transaction, so it reaches no further cut.
    That transaction ties it to other topics, where it has only its markers."""
    eu.write("slow", ["copied"])
    us.wait_for_no_lag("eu", "slow")
    us.run("link", "pause", "eu")
    producer = Transactions(eu, "slow")
    producer.send("slow", "missed")
    for topic in tied:
        producer.add(topic)
    producer.end()
    wait_for_committed(eu, "slow", 2)
    eu.run("topic", "trim", "slow", "--before", 3, "--execute")
    us.run("link", "resume", "eu")
    us.wait_for_state("eu", "slow", "stopped")


def bill_beyond_the_cut(eu, us):
    bill(eu, "second")
    wait_for_committed(eu, "invoices", 2)
    us.wait_for_no_lag("eu", "orders", "invoices", "mixed")


@contextlib.contextmanager
def open_transaction(region, topic, value):
    command = [MOLDAU, "produce", topic, "--transactional-id", value, "-b", region.bootstrap]
    with subprocess.Popen(command, stdin=subprocess.PIPE, text=True) as producer:
        print(value, file=producer.stdin, flush=True)
        region.wait("its record", lambda: value in region.values(topic))
        yield


def fail_over(region, link, *options):
    done = region.query("link", "failover", link, *options)
    return {each["name"]: each for each in done["topics"]}


def expect_one_invoice_each(region):
    expect(len(region.values("invoices", *COMMITTED)) == 1, "the second invoice has stayed")
    expect(region.committed("billing") == {("orders", 0): 1}, region.committed("billing"))
    region.run(*JOB)
    wait_for_committed(region, "invoices", 2)
    expect(len(set(region.values("invoices", *COMMITTED))) == 2, region.values("invoices"))


def fail_over_at_a_cut(folder, nodes):
    with Region(folder, "eu") as eu, Region(folder, "us", nodes) as us:
        begin(eu, us)
        with open_transaction(eu, "mixed", "long"):
            eu.write("mixed", ["short"], "--transactional-id", "short")
            eu.write("mixed", ["plain"])
            eu.wait("its marker", lambda: len(eu.batches("mixed", 0)) == 4)
            us.wait_for_no_lag("eu", "mixed")
            us.wait("a cut with the short transaction",
                    lambda: not us.wait_for_state("eu", "mixed", "mirroring").get("beyond_cut"))
            hold_the_cut(eu, us)
        wait_for_committed(eu, "mixed", 3)
        eu.write("mixed", ["behind"])
        bill_beyond_the_cut(eu, us)
        expect(len(us.values("invoices", *COMMITTED)) == 1, "a reader has passed the cut")
        us.wait("what holds the cut", lambda: "of slow" in (us.link("eu")["cut_problem"] or ""))
        eu[1].kill()
        us[1].stop()
        if nodes == 1:
            us.start()
        expect(len(us.values("invoices", *COMMITTED)) == 1, "a reader has passed the cut")
        expect(us.values("orders", *COMMITTED) == ["first", "second"], "a plain topic waits")
        us.refuses("--topic orders", "link", "failover", "eu", "--topic", "invoices",
                   "--topic", "slow", "--topic", "mixed")
        done = fail_over(us, "eu")
        expect(all(each["at_cut"] for each in done.values()), done)
        expect(done["orders"]["side_topic"] is None, done)
        expect_one_invoice_each(us)
        expect(us.values("mixed", *COMMITTED) == ["short", "plain"], us.values("mixed"))
        aside = us.records(done["mixed"]["side_topic"], *COMMITTED)
        us.run("produce", "mixed", "--json-lines",
               text="".join(json.dumps(each) + "\n" for each in aside))
        expect(us.values("mixed", *COMMITTED) == ["short", "plain", "long", "behind"], aside)
        if nodes > 1:
            us.start(us[1])
            us.wait_for_equal_replicas("mixed")


@guards("link-cut", short=True)
def test_a_failover_sets_aside_what_was_committed_beyond_the_cut(folder):
    fail_over_at_a_cut(folder, 1)


@guards("link-cut")
def test_a_failover_ends_at_the_cut_of_a_manager_that_is_down(folder):
    fail_over_at_a_cut(folder, 3)


@guards("link-cut")
def test_a_chain_passes_its_cut_on_and_a_deleted_link_leaves_it(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us, Region(folder, "asia") as asia:
        begin(eu, us)
        asia.link_from(us, ".*")
        wait_for_committed(asia, "invoices", 1)
        hold_the_cut(eu, us)
        bill_beyond_the_cut(eu, us)
        asia.wait_for_no_lag("us", "orders", "invoices")
        asia.run("link", "delete", "us")
        fail_over(asia, "us")
        expect_one_invoice_each(asia)
        done = fail_over(us, "eu", "--latest")
        expect(not done["invoices"]["at_cut"], done)
        expect(len(us.values("invoices", *COMMITTED)) == 2, "--latest has gone back")


@guards("link-cut")
def test_a_job_that_has_come_early_gets_the_offsets_of_the_cut(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        begin(eu, us)
        us.wait("its offset", lambda: us.committed("billing"))
        command = [MOLDAU, "consume", "orders", "--group", "billing", "-b", us.bootstrap]
        with subprocess.Popen(command) as member:
            try:
                us.wait("a member",
                        lambda: us.query("group", "describe", "billing")[0]["state"] == "Stable")
                member.send_signal(signal.SIGSTOP)
                bill(eu, "second")
                wait_for_committed(us, "invoices", 2)
                done = us.query("link", "failover", "eu")
                expect(us.committed("billing") == {("orders", 0): 2}, done)
                expect(not done["groups_left_out"], done)
            finally:
                member.kill()


@guards("link-cut")
def test_the_former_writer_and_a_chain_follow_a_failover_at_a_cut(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us, Region(folder, "asia") as asia:
        begin(eu, us)
        asia.link_from(us, "orders|invoices")
        hold_the_cut(eu, us)
        bill_beyond_the_cut(eu, us)
        asia.wait_for_no_lag("us", "orders", "invoices")
        fail_over(us, "eu")
        expect_one_invoice_each(us)
        bill(us, "third")
        wait_for_committed(us, "invoices", 3)
        eu.link_from(us, "orders|invoices")
        for region in (eu, asia):
            wait_for_committed(region, "invoices", 3)
        side = eu.wait_for_state("us", "invoices", "mirroring")["side_topic"]
        expect("second" in str(eu.values(side, *COMMITTED)), "the side topic lacks the transaction")
        us[1].kill()
        for region in (eu, asia):
            expect(fail_over(region, "us")["invoices"]["at_cut"], region.name)
            region.run(*JOB)
            invoices = region.values("invoices", *COMMITTED)
            expect(len(invoices) == len(set(invoices)) == 3, invoices)
