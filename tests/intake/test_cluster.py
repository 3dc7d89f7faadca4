"""Any node of three takes records, also while a leader dies; and logins and ACLs hold there."""

import base64
import json
import os
import ssl

from tests.intake.senders import (
    dial, entries, expect_refusal, post, records, syslog_cluster, with_syslog,
)
from tests.lib.authority import TlsCluster
from tests.lib.harness import expect, guards


@guards("crash")
def test_a_leaders_death_loses_and_repeats_nothing(folder):
    with syslog_cluster(folder, 3) as cluster:
        cluster.create_topic("logs", 6)
        cluster.create_topic("t", 1)
        victim = cluster.leader("t")
        entry = next(node for node in cluster if node is not victim)
        acknowledged = {}
        with dial(entry) as connection:
            for turn in range(10):
                connection.sendall(b"".join(b"<13>1 - host-%d a - - - %d\n" % (n % 20, n)
                                            for n in range(turn * 1000, turn * 1000 + 1000)))
                status, response = post(entry, "/v1/topics/t/records", b"%d\n" % turn)
                expect(status == 200 or (status == 503 and turn == 5), response)
                if status == 200:
                    acknowledged[response["offsets"][0]] = str(turn)
                if turn == 4:
                    victim.kill()
        by_host = {}
        for each in entries(cluster, 10_000):
            by_host.setdefault(each["host"], []).append(int(each["message"]))
        expect(
            by_host == {f"host-{n}": list(range(n, 10_000, 20)) for n in range(20)}, "other lines"
        )
        stored = {each["offset"]: each["value"] for each in records(cluster, "t")}
        expect(
            acknowledged.items() <= stored.items() and len(set(stored.values())) == len(stored),
            stored,
        )


def test_a_large_batch_reaches_a_leader_on_another_node(folder):
    with syslog_cluster(folder, 2) as cluster:
        cluster.create_topic("t", 1)
        leader = cluster.leader("t")
        entry = next(node for node in cluster if node is not leader)
        # The node's client sends a request of more than 256 KiB in pieces.
        lines = [f'"{os.urandom(size // 2).hex()}"' for size in (900_000, 262_000, 10, 300_000)]
        for line in lines:
            status, response = post(entry, "/v1/topics/t/records", line)
            expect(status == 200, response)
        expect([each["value"] for each in records(cluster, "t")] == lines, "other records")


@guards("access")
def test_logins_and_acls_hold_on_the_leader_too(folder):
    cluster = with_syslog(
        TlsCluster(
            folder,
            2,
            {
                "ssl.client.auth": "requested",
                "listener.name.http.ssl.client.auth": "requested",
                "moldau.http.tls": "true",
                "moldau.syslog.principal": "User:relay",
                "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
                "super.users": "User:node",
                "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            },
        ),
        ["tls"],
    )

    def context(name=None):
        made = ssl.create_default_context(cafile=cluster.authority.pem)
        made.verify_flags &= ~ssl.VERIFY_X509_STRICT
        if name:
            made.load_cert_chain(cluster.authority.issue(name, f"/CN={name}"))
        return made

    def send(tls, text):
        connection = tls.wrap_socket(dial(entry), server_hostname="127.0.0.1")
        connection.sendall(f"<13>{text}\n".encode())
        return connection

    for node in cluster:
        node.is_ready = lambda node=node: "Kafka Server started" in node.log.read_text()
    with cluster:
        cluster.create_topic("logs", 1)
        leader = cluster.leader("logs")
        entry = next(node for node in cluster if node is not leader)
        alice, bob, nobody = context("alice"), context("bob"), context()
        cluster.run("acl", "allow", "bob", "describe", "topic:logs")
        # With it bob gets a producer id, and it is the leader that refuses him.
        cluster.run("acl", "allow", "bob", "write", "topic:other")
        cluster.run("acl", "allow", "relay", "write", "topic:logs", "--host", "127.0.0.1")
        cluster.run("acl", "allow", "alice", "write", "topic:logs")
        target, line = "/v1/topics/logs/records", json.dumps({"message": "posted"})
        cluster.wait("alice may write", lambda: post(entry, target, line, tls=alice)[0] == 200)
        expect_refusal(post(entry, target, line, tls=bob), 403, "operation write")
        expect_refusal(
            post(entry, "/v1/logs", "{}", "application/json", tls=bob), 403, "operation write"
        )
        forged = {"Authorization": "Basic " + base64.b64encode(b"alice:x").decode()}
        expect_refusal(
            post(entry, target, line, headers=forged, tls=nobody), 403, "operation write"
        )
        expect_refusal(
            post(entry, "/v1/topics/new/records", line, tls=alice), 403, "operation write"
        )
        with send(bob, "by bob") as denied:
            cluster.wait_for_line(entry, "User:bob from 127.0.0.1 are lost: .*TOPIC_AUTHORIZATION")
            expect(denied.recv(1) == b"", "the connection of a denied sender stays open")
        with send(alice, "by alice"), send(nobody, "by relay"):
            found = sorted(each["message"] for each in entries(cluster, 3))
        expect(found == ["by alice", "by relay", "posted"], found)
