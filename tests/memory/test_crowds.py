"""Requests that each fit, from as many connections as a node in 256 MiB takes."""

import contextlib
import signal
import socket
from concurrent.futures import ThreadPoolExecutor

from tests.lib.harness import expect
from tests.lib.messages import message_of, request
from tests.memory import loads
from tests.memory.full_requests import MADE_UP, REAL, REPEATED, Case, lists_of
from tests.memory.scales import ADMIN, BYSTANDER, NOBODY, PARTITIONS, on_scales
from tests.memory.test_stored import classic_join

CROWD = 1500


@contextlib.contextmanager
def logged_in(scales, door, user, count):
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(scales.connect(door, user)) for _ in range(count)]
        for connection in connections:
            connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
        yield connections


def filled(scales, api, version, field, fill, count):
    message = message_of(f"{api}Request")
    path = next(path for path in lists_of(message.body, version) if path[-1].name == field)
    return Case(message, version, path, fill).frame(scales.names, count)[0]


def burst(folder, door, user, *case):
    """The node finds all requests at once."""
    with on_scales(folder) as scales, logged_in(scales, door, user, CROWD) as connections:
        data = filled(scales, *case)
        scales.node.process.send_signal(signal.SIGSTOP)
        for connection in connections:
            connection.socket.sendall(data)
        scales.node.process.send_signal(signal.SIGCONT)
        loads.wait_until_quiet(connections)
        scales.serve_bystander()


def test_a_burst_of_small_fetches(folder):
    burst(folder / "routed", "routed", ADMIN, "Fetch", 4, "partitions", REPEATED, 500)
    burst(folder / "shared", "users", ADMIN, "ShareFetch", 1, "partitions", MADE_UP, 1300)


def test_a_burst_of_requests_that_wait_for_no_memory(folder):
    burst(folder, "users", ADMIN, "WriteTxnMarkers", 1, "partition_indexes", REPEATED, 495)


def test_a_burst_on_the_controllers_listener(folder):
    burst(folder, "controller", NOBODY, "DeleteTopics", 5, "topic_names", MADE_UP, 1600)


def test_responses_of_a_controller_that_nobody_reads(folder):
    fetch = request("Fetch", 4, max_wait_ms=0, max_bytes=0, topics=[{"topic": "n" * 30_000}] * 60)
    with (on_scales(folder) as scales, logged_in(scales, "controller", NOBODY, 400) as connections,
          ThreadPoolExecutor(8) as pool):
        for connection in connections:
            pool.submit(connection.socket.sendall, fetch)
        try:
            loads.wait_until_quiet(connections)
            scales.serve_bystander()
        finally:
            for connection in connections:
                with contextlib.suppress(OSError):
                    connection.socket.shutdown(socket.SHUT_RDWR)


def test_joins_that_wait_keep_out_no_consumer(folder):
    counts = [20_000] * 8 + [700] * 100 + [20] * 100
    join = classic_join("crowd", timeout_ms=300_000) | {"name": REAL}
    with (on_scales(folder, {"group.initial.rebalance.delay.ms": 300_000}) as scales,
          logged_in(scales, "users", ADMIN, len(counts)) as members):
        for member, count in zip(members, counts, strict=True):
            member.send("JoinGroup", 3, **join, protocols=[{}] * count)
            scales.serve_bystander()
        partitions = [{"partition": each} for each in range(PARTITIONS)]
        assignments = [{"member_id": f"{each:037}"} for each in range(1000)]
        for _ in range(4):  # on each loop
            with contextlib.closing(scales.connect("users", BYSTANDER)) as other:
                expect(other.ask("Fetch", 4, scales.names, max_wait_ms=0, partitions=partitions),
                       "the fetch of another user is refused")
                expect(other.ask("SyncGroup", 4, scales.names, assignments=assignments),
                       "the assignments of another group are refused")


def test_only_who_may_replicate_gets_the_session_of_a_follower(folder):
    with on_scales(folder) as scales:
        for user in (ADMIN, NOBODY):
            with contextlib.closing(scales.connect("users", user)) as connection:
                session = connection.ask("Fetch", 12, scales.names, replica_id=2, session_epoch=0,
                                         max_wait_ms=0)["session_id"]
            expect(bool(session) == (user == ADMIN), f"{user} got the session {session}")
