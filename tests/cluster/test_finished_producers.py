"""What producers meet after transactions have filled the table of producers."""

import contextlib
import itertools
import re

from tests.clients import stream
from tests.lib.batches import batch
from tests.lib.harness import MOLDAU, ROOT, Cluster, expect, guards
from tests.lib.messages import Connection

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

    def send(self, sequence=0, partitions=(0,), epoch=None, **fields):
        """The highest error code, and the offset in the first partition."""
        records = batch(None, transactional=bool(self.name), timestamp=-1,
                        producer=(self.id, self.epoch if epoch is None else epoch, sequence))
        results = self.ask(
            "Produce", 12 if self.version == 2 else 9, transactional_id=self.name, acks=-1,
            name="out", records=records, partition_data=[{"index": each} for each in partitions],
            **fields,
        )["responses"][0]["partition_responses"]
        return max(each["error_code"] for each in results), results[0]["base_offset"]

    def transact(self, sequence=0, partitions=(0,)):
        self.add_partition()
        error, _ = self.send(sequence, partitions)
        expect(error == 0, f"{self.name} gets error {error}")
        self.commit()

    def commit(self):
        ended = self.insist("EndTxn", 5 if self.version == 2 else 1, producer_id=self.id,
                            producer_epoch=self.epoch, committed=True)
        self.epoch = ended.get("producer_epoch", self.epoch)


@guards("crash")
def test_nothing_is_stored_twice_and_idle_producers_continue(folder):
    # Without verification only the partition would fence a zombie.
    settings = SETTINGS | {"transaction.partition.verification.enable": "false"}
    with Cluster(folder, 1, settings) as cluster, Connection(cluster[1].bootstrap) as connection:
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
        with Connection(cluster[1].bootstrap) as connection:
            Producer(cluster, connection, "after-the-restart").transact()
            zombie.ask = connection.ask
            expect(zombie.send(1)[0] == FENCED, "a restart lets the zombie in")


def refusals(node):
    return sum(map(float, re.findall(r"^moldau_limit_refusals_total.*producer.* (\S+)$",
                                     node.get("/metrics")[1], re.M)))


def fill_with_transactions(cluster, connection, names):
    """Nothing makes way for a new producer until the returned producers commit."""
    before, producers = refusals(cluster[1]), []
    for name in names:
        producer = Producer(cluster, connection, name)
        producers.append(producer)
        if producer.send(partitions=PARTITIONS)[0] and refusals(cluster[1]) > before:
            break
    return producers


def writers(cluster):
    """By topic, the command of a client that fails unless all records get their offsets."""
    lines = cluster.folder / "lines"
    lines.write_text("x" * 1000 + "\n")
    librdkafka = [ROOT / "build/clients/python/bin/python", stream.HERE / "python/in_order.py",
                  cluster.bootstrap]
    return {
        "librdkafka": [*librdkafka, "librdkafka", 20],
        "transactional": [*librdkafka, "transactional", 20, "writer"],
        **{name: [*stream.CLIENTS[name], "produce", cluster.bootstrap, name, 1, 2000, lines, "none"]
           for name in ("java", "go")},
        "moldau": ["sh", "-c", 'seq 20 | "$0" produce moldau -b "$1" && echo acked', MOLDAU,
                   cluster.bootstrap],
    }


@guards("crash")
def test_each_client_waits_for_room_and_keeps_its_order(folder):
    with Cluster(folder, 1, SETTINGS) as cluster, Connection(cluster[1].bootstrap) as connection:
        cluster.create_topic("out", len(PARTITIONS))
        connection.ask("FindCoordinator", 1, key="job", key_type=1)
        names = (f"job-{number}" for number in itertools.count())
        for topic, command in writers(cluster).items():
            cluster.create_topic(topic, 1, "--config", "retention.ms=-1")
            producers = fill_with_transactions(cluster, connection, names)
            retried = refusals(cluster[1]) + 3
            with contextlib.ExitStack() as running:
                client = stream.Client(list(map(str, command)))
                running.callback(client.end)
                cluster.wait(f"{topic} retries", lambda client=client, retried=retried: (
                    client.process.poll() is not None or refusals(cluster[1]) >= retried))
                expect(client.process.poll() is None, f"{topic} ends: {client.lines_until_now()}")
                for producer in producers:
                    producer.commit()
                client.wait_for("acked")


def test_one_partition_may_fill_the_table_of_a_node_with_many_cores(folder):
    with (Cluster(folder, 1, SETTINGS | {"moldau.cores": 8}) as cluster,
          Connection(cluster[1].bootstrap) as connection):
        cluster.create_topic("out", 1)
        producer = Producer(cluster, connection, None)
        for number in range(1000):  # More than an eighth of the table.
            producer.id = number
            expect(producer.send()[0] == 0, f"producer {producer.id} is refused")
