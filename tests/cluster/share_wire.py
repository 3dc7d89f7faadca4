"""A member of a share group that sends ShareFetch and ShareAcknowledge as a test writes them."""

import json
import struct

from tests.lib.batches import batch
from tests.lib.harness import expect
from tests.lib.messages import Connection, ask

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
NOT_LEADER, INVALID_REQUEST, POLICY_VIOLATION, INVALID_RECORD_STATE = 6, 42, 44, 121
SESSION_NOT_FOUND, INVALID_SESSION_EPOCH, SESSION_LIMIT_REACHED = 122, 123, 133
FAST = {"group.share.min.record.lock.duration.ms": 1000, "group.share.assignment.interval.ms": 0,
        "share.coordinator.state.topic.num.partitions": 3, "moldau.cores": 2}


def port_of(node):
    return int(node.bootstrap.rsplit(":", 1)[1])


class Queue:
    """A topic, and a group of its name without members whose state is initialized."""

    def __init__(self, cluster, name, partitions=1, *settings, is_new=True):
        self.cluster, self.name, self.partitions = cluster, name, partitions
        if is_new:
            cluster.create_topic(name, partitions)
        topics = ask(next(iter(cluster)), "Metadata", 12, topics=[{"name": name,
                                                                   "topic_id": bytes(16)}])
        self.topic_id = topics["topics"][0]["topic_id"]
        self.set("share.auto.offset.reset=earliest")
        if settings:
            self.set(*settings)
        self.initialize()

    def set(self, *settings):
        self.cluster.run("config", "set", "group", self.name, *settings)

    def coordinate(self, api, version, **given):
        node = next(node for node in self.cluster if node.is_up)
        found = ask(node, "FindCoordinator", 3, key=self.name, key_type=0)
        if found["error_code"] != 0:
            return {}
        return ask(self.cluster[found["node_id"]], api, version, group_id=self.name, **given)

    def initialize(self):
        def pulse(epoch):
            return self.coordinate("ShareGroupHeartbeat", 1, member_id="first", member_epoch=epoch,
                                   subscribed_topic_names=[self.name])

        self.cluster.wait("the group has its partitions", lambda: (
            pulse(0).get("assignment") or {}).get("topic_partitions"))
        expect(pulse(-1)["error_code"] == 0, "the member cannot leave")

    def produce(self, count, partition=0, size=1, age=0):
        """One batch, whose values begin with v."""
        self.append(batch(*[b"v" * size] * count, age=age), partition)

    def append(self, records, partition=0):
        self.cluster.wait("the batch is taken", lambda: ask(
            self.cluster.leader(self.name, partition), "Produce", 9, acks=-1, name=self.name,
            index=partition, records=records)["responses"][0]["partition_responses"][0][
                "error_code"] == 0)

    def start_offset(self, partition=0):
        described = self.coordinate("DescribeShareGroupOffsets", 1, topic_name=self.name,
                                    partitions=[partition])
        return described["groups"][0]["topics"][0]["partitions"][0]["start_offset"]

    def lag(self):
        """The unfinished jobs of partition 0 by the stored state. None or -1 while unknown."""
        described = self.coordinate("DescribeShareGroupOffsets", 1, topic_name=self.name,
                                    partitions=[0])
        return next((topic["partitions"][0]["lag"] for group in described.get("groups", ())
                     for topic in group["topics"]), None)

    def letters(self, topic):
        """The value and the headers' values of each."""
        lines = self.cluster.run("consume", topic, "--from", "beginning", "--exit", "--json").stdout
        return [[letter["value"], *(header["value"] for header in letter["headers"])]
                for letter in map(json.loads, lines.splitlines())]


def batches_in(records):
    """Their base offsets."""
    offsets = []
    while records:
        offset, size = struct.unpack(">qi", records[:12])
        offsets.append(offset)
        records = records[12 + size:]
    return offsets


class Member:
    """`acks` is a list of (first, last, type) of partition 0, or such lists by partition."""

    def __init__(self, queue, port, name):
        self.queue, self.name, self.epoch = queue, name, 0
        self.connection, self.response, self.entries = Connection(port), None, {}

    def send(self, api, acks, named=(), epoch=None, **given):
        acks = acks if isinstance(acks, dict) else {0: acks} if acks else {}
        partitions = [{"partition_index": index, "acknowledgement_batches": [
            {"first_offset": first, "last_offset": last, "acknowledge_types": [kind]}
            for first, last, kind in acks.get(index, ())]} for index in sorted({*named, *acks})]
        self.response = self.connection.ask(
            api, 2, group_id=self.queue.name, member_id=self.name,
            share_session_epoch=self.epoch if epoch is None else epoch,
            topics=[{"topic_id": self.queue.topic_id, "partitions": partitions}], **given)
        if self.response["error_code"] == 0:
            self.epoch = 0 if epoch == -1 else self.epoch + 1
        self.entries = {entry["partition_index"]: entry for topic in self.response["responses"]
                        for entry in topic["partitions"]}

    def fetch_all(self, records=500, acks=(), wait=10_000, strict=False, **given):
        """(first, last, delivery count) by partition."""
        self.send("ShareFetch", acks, range(self.queue.partitions) if self.epoch == 0 else (),
                  **{"max_wait_ms": wait, "min_bytes": 1, "max_records": records, "batch_size": 500,
                     "share_acquire_mode": int(strict), "forgotten_topics_data": []} | given)
        return {index: [tuple(each.values()) for each in entry["acquired_records"]]
                for index, entry in self.entries.items() if entry["acquired_records"]}

    def fetch(self, *arguments, **given):
        return self.fetch_all(*arguments, **given).get(0, [])

    def acknowledge(self, acks, **given):
        """The first error, or 0."""
        self.send("ShareAcknowledge", acks, **given)
        errors = [self.response["error_code"], *(e["error_code"] for e in self.entries.values())]
        return next(filter(None, errors), 0)

    def hang_up(self):
        self.connection.close()
        self.epoch = 0
