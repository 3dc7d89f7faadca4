"""Listeners of nodes and edges accept Kerberos tickets."""

import contextlib
import pathlib
import sys

from tests.kerberos.accepting import NO_LAYER, RULES, Login, kerberos_node, realm, tickets, user_at
from tests.kerberos.gss import Initiator
from tests.lib import ports
from tests.lib.balancers import Edge, Haproxy, add_listener, moldau, wait_until, write_properties
from tests.lib.harness import ROOT, WAIT_SECONDS_MAX, Cluster, expect, guards, output_of
from tests.lib.kdc import REALM, SERVICES, jaas
from tests.sasl.place import refusal

HERE = pathlib.Path(__file__).resolve().parent
NO_KEY = "no key in the listener's keytab fits"


def kcat(address, *arguments, text=""):
    """As the user of the default cache."""
    return output_of("kcat", "-b", address, "-X", "security.protocol=SASL_PLAINTEXT", "-X",
                     "sasl.kerberos.min.time.before.relogin=0", *arguments, text=text)


def expect_refusal(cause, attempt, *arguments, **options):
    told = refusal(attempt, *arguments, **options)
    expect(told.startswith("58: ") and cause in told, f"{cause}: {told}")


def logged(node, words):
    wait_until(f"the log has {words}", lambda: words in node.log.read_text())


def test_java_and_librdkafka(folder):
    """With the files and the variable of a Kafka broker."""
    with realm(folder) as kdc:
        file = folder / "jaas.conf"
        file.write_text(f"KafkaServer {{ {jaas(kdc.keytab('node', *SERVICES), SERVICES[0])} }};")
        node = kerberos_node(folder, None, [
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS;User:alice;User:bob", "sasl.kerberos.service.name=kafka"])
        del node.environment["KRB5_CONFIG"]
        node.environment["KAFKA_OPTS"] = (
            f"{kdc.java_option} -Djava.security.auth.login.config={file}")
        node.start()
        moldau("topic", "create", "notes", "--partitions", 1, "-b", node.bootstrap)
        settings = write_properties(folder / "java.properties", {
            "security.protocol": "SASL_PLAINTEXT", "sasl.kerberos.service.name": "kafka",
            "sasl.jaas.config": jaas(kdc.keytab("alice", "alice"), "alice")})
        home = output_of(ROOT / "tests/kafka/home.sh").strip()
        output_of("java", "-XX:TieredStopAtLevel=1", kdc.java_option, "-cp", f"{home}/libs/*",
                  "org.apache.kafka.tools.ConsoleProducer", "--bootstrap-server", node.at["KRB"],
                  "--command-config", settings, "--topic", "notes", "--sync", text="java\n")
        tickets(kdc, "bob/batch", "default")
        kcat(node.at["KRB"], "-P", "-t", "notes", text="librdkafka\n")
        read = kcat(node.at["KRB"], "-C", "-t", "notes", "-e").split()
        expect(read == ["java", "librdkafka"], f"{read}")
        node.stop()
        log = node.log.read_text()
        expect("failed to log in" not in log and "cannot renew" not in log, log)


@guards("access")
def test_refusals_name_their_cause(folder):
    with realm(folder) as kdc:
        node = kerberos_node(folder, kdc.keytab("node", *SERVICES, "HTTP/localhost"),
                             listeners=("KRB", "SECOND"))
        node.start()
        address, alice = node.at["KRB"], tickets(kdc, "alice")
        for options in ({}, {"mutual": False}, {"version": 0}, {"service": SERVICES[1]},
                        {"version": None, "mutual": False},
                        {"choice": NO_LAYER + f"bob@{REALM}".encode()}):
            expect(user_at(address, alice, **options) == "alice", f"{options}")

        kdc.keytab("other", "kafka/other")
        for service in "kafka/other", "HTTP/localhost":
            expect_refusal(NO_KEY, Login(address).kerberos, alice, service)
        logged(node, f"kafka/other@{REALM}")
        used = Login(address).kerberos(alice).sent[0]
        for each in node.at.values():
            expect_refusal("is a replay", Login(each).begin, used)
        expect_refusal("synchronize the clocks", Login(address).begin, an_hour_behind(kdc, alice))
        for message in b"", b"alice", used[:-20], bytes(100_000):
            expect_refusal("no valid Kerberos ticket", Login(address).begin, message)
        expect_refusal("security layer", Login(address).kerberos, alice, choice=b"\4\0\4\0")
        expect(refusal(Login(address).kerberos, alice, "kafka/other", version=None) == "closed",
               "a client without a handshake gets a response with a header")

        def halfway():
            return Login(address).begin(Initiator(alice, SERVICES[0], mutual=False).step())

        expect(not halfway().is_served(), "a ticket alone opens the listener")
        expect_refusal("message is not valid", halfway().say, NO_LAYER)

        kdc.hang()
        expect(user_at(address, alice) == "alice", "a login needs the KDC")
        node.stop()


def config_with_skew(kdc, seconds):
    path = kdc.folder / f"skew-{seconds}.conf"
    path.write_text(kdc.config.read_text().replace("clockskew = 300", f"clockskew = {seconds}"))
    return str(path)


def an_hour_behind(kdc, cache):
    """The first message of a client with such a clock."""
    return bytes.fromhex(
        output_of("env", f"KRB5_CONFIG={config_with_skew(kdc, 7200)}", "faketime", "-f", "-1h",
                  sys.executable, HERE / "gss.py", cache, SERVICES[0]))


@guards("access")
def test_an_expired_ticket(folder):
    with realm(folder) as kdc:
        node = kerberos_node(folder, kdc.keytab("node", *SERVICES))
        # A ticket counts for as much longer as clocks may differ.
        node.environment["KRB5_CONFIG"] = config_with_skew(kdc, 1)
        cache = kdc.kinit("alice", kdc.keytab("alice", "alice", life_seconds=1), "-S", SERVICES[0])
        node.start()
        # A client with the right time would not send it.
        wait_until("the ticket has expired", lambda: "ticket has expired" in refusal(
            Login(node.at["KRB"]).begin, an_hour_behind(kdc, cache)))
        node.stop()


@guards("access")
def test_a_keytab_changes_while_the_node_runs(folder):
    with realm(folder) as kdc:
        keytab = kdc.keytab("node", SERVICES[0])
        node = kerberos_node(folder, keytab)
        node.start()
        address, old = node.at["KRB"], tickets(kdc, "alice")
        kept = Login(address).kerberos(old)

        def check():
            return moldau("check", "-b", node.bootstrap, status=None).stdout

        expect("its keytab" not in check(), check())
        kdc.change_key(SERVICES[0])
        new = tickets(kdc, "bob")
        kdc.keytab("node", SERVICES[0])
        expect(user_at(address, new) == "bob", "the first ticket for the new key is refused")
        expect(user_at(address, old) == "alice", "the old key is still in the file")

        keytab.write_text("half of a file")
        logged(node, "listener KRB cannot renew its keytab")
        wait_until(check, lambda: "it is not a keytab" in check())
        expect(user_at(address, new) == "bob", "the last valid keys are gone")
        expect_refusal("is a replay", Login(address).begin, kept.sent[0])

        kdc.keytab("newest", SERVICES[0]).replace(keytab)
        wait_until("the old key is gone", lambda: user_at(address, old) is None)
        expect(user_at(address, new) == "bob" and kept.is_served(), "more than the old key is gone")

        moldau("config", "set", "broker", 1, f"listener.name.krb.{RULES}=RULE:[1:$1]/U",
               "listener.name.krb.gssapi.sasl.jaas.config=" + jaas(folder / "absent", SERVICES[0]),
               "-b", node.bootstrap)
        logged(node, "absent cannot be used")
        wait_until("the new rule counts, with the old keys", lambda: user_at(address, new) == "BOB")
        node.stop()


def test_new_rules_keep_the_name_of_the_nodes(folder):
    with realm(folder) as kdc:
        node = kerberos_node(folder, kdc.keytab("node", *SERVICES),
                             ["inter.broker.listener.name=KRB", "sasl.kerberos.service.name=kafka"])
        node.start()
        for rules, is_refused in (("RULE:[1:$1]", True), ("RULE:[2:$2],DEFAULT", True),
                                  ("RULE:[1:$1]/L,DEFAULT", False)):
            done = moldau("config", "set", "broker", 1, f"listener.name.krb.{RULES}={rules}",
                          "-b", node.bootstrap, status=int(is_refused))
            expect(("no longer make the user kafka" in done.stderr) == is_refused, f"{done}")
        done = moldau("config", "set", "broker", 1,
                      "listener.name.krb.sasl.enabled.mechanisms=SCRAM-SHA-512",
                      "-b", node.bootstrap, status=1)
        expect("no longer serve GSSAPI" in done.stderr, f"{done}")
        node.stop()


def test_a_node_is_known_by_its_short_name(folder):
    """So it gets all connections that a client has left, and not half of them as a user would."""
    with realm(folder) as kdc:
        node = kerberos_node(folder, kdc.keytab("node", *SERVICES),
                             ["inter.broker.listener.name=KRB", "max.connections=256"])
        node.start()
        kept = []

        def connect(cache):
            with contextlib.suppress(ConnectionError):
                kept.append(Login(node.at["KRB"], "broker-9-fetcher-0").kerberos(cache))
                return kept[-1].is_served()
            return False

        alice, of_node = tickets(kdc, "alice"), tickets(kdc, SERVICES[0], "second")
        expect(not all(connect(alice) for _ in range(244)), "a client passes for a node")
        expect(all(connect(of_node) for _ in range(11)), "a node passes for a client")
        node.stop()


def test_a_client_logs_in_again(folder):
    with realm(folder) as kdc:
        node = kerberos_node(folder, kdc.keytab("node", *SERVICES), [
            "listener.name.long.gssapi.connections.max.reauth.ms=600000",
            "listener.name.short.connections.max.reauth.ms=100"], ("KRB", "LONG", "SHORT"))
        node.start()
        alice, bob = tickets(kdc, "alice"), tickets(kdc, "bob")
        expect(Login(node.at["KRB"]).kerberos(alice).lifetime == 0, "the session has an end")
        again = Login(node.at["LONG"]).kerberos(alice).kerberos(alice)
        expect(again.lifetime == 600000 and again.owner() == "alice", f"{again.lifetime}")
        expect_refusal("Cannot change principals", Login(node.at["LONG"]).kerberos(alice).kerberos,
                       bob)
        short = Login(node.at["SHORT"]).kerberos(alice)
        wait_until("the session ends", lambda: not short.is_served())
        node.stop()


def test_what_stops_the_start(folder):
    with realm(folder) as kdc:
        good = kdc.keytab("node", *SERVICES)
        (folder / "libgssapi_krb5.so.2").touch()
        (folder / "broken.conf").write_text("[libdefaults\n")
        no_library = {"LD_LIBRARY_PATH": str(folder)}
        for keytab, overrides, environment, cause in (
                (None, [], {}, "needs a keytab"),
                (folder / "absent", [], {}, "absent cannot be used"),
                (kdc.config, [], {}, "it is not a keytab"),
                (kdc.keytab("alice", "alice"), [], {},
                 f"no key of {SERVICES[0]}@{REALM}, but keys of alice@{REALM}"),
                (good, [f"{RULES}=DEFAULT,RULE:[1"], {}, f"{RULES}: rule 2"),
                (good, [], {"KRB5_CONFIG": str(folder / "broken.conf")}, "krb5.conf cannot be"),
                (good, [], no_library, "install the package libgssapi-krb5-2")):
            node = kerberos_node(folder, keytab, overrides)
            node.environment |= environment
            node.launch()
            status = node.process.wait(WAIT_SECONDS_MAX)
            expect(status > 0 and cause in node.tail(), f"{cause}: {status} {node.tail()}")

        node = kerberos_node(folder, folder / "absent",
                             ["sasl.enabled.mechanisms=SCRAM-SHA-512", f"{RULES}=RULE:[1",
                              "sasl.kerberos.service.name=${env:UNSET}"])
        node.start()
        loaded = pathlib.Path(f"/proc/{node.process.pid}/maps").read_text()
        expect("libgssapi" not in loaded, "a node without GSSAPI has loaded the library")
        node.stop()


def test_one_address_and_an_edge(folder):
    """Each has a principal of its own, and the key of the name by which clients know it."""
    settings = {"delegation.token.secret.key": "signing-secret"}
    with realm(folder) as kdc, Cluster(folder, 2, settings, start=False) as cluster:
        def login(host):
            return jaas(kdc.keytab(host, f"kafka/{host}", *SERVICES), f"kafka/{host}")

        port = ports.free_ports(1)[0]
        fronts = add_listener(cluster, "FRONT", "SASL_PLAINTEXT", f"127.0.0.1:{port}",
                              {"moldau.routing": "any"})
        backs = add_listener(cluster, "EDGES",
                             settings={"moldau.edge.principals": "User:ANONYMOUS"})
        for node in cluster:
            node.settings["listener.name.front.gssapi.sasl.jaas.config"] = login(f"node{node.id}")
        cluster.format()
        cluster.start()
        cluster.run("topic", "create", "notes", "--partitions", "2")
        alice = tickets(kdc, "alice", "default")
        of_edge = {"listener.name.sasl_plaintext.gssapi.sasl.jaas.config": login("edge")}
        with (Haproxy(folder, port, [(each, None) for each in fronts.values()]) as balancer,
              Edge(folder, backs.values(), of_edge, "SASL_PLAINTEXT").start() as edge):
            for address in balancer.address, edge.bootstrap:
                for partition in 0, 1:
                    expect(user_at(address, alice) == "alice", f"no login at {address}")
                    kcat(address, "-P", "-t", "notes", "-p", partition, text=address + "\n")
            wanted = {balancer.address, edge.bootstrap}
            read = kcat(edge.bootstrap, "-C", "-t", "notes", "-e").split()
            expect(len(read) >= 4 and set(read) == wanted, f"{read}")
