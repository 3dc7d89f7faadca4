"""No job leaves a queue without a trace, and a key has one worker across a restart."""

import concurrent.futures
import json

from tests.lib.harness import Cluster, expect, guards
from tests.queues.workers import SETTINGS, Worker, produce, set_group, wait_until_finished

CLIENTS = ("java", "python")
DEFAULT_TOPIC = "__moldau_dead_letters"
TAKES_LETTERS = ("--config", "errors.deadletterqueue.group.enable=true")


def letters(cluster, topic, group):
    """(value, headers) of each, without the prefix of the letter's own headers."""
    done = cluster.run("consume", topic, "--from-beginning", "--exit", "--json", status=None)
    found = [(letter["value"], {header["name"].removeprefix("__dlq.errors."): header["value"]
                                for header in letter["headers"]})
             for letter in map(json.loads, done.stdout.splitlines())]
    return [letter for letter in found if letter[1]["group"] == group]


def wait_for(cluster, worker, name, story):
    cluster.wait(f"{worker.client}, {name}: {story}", lambda: worker.story(name) == story)


def wait_for_members(cluster, group, count):
    def has_them():
        done = cluster.run("group", "describe", group, "--json", status=None)
        return done.returncode == 0 and len(json.loads(done.stdout)[0]["members"]) == count

    cluster.wait(f"{group} has {count} members", has_them)


def fail_in_a_new_topic(folder, cluster, client):
    """The group has no setting but one that it cannot use: a copy needs a topic of its own."""
    name = f"new-{client}"
    cluster.run("config", "set", "group", name, "errors.deadletterqueue.copy.record.enable=true")
    with Worker(folder, client, cluster.bootstrap, name, name) as worker:
        wait_for_members(cluster, name, 1)
        cluster.create_topic(name, 1)
        produce(cluster, name, ["first accept", "poison release"])
        wait_for(cluster, worker, "first", "got 1, accept 1")
        (value, headers), = cluster.wait("a letter", lambda: letters(cluster, DEFAULT_TOPIC, name))
    expect((value, headers["offset"], headers["delivery.count"]) == (None, "1", "5"), headers)


def reject_a_job_and_its_letter(folder, cluster, client):
    name, dead = f"copy-{client}", f"dlq.{client}"
    cluster.create_topic(name, 1)
    cluster.create_topic(dead, 1, *TAKES_LETTERS)
    set_group(cluster, name, errors_deadletterqueue_topic_name=dead,
              errors_deadletterqueue_copy_record_enable="true")
    produce(cluster, name, ["bad reject"], "--header", "type=paid")
    for topic in name, dead:
        with Worker(folder, client, cluster.bootstrap, name, topic) as worker:
            wait_for(cluster, worker, "bad", "got 1, reject 1")
            wait_until_finished(cluster, name)
            worker.leave()
    (value, headers), = letters(cluster, dead, name)
    expect((value, headers["type"]) == ("bad reject", "paid"), f"{value} {headers}")


def outlast_the_retention(folder, cluster, client):
    """Of two groups, only one has a delay. The other does not fetch until its job is deleted."""
    name, idle, lost = f"late-{client}", f"idle-{client}", f"lost-{client}"
    for topic, group in (name, name), (lost, idle):
        cluster.create_topic(topic, 1)
        produce(cluster, topic, ["job accept"], "--timestamp", "-2h")
        cluster.run("group", "reset", group, "--share", "--topic", topic, "--to", "beginning",
                    "--execute")
    set_group(cluster, name, moldau_share_delay_ms=90 * 60_000)
    for topic in name, lost:
        cluster.run("config", "set", "topic", topic, "retention.ms=1h")

    def is_empty(topic):
        return not cluster.run("consume", topic, "--from-beginning", "--exit").stdout

    cluster.wait("retention has run", lambda: is_empty(lost))
    with Worker(folder, client, cluster.bootstrap, idle, lost):
        (_, headers), = cluster.wait("a letter", lambda: letters(cluster, DEFAULT_TOPIC, idle))
    expect(headers["message"] == "Deleted unfinished: up to 1 of the offsets 0 to 0.", headers)
    with Worker(folder, client, cluster.bootstrap, name, name) as worker:
        wait_for(cluster, worker, "job", "got 1, accept 1")
    cluster.wait("the finished job is deleted", lambda: is_empty(name))


def expect_refusals(cluster):
    def refused(words, *settings):
        said = cluster.run("config", "set", "group", "g", *settings, status=1).stderr
        expect(words in said, said)

    refused("at least", "moldau.share.backoff.ms=2s", "moldau.share.backoff.max.ms=1s")
    refused("must begin with dlq.", "errors.deadletterqueue.topic.name=dead")
    refused("errors.deadletterqueue.topic.name", "errors.deadletterqueue.topic.name=dlq.a b")
    cluster.run("cluster", "features", "downgrade", "share.version=1")
    refused("share.version=2", "errors.deadletterqueue.topic.name=dlq.a")


@guards("queue")
def test_each_job_is_finished_or_has_a_letter(folder):
    def try_client(client):
        for check in fail_in_a_new_topic, reject_a_job_and_its_letter, outlast_the_retention:
            check(folder, cluster, client)

    def is_reported():
        return "jobs-unfinished" in cluster.run("check", "--json", status=None).stdout

    settings = SETTINGS | {"auto.create.topics.enable": "false", "log.initial.task.delay.ms": 0,
                           "log.retention.check.interval.ms": 200}
    with Cluster(folder, 1, settings) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        expect(not is_reported(), "a new cluster has unfinished jobs")
        said = cluster.run("consume", DEFAULT_TOPIC, "--exit", status=1).stderr
        expect("the brokers create it" in said, said)
        list(pool.map(try_client, CLIENTS))
        expect(is_reported(), "check does not count the letters")
        cluster.run("topic", "trim", DEFAULT_TOPIC, "--before", "end", "--execute")
        expect(not is_reported(), "check counts trimmed letters")
        cluster.run("topic", "alter", DEFAULT_TOPIC, "--partitions", 2)
        produce(cluster, DEFAULT_TOPIC, ["letter"], "--partition", 1)
        expect(is_reported(), "check counts only the first partition")
        expect_refusals(cluster)


@guards("queue")
def test_a_key_stays_with_its_worker_when_the_leader_stops(folder):
    work_ms, lock_ms = 6000, 10_000

    def holder(client):
        return next((worker for worker in workers[client] if worker.story("open")), None)

    with Cluster(folder, 3, SETTINGS) as cluster:
        cluster.create_topic("jobs", 1)
        for client in CLIENTS:
            set_group(cluster, client, moldau_share_order="key",
                      share_record_lock_duration_ms=lock_ms)
        workers = {client: [Worker(folder, client, cluster.bootstrap, client, "jobs",
                                   long_ms=work_ms) for _ in range(2)] for client in CLIENTS}
        try:
            for client in CLIENTS:
                wait_for_members(cluster, client, 2)
            produce(cluster, "jobs", ["a:open stall", "a:close accept"], "-K", ":")
            cluster.wait("both groups work", lambda: all(map(holder, CLIENTS)))
            cluster.leader("jobs").stop()
            for client in CLIENTS:
                cluster.wait(f"{client} gets the second job", lambda client=client: any(
                    worker.story("close") for worker in workers[client]))
                times = sorted(each.micros // 1000 for worker in workers[client]
                               for each in worker.deliveries())
                expect(times[1] - times[0] >= work_ms, f"{client} got the key at {times}")
        finally:
            for client in CLIENTS:
                for worker in workers[client]:
                    worker.kill()
