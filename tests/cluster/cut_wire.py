"""Transactions step by step, and the cuts that a node gives."""

import collections

from tests.lib.batches import batch
from tests.lib.harness import CommandError
from tests.lib.messages import Reader, ask, error_of, message_of


def take_cut(node, pattern, known=0, groups=".*"):
    """None when the known one is current. Its topics are by their names."""
    response = ask(node, "TakeCut", 0, topics=[], skipped=[], pattern=pattern, groups=groups,
                   known_stamp=known)
    if response["error_code"] != 0:
        raise CommandError(response["error_message"])
    if not response["cut"]:
        return None
    message = message_of("Cut")
    cut = Reader(response["cut"], message, 0).structure(message.body)
    names = {each["topic_id"]: each["name"]
             for each in ask(node, "Metadata", 12, topics=None)["topics"]}
    return cut | {"topics": {names.get(each["topic_id"]): each for each in cut["topics"]}}


class Transactions:
    """A transactional producer, which writes to partition 0 unless it is told another."""

    def __init__(self, cluster, name):
        self.cluster, self.sequences = cluster, collections.Counter()
        self.producer = {"transactional_id": name}
        self.coordinator = self.find(name, 1)
        given = self.insist(self.coordinator, "InitProducerId", 2, transaction_timeout_ms=600_000)
        self.producer |= {key: given[key] for key in ("producer_id", "producer_epoch")}

    def insist(self, node, api, version, **given):
        def attempt():
            response = ask(node, api, version, **self.producer, **given)
            if error_of(response):
                raise CommandError(str(response))
            return response

        return self.cluster.wait(f"{api} succeeds", attempt)

    def find(self, key, kind):
        found = self.insist(self.cluster[1], "FindCoordinator", 3, key=key, key_type=kind)
        return self.cluster[found["node_id"]]

    def add(self, topic, partition=0):
        self.insist(self.coordinator, "AddPartitionsToTxn", 3, name=topic, partitions=[partition],
                    **{f"v3_and_below_{key}": each for key, each in self.producer.items()})

    def send(self, topic, value, partition=0):
        self.add(topic, partition)
        records = batch(value.encode(), transactional=True, producer=(
            self.producer["producer_id"], self.producer["producer_epoch"],
            self.sequences[topic, partition]))
        self.insist(self.cluster.leader(topic, partition), "Produce", 9, acks=-1, name=topic,
                    index=partition, records=records)
        self.sequences[topic, partition] += 1

    def send_offset(self, group, topic, offset):
        node = self.find(group, 0)
        self.insist(self.coordinator, "AddOffsetsToTxn", 3, group_id=group)
        self.insist(node, "TxnOffsetCommit", 3, group_id=group, member_id="", name=topic,
                    committed_offset=offset)

    def end(self, commit=True):
        self.insist(self.coordinator, "EndTxn", 3, committed=commit)
