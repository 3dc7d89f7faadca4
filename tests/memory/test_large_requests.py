"""Honest requests that name all that 256 MiB can hold, and small ones that ask for much."""

import dataclasses
import struct

import loads
from container import array, frame, string
from full_requests import REAL, TEXT_MARK, VALID, messages, numbered
from harness import expect
from scales import PARTITIONS, on_scales
from test_batches import plain_batch

LIST_OFFSETS, JOIN_GROUP = 2, 11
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
    batch = plain_batch([(b"k", bytes(900_000))])
    asked = array(struct.pack(">iq", each, 1) for each in range(PARTITIONS))
    request = frame(LIST_OFFSETS, 1, struct.pack(">i", -1) + array([string(REAL) + asked]))
    with on_scales(folder) as scales:
        for each in range(PARTITIONS):
            scales.must("Produce", 9, scales.names, acks=1, index=each, records=batch)
        served = loads.call_at_once(loads.Door(scales.node.bootstrap), 16, request)
        expect(len(served) == 16, f"only {len(served)} were served")


def join(member=""):
    return frame(JOIN_GROUP, 1, string("crowd") + struct.pack(">ii", 300_000, 300_000)
                 + string(member) + string("other")
                 + array([string("p") + struct.pack(">i", 1000) + bytes(1000)]))


def test_a_leader_that_asks_for_its_members_on_many_connections(folder):
    with on_scales(folder, {"group.initial.rebalance.delay.ms": 1000}) as scales:
        door = loads.Door(scales.node.bootstrap)
        with loads.crowd(door, 500, join()) as members:
            kind = messages.RESPONSES["JoinGroup"]
            leader = messages.Reader(members[0].response(), kind, 1).structure(kind.body)["leader"]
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
