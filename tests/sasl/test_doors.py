"""A changed password, a deleted user and a reference, at every door: Kafka listeners, routed ones,
a controller's, an edge, HTTP and the console."""

import base64
import contextlib
import http.client
import json
import os
import re
import ssl
import subprocess
import threading
import urllib.request

from tests.lib.client import fetch_fields
from tests.lib.harness import guards
from tests.lib.messages import ClosedError
from tests.lib.node import MOLDAU, ROOT, ports
from tests.sasl import raw
from tests.sasl.place import PLAIN, PLAIN_USERS, SCRAM, expect, format_node, moldau, refusal, until
from tests.sasl.raw import Connection

PROVIDERS = ["config.providers=env",
             "config.providers.env.class=org.apache.kafka.common.config.provider."
             "EnvVarConfigProvider"]


@contextlib.contextmanager
def edge_of(node, folder, *settings, address=None):
    """Yields its address. It logs in as bob, whose password comes from a variable."""
    free, status = (f"127.0.0.1:{port}" for port in ports.free_ports(2))
    address = address or free
    (folder / "edge.properties").write_text("\n".join([
        f"listeners=SASL_PLAINTEXT://{address}", f"moldau.http.listener={status}", *PROVIDERS,
        "sasl.enabled.mechanisms=SCRAM-SHA-256", f"cluster.bootstrap.servers={node.edges}",
        "cluster.security.protocol=SASL_PLAINTEXT", "cluster.sasl.mechanism=SCRAM-SHA-512",
        f'cluster.sasl.jaas.config={SCRAM} username="bob" password="${{env:OF_BOB}}";',
        *settings]))

    def is_ready():
        with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{status}/readyz"):
            return True
        return False

    with (folder / "edge.log").open("w") as log, subprocess.Popen(
            [MOLDAU, "edge", "-c", folder / "edge.properties"], stdout=log, stderr=log,
            env=os.environ | {"OF_BOB": "bob-secret"}) as edge:
        try:
            until(is_ready, "the edge has a link")
            yield address, is_ready
        finally:
            edge.terminate()
    expect(edge.returncode == 0, f"the edge ended with {edge.returncode}")


def node_with_all_doors(place, name, overrides=()):
    node = place.node(name)
    node.routed, node.edges = (f"127.0.0.1:{port}" for port in ports.free_ports(2))
    node.overrides += [
        f"listeners=SASL://{node.bootstrap},ROUTED://{node.routed},EDGES://{node.edges},"
        f"OPEN://{node.open},CONTROLLER://{node.controller}",
        "listener.security.protocol.map=SASL:SASL_PLAINTEXT,ROUTED:SASL_PLAINTEXT,"
        "EDGES:SASL_PLAINTEXT,OPEN:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        *(f"listener.name.{listener}.sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512"
          for listener in ("routed", "edges")),
        "listener.name.controller.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
        "listener.name.routed.moldau.routing=any",
        "listener.name.edges.moldau.edge.principals=User:bob", "moldau.http.tls=true",
        "connection.failed.authentication.delay.ms=0", *overrides]
    node.tls = ssl.create_default_context(cafile=place.authority.ca)
    node.is_ready = lambda: "Kafka Server started" in node.tail()
    format_node(node, ("bob", "carol"))
    node.start()
    return node


def basic(user, password):
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


class Visitor:
    """One HTTP connection, which stays open."""

    def __init__(self, node, headers=None):
        self.connection = http.client.HTTPSConnection("127.0.0.1", node.http, context=node.tls,
                                                      timeout=60)
        self.headers = headers or {}

    def open(self, method, path):
        self.connection.request(method, path, headers=self.headers)
        return self.connection.getresponse()

    def status(self, method="GET", path="/v1/topics/t/keys/k"):
        with self.open(method, path) as response:
            response.read()
            return response.status

    def is_served(self):
        return self.status() != 401


def console_session(node, user, password):
    with Visitor(node, basic(user, password)).open("POST", "/v1/session") as response:
        visitor = Visitor(node, {"Cookie": response.headers["Set-Cookie"].split(";")[0]})
    visitor.is_served = lambda: visitor.status(path="/v1/topics") == 200
    return visitor


def controller_connection(node):
    connection = Connection(node.controller)

    def is_served():
        with contextlib.suppress(ClosedError):
            return bool(connection.call("DescribeQuorum", 0, topics=[]))
        return False

    connection.is_served = is_served
    return connection


def kafka_doors(node, edge):
    return {"listener": node.connect, "routed": lambda: Connection(node.routed),
            "controller": lambda: controller_connection(node), "edge": lambda: Connection(edge)}


def lets_in(connect, user, password, **options):
    with contextlib.suppress(raw.RefusedError):
        return bool(connect().scram(user, password, **options))
    return False


def web_logins(node, password):
    return {"HTTP": Visitor(node, basic("carol", password)),
            "console": console_session(node, "carol", password)}


def served(connections):
    return [door for door, connection in connections.items() if connection.is_served()]


@guards("access")
def test_a_changed_password_is_refused_at_every_door(place):
    limit = 3000
    node = node_with_all_doors(place, "changed", [f"connections.max.reauth.ms={limit}"])
    with edge_of(node, place.folder) as (edge, is_ready):
        doors = kafka_doors(node, edge)
        sessions = {door: connect().scram("carol", "carol-secret")
                    for door, connect in doors.items()}
        expect({each.lifetime for each in sessions.values()} == {limit}, "the edge's limit")
        web = web_logins(node, "carol-secret")
        expect(served(web) == list(web), "before the change")
        moldau("user", "set", "carol", "-b", node.open, given="new-secret\n")
        expect(served(web) == [], "a kept login outlives its password")
        # The news of the change travels to the edge beside the command's response.
        until(lambda: lets_in(doors["edge"], "carol", "new-secret"), "the edge hears of it")
        for door, connect in doors.items():
            expect(not lets_in(connect, "carol", "carol-secret"), f"the old password: {door}")
            expect(lets_in(connect, "carol", "new-secret"), f"the new password: {door}")
        until(lambda: served(sessions) == [], "the sessions end")
        moldau("user", "set", "bob", "-b", node.open, given="new-secret\n")
        until(lambda: not is_ready(), "the edge's links end with their sessions")
    node.stop()


@guards("access")
def test_a_deleted_user_is_out_at_every_door(place):
    node = node_with_all_doors(place, "deleted")
    with edge_of(node, place.folder) as (edge, is_ready):
        doors = kafka_doors(node, edge)
        sessions = {door: connect().scram("carol", "carol-secret")
                    for door, connect in doors.items()}
        _, token, mac = sessions["listener"].create_token()
        by_token = {"user": token, "password": base64.b64encode(mac).decode(),
                    "extension": ",tokenauth=true"}
        sessions |= {f"token: {door}": connect().scram(**by_token)
                     for door, connect in doors.items()}
        other = node.connect().scram("bob", "bob-secret")
        others_token = other.create_token()[1]
        # As with Kafka, clients can be moved to a new password one by one.
        moldau("user", "set", "carol", "-b", node.open, given="new-secret\n")
        sessions |= web_logins(node, "new-secret")
        moldau("user", "delete", "carol", "--scram", "256", "-b", node.open)
        expect(served(sessions) == list(sessions), f"only {served(sessions)} outlive a change")
        stream = Visitor(node, basic("carol", "new-secret")).open(
            "GET", "/v1/events?view=/v1/topics")
        next(line for line in stream if line.startswith(b"data:"))

        moldau("user", "delete", "carol", "-b", node.open)
        expect((left := served(sessions)) == [], f"still served: {left}")
        moldau("topic", "create", "later", "-b", node.open)
        expect(not any(b"later" in line for line in stream), "the stream goes on")
        for door, connect in doors.items():
            expect(not lets_in(connect, **by_token), f"the token logs in: {door}")
        expect(list(other.tokens()) == [others_token], "another user's token")
        expect(is_ready(), "the edge has lost its links")
        moldau("user", "delete", "bob", "-b", node.open)
        until(lambda: not is_ready(), "the links of a deleted edge end")
    node.stop()


@guards("access")
def test_a_deleted_user_gets_nothing_from_requests_under_way(place):
    node = node_with_all_doors(place, "under-way")
    moldau("topic", "create", "t", "--partitions", "1", "-b", node.open)
    fetch = fetch_fields("t", [(0, 0)], 1000) | {"max_wait_ms": 50_000}
    as_node = controller_connection(node).scram("carol", "carol-secret")
    as_node.call("Fetch", 4, **fetch)
    as_node.call("Fetch", 12, **fetch | {"max_wait_ms": 0, "min_bytes": 0, "topics": []})
    polling = node.connect().scram("carol", "carol-secret")
    polling.send("Fetch", 4, **fetch)
    tokens = []

    def create_tokens(connection):
        with contextlib.suppress(ClosedError):
            while True:
                tokens.append(connection.create_token())

    threads = [threading.Thread(target=create_tokens, daemon=True,
                                args=(node.connect().scram("carol", "carol-secret"),))
               for _ in range(4)]
    for thread in threads:
        thread.start()
    until(lambda: tokens, "the first token")
    moldau("user", "delete", "carol", "-b", node.open)
    for thread in threads:
        thread.join()
    moldau("produce", "t", "-b", node.open, given="later\n")
    expect(tokens and not any(
        lets_in(node.connect, token, base64.b64encode(mac).decode(), extension=",tokenauth=true")
        for error, token, mac in tokens[-16:] if not error), "a token outlives its user")
    expect(refusal(polling.receive) == "closed", "a fetch brings later records")
    expect(not as_node.is_served(), "a refused request has made it a node")
    node.stop()


@guards("access")
def test_a_removed_plain_user_stays_out_when_another_setting_is_wrong(place):
    node = place.started("moved")
    moldau("config", "set", "broker", "1", f"cordoned.log.dirs={node.data}",
           f"listener.name.sasl.plain.sasl.jaas.config={PLAIN_USERS.replace('bob', 'carol')}",
           "-b", node.open)
    node.stop()
    node.data = node.data.rename(node.data.with_name("elsewhere"))
    node.command[-1] = str(node.data)
    node.start()
    refusal(node.connect().plain, "bob", "bob-secret")
    node.connect().plain("carol", "carol-secret")
    node.stop()


@guards("access")
def test_the_last_plain_user_can_be_removed(place):
    node = place.started("last", ["inter.broker.listener.name=OPEN"])
    bob = node.connect().plain("bob", "bob-secret")
    moldau("config", "set", "broker", "1", f"listener.name.sasl.plain.sasl.jaas.config={PLAIN};",
           "-b", node.open)
    refusal(node.connect().plain, "bob", "bob-secret")
    expect(not bob.is_served(), "the connection of a removed user")
    node.stop()


@guards("access")
def test_a_login_that_waits_cannot_use_an_old_password(place):
    node = place.started("waiting")
    key = "listener.name.sasl.plain.sasl.jaas.config"

    def change_it(_, nonce):
        moldau("user", "set", "alice", "-b", node.open, given="new-secret\n")
        return nonce

    refusal(node.connect().scram, "alice", "alice-secret", nonce_of=change_it)
    waiting, alice, bob = node.connect(), node.connect(), node.connect()
    alice.plain("alice", "alice-secret")
    bob.plain("bob", "bob-secret")
    waiting.handshake("PLAIN")
    users = PLAIN_USERS.replace("bob", "carol").replace("alice-secret", "new-secret")
    moldau("config", "set", "broker", "1", f"{key}={users}", "-b", node.open)
    refusal(waiting.say, "\0alice\0alice-secret")
    expect(alice.is_served() and not bob.is_served(), "a changed and a removed PLAIN user")
    node.stop()


@guards("access")
def test_nodes_keep_their_connections_when_their_user_is_deleted(place):
    node = place.node("own", [
        "listener.name.controller.sasl.enabled.mechanisms=SCRAM-SHA-256",
        "sasl.mechanism.controller.protocol=SCRAM-SHA-256",
        "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256",
        f'sasl.jaas.config={SCRAM} username="own" password="own-secret";'])
    format_node(node, ("own",))
    node.start()
    as_node = node.connect().scram("own", "own-secret")
    moldau("user", "delete", "own", "-b", node.open)
    expect(as_node.is_served(), "a connection of the nodes' user")
    moldau("user", "set", "own", "-b", node.open, given="own-secret\n")
    node.stop()
    expect("was deleted" not in node.log.read_text(), "a node's connection was closed")


@guards("access")
def test_the_user_command_names_a_plain_password_that_stays(place):
    node = place.started("stays")
    for command, status in (("set", 0), ("delete", 0), ("delete", 1)):
        said = moldau("user", command, "alice", "-b", node.open, given="x\n", status=status)
        expect("PLAIN password of alice on listener SASL" in said and "user_alice from listener."
               "name.sasl.plain.sasl.jaas.config" in said and "-secret" not in said, said)
    expect("PLAIN" not in moldau("user", "set", "carol", "-b", node.open, given="x\n"), "carol")
    expect(re.search(r"alice +SECURE", moldau("user", "list", "-b", node.open)), "the list")
    told = json.loads(moldau("user", "delete", "bob", "--json", "-b", node.open))
    expect([each["listener"] for each in told["plain"]] == ["CONTROLLER", "SASL", "SECURE"], told)
    node.stop()


@guards("access")
def test_references_are_resolved_or_refused(place):
    reference = "${env:SECRET}"
    key = "listener.name.sasl.plain.sasl.jaas.config"
    users = PLAIN_USERS.replace("alice-secret", reference)
    node = place.node("references", [*PROVIDERS, f"{key}={users}",
                                     "moldau.format.users=SCRAM-SHA-256=[name=a,password=;];"
                                     f"SCRAM-SHA-512=[name=b,password={reference}]"],
                      {"SECRET": "resolved"})
    node.start()
    node.connect().scram("a", ";")
    node.connect().scram("b", "resolved", 512)
    for name, value in ((key, users), ("listener.name.secure.ssl.keystore.password", reference)):
        said = moldau("config", "set", "broker", "1", f"{name}={value}", "-b", node.open, status=1)
        expect("resolves references only in its own file" in said, said)
    node.connect().plain("alice", "resolved")
    refusal(node.connect().plain, "alice", reference)

    file = place.folder / "client.properties"
    login = [f"bootstrap.servers={node.bootstrap}", "security.protocol=SASL_PLAINTEXT",
             "sasl.mechanism=PLAIN", "sasl.username=alice", f"sasl.password={reference}"]
    link = ("link", "create", "l", "--source", node.bootstrap, "--topics", "t", "-b", node.open,
            "--source-config", file)
    file.write_text("\n".join(login))
    for command in (("topic", "list", "--profile", file), link):
        expect("add env to config.providers" in moldau(*command, status=2), command)
    file.write_text("\n".join(login + PROVIDERS))
    subprocess.run([MOLDAU, "topic", "list", "--profile", file], check=True, capture_output=True,
                   env=os.environ | {"SECRET": "resolved"})
    done = subprocess.run([MOLDAU, *link], check=False, capture_output=True, text=True,
                          env=os.environ | {"SECRET": "${env:OTHER}"})
    expect("brokers do not resolve" in done.stderr, done.stderr)
    said = moldau("storage", "format", "-t", "x", "--data-dir", place.folder / "never",
                  "--add-scram", f"SCRAM-SHA-256=[name=a,password={reference}]", status=2)
    expect("reference" in said, said)
    node.stop()


@guards("access")
def test_a_guard_that_cannot_work_is_refused_as_a_change(place):
    node = place.started("guards")
    for setting, why in (("principal.builder.class=com.example.Names", "loads no Java"),
                         ("ssl.client.aut=required", "would guard nothing")):
        said = moldau("config", "set", "broker", "1", f"listener.name.open.{setting}",
                      "-b", node.open, status=1)
        expect(why in said, said)
    node.stop()


def routes_in_the_sources():
    pattern = r'(?:\{|add\()(?:\.method = )?"([A-Z]+)", (?:\.path = )?"(/[^"]*)"'
    files = [*(ROOT / "src" / "apps").rglob("*.cc"), *(ROOT / "cmd").rglob("*.cc")]
    return {route for file in files if not file.stem.endswith(("_test", "_fuzz"))
            for route in re.findall(pattern, file.read_text())}


@guards("access")
def test_every_route_needs_the_login_that_is_configured(place):
    node = node_with_all_doors(place, "routes", ["moldau.http.metrics.login=true",
                                                 "moldau.console.write=true"])
    with Visitor(node).open("GET", "/v1/openapi.json") as response:
        described = json.load(response)["paths"]
    routes = routes_in_the_sources()
    expect(len(routes) > 30, f"only {len(routes)} routes were found")
    routes |= {(method.upper(), path) for path in described for method in described[path]}
    open_to_all = {"/healthz", "/readyz", "/readyz/in-sync", "/{path...}"}
    large = place.rsa.token(groups=[f"{number:036}" for number in range(2000)])
    for method, pattern in sorted(routes):
        path = re.sub(r"\{[^}]*\}", "topics", pattern)
        refused = {Visitor(node, headers).status(method, path) for headers in (
            basic("carol", "wrong"), {"Authorization": "Bearer x", "Cookie": "__Host-moldau-1=x"})}
        if (method, path) != ("POST", "/v1/session"):
            refused.add(Visitor(node).status(method, path))
        expect(refused == {200 if pattern in open_to_all else 401}, f"{method} {path}: {refused}")
        status = Visitor(node, {"Authorization": f"Bearer {large}"}).status(method, path)
        expect(status not in (401, 403, 405, 431), f"{method} {path} with a large token: {status}")
    expect(Visitor(node, {"Authorization": "Bearer " + 2 * large}).status() == 431, "too large")

    for method, path, headers, status in (
            ("GET", "/topics?a=b", {}, 307), ("GET", "/readyz", {}, 400),
            ("POST", "/v1/logs", {}, 400), ("GET", "/v1/whoami", basic("bob", "bob-secret"), 400)):
        plain = http.client.HTTPConnection("127.0.0.1", node.http, timeout=60)
        plain.request(method, path, headers=headers)
        with plain.getresponse() as response:
            secure = f"https://127.0.0.1:{node.http}"
            expect(response.status == status and secure in response.read().decode(), path)
            expect(response.headers["Location"] == (secure + path if status == 307 else None), path)
    node.stop()
