"""Tiered storage keeps to its shares while it copies and downloads more than the container has."""

from tests.lib.batches import Record, batch
from tests.lib.client import Client, fetch_fields
from tests.lib.harness import expect, thorough
from tests.lib.messages import request
from tests.memory import loads
from tests.memory.container import contained
from tests.memory.test_stored import write_to

PARTITIONS, BATCHES, VALUE_BYTES = 32, 10, 900_000
# The share, and on each of two cores one download beyond it, which has two batches at most.
CACHED_BYTES_MAX = (256 << 20) // 40 + 2 * 2 * VALUE_BYTES


def read_partition(cluster, partition):
    """Fetches each batch. Returns the largest size of the cache that it has seen."""
    cached = 0
    with Client(cluster[1].bootstrap) as connection:
        for offset in range(BATCHES):
            asked = request("Fetch", 5,
                            **fetch_fields("t", [(partition, offset)]) | {"max_wait_ms": 500})
            cluster.wait(f"offset {offset} of t-{partition} is read",
                         lambda asked=asked: len(connection.exchange(asked)) > VALUE_BYTES)
            cached = max(cached, cluster[1].metric("moldau_tier_cache_bytes"))
    return cached


@thorough
def test_copies_and_downloads_of_many_partitions_at_once(folder):
    store = folder / "store"
    store.mkdir()
    settings = {"remote.log.storage.system.enable": "true", "moldau.tier.url": f"file://{store}",
                "remote.log.manager.task.interval.ms": 200, "moldau.log.sync": "os"}
    with contained(folder, settings) as cluster:
        cluster.create_topic("t", PARTITIONS)
        cluster.run("config", "set", "topic", "t", "retention.ms=-1")
        records = batch(Record(bytes(VALUE_BYTES), b"k"))
        for partition in list(range(PARTITIONS)) * BATCHES:
            write_to(cluster, "t", [partition], records)
        cluster.run("config", "set", "topic", "t", "remote.storage.enable=true",
                    "local.retention.ms=1")
        cluster.run("tier", "sync")
        cluster.wait("the first segments have left the disk",
                     lambda: not any(cluster[1].data.glob(f"t-*/{0:020}.log")))

        cached = loads.at_once(PARTITIONS, lambda partition: read_partition(cluster, partition))
        expect(len(cached) == PARTITIONS, "a consumer was cut off")
        expect(0 < max(cached) <= CACHED_BYTES_MAX, f"downloads took {max(cached)} bytes")
        downloaded = cluster[1].metric("moldau_tier_downloaded_bytes_total")
        expect(downloaded >= PARTITIONS * BATCHES * VALUE_BYTES, f"{downloaded} were downloaded")
