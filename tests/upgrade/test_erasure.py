"""A broker without CompactLogs could keep a value, so no erasure begins beside one."""

from tests.cluster.erasing import COMPACTED, erase
from tests.lib.harness import MOLDAU, expect
from tests.upgrade.releases import before
from tests.upgrade.test_rolling import Region, start_released


@before(0, 21)
def test_an_erasure_waits_for_the_last_broker_of_the_release(folder):
    with Region(folder, "eu", 3, start=False) as cluster:
        start_released(cluster)
        cluster.create_topic("people", 1, *COMPACTED)
        cluster.run("produce", "people", "-K", ":", text="ann:secret\n")
        cluster.binary = MOLDAU
        for node in cluster:
            cluster.refuses("cannot erase", "topic", "erase", "people", "ann", "--execute")
            expect(cluster.values("people") == ["secret"], "a tombstone was written")
            node.stop()
            node.command[0] = MOLDAU
            cluster.start(node)
            cluster.wait_for_full_isr("people")
        erase(cluster, "people", "ann")
