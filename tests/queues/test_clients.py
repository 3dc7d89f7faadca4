"""The share consumers of Java, franz-go and librdkafka against live nodes."""

import collections
import concurrent.futures
import contextlib
import json

from tests.lib.balancers import Balanced, Edge, add_listener
from tests.lib.harness import Cluster, expect, guards
from tests.queues.workers import (
    COMMANDS, SETTINGS, SHORT_LOCK_MS, Worker, produce, set_group, wait_until_finished,
)

VERDICTS = {
    "good accept": "got 1, accept 1",
    "again release,accept": "got 1, release 1, got 2, accept 2",
    "bad reject": "got 1, reject 1",
    "poison release": "got 1, release 1, got 2, release 2, got 3, release 3",
}
LOCKS = {
    "slow stall,accept": "got 1, refused 1, got 2, accept 2",
    "long renew": "got 1, renew 1",
}


def dead_letters(cluster, topic):
    lines = cluster.run("consume", topic, "--from-beginning", "--exit", "--format",
                        "%s\\t%h\\n").stdout.splitlines()
    return dict(line.split("\t") for line in lines)


def play(cluster, worker, topic, stories):
    def told(name):
        # franz-go fetches ahead, so it may hold the record again when it accepts it late.
        # Java does so if a poll begins just as the record arrives.
        story = worker.story(name)
        return story.replace("stall", "refused") if worker.client != "python" else story

    produce(cluster, topic, stories, "--partition", 0)
    for value, story in stories.items():
        name = value.split()[0]
        cluster.wait(f"{worker.client} is through with {name}",
                     lambda name=name, story=story: len(told(name)) >= len(story))
        expect(told(name) == story, f"{worker.client}, {name}: {worker.story(name)}")


def try_client(folder, cluster, client, bootstrap, prefix):
    """The group and its topic have the client's name."""
    letters = f"dlq.{client}"
    cluster.create_topic(client, 3)
    cluster.create_topic(letters, 1, "--config", "errors.deadletterqueue.group.enable=true")
    set_group(cluster, client, share_delivery_count_limit=3,
              errors_deadletterqueue_topic_name=letters,
              errors_deadletterqueue_copy_record_enable="true")
    with Worker(folder, client, bootstrap, client, client, prefix) as worker:
        play(cluster, worker, client, VERDICTS)
        many = [f"n{number}" for number in range(300)]
        produce(cluster, client, (f"{name}:{name} accept" for name in many), "-K", ":")
        cluster.wait(f"{client} accepts records of all partitions", lambda: set(many) <= {
            name for event, name, _ in worker.events() if event == "accept"})
        set_group(cluster, client, share_record_lock_duration_ms=SHORT_LOCK_MS)
        for value, story in LOCKS.items():
            if client != "python" or "renew" not in value:
                play(cluster, worker, client, {value: story})
        wait_until_finished(cluster, client)
        worker.leave()
        for value, story in VERDICTS.items():
            expect(worker.story(value.split()[0]) == story, f"{client}: {value} came again")
    found = dead_letters(cluster, letters)
    expect(set(found) == {"bad reject", "poison release"}, f"{client}: {found}")
    for header in (f"group={client}", f"topic={client}", "offset=3", "delivery.count=3"):
        expect(f"__dlq.errors.{header}" in found["poison release"], f"{client}: {found}")
    expect(cluster.query("group", "describe", client)[0]["state"] == "Empty", f"{client} stays")


def try_clients(folder, cluster, bootstrap, prefix=()):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda client: try_client(folder, cluster, client, bootstrap, prefix),
                      COMMANDS))


@guards("queue")
def test_verdicts_locks_and_dead_letters(folder):
    with Cluster(folder, 1, SETTINGS) as cluster:
        try_clients(folder, cluster, cluster.bootstrap)


@guards("queue")
def test_through_one_address(folder):
    for view in ("real", "single"):
        (folder / view).mkdir()
        with Balanced(folder / view, SETTINGS | {"moldau.routing.view": view}) as front:
            front.wait_until_served()
            try_clients(folder / view, front.cluster, front.bootstrap, front.prefix)


@guards("queue")
def test_through_an_edge(folder):
    with Cluster(folder, 3, SETTINGS, start=False) as cluster:
        servers = add_listener(cluster, "EDGES",
                               settings={"moldau.edge.principals": "User:ANONYMOUS"}).values()
        cluster.format()
        cluster.start()
        with Edge(folder, servers).start() as edge:
            try_clients(folder, cluster, edge.bootstrap)


@guards("queue")
def test_kills_lose_nothing_and_repeat_nothing_that_was_confirmed(folder):
    with Cluster(folder, 3, SETTINGS) as cluster, contextlib.ExitStack() as running:
        cluster.create_topic("jobs", 6)
        set_group(cluster, "mixed", share_delivery_count_limit=10,
                  share_record_lock_duration_ms=5000)
        workers = [running.enter_context(Worker(folder, client, cluster.bootstrap, "mixed", "jobs"))
                   for client in COMMANDS]
        cluster.wait("three members", lambda: len(
            cluster.query("group", "describe", "mixed")[0]["members"]) == len(workers))
        names = []

        def seen(event):
            return collections.Counter(name for worker in workers
                                       for its, name, _ in worker.events() if its == event)

        def write():
            more = [f"n{number}" for number in range(len(names), len(names) + 3000)]
            names.extend(more)
            produce(cluster, "jobs", (f"{name}:{name} release,accept" for name in more), "-K", ":",
                    "--batch-bytes", 1000)

        for victims in [[node] for node in cluster] + [list(cluster)]:
            before = len(seen("accept"))
            write()
            cluster.wait("the workers accept", lambda before=before: len(seen("accept")) > before)
            for node in victims:
                node.kill()
            if len(victims) == 1:
                write()
            cluster.start()
            cluster.wait_for_full_isr("jobs")
        wait_until_finished(cluster, "mixed")
        cluster.wait("the workers rest", lambda: seen("got").total() == sum(
            seen(event).total() for event in ("accept", "release", "refused")))
        finished = seen("got")
        for node in cluster:
            node.kill()
        cluster.start()
        write()
        wait_until_finished(cluster, "mixed")
        tried = {name for worker in workers for event, name, count in worker.events()
                 if event == "got" and count > 1}
        expect(tried == set(names), f"nobody has accepted {sorted(set(names) - tried)[:10]}")
        again = [name for name in seen("got") - finished if name in finished]
        expect(not again, f"delivered after the group had finished them: {again[:10]}")
        expect(all(worker.events() for worker in workers), "a worker got nothing")
        print("     " + json.dumps({"records": len(names), "deliveries": seen("got").total(),
                                    "not confirmed": seen("refused").total()}))
