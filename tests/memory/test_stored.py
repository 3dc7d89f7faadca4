"""What clients can store, the responses that list it, and their regular expressions."""

import itertools
import select
import struct
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from tests.lib.harness import Cluster, expect, thorough
from tests.lib.ports import free_ports
from tests.memory.container import Connection, array, contained, frame, string
from tests.memory.test_batches import crc32c

NOT_AVAILABLE, INVALID_REQUEST, POLICY_VIOLATION = 15, 42, 44
NOT_ENOUGH_REPLICAS, INVALID_REGULAR_EXPRESSION = 19, 128
HOUR_MS = 3_600_000
ALL_ACLS = b"\1\xff\xff\1\xff\xff\xff\xff\1\1"
SETTINGS = {
    "moldau.log.sync": "os", "moldau.audit.enable": "false", "super.users": "User:ANONYMOUS",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
    "transaction.state.log.num.partitions": 2, "group.max.session.timeout.ms": HOUR_MS,
    "group.consumer.max.session.timeout.ms": HOUR_MS, "group.consumer.session.timeout.ms": HOUR_MS,
}


def uvarint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + uvarint(number >> 7)


def compact(text):
    return b"\0" if text is None else uvarint(len(text) + 1) + text.encode()


def sized(data):
    return struct.pack(">i", len(data)) + data


def code(response, at):
    return struct.unpack_from(">h", response, at)[0]


def used(cluster, key):
    """The part of a setting that is taken, where nobody logs in."""
    first_refused = 7 / 8 if key in {"moldau.metadata.bytes", "moldau.groups.bytes"} else 1
    return (first_refused * cluster[1].metric(f'moldau_limit_used{{limit="{key}"}}')
            / cluster[1].metric(f'moldau_limit_max{{limit="{key}"}}'))


def connect(cluster):
    """Once both coordinators have loaded."""
    connection = Connection(cluster[1].bootstrap)
    for kind in (b"\0", b"\1"):
        cluster.wait("a coordinator is known",
                     lambda kind=kind: not code(connection.call(10, 1, string("a") + kind), 4))
    cluster.wait("the coordinators have loaded",
                 lambda: not code(connection.call(*list_transactions(None)), 5)
                 and not code(connection.call(16, 0, b""), 0))
    return connection


def list_transactions(pattern):
    return 66, 2, b"\0\1\1" + struct.pack(">q", -1) + compact(pattern) + b"\0"


def first_heartbeat(group, topics=(), regex=None):
    """The response has its error code at 5, and the epoch at 10."""
    names = uvarint(len(topics) + 1) + b"".join(map(compact, topics))
    return 68, 1, (b"\0" + compact(group) + compact("m") + struct.pack(">ihi", 0, 0, HOUR_MS)
                   + names + compact(regex) + b"\0\1\0")


def create_topics(connection, names, partitions=1):
    """The error code of the first."""
    topics = (string(name) + struct.pack(">ihii", partitions, 1, 0, 0) for name in names)
    response = connection.call(19, 4, array(topics) + struct.pack(">ib", 60_000, 0))
    return code(response, 8 + len(string(names[0])))


def create_acls(connection, names):
    rule = b"\3" + string("User:application") + string("*") + b"\3\3"
    return code(connection.call(30, 1, array(b"\2" + string(name) + rule for name in names)), 8)


def fill(store, refusal):
    """Calls store(0), store(1) ... until it returns that error code. Returns how many passed."""
    for number in itertools.count():
        if error := store(number):
            expect(error == refusal and number > 0, f"call {number} got the error {error}")
            return number
    return None


def together(connections, requests):
    for connection, request in zip(connections, requests, strict=False):
        connection.socket.sendall(frame(*request))
    return [connection.response() for connection in connections[:len(requests)]]


def burst(cluster, request, clients=60):
    """All ask before any reads. Returns the size of the smallest response."""
    connections = [Connection(cluster[1].bootstrap) for _ in range(clients)]
    for connection in connections:
        connection.socket.sendall(frame(*request))
    with ThreadPoolExecutor(clients) as pool:
        sizes = list(pool.map(lambda connection: len(connection.response()), connections))
    for connection in connections:
        connection.close()
    return min(sizes)


def test_patterns_are_limited_and_matched_off_the_loop(folder):
    with contained(folder, {**SETTINGS, "moldau.cores": 1}) as cluster:
        member, other = connect(cluster), connect(cluster)
        for pattern in (r"\pL" * 10_000, "a{0,1000}" * 3_000):
            for request in (list_transactions(pattern), first_heartbeat("g", regex=pattern)):
                error = code(member.call(*request), 5)
                expect(error == INVALID_REGULAR_EXPRESSION, f"{pattern[:9]} got the error {error}")

        create_topics(member, [f"{number * 7919}.orders.events.of.the.eastern.region"
                               for number in range(100)] + ["orders-west"])
        cluster.wait("the topics are known", lambda: cluster.partitions("orders-west"))
        member.call(*first_heartbeat("named", regex="orders-(?<region>.+)"))
        described = cluster.run("group", "describe", "named").stdout
        expect("orders-west" in described, f"the member has no topic: {described}")

        slow = member.call(*first_heartbeat("slow", regex="(.?){1000}" * 5))
        expect(code(slow, 5) == 0, "the expensive expression was refused")

        # This match would take minutes. It delays neither another member nor the node's stop.
        create_topics(member, [str(number * 7919).ljust(249, "x") for number in range(3_000)])
        cluster.wait("the topics are known", lambda: cluster.partitions("0".ljust(249, "x")))
        member.socket.sendall(frame(*first_heartbeat("slower", regex="(.?){1000}" * 5)))
        expect(code(other.call(*first_heartbeat("quick", regex="none")), 5) == 0, "it was refused")
        # The loop serves the other client between any two steps of the match.
        expect(all(other.call(18, 0, b"") for _ in range(50)), "a request was not served")
        expect(not select.select([member.socket], [], [], 0)[0], "the long match has ended")
        cluster[1].stop()


def test_acls_end_at_a_limit_of_bytes_and_load_beyond_it(folder):
    with contained(folder, SETTINGS) as cluster:
        admin = Connection(cluster[1].bootstrap)
        cluster.run("user", "set", "alice", "--scram", 512, text="old\n")
        count = fill(lambda number: create_acls(admin, [str(number).ljust(30_000, "x")]),
                     POLICY_VIOLATION)
        expect(used(cluster, "moldau.metadata.bytes") > 0.99, "the metric shows room")
        repeated = admin.call(31, 1, array([ALL_ACLS] * 250))
        expect(code(repeated, 8) == INVALID_REQUEST, "each ACL was listed 250 times")

        cluster[1].stop()
        cluster[1].settings["moldau.metadata.bytes"] = 1 << 20
        cluster.start()
        admin = Connection(cluster[1].bootstrap)
        expect(len(admin.call(29, 1, ALL_ACLS)) // 30_000 == count, "ACLs were lost")
        refused = cluster.run("topic", "create", "t", status=None)
        expect("moldau.metadata.bytes" in refused.stderr, f"no remedy in: {refused.stderr}")
        changed = cluster.run("user", "set", "alice", text="new\n", status=1).stdout
        expect("SCRAM-SHA-512" in changed, f"the old password stays: {changed}")
        expect(code(admin.call(31, 1, array([ALL_ACLS])), 8) == 0, "deleting was refused")
        cluster.create_topic("t")


def test_a_full_cluster_adds_replicas_under_a_throttle(folder):
    settings = SETTINGS | {"moldau.metadata.bytes": 1 << 20, "min.insync.replicas": 2}
    with Cluster(folder, 3, settings) as cluster:
        # The throttled replicas of the second are too many to list for free.
        for topic, partitions in (("narrow", 1), ("wide", 20)):
            cluster.run("topic", "create", topic, "-p", partitions, "--replication-factor", 1)
        admin = Connection(cluster[1].bootstrap)
        fill(lambda number: create_acls(admin, [str(number).ljust(1_000, "x")]), POLICY_VIOLATION)
        names = itertools.count()
        cluster.wait("no setting fits", lambda: cluster.run(
            "config", "set", "group", next(names), "consumer.heartbeat.interval.ms=6000",
            status=None).stderr.count("moldau.metadata.bytes"))
        cluster.run("cluster", "replicate", "--execute", "--throttle", "10MB")
        cluster.wait("all have three replicas", lambda: all(
            len(each["isr"]) == 3 for each in cluster.partitions("wide")))
        long_list = "leader.replication.throttled.replicas=" + ",".join(f"{n}:1" for n in range(20))
        other = ("broker", "all", "log.retention.ms=9000000", "log.retention.bytes=9000000")
        for change in (("topic", "wide", long_list), other):
            said = cluster.run("config", "set", *change, status=1).stderr
            expect("moldau.metadata.bytes" in said, said)


def fill_assignments(cluster, connection):
    """Groups wait for a topic, which then comes with 1,000 partitions."""
    members = [Connection(cluster[1].bootstrap) for _ in range(100)]
    beats = []
    for first in range(0, 3_000, len(members)):
        groups = [f"waiting-{first + number}" for number in range(len(members))]
        joined = together(members, [first_heartbeat(group, ["late"]) for group in groups])
        beats += [(68, 1, b"\0" + compact(group) + compact("m") + response[10:14]
                   + struct.pack(">hi", 0, -1) + bytes(5))
                  for group, response in zip(groups, joined, strict=True) if not code(response, 5)]
    expect(len(beats) == 3_000, f"only {len(beats)} members are in")
    create_topics(connection, ["late"], 1_000)

    def assigned():
        for first in range(0, len(beats), len(members)):
            together(members, beats[first:first + len(members)])
        return cluster[1].metric('moldau_limit_refusals_total{limit="moldau.groups.bytes"}')

    cluster.wait("assignments fill the groups' memory", assigned)


def fill_members(cluster, _):
    """Members of the classic protocol join with little, and again with much."""
    members = [Connection(cluster[1].bootstrap) for _ in range(100)]

    def join(group, member, metadata):
        return 11, 2, (string(group) + struct.pack(">ii", HOUR_MS, HOUR_MS) + member
                       + string("consumer") + array([string("range") + sized(metadata)]))

    def member_id(response):
        at = 10 + len(string("range"))
        return response[at:at + 2 + code(response, at)]  # it is the leader

    joined = []
    for first in range(0, 6_000, len(members)):
        groups = [f"classic-{first + number}" for number in range(len(members))]
        responses = together(members, [join(group, string(""), b"") for group in groups])
        joined += zip(groups, map(member_id, responses), strict=True)
    errors = set()
    for first in range(0, len(joined), len(members)):
        requests = [join(*each, bytes(60_000)) for each in joined[first:first + len(members)]]
        errors |= {code(response, 4) for response in together(members, requests)}
    expect(errors == {0, NOT_AVAILABLE}, f"joining again got the errors {errors}")


def fill_offsets(_, connection):
    create_topics(connection, ["read"], 1_000)
    offsets = array(struct.pack(">iq", number, 1) + string("") for number in range(1_000))

    def commit(number):
        head = string(f"reader-{number}") + struct.pack(">i", -1) + string("")
        body = head + struct.pack(">q", -1) + array([string("read") + offsets])
        while (error := code(connection.call(8, 2, body), 18)) == 3:
            pass  # The broker has yet to learn of the topic.
        return error

    fill(commit, NOT_AVAILABLE)


def fill_topics(_, connection):
    fill(lambda batch: create_topics(
        connection, [f"team.orders.events.{batch}.{number}" for number in range(10_000)]),
        POLICY_VIOLATION)


def fill_acls(_, connection):
    fill(lambda batch: create_acls(
        connection, [f"team.orders.events.{batch}.{number}" for number in range(5_000)]),
        POLICY_VIOLATION)


def fill_settings(_, connection):
    setting = array([string("metrics") + b"\0" + string("m" * 30_000)])
    fill(lambda number: code(connection.call(
        44, 0, array([b"\x10" + string(f"s{number}") + setting]) + b"\0"), 8), POLICY_VIOLATION)


def begin_transaction(connection, number):
    """On the topic `written`. Returns the error code."""
    name = string(f"writer-{number}".ljust(500, "x"))
    started = connection.call(22, 1, name + struct.pack(">i", 900_000))
    partitions = array([string("written") + array([bytes(4)])])
    return code(started, 4) or code(connection.call(24, 1, name + started[6:16] + partitions), -2)


def fill_transactions(connection):
    fill(lambda number: begin_transaction(connection, number), NOT_AVAILABLE)


def write(connection, topic, partitions, producer):
    """One record to each partition. Returns the highest error code."""
    covered = struct.pack(">hiqqqhii", 0, 0, -1, -1, producer, 0, 0, 1) + b"\x0c\0\0\0\1\0\0"
    batch = struct.pack(">qiibI", 0, len(covered) + 9, -1, 2, crc32c(covered)) + covered
    data = array(struct.pack(">i", number) + sized(batch) for number in range(partitions))
    response = connection.call(0, 3, struct.pack(">hhi", -1, -1, 60_000)
                               + array([string(topic) + data]))
    return max(code(response, 12 + len(string(topic)) + 22 * number)
               for number in range(partitions))


def write_to(cluster, topic, partitions, batch):
    """The same batch to each partition."""
    def took(partition):
        data = array([struct.pack(">i", partition) + sized(batch)])
        response = connection.call(0, 3, struct.pack(">hhi", -1, -1, 60_000)
                                   + array([string(topic) + data]))
        return not code(response, 12 + len(string(topic)))

    with closing(Connection(cluster[1].bootstrap)) as connection:
        for partition in partitions:
            cluster.wait(f"{topic} takes records", lambda partition=partition: took(partition))


def fill_producers(cluster, connection):
    cluster.wait("the topic takes records", lambda: not write(connection, "written", 200, 0))
    fill(lambda number: write(connection, "written", 200, number + 1), NOT_ENOUGH_REPLICAS)


GROUPS = [f"{kind}-{number}" for kind in ("classic", "waiting") for number in range(3_000)]
LISTINGS = {
    "Metadata": (3, 1, struct.pack(">i", -1)),
    "DescribeAcls": (29, 1, ALL_ACLS),
    "DescribeLogDirs": (35, 1, struct.pack(">i", -1)),
    "ListGroups": (16, 0, b""),
    "DescribeGroups": (15, 0, array(map(string, GROUPS))),
    "ConsumerGroupDescribe": (69, 0, b"\0" + uvarint(len(GROUPS) + 1)
                              + b"".join(map(compact, GROUPS)) + b"\0\0"),
    "OffsetFetch": (9, 8, b"\0" + uvarint(201)
                    + b"".join(compact(f"reader-{n}") + b"\0\0" for n in range(200)) + b"\0\0"),
    "ListTransactions": list_transactions("writer.*"),
}


def list_everything(cluster):
    """Returns the sizes of the responses."""
    resources = [b"\x10" + string("s0")] * 5_000 + [b"\4" + string("1")] * 5_000
    sizes = {name: burst(cluster, request) for name, request in LISTINGS.items()}
    described = array(resource + struct.pack(">i", -1) for resource in resources) + b"\1"
    sizes["DescribeConfigs"] = burst(cluster, (32, 1, described), clients=8)
    return sizes


def outlive_all_limits(folder, fill_groups, fill_metadata):
    with contained(folder, SETTINGS) as cluster:
        connection = connect(cluster)
        create_topics(connection, ["written"], 200)
        fill_groups(cluster, connection)
        fill_metadata(cluster, connection)
        fill_transactions(connection)
        fill_producers(cluster, connection)
        for key in ("moldau.metadata.bytes", "moldau.groups.bytes", "moldau.transactions.bytes"):
            expect(0.7 < used(cluster, key) < 1.02, f"{key} is at {used(cluster, key):.0%}")
        print(f"      {list_everything(cluster)}", flush=True)
        cluster[1].stop()
        cluster.start()
        connect(cluster)


@thorough
def test_topics_assignments_transactions_and_producers_at_their_limits(folder):
    outlive_all_limits(folder, fill_assignments, fill_topics)


@thorough
def test_acls_members_transactions_and_producers_at_their_limits(folder):
    outlive_all_limits(folder, fill_members, fill_acls)


def test_settings_offsets_transactions_and_producers_at_their_limits(folder):
    outlive_all_limits(folder, fill_offsets, fill_settings)


@thorough
def test_as_many_partitions_as_fit_are_written(folder):
    with contained(folder, SETTINGS) as cluster:
        connection = Connection(cluster[1].bootstrap)
        count = fill(lambda number: create_topics(connection, [f"wide-{number}"], 500),
                     POLICY_VIOLATION)
        for number in range(count):
            cluster.wait("the topic takes records",
                         lambda number=number: not write(connection, f"wide-{number}", 500, 1))
        burst(cluster, (3, 1, struct.pack(">i", -1)))


def test_no_user_takes_all_tokens_and_all_can_be_listed(folder):
    users = [f"user{number}" for number in range(6)]
    address = f"127.0.0.1:{free_ports(1)[0]}"
    logins = "".join(f' user_{user}="secret"' for user in users)
    settings = {
        **SETTINGS, "delegation.token.secret.key": "key", "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.users.plain.sasl.jaas.config":
            f"org.apache.kafka.common.security.plain.PlainLoginModule required{logins};",
    }

    def add_listener(cluster):
        cluster[1].settings["listeners"] += f",USERS://{address}"
        cluster[1].settings["listener.security.protocol.map"] += ",USERS:SASL_PLAINTEXT"

    def login(user):
        connection = Connection(address)
        connection.call(17, 1, string("PLAIN"))
        expect(not code(connection.call(36, 1, sized(f"\0{user}\0secret".encode())), 0), user)
        return connection

    renewers = [*users, *(f"{number}".ljust(40, "r") for number in range(74))]
    body = array(string("User") + string(name) for name in renewers) + struct.pack(">q", -1)
    with contained(folder, settings, prepare=add_listener) as cluster:
        for user in users[:4]:
            connection = login(user)
            fill(lambda _, connection=connection: code(connection.call(38, 1, body), 0),
                 POLICY_VIOLATION)
        expect(0.2 < used(cluster, "moldau.metadata.bytes") * 15 / 16 < 0.26,
               "tokens have no quarter")
        readers = [login(users[-1]) for _ in range(100)]
        for reader in readers:
            reader.socket.sendall(frame(41, 1, struct.pack(">i", -1)))
        with ThreadPoolExecutor(len(readers)) as pool:
            sizes = list(pool.map(lambda reader: len(reader.response()), readers))
        expect(min(sizes) > 1_000_000, f"a response has only {min(sizes)} bytes")
