"""The defaults of topics when only the brokers' files have them."""

from tests.lib.harness import Cluster, expect

KEYS = ("num.partitions", "default.replication.factor", "min.insync.replicas")


def test_a_separate_controller_uses_the_defaults_of_the_brokers(folder):
    with Cluster(folder, ["controller", "broker", "broker"], dict.fromkeys(KEYS, 2),
                 start=False) as cluster:
        def expect_replicas(topic, wanted):
            cluster.wait_for_full_isr(topic)
            found = [len(each["replicas"]) for each in cluster.partitions(topic)]
            expect(found == wanted, f"the partitions of {topic} have {found} replicas")

        for key in KEYS:
            del cluster[1].settings[key]
        cluster.format()
        cluster.start()
        cluster.run("topic", "create", "asked")
        expect_replicas("asked", [2, 2])
        shown = cluster.run("config", "describe", "topic", "asked", "min.insync.replicas").stdout
        expect("2" in shown.split(), shown)

        # As in Kafka, the controller's own value counts for requests, and the broker's for the
        # topics that it creates automatically.
        cluster[1].stop()
        cluster[1].settings["num.partitions"] = 3
        cluster.start()
        cluster.run("topic", "create", "asked-later")
        expect_replicas("asked-later", [2, 2, 2])
        cluster.run("produce", "automatic", text="record\n")
        expect_replicas("automatic", [2, 2])
