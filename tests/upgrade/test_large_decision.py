"""A released controller succeeds one that died in the middle of a large decision."""

import contextlib
import re

from tests.bench import simulated_brokers, wire
from tests.lib.harness import MOLDAU, Cluster, expect, guards
from tests.upgrade.releases import RELEASED

TOPICS, PARTITIONS = 3, 8000
APPLIED = "moldau_metadata_offset"


def offline_counts(cluster):
    """Only the active controller reports one, and a busy machine can cause an election."""
    pages = "".join(node.get("/metrics")[1] for node in cluster)
    return set(map(int, re.findall(r"^moldau_cluster_partitions_offline (\d+)$", pages, re.M)))


def log_bytes(node):
    """Without the zeros that may follow the last batch."""
    return sum(len(path.read_bytes().rstrip(b"\0"))
               for path in (node.data / "__cluster_metadata-0").glob("*.log"))


def ask_once_to_be_fenced(port, broker):
    with contextlib.suppress(TimeoutError), wire.connect(port, timeout=0.2) as connection:
        connection.call("BrokerHeartbeat", 0, broker_id=broker.id, broker_epoch=broker.epoch,
                        current_metadata_offset=simulated_brokers.CAUGHT_UP, want_fence=True)


@guards("upgrade")
def test_half_a_fencing_leaves_no_partition_offline(folder):
    cluster = Cluster(folder, ["controller"] * 2, start=False, settings={
        "broker.session.timeout.ms": 120_000, "controller.quorum.fetch.timeout.ms": 5000,
        "default.replication.factor": 3, "min.insync.replicas": 2,
        "offsets.topic.replication.factor": 3})
    by_port = {int(node.controller.split(":")[1]): node for node in cluster}
    quorum = simulated_brokers.Quorum(list(by_port))
    with cluster, contextlib.ExitStack() as stack:
        for node in cluster:
            node.command[0] = RELEASED
        cluster.format()
        for node in cluster:
            node.command[0] = MOLDAU
        cluster.start()
        brokers = [simulated_brokers.SimulatedBroker(quorum, 100 + each) for each in range(3)]
        for broker in brokers:
            stack.enter_context(broker.listener)
            broker.end_heartbeats()
        for number in range(TOPICS):
            quorum.create_topic(f"topic-{number}", PARTITIONS)
        *others, last = brokers
        for broker in others:
            expect(broker.heartbeat(want_fence=True), f"broker {broker.id} is not fenced")

        # Without its follower, the leader gets no further than two of the three batches.
        leader = by_port[quorum.active]
        follower = next(node for node in cluster if node is not leader)
        follower.pause()
        with_first_batch = log_bytes(leader) + 100_000
        ask_once_to_be_fenced(quorum.active, last)
        cluster.wait("the first batch is written", lambda: log_bytes(leader) > with_first_batch)
        for node in cluster:
            node.kill()
            node.command[0] = RELEASED
        cluster.start()

        expect(not last.heartbeat(), "the last broker is fenced")
        quorum.create_topic("later", 1)
        expect(log_bytes(follower) > with_first_batch, "the first batch was not committed")
        offset = max(node.metric(APPLIED) for node in cluster)
        cluster.wait("both have applied it",
                     lambda: all(node.metric(APPLIED) >= offset for node in cluster))
        counts = cluster.wait("a controller is active", lambda: offline_counts(cluster))
        expect(counts == {0}, f"{counts} are offline")
        expect(last.heartbeat(want_fence=True), "the successor does not fence the broker")
        cluster.wait("the whole fencing takes effect",
                     lambda: offline_counts(cluster) == {TOPICS * PARTITIONS + 1})
