"""The PROXY protocol: from HAProxy, and from sockets that send what they like."""

import contextlib
import json
import socket
import struct
import subprocess

from tests.lib import ports
from tests.lib.balancers import (
    BALANCER_HOST, PROXIED, Balanced, Haproxy, add_listener, moldau, wait_until,
)
from tests.lib.harness import MOLDAU, Cluster, expect, guards
from tests.lib.messages import request

API_VERSIONS = request("ApiVersions", 0)
AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"


def line(client):
    return f"PROXY TCP4 {client} 127.0.0.1 4711 9092\r\n".encode()


def binary(client):
    return (b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c" + socket.inet_aton(client) +
            socket.inet_aton("127.0.0.1") + struct.pack(">HH", 4711, 9092))


def connect(port, source=BALANCER_HOST):
    return socket.create_connection(("127.0.0.1", port), 60, (source, 0))


def is_served(connection, sent):
    try:
        connection.sendall(sent)
        return connection.recv(8, socket.MSG_WAITALL)[4:] == API_VERSIONS[8:12]  # Correlation id.
    except ConnectionError:
        return False


@guards("access")
def test_headers_and_what_is_refused(folder):
    with Cluster(folder, 1, {"max.connections.per.ip.overrides": "192.0.2.7:2"},
                 start=False) as cluster, contextlib.ExitStack() as held:
        port = add_listener(cluster, "FRONT", settings=PROXIED)[1]
        cluster.format()
        cluster.start()
        silent = held.enter_context(connect(port))

        def served(header, source=BALANCER_HOST):
            return is_served(held.enter_context(connect(port, source)), header + API_VERSIONS)

        expect(served(line("192.0.2.7")) and served(binary("192.0.2.7")), "a header is refused")
        expect(not served(binary("192.0.2.7")), "the limit of an address does not see the client")
        expect(served(line("192.0.2.8")), "one client's limit holds for the whole balancer")
        expect(not served(b""), "served without a header")
        expect(not served(line("192.0.2.300")), "served with a malformed header")
        expect(not served(line("192.0.2.9"), "127.0.0.3"), "an untrusted header is believed")
        expect(not is_served(silent, b""), "a silent connection stays")
        for why in ("does not begin with a PROXY header", "malformed address or port",
                    "not in moldau.proxy.trusted", "within 5 seconds"):
            wait_until(f"one line with: {why}",
                       lambda why=why: cluster[1].log.read_text().count(why) == 1)

        balancer = held.enter_context(Haproxy(folder, ports.free_ports(1)[0], [(port, None)],
                                              "send-proxy-v2 proxy-v2-options crc32c"))
        expect(is_served(held.enter_context(connect(balancer.port, "127.0.0.1")), API_VERSIONS),
               "HAProxy's checksum is refused")


@guards("access")
def test_the_clients_address_reaches_acls_groups_and_the_audit_trail(folder):
    settings = {"authorizer.class.name": AUTHORIZER, "allow.everyone.if.no.acl.found": "true"}
    front = Balanced(folder, settings)
    for node in front.cluster:
        node.settings["moldau.audit.file"] = folder / f"audit-{node.id}.jsonl"
    with front:
        cluster = front.cluster
        for topic, host in (("clients", "127.0.0.1"), ("balancers", BALANCER_HOST)):
            cluster.create_topic(topic)
            cluster.run("acl", "allow", "User:ANONYMOUS", "all", f"topic:{topic}", "--host", host)
        cluster.wait("every node has the ACLs", lambda: all(
            "balancers" in cluster.run("acl", "list", via=node).stdout for node in cluster))
        # On three leaders, so most of them see the address only through a link.
        moldau("produce", "clients", "-b", front.bootstrap, "-K", ":",
               text="".join(f"{n}:v\n" for n in range(30)))
        moldau("produce", "balancers", "-b", front.bootstrap, text="v\n", status=1)

        def denials():
            entries = [json.loads(each) for file in folder.glob("audit-*.jsonl")
                       for each in file.read_text().splitlines() if each.endswith("}")]
            return [json.dumps(each) for each in entries
                    if "denial" in each.values() and "FRONT" in each.values()]

        found = wait_until("the denial is in the audit trail", denials)
        expect(all("127.0.0.1" in each and BALANCER_HOST not in each for each in found), found)
        with subprocess.Popen([MOLDAU, "consume", "clients", "-g", "g", "-b", front.bootstrap],
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as member:
            try:
                cluster.wait("the group shows the client's address", lambda: "/127.0.0.1" in
                             json.dumps(cluster.query("group", "describe", "g")))
            finally:
                member.kill()
