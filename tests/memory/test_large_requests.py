"""Honest requests that name all that 256 MiB can hold, and small ones that ask for much."""

import contextlib
import dataclasses
import struct

from tests.lib.batches import Record, batch
from tests.lib.harness import expect, thorough
from tests.lib.messages import decode, request
from tests.memory import loads
from tests.memory.container import contained
from tests.memory.full_requests import REAL, TEXT_MARK, VALID, numbered
from tests.memory.scales import ADMIN, MIB, PARTITIONS, on_scales
from tests.memory.test_batches import zstd_batch
from tests.memory.test_stored import classic_join

COORDINATOR_NOT_AVAILABLE = 15


def test_a_request_may_name_all_partitions_by_the_longest_names(folder):
    count = 6000
    with on_scales(folder, {"moldau.partitions.max": 10_000}) as scales:
        names = dataclasses.replace(scales.create_topic("t" * 249, count), group_id="g" * 100)
        each = [{"index": n, "partition": n, "partition_index": n} for n in range(count)]
        scales.must("Metadata", 12, names, topics=None)
        scales.must("Produce", 9, names, acks=1, records=VALID["records"], partition_data=each)
        scales.must("Fetch", 12, names, partitions=each, partition_max_bytes=1000,
                    forgotten_topics_data=[])
        scales.must("ListOffsets", 7, names, replica_id=-1, timestamp=-1, partitions=each)
        scales.must("OffsetFetch", 8, names, partition_indexes=range(count))
        scales.must("DescribeProducers", 0, names, partition_indexes=range(count))
        member = {"subscribed_topic_regex": "|".join([names.topic_name] * 10),
                  "rebalance_timeout_ms": 60_000}
        joined = scales.must("ConsumerGroupHeartbeat", 1, names, topic_partitions=[], **member)
        scales.must("ConsumerGroupHeartbeat", 1, names, member_epoch=joined["member_epoch"],
                    topic_partitions=[{"partitions": range(count)}], **member)

        refused = scales.bystander.ask("DescribeProducers", 0, names,
                                       partition_indexes=range(10 * count))
        expect(refused is None, "a request with ten times as many is served")
        scales.cluster.wait("the log says what to do", lambda: any(
            "DescribeProducers request of User:bystander" in line and "send it in parts" in line
            for line in scales.node.log.read_text().splitlines()))


def test_a_monitor_may_ask_many_groups_for_the_same_partitions(folder):
    groups = [{"group_id": f"payments-service-{number}"} for number in range(1000)]
    with on_scales(folder) as scales:
        scales.must("OffsetFetch", 8, scales.names, groups=groups, partition_indexes=range(100))


def test_searches_by_time_in_many_large_batches(folder):
    large = batch(Record(bytes(900_000), b"k"))
    asked = request("ListOffsets", 1, replica_id=-1, name=REAL, timestamp=1,
                    partitions=[{"partition_index": each} for each in range(PARTITIONS)])
    with on_scales(folder) as scales:
        for each in range(PARTITIONS):
            scales.must("Produce", 9, scales.names, acks=1, index=each, records=large)
        served = loads.call_at_once(loads.Door(scales.node.bootstrap), 16, asked)
        expect(len(served) == 16, f"only {len(served)} were served")


def join(member=""):
    return request("JoinGroup", 1, **classic_join("crowd", member, bytes(1000), 300_000)
                   | {"protocol_type": "other", "name": "p"})


def test_a_leader_that_asks_for_its_members_on_many_connections(folder):
    with on_scales(folder, {"group.initial.rebalance.delay.ms": 1000}) as scales:
        door = loads.Door(scales.node.bootstrap)
        with loads.crowd(door, 500, join()) as members:
            leader = decode("JoinGroup", 1, members[0].receive())["leader"]
        expect(leader, "the group has no leader")
        with loads.crowd(door, loads.CROWD, join(leader) * 4) as copies:
            loads.wait_until_quiet(copies)
            scales.serve_bystander()


def test_subscriptions_of_many_short_names_fill_the_groups_and_no_more(folder):
    count = 150_000
    subscription = struct.pack(">hi", 0, count) + numbered(b"\0\4" + TEXT_MARK, count) + b"\xff" * 4
    with on_scales(folder) as scales:
        codes = {scales.bystander.ask("JoinGroup", 1, group_id=f"g{number}", member_id="",
                                      session_timeout_ms=300_000, rebalance_timeout_ms=300_000,
                                      protocol_type="consumer", metadata=subscription)["error_code"]
                 for number in range(40)}
        expect(codes == {0, COORDINATOR_NOT_AVAILABLE}, f"the joins got {codes}")


def poll_on_many_connections(scales, door, polls):
    """The epochs of a session must arrive in order: each poll has a round trip's lead."""
    with contextlib.ExitStack() as stack, scales.weighing() as weight:
        for poll in polls:
            stack.enter_context(scales.connect(door, ADMIN)).write(poll)
        scales.serve_bystander()
        held = scales.memory()[0]
    expect(held + weight.peak < 128 * MIB, f"polls at {door} took {held + weight.peak} bytes")


def test_a_session_that_many_connections_poll(folder):
    each = [{"partition": n, "partition_index": n} for n in range(1000)]
    waiting = {"topics": [], "forgotten_topics_data": [], "max_wait_ms": 60_000, "min_bytes": MIB,
               "max_bytes": MIB}
    with on_scales(folder, {"moldau.partitions.max": 2000, "moldau.cores": 1}) as scales:
        names = scales.create_topic("wide", len(each))
        scales.must("ListOffsets", 7, names, replica_id=-1, timestamp=-1, partitions=each)
        for door in ("users", "routed"):
            session = scales.must("Fetch", 12, names, partitions=each, partition_max_bytes=MIB,
                                  session_epoch=0, forgotten_topics_data=[])["session_id"]
            expect(session, "the node makes no session")
            poll_on_many_connections(scales, door, (
                request("Fetch", 12, names, session_id=session, session_epoch=epoch, **waiting)
                for epoch in range(1, 250)))


def test_a_share_session_that_many_connections_poll(folder):
    each = [{"partition_index": n} for n in range(1000)]
    member = {"group_id": "shared", "member_id": "m", "forgotten_topics_data": [], "min_bytes": 1,
              "max_bytes": MIB, "max_records": 500, "batch_size": 500}
    with on_scales(folder, {"moldau.partitions.max": 2000, "moldau.cores": 1}) as scales:
        names = scales.create_topic("wide", len(each))
        scales.must("ShareGroupHeartbeat", 1, names, group_id="shared", member_id="m",
                    subscribed_topic_names=["wide"])
        scales.must("ShareFetch", 1, names, partitions=each, acknowledgement_batches=[],
                    max_wait_ms=1000, **member)
        poll_on_many_connections(scales, "users", (
            request("ShareFetch", 1, names, share_session_epoch=epoch, topics=[],
                    max_wait_ms=60_000, **member) for epoch in range(1, 500)))


def test_unread_responses_of_a_controller_without_acls(folder):
    asked = request("DeleteTopics", 4, topic_names=[f"{number:030000}" for number in range(50)])
    with contained(folder) as cluster:
        door = loads.Door(cluster[1].controller)
        with loads.crowd(door, 250, asked) as clients:
            loads.wait_until_quiet(clients)
        cluster.create_topic("served")
        sizes = cluster.wait("large responses come again",
                             lambda: loads.call_at_once(door, 1, asked))
        expect(sizes[0] > MIB, "the response is small")


def test_crowds_of_produces_full_of_compressed_batches(folder):
    packed = zstd_batch(["k"], 64, window_log=23)
    each = [{"index": n} for n in range(PARTITIONS)]
    with on_scales(folder) as scales:
        given = {"acks": 1, "records": packed, "partition_data": each, "timeout_ms": 60_000}
        scales.must("Produce", 9, scales.names, **given)
        asked = request("Produce", 9, scales.names, **given)
        served = loads.call_at_once(loads.Door(scales.node.bootstrap), 16, asked)
        expect(len(served) == 16, f"only {len(served)} were served")


def test_a_produce_full_of_batches_that_the_topic_stores_unpacked(folder):
    """The first two batches are too large. The second gets its worker after all others."""
    first, other = zstd_batch(["k"], 16), zstd_batch(["k" * 17_000], 7)
    with on_scales(folder, {"compression.type": "uncompressed"}) as scales:
        response = scales.bystander.ask("Produce", 9, scales.names, acks=1, records=other,
                                        timeout_ms=60_000,
                                        partition_data=[{"records": first}] * 2 + [{}] * 320)
        offsets = [each["base_offset"] for each in response["responses"][0]["partition_responses"]]
        expect(offsets == [-1, -1, *range(1, 321)], f"the batches got the offsets {offsets}")


@thorough
def test_bursts_of_routed_fetches_that_wait(folder):
    def poll(connection, asked):
        with connection:
            connection.write(asked)
            return connection.read(4) or None

    def burst(entries, count):
        asked = request("Fetch", 7, scales.names, max_wait_ms=1000, min_bytes=MIB,
                        partition_max_bytes=MIB, forgotten_topics_data=[],
                        partitions=[{"partition": n % PARTITIONS} for n in range(entries)])
        connections = [scales.connect("routed", ADMIN) for _ in range(count)]
        return loads.at_once(count, lambda number: poll(connections[number], asked))

    with on_scales(folder) as scales:
        for entries, count in ((300, 600), (3000, 100), (12_000, 40), (28_000, 20)):
            expect(burst(entries, count), f"no fetch of {entries} partitions is served")
        peak = scales.memory()[1] // MIB
        expect(peak < 140, f"{peak} MiB leave no room for stored state")
