"""Share groups on records that are only in the store."""

import time

from tests.lib.harness import expect, guards
from tests.queues.accounts import Accounts
from tests.queues.workers import SETTINGS, Worker, partitions_of, set_group, wait_until_finished
from tests.tier import cold
from tests.tier.cold import ALL, COUNT
from tests.tier.sites import Site
from tests.tier.test_tiered_topics import client, committed

QUEUES = {**SETTINGS, "share.coordinator.state.topic.num.partitions": 1}


def take(site, group, *options):
    return cold.numbers_in(site.run("consume", "jobs", "--share-group", group, *options).stdout)


def begin_near_20(site, group):
    seconds = int(time.time() - cold.time_of(20) / 1000)
    set_group(site, group, share_auto_offset_reset=f"by_duration:PT{seconds}S")


def expect_from_20(taken):
    expect(taken in [ALL[first:] for first in range(20, 25)], f"by duration: {taken}")


def create_letter_topic(site):
    site.create_topic("dlq.jobs", 1, "--config", "errors.deadletterqueue.group.enable=true")


def send_letters(site, group):
    set_group(site, group, errors_deadletterqueue_topic_name="dlq.jobs",
              errors_deadletterqueue_copy_record_enable="true", share_delivery_count_limit=2)


@guards("tier", "queue")
def test_share_groups_begin_are_reset_and_are_overtaken_in_the_store(folder):
    with Site(folder, "site", 1, QUEUES) as site:
        cold.fill(site, "jobs")
        set_group(site, "all")
        expect(take(site, "all", "--exit") == ALL, "from the earliest")
        begin_near_20(site, "recent")
        expect_from_20(take(site, "recent", "--exit"))
        site.run("group", "reset", "all", "--to", f"@{cold.time_of(7)}", "--execute")
        expect(take(site, "all", "-n", 3) == [7, 8, 9], "after a reset to a time")
        cold.restart(site)
        expect(partitions_of(site, "all")[0]["lag"] == COUNT - 10, "the lag")
        expect(take(site, "all", "-n", 1) == [10], "after a restart")
        site.run("topic", "trim", "jobs", "--before", 55, "--execute")
        expect(take(site, "all", "--exit") == ALL[55:], "after a trim")


@guards("tier", "queue")
def test_the_store_keeps_jobs_until_their_delay_has_passed(folder):
    def first_kept(topic):
        return cold.numbers_in(
            site.run("consume", topic, "--from-beginning", "--exit", "-n", 1).stdout)

    with Site(folder, "site", 1, QUEUES) as site:
        for topic in "jobs", "unread":
            cold.fill(site, topic)
        site.run("group", "reset", "later", "--share", "--topic", "jobs", "--to", "beginning",
                 "--execute")
        set_group(site, "later", moldau_share_delay_ms=1000 * 86_400_000)
        for topic in "jobs", "unread":
            site.run("config", "set", "topic", topic, "retention.ms=1000", "local.retention.ms=1")
        site.wait("retention has run", lambda: first_kept("unread") != [0])
        expect(first_kept("jobs") == [0], "a delayed job is deleted")
        set_group(site, "later", moldau_share_delay_ms=-1)
        site.wait("the delay spares them no more", lambda: first_kept("jobs") != [0])


@guards("tier", "queue")
def test_a_queue_waits_for_the_store_and_then_redelivers_and_writes_letters(folder):
    verbs = {3: "release,accept", 4: "reject", 150: "release"}
    with cold.far_site(folder, 1, QUEUES) as (site, proxy):
        cold.fill(site, "jobs", words=lambda number: verbs.get(number, "accept"))
        create_letter_topic(site)
        send_letters(site, "workers")
        begin_near_20(site, "recent")
        proxy.rule = cold.refusing(proxy)
        with (Worker(folder, "python", site.bootstrap, "workers", "jobs") as worker,
              cold.running(site, "consume", "jobs", "--share-group", "recent", "--exit") as recent):
            site.wait("a read has failed", lambda: "from the store" in site[1].log.read_text())
            proxy.rule = cold.for_segments(proxy, proxy.stall)
            time.sleep(8)  # for more empty fetches than end a run against Kafka
            expect(worker.events() == [] and recent.poll() is None, "nobody has passed over it")
            proxy.rule = cold.slowly(proxy)
            expect_from_20(cold.numbers_in(cold.output_of(recent)))
            wait_until_finished(site, "workers")
            worker.leave()
        got = sorted(int(name) for event, name, _ in worker.events() if event == "got")
        expect(got == sorted([*ALL, 3, 150]), got)
        expect(sorted(cold.read(site, "dlq.jobs")) == [4, 150], "the letters have their records")


@guards("tier", "queue")
def test_a_queue_passes_over_aborted_records_in_the_store_on_a_new_leader(folder):
    with Site(folder, "site", 3, QUEUES) as site:
        site.tiered("jobs", 1, *cold.SETTINGS)
        client(site, "write", "jobs", 0, 900)
        site.tier("sync")
        site.wait_until_cold("jobs")
        set_group(site, "workers", share_isolation_level="read_committed")
        first = take(site, "workers", "-n", 20)
        site.leader("jobs").stop()
        expect(first + take(site, "workers", "--exit") == committed(900), "the committed records")


@guards("tier", "queue")
def test_letters_that_wait_for_the_store_hold_up_no_others(folder):
    def reject(topic, count):
        with Worker(folder, "python", site.bootstrap, topic, topic) as worker:
            site.wait("they are rejected",
                      lambda: [event for event, *_ in worker.events()].count("reject") == count)
            worker.leave()

    with cold.far_site(folder, 1, QUEUES) as (site, proxy):
        # As many as may write letters at once.
        site.tiered("jobs", 4, *cold.SETTINGS, "local.retention.ms=1")
        for partition in range(4):
            cold.write(site, "jobs", [partition], partition, lambda _: "reject")
        site.tier("sync")
        for partition in range(4):
            site.wait_until_cold("jobs", partition)
        site.create_topic("local", 1)
        cold.write(site, "local", [9], words=lambda _: "reject")
        for group in ("jobs", "local"):
            send_letters(site, group)
        reject("jobs", 4)
        proxy.rule = cold.for_segments(proxy, proxy.stall)
        cold.restart(site)
        create_letter_topic(site)
        proxy.requests.clear()
        with cold.running(site, "consume", "jobs", "--share-group", "jobs"):
            site.wait("the letters need their records", lambda: cold.downloads(proxy) >= 4)
            reject("local", 1)
            site.wait("the local record has its letter", lambda: cold.read(site, "dlq.jobs") == [9],
                      seconds=15)  # less than a download may take
            proxy.heal()
            site.wait("all have one", lambda: set(cold.read(site, "dlq.jobs")) == {0, 1, 2, 3, 9})


@guards("queue", "restore")
def test_a_queue_keeps_its_order_after_a_restore(folder):
    with Site(folder, "old", 1, QUEUES) as old, Site(folder, "new", 1, QUEUES) as new:
        accounts = Accounts(old, "entries", "--config", "remote.storage.enable=true")
        accounts.leave_to("tellers", 50)
        old.tier("sync")
        new.restore(old)
        accounts.take_over(folder, new, "tellers", 50)
