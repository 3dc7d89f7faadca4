"""Consumers whose position comes from the other cluster."""

import contextlib
import struct
import subprocess

from tests.lib import balancers
from tests.lib.harness import MOLDAU, expect, guards
from tests.lib.messages import Connection, ask
from tests.lib.regions import Region, numbered
from tests.links.test_continuity import back_up, restore, stops

OUT_OF_RANGE, NOT_AVAILABLE = 1, 78
OPEN_END = 2**63 - 1


def epoch_of(region, partition=0):
    (topic,) = ask(region[1], "Metadata", 9, topics=[{"name": "orders"}])["topics"]
    return next(each["leader_epoch"] for each in topic["partitions"]
                if each["partition_index"] == partition)


def validate(region, epoch, partition=0):
    return ask(region[1], "OffsetForLeaderEpoch", 4, replica_id=-1, topic="orders",
               partition=partition, current_leader_epoch=epoch_of(region, partition),
               leader_epoch=epoch)["topics"][0]["partitions"][0]


def expect_end(region, epoch, end, partition=0):
    def probe():
        told = validate(region, epoch, partition)
        return told["error_code"] == 0 and told

    told = region.wait("the leader responds", probe)
    expect(told["end_offset"] == end, f"{region.name} says of epoch {epoch}: {told}, not {end}")


def fetch_error(region, offset):
    return ask(region[1], "Fetch", 12, replica_id=-1, topic="orders", partition=0, max_wait_ms=0,
               session_id=0, session_epoch=-1, forgotten_topics_data=[], fetch_offset=offset,
               current_leader_epoch=epoch_of(region), last_fetched_epoch=-1,
               )["responses"][0]["partitions"][0]["error_code"]


def write(writer, prefix, count, mirror=None):
    writer.write("orders", numbered(prefix, 0, count))
    if mirror:
        mirror.wait("the records are copied", lambda: (
            f"{prefix}{count - 1}:{prefix}{count - 1}" in mirror.values("orders")))


def elect(region):
    region[1].stop()
    region.start()


@guards("link-consumers")
def test_a_position_holds_across_switchovers(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("orders", 1)
        us.link_from(eu, "orders")
        eu.link_from(us, "orders")
        write(eu, "a", 10, us)
        elect(eu)
        write(eu, "b", 10, us)
        first = epoch_of(eu)
        us.wait("the mirror has its source's epoch", lambda: epoch_of(us) >= first)
        elect(us)
        write(eu, "c", 10, us)
        # The address is turned too early, and back.
        expect_end(us, first, OPEN_END)
        expect_end(eu, epoch_of(us), 30)
        us.wait("an offset that the source lacks too is refused",
                lambda: fetch_error(us, 1000) == OUT_OF_RANGE)

        us.run("link", "switchover", "eu")
        second = epoch_of(us)
        write(us, "d", 10, eu)
        for region in (us, eu):
            expect_end(region, first, 30)
        end = us.records("orders")[-1]["offset"] + 1
        us.run("topic", "alter", "orders", "--partitions", 2)
        eu.wait("the mirror grows", lambda: len(eu.partitions("orders")) == 2)
        expect(epoch_of(us, 1) == second, "a new partition has an epoch of the first term")
        expect_end(us, first, 0, partition=1)

        eu.wait_for_no_lag("us", "orders")
        eu.run("link", "switchover", "us")
        expect(first + 1000 < second < epoch_of(eu) - 1000, "the terms share epochs")
        expect_end(eu, first, 30)
        expect_end(eu, second, end)


@guards("link-consumers", short=True)
def test_a_running_consumer_misses_nothing_of_the_new_writer(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("orders", 1)
        us.link_from(eu, "orders")
        write(eu, "old", 10, us)
        us.run("link", "pause", "eu")
        write(eu, "lost", 5)
        first, output = epoch_of(eu), folder / "consumed"
        # It turns to the mirror as soon as the source is gone.
        command = [MOLDAU, "consume", "orders", "--from", "beginning",
                   "-b", f"{eu.bootstrap},{us.bootstrap}"]
        with output.open("w") as out, subprocess.Popen(command, stdout=out) as consumer:
            try:
                eu.wait("the tail is read", lambda: "lost4" in output.read_text())
                eu[1].kill()
                expect(fetch_error(us, 15) == NOT_AVAILABLE, "the mirror refuses the position")
                expect(validate(us, first + 1_000_000)["error_code"] == NOT_AVAILABLE,
                       "the mirror judges a term that it does not know")
                us.run("link", "failover", "eu")
                write(us, "new", 20)
                us.wait("the new term is read", lambda: "new19" in output.read_text())
            finally:
                consumer.kill()
        read = output.read_text().split()
        expect(read == numbered("old", 0, 10) + numbered("lost", 0, 5) + numbered("new", 0, 20),
               read)
        elect(us)
        expect_end(us, first, 10)


@guards("link-consumers")
def test_a_consumer_of_a_mirror_learns_of_a_rejoin(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us:
        eu.create_topic("orders", 1)
        us.link_from(eu, "orders")
        write(eu, "old", 10, us)
        back_up(eu)
        write(eu, "lost", 5, us)
        us.wait("the mirror has its source's epoch", lambda: epoch_of(us) >= epoch_of(eu))
        epoch = epoch_of(us)
        restore(eu)
        stops(us, "eu", "orders")
        us.run("link", "rejoin", "eu")
        write(eu, "new", 20, us)
        expect_end(us, epoch, 10)


@guards("link-consumers")
def test_a_consumer_of_a_rival_goes_back_to_the_promotion(folder):
    with Region(folder, "eu") as eu, Region(folder, "us") as us, Region(folder, "uk") as uk:
        eu.create_topic("orders", 1)
        write(eu, "old", 10)
        for region in (us, uk):
            region.link_from(eu, "orders")
            region.wait_for_no_lag("eu", "orders")
        eu[1].kill()
        for region in (us, uk):
            region.run("link", "failover", "eu")
            write(region, region.name, 5)
        expect_end(us, epoch_of(uk), 10)
        expect_end(uk, epoch_of(us), 10)

        # What the loser serves once it has failed back is no rival's.
        lost = epoch_of(us)
        expect(lost > epoch_of(uk), "these ids no longer give the loser the higher epochs")
        us.link_from(uk, "orders")
        write(uk, "new", 5, us)
        end = uk.records("orders")[-1]["offset"] + 1
        uk.wait("the mirror's epoch holds", lambda: validate(uk, epoch_of(us))["end_offset"] == end)
        for region in (us, uk):
            expect_end(region, lost, 10)


def test_a_static_member_of_an_idle_group_returns_with_its_topic(folder):
    unknown_member, fenced = 25, 82
    settings = {"group.initial.rebalance.delay.ms": 0}
    with Region(folder, "eu", settings=settings) as eu, Region(folder, "us") as us:
        eu.create_topic("orders", 1)
        us.link_from(eu, "orders")
        eu.link_from(us, "orders")
        static = {"group_id": "idle", "group_instance_id": "one"}

        def join():
            ask(eu[1], "FindCoordinator", 3, key="idle", key_type=0)
            told = ask(eu[1], "JoinGroup", 5, **static, member_id="", protocol_type="consumer",
                       session_timeout_ms=600_000, rebalance_timeout_ms=600_000, name="range",
                       metadata=struct.pack(">hih6si", 0, 1, 6, b"orders", -1))
            return told["error_code"] == 0 and told["member_id"]

        def heartbeat(member):
            return ask(eu[1], "Heartbeat", 3, **static, member_id=member,
                       generation_id=1)["error_code"]

        first = eu.wait("the member joins", join)
        ask(eu[1], "SyncGroup", 3, **static, member_id=first, generation_id=1, assignments=[])
        for mirror, source in ((us, "eu"), (eu, "us")):
            mirror.wait_for_no_lag(source, "orders")
            mirror.run("link", "switchover", source)
        expect(heartbeat("one-of-us") == unknown_member, "the member cannot return")
        eu.wait("the member joins again", join)
        expect(heartbeat(first) == fenced, "a stale instance is not fenced")


def test_topic_ids_are_hidden_only_from_the_named_software(folder):
    hides = {"moldau.hide.topic.ids.from": "other, kgo"}
    metadata, consumer_heartbeat = 3, 68

    def offered(port, software):
        with contextlib.closing(Connection(port)) as connection:
            told = connection.ask("ApiVersions", 3, client_software_name=software,
                                  client_software_version="1")
        last = {row["api_key"]: row["max_version"] for row in told["api_keys"]}
        return last[metadata] > 9, consumer_heartbeat in last

    eu = Region(folder, "eu")
    front = balancers.add_listener(eu, "FRONT", settings=hides)[1]
    edges = balancers.add_listener(eu, "EDGES",
                                   settings={"moldau.edge.principals": "User:ANONYMOUS"})[1]
    with eu, balancers.Edge(folder, [edges], hides).start() as edge:
        for port in (front, edge.port):
            expect(not any(offered(port, "kgo")), "franz-go learns topic ids")
            expect(all(offered(port, "apache-kafka-java")), "Java lacks topic ids")
        expect(all(offered(edges, "kgo")), "another listener hides them")


def test_a_member_that_leaves_a_group_of_another_cluster_gets_no_fatal_error(folder):
    unknown_member = 25
    with Region(folder, "us") as us:
        us.create_topic("orders", 1)
        us.run("group", "reset", "copied", "--topic", "orders", "--to", 0, "--execute")
        for kind, group in (("Streams", "copied"), ("Consumer", "copied"), ("Share", "absent")):
            us.wait(f"{kind}: UNKNOWN_MEMBER_ID", lambda kind=kind, group=group: ask(
                us[1], f"{kind}GroupHeartbeat", 1, group_id=group, member_id="m", member_epoch=-1,
            )["error_code"] == unknown_member)
