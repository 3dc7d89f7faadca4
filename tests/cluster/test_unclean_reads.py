"""What `moldau consume` reads when unclean elections replace records that it has printed."""

import subprocess

from tests.lib.harness import MOLDAU, Cluster, expect, guards
from tests.lib.messages import ask


@guards("crash")
def test_a_consumer_skips_nothing_after_two_unclean_elections(folder):
    with Cluster(folder, ["broker,controller", "broker", "broker"]) as cluster:
        first, second, printed = cluster[2], cluster[3], folder / "printed"
        ask(cluster[1], "CreateTopics", 7, name="t", num_partitions=-1, replication_factor=-1,
            assignments=[{"broker_ids": [2, 3]}], configs=[
                {"name": "min.insync.replicas", "value": "1"},
                {"name": "unclean.leader.election.enable", "value": "true"}])
        cluster.wait_for_full_isr("t")
        cluster.run("produce", "t", text="common\n")
        second.kill()
        cluster.run("produce", "t", text="a\nb\nc\n", via=cluster[1])
        first.stop()
        cluster.start(second)
        cluster.run("produce", "t", text="lost\n", via=cluster[1])
        with printed.open("w") as out, subprocess.Popen(
                [MOLDAU, "consume", "t", "--from", "beginning", "-b", cluster[1].bootstrap],
                stdout=out, stderr=out) as consumer:
            try:
                cluster.wait("it reads the second log", lambda: "lost" in printed.read_text())
                second.stop()
                cluster.start(first)
                cluster.wait("it ends, or reads the first log", lambda: (
                    consumer.poll() is not None or "c" in printed.read_text().split()))
            finally:
                consumer.kill()
        text = printed.read_text()
        expect("truncated to offset 1 after it was read up to 2" in text, f"it has printed {text}")
