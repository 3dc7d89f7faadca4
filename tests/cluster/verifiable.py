"""Kafka's verifiable producer and consumer as a load, and the accounting of what they report."""

import collections
import json

from tests.lib.harness import expect, kafka_tool
from tests.lib.supervisor import Client, Supervisor

RECORDS_PER_SECOND = 200
PARTITIONS = 3
# The tool's own default is no retries. Requests to a paused node are given up sooner than usual.
PRODUCER_SETTINGS = """\
enable.idempotence=true
retries=2147483647
request.timeout.ms=5000
delivery.timeout.ms=600000
max.block.ms=600000
"""
CONSUMER_SETTINGS = "request.timeout.ms=5000\nheartbeat.interval.ms=500\n"


class Tool(Client):
    """A running client, which prints one JSON event a line."""

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.position = 0
        self.found = collections.defaultdict(list)

    def events(self, name):
        """All events of this name so far."""
        text = self.output(self.position)
        self.position += len(text)
        for line in text.splitlines():
            if line.startswith(b'{"'):
                event = json.loads(line)
                self.found[event["name"]].append(event)
        return self.found[name]


def start_tool(supervisor, cluster, name, label, settings, *arguments):
    file = cluster.folder / f"{label}.properties"
    file.write_text(settings)
    return Tool(supervisor, file.with_suffix(".log"),
                [kafka_tool(name), "--bootstrap-server", cluster.bootstrap, "--command-config",
                 file, *arguments], restarts=name == "verifiable-consumer")


def places_of(events):
    return [(each["partition"], each["offset"], int(each["value"])) for each in events]


def account(acknowledged, consumed):
    """Fails unless the consumer saw a log with each acknowledged record once, in order and at the
    offset that the producer was told. Both are lists of (partition, offset, value). A consumer may
    read an offset again after a rebalance, but must then find the same record there."""
    log = {}
    for partition, offset, value in consumed:
        expect(log.setdefault((partition, offset), value) == value,
               f"offset {offset} of partition {partition} had two different records")
    for partition, offset, value in acknowledged:
        found = log.get((partition, offset))
        expect(found == value, f"record {value} was acknowledged at offset {offset} of partition "
                               f"{partition}, and the consumer found {found} there")
    repeated = [value for value, times in collections.Counter(log.values()).items() if times > 1]
    expect(not repeated, f"records are in the log twice: {repeated[:10]}")
    for (partition, offset), value in log.items():
        before = log.get((partition, offset - 1))
        expect(offset == 0 or (before is not None and before < value),
               f"partition {partition}: record {value} at offset {offset} follows {before}")


class Load(Supervisor):
    """`with Load(cluster) as load:` makes a topic, and writes and reads it until the block ends.

    At the end no send may have failed, the consumer must have read every acknowledged record, and
    all replicas must be equal. So every node has to be up by then.
    """

    def __init__(self, cluster, topic="load"):
        super().__init__(self.finish, cluster)
        self.cluster, self.topic, self.group = cluster, topic, f"{topic}-group"
        cluster.create_topic(topic, PARTITIONS)
        # With keys, records go to all partitions at all times.
        self.producer = start_tool(
            self, cluster, "verifiable-producer", "producer", PRODUCER_SETTINGS, "--topic", topic,
            "--acks", -1, "--throughput", RECORDS_PER_SECOND, "--repeating-keys", 30)
        self.consumers = []
        self.replace_consumer()

    def replace_consumer(self):
        """Starts a member of the group. The one before it must have been stopped."""
        self.consumer = start_tool(
            self, self.cluster, "verifiable-consumer", f"consumer-{len(self.consumers)}",
            CONSUMER_SETTINGS, "--topic", self.topic, "--group-id", self.group, "--verbose")
        self.consumers.append(self.consumer)

    def __enter__(self):
        try:
            self.wait_for_progress()
        except BaseException:
            self.destroy()
            raise
        return self

    def acknowledged(self):
        failed = self.producer.events("producer_send_error")
        expect(not failed, f"{len(failed)} sends failed, the first: {failed[:1]}")
        return places_of(self.producer.events("producer_send_success"))

    def consumed(self):
        return [place for each in self.consumers for place in places_of(each.events("record_data"))]

    def wait_for_progress(self):
        """Until each partition has acknowledged a record that was sent from now on, the consumer
        has read those records, and it has committed offsets again."""
        # What the producer reports next may have been acknowledged before now.
        newest = max((value for _, _, value in self.acknowledged()), default=0) + RECORDS_PER_SECOND

        def fresh(places):
            return len({partition for partition, _, value in places if value > newest})

        self.cluster.wait("all partitions acknowledge",
                          lambda: fresh(self.acknowledged()) == PARTITIONS)
        self.cluster.wait("the consumer reads on", lambda: fresh(self.consumed()) == PARTITIONS)
        before = self.commits()
        self.cluster.wait("the consumer commits", lambda: self.commits() > before)

    def commits(self):
        return sum(each["success"] for each in self.consumer.events("offsets_committed"))

    def finish(self):
        self.wait_for_progress()
        self.producer.stop()
        acknowledged = self.acknowledged()
        ends = {(partition, offset) for partition, offset, _ in acknowledged}
        self.cluster.wait("the consumer has read all that was acknowledged", lambda: ends <= {
            (partition, offset) for partition, offset, _ in self.consumed()})
        self.consumer.stop()
        account(acknowledged, self.consumed())
        # The consumer may have read a record before a failover lost it.
        read = self.cluster.run("consume", self.topic, "--from", "beginning", "--exit", "--json")
        account(acknowledged, places_of(map(json.loads, read.stdout.splitlines())))
        self.cluster.wait_for_full_isr(self.topic)
        self.cluster.wait_for_equal_replicas(self.topic)
        print(f"      {len(acknowledged)} acknowledged records are accounted for", flush=True)
