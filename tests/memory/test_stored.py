"""What clients can store, the responses that list it, and their regular expressions."""

import itertools
import select
from concurrent.futures import ThreadPoolExecutor

from tests.lib.batches import batch
from tests.lib.client import Client
from tests.lib.harness import Cluster, expect, thorough
from tests.lib.messages import decode, error_of, errors_in, request
from tests.lib.ports import free_ports
from tests.memory.container import contained

NOT_AVAILABLE, INVALID_REQUEST, POLICY_VIOLATION = 15, 42, 44
NOT_ENOUGH_REPLICAS, INVALID_REGULAR_EXPRESSION = 19, 128
HOUR_MS = 3_600_000
BROKER, CLIENT_METRICS = 4, 16
HEARTBEAT = "ConsumerGroupHeartbeat", 1
ALL_ACLS = {"resource_type_filter": 1, "pattern_type_filter": 1, "operation": 1,
            "permission_type": 1}
SETTINGS = {
    "moldau.log.sync": "os", "moldau.audit.enable": "false", "super.users": "User:ANONYMOUS",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
    "transaction.state.log.num.partitions": 2, "group.max.session.timeout.ms": HOUR_MS,
    "group.consumer.max.session.timeout.ms": HOUR_MS, "group.consumer.session.timeout.ms": HOUR_MS,
}


def used(cluster, key):
    """The part of a setting that is taken, where nobody logs in."""
    first_refused = 7 / 8 if key in {"moldau.metadata.bytes", "moldau.groups.bytes"} else 1
    return (first_refused * cluster[1].metric(f'moldau_limit_used{{limit="{key}"}}')
            / cluster[1].metric(f'moldau_limit_max{{limit="{key}"}}'))


def connect(cluster):
    """Once both coordinators have loaded."""
    connection = Client(cluster[1].bootstrap)
    for kind in (False, True):
        cluster.wait("a coordinator is known",
                     lambda kind=kind: not connection.find_coordinator("a", kind))
    cluster.wait("the coordinators have loaded",
                 lambda: not connection.error("ListTransactions", 2)
                 and not connection.error("ListGroups", 0))
    return connection


def clients(cluster, count):
    return [Client(cluster[1].bootstrap) for _ in range(count)]


def first_heartbeat(group, topics=(), regex=None):
    return {"group_id": group, "member_id": "m", "rebalance_timeout_ms": HOUR_MS,
            "subscribed_topic_names": topics, "subscribed_topic_regex": regex,
            "topic_partitions": []}


def classic_join(group, member="", metadata=b"", timeout_ms=HOUR_MS):
    return {"group_id": group, "session_timeout_ms": timeout_ms, "rebalance_timeout_ms": timeout_ms,
            "member_id": member, "protocol_type": "consumer", "name": "range", "metadata": metadata}


def create_acls(connection, names):
    return connection.create_acls(names, "User:application")


def fill(store, refusal):
    """Calls store(0), store(1) ... until it returns that error code. Returns how many passed."""
    for number in itertools.count():
        if error := store(number):
            expect(error == refusal and number > 0, f"call {number} got the error {error}")
            return number
    return None


def together(connections, api, version, requests):
    """`requests` has the fields of each."""
    for connection, fields in zip(connections, requests, strict=False):
        connection.send(api, version, **fields)
    return [decode(api, version, each.receive()) for each in connections[:len(requests)]]


def burst(connections, data):
    """All ask before any reads. Returns the size of the smallest response."""
    for connection in connections:
        connection.write(data)
    with ThreadPoolExecutor(len(connections)) as pool:
        sizes = list(pool.map(lambda connection: len(connection.receive()), connections))
    for connection in connections:
        connection.close()
    return min(sizes)


def test_patterns_are_limited_and_matched_off_the_loop(folder):
    with contained(folder, {**SETTINGS, "moldau.cores": 1}) as cluster:
        member, other = connect(cluster), connect(cluster)
        for pattern in (r"\pL" * 10_000, "a{0,1000}" * 3_000):
            for error in (member.error("ListTransactions", 2, transactional_id_pattern=pattern),
                          member.error(*HEARTBEAT, **first_heartbeat("g", regex=pattern))):
                expect(error == INVALID_REGULAR_EXPRESSION, f"{pattern[:9]} got the error {error}")

        member.create_topics([f"{number * 7919}.orders.events.of.the.eastern.region"
                              for number in range(100)] + ["orders-west"])
        cluster.wait("the topics are known", lambda: cluster.partitions("orders-west"))
        member.call(*HEARTBEAT, **first_heartbeat("named", regex="orders-(?<region>.+)"))
        described = cluster.run("group", "describe", "named").stdout
        expect("orders-west" in described, f"the member has no topic: {described}")

        slow = member.error(*HEARTBEAT, **first_heartbeat("slow", regex="(.?){1000}" * 5))
        expect(slow == 0, "the expensive expression was refused")

        # This match would take minutes. It delays neither another member nor the node's stop.
        member.create_topics([str(number * 7919).ljust(249, "x") for number in range(3_000)])
        cluster.wait("the topics are known", lambda: cluster.partitions("0".ljust(249, "x")))
        member.send(*HEARTBEAT, **first_heartbeat("slower", regex="(.?){1000}" * 5))
        expect(not other.error(*HEARTBEAT, **first_heartbeat("quick", regex="none")), "refused")
        # The loop serves the other client between any two steps of the match.
        expect(all(other.call("ApiVersions", 0) for _ in range(50)), "a request was not served")
        expect(not select.select([member.socket], [], [], 0)[0], "the long match has ended")
        cluster[1].stop()


def test_acls_end_at_a_limit_of_bytes_and_load_beyond_it(folder):
    with contained(folder, SETTINGS) as cluster:
        admin = Client(cluster[1].bootstrap)
        cluster.run("user", "set", "alice", "--scram", 512, text="old\n")
        count = fill(lambda number: create_acls(admin, [str(number).ljust(30_000, "x")]),
                     POLICY_VIOLATION)
        expect(used(cluster, "moldau.metadata.bytes") > 0.99, "the metric shows room")
        repeated = admin.call("DeleteAcls", 1, filters=[ALL_ACLS] * 250)
        expect(errors_in(repeated)[0] == INVALID_REQUEST, "each ACL was listed 250 times")

        cluster[1].stop()
        cluster[1].settings["moldau.metadata.bytes"] = 1 << 20
        cluster.start()
        admin = Client(cluster[1].bootstrap)
        described = admin.call("DescribeAcls", 1, **ALL_ACLS)["resources"]
        expect(len(described) == count, "ACLs were lost")
        refused = cluster.run("topic", "create", "t", status=None)
        expect("moldau.metadata.bytes" in refused.stderr, f"no remedy in: {refused.stderr}")
        changed = cluster.run("user", "set", "alice", text="new\n", status=1).stdout
        expect("SCRAM-SHA-512" in changed, f"the old password stays: {changed}")
        expect(not admin.error("DeleteAcls", 1, **ALL_ACLS), "deleting was refused")
        cluster.create_topic("t")


def test_a_full_cluster_adds_replicas_under_a_throttle(folder):
    settings = SETTINGS | {"moldau.metadata.bytes": 1 << 20, "min.insync.replicas": 2}
    with Cluster(folder, 3, settings) as cluster:
        # The throttled replicas of the second are too many to list for free.
        for topic, partitions in (("narrow", 1), ("wide", 20)):
            cluster.run("topic", "create", topic, "-p", partitions, "--replication-factor", 1)
        admin = Client(cluster[1].bootstrap)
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
    members, beats = clients(cluster, 100), []
    for first in range(0, 3_000, len(members)):
        groups = [f"waiting-{first + number}" for number in range(len(members))]
        joined = together(members, *HEARTBEAT, [first_heartbeat(each, ["late"]) for each in groups])
        beats += [{"group_id": group, "member_id": "m", "member_epoch": response["member_epoch"]}
                  for group, response in zip(groups, joined, strict=True) if not error_of(response)]
    expect(len(beats) == 3_000, f"only {len(beats)} members are in")
    connection.create_topics(["late"], partitions=1_000)

    def assigned():
        for first in range(0, len(beats), len(members)):
            together(members, *HEARTBEAT, beats[first:first + len(members)])
        return cluster[1].metric('moldau_limit_refusals_total{limit="moldau.groups.bytes"}')

    cluster.wait("assignments fill the groups' memory", assigned)


def fill_members(cluster, _):
    """Members of the classic protocol join with little, and again with much."""
    members, joined, errors = clients(cluster, 100), [], set()
    for first in range(0, 6_000, len(members)):
        groups = [f"classic-{first + number}" for number in range(len(members))]
        responses = together(members, "JoinGroup", 2, [classic_join(group) for group in groups])
        joined += zip(groups, (each["member_id"] for each in responses), strict=True)
    for first in range(0, len(joined), len(members)):
        again = [classic_join(*each, bytes(60_000)) for each in joined[first:first + len(members)]]
        errors |= set(map(error_of, together(members, "JoinGroup", 2, again)))
    expect(errors == {0, NOT_AVAILABLE}, f"joining again got the errors {errors}")


def fill_offsets(_, connection):
    connection.create_topics(["read"], partitions=1_000)
    offsets = {"name": "read", "partitions": [{"partition_index": each} for each in range(1_000)],
               "member_id": "", "committed_offset": 1, "committed_metadata": ""}

    def commit(number):
        fields = offsets | {"group_id": f"reader-{number}"}
        while (error := errors_in(connection.call("OffsetCommit", 2, **fields))[0]) == 3:
            pass  # The broker has yet to learn of the topic.
        return error

    fill(commit, NOT_AVAILABLE)


def fill_topics(_, connection):
    fill(lambda part: connection.create_topics(
        [f"team.orders.events.{part}.{number}" for number in range(10_000)]), POLICY_VIOLATION)


def fill_acls(_, connection):
    fill(lambda part: create_acls(
        connection, [f"team.orders.events.{part}.{number}" for number in range(5_000)]),
        POLICY_VIOLATION)


def fill_settings(_, connection):
    fill(lambda number: connection.error(
        "IncrementalAlterConfigs", 0, resource_type=CLIENT_METRICS, resource_name=f"s{number}",
        name="metrics", value="m" * 30_000), POLICY_VIOLATION)


def begin_transaction(connection, number):
    return connection.begin_transaction(f"writer-{number}".ljust(500, "x"), "written")


def fill_transactions(connection):
    fill(lambda number: begin_transaction(connection, number), NOT_AVAILABLE)


def write(connection, topic, partitions, producer):
    """One record to each partition. Returns the highest error code."""
    return connection.produce(topic, batch(b"", producer=(producer, 0, 0), timestamp=-1),
                              range(partitions))


def write_to(cluster, topic, partitions, records):
    """The same batch to each partition."""
    with Client(cluster[1].bootstrap) as client:
        for partition in partitions:
            cluster.wait(f"{topic} takes records",
                         lambda at=partition: not client.produce(topic, records, [at]))


def fill_producers(cluster, connection):
    cluster.wait("the topic takes records", lambda: not write(connection, "written", 200, 0))
    fill(lambda number: write(connection, "written", 200, number + 1), NOT_ENOUGH_REPLICAS)


def listings():
    groups = [f"{kind}-{number}" for kind in ("classic", "waiting") for number in range(3_000)]
    readers = [{"group_id": f"reader-{number}", "topics": None} for number in range(200)]
    return {api: request(api, version, **fields) for api, version, fields in (
        ("Metadata", 1, {"topics": None}), ("DescribeAcls", 1, ALL_ACLS),
        ("DescribeLogDirs", 1, {"topics": None}), ("ListGroups", 0, {}),
        ("DescribeGroups", 0, {"groups": groups}), ("OffsetFetch", 8, {"groups": readers}),
        ("ConsumerGroupDescribe", 0, {"group_ids": groups, "include_authorized_operations": False}),
        ("ListTransactions", 2, {"transactional_id_pattern": "writer.*"}))}


def list_everything(cluster):
    """Returns the sizes of the responses."""
    sizes = {name: burst(clients(cluster, 60), data) for name, data in listings().items()}
    resources = ([{"resource_type": CLIENT_METRICS, "resource_name": "s0"}] * 5_000
                 + [{"resource_type": BROKER, "resource_name": "1"}] * 5_000)
    sizes["DescribeConfigs"] = burst(clients(cluster, 8), request(
        "DescribeConfigs", 1, resources=resources, configuration_keys=None, include_synonyms=True))
    return sizes


def outlive_all_limits(folder, fill_groups, fill_metadata):
    with contained(folder, SETTINGS) as cluster:
        connection = connect(cluster)
        connection.create_topics(["written"], partitions=200)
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
        connection = Client(cluster[1].bootstrap)
        count = fill(lambda number: connection.create_topics([f"wide-{number}"], partitions=500),
                     POLICY_VIOLATION)
        for number in range(count):
            cluster.wait("the topic takes records",
                         lambda number=number: not write(connection, f"wide-{number}", 500, 1))
        burst(clients(cluster, 60), request("Metadata", 1, topics=None))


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

    renewers = [*users, *(f"{number}".ljust(40, "r") for number in range(74))]
    token = {"renewers": [{"principal_type": "User", "principal_name": name} for name in renewers],
             "max_lifetime_ms": -1}
    with contained(folder, settings, prepare=add_listener) as cluster:
        for user in users[:4]:
            owner = Client(address, user, "secret")
            fill(lambda _, owner=owner: owner.error("CreateDelegationToken", 1, **token),
                 POLICY_VIOLATION)
        expect(0.2 < used(cluster, "moldau.metadata.bytes") * 15 / 16 < 0.26,
               "tokens have no quarter")
        size = burst([Client(address, users[-1], "secret") for _ in range(100)],
                     request("DescribeDelegationToken", 1, owners=None))
        expect(size > 1_000_000, f"a response has only {size} bytes")
