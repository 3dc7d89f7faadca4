"""Small zstd batches that unpack to much, and every reader that a node has for them."""

import json

from tests.lib.batches import batch_around, varint
from tests.lib.client import Client
from tests.lib.harness import expect
from tests.memory.container import contained

MESSAGE_TOO_LARGE = 10
BLOCK = 1 << 17


def zstd_batch(keys, blocks, window_log=17):
    """A record for each key, with a value of so many blocks. A block takes four bytes."""
    def block(size, content, last=False):
        return (last | (len(content) != size) << 1 | size << 3).to_bytes(3, "little") + content

    frame = bytes.fromhex("28b52ffd00") + bytes([(window_log - 10) << 3])
    for index, key in enumerate(keys):
        fields = b"\0\0" + varint(index) + varint(len(key)) + key.encode() + varint(blocks * BLOCK)
        head = varint(len(fields) + blocks * BLOCK + 1) + fields
        frame += block(len(head), head) + block(BLOCK, b"v") * blocks
        frame += block(1, b"\0", last=index == len(keys) - 1)
    return batch_around(frame, len(keys), codec=4)


def produce(cluster, topic, batch):
    with Client(cluster[1].bootstrap) as client:
        return client.produce(topic, batch, version=7)


def create(cluster, *settings):
    cluster.run("topic", "create", "packed", "--partitions", "1",
                *(word for setting in settings for word in ("--config", setting)))
    cluster.wait("the topic takes records",
                 lambda: produce(cluster, "packed", zstd_batch(["first"], 1)) == 0)


def test_lookups_the_console_and_compaction_read_a_batch_of_240_mb(folder):
    with contained(folder, {"log.cleaner.backoff.ms": 100}) as cluster:
        create(cluster, "moldau.lookup=true", "cleanup.policy=compact", "segment.ms=100",
               "min.cleanable.dirty.ratio=0")
        keys = [f"k{number % 239}" for number in range(240)]
        expect(produce(cluster, "packed", zstd_batch(keys, 8)) == 0, "the batch was refused")

        def offsets():
            _, page = cluster[1].get("/v1/topics/packed/records?order=oldest&limit=3")
            return {record["offset"] for record in json.loads(page)["items"]}

        def compacted():
            produce(cluster, "packed", zstd_batch(["last"], 1))
            found = offsets()
            return 2 in found and 1 not in found

        expect(len(cluster.run("get", "packed", "k200").stdout) == 8 * BLOCK + 1, "a wrong value")
        cluster.wait("compaction has removed the first k0", compacted)
        expect(len(cluster.run("get", "packed", "k0").stdout) == 8 * BLOCK + 1, "a wrong value")


def test_a_batch_that_no_reader_could_hold_is_refused(folder):
    with contained(folder) as cluster:
        create(cluster)
        keys = [str(number) for number in range(240)]
        for name, batch in (("one record of 240 MB", zstd_batch(["k"], 1920)),
                            ("a window of 128 MB", zstd_batch(keys, 8, window_log=27))):
            code = produce(cluster, "packed", batch)
            expect(code == MESSAGE_TOO_LARGE, f"{name} got the error {code}")
        expect(produce(cluster, "packed", zstd_batch(keys[:4], 8, window_log=27)) == 0,
               "a small batch of zstd's level 22 was refused")
