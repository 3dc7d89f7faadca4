"""Crowds of clients that each drive one limit of a listener to its end.

A load takes a Door. A node may refuse any of its clients, so a closed connection is no error here;
what has to be served is checked by the tests.
"""

import contextlib
import gzip
import http.client
import select
import socket
import ssl
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from tests.lib.client import Client, fetch_fields
from tests.lib.harness import Failure, expect
from tests.lib.messages import encode, frame, request
from tests.memory.container import DESCRIPTORS

TOPIC, PARTITIONS = "t", 8
MIB = 1 << 20
LARGEST_REQUEST = 32 * MIB
CROWD = min(1500, DESCRIPTORS // 4)


class Unserved(Failure):
    pass


@dataclass
class Door:
    address: str
    tls: ssl.SSLContext | None = None

    def connect(self):
        connection = Client(self.address)
        if self.tls:
            connection.socket = self.tls.wrap_socket(connection.socket, server_hostname="127.0.0.1")
        return connection

    def serves(self):
        with contextlib.suppress(OSError), self.connect() as connection:
            return not connection.error("ApiVersions", 0)
        return False


@contextlib.contextmanager
def crowd(door, count, first=b""):
    """The connections that could send `first`. They are all open before any sends."""
    connections, sent = [], []
    try:
        # A refused handshake is slow, and tells nothing new.
        for _ in range(min(count, 600) if door.tls else count):
            with contextlib.suppress(OSError):
                connections.append(door.connect())
        for connection in connections:
            with contextlib.suppress(OSError):
                connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
                connection.socket.sendall(first)
                sent.append(connection)
        yield sent
    finally:
        for connection in connections:
            connection.close()


def wait_until_quiet(connections):
    """Until no further connection has got bytes, or been closed, for a second."""
    waiting = select.poll()
    for connection in connections:
        waiting.register(connection.socket, select.POLLIN)
    deadline = time.monotonic() + 4
    while time.monotonic() < deadline and (events := waiting.poll(1000)):
        for descriptor, _ in events:
            waiting.unregister(descriptor)


def at_once(count, work):
    """The results of those that were not cut off."""
    def attempt(number):
        with contextlib.suppress(OSError, http.client.HTTPException):
            return work(number)
        return None

    with ThreadPoolExecutor(count) as pool:
        return [result for result in pool.map(attempt, range(count)) if result is not None]


def call_at_once(door, count, data):
    def call(_):
        with door.connect() as connection:
            connection.exchange(request("ApiVersions", 0))
            return len(connection.exchange(data))

    return at_once(count, call)


def fill(cluster, records=40_000):
    """Batches of nearly 1 MB: the least that a fetch brings is one."""
    cluster.create_topic(TOPIC, PARTITIONS)
    cluster.run("bench", "produce", "-t", TOPIC, "-n", records, "--batch-bytes", 900_000,
                "--linger", 200, "--keep")


def fetch(wait_ms=0, bytes_min=1, padding=0, topic=TOPIC, partitions=PARTITIONS):
    fields = fetch_fields(topic, [(each, 0) for each in range(partitions)]) | {
        "max_wait_ms": wait_ms, "min_bytes": bytes_min, "max_bytes": 50 * MIB}
    return frame("Fetch", 5, encode("Fetch", 5, **fields) + bytes(padding))


def slow_consumers(door):
    with crowd(door, CROWD, fetch() * 2) as consumers:
        wait_until_quiet(consumers)


def eager_consumers(door):
    sizes = call_at_once(door, 200, fetch())
    if max(sizes, default=0) < 100_000:
        raise Unserved(f"no consumer got records: {sizes}")


def largest_requests(door):
    if not call_at_once(door, 24, frame("ApiVersions", 0, bytes(LARGEST_REQUEST - 100))):
        raise Unserved("none of the largest requests was served")


def large_polls(door):
    call_at_once(door, 40, fetch(wait_ms=200, bytes_min=50 * MIB, padding=8 * MIB))


def dense_requests(door):
    """Eight bytes for each partition, which become far more when they are decoded."""
    # The schema's writer would take seconds for these lists.
    head = encode("Produce", 3, acks=1, timeout_ms=1000, name=TOPIC, partition_data=[])[:-4]
    for count in (10_000, 50_000, 200_000):
        partitions = b"".join(struct.pack(">ii", each, -1) for each in range(count))
        served = call_at_once(door, 30, frame("Produce", 3, head + count.to_bytes(4) + partitions))
        if count == 10_000 and not served:
            raise Unserved(f"no request with {count} partitions was served")


def unread_descriptions(door):
    """DescribeConfigs of the topic, so often that each response has some hundred KB."""
    asked = request("DescribeConfigs", 1, resources=[{}] * 16, resource_type=2, resource_name=TOPIC,
                    configuration_keys=None, include_synonyms=True)
    with crowd(door, CROWD // 2, asked * 16) as clients:
        wait_until_quiet(clients)


def begun_requests(door):
    begun = struct.pack(">i", LARGEST_REQUEST - 100) + bytes(20_000)
    with crowd(door, min(6000, DESCRIPTORS // 2), begun) as clients:
        wait_until_quiet(clients)


KAFKA_LOADS = (slow_consumers, eager_consumers, largest_requests, large_polls, dense_requests,
               unread_descriptions, begun_requests)


def post(door, path, body, kind, packed=True):
    connection = http.client.HTTPConnection(door.address, timeout=120)
    with contextlib.closing(connection):
        connection.request("POST", path, body,
                           {"Content-Type": kind, "Content-Encoding": "gzip" if packed else ""})
        response = connection.getresponse()
        response.read()
        return response.status


def nested(fields, content):
    """Protobuf, from the innermost field to the outermost."""
    for field in fields:
        size, length = len(content), b""
        while size > 127:
            size, length = size >> 7, length + bytes([size & 127 | 128])
        content = bytes([field << 3 | 2]) + length + bytes([size]) + content
    return content


def growing_bodies(door):
    """Each kind just below the limit of this container, and just below that without one."""
    bodies = []
    for size in (2_600_000, 16_000_000):
        bodies += [
            ("/v1/logs", nested((1, 1, 5, 5, 2, 2, 1), bytes(size)), "application/x-protobuf"),
            ("/v1/logs", nested((2, 1), b"\x12\0" * (size // 2)), "application/x-protobuf"),
            ("/v1/logs", b"[" + b"0," * (size // 2) + b"0]", "application/json"),
            (f"/v1/topics/{TOPIC}/records", b"aa\n" * (size // 3), "text/plain"),
            (f"/v1/topics/{TOPIC}/records", (b"a" * 999 + b"\n") * (size // 1000), "text/plain")]
    bodies = [(path, gzip.compress(body, 1), kind) for path, body, kind in bodies]
    statuses = at_once(40, lambda number: post(door, *bodies[number % len(bodies)]))
    expect(413 in statuses and set(statuses) <= {200, 400, 413, 429}, f"statuses {statuses}")


def begun_bodies(door):
    head = (f"POST /v1/topics/{TOPIC}/records HTTP/1.1\r\nHost: 127.0.0.1\r\n"
            "Content-Type: text/plain\r\nContent-Length: 2000000\r\n\r\n")
    with crowd(door, 1000, head.encode() + bytes(100_000)) as clients:
        wait_until_quiet(clients)


def syslog_senders(door):
    """Each sends a message, and most of a long one."""
    first = b"<13>1 - host app - - - hello\n<13>1 - host app - - - " + b"x" * 60_000
    with crowd(door, min(4000, DESCRIPTORS // 2), first) as senders:
        wait_until_quiet(senders)


def syslog_flood(door):
    def send(_):
        with door.connect() as sender:
            sender.socket.sendall((b"\1" * 999 + b"\n") * 100)

    at_once(200, send)
