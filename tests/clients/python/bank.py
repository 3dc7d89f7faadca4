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


def retry(call, *arguments):
    while True:
        try:
            return call(*arguments)
        except kafka.KafkaException as error:
            if not error.args[0].retriable():
                raise


def book(producer, consumer, records):
    for record in records:
        number, payer, payee, amount = record.value().decode().split()
        producer.produce("entries", f"{number} -{amount}", payer)
        producer.produce("entries", f"{number} {amount}", payee)
    ends = {record.partition(): record.offset() + 1 for record in records}
    retry(producer.send_offsets_to_transaction,
          [kafka.TopicPartition("transfers", *end) for end in ends.items()],
          consumer.consumer_group_metadata())
    retry(producer.commit_transaction)


def rewind(consumer):
    """False while the member is unknown, or is getting its partitions."""
    try:
        assigned = consumer.assignment()
        for each in consumer.committed(assigned) if assigned else []:
            if each.error:
                return False
            consumer.seek(kafka.TopicPartition(each.topic, each.partition, max(each.offset, 0)))
    except kafka.KafkaException as error:
        print("cannot go back yet:", error, flush=True)
        return False
    return True


def tell(settings):
    # After a new bootstrap, send_offsets_to_transaction() can hang (librdkafka's bug 5511).
    producer = kafka.Producer({**settings, "transactional.id": "teller",
                               "metadata.recovery.strategy": "none"})
    producer.init_transactions()
    consumer = kafka.Consumer({**settings, "group.id": "teller", "group.protocol": "consumer",
                               "auto.offset.reset": "earliest", "enable.auto.commit": False})
    records, in_place = [], True

    # A member that joins again reads these once more.
    def drop(_, partitions):
        gone = {each.partition for each in partitions}
        records[:] = [each for each in records if each.partition() not in gone]

    consumer.subscribe(["transfers"], on_revoke=drop, on_lost=drop)
    while True:
        records.clear()
        in_place = in_place or rewind(consumer)
        while (record := consumer.poll(0 if records else 0.1)) is not None:
            if not record.error():
                records.append(record)
        if not records or not in_place:
            continue
        producer.begin_transaction()
        try:
            book(producer, consumer, records)
            say_wrote()
        except kafka.KafkaException as error:
            print("aborts after", error, flush=True)
            retry(producer.abort_transaction)
            in_place = False


if __name__ == "__main__":
    {"payer": pay, "teller": tell}[sys.argv[1]](
        {"bootstrap.servers": sys.argv[2], "reconnect.backoff.max.ms": 1000})
