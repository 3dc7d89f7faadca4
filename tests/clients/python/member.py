"""A librdkafka member of a group with the consumer protocol: member.py BOOTSTRAP GROUP TOPIC.

A TOPIC that begins with ^ is a regular expression, which the broker resolves. It prints the events
that Kafka's verifiable consumer prints, and leaves the group on SIGTERM. For
tests/cluster/test_consumer_protocol.py.
"""

import json
import signal
import sys
import threading

from confluent_kafka import Consumer, KafkaException


def tell(name, **fields):
    print(json.dumps({"name": name, **fields}), flush=True)


def teller(name):
    return lambda _, partitions: tell(name, partitions=[
        {"topic": each.topic, "partition": each.partition} for each in partitions])


def commit(consumer):
    try:
        consumer.commit(asynchronous=False)
        tell("offsets_committed", success=True)
    except KafkaException as error:
        tell("offsets_committed", success=False, error=str(error))


def main(bootstrap, group, topic):
    stopped = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopped.set())
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group,
                         "group.protocol": "consumer", "enable.auto.commit": False,
                         "auto.offset.reset": "earliest"})
    consumer.subscribe([topic], on_assign=teller("partitions_assigned"),
                       on_revoke=teller("partitions_revoked"), on_lost=teller("partitions_revoked"))
    while not stopped.is_set():
        records = [each for each in consumer.consume(500, 0.1) if each.error() is None]
        for each in records:
            tell("record_data", partition=each.partition(), offset=each.offset(),
                 value=each.value().decode())
        if records:
            commit(consumer)
    consumer.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
