"""No principal gets all of a pool: `hog` takes from each until it is refused, and `ann` is served.

A new pool that clients share needs a row in POOLS.
"""

import base64
import contextlib
import itertools
import json
import pathlib
import resource
import socket
import struct
from functools import partial

from tests.lib import messages
from tests.lib.authority import Authority, client_context, tls_settings
from tests.lib.batches import crc32c
from tests.lib.harness import WAIT_SECONDS_MAX, Cluster, expect, guards
from tests.lib.ports import free_ports
from tests.memory.container import LIMIT
from tests.security.raw import Connection, array, blob, text

USERS = ("node", "hog", "ann", "nobody")
JAAS = ("org.apache.kafka.common.security.plain.PlainLoginModule required "
        'username="node" password="node" ' + " ".join(f'user_{u}="{u}"' for u in USERS) + ";")
SECURED = {
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,"
                                      "USERS:SASL_PLAINTEXT,ROUTED:SASL_PLAINTEXT",
    "inter.broker.listener.name": "USERS", "listener.name.routed.moldau.routing": "any",
    "sasl.enabled.mechanisms": "PLAIN", "sasl.jaas.config": JAAS,
    "sasl.mechanism.inter.broker.protocol": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:node;User:ANONYMOUS", "moldau.sasl.login.timeout.ms": 600_000,
    "moldau.cores": 1, "moldau.journal.bytes": 16 << 20, "moldau.audit.enable": "false",
    "socket.listen.backlog.size": 4096, "transaction.state.log.num.partitions": 1,
    "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1}
LIKE_A_FOLLOWER = "broker-9-fetcher-0"
TAKEN_MAX = 6000


def compact(data):
    size = len(data) + 1
    groups = [size >> shift & 127 for shift in range(0, size.bit_length(), 7)]
    return bytes([group | 128 for group in groups[:-1]] + groups[-1:]) + data


def compact_array(items):
    return compact(bytes(len(items)))[:-len(items) or None] + b"".join(items)


class Site(contextlib.ExitStack):
    """Each take_ method takes one more of a pool for a user, and says whether it got it."""

    def __init__(self, folder, settings, roles=1):
        super().__init__()
        self.cluster = Cluster(folder, roles, SECURED | settings)
        self.node, self.numbers = self.cluster[1], itertools.count(1)
        self.kept, self.topic_id = {}, b""
        for node in self.cluster:
            node.users, node.routed, node.registry = (f"127.0.0.1:{p}" for p in free_ports(3))
            node.settings["listeners"] += f",USERS://{node.users},ROUTED://{node.routed}"
            node.settings["moldau.registry.listener"] = node.registry
        if "moldau.http.tls" in settings:
            authority = Authority(folder)
            self.tls = client_context(authority)
            self.node.settings = tls_settings(authority, authority.issue("n")) | self.node.settings
            self.node.is_ready = lambda: self.take_http("node", "/readyz")

    def prepare(self, *topic_options):
        self.enter_context(self.cluster)
        for user in "hog", "ann":
            self.cluster.run("acl", "allow", user, "all", "topic:*", "group:*",
                             "transactional-id:*")
            self.cluster.run("acl", "allow", user, "describe-configs", "cluster")
        self.cluster.create_topic("t", 1, *topic_options)
        with contextlib.closing(messages.Connection(int(self.node.bootstrap.split(":")[1]))) as c:
            found = c.ask("Metadata", 12, topics=[{"name": "t", "topic_id": bytes(16)}])
        self.topic_id = found["topics"][0]["topic_id"]

    def of(self, user, door="users"):
        if (user, door) not in self.kept:
            self.kept[user, door] = self.enter_context(
                Connection(getattr(self.node, door), login=(user, user)))
        return self.kept[user, door]

    def name(self):
        return f"n{next(self.numbers):05}"

    def take_connection(self, user, door="users"):
        with contextlib.suppress(OSError):
            one = self.enter_context(Connection(getattr(self.node, door), LIKE_A_FOLLOWER))
            one.ask(17, 1, text("PLAIN"))
            return one.ask(36, 0, blob(f"\0{user}\0{user}".encode()))[:2] == b"\0\0"
        return False

    def take_without_login(self, user):
        if user != "hog":
            return self.take_connection(user)
        self.enter_context(Connection(self.node.users))
        return next(self.numbers) <= 300

    def take_fetch_session(self, user):
        topics = array([text("t") + array([struct.pack(">iqqi", 0, 0, 0, 1)])])
        head = struct.pack(">iiiibii", -1, 0, 0, 1, 0, 0, 0)
        return self.of(user).ask(1, 7, head + topics + array([]))[6:10] != bytes(4)

    def share_fetch(self, connection, partitions, epoch=0, member=None):
        """The error of the whole."""
        head = compact(b"g") + compact((member or self.name()).encode())
        topics = compact_array([self.topic_id + compact_array(partitions) + b"\0"])
        body = b"\0" + head + struct.pack(">6i", epoch, 0, 0, 0, 0, 0) + topics + b"\1\0"
        return struct.unpack(">h", connection.ask(78, 1, body)[5:7])[0]

    def take_share_session(self, user, door="users", partitions=1):
        one = self.enter_context(Connection(getattr(self.node, door), login=(user, user)))
        named = [struct.pack(">ibb", n, 1, 0) for n in range(partitions)]
        return self.share_fetch(one, named) == 0

    def take_group(self, user):
        self.of(user).ask(10, 0, text("g"))
        return self.of(user).commit("g", "t", 0) and self.of(user).commit(self.name(), "t", 0)

    def take_transaction(self, user):
        self.of(user).ask(10, 1, text("x") + b"\1")
        name = text(self.name())
        started = self.of(user).ask(22, 0, name + struct.pack(">i", 900_000))
        added = name + started[6:16] + array([text("t") + array([bytes(4)])])
        return started[4:6] == b"\0\0" and self.of(user).ask(24, 0, added)[-2:] == b"\0\0"

    def take_producer(self, user, topic="t", acks=1):
        rest = struct.pack(">hiqqqhii", 0, 0, -1, -1, next(self.numbers), 0, 0, 1)
        rest += b"\14\0\0\0\1\1\0"
        batch = bytes(8) + blob(struct.pack(">ibI", 0, 2, crc32c(rest)) + rest)
        topics = array([text(topic) + array([bytes(4) + blob(batch)])])
        response = self.of(user).ask(0, 3, struct.pack(">hhi", -1, acks, 60_000) + topics)
        return response[15:17] == b"\0\0"

    def take_topic(self, user):
        return self.of(user).create_topics([self.name()])[16:18] == b"\0\0"

    def take_tier_job(self, user):
        """A fork that waits for an offset. The response waits too, unless it is a refusal."""
        job = next(self.numbers).to_bytes(16, "big")
        fork = self.topic_id + compact(b"copy") + job + struct.pack(">bqbqb", 2, 0, 2, 1000, 0)
        body = struct.pack(">bi16sb?qb?bi?b", 0, -1, job, 5, 0, 600_000, 1, 0, 1, -1, 0, 1)
        return self.of(user).ask(32120, 0, body + fork + b"\0")[5:7] == b"\0\0"

    def send_http(self, user, path, source="127.0.0.1"):
        login = base64.b64encode(f"{user}:{user}".encode()).decode()
        head = f"GET {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic {login}\r\n\r\n"
        address = "127.0.0.1", self.node.http
        plain = socket.create_connection(address, WAIT_SECONDS_MAX, (source, 0))
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        one = self.enter_context(self.tls.wrap_socket(plain, server_hostname="127.0.0.1"))
        one.sendall(head.encode())
        return one

    def take_http(self, user, path="/v1/events?view=/v1/moves"):
        with contextlib.suppress(OSError):
            return self.send_http(user, path).recv(12)[9:] == b"200"
        return False

    def take_stream(self, user):
        """Node 2 passes the request on to node 1, whose settings it asks for."""
        with contextlib.suppress(OSError):
            one = self.enter_context(Connection(self.cluster[2].routed, login=(user, user)))
            resources = array([b"\4" + text("1") + array([text("node.id")])])
            return one.ask(32, 1, resources + b"\0")[8:10] == b"\0\0"
        return False


HTTPS = {"moldau.http.tls": "true"}
TWO = ["broker,controller", "broker"]
SESSIONS = {"group.share.max.share.sessions": 32, "group.share.max.size": 32}
# The node's settings, how to take one, and how many one user must get.
POOLS = {
    "memory of connections": (LIMIT, Site.take_connection, 1900),
    "the controller's listener": (LIMIT, partial(Site.take_connection, door="controller"), 1900),
    "max.connections": ({"max.connections": 64}, Site.take_connection, 56),
    "connections of a listener": ({"listener.name.routed.max.connections": 64},
                                  partial(Site.take_connection, door="routed"), 60),
    "descriptors": ({}, Site.take_connection, 600),
    "connections before a login": ({"max.connections": 200}, Site.take_without_login, 300),
    "streams of a tunnel": (LIMIT, Site.take_stream, 1900),
    "fetch sessions": ({"max.incremental.fetch.session.cache.slots": 32},
                       Site.take_fetch_session, 30),
    "share sessions": (SESSIONS, Site.take_share_session, 30),
    "routed share sessions": (SESSIONS, partial(Site.take_share_session, door="routed"), 30),
    "made-up partitions": ({}, partial(Site.take_share_session, partitions=1000), 46),
    "groups": ({"moldau.groups.max": 32, "offsets.topic.num.partitions": 1}, Site.take_group, 29),
    "memory of groups": ({"moldau.groups.bytes": 1 << 20, "offsets.topic.num.partitions": 1},
                         Site.take_group, 700),
    "open transactions": ({"moldau.transactions.bytes": 1 << 16}, Site.take_transaction, 90),
    "producers": ({"moldau.producer.state.bytes": 1 << 20}, Site.take_producer, 3000),
    "metadata": ({"moldau.metadata.bytes": 1 << 20}, Site.take_topic, 150),
    "partitions": ({"moldau.partitions.max": 32}, Site.take_topic, 29),
    "jobs of the tier": ({"remote.log.storage.system.enable": "true"}, Site.take_tier_job, 15),
    "HTTP requests": (HTTPS | {"moldau.http.connections.max": 32}, Site.take_http, 23),
    "HTTP streams": (HTTPS, Site.take_http, 60),
}


def peak_mb(node):
    status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) >> 10


def fill(site, take):
    site.cluster.wait("the first is given", lambda: take(site, "hog"))
    return next((count for count in range(1, TAKEN_MAX) if not take(site, "hog")), TAKEN_MAX)


@guards("access")
def test_no_user_gets_all_of_a_pool(folder):
    wrong = []
    for number, (pool, (settings, take, least)) in enumerate(POOLS.items()):
        with Site(folder / str(number), settings, TWO if take is Site.take_stream else 1) as site:
            if take is Site.take_stream:
                del site.cluster[2].settings["moldau.memory.limit.bytes"]
            site.prepare(*["--config", "remote.storage.enable=true"] * (take is Site.take_tier_job))
            if pool == "descriptors":
                resource.prlimit(site.node.process.pid, resource.RLIMIT_NOFILE, (1024, 1024))
            taken, served = fill(site, take), take(site, "ann")
            print(f"      {pool}: {taken}, {'and' if served else 'but NOT'} one more", flush=True)
            if not (served and least <= taken < TAKEN_MAX):
                wrong.append(pool)
    expect(not wrong, wrong)


def hang_up(connection):
    """Returns when the node has closed its side."""
    connection.socket.shutdown(socket.SHUT_WR)
    connection.stream.read()


@guards("access")
def test_a_slow_leak_is_not_charged_to_another_user(folder):
    with Site(folder, {"listener.name.routed.max.connections": 256}) as site, site.cluster:
        for _ in range(300):
            with contextlib.ExitStack() as hers:
                for _ in range(2):
                    one = hers.enter_context(Connection(site.node.routed, login=("ann", "ann")))
                    hers.callback(hang_up, one)
                leaked = site.take_connection("hog", "routed")
        expect(not leaked, "hog has no limit")


@guards("access")
def test_silent_connections_do_not_fill_the_reserve(folder):
    """The older ones are on another listener, where closing one would make no room."""
    for limit in "max.connections", "listener.name.routed.max.connections":
        with Site(folder / limit, {limit: 64, "moldau.cores": 2}) as site, site.cluster:
            fill(site, partial(Site.take_connection, door="routed"))
            for door in [site.node.controller] * 100 + [site.node.routed] * 60:
                site.enter_context(Connection(door))
            site.cluster.wait("ann logs in", partial(site.take_connection, "ann", "routed"))


@guards("access")
def test_wrong_passwords_do_not_take_all_http_requests(folder):
    settings = {"moldau.http.connections.max": 64,
                "connection.failed.authentication.delay.ms": 4000}
    with Site(folder, HTTPS | settings) as site:
        site.prepare()
        for _ in range(50):
            site.send_http("stranger", "/v1/topics", "127.0.0.2")
        expect(site.take_http("ann", "/v1/topics"), "ann is refused")


@guards("access")
def test_users_of_the_inter_broker_listener_leave_connections_to_others(folder):
    with Site(folder, {"max.connections": 64}, TWO) as site:
        site.prepare()
        taken = sum(site.take_connection("hog") for _ in range(100))
        expect(taken <= 60, f"hog has {taken} connections")
        expect(site.take_connection("ann", "routed"), "ann is refused")
        for _ in range(100):
            site.enter_context(Connection(site.node.users, login=("node", "node")))


@guards("access")
def test_producers_of_other_leaders_leave_room(folder):
    with Site(folder, {}, TWO) as site:
        site.cluster[2].settings["moldau.producer.state.bytes"] = 1 << 20
        site.prepare()
        topics = [text(name) + struct.pack(">ih6i", -1, -1, 1, 0, 2, leader, 3 - leader, 0)
                  for name, leader in (("a", 1), ("b", 2))]
        site.of("node").ask(19, 2, array(topics) + struct.pack(">i?", 60_000, False))
        expect(fill(site, partial(Site.take_producer, topic="a")) == TAKEN_MAX, "hog is refused")
        site.cluster.wait("broker 2 has them", lambda: site.take_producer("hog", "a", acks=-1))
        site.node = site.cluster[2]
        expect(site.take_producer("ann", "b"), "ann is refused")


def joins_share_group(site, user, number):
    """Whether it is in, and whether it has partitions. The long id is in the state of each."""
    port = int(site.node.users.split(":")[1])
    with contextlib.closing(messages.Connection(port, user, user)) as one:
        response = one.ask("ShareGroupHeartbeat", 1, group_id=f"{user}{number:02000}",
                           member_id="m", member_epoch=0, subscribed_topic_names=[user])
    return response["error_code"] == 0, bool((response["assignment"] or {}).get("topic_partitions"))


def fill_share_state(site, keeper):
    """Node 1 coordinates the groups, and `keeper` their state. All join before there is any."""
    def join_all():
        return sum(joins_share_group(site, "hog", number)[0] for number in range(16)) == 16

    def is_refused():
        join_all()
        return "is refused: the groups" in keeper.log.read_text()

    topics = [text(name) + struct.pack(">ih5i", -1, -1, 1, 0, 1, leader, 0)
              for name, leader in (("__consumer_offsets", 1), ("__share_group_state", keeper.id))]
    site.of("node").ask(19, 2, array(topics) + struct.pack(">i?", 60_000, False))
    site.cluster.wait("hog has its groups", join_all)
    site.cluster.create_topic("hog", 30)
    site.cluster.wait("hog is refused", is_refused)


@guards("access")
def test_share_groups_leave_state_to_other_users(folder):
    settings = {"moldau.groups.bytes": 1 << 20, "group.share.assignment.interval.ms": 0}
    for count in 1, 2:
        with Site(folder / str(count), settings, TWO[:count]) as site:
            site.prepare()
            keeper = site.cluster[count]
            fill_share_state(site, keeper)
            site.cluster.create_topic("ann", 3)
            site.cluster.wait("ann is served", lambda s=site: joins_share_group(s, "ann", 0)[1])
            states = keeper.metric('moldau_share_coordinator_partitions{loop="0"}')
            expect(250 < states <= 373, f"{states} states, where hog has room for 370 at most")


@guards("access")
def test_a_follower_is_known_by_its_login(folder):
    with Site(folder, LIMIT, TWO) as site:
        site.prepare()
        cluster = site.cluster
        cluster[2].stop()
        cluster.wait_until_out_of_isr(cluster[2], "t")
        taken = fill(site, Site.take_connection)
        expect(taken < 2048, f"a client id has brought {taken} connections")
        cluster.start(cluster[2])
        cluster.wait_for_full_isr("t")


@guards("access")
def test_time_on_workers_counts_for_the_caller(folder):
    """Also through the broker that does not lead _schemas. The body is small, the work is not."""
    def schema(fields):
        return json.dumps({"schema": json.dumps({"type": "record", "name": "R", "fields": [
            {"name": f"f{n}", "type": ["null", "long"], "default": None} for n in range(fields)]})})

    def call(connection, key, target, body):
        """The pause and the status."""
        parts = b"".join(compact(each.encode()) for each in ("POST", target, body))
        return struct.unpack(">ih", connection.ask(key, 0, b"\0" + parts + b"\0")[1:7])

    with Site(folder, {}, TWO) as site:
        site.prepare()
        site.cluster.run("quota", "set", "--user", "hog", "request=1")
        site.cluster.wait("the schema is registered", lambda: call(
            site.of("node"), 32119, "/subjects/t-value/versions", schema(10_000))[1] == 200)
        for node in site.cluster:
            with Connection(node.users, login=("hog", "hog")) as hog:
                check = "/compatibility/subjects/t-value/versions/latest"
                expect(any(call(hog, 32118, check, schema(1))[0] for _ in range(100)),
                       f"broker {node.id} has asked for no pause")


@guards("access")
def test_acknowledgements_are_not_expanded_without_a_limit(folder):
    count = 1_000_000
    types = compact(b"\1\2" * (count // 2)) + b"\0"
    batches = [struct.pack(">qq", n * count, (n + 1) * count - 1) + types for n in range(3)]
    partition = bytes(4) + compact_array(batches) + b"\0"
    with Site(folder, LIMIT) as site:
        site.prepare()
        before = peak_mb(site.node)
        expect(site.share_fetch(site.of("nobody"), [partition], 1) == 30, "nobody is let in")
        expect(site.share_fetch(site.of("hog"), [], 0, "m") == 0, "no session")
        expect(site.share_fetch(site.of("hog"), [partition], 1, "m") == 0, "the session is lost")
        expect((grown := peak_mb(site.node) - before) < 60, f"3 MB have taken {grown} MB")
