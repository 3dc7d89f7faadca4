"""No partition of a fetch starves while memory is short."""

import contextlib
import struct

from tests.lib.harness import expect
from tests.memory import loads
from tests.memory.container import Connection, array, contained, string
from tests.memory.test_batches import plain_batch
from tests.memory.test_stored import SETTINGS, write_to


def bytes_by_partition(connection, partitions):
    """Of the records that one fetch from the beginning brings."""
    asked = array(struct.pack(">iqi", each, 0, loads.MIB) for each in partitions)
    told = connection.call(loads.FETCH, 4, struct.pack(">iiiib", -1, 0, 1, 50 * loads.MIB, 0)
                           + array([string(loads.TOPIC) + asked]))
    sizes, at = {}, 12 + len(string(loads.TOPIC))
    for _ in partitions:
        index, _, _, _, _, size = struct.unpack_from(">ihqqii", told, at)
        sizes[index] = max(size, 0)
        at += 30 + sizes[index]
    return sizes


def test_a_large_batch_is_not_kept_out_by_a_partition_with_an_error(folder):
    with contained(folder, SETTINGS) as cluster:
        cluster.create_topic(loads.TOPIC, 1, "--config", "max.message.bytes=9000000")
        write_to(cluster, loads.TOPIC, [0], plain_batch([(b"k", bytes(8_000_000))]))
        with contextlib.closing(Connection(cluster[1].bootstrap)) as connection:
            sizes = bytes_by_partition(connection, [0, 99])
        expect(sizes[0] > 8_000_000, sizes)


def test_the_first_partition_of_a_fetch_gets_its_turn_on_any_loop(folder):
    consumers, fetches = 48, 12
    with contained(folder, {**SETTINGS, "moldau.cores": 2}) as cluster:
        cluster.create_topic(loads.TOPIC, loads.PARTITIONS)
        write_to(cluster, loads.TOPIC, range(loads.PARTITIONS),
                 plain_batch([(b"k", bytes(900_000))]))

        def served_first(number):
            order = [(number // 2 + each) % loads.PARTITIONS for each in range(loads.PARTITIONS)]
            with contextlib.closing(Connection(cluster[1].bootstrap)) as connection:
                return sum(bytes_by_partition(connection, order)[order[0]] > 0
                           for _ in range(fetches))

        served = loads.at_once(consumers, served_first)
        expect(len(served) == consumers and min(served) == fetches, served)
