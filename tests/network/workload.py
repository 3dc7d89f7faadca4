"""Clients of librdkafka that stream the flights of tests/clients, and keep their histories."""

import collections
import concurrent.futures
import contextlib
import itertools
import os
import threading
import time

import confluent_kafka as kafka
from confluent_kafka.admin import AdminClient, NewTopic

from tests.lib.harness import WAIT_SECONDS_MAX, CommandError, Failure, expect
from tests.network import checker
from tests.network.checker import ABORTED, COMMITTED, PARTITIONS, UNKNOWN

REQUEST_SECONDS = 1.5
SEND_OFFSETS_SECONDS = 3
# With its defaults the client waits a minute for a silent broker, which would hide the cluster.
CLIENT = {
    "socket.timeout.ms": int(REQUEST_SECONDS * 1000), "socket.connection.setup.timeout.ms": 1000,
    "api.version.request.timeout.ms": 1000, "reconnect.backoff.max.ms": 200,
    "retry.backoff.max.ms": 200, "topic.metadata.refresh.interval.ms": 500,
    "metadata.max.age.ms": 900_000, "broker.address.ttl": 0, "broker.address.family": "v4",
    # After a new bootstrap, send_offsets_to_transaction() can hang (librdkafka's bug 5511).
    "metadata.recovery.strategy": "none",
}
if contexts := os.environ.get("CLIENT_DEBUG"):
    CLIENT["debug"] = contexts
PRODUCER = CLIENT | {"enable.idempotence": True, "request.timeout.ms": 1000}
CONSUMER = CLIENT | {"fetch.wait.max.ms": 300, "coordinator.query.interval.ms": 500,
                     "session.timeout.ms": 10_000, "max.poll.interval.ms": 10_000,
                     "heartbeat.interval.ms": 1000, "auto.offset.reset": "earliest"}


def retry(call, *arguments):
    """Repeats a call of the transactional API for as long as its error allows that."""
    while True:
        try:
            return call(*arguments, WAIT_SECONDS_MAX)
        except kafka.KafkaException as error:
            if not error.args[0].retriable():
                raise
            time.sleep(0.1)


def create_topics(cluster, names, replicas, settings=None):
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    topics = [NewTopic(name, len(replicas), replica_assignment=replicas, config=settings or {})
              for name in names]
    for created in admin.create_topics(topics).values():
        created.result()
    cluster.partitions_seen |= set(itertools.product(names, range(len(replicas))))
    cluster.wait_until_whole()


def read_all(cluster, topics):
    """The messages that a new read_committed consumer gets from these topics."""
    consumer = kafka.Consumer(CONSUMER | {
        "bootstrap.servers": cluster.bootstrap, "group.id": "unused", "check.crcs": True,
        "enable.auto.commit": False, "enable.partition.eof": True})
    unread, messages = set(itertools.product(topics, range(PARTITIONS))), []
    consumer.assign([kafka.TopicPartition(*each, kafka.OFFSET_BEGINNING) for each in unread])

    def has_ended():
        for message in consumer.consume(100_000, 0.2):
            if not message.error():
                messages.append(message)
            elif message.error().code() == kafka.KafkaError._PARTITION_EOF:
                unread.discard((message.topic(), message.partition()))
        return not unread

    with contextlib.closing(consumer):
        cluster.wait("a new consumer has read all partitions", has_ended)
    return messages


class Flights:
    """Record N has the key N, and flight N as its value."""

    def __init__(self, path):
        self.lines = path.read_bytes().splitlines()

    def record(self, number):
        return {"key": str(number), "value": self.lines[number % len(self.lines)]}

    def entry(self, message):
        number = int(message.key())
        expect(message.value() == self.record(number)["value"], f"record {number} has changed")
        return message.partition(), message.offset(), number


class Client(threading.Thread):
    """Calls step(1), step(2), ... until it is stopped. Each of its `lanes` has the times of the
    successes of one thing that can stop by itself, such as a partition."""

    PAUSE_SECONDS = 0.2

    def __init__(self, name, connection, flights):
        super().__init__(name=name, daemon=True)
        self.flights, self.own = flights, connection | {"client.id": name}
        self.lanes, self.error, self.stopping = [[]], None, threading.Event()

    def run(self):
        try:
            for number in itertools.count(1):
                if self.stopping.wait(self.PAUSE_SECONDS):
                    break
                self.step(number)
            self.finish(number)
        except Exception as error:
            self.error = error

    def succeed(self, lane=0):
        self.lanes[lane].append(time.monotonic())


class Writer(Client):
    """An idempotent producer that never gives a record up."""

    PAUSE_SECONDS = 0.1
    RECORDS_A_STEP = 30

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.producer = kafka.Producer(PRODUCER | self.own | {"message.timeout.ms": 0})
        self.lanes, self.acknowledged = [[] for _ in range(PARTITIONS)], []

    def step(self, number):
        self.producer.poll(0)
        for each in range((number - 1) * self.RECORDS_A_STEP, number * self.RECORDS_A_STEP):
            self.producer.produce(self.name, partition=each % PARTITIONS,
                                  on_delivery=self.delivered, **self.flights.record(each))

    def delivered(self, error, message):
        if error:
            self.error = f"a send failed: {error}"
        else:
            self.acknowledged.append(self.flights.entry(message))
            self.succeed(message.partition())

    def finish(self, _number):
        self.producer.flush()

    def check(self, logs):
        checker.check_writes(self.acknowledged, logs[self.name])


class GroupOffset:
    """One committed offset of a group without members."""

    def __init__(self, client, topic, isolation):
        self.topic = topic
        self.consumer = kafka.Consumer(CONSUMER | client.own | {
            "group.id": client.name, "enable.auto.commit": False, "isolation.level": isolation})

    def at(self, offset):
        return [kafka.TopicPartition(self.topic, 0, offset)]

    def fetch(self):
        while True:
            with contextlib.suppress(kafka.KafkaException):
                found, = self.consumer.committed(self.at(kafka.OFFSET_INVALID), REQUEST_SECONDS)
                if not found.error:
                    return found.offset
            time.sleep(0.1)


class Transactor(Client):
    """Each transaction has a record for every partition, and an offset. Every fourth is aborted."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.producer, self.outcomes, self.final_offset = None, {}, None
        self.abandoned, self.errors = [], []
        self.group = GroupOffset(self, self.name, "read_committed")

    def step(self, number):
        try:
            if self.producer is None:
                self.producer = kafka.Producer(
                    PRODUCER | self.own | {"transactional.id": self.name})
                retry(self.producer.init_transactions)
            self.transact(number)
            self.succeed()
        except kafka.KafkaException as error:
            print(f"{self.name} gives transaction {number} up: {error}")
            self.errors.append(error.args[0].name())
            self.abandon_producer()
        except TimeoutError:
            self.errors.append("send_offsets_to_transaction() did not return")
            self.abandon_producer()

    def abandon_producer(self):
        # Destroying a producer that has given up a call can block.
        self.abandoned.append(self.producer)
        self.producer = None

    def send_offset(self, number):
        # The call hangs, beyond its own timeout, when the broker that the client takes for the
        # group's coordinator has left the metadata.
        concurrent.futures.ThreadPoolExecutor(1).submit(
            self.producer.send_offsets_to_transaction, self.group.at(number),
            self.group.consumer.consumer_group_metadata()).result(SEND_OFFSETS_SECONDS)

    def transact(self, number):
        self.outcomes[number] = ABORTED
        self.producer.begin_transaction()
        for partition in range(PARTITIONS):
            self.producer.produce(self.name, partition=partition, **self.flights.record(number))
        self.producer.flush()
        self.send_offset(number)
        ending = time.monotonic()
        if number % 4 == 0:
            retry(self.producer.abort_transaction)
        else:
            self.outcomes[number] = UNKNOWN
            retry(self.producer.commit_transaction)
            self.outcomes[number] = COMMITTED
        if time.monotonic() - ending >= REQUEST_SECONDS:
            # librdkafka keeps its epoch between transactions, so an EndTxn that timed out could
            # still arrive and end the next one (KIP-890). A new producer has a new epoch.
            self.abandon_producer()

    def finish(self, number):
        """Ends with a commit, so that a reader can tell when it has seen everything."""
        while self.outcomes.get(number - 1) != COMMITTED:
            self.step(number)
            number += 1
        self.final_offset = self.group.fetch()

    def check(self, logs):
        checker.check_transactions(self.outcomes, logs[self.name], self.final_offset)
        expect("OUT_OF_ORDER_SEQUENCE_NUMBER" not in self.errors,
               "a leader did not know the producer's last sequence number")


class LastingTransactor(Transactor):
    """One producer for the whole trial: an error that an abort does not cure fails the trial."""

    def step(self, number):
        if self.producer is None:
            self.producer = kafka.Producer(PRODUCER | self.own | {"transactional.id": self.name})
            retry(self.producer.init_transactions)
        try:
            self.transact(number)
            self.succeed()
        except kafka.KafkaException as error:
            self.errors.append(error.args[0].name())
            retry(self.producer.abort_transaction)

    def send_offset(self, number):
        """It sends none, because only a new producer ends a hang of that call."""

    def abandon_producer(self):
        """It lets an EndTxn that timed out arrive before the next transaction begins."""
        self.succeed()  # The wait is the test's own, and no part of the cluster's pause.
        time.sleep(REQUEST_SECONDS)

    def finish(self, number):
        super().finish(number)
        self.final_offset = max(self.outcomes)


class Committer(Client):
    """Commits rising offsets, and fetches each back before the next. The pause lies between the
    two, so a new coordinator's first request is mostly a fetch."""

    def __init__(self, topic, *arguments):
        super().__init__(*arguments)
        # With read_committed the client would set require_stable, which hides a stale offset.
        self.group = GroupOffset(self, topic, "read_uncommitted")
        self.fetches, self.timed_out = [], set()

    def step(self, number):
        if number > 1:
            self.finish(number)
        started = time.monotonic()
        while not self.commit(number):
            time.sleep(0.1)
        if time.monotonic() - started >= REQUEST_SECONDS:
            self.timed_out.add(number)
        self.succeed()

    def commit(self, number):
        try:
            done, = self.group.consumer.commit(offsets=self.group.at(number), asynchronous=False)
        except kafka.KafkaException:
            return False
        return not done.error

    def finish(self, number):
        self.fetches.append((number - 1, self.group.fetch()))

    def check(self, _logs):
        checker.check_offsets(self.fetches, self.timed_out)


class Reader(Client):
    """The member of a group that reads with read_committed."""

    def __init__(self, topics, *arguments):
        super().__init__(*arguments)
        self.seen = {topic: [] for topic in topics}
        self.consumer = kafka.Consumer(CONSUMER | self.own | {"group.id": self.name})
        self.consumer.subscribe(topics)

    def step(self, _number):
        for message in self.consumer.consume(10_000, 0):
            if not message.error():
                self.seen[message.topic()].append(self.flights.entry(message))
                self.succeed()

    def has_read(self, topic, partition, number):
        return any(each[0] == partition and each[2] >= number for each in self.seen[topic][::-1])

    def finish(self, _number):
        self.consumer.close()

    def check(self, logs):
        for topic, seen in self.seen.items():
            checker.check_reads(seen, logs[topic])


class Workload:
    """The same clients on each route. `clients` maps (kind, route) to a list of them."""

    def __init__(self, cluster, flights):
        self.cluster, self.flights, self.clients = cluster, Flights(flights), {}
        # Names that end in 0, 1 and 2 hash to three partitions, and so to all three coordinators.
        names = {route: [f"{route}-flights", *(f"{route}-transactions-{n}" for n in range(3))]
                 for route in cluster.routes}
        self.topics = list(itertools.chain(*names.values()))
        create_topics(cluster, self.topics, [[1, 2, 3], [2, 3, 1], [3, 1, 2]])
        transactor = Transactor if cluster.replaces_producers else LastingTransactor
        for route, (plain, *transactional) in names.items():
            connection = {"bootstrap.servers": cluster.routes[route], **cluster.client_settings}
            common = connection, self.flights
            self.clients |= {
                (Writer, route): [Writer(plain, *common)],
                (Transactor, route): [transactor(name, *common) for name in transactional],
                (Committer, route): [Committer(plain, f"{route}-offsets-{n}", *common)
                                     for n in range(3)],
                (Reader, route): [Reader(names[route], f"{route}-reader", *common)]}
        for client in self.of(Client):
            client.start()

    def of(self, kinds):
        return [client for client in itertools.chain(*self.clients.values())
                if isinstance(client, kinds)]

    def wait_for(self, what, kinds, is_done, seconds=WAIT_SECONDS_MAX):
        def are_done():
            waiting = [client.name for client in self.of(kinds) if not is_done(client)]
            for client in self.of(Client):
                expect(client.error is None, f"{client.name}: {client.error}")
            if waiting:
                raise CommandError(f"waiting for {', '.join(waiting)}")
            return True

        self.cluster.wait(what, are_done, seconds)

    def wait_for_progress(self, what, kinds=Client, seconds=WAIT_SECONDS_MAX):
        since = time.monotonic()
        self.wait_for(what, kinds, lambda client: all(
            lane and lane[-1] > since for lane in client.lanes), seconds)

    def end(self, kinds):
        for client in self.of(kinds):
            client.stopping.set()
        self.wait_for("the clients end", kinds, lambda client: not client.is_alive())

    def stop(self):
        self.end((Writer, Transactor, Committer))
        last = {(client.name, partition): max(client.outcomes)
                for client in self.of(Transactor) for partition in range(PARTITIONS)}
        last |= {(client.name, partition): number
                 for client in self.of(Writer) for partition, _, number in client.acknowledged}
        self.wait_for("the groups read the last records", Reader, lambda reader: all(
            reader.has_read(*where, number) for where, number in last.items()
            if where[0] in reader.seen))
        self.end(Reader)

    def violations(self):
        """Compares the histories with the logs as they are now. The clients must have stopped."""
        logs, found = collections.defaultdict(list), []
        for message in read_all(self.cluster, self.topics):
            logs[message.topic()].append(self.flights.entry(message))
        for client in self.of(Client):
            try:
                client.check(logs)
            except Failure as failure:
                found.append(f"{client.name}: {failure}")
        return found
