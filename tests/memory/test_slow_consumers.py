"""A consumer of small records does not wait behind slow consumers of large ones."""

import contextlib
import select
import struct

import loads
from container import array, frame, string
from harness import expect
from test_doors import all_doors


def small_fetch():
    partitions = array(struct.pack(">iqqi", each, 0, -1, loads.MIB) for each in range(3))
    return frame(loads.FETCH, 5, struct.pack(">iiiib", -1, 10_000, 1, 50 * loads.MIB, 0)
                 + array([string("logs") + partitions]))


def is_served_among(consumers, client):
    """In these rounds no consumer takes as much as one batch, and none is cut off."""
    for _ in range(16):
        for consumer in consumers:
            with contextlib.suppress(OSError):
                consumer.socket.recv(16 << 10)
        if select.select([client.socket], [], [], 0.25)[0]:
            return True
    return False


def test_a_small_fetch_passes_them_at_a_routed_listener(folder):
    with all_doors(folder, {"moldau.cores": 1}) as (cluster, doors):
        cluster.run("produce", "logs", text="the news\n")
        with contextlib.closing(doors["routed"].connect()) as client:
            client.socket.sendall(small_fetch())
            client.response()
            with loads.crowd(doors["routed"], 80, loads.fetch() * 20) as consumers:
                for consumer in consumers:
                    consumer.socket.setblocking(False)
                for _ in range(20):
                    client.socket.sendall(small_fetch())
                    expect(is_served_among(consumers, client), "the fetch waits")
                    expect(b"the news" in client.response(), "the response has no record")
