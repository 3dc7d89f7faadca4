"""The port of the registry: what it refuses and how, logins, and `start --with-registry`."""

import contextlib
import gzip
import json
import re
import signal
import socket
import subprocess

from tests.lib import polling, ports
from tests.lib.authority import TlsCluster, client_context
from tests.lib.harness import MOLDAU, expect, guards
from tests.registry.registries import (
    CONTENT_TYPE, call, exchange, expect_equal, expect_in, ok, register, registry_cluster,
    with_registry,
)

LONG = {"schema": '"long"'}


def expect_refused(node, status, words, *request, **options):
    response, body = exchange(node, *request, **options)
    expect_equal((response.status, response.getheader("Content-Type")), (status, CONTENT_TYPE))
    error = json.loads(body)
    expect(str(error["error_code"]).startswith(str(status)) and words in error["message"], error)
    return response


def test_calls_pass_and_refusals_are_a_registrys(folder):
    with registry_cluster(folder) as cluster:
        node, add = cluster[1], ("POST", "/subjects/s/versions", LONG)
        for status, words, headers in (
                (403, "other sites", {"Origin": "http://evil.example"}),
                (403, "other sites", {"Sec-Fetch-Site": "cross-site"}),
                (403, "moldau.http.data", {"Host": "rebound.example"}),
                (415, CONTENT_TYPE, {"Content-Type": "text/plain"}),
                (413, "bytes", {"Content-Length": str(5 << 20)}),
                (431, "head", {"X-Large": "x" * 140_000})):
            expect_refused(node, status, words, *add, headers=headers)
        expect_refused(node, 405, "only", "PATCH", "/subjects")
        expect_refused(node, 414, "path", "GET", "/subjects/" + "x" * 40_000)
        expect_refused(node, 404, "", "GET", "/metrics")
        expect_equal(ok(node, "GET", "/subjects"), [])

        odd = "a/b c+d%2F?é"
        number = register(node, odd, '"long"')
        expect_equal(ok(node, "GET", f"http://localhost/schemas/ids/{number}/subjects"), [odd])
        packed = {"Content-Encoding": "gzip", "Content-Type": "application/json; charset=utf-8"}
        expect_equal(ok(node, *add[:2], gzip.compress(json.dumps(LONG).encode()),
                        headers=packed)["id"], number)
        response, body = exchange(node, "HEAD", "/subjects", headers={"Accept": "application/json"})
        expect_equal((response.status, response.getheader("Content-Type"), body),
                     (200, "application/json", b""))


@guards("access")
def test_tls_and_acls_hold_without_the_other_http_listener(folder):
    cluster = with_registry(TlsCluster(folder, 1, {
        "ssl.client.auth": "requested", "listener.name.http.ssl.client.auth": "requested",
        "moldau.http.tls": "true", "moldau.http.listener": "",
        "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/", "super.users": "User:node",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}))
    node = cluster[1]
    node.is_ready = lambda: "clients connect to" in node.log.read_text()
    with cluster:
        alice = client_context(cluster.authority, cluster.authority.issue("alice", "/CN=alice"))
        add = "POST", "/subjects/orders-value/versions", LONG
        expect_refused(node, 400, "TLS", *add)
        expect_refused(node, 403, "", *add, tls=alice)
        cluster.run("acl", "allow", "alice", "write", "topic:orders")
        cluster.wait("alice may register", lambda: call(node, *add, tls=alice)[0] == 200)
        expect_refused(node, 403, "", *add, tls=client_context(cluster.authority))
        expect_refused(node, 403, "", "DELETE", "/subjects/orders-value", tls=alice)


@contextlib.contextmanager
def started(folder, ready, *options):
    """Yields what `moldau start --with-registry` has printed when it is ready."""
    log = folder / "start.log"
    with log.open("wb") as out, subprocess.Popen(
            [MOLDAU, "start", "--with-registry", "--cores", "1", *map(str, options)],
            stdout=out, stderr=out) as process:
        try:
            polling.wait_for(ready, lambda: ready in log.read_text() or process.poll() is not None)
            expect_in(ready, log.read_text())
            yield log.read_text()
        finally:
            # At the second signal a cluster's nodes stop waiting for each other.
            process.terminate()
            process.send_signal(signal.SIGINT)


def test_a_taken_port_stops_only_a_start_that_names_it(folder):
    kafka, controller, http, taken = ports.free_ports(4)
    own = ["--data-dir", folder / "data", "--override", f"moldau.http.listener=127.0.0.1:{http}",
           "--override",
           f"listeners=PLAINTEXT://127.0.0.1:{kafka},CONTROLLER://127.0.0.1:{controller}"]
    with contextlib.ExitStack() as held:
        # If that fails, something else has taken it.
        with contextlib.suppress(OSError):
            held.enter_context(socket.create_server(("127.0.0.1", 8081)))
        with started(folder, "clients connect to", *own) as said:
            expect_in("going on without a schema registry", said)
            listed = subprocess.run([MOLDAU, "schema", "list", "-b", f"127.0.0.1:{kafka}"],
                                    capture_output=True, text=True, check=False)
            expect(listed.returncode == 1 and "moldau.registry.listener" in listed.stderr, listed)
    with socket.create_server(("127.0.0.1", taken)), started(
            folder, "stopped", *own, "--override",
            f"moldau.registry.listener=127.0.0.1:{taken}") as said:
        expect_in("set moldau.registry.listener to another address", said)


@guards("access")
def test_a_secured_local_cluster_takes_passwords(folder):
    options = ["--cluster", 2, "--secure", "--port", ports.free_ports(10)[0], "--data-dir", folder]
    secrets = folder / "security"

    def schema(url, *arguments, status=0):
        done = subprocess.run([MOLDAU, "schema", *arguments, "--registry", url, "--registry-ca",
                               secrets / "ca.pem"], input='"long"', capture_output=True, text=True,
                              check=False)
        expect(done.returncode == status, done)
        return done.stdout + done.stderr

    admin = ["--registry-user", "admin", "--registry-password-file", secrets / "admin-password"]
    with started(folder, "is ready", *options) as said:
        first, second = re.search(r"registry is at (https://\S+),(https://\S+)", said).groups()
        expect_in("401", schema(first, "list", status=1))
        (folder / "wrong").write_text("not the password")
        refused = schema(first, "list", *admin[:3], folder / "wrong", status=1)
        expect("login has failed" in refused and "not the password" not in refused, refused)
        schema(first, "add", "s", "-", *admin)
        expect_equal(schema(second, "list", *admin), "s\n")
    with socket.create_server(("127.0.0.1", int(first.rpartition(":")[2]))), started(
            folder, "is ready", *options) as said:
        expect_in("node 1 goes on without its registry listener", said)
        expect_equal(schema(second, "list", *admin), "s\n")
