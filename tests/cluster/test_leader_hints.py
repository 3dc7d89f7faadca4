"""What a response says of a partition's leader (KIP-951)."""

from tests.lib.harness import Cluster, expect
from tests.lib.messages import ask

CURRENT_LEADER = 1


def test_a_fetch_gets_no_hint_without_a_leader(folder):
    with Cluster(folder, 3) as cluster:
        cluster.create_topic("orders", 3, "--replication-factor", 1)
        cluster[3].stop()

        def with_leaderless():
            topics = ask(cluster[1], "Metadata", 12, topics=None)["topics"]
            return [topic for topic in topics if topic["name"] == "orders"
                    and any(each["leader_id"] < 0 for each in topic["partitions"])]

        [topic] = cluster.wait("a partition has no leader", with_leaderless)
        wanted = [{"partition": each["partition_index"], "partition_max_bytes": 100}
                  for each in topic["partitions"] if each["leader_id"] != 1]
        response = ask(cluster[1], "Fetch", 16,
                       topics=[{"topic_id": topic["topic_id"], "partitions": wanted}])
        hints = [each.tags.get(CURRENT_LEADER) for each in response["responses"][0]["partitions"]]
        leaders = [int.from_bytes(hint[:4], signed=True) for hint in hints if hint]
        expect(leaders == [2], f"the hints name the leaders {leaders}")
