"""A librdkafka member of a share group. tests/queues/workers.py says what a worker does and prints.

librdkafka cannot renew a lock, and has no mode `record_limit`: LIMIT is only what it asks for.
"""

import os
import sys
import threading
import time

from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer

TYPES = {"release": AcknowledgeType.RELEASE, "reject": AcknowledgeType.REJECT}


def verb(record):
    verbs = record.value().decode().split()[1].split(",")
    return verbs[min(record.delivery_count(), len(verbs)) - 1]


def tell(event, record):
    # In one write: librdkafka logs to the same file.
    name = record.value().decode().split()[0]
    micros = time.time_ns() // 1000
    os.write(1, f"worker {event} {name} {record.delivery_count()} {micros}\n".encode())


def work(consumer, records, long_seconds):
    for record in records:
        tell("got", record)
    if "stall" in map(verb, records):
        time.sleep(long_seconds)
    for record in records:
        consumer.acknowledge(record, TYPES.get(verb(record), AcknowledgeType.ACCEPT))
    confirmed = {each.partition for each, error in consumer.commit_sync().items() if error is None}
    for record in records:
        tell(verb(record) if record.partition() in confirmed else "refused", record)


def main(bootstrap, group, topic, long_ms, limit=500):
    reading = threading.Thread(target=sys.stdin.read, daemon=True)
    reading.start()
    with ShareConsumer({"bootstrap.servers": bootstrap, "group.id": group, "client.id": "python",
                        "share.acknowledgement.mode": "explicit",
                        "max.poll.records": limit}) as consumer:
        consumer.subscribe([topic])
        while reading.is_alive():
            try:
                records = list(consumer.poll(0.2))
            except KafkaException as error:
                print(error, flush=True)
                time.sleep(0.2)
                continue
            if records:
                work(consumer, records, int(long_ms) / 1000)


if __name__ == "__main__":
    main(*sys.argv[1:])
