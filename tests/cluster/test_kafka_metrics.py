"""Metrics under Kafka's names have the values that Kafka has on the day of tests/kafka/metrics."""

import os

from tests.cluster.test_finished_producers import INVALID_TXN_STATE, Producer
from tests.kafka.metrics.day import falling_counters, series_of
from tests.kafka.metrics.sides import moldau_day, page_of
from tests.lib import messages
from tests.lib.harness import Cluster, expect

TOPICS, REPLICAS = "kafka_server_brokertopicmetrics_", "kafka_server_replicamanager_"
REQUESTS = "kafka_network_requestmetrics_requests_total"
MAX_LAG = "kafka_server_replicafetchermanager_maxlag"
FAR_BEHIND = range(1000, 2000)
# After each step: a name, some labels, and the sum over the nodes or a range for it.
WANTED = {
    "morning": [
        (REQUESTS, {"request": "FetchConsumer"}, 0),
        (REQUESTS, {"request": "FetchFollower"}, range(1, 10**9)),
        ("kafka_server_raftmetrics_current_state", {"current_state": "follower"}, 1),
        ("kafka_server_raftmetrics_current_state", {"current_state": "observer"}, 2),
        ("kafka_server_raftchannelmetrics_incoming_byte_total", {}, range(1, 10**9)),
        ("kafka_controller_kafkacontroller_activebrokercount", {}, 2 * 3),
        ("kafka_server_socket_server_metrics_connection_count", {"listener": "CONTROLLER"},
         range(3, 100))],
    "traffic": [
        (REQUESTS, {"request": "FetchConsumer"}, 20),
        (f"{TOPICS}messagesin_total", {"topic": "orders"}, 2400),
        (f"{TOPICS}messagesin_total", {"topic": "__consumer_offsets"}, range(11, 14))],
    "bad_requests": [
        (f"{TOPICS}failedproducerequests_total", {"topic": "orders"}, 1),
        (f"{TOPICS}failedfetchrequests_total", {"topic": "orders"}, 0),
        (f"{TOPICS}bytesrejected_total", {"topic": "orders"}, 60_072)],
    "move_runs": [
        (f"{REPLICAS}underreplicatedpartitions", {}, 0),
        ("moldau_partitions_under_replicated", {}, 0),
        (f"{REPLICAS}reassigningpartitions", {}, 1), ("moldau_partitions_reassigning", {}, 1),
        (MAX_LAG, {}, FAR_BEHIND), ("moldau_follower_lag_records_max", {}, FAR_BEHIND)],
    "move_ends": [(f"{REPLICAS}reassigningpartitions", {}, 0), (MAX_LAG, {}, 0)],
    "leader_changes": [
        (f"{TOPICS}failedproducerequests_total", {"topic": "orders"}, 1),
        (f"{TOPICS}failedfetchrequests_total", {"topic": "orders"}, 0),
        ("kafka_network_requestchannel_responsequeuesize", {}, 0)],
    "slow_follower": [
        (f"{REPLICAS}underreplicatedpartitions", {}, 1),
        (f"{REPLICAS}isrshrinks_total", {}, range(1, 10)),
        ("kafka_server_fetcherlagmetrics_consumerlag", {"topic": "orders", "partition": "0"},
         FAR_BEHIND)],
    "dead_broker": [("kafka_controller_kafkacontroller_offlinepartitionscount", {}, 2 * 1)],
    "unclean_election": [("kafka_controller_controllerstats_uncleanleaderelections_total", {}, 1)],
}
SERIES_IN_THE_MORNING = {f"{REPLICAS}leadercount": 3, "kafka_broker_info": 3,
                         "kafka_controller_kafkacontroller_activecontrollercount": 2,
                         "kafka_topic_partitions": 3}


def values_of(cluster, name, labels):
    return [value for node in cluster if node.is_up for own, has, value in series_of(page_of(node))
            if own == name and labels.items() <= has.items()]


def judge(cluster, step):
    for name, labels, wanted in WANTED.get(step, ()):
        allowed = wanted if isinstance(wanted, range) else [wanted]

        def is_right(name=name, labels=labels, allowed=allowed):
            values = values_of(cluster, name, labels)
            return values and int(sum(values)) in allowed

        cluster.wait(f"at {step} {name} {labels} is {wanted}", is_right)
    if step == "morning":
        counts = {name: len(values_of(cluster, name, {})) for name in SERIES_IN_THE_MORNING}
        expect(counts == SERIES_IN_THE_MORNING, f"the numbers of series are {counts}")


def test_a_day_has_kafkas_values_and_no_counter_falls(folder):
    pages = moldau_day(folder, {"replica.lag.time.max.ms": 4000,
                                "broker.session.timeout.ms": 15_000}, judge)
    falling = falling_counters(pages)
    expect(not falling, "\n".join(falling))


def test_the_check_of_a_transaction_is_no_failed_request(folder):
    with Cluster(folder, 1) as cluster, messages.Connection(cluster[1].bootstrap) as connection:
        cluster.create_topic("out", 1)
        cluster.run("produce", "out", "--transactional-id", "first", text="a\n")
        error, _ = Producer(cluster, connection, "without a partition", version=1).send()
        failed = values_of(cluster, TOPICS + "failedproducerequests_total", {"topic": "out"})
        expect((error, failed) == (INVALID_TXN_STATE, [0]), (error, failed))


def test_a_restart_shrinks_no_isr_and_a_bad_log_is_an_offline_replica(folder):
    with Cluster(folder, ["controller", "broker", "broker"]) as cluster:
        def total(name):
            return sum(values_of(cluster, REPLICAS + name, {}))

        cluster.create_topic("pair", 1)
        cluster.run("produce", "pair", text="one\n")
        follower = cluster[5 - cluster.leader("pair").id]
        follower.stop()
        cluster.wait_until_out_of_isr(follower, "pair")
        cluster.start(follower)
        cluster.wait("the ISR has grown", lambda: total("isrexpands_total") == 1)
        expect(total("isrshrinks_total") == total("offlinereplicacount") == 0, "a false alarm")
        follower.stop()
        next((follower.data / "pair-0").glob("*.log")).chmod(0)
        if os.getuid() == 0:
            follower.command[:0] = ["setpriv", "--bounding-set=-dac_override,-dac_read_search",
                                    "--inh-caps=-all"]
        cluster.start(follower)
        cluster.wait("the replica is offline", lambda: total("offlinereplicacount") == 1)
