"""A copier of tests/cluster/test_transactions.py, with librdkafka: BOOTSTRAP NAME CODEC."""

import itertools
import sys

import confluent_kafka as kafka


def rewind(consumer, records):
    first = {}
    for record in records:
        first.setdefault(record.partition(), record.offset())
    for partition, offset in first.items():
        consumer.seek(kafka.TopicPartition("input", partition, offset))


def copy(bootstrap, name, codec):
    # After a new bootstrap, send_offsets_to_transaction() can hang (librdkafka's bug 5511).
    producer = kafka.Producer({"bootstrap.servers": bootstrap, "transactional.id": name,
                               "metadata.recovery.strategy": "none",
                               "compression.type": codec, "reconnect.backoff.max.ms": 500})
    producer.init_transactions()
    consumer = kafka.Consumer({
        "bootstrap.servers": bootstrap, "group.id": name, "group.instance.id": name,
        "auto.offset.reset": "earliest", "enable.auto.commit": False,
        "isolation.level": "read_committed", "reconnect.backoff.max.ms": 500})
    consumer.subscribe(["input"])
    rounds = itertools.count(1)
    while True:
        records = [each for each in consumer.consume(100, timeout=0.1) if not each.error()]
        if not records:
            continue
        producer.begin_transaction()
        for record, i in itertools.product(records, range(2)):
            producer.produce(name, record.value(), record.key(), (int(record.key()) + i) % 3)
        ends = {record.partition(): record.offset() + 1 for record in records}
        producer.send_offsets_to_transaction(
            [kafka.TopicPartition("input", *end) for end in ends.items()],
            consumer.consumer_group_metadata())
        if next(rounds) % 4 != 0:
            producer.commit_transaction()
        else:
            producer.flush()
            producer.abort_transaction()
            rewind(consumer, records)


if __name__ == "__main__":
    copy(*sys.argv[1:])
