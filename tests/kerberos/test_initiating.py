"""Nodes, edges, links and commands log in with Kerberos."""

import os
import re
import time
from unittest import mock

from tests.kerberos.accepting import realm
from tests.lib.balancers import Edge, add_listener, moldau, write_properties
from tests.lib.harness import PATIENT_QUERY_SECONDS, Cluster, expect
from tests.lib.kdc import LOGIN_MODULE, REALM, SERVICES, Kdc, jaas

NODE = SERVICES[0]
BY_CACHE = ("--sasl-mechanism", "GSSAPI")
SHORT_LIFE_SECONDS = 6
SESSION_SECONDS = 4


def client_file(folder, login, more=None):
    """Without sasl.mechanism, since GSSAPI is Kafka's default."""
    return write_properties(folder / "client.properties", {
        "security.protocol": "SASL_PLAINTEXT", **({"sasl.jaas.config": login} if login else {}),
        **(more or {})})


def kerberos_cluster(folder, kdc, count=1, between_nodes=False):
    """Not started. The harness uses PLAINTEXT; `addresses` are those of the listener KRB."""
    login = jaas(kdc.keytab("node", *SERVICES), NODE)
    cluster = Cluster(folder, count, {"sasl.kerberos.service.name": "kafka"}, start=False)
    cluster.query_seconds = PATIENT_QUERY_SECONDS
    cluster.accepting = {"gssapi.sasl.jaas.config": login}
    ports = add_listener(cluster, "KRB", "SASL_PLAINTEXT", settings=cluster.accepting)
    cluster.addresses = [f"127.0.0.1:{port}" for port in ports.values()]
    for node in cluster if between_nodes else []:
        protocols = node.settings["listener.security.protocol.map"]
        node.settings |= {
            "listener.security.protocol.map": protocols.replace("CONTROLLER:", "CONTROLLER:SASL_"),
            "listener.name.controller.gssapi.sasl.jaas.config": login,
            "inter.broker.listener.name": "KRB"}
    cluster.starts = True
    return cluster


def records(cluster, topic):
    return cluster.run("consume", topic, "--from", "beginning", "--exit").stdout.split()


def test_commands(folder):
    with realm(folder) as kdc, kerberos_cluster(folder, kdc) as cluster:
        def listing(*flags, status=0):
            return moldau("topic", "list", "-b", cluster.addresses[0], *flags, status=status)

        def by_file(login, more=None):
            return "--command-config", client_file(folder, login, more)

        def expect_error(cause, *flags):
            said = listing(*flags, status=1).stderr
            expect(cause in said, f"{cause!r} is not in: {said}")

        keytab = kdc.keytab("alice", "alice")
        alice = jaas(keytab, "alice")
        brief = kdc.kinit("bob", kdc.keytab("bob", "bob", life_seconds=2), cache="brief")
        brief_ends = time.time() + 2
        listing(*by_file(alice))
        listing(*by_file(alice.replace(";", " useTicketCache=true;")))
        listing(*by_file(None, {"sasl.kerberos.keytab": keytab,
                                "sasl.kerberos.principal": "alice"}))
        (folder / "jaas.conf").write_text(f"KafkaClient {{ {alice} }};")
        with mock.patch.dict(os.environ,
                             KAFKA_OPTS=f"-Djava.security.auth.login.config={folder}/jaas.conf"):
            listing(*by_file(None))
        # So none of these has left a ticket in the user's cache.
        expect_error("run kinit", *BY_CACHE)
        kdc.kinit("alice", keytab)
        listing(*BY_CACHE)
        said = listing(*BY_CACHE, "--sasl-user", "admin", status=2).stderr
        expect("takes no user" in said, said)

        cached = f"{LOGIN_MODULE} useTicketCache=true"
        expect_error(f"belongs to alice@{REALM}", *by_file(f"{cached} principal=bob;"))
        cluster.wait("the ticket has ended", lambda: time.time() > brief_ends)
        expect_error("has expired", *by_file(f'{cached} ticketCache="{brief}";'))
        expect_error("not found", *by_file(jaas(folder / "none.keytab", "alice")))
        expect_error("no suitable keys", *by_file(jaas(keytab, NODE)))
        expect_error("check sasl.kerberos.service.name",
                     *by_file(alice, {"sasl.kerberos.service.name": "other"}))
        kdc.change_key("alice")
        expect_error("export the keytab again", *by_file(alice))
        kdc.hang()
        cluster.wait("a command names the KDC", lambda: "KDC" in listing(
            *BY_CACHE, "--timeout", 2, status=1).stderr)


def test_user_of_a_trusted_realm(folder):
    """krb5.conf has no [domain_realm], and the brokers' realm is its default."""
    with realm(folder) as kdc, Kdc(folder / "users", realm="USERS.TEST") as users:
        kdc.trust(users)
        cluster = kerberos_cluster(folder, kdc)
        cluster[1].settings["sasl.kerberos.principal.to.local.rules"] = "RULE:[1:$1],DEFAULT"
        kdc.kinit("bob@USERS.TEST", users.keytab("bob", "bob"))
        with cluster:
            moldau("topic", "list", "-b", cluster.addresses[0], *BY_CACHE)
            unknown = client_file(folder, None, {"sasl.kerberos.service.name": "other"})
            said = moldau("topic", "list", "-b", cluster.addresses[0], "--command-config", unknown,
                          status=1).stderr
            expect("check sasl.kerberos.service.name" in said, said)


def test_ticket_of_a_host_that_has_left(folder):
    """The edge's only host stays connected, so no login wants a ticket after the first."""
    with realm(folder) as kdc:
        cluster = kerberos_cluster(folder, kdc)
        edges = add_listener(cluster, "EDGES", "SASL_PLAINTEXT", settings={
            **cluster.accepting, "moldau.edge.principals": "User:edge"})
        with cluster, Edge(folder, edges.values(), {
                "cluster.security.protocol": "SASL_PLAINTEXT",
                "cluster.sasl.kerberos.ticket.renew.window.factor": 0.02,
                "cluster.sasl.jaas.config":
                    jaas(kdc.keytab("edge", "edge", life_seconds=150), "edge")}) as edge:
            def renewals_refused():
                return len(re.findall(f"LOOKING_UP_SERVER.* for {NODE}@", kdc.log.read_text()))

            edge.start()
            moldau("topic", "list", "-b", edge.bootstrap)
            for principal in SERVICES:
                kdc.admin("delprinc", "-force", principal)
            edge.wait("a renewal is refused", renewals_refused)
            refused_at = time.monotonic()
            edge.wait("the edge has judged that", lambda: time.monotonic() > refused_at + 3)
            expect("cannot renew" not in edge.log.read_text(), edge.log.read_text())

            cluster[1].stop()
            cluster.start()
            edge.wait("the failure is reported once a login wants that host",
                      lambda: "cannot renew" in edge.log.read_text())


def test_nodes_one_address_and_edge(folder):
    with realm(folder) as kdc:
        cluster = kerberos_cluster(folder, kdc, 3, between_nodes=True)
        front = add_listener(cluster, "FRONT", "SASL_PLAINTEXT", "ONE-ADDRESS",
                             {**cluster.accepting, "moldau.routing": "any"})
        edges = add_listener(cluster, "EDGES", "SASL_PLAINTEXT", settings={
            **cluster.accepting, "moldau.edge.principals": "User:edge"})
        address = f"localhost:{front[1]}"
        for node in cluster:
            node.settings |= {
                "advertised.listeners":
                    node.settings["advertised.listeners"].replace("ONE-ADDRESS", address),
                "inter.broker.listener.name": "KRB",
                "listener.name.krb.gssapi.connections.max.reauth.ms": SESSION_SECONDS * 1000}
        kdc.kinit("alice", kdc.keytab("alice", "alice"))
        with cluster, Edge(folder, edges.values(), {
                "cluster.security.protocol": "SASL_PLAINTEXT",
                "cluster.sasl.jaas.config": jaas(kdc.keytab("edge", "edge"), "edge")}) as edge:
            edge.start()
            cluster.create_topic("t", 3)
            for partition in range(3):
                moldau("produce", "t", "--partition", partition, "-b", address, *BY_CACHE,
                       text="before\n")

            # Node 3 has no ticket after its restart. The others log in anew with theirs.
            kdc.hang()
            sessions_end = time.monotonic() + SESSION_SECONDS
            cluster[3].stop()
            cluster[3].launch()
            cluster[3].is_paused = True  # The harness is not to ask it.
            cluster.create_topic("u", 2, "--replication-factor", 2)
            cluster.wait("all sessions have ended", lambda: time.monotonic() > sessions_end)
            for partition in range(2):
                moldau("produce", "u", "--partition", partition, "-b", edge.bootstrap,
                       text="meanwhile\n")
            expect(records(cluster, "u") == ["meanwhile"] * 2, "records are missing")
            cluster.wait_for_line(cluster[3], "KDC")
            cluster[3].stop()

            kdc.resume()
            cluster.start()
            cluster.wait_for_full_isr("t")
            expect(records(cluster, "t") == ["before"] * 3, "records are missing")
            cluster.wait("check has nothing against valid tickets",
                         lambda: "Kerberos ticket" not in cluster.run("check", status=None).stdout)


def test_link(folder):
    with (realm(folder) as kdc, kerberos_cluster(folder / "source", kdc) as source,
          Cluster(folder / "target", 1) as target):
        def create(login, more=None, status=1):
            return target.run("link", "create", "in", "--source", source.addresses[0], "--topics",
                              "t", "--source-config", client_file(folder, login, more),
                              status=status).stderr

        def check():
            return target.run("check", status=None).stdout

        # All that the library would find by default on the broker is good for a login.
        kdc.keytab("client", NODE)
        kdc.kinit(NODE, kdc.keytab("default", NODE))
        keytab = kdc.keytab("link", "link", life_seconds=SHORT_LIFE_SECONDS)
        for options in ("useTicketCache=true", f'useKeyTab=true principal="{NODE}"'):
            said = create(f"{LOGIN_MODULE} {options};")
            expect("no keytab and no ticket cache of the brokers" in said, said)
        of_operator = folder / "jaas.conf"
        of_operator.write_text(f"KafkaClient {{ {jaas(keytab, 'link')} }};")
        with mock.patch.dict(os.environ,
                             KAFKA_OPTS=f"-Djava.security.auth.login.config={of_operator}"):
            said = create(None, {"sasl.mechanism": "GSSAPI"})
        expect("Name a keytab in the file of --source-config" in said, said)
        borrowing = jaas(kdc.folder / "node.keytab", NODE).replace(";", " useTicketCache=true;")
        create(borrowing, {"sasl.kerberos.keytab.content": "BQI="}, status=0)  # one without keys
        target.wait_for_line(target[1], "the given keytab: Keytab contains no suitable keys")

        source.create_topic("t", 1)
        source.run("produce", "t", text="first\n")
        target.wait("the link takes its own keytab", lambda: target.run(
            "link", "alter", "in", "--source-config", client_file(folder, jaas(keytab, "link"))))
        keytab.unlink()
        target.wait("the record is copied", lambda: records(target, "t") == ["first"])

        kdc.stop()
        target.wait("check reports the end of the ticket", lambda: all(
            word in said for said in [check()] for word in ("link in", "KDC", "has expired")))
        kdc.start()
        target.wait("the ticket is renewed", lambda: "Kerberos ticket" not in check())
        source[1].stop()
        source.start()
        source.run("produce", "t", text="second\n")
        target.wait("the link logs in again", lambda: records(target, "t") == ["first", "second"])


def test_cached_ticket_is_renewed(folder):
    with realm(folder) as kdc:
        cluster = kerberos_cluster(folder, kdc)
        edges = add_listener(cluster, "EDGES", "SASL_PLAINTEXT", settings={
            **cluster.accepting, "moldau.edge.principals": "User:edge"})
        keytab = kdc.keytab("edge", "edge", life_seconds=SHORT_LIFE_SECONDS)
        cache = kdc.folder / "default.cache"
        for principal in ("edge", f"krbtgt/{REALM}"):
            kdc.admin("modprinc", "-maxrenewlife", "1h", principal)
        with cluster, Edge(folder, edges.values(), {
                "cluster.security.protocol": "SASL_PLAINTEXT", "cluster.sasl.mechanism": "GSSAPI",
                "cluster.sasl.kerberos.ticket.renew.window.factor": 0.2}) as edge:
            def is_renewed():
                # Again when a stall of the machine has let the ticket end before its renewal.
                if not cache.exists() or time.time() - cache.stat().st_mtime > SHORT_LIFE_SECONDS:
                    kdc.kinit("edge", keytab, "-r", "1h")
                return re.search(f"TGS_REQ.*ISSUE.*edge@{REALM} for krbtgt/", kdc.log.read_text())

            edge.start(ready=False)
            edge.wait("the edge renews its ticket", is_renewed)
