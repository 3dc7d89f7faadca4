"""What a node keeps of the partitions that a consumer has read to their end."""

from tests.lib.client import Client, fetch_fields
from tests.lib.harness import Cluster, thorough
from tests.lib.messages import request

PARTITIONS = 1000


@thorough
def test_fetches_that_name_a_partition_twice_keep_no_memory(folder):
    with Cluster(folder, 1, {"moldau.cores": 4}) as cluster:
        cluster.create_topic("t", PARTITIONS)
        fields = fetch_fields("t", [(index, 0) for index in [*range(PARTITIONS), 0]])
        # Another isolation level makes each partition count as changed.
        requests = [request("Fetch", 4, **fields, isolation_level=level) for level in (0, 1)]
        with Client(cluster[1].bootstrap) as connection:
            def fetch(pairs):
                for each in requests * pairs:
                    assert len(connection.exchange(each)) > 30 * PARTITIONS

            fetch(50)
            before = cluster[1].resident_mb()
            fetch(1000)
            assert cluster[1].resident_mb() < before + 20
