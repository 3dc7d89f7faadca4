"""librdkafka as a user of partition 0 of a tiered topic.

usage: tiered_user.py write BOOTSTRAP TOPIC FIRST COUNT   transactions of 50; it aborts every third
       tiered_user.py read BOOTSTRAP TOPIC OFFSET         prints the committed numbers up to the end
       tiered_user.py search BOOTSTRAP TOPIC NUMBER       finds that record by its time
"""

import sys

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

RECORD_BYTES = 4000
FIRST_TIME = 1_700_000_000_000


def write(bootstrap, topic, first, count):
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": topic,
                         "retry.backoff.ms": 10})
    producer.init_transactions()
    for begin in range(first, first + count, 50):
        producer.begin_transaction()
        for number in range(begin, begin + 50):
            producer.produce(topic, str(number).ljust(RECORD_BYTES), str(number), partition=0,
                             timestamp=FIRST_TIME + number)
        producer.flush()
        if begin // 50 % 3 == 1:
            producer.abort_transaction()
        else:
            producer.commit_transaction()


def consumer_of(bootstrap):
    return Consumer({"bootstrap.servers": bootstrap, "group.id": "reader",
                     "auto.offset.reset": "error", "enable.auto.commit": False,
                     "enable.partition.eof": True, "check.crcs": True,
                     "fetch.error.backoff.ms": 50})


def read(bootstrap, topic, offset):
    consumer = consumer_of(bootstrap)
    consumer.assign([TopicPartition(topic, 0, offset)])
    while True:
        message = consumer.poll(1)
        if message is None:
            continue
        if message.error() is None:
            print(int(message.value()))
        elif message.error().code() == KafkaError._PARTITION_EOF:
            return
        else:
            raise KafkaException(message.error())


def search(bootstrap, topic, number):
    asked = TopicPartition(topic, 0, FIRST_TIME + number)
    print(consumer_of(bootstrap).offsets_for_times([asked], timeout=60)[0].offset)


if __name__ == "__main__":
    {"write": write, "read": read, "search": search}[sys.argv[1]](
        sys.argv[2], sys.argv[3], *map(int, sys.argv[4:]))
