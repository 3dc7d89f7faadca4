"""No partition of a fetch starves while memory is short."""

from tests.lib.batches import Record, batch
from tests.lib.client import Client, fetch_fields, partitions_in
from tests.lib.harness import expect
from tests.memory import loads
from tests.memory.container import contained
from tests.memory.test_stored import SETTINGS, write_to


def bytes_by_partition(connection, partitions):
    """Of the records that one fetch from the beginning brings."""
    fields = fetch_fields(loads.TOPIC, [(each, 0) for each in partitions])
    fetched = connection.call("Fetch", 4, **fields | {"max_bytes": 50 * loads.MIB})
    return {each["partition_index"]: len(each["records"] or b"") for each in partitions_in(fetched)}


def test_a_large_batch_is_not_kept_out_by_a_partition_with_an_error(folder):
    with contained(folder, SETTINGS) as cluster:
        cluster.create_topic(loads.TOPIC, 1, "--config", "max.message.bytes=9000000")
        write_to(cluster, loads.TOPIC, [0], batch(Record(bytes(8_000_000), b"k")))
        with Client(cluster[1].bootstrap) as connection:
            sizes = bytes_by_partition(connection, [0, 99])
        expect(sizes[0] > 8_000_000, sizes)


def test_the_first_partition_of_a_fetch_gets_its_turn_on_any_loop(folder):
    consumers, fetches = 48, 12
    with contained(folder, {**SETTINGS, "moldau.cores": 2}) as cluster:
        cluster.create_topic(loads.TOPIC, loads.PARTITIONS)
        write_to(cluster, loads.TOPIC, range(loads.PARTITIONS),
                 batch(Record(bytes(900_000), b"k")))

        def served_first(number):
            order = [(number // 2 + each) % loads.PARTITIONS for each in range(loads.PARTITIONS)]
            with Client(cluster[1].bootstrap) as connection:
                return sum(bytes_by_partition(connection, order)[order[0]] > 0
                           for _ in range(fetches))

        served = loads.at_once(consumers, served_first)
        expect(len(served) == consumers and min(served) == fetches, served)
