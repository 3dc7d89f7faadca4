"""What producers meet after ended transactions have filled the table of producers."""

import contextlib
import struct
import sys

from harness import ROOT, Cluster, expect, guards

sys.path += [str(ROOT / "tests" / name) for name in ("kafka/refusals", "registry")]

import messages
from batches import crc32c

PARTITIONS = range(50)
SETTINGS = {"moldau.producer.state.bytes": 1 << 20, "moldau.cores": 1,
            "transaction.state.log.num.partitions": 1}
FENCED, INVALID_TXN_STATE = 47, 48


class Producer:
    def __init__(self, cluster, connection, name, version=2):
        self.cluster, self.ask, self.name, self.version = cluster, connection.ask, name, version
        given = self.insist("InitProducerId", 1, transaction_timeout_ms=600_000)
        self.id, self.epoch = given["producer_id"], given["producer_epoch"]

    def insist(self, api, version, **fields):
        def attempt():
            response = self.ask(api, version, transactional_id=self.name, **fields)
            return response["error_code"] == 0 and response
        return self.cluster.wait(f"{api} of {self.name}", attempt)

    def add_partition(self):
        def attempt():
            response = self.ask(
                "AddPartitionsToTxn", 1, v3_and_below_transactional_id=self.name, name="out",
                v3_and_below_producer_id=self.id, v3_and_below_producer_epoch=self.epoch)
            topic = response["results_by_topic_v3_and_below"][0]
            return topic["results_by_partition"][0]["partition_error_code"] == 0
        if self.version == 1:
            self.cluster.wait(f"{self.name} adds its partition", attempt)

    def send(self, sequence=0, partitions=(0,), epoch=None):
        """The highest error code, and the offset in the first partition."""
        rest = struct.pack(">hiqqqhii", 16 * bool(self.name), 0, -1, -1, self.id,
                           self.epoch if epoch is None else epoch, sequence, 1) + b"\14\0\0\0\1\1\0"
        batch = struct.pack(">qiibI", 0, len(rest) + 9, 0, 2, crc32c(rest)) + rest
        results = self.ask(
            "Produce", 12 if self.version == 2 else 9, transactional_id=self.name, acks=-1,
            name="out", records=batch, partition_data=[{"index": each} for each in partitions],
        )["responses"][0]["partition_responses"]
        return max(each["error_code"] for each in results), results[0]["base_offset"]

    def transact(self, sequence=0, partitions=(0,)):
        self.add_partition()
        error, _ = self.send(sequence, partitions)
        expect(error == 0, f"{self.name} gets error {error}")
        ended = self.insist("EndTxn", 5 if self.version == 2 else 1, producer_id=self.id,
                            producer_epoch=self.epoch, committed=True)
        self.epoch = ended.get("producer_epoch", self.epoch)


@guards("crash")
def test_nothing_is_stored_twice_and_idle_producers_continue(folder):
    # Without verification only the partition would fence a zombie.
    settings = SETTINGS | {"transaction.partition.verification.enable": "false"}
    with Cluster(folder, 1, settings) as cluster, contextlib.closing(
            messages.Connection(int(cluster[1].bootstrap.split(":")[1]))) as connection:
        cluster.create_topic("out", len(PARTITIONS))
        connection.ask("FindCoordinator", 1, key="old", key_type=1)
        plain, old, new, zombie = (Producer(cluster, connection, *each) for each in (
            (None,), ("old", 1), ("new", 2), ("zombie", 1)))
        first = plain.send()
        for producer in (old, new, zombie):
            producer.transact()
        Producer(cluster, connection, "zombie", 1).transact()
        for number in range(100):
            Producer(cluster, connection, f"job-{number}").transact(partitions=PARTITIONS)

        described = connection.ask("DescribeProducers", 0, name="out")["topics"][0]["partitions"]
        known = {each["producer_id"] for each in described[0]["active_producers"]}
        expect(plain.id in known, "the producer that may retry has gone")
        expect(not known & {old.id, new.id, zombie.id}, "the oldest have not made way")
        expect(plain.send() == first == (0, 0), "a retry is not recognised")
        late = old.send()[0], new.send(epoch=0)[0], zombie.send(1)[0]
        expect(late == (INVALID_TXN_STATE, FENCED, FENCED), f"late batches get {late}")
        old.transact(sequence=1)
        new.transact()

        cluster[1].stop()
        cluster.start(cluster[1])
        with contextlib.closing(
                messages.Connection(int(cluster[1].bootstrap.split(":")[1]))) as connection:
            Producer(cluster, connection, "after-the-restart").transact()
            zombie.ask = connection.ask
            expect(zombie.send(1)[0] == FENCED, "a restart lets the zombie in")
