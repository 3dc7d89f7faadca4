"""aiokafka through the checks of checks.py, which call it from outside of its event loop."""

import asyncio
import os
import sys
import threading

import aiokafka
from aiokafka import admin
from aiokafka.errors import for_code

import checks

SECONDS_MAX = 30
LOOP = asyncio.new_event_loop()
threading.Thread(target=LOOP.run_forever, daemon=True).start()


def wait(coroutine):
    return asyncio.run_coroutine_threadsafe(coroutine, LOOP).result(SECONDS_MAX)


async def started(kind, *arguments, **options):
    """Its clients look for the running loop when they are made."""
    client = kind(*arguments, **options)
    await client.start()
    return client


def refuse_errors(results):
    """The admin client hands on what the node answered: (name, code, message)."""
    for name, code, *message in results:
        if code:
            raise for_code(code)(f"{name}: {message}")


class Member(aiokafka.ConsumerRebalanceListener):
    def __init__(self, bootstrap, group, topic, options):
        self.owned, self.lost = set(), 0
        self.consumer = wait(started(
            aiokafka.AIOKafkaConsumer, bootstrap_servers=bootstrap, group_id=group,
            auto_offset_reset="earliest", enable_auto_commit=False, heartbeat_interval_ms=200,
            session_timeout_ms=6000, **options))
        self.consumer.subscribe([topic], listener=self)

    def on_partitions_assigned(self, assigned):
        self.owned = {each.partition for each in assigned}

    def on_partitions_revoked(self, revoked):
        self.owned = self.owned - {each.partition for each in revoked}
        self.lost += len(revoked)

    def poll(self):
        return seen_in(wait(self.consumer.getmany(timeout_ms=50)))

    def commit(self, topic, partition, offset):
        wait(self.consumer.commit({aiokafka.TopicPartition(topic, partition): offset}))

    def close(self):
        wait(self.consumer.stop())


def seen_in(polled):
    return [checks.Seen(each.partition, each.offset, each.key, each.value, each.timestamp)
            for batch in polled.values() for each in batch]


class Client:
    version = aiokafka.__version__

    def __init__(self, bootstrap):
        self.bootstrap = bootstrap
        self.admin = wait(started(admin.AIOKafkaAdminClient, bootstrap_servers=bootstrap))
        self.producers = {}

    def create(self, topic, partitions):
        # It cannot ask for the cluster's default.
        replicas = 3 if "MATRIX_CLUSTER" in os.environ else 1
        wanted = admin.NewTopic(topic, num_partitions=partitions, replication_factor=replicas)
        refuse_errors(wait(self.admin.create_topics([wanted])).topic_errors)

    def partitions(self, topic):
        [described] = wait(self.admin.describe_topics([topic]))
        return len(described["partitions"])

    def produce(self, topic, records, codec):
        if codec not in self.producers:
            self.producers[codec] = wait(started(
                aiokafka.AIOKafkaProducer, bootstrap_servers=self.bootstrap, linger_ms=5,
                enable_idempotence=True, compression_type=None if codec == "none" else codec))
        wait(self.send_all(topic, records, self.producers[codec]))

    @staticmethod
    async def send_all(topic, records, producer):
        sent = [await producer.send(topic, each.value, each.key, partition=each.partition,
                                    timestamp_ms=each.time) for each in records]
        await asyncio.gather(*sent)

    def read(self, topic, partition, offset, count):
        return wait(self.read_some(aiokafka.TopicPartition(topic, partition), offset, count))

    async def read_some(self, where, offset, count):
        seen = []
        async with aiokafka.AIOKafkaConsumer(bootstrap_servers=self.bootstrap) as consumer:
            consumer.assign([where])
            consumer.seek(where, offset)
            while len(seen) < count:
                seen += seen_in(await consumer.getmany(max_records=count - len(seen),
                                                       timeout_ms=1000))
        return seen

    def offset_at(self, topic, partition, time):
        return wait(self.look_up(aiokafka.TopicPartition(topic, partition), time))

    async def look_up(self, where, time):
        async with aiokafka.AIOKafkaConsumer(bootstrap_servers=self.bootstrap) as consumer:
            return (await consumer.offsets_for_times({where: time}))[where].offset

    def topics(self):
        return wait(self.admin.list_topics())

    def groups(self):
        return [group for group, *_ in wait(self.admin.list_consumer_groups())]

    def config(self, topic):
        asked = admin.config_resource.ConfigResource("topic", topic)
        [answer] = wait(self.admin.describe_configs([asked]))
        [(code, message, _, name, entries)] = answer.resources
        refuse_errors([(name, code, message)])
        return {name: value for name, value, *_ in entries}

    def set_config(self, topic, key, value):
        wanted = admin.config_resource.ConfigResource("topic", topic, {key: value})
        [answer] = wait(self.admin.alter_configs([wanted]))
        refuse_errors([(name, code, message) for code, message, _, name in answer.resources])

    def delete(self, topic):
        refuse_errors(wait(self.admin.delete_topics([topic])).topic_error_codes)

    def member(self, group, topic, instance=None, cooperative=False):
        if cooperative:
            raise checks.Beyond("it has no incremental rebalance")
        options = {"group_instance_id": instance} if instance else {}
        return Member(self.bootstrap, group, topic, options)

    def close(self):
        for producer in self.producers.values():
            wait(producer.stop())
        wait(self.admin.close())


CLIENT = Client(sys.argv[1])
checks.run(CLIENT)
CLIENT.close()
