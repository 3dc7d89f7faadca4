"""A day in the life of a cluster. It uses only Kafka's protocol, so either product can play it."""

import re

from tests.lib.batches import batch
from tests.lib.harness import expect
from tests.lib.messages import ask

# Node 2 is there so that one of the controllers is a standby.
ROLES = ["controller", "broker,controller", "broker", "broker"]
SETTINGS = {
    "auto.create.topics.enable": "false", "auto.leader.rebalance.enable": "false",
    "min.insync.replicas": 1, "default.replication.factor": 2, "log.retention.ms": -1,
    "offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 2,
    "group.initial.rebalance.delay.ms": 0, "message.max.bytes": 50_000,
    # Each fetch brings one batch, so that a throttled replica stays far behind.
    "replica.fetch.max.bytes": 1000,
    # A busy machine must not cause elections or fence a broker.
    "controller.quorum.fetch.timeout.ms": 60_000, "controller.quorum.request.timeout.ms": 20_000,
    "broker.session.timeout.ms": 40_000, "replica.lag.time.max.ms": 10_000,
}
OFFSETS = "__consumer_offsets"
RECORDS, RECORD_BYTES, BACKLOG_BATCHES = 10, 1000, 200
END = 20 * RECORDS  # of the partitions without the backlog
THROTTLED_BYTES_PER_SECOND = 3000
OUT_OF_RANGE, CORRUPT, NOT_LEADER, TOO_LARGE, NOT_ENOUGH_REPLICAS, BAD_TIME = 1, 2, 6, 10, 19, 32
TOPIC, BROKER = 2, 4
PREFERRED, UNCLEAN = 0, 1


def series_of(page):
    """Name, labels and value of each line of /metrics."""
    return [(name, dict(re.findall(r'(\w+)="([^"]*)"', labels)), float(value))
            for name, labels, value in re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", page, re.M)]


def falling_counters(pages):
    """`pages` has the /metrics of each node at each step. A series that ends counts as falling,
    unless its topic was deleted."""
    found, last = [], {}
    for step, of_nodes in pages.items():
        for node, page in of_nodes.items():
            counters = set(re.findall(r"^# TYPE (\w+) (?:counter|histogram|summary)$", page, re.M))
            now = {(name, str(labels)): value for name, labels, value in series_of(page)
                   if re.sub("_(count|sum|bucket)$", "", name) in counters
                   and "quantile" not in labels and labels.get("topic") != "scratch"}
            found += [f"{step}: {' '.join(key)} of node {node} falls from {before:g} to "
                      f"{now.get(key)}" for key, before in last.get(node, {}).items()
                      if now.get(key, 0) < before]
            last[node] = now
    return found


class Day:
    """`log_end(node, topic, partition)` reads a replica's end from the node's metrics."""

    def __init__(self, cluster, log_end):
        self.cluster, self.log_end = cluster, log_end
        self.batch = batch(*[b"v" * RECORD_BYTES] * RECORDS)

    def play(self):
        """Yields the name of each step when the cluster has come to rest after it."""
        for step in (self.morning, self.traffic, self.bad_requests, self.move_runs, self.move_ends,
                     self.leader_changes, self.slow_follower, self.dead_broker,
                     self.unclean_election, self.deletion):
            step()
            yield step.__name__

    def morning(self):
        for topic, partitions in (("orders", 3), ("scratch", 1), (OFFSETS, 1)):
            rows = [{"partition_index": each, "broker_ids": [2, 3]} for each in range(partitions)]
            self.insist("CreateTopics", 5, "topics", name=topic, num_partitions=-1,
                        replication_factor=-1, assignments=rows, configs=[])
            for partition in range(partitions):
                self.wait_for(topic, partition, 2, [2, 3])
        self.configure(TOPIC, "scratch", {"min.insync.replicas": 2})

    def traffic(self):
        self.write("orders", 0, BACKLOG_BATCHES)
        for topic, partition in (("orders", 1), ("orders", 2), ("scratch", 0)):
            self.write(topic, partition, END // RECORDS)
        for offset in range(0, END, RECORDS):
            expect(self.fetch(2, 1, offset) == 0, "a fetch has failed")
        self.cluster.wait("the coordinator serves", lambda: self.committed(2) is not None)
        # A scrape would fetch a record of a group that is behind, to learn its age.
        for offset in range(END - 9, END + 1):
            self.insist("OffsetCommit", 8, "topics", "partitions", group_id="readers", member_id="",
                        name="orders", partition_index=2, committed_offset=offset)
        member = {"group_id": "members", "member_id": ""}
        joined = self.insist("JoinGroup", 3, **member, session_timeout_ms=1_800_000,
                             rebalance_timeout_ms=60_000, protocol_type="test")
        member |= {"member_id": joined["member_id"], "generation_id": joined["generation_id"]}
        self.insist("SyncGroup", 2, **member)

    def bad_requests(self):
        damaged = self.batch[:-2] + b"w" + self.batch[-1:]
        errors = [self.produce(2, "orders", 1, each) for each in (
            batch(b"v" * 60_000), damaged, batch(b"v", age=-10**9))]
        errors.append(self.fetch(2, 1, 10**6))
        expect(errors == [TOO_LARGE, CORRUPT, BAD_TIME, OUT_OF_RANGE], f"the errors are {errors}")

    def move_runs(self):
        self.configure(BROKER, "4", {"follower.replication.throttled.rate":
                                     THROTTLED_BYTES_PER_SECOND})
        self.throttle("0:4")
        self.assign("orders", 0, [3, 4])
        self.wait_for("orders", 0, 2, [2, 3])
        self.wait_for_copies(0)

    def move_ends(self):
        self.throttle("")
        self.wait_for("orders", 0, 3, [3, 4])
        self.cluster.wait("the old replica is gone",
                          lambda: self.log_end(self.cluster[2], "orders", 0) is None)

    def leader_changes(self):
        for topic, partition in (("orders", 1), (OFFSETS, 0)):
            self.assign(topic, partition, [3, 2])
            self.elect(PREFERRED, topic, partition)
            self.wait_for(topic, partition, 3, [2, 3])
        self.cluster.wait("the new coordinator serves", lambda: self.committed(3) == END)
        self.cluster.wait("the old one has resigned", lambda: self.committed(2) is None)
        # As each client does, these ask the old leader once more.
        errors = [self.produce(2, "orders", 1, self.batch), self.fetch(2, 1, 0)]
        expect(errors == [NOT_LEADER] * 2, f"the old leader responds with {errors}")
        self.write("orders", 1, 5, leader=3)

    def slow_follower(self):
        self.throttle("0:4")
        self.cluster[4].pause()
        for _ in range(BACKLOG_BATCHES):
            expect(self.produce(3, "orders", 0, self.batch, acks=1) == 0, "a write has failed")
        self.wait_for("orders", 0, 3, [3])
        self.cluster[4].resume()
        self.wait_for("orders", 0, 3, [3])
        self.wait_for_copies(BACKLOG_BATCHES * RECORDS)

    def dead_broker(self):
        self.cluster[3].kill()
        self.wait_for("orders", 0, -1)
        for topic, partition in (("orders", 1), ("orders", 2), ("scratch", 0), (OFFSETS, 0)):
            self.wait_for(topic, partition, 2, [2])
        self.cluster.wait("the coordinator is back", lambda: self.committed(2) == END)
        error = self.produce(2, "scratch", 0, self.batch)
        expect(error == NOT_ENOUGH_REPLICAS, f"a write below min.insync.replicas gets {error}")

    def unclean_election(self):
        self.elect(UNCLEAN, "orders", 0)
        self.wait_for("orders", 0, 4, [4])

    def deletion(self):
        self.insist("DeleteTopics", 4, "responses", topic_names=["scratch"])
        self.cluster.wait("the topic is gone",
                          lambda: self.log_end(self.cluster[2], "scratch", 0) is None)

    def insist(self, api, version, *path, **given):
        """`path` leads through the response's lists to the error code."""
        found = response = ask(self.cluster[2], api, version, **{"timeout_ms": 50_000} | given)
        for name in path:
            found = found[name][0]
        expect(found["error_code"] == 0, f"{api}: {response}")
        return response

    def brokers(self):
        return [node for node in self.cluster if node.is_up and "broker" in node.roles]

    def configure(self, kind, name, settings):
        resource = {"resource_type": kind, "resource_name": name}
        nodes = [self.cluster[int(name)]] if kind == BROKER else self.brokers()
        response = ask(nodes[0], "IncrementalAlterConfigs", 1, **resource, configs=[
            {"name": key, "value": str(value)} for key, value in settings.items()])
        expect(response["responses"][0]["error_code"] == 0, response)

        def has_them(node):
            result = ask(node, "DescribeConfigs", 4, **resource, configuration_keys=list(settings))
            return {each["name"]: each["value"] for each in result["results"][0]["configs"]} == {
                key: str(value) for key, value in settings.items()}

        self.cluster.wait(f"the brokers have {settings}", lambda: all(map(has_them, nodes)))

    def throttle(self, replicas):
        self.configure(TOPIC, "orders", {"follower.replication.throttled.replicas": replicas})

    def assign(self, topic, partition, replicas):
        self.insist("AlterPartitionReassignments", 0, "responses", "partitions", name=topic,
                    partition_index=partition, replicas=replicas)

    def elect(self, kind, topic, partition):
        self.insist("ElectLeaders", 2, "replica_election_results", "partition_result",
                    election_type=kind, topic_partitions=[{"topic": topic,
                                                           "partitions": [partition]}])

    def produce(self, node, topic, partition, records, acks=-1):
        response = ask(self.cluster[node], "Produce", 9, acks=acks, timeout_ms=50_000, name=topic,
                       index=partition, records=records)
        return response["responses"][0]["partition_responses"][0]["error_code"]

    def write(self, topic, partition, batches, leader=2):
        for _ in range(batches):
            error = self.produce(leader, topic, partition, self.batch)
            expect(error == 0, f"a write to {topic}-{partition} gets error {error}")

    def fetch(self, node, partition, offset):
        """From version 11 on, a follower of Kafka responds as the leader would."""
        response = ask(self.cluster[node], "Fetch", 10, replica_id=-1, max_wait_ms=0,
                       topic="orders", partition=partition, fetch_offset=offset,
                       partition_max_bytes=len(self.batch), forgotten_topics_data=[])
        return response["responses"][0]["partitions"][0]["error_code"]

    def committed(self, node):
        """None while the node does not serve the group."""
        response = ask(self.cluster[node], "OffsetFetch", 7, group_id="readers",
                       topics=[{"name": "orders", "partition_indexes": [2]}])
        return None if response["error_code"] else (
            response["topics"][0]["partitions"][0]["committed_offset"])

    def wait_for(self, topic, partition, leader, isr=None):
        """Until each broker has that in its metadata, and the leader acts on it."""
        def knows(node):
            response = ask(node, "Metadata", 9, topics=[{"name": topic}],
                           allow_auto_topic_creation=False)
            return any((each["partition_index"], each["leader_id"]) == (partition, leader)
                       and isr in (None, sorted(each["isr_nodes"]))
                       for each in response["topics"][0]["partitions"])

        def leads():
            response = ask(self.cluster[leader], "ListOffsets", 6, replica_id=-1, name=topic,
                           partition_index=partition, timestamp=-1)
            return response["topics"][0]["partitions"][0]["error_code"] == 0

        self.cluster.wait(f"{topic}-{partition} has the leader {leader} and the ISR {isr}",
                          lambda: all(map(knows, self.brokers())) and (leader < 0 or leads()))

    def wait_for_copies(self, start):
        """A follower learns how far it is behind from a response, and the first may be old."""
        self.cluster.wait("the throttled replica copies", lambda: (
            self.log_end(self.cluster[4], "orders", 0) or 0) >= start + 3 * RECORDS)
