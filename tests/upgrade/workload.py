"""librdkafka clients that work until they are stopped, and remember what the cluster told them."""

import threading

from confluent_kafka import Consumer, Producer

from tests.lib.harness import WAIT_SECONDS_MAX, expect

PARTITIONS = 3
RECORDS_AT_ONCE = 12
PAUSE_SECONDS = 0.02


def login(address, user):
    return {"bootstrap.servers": address, "security.protocol": "SASL_PLAINTEXT",
            "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": user,
            "sasl.password": f"{user}-secret", "reconnect.backoff.max.ms": 500, "log_level": 2}


class Client(threading.Thread):
    """Repeats step() during a `with` block. `records` has (partition, offset, value)."""

    def __init__(self, topic):
        super().__init__(name=f"{type(self).__name__} of {topic}", daemon=True)
        self.topic, self.records, self.errors = topic, [], []
        self.stopping = threading.Event()

    def run(self):
        try:
            while not self.stopping.wait(PAUSE_SECONDS):
                self.step()
            self.close()
        except Exception as error:
            self.errors.append(error)

    def since(self, count):
        expect(not self.errors, f"{self.name}: {self.errors[:3]}")
        return self.records[count:]

    def note(self, error, message):
        if error:
            self.errors.append(error)
        else:
            self.records.append((message.partition(), message.offset(), message.value().decode()))

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, kind, *_):
        self.stopping.set()
        if kind is None:
            self.join(2 * WAIT_SECONDS_MAX)
            expect(not self.is_alive() and not self.errors, f"{self.name}: {self.errors[:3]}")


class Writer(Client):
    def __init__(self, topic, settings):
        super().__init__(topic)
        self.producer = Producer({**settings, "enable.idempotence": True})
        self.sent = 0

    def send(self, on_delivery):
        for _ in range(RECORDS_AT_ONCE):
            self.producer.produce(self.topic, f"{self.sent:0100}", partition=self.sent % PARTITIONS,
                                  on_delivery=on_delivery)
            self.sent += 1

    def flush(self):
        expect(self.producer.flush(WAIT_SECONDS_MAX) == 0, "records are not acknowledged")

    def step(self):
        self.send(self.note)
        self.producer.poll(0)

    def close(self):
        self.flush()


class TransactionalWriter(Writer):
    def __init__(self, topic, settings):
        super().__init__(topic, {**settings, "transactional.id": topic})
        self.producer.init_transactions(WAIT_SECONDS_MAX)
        self.transactions = 0

    def step(self):
        self.transactions += 1
        commits = self.transactions % 3 != 0
        reports = []
        self.producer.begin_transaction()
        self.send(lambda *report: reports.append(report))
        self.flush()
        end = self.producer.commit_transaction if commits else self.producer.abort_transaction
        end(WAIT_SECONDS_MAX)
        for error, message in reports:
            if error or commits:
                self.note(error, message)


class Reader(Client):
    def __init__(self, topic, settings, group):
        super().__init__(topic)
        self.consumer = Consumer({**settings, "group.id": group, "auto.offset.reset": "earliest",
                                  "auto.commit.interval.ms": 200})
        self.consumer.subscribe([topic])

    def step(self):
        for message in self.consumer.consume(10_000, 0.1):
            self.note(message.error(), message)

    def close(self):
        self.consumer.close()
