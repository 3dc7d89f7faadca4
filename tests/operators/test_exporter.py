"""kafka_exporter sees the same directly and through HAProxy."""

import contextlib
import subprocess

from tests.lib.harness import expect, thorough
from tests.operators.operators import GROUPS, PARTITIONS, RECORDS, Monitor, both_ways, fill

RELEASE = "1.9.0"


def expect_health(exporter, in_sync):
    for metric, value in (("replicas", 3), ("in_sync_replica", in_sync),
                          ("under_replicated_partition", int(in_sync < 3))):
        exporter.wait_for_values(PARTITIONS * [value], f"kafka_topic_partition_{metric}",
                                 topic="orders")
    exporter.wait_for_values(len(GROUPS) * [RECORDS], "kafka_consumergroup_lag_sum")


@thorough
def test_it_sees_a_dead_broker_and_each_group_once(folder):
    said = subprocess.check_output(["kafka_exporter", "--version"], stderr=subprocess.STDOUT,
                                   text=True)
    expect(f"version {RELEASE} " in said, f"this test is for release {RELEASE}, not for {said}")
    with both_ways(folder) as (cluster, ways), contextlib.ExitStack() as running:
        fill(cluster)
        exporters = []
        for way, address in ways.items():
            # With the first version, which is its default, it does not tell its software.
            for version in "2.0.0", "3.6.0":
                exporters.append(running.enter_context(Monitor(folder, f"{way}-{version}")))
                exporters[-1].launch(["kafka_exporter", f"--kafka.server={address}",
                                      f"--kafka.version={version}", "--refresh.metadata=1s",
                                      f"--web.listen-address={exporters[-1].address}"])
        for exporter in exporters:
            expect_health(exporter, 3)
        cluster[3].kill()
        cluster.wait_until_out_of_isr(cluster[3], "orders")
        preferred = [int(each["replicas"][0] != 3) for each in cluster.partitions("orders")]
        for exporter in exporters:
            expect_health(exporter, 2)
            exporter.wait_for_values(preferred, "kafka_topic_partition_leader_is_preferred",
                                     topic="orders")
