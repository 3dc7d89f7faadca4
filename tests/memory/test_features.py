"""The limits of key indexes, links, merged tables and the audit trail, driven to their ends."""

import contextlib

from tests.lib.batches import Record, batch
from tests.lib.client import Client
from tests.lib.harness import expect, guards, thorough
from tests.lib.messages import request
from tests.lib.regions import Region
from tests.memory import loads, test_stored
from tests.memory.container import LIMIT, Watch, contained
from tests.memory.test_stored import SETTINGS, write_to

QUICK_DISK = {"moldau.log.sync": "os", "moldau.journal.bytes": 16 << 20}


def table(keys, value):
    return batch(*(Record(value, b"%d" % key) for key in range(keys)))


def fill_key_indexes(cluster, partitions):
    """All indexes are built at once, from batches that each overfill a table."""
    cluster.create_topic("indexed", partitions, "--replication-factor", 1)
    for value in (b"a", b"b", b"c"):
        write_to(cluster, "indexed", range(partitions), table(15_000, value))
    cluster.run("config", "set", "topic", "indexed", "moldau.lookup=true")
    expect_newest_keys(cluster)


def expect_newest_keys(cluster):
    for key in (0, 7_777, 14_999):
        found = cluster.wait("the key is found", lambda key=key: cluster.run("get", "indexed", key))
        expect(set(found.stdout.split()) == {"c"}, f"key {key} has {found.stdout[:100]}")
    cluster.run("get", "indexed", 15_000, status=1)


@thorough
def test_key_tables_and_filters_at_their_limits(folder):
    with contained(folder, QUICK_DISK) as cluster:
        fill_key_indexes(cluster, 400)
        cluster[1].stop()
        cluster.start()
        expect_newest_keys(cluster)


@contextlib.contextmanager
def linked(folder, settings=None):
    """A source without a limit, and a receiver in a container."""
    settings = {**QUICK_DISK, **LIMIT, "moldau.cores": 2, **(settings or {})}
    with (Region(folder, "us", settings=QUICK_DISK) as source,
          Region(folder, "eu", settings=settings) as receiver,
          Watch("the receiver", receiver[1])):
        yield source, receiver


@thorough
def test_as_many_links_as_may_be_copy_at_once_while_stored_state_is_full(folder):
    topics = [f"t{number}" for number in range(100)]
    large = batch(Record(bytes(900_000), b"k"))
    with linked(folder, SETTINGS) as (source, receiver):
        for topic in topics:
            source.create_topic(topic, 4)
            receiver.run("link", "create", topic, "--source", source.bootstrap, "--topics", topic)
        for topic in topics:
            receiver.wait_for_no_lag(topic, topic)
        connection = test_stored.connect(receiver)
        connection.create_topics(["written"], partitions=200)
        test_stored.fill_offsets(receiver, connection)
        test_stored.fill_transactions(connection)
        test_stored.fill_producers(receiver, connection)
        test_stored.fill_acls(receiver, connection)
        receiver[1].stop()
        for topic in topics * 2:
            write_to(source, topic, range(4), large)
        receiver.start()
        for topic in topics:
            receiver.wait(f"{topic} is copied", lambda topic=topic: all(
                len(receiver.batches(topic, partition)) == 2 for partition in range(4)))


@guards("links")
def test_merged_tables_at_their_limit(folder):
    """Each partition has to know the time of all its keys to judge the one that is imported."""
    partitions = 500
    with linked(folder) as (source, receiver):
        for region in (source, receiver):
            region.create_topic("scores", partitions, "--config", "cleanup.policy=compact")
        receiver.link_from(source, "scores", mode="merge")
        receiver.wait_for_no_lag("us", "scores")
        receiver.run("link", "pause", "us")
        write_to(source, "scores", range(partitions), table(2, b"older"))
        write_to(receiver, "scores", range(partitions), table(9_000, b"ours"))
        write_to(source, "scores", range(partitions), table(1, b"newer"))
        receiver.run("link", "resume", "us")
        receiver.wait_for_no_lag("us", "scores")
        for partition in (0, partitions - 1):
            newest = {each["key"]: each["value"]
                      for each in receiver.records("scores", "--partition", partition)}
            expect([newest["0"], newest["1"]] == ["newer", "ours"], "a wrong version has won")


@thorough
def test_audit_entries_wait_at_their_limit(folder):
    """The trail's topic has no leader, and each DescribeGroups is denied a thousand long names."""
    settings = {**SETTINGS, "moldau.audit.enable": "true", "moldau.audit.rate": 1_000_000,
                "super.users": "", "allow.everyone.if.no.acl.found": "true",
                "offsets.topic.replication.factor": 1}
    names = [str(number).ljust(2_000, "g") for number in range(1_000)]
    describe = request("DescribeGroups", 0, groups=names)
    with contained(folder, settings, ["controller", "broker", "broker"]) as cluster:
        expect(not Client(cluster[2].bootstrap).create_acls(
            ["*"], "User:ANONYMOUS", resource_type=3, operation=2, permission_type=2), "no ACL")
        leader = cluster.wait("the trail has a leader", lambda: cluster.leader("__moldau_audit"))
        leader.stop()
        other = cluster[3] if leader is cluster[2] else cluster[2]
        for _ in range(20):
            loads.call_at_once(loads.Door(other.bootstrap), 8, describe)
        waiting = other.metric("moldau_audit_waiting")
        dropped = other.metric('moldau_audit_dropped_total{kind="denial"}')
        expect(waiting > 500 and dropped > 100_000, f"{waiting} wait, and {dropped} were dropped")
