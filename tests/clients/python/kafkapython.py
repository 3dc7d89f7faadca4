"""kafka-python through the checks of checks.py."""

import itertools
import queue
import sys
import threading
import time

import kafka
from kafka import admin
from kafka.coordinator.assignors.cooperative_sticky import CooperativeStickyAssignor

import checks

SECONDS_MAX = 20


class Member(kafka.ConsumerRebalanceListener):
    """Polls all the time, on a thread of its own. When a join ends between two polls, this release
    forgets to take what it was assigned and sends no heartbeat any more (join_group_async() in its
    coordinator/base.py). Members that are polled in turn keep each other in that state."""

    def __init__(self, bootstrap, group, topic, options):
        self.owned, self.lost = set(), 0
        self.consumer = kafka.KafkaConsumer(
            bootstrap_servers=bootstrap, group_id=group, auto_offset_reset="earliest",
            enable_auto_commit=False, heartbeat_interval_ms=200, session_timeout_ms=6000, **options)
        self.consumer.subscribe([topic], listener=self)
        self.lock, self.closed, self.polled = threading.Lock(), False, queue.SimpleQueue()
        threading.Thread(target=self.run, daemon=True).start()

    def run(self):
        coordinator = self.consumer._coordinator
        while True:
            with self.lock:
                if self.closed:
                    return
                if coordinator.rejoining and not coordinator.need_rejoin():
                    coordinator.request_rejoin()
                self.polled.put(self.consumer.poll(timeout_ms=50))
            time.sleep(0.001)  # Whoever waits for the lock gets it.

    def on_partitions_assigned(self, assigned):
        self.owned = self.owned | {each.partition for each in assigned}

    def on_partitions_revoked(self, revoked):
        self.owned = self.owned - {each.partition for each in revoked}
        self.lost += len(revoked)

    def poll(self):
        return seen_in(itertools.chain.from_iterable(self.polled.get(timeout=SECONDS_MAX).values()))

    def commit(self, topic, partition, offset):
        where = kafka.TopicPartition(topic, partition)
        with self.lock:
            self.consumer.commit({where: kafka.OffsetAndMetadata(offset, "", -1)})

    def close(self):
        with self.lock:
            self.closed = True
            self.consumer.close()


def seen_in(messages):
    return [checks.Seen(each.partition, each.offset, each.key, each.value, each.timestamp)
            for each in messages]


class Client:
    version = kafka.__version__

    def __init__(self, bootstrap):
        self.bootstrap = bootstrap
        self.admin = kafka.KafkaAdminClient(bootstrap_servers=bootstrap)
        self.producers = {}

    def create(self, topic, partitions):
        self.admin.create_topics({topic: {"num_partitions": partitions, "replication_factor": -1}})

    def partitions(self, topic):
        [described] = self.admin.describe_topics([topic])
        return len(described["partitions"])

    def produce(self, topic, records, codec):
        if codec not in self.producers:
            self.producers[codec] = kafka.KafkaProducer(
                bootstrap_servers=self.bootstrap, enable_idempotence=True,
                compression_type=None if codec == "none" else codec)
        sent = [self.producers[codec].send(topic, each.value, each.key, partition=each.partition,
                                           timestamp_ms=each.time) for each in records]
        for each in sent:
            each.get(timeout=SECONDS_MAX)

    def read(self, topic, partition, offset, count):
        consumer = kafka.KafkaConsumer(bootstrap_servers=self.bootstrap,
                                       consumer_timeout_ms=SECONDS_MAX * 1000)
        where = kafka.TopicPartition(topic, partition)
        try:
            consumer.assign([where])
            consumer.seek(where, offset)
            return seen_in(itertools.islice(consumer, count))
        finally:
            consumer.close()

    def offset_at(self, topic, partition, time):
        where = kafka.TopicPartition(topic, partition)
        consumer = kafka.KafkaConsumer(bootstrap_servers=self.bootstrap)
        try:
            return consumer.offsets_for_times({where: time})[where].offset
        finally:
            consumer.close()

    def topics(self):
        return self.admin.list_topics()

    def groups(self):
        return [group["group_id"] for group in self.admin.list_groups()]

    def config(self, topic):
        described = self.admin.describe_configs([admin.ConfigResource("topic", topic)],
                                                config_filter="all")
        return {name: entry["value"] for name, entry in described["topic"][topic].items()}

    def set_config(self, topic, key, value):
        self.admin.alter_configs([admin.ConfigResource("topic", topic, {key: value})])

    def delete(self, topic):
        self.admin.delete_topics([topic])

    def member(self, group, topic, instance=None, cooperative=False):
        options = {"group_instance_id": instance} if instance else {}
        if cooperative:
            options["partition_assignment_strategy"] = [CooperativeStickyAssignor]
        return Member(self.bootstrap, group, topic, options)


checks.run(Client(sys.argv[1]))
