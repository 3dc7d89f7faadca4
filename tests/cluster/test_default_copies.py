"""Clusters whose files say nothing about replicas or min.insync.replicas."""

import concurrent.futures

from tests.lib.harness import Cluster, expect, guards

KEYS = ("default.replication.factor", "min.insync.replicas", "offsets.topic.replication.factor")


def without_numbers(folder, roles):
    cluster = Cluster(folder, roles, {"transaction.state.log.num.partitions": 1}, start=False)
    for node in cluster:
        for key in KEYS:
            del node.settings[key]
    cluster.format()
    return cluster


def setting(cluster, kind, name, key):
    shown = cluster.query("config", "describe", kind, name, key)
    return int(next(each["value"] for each in shown if each["key"] == key))


def expect_copies(cluster, topic, replicas, minimum):
    found = ({len(each["replicas"]) for each in cluster.partitions(topic)},
             setting(cluster, "topic", topic, "min.insync.replicas"))
    expect(found == ({replicas}, minimum), f"replicas and minimum of {topic}: {found}")


def use_groups_and_transactions(cluster):
    cluster.run("produce", "automatic", "--transactional-id", "t", text="one\n")
    read = cluster.run("consume", "automatic", "--group", "g", "--from", "beginning",
                       "--exit").stdout
    expect(read == "one\n", f"the group reads {read!r}")


@guards("crash")
def test_three_brokers_keep_three_copies_and_commit_on_two(folder):
    with without_numbers(folder, 3) as cluster:
        cluster.start(cluster[1], cluster[2])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            early = pool.submit(cluster.run, "topic", "create", "early", "--timeout", 60)
            cluster.start()
            early.result()
        use_groups_and_transactions(cluster)
        topics = ("early", "automatic", "__consumer_offsets", "__transaction_state")
        cluster.wait_for_full_isr(*topics)
        for topic in topics:
            expect_copies(cluster, topic, 3, 2)
        expect(setting(cluster, "broker", 1, "default.replication.factor") == 3, "not shown")
        cluster.create_topic("pair", 3, "--replication-factor", 2)
        expect_copies(cluster, "pair", 2, 1)
        report = cluster.run("check", "--json", status=None).stdout
        expect("one-copy" not in report and "min-isr" not in report, report)

        cluster[3].stop()
        cluster.run("topic", "create", "meanwhile")
        expect_copies(cluster, "meanwhile", 3, 2)
        cluster.run("produce", "meanwhile", text="one\n")
        for partition in range(3):
            cluster.run("produce", "pair", "--partition", partition, text="one\n")


@guards("crash")
def test_one_of_three_replicas_does_not_commit(folder):
    with without_numbers(folder, ["controller", "broker", "broker", "broker"]) as cluster:
        cluster.start()
        cluster.create_topic("orders", 1)
        cluster[3].stop()
        cluster[4].stop()
        done = cluster.run("produce", "orders", "--timeout", 2, text="one\n", status=1)
        expect("NOT_ENOUGH_REPLICAS" in done.stderr, done.stderr)
        cluster.set_on_all_brokers("broker", "all", "min.insync.replicas", "1")
        cluster.run("produce", "orders", text="two\n")


def test_one_broker_beside_its_controller_serves_everything(folder):
    with without_numbers(folder, ["controller", "broker"]) as cluster:
        cluster.start()
        use_groups_and_transactions(cluster)
        for topic in "automatic", "__consumer_offsets", "__transaction_state":
            expect_copies(cluster, topic, 1, 1)
