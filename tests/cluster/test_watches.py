"""What a node keeps of the partitions that a consumer has read to their end."""

import pathlib
import re
import socket
import struct

from tests.lib.harness import Cluster, thorough

FETCH, PARTITIONS = 1, 1000


def full_fetch(partitions, isolation):
    request = struct.pack(">hhih", FETCH, 4, 1, -1)
    request += struct.pack(">iiiibih1si", -1, 0, 1, 1 << 20, isolation, 1, 1, b"t", len(partitions))
    request += b"".join(struct.pack(">iqi", index, 0, 1 << 20) for index in partitions)
    return struct.pack(">i", len(request)) + request


def memory_mb(node):
    status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
    return int(re.search(r"VmRSS:\s+(\d+)", status)[1]) >> 10


@thorough
def test_fetches_that_name_a_partition_twice_keep_no_memory(folder):
    with Cluster(folder, 1, {"moldau.cores": 4}) as cluster:
        cluster.create_topic("t", PARTITIONS)
        host, port = cluster[1].bootstrap.split(":")
        # Another isolation level makes each partition count as changed.
        requests = [full_fetch([*range(PARTITIONS), 0], isolation) for isolation in (0, 1)]
        with socket.create_connection((host, int(port)), 60) as connection:
            responses = connection.makefile("rb")

            def fetch(pairs):
                for request in requests * pairs:
                    connection.sendall(request)
                    (size,) = struct.unpack(">i", responses.read(4))
                    assert len(responses.read(size)) > 30 * PARTITIONS

            fetch(50)
            before = memory_mb(cluster[1])
            fetch(1000)
            assert memory_mb(cluster[1]) < before + 20
