"""A consumer that reads promptly does not wait behind slow ones."""

import contextlib
import select

from tests.lib.harness import expect
from tests.memory import loads
from tests.memory.test_doors import all_doors


def news_fetch(topic):
    """Each node leads one of the partitions."""
    return loads.fetch(wait_ms=10_000, topic=topic, partitions=2)


def is_served_among(consumers, client):
    """In these rounds no consumer takes as much as one batch, and none is cut off."""
    for _ in range(16):
        for consumer in consumers:
            with contextlib.suppress(OSError):
                consumer.socket.recv(16 << 10)
        if select.select([client.socket], [], [], 0.25)[0]:
            return True
    return False


def check_passing(folder, kind):
    news = {"small": "the news", "large": "news" * 150_000}
    with contextlib.ExitStack() as stack:
        cluster, doors = stack.enter_context(all_doors(folder, {"moldau.cores": 1}))
        clients = {}
        for topic, text in news.items():
            cluster.create_topic(topic, 2)
            for partition in range(2):
                cluster.run("produce", topic, "--partition", partition, text=text + "\n")
            clients[topic] = stack.enter_context(doors[kind].connect())
            clients[topic].exchange(news_fetch(topic))
        consumers = stack.enter_context(loads.crowd(doors[kind], 80, loads.fetch() * 20))
        for consumer in consumers:
            consumer.socket.setblocking(False)
        for topic, text in list(news.items()) * 10:
            clients[topic].write(news_fetch(topic))
            expect(is_served_among(consumers, clients[topic]), f"the {topic} fetch waits")
            expect(text.encode() in clients[topic].receive(), f"the {topic} record is missing")


def test_fetches_pass_them_at_a_node(folder):
    check_passing(folder, "plain")


def test_fetches_pass_them_at_a_routed_listener(folder):
    check_passing(folder, "routed")


def test_fetches_pass_them_at_an_edge(folder):
    check_passing(folder, "edge")
