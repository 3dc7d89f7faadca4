"""kminion sees the same directly and through HAProxy, and probes each broker."""

import contextlib
import json
import shutil

from tests.lib.harness import expect, thorough
from tests.operators.operators import GROUPS, PARTITIONS, RECORDS, Monitor, both_ways, fill

RELEASE = "v2.3.5"


def launch(kminion, address, probe_topic):
    file = kminion.log.with_suffix(".yaml")
    file.write_text(json.dumps({
        "kafka": {"brokers": [address]},
        "exporter": {"host": "127.0.0.1", "port": kminion.port},
        "minion": {"endToEnd": {"enabled": True, "probeInterval": "500ms", "topicManagement": {
            "name": probe_topic, "replicationFactor": 2}}}}))
    kminion.launch([shutil.which("kminion")], env={"CONFIG_FILEPATH": file})
    said = kminion.wait("it starts", lambda: kminion.log.read_text().rpartition("\n")[0])
    expect(f'"{RELEASE}"' in said, f"this test is for release {RELEASE}, not for {said}")


def expect_cluster(kminion, brokers):
    kminion.wait_for_values([1], "kminion_kafka_cluster_info", broker_count=str(brokers))
    kminion.wait_for_values([1], "kminion_kafka_topic_info", topic_name="orders",
                            replication_factor="3")
    kminion.wait_for_values(len(GROUPS) * [RECORDS], "kminion_kafka_consumer_group_topic_lag",
                            topic_name="orders")
    kminion.wait_for_values([1], "kminion_exporter_up")


def expect_equal_sizes(kminions, replicas):
    def sizes():
        return [value for kminion in kminions.values() for _, value in kminion.series(
            "kminion_kafka_topic_log_dir_size_total_bytes", topic_name="orders")]

    found = kminions["haproxy"].wait("both have a size", lambda: len(both := sizes()) == 2 and both)
    # Each broker's share of a replica is rounded down.
    expect(0 <= found[0] - found[1] < replicas * PARTITIONS * replicas < found[0], found)


@thorough
def test_it_sees_a_dead_broker_and_each_group_once(folder):
    with both_ways(folder) as (cluster, ways), contextlib.ExitStack() as running:
        fill(cluster)
        kminions = {way: running.enter_context(Monitor(folder, way)) for way in ways}
        for way, kminion in kminions.items():
            launch(kminion, ways[way], f"probe-{way}")
        for way, kminion in kminions.items():
            expect_cluster(kminion, 3)
            kminion.wait("a probe comes back from each broker", lambda kminion=kminion: sum(
                count > 0 for _, count in kminion.series(
                    "kminion_end_to_end_messages_received_total")) == 3)
            probed = cluster.partitions(f"probe-{way}")
            expect(sorted((each["replicas"][0], len(each["replicas"])) for each in probed)
                   == [(1, 2), (2, 2), (3, 2)], probed)
        expect_equal_sizes(kminions, 3)
        cluster[3].kill()
        for kminion in kminions.values():
            expect_cluster(kminion, 2)
        expect_equal_sizes(kminions, 2)
