"""`moldau consume` prints no aborted record, and its groups pass none that nobody got."""

import contextlib
import os
import subprocess
import time

from tests.cluster.test_txn_commands import left_open
from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, expect
from tests.registry.registries import registry_cluster

SETTINGS = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1,
            "transaction.state.log.num.partitions": 1,
            "share.coordinator.state.topic.num.partitions": 1,
            "group.share.min.record.lock.duration.ms": 1000}
JOBS = [f"job-{number}" for number in range(1000)]


@contextlib.contextmanager
def consuming(cluster, *arguments):
    with subprocess.Popen([MOLDAU, "consume", *arguments, "-b", cluster.bootstrap], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


def read(cluster, *arguments):
    return cluster.run("consume", *arguments, "--exit").stdout.split()


def a_group_continues_at_the_oldest_kept_record(cluster):
    job = "nightly", "--group", "billing"
    cluster.create_topic("nightly", 1)
    cluster.run("produce", "nightly", text="before\n")
    expect(read(cluster, *job) == [], "a new group does not begin at the end")
    cluster.run("produce", "nightly", text="deleted\nkept\n")
    cluster.run("topic", "trim", "nightly", "--before", 2, "--execute")
    done = cluster.run("consume", *job, "--exit")
    expect(done.stdout == "kept\n" and "deleted before the group read it" in done.stderr, done)
    cluster.run("topic", "alter", "nightly", "--partitions", 2)
    cluster.run("produce", "nightly", "-p", 1, text="added\n")
    done = cluster.run("consume", *job, "--exit")
    expect((done.stdout, done.stderr) == ("added\n", ""), done)


def a_new_group_keeps_its_start_when_its_reader_leaves(cluster):
    job = "first", "--group", "newcomer"
    cluster.create_topic("first", 1)
    with consuming(cluster, *job) as member:
        cluster.wait("the group's start", lambda: cluster.run(
            "group", "export", "newcomer", status=None).stdout.split() == ["first,0,0"])
        member.stdout.close()
        cluster.run("produce", "first", text="unread\n")
        expect(member.wait(WAIT_SECONDS_MAX) == 1, "a closed pipe is no failure")
    expect(read(cluster, *job) == ["unread"], "the record was passed")


def create_queue(cluster, name, *settings):
    cluster.create_topic(name, 1)
    cluster.run("config", "set", "group", name, "share.auto.offset.reset=earliest", *settings)
    cluster.run("produce", name, text="\n".join(JOBS))


def a_reader_that_leaves_finishes_nothing(cluster):
    create_queue(cluster, "jobs")
    for group in ("--share-group", "jobs"), ("--group", "plain", "--from-beginning"):
        with consuming(cluster, "jobs", *group) as member:
            # Like head, it empties the pipe. It then stays for longer than a commit takes.
            expect(os.read(member.stdout.fileno(), 1 << 16).startswith(b"job-0\n"), group)
            time.sleep(1.5)
            member.stdout.close()
            expect(member.wait(WAIT_SECONDS_MAX) == 1, group)
        expect(read(cluster, "jobs", *group) == JOBS, f"{group} has passed records")
        expect(read(cluster, "jobs", *group) == [], f"{group} repeats what was read")


def a_slow_reader_gets_each_job_once(cluster):
    create_queue(cluster, "slow", "share.record.lock.duration.ms=3000")
    with consuming(cluster, "slow", "--share-group", "slow", "--exit") as member:
        first = os.read(member.stdout.fileno(), 1).decode()
        time.sleep(4)
        rest, said = member.communicate(timeout=WAIT_SECONDS_MAX)
    expect((first + rest).split() == JOBS and (member.returncode, said) == (0, ""), said)


def a_group_stops_at_a_record_that_is_not_decoded(cluster):
    job = "framed", "--group", "decoders", "--from-beginning"
    cluster.create_topic("framed", 1)
    cluster.run("produce", "framed", "--raw", text="plain\n\0\0\0\0\7unknown\nlast\n")
    done = cluster.run("consume", *job, "--decode", "--exit", status=1)
    expect(done.stdout == "plain\n" and "--count 1 and without --decode" in done.stderr, done)
    expect(read(cluster, *job) == ["\0\0\0\0\7unknown", "last"], "the record was passed")


def an_export_has_all_committed_records_and_no_other(cluster):
    cluster.create_topic("orders", 1)
    export = "orders", "--from-beginning"
    with left_open(cluster, "first", "aborted"):
        cluster.run("txn", "abort", "first")
    with left_open(cluster, "second", "open"):
        cluster.run("produce", "orders", text="behind\n")
        expect(read(cluster, *export, "--isolation", "read_committed") == [], "it does not end")
        with (consuming(cluster, *export, "--exit") as waiting,
              consuming(cluster, *export, "--exit") as stopped):
            for said in waiting.stderr.readline(), stopped.stderr.readline():
                expect("waiting for an open transaction in orders-0" in said, said)
            stopped.terminate()
            expect(stopped.wait(WAIT_SECONDS_MAX) == 1, "a part of the topic passes for all")
            cluster.run("produce", "orders", text="later\n")
            cluster.run("txn", "abort", "second")
            printed = waiting.communicate(timeout=WAIT_SECONDS_MAX)[0]
            expect((printed, waiting.returncode) == ("behind\n", 0), printed)
    everything = read(cluster, *export, "--isolation", "read_uncommitted")
    expect(everything == ["aborted", "open", "behind", "later"], everything)


def test_no_record_is_passed_and_no_aborted_one_is_printed(folder):
    with registry_cluster(folder, 1, SETTINGS) as cluster:
        for check in (a_group_continues_at_the_oldest_kept_record,
                      a_new_group_keeps_its_start_when_its_reader_leaves,
                      a_reader_that_leaves_finishes_nothing, a_slow_reader_gets_each_job_once,
                      a_group_stops_at_a_record_that_is_not_decoded,
                      an_export_has_all_committed_records_and_no_other):
            check(cluster)
