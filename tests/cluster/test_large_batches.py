"""A follower with many loops catches up on batches that do not fit into one response together."""

import subprocess

from tests.lib.harness import Cluster, thorough

LOOPS = 32


@thorough
def test_a_large_batch_on_each_loop_does_not_stop_a_follower(folder):
    settings = {"moldau.cores": LOOPS, "min.insync.replicas": 1, "message.max.bytes": 10 << 20}
    with Cluster(folder, ["broker,controller", "broker"], settings) as cluster:
        cluster.create_topic("large", LOOPS)
        cluster.create_topic("small", 1)
        # Node 1 then leads all partitions.
        cluster[2].stop()
        cluster.start(cluster[2])
        cluster.wait_for_full_isr("small", "large")
        value = folder / "value"
        value.write_bytes(bytes(9_500_000))
        produce = ["kcat", "-P", "-b", cluster[1].bootstrap, "-X", "acks=1", "-X",
                   "message.max.bytes=10000000"]
        cluster[2].pause()
        for partition in range(LOOPS):
            subprocess.run([*produce, "-t", "large", "-p", str(partition), value], check=True)
        subprocess.run([*produce, "-t", "small"], input=b"one\n", check=True)
        cluster[2].resume()
        cluster.wait_for_equal_replicas("small")
        cluster.wait_for_equal_replicas("large")
