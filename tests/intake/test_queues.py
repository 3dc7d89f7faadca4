"""Requests that pile up on the HTTP listener: unread metrics, and bodies at a stop."""

import collections
import contextlib
import json
import socket

from tests.intake.senders import entries, post
from tests.lib.harness import WAIT_SECONDS_MAX, Cluster, CommandError, expect

METRICS_REQUESTS_MAX = 60  # of one address


def send(stack, node, request):
    """The connection takes little of a response before somebody reads it."""
    connection = stack.enter_context(socket.socket())
    connection.settimeout(WAIT_SECONDS_MAX)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1024)
    # Linux sizes the node's send buffer by this, and segments on loopback have 64 KiB.
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)
    connection.connect(("127.0.0.1", node.http))
    connection.sendall(request)
    return connection


def status_of(connection):
    """None when the connection ends without a response."""
    with contextlib.suppress(ConnectionResetError):
        if line := connection.recv(len("HTTP/1.1 200"), socket.MSG_WAITALL):
            return int(line.split()[1])
    return None


def test_metrics_has_a_limit_on_requests_under_way(folder):
    with Cluster(folder, 1) as cluster:
        node = cluster[1]
        # With these names the page is larger than the buffers of a connection.
        cluster.create_topic("t" * 240, 200)
        request = b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n"

        def only_further_ones_are_refused():
            """The node drops an unread response after 5 s, so a busy machine needs more tries."""
            with contextlib.ExitStack() as stack:
                unread = [send(stack, node, request) for _ in range(METRICS_REQUESTS_MAX + 3)]
                seen = collections.Counter(map(status_of, unread))
                for page in ("/healthz", "/readyz", "/v1/whoami"):
                    expect(node.get(page)[0] == 200, f"{page} shares the limit")
                if seen != {200: METRICS_REQUESTS_MAX, 429: 3}:
                    raise CommandError(f"{seen}")
            return True

        cluster.wait("60 requests are served and 3 refused", only_further_ones_are_refused)
        cluster.wait("the places are free again", lambda: node.get("/metrics")[0] == 200)


def logs(attributes, records):
    resource = {"attributes": [{"key": f"{n}"} for n in range(attributes)]}
    return json.dumps({"resourceLogs": [
        {"resource": resource, "scopeLogs": [{"logRecords": [{}] * records}]}]})


def test_a_stop_parses_no_body_that_is_still_queued(folder):
    # Each record repeats the attributes, so this small body is parsed for long and then refused.
    body = logs(1000, 8000)
    request = ("POST /v1/logs HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
               f"Content-Length: {len(body)}\r\n\r\n{body}").encode()
    with Cluster(folder, 1) as cluster, contextlib.ExitStack() as stack:
        node = cluster[1]
        expect(post(node, "/v1/logs", logs(1, 1), "application/json")[0] == 200, "a sound body")
        # Parsing them all takes minutes, longer than a stop may last.
        queued = [send(stack, node, request) for _ in range(700)]
        expect(status_of(queued[0]) == 413, "the body is not parsed up to the limit")
        node.stop()
        seen = collections.Counter(map(status_of, queued[1:]))
        expect(None in seen and set(seen) <= {413, None}, f"{seen}")
        cluster.start()
        entries(cluster, 1)
