"""The clients of tests/links/bank.py with librdkafka: payer|teller BOOTSTRAP.

The payer orders transfers. Each line of its input makes it rest, or go on. The teller does what
Teller.java does. Both end at an error that they cannot recover from.
"""

import itertools
import select
import sys
import time

import confluent_kafka as kafka

ACCOUNTS = 7
SECONDS_BETWEEN_TRANSFERS = 0.1


def say_wrote(*words):
    print("wrote", int(time.time() * 1000), *words, flush=True)


def pay(settings):
    def delivered(error, record):
        if error:
            sys.exit(f"a transfer has failed: {error}")
        say_wrote(record.value().decode())

    producer = kafka.Producer({**settings, "enable.idempotence": True})
    for n in itertools.count():
        producer.produce("transfers", f"{n} {n % ACCOUNTS} {(n + 3) % ACCOUNTS} {n + 1}", str(n),
                         on_delivery=delivered)
        rests = select.select([sys.stdin], [], [], SECONDS_BETWEEN_TRANSFERS)[0]
        producer.poll(0)
        if rests:
            input()
            producer.flush()
            print("rests", flush=True)
            input()


def book(producer, consumer, records):
    for record in records:
        number, payer, payee, amount = record.value().decode().split()
        producer.produce("entries", f"{number} -{amount}", payer)
        producer.produce("entries", f"{number} {amount}", payee)
    ends = {record.partition(): record.offset() + 1 for record in records}
    producer.send_offsets_to_transaction(
        [kafka.TopicPartition("transfers", *end) for end in ends.items()],
        consumer.consumer_group_metadata())
    producer.commit_transaction()


def tell(settings):
    # After a new bootstrap, send_offsets_to_transaction() can hang (librdkafka's bug 5511).
    producer = kafka.Producer({**settings, "transactional.id": "teller",
                               "metadata.recovery.strategy": "none"})
    producer.init_transactions()
    consumer = kafka.Consumer({**settings, "group.id": "teller", "group.protocol": "consumer",
                               "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe(["transfers"])
    while True:
        records = [each for each in consumer.consume(100, timeout=0.1) if not each.error()]
        if not records:
            continue
        producer.begin_transaction()
        try:
            book(producer, consumer, records)
            say_wrote()
        except kafka.KafkaException as error:
            print("aborts after", error, flush=True)
            producer.abort_transaction()
            for each in consumer.committed(consumer.assignment()):
                consumer.seek(kafka.TopicPartition(each.topic, each.partition, max(each.offset, 0)))


if __name__ == "__main__":
    {"payer": pay, "teller": tell}[sys.argv[1]](
        {"bootstrap.servers": sys.argv[2], "reconnect.backoff.max.ms": 1000})
