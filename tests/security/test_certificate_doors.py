"""Every door that makes a principal of a certificate lets in the same clients."""

import contextlib
import json
import re
import socket
import ssl

from tests import ROOT
from tests.lib import ports
from tests.lib.authority import (
    Authority, TlsCluster, ask_versions, certify, client_context, endpoint, joined, tls_settings,
)
from tests.lib.balancers import Edge, add_listener
from tests.lib.harness import WAIT_SECONDS_MAX, expect, guards

RULES = "RULE:^CN=([a-z]+)$/$1/"
# The files that take a TLS handshake, and the doors of this test that stand for each.
HANDSHAKES = {
    "tls_gate.cc": ["PLAINTEXT", "CONTROLLER", "edge"],
    "http_server.cc": ["HTTP"],
    "syslog_loop.cc": ["SYSLOG"],
    "channel.cc": [],  # These two are clients.
    "http_client.cc": [],
}


def ask_who(connection):
    connection.sendall(b"GET /v1/whoami HTTP/1.1\r\nHost: localhost\r\n\r\n")
    if not connection.recv(4096).startswith(b"HTTP/1.1 200"):
        raise ConnectionError("not let in")


def send_line(connection):
    """Syslog has no responses: only the audit trail and the topic tell of a refusal."""
    connection.sendall(b"<13>a line\n")
    connection.unwrap()


def is_open(address):
    with contextlib.suppress(OSError), socket.create_connection(endpoint(address)):
        return True
    return False


def go_on_with_handshakes(connections):
    for connection in connections:
        with contextlib.suppress(OSError):
            connection.do_handshake()


class Doors(contextlib.ExitStack):
    """A node and an edge whose listeners all want a certificate of `trust`."""

    def __init__(self, folder, trust, roles=1):
        super().__init__()
        self.cluster = cluster = TlsCluster(folder, roles, start=False)
        self.node = node = cluster[1]
        self.trust = joined(folder, "trust.pem", *trust)
        self.audit = folder / "audit"
        common = {"ssl.client.auth": "required", "ssl.principal.mapping.rules": RULES,
                  "ssl.truststore.location": self.trust, "moldau.tls.reload.ms": 100}
        syslog = f"127.0.0.1:{ports.free_ports(1)[0]}"
        node.settings |= common | {
            "moldau.http.tls": "true", "listener.name.http.ssl.client.auth": "required",
            "moldau.syslog.listeners": f"tls://{syslog}", "moldau.audit.file": self.audit}
        for_edges = {"moldau.edge.principals": "User:ANONYMOUS"}
        links = add_listener(cluster, "EDGES", settings=for_edges)
        own = tls_settings(cluster.authority, cluster.own)
        del own["listener.security.protocol.map"]
        self.edge = Edge(folder, links.values(), own | common, "SSL")
        self.all = {
            "PLAINTEXT": (node.bootstrap, ask_versions),
            "CONTROLLER": (node.controller, ask_versions),
            "edge": (self.edge.bootstrap, ask_versions),
            "HTTP": (f"127.0.0.1:{node.http}", ask_who),
            "SYSLOG": (syslog, send_line),
        }

    def __enter__(self):
        with contextlib.ExitStack() as starting:
            starting.enter_context(self.cluster).format()
            for node in self.cluster:
                node.launch()
            own = client_context(self.cluster.authority, self.cluster.own)
            self.cluster.wait("the node serves", lambda: self.visit("HTTP", own))
            starting.enter_context(self.edge).start()
            self.push(starting.pop_all())
        return self

    def visit(self, door, context, session=None):
        """Nothing for a client that is refused, else a list with its TLS session."""
        address, talk = self.all[door]
        try:
            with context.wrap_socket(socket.create_connection(endpoint(address), WAIT_SECONDS_MAX),
                                     server_hostname="127.0.0.1", session=session) as connection:
                began = connection.session
                talk(connection)
                return [connection.session or began]
        except (ssl.SSLError, ConnectionError):
            return None

    def wait_for_entry(self, door, event, text, times=1):
        def is_told():
            if door == "edge":  # It has no audit trail of its own.
                return event == "login" or self.edge.log.read_text().count(text) >= times
            lines = [line for line in self.audit.read_text().splitlines() if line.endswith("}")]
            entries = [json.loads(line) for line in lines if text in line]
            return times <= sum((entry["event"], entry.get("listener")) == (event, door)
                                for entry in entries)

        self.cluster.wait(f"{door} tells of a {event} with {text}", is_told)


@guards("access")
def test_the_doors_are_all_that_shake_hands(_):
    found = {path.name for path in (ROOT / "src").rglob("*.cc")
             if re.search(r"\(\)\.start_tls\(", path.read_text()) and "_test" not in path.name}
    expect(found == set(HANDSHAKES), f"give each new listener a door in this file: {found}")


@guards("access")
def test_a_certificate_without_a_name_is_not_anonymous(folder):
    with Doors(folder, ["ca.pem"]) as doors:
        expect(sorted(doors.all) == sorted(sum(HANDSHAKES.values(), [])), "a door is missing")
        authority = doors.cluster.authority
        (folder / "ca.crt").write_text(authority.pem.read_text())
        refused = {
            "an empty subject": certify(folder, "unnamed", "/", "ca",
                                        ["subjectAltName=critical,URI:spiffe://example.org/a"]),
            "gives a name to CN=R2D2": authority.issue("unmapped", "/CN=R2D2"),
            "CN=other is not trusted": Authority(folder, "other").issue("foreign", "/CN=eve"),
            "has shown no certificate": None,
        }
        alice = client_context(authority, authority.issue("alice", "/CN=alice"))
        for door in doors.all:
            for why, own in refused.items():
                served = doors.visit(door, client_context(authority, own))
                expect(not served or door == "SYSLOG", f"{door} serves in spite of: {why}")
            expect(doors.visit(door, alice), f"{door} refuses alice")
        for door in doors.all:
            doors.wait_for_entry(door, "login", "User:alice")
            for why in refused:
                doors.wait_for_entry(door, "failed-login", why)
        lines = doors.cluster.wait("alice's line is stored", lambda: doors.cluster.run(
            "consume", "logs", "--from", "beginning", "--exit", status=None).stdout)
        expect(lines.count("\n") == 1, f"others have written too: {lines}")


@guards("access")
def test_a_removed_authority_loses_every_door_also_while_the_key_is_unfit(folder):
    guests = Authority(folder, "guests")
    with Doors(folder, ["ca.pem", "guests.pem"]) as doors:
        cluster, own = doors.cluster, guests.issue("guest", "/CN=guest")
        contexts = [client_context(cluster.authority, own, version)
                    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3)]
        visits = [(door, each, doors.visit(door, each)) for door in doors.all for each in contexts]
        expect(all(served for _, _, served in visits), f"the guest is refused: {visits}")

        cluster.authority.issue("renamed", "/CN=renamed").rename(cluster.own)
        joined(folder, doors.trust.name, "ca.pem")
        for door in doors.all:
            of, name = (doors.edge, "SSL") if door == "edge" else (doors.node, door)
            cluster.wait(f"{door} has the new trust store", lambda of=of, name=name:
                         f"listener {name} has read its trust store" in of.log.read_text())
        for door, context, (session,) in visits:
            served = doors.visit(door, context, session)
            expect(not served or door == "SYSLOG", f"{door} resumes the guest's session")
        for door in doors.all:
            doors.wait_for_entry(door, "failed-login", "CN=guests is not trusted", len(contexts))


@guards("access")
def test_a_stored_trust_store_counts_from_the_start(folder):
    guests = Authority(folder, "guests")
    with Doors(folder, ["ca.pem", "guests.pem"], roles=2) as doors:
        cluster, node, narrow = doors.cluster, doors.node, joined(folder, "narrow.pem", "ca.pem")
        guest = client_context(cluster.authority, guests.issue("guest", "/CN=guest"))
        own = client_context(cluster.authority, cluster.own)
        names = ("HTTP", "SYSLOG", "PLAINTEXT", "CONTROLLER")
        cluster.run("config", "set", "broker", 1, *(
            f"listener.name.{door.lower()}.ssl.truststore.location={narrow}" for door in names))
        node.stop()
        doors.audit.unlink()
        cluster[2].pause()  # Without a quorum the node cannot learn what the cluster stores.
        node.launch()
        cluster.wait("the ports are open", lambda: is_open(node.bootstrap))
        early = {door: guest.wrap_socket(socket.create_connection(endpoint(doors.all[door][0])),
                                         server_hostname="127.0.0.1", do_handshake_on_connect=False)
                 for door in names}
        early["HTTP"].do_handshake()
        early["CONTROLLER"].do_handshake()
        for door in "SYSLOG", "PLAINTEXT":
            early[door].settimeout(0)
        go_on_with_handshakes(early.values())
        cluster[2].resume()

        def serves():
            go_on_with_handshakes(early.values())
            with contextlib.suppress(OSError):  # This keeps the connection in use.
                ask_who(early["HTTP"])
            return doors.visit("HTTP", own)

        cluster.wait("the node serves", serves)
        for door, connection in early.items():
            connection.settimeout(WAIT_SECONDS_MAX)
            with connection, contextlib.suppress(OSError):
                doors.all[door][1](connection)
                expect(door == "SYSLOG", f"{door} serves the guest")
        for door in "SYSLOG", "PLAINTEXT":
            doors.wait_for_entry(door, "failed-login", "CN=guests is not trusted")

        node.stop()
        for spoil in (lambda: narrow.write_text("no certificate"), narrow.unlink):
            spoil()
            node.launch()
            expect(node.process.wait(WAIT_SECONDS_MAX) != 0, "it starts without its trust store")
            node.process = None
        expect("moldau config unset broker 1 listener.name" in node.log.read_text(), node.tail())
