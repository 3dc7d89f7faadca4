"""No principal gets all of a pool: `hog` takes from each until it is refused, and `ann` is served.

A new pool that clients share needs a row in POOLS.
"""

import base64
import contextlib
import itertools
import json
import resource
import socket
from functools import partial

from tests.lib.authority import Authority, client_context, tls_settings
from tests.lib.batches import batch
from tests.lib.client import Client, fetch_fields
from tests.lib.harness import WAIT_SECONDS_MAX, Cluster, expect, guards
from tests.lib.messages import ask
from tests.lib.ports import free_ports
from tests.memory.container import LIMIT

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


class Site(contextlib.ExitStack):
    """Each take_ method takes one more of a pool for a user, and says whether it got it."""

    def __init__(self, folder, settings, roles=1):
        super().__init__()
        self.cluster = Cluster(folder, roles,
                               SECURED | {"moldau.tier.url": f"file://{folder}/store"} | settings)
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
        found = ask(self.node, "Metadata", 12, topics=[{"name": "t", "topic_id": bytes(16)}])
        self.topic_id = found["topics"][0]["topic_id"]

    def connect(self, user, door="users"):
        return self.enter_context(Client(getattr(self.node, door), user, user))

    def place(self, replicas):
        """Creates topics of one partition on these brokers."""
        self.of("node").call(
            "CreateTopics", 2, num_partitions=-1, replication_factor=-1, configs=[],
            topics=[{"name": name, "broker_ids": ids} for name, ids in replicas.items()])

    def of(self, user, door="users"):
        if (user, door) not in self.kept:
            self.kept[user, door] = self.connect(user, door)
        return self.kept[user, door]

    def name(self):
        return f"n{next(self.numbers):05}"

    def take_connection(self, user, door="users"):
        with contextlib.suppress(OSError):
            one = self.enter_context(Client(getattr(self.node, door), client_id=LIKE_A_FOLLOWER))
            return not one.log_in(user, user)
        return False

    def take_without_login(self, user):
        if user != "hog":
            return self.take_connection(user)
        self.enter_context(Client(self.node.users))
        return next(self.numbers) <= 300

    def take_fetch_session(self, user):
        fields = fetch_fields("t", [(0, 0)], 1) | {"min_bytes": 0, "session_epoch": 0}
        return self.of(user).call("Fetch", 7, **fields)["session_id"] != 0

    def share_fetch(self, connection, partitions, epoch=0, member=None):
        """The error of the whole."""
        return connection.call(
            "ShareFetch", 1, group_id="g", member_id=member or self.name(), max_wait_ms=0,
            share_session_epoch=epoch, max_bytes=0, topic_id=self.topic_id, partitions=partitions,
            acknowledgement_batches=[], forgotten_topics_data=[])["error_code"]

    def take_share_session(self, user, door="users", partitions=1):
        named = [{"partition_index": each} for each in range(partitions)]
        return self.share_fetch(self.connect(user, door), named) == 0

    def take_group(self, user):
        self.of(user).find_coordinator("g")
        return not (self.of(user).commit("g", "t", 0) or self.of(user).commit(self.name(), "t", 0))

    def take_transaction(self, user):
        self.of(user).find_coordinator("x", is_transaction=True)
        return not self.of(user).begin_transaction(self.name(), "t")

    def take_producer(self, user, topic="t", acks=1):
        records = batch(None, producer=(next(self.numbers), 0, 0), timestamp=-1)
        return not self.of(user).produce(topic, records, acks=acks)

    def take_topic(self, user):
        return not self.of(user).create_topics([self.name()])

    def take_tier_job(self, user):
        """A fork that waits for an offset. The response waits too, unless it is a refusal."""
        job = next(self.numbers).to_bytes(16, "big")
        fork = {"source_id": self.topic_id, "name": "copy", "secret": job, "starts": [0],
                "ends": [1000]}
        return not self.of(user).error("ManageTier", 0, job=job, command=5, timeout_ms=600_000,
                                       fork=fork, **{"from": ""})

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
            one = self.enter_context(Client(self.cluster[2].routed, user, user))
            return not one.error("DescribeConfigs", 1, resource_type=4, resource_name="1",
                                 configuration_keys=["node.id"], include_synonyms=False)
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
    while connection.read(1):
        pass


@guards("access")
def test_a_slow_leak_is_not_charged_to_another_user(folder):
    with Site(folder, {"listener.name.routed.max.connections": 256}) as site, site.cluster:
        for _ in range(300):
            with contextlib.ExitStack() as hers:
                for _ in range(2):
                    one = hers.enter_context(Client(site.node.routed, "ann", "ann"))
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
                site.enter_context(Client(door))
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
            site.connect("node")


@guards("access")
def test_producers_of_other_leaders_leave_room(folder):
    with Site(folder, {}, TWO) as site:
        site.cluster[2].settings["moldau.producer.state.bytes"] = 1 << 20
        site.prepare()
        site.place({"a": [1, 2], "b": [2, 1]})
        expect(fill(site, partial(Site.take_producer, topic="a")) == TAKEN_MAX, "hog is refused")
        site.cluster.wait("broker 2 has them", lambda: site.take_producer("hog", "a", acks=-1))
        site.node = site.cluster[2]
        expect(site.take_producer("ann", "b"), "ann is refused")


def joins_share_group(site, user, number):
    """Whether it is in, and whether it has partitions. The long id is in the state of each."""
    with Client(site.node.users, user, user) as one:
        response = one.call("ShareGroupHeartbeat", 1, group_id=f"{user}{number:02000}",
                            member_id="m", member_epoch=0, subscribed_topic_names=[user])
    return response["error_code"] == 0, bool((response["assignment"] or {}).get("topic_partitions"))


def fill_share_state(site, keeper):
    """Node 1 coordinates the groups, and `keeper` their state. All join before there is any."""
    def join_all():
        return sum(joins_share_group(site, "hog", number)[0] for number in range(16)) == 16

    def is_refused():
        join_all()
        return "is refused: the groups" in keeper.log.read_text()

    site.place({"__consumer_offsets": [1], "__share_group_state": [keeper.id]})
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

    def call(connection, api, target, body):
        return connection.call(api, 0, method="POST", target=target, body=body)

    with Site(folder, {}, TWO) as site:
        site.prepare()
        site.cluster.run("quota", "set", "--user", "hog", "request=1")
        site.cluster.wait("the schema is registered", lambda: call(
            site.of("node"), "ChangeSchemas", "/subjects/t-value/versions",
            schema(10_000))["status"] == 200)
        for node in site.cluster:
            with Client(node.users, "hog", "hog") as hog:
                check = "/compatibility/subjects/t-value/versions/latest"
                expect(any(call(hog, "ReadSchemas", check, schema(1))["throttle_time_ms"]
                           for _ in range(100)), f"broker {node.id} has asked for no pause")


@guards("access")
def test_acknowledgements_are_not_expanded_without_a_limit(folder):
    count = 1_000_000
    partition = {"acknowledgement_batches": [
        {"first_offset": n * count, "last_offset": (n + 1) * count - 1,
         "acknowledge_types": b"\1\2" * (count // 2)} for n in range(3)]}
    with Site(folder, LIMIT) as site:
        site.prepare()
        before = site.node.resident_mb("VmHWM")
        expect(site.share_fetch(site.of("nobody"), [partition], 1) == 30, "nobody is let in")
        expect(site.share_fetch(site.of("hog"), [], 0, "m") == 0, "no session")
        expect(site.share_fetch(site.of("hog"), [partition], 1, "m") == 0, "the session is lost")
        grown = site.node.resident_mb("VmHWM") - before
        expect(grown < 60, f"3 MB have taken {grown} MB")
