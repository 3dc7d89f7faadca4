"""A cluster balances itself while a client counts its records."""

import json
import time

from tests.cluster.balanced import (
    SETTINGS, STANDING_MOVES, TOPIC, Counted, add_broker, replicas, set_balance, shares,
    wait_for_shares, wait_for_state, write_batches,
)
from tests.lib.harness import PATIENT_QUERY_SECONDS, Cluster, expect, guards

# Where nothing is to happen there is no state to wait for. A stall only weakens the check.
SOME_ROUNDS_SECONDS = 3


class Balanced(Cluster):
    query_seconds = PATIENT_QUERY_SECONDS

    def __init__(self, folder, roles, settings=None):
        super().__init__(folder, roles, {**SETTINGS, **(settings or {})})


def wait_for_reason(cluster, reason):
    """Node 1 is the only controller."""
    series = f'moldau_balance_moves_total{{reason="{reason}"}}'
    cluster.wait(f"{series} has grown", lambda: cluster[1].metric(series) > 0)
    cluster.wait_for_line(cluster[1], rf"move {TOPIC}-\d+ from .* reason: {reason}")


@guards("moves")
def test_a_new_broker_gets_its_share_and_a_dead_one_is_rebuilt(folder):
    with Balanced(folder, ["broker,controller", "broker", "broker"]) as cluster:
        cluster.create_topic(TOPIC, 8)
        with Counted(cluster):
            add_broker(cluster)
            wait_for_shares(cluster, {1: 6, 2: 6, 3: 6, 4: 6})
            wait_for_reason(cluster, "replicas")
            cluster.wait_for_full_isr(TOPIC)
            cluster[2].kill()
            cluster[2].erase()
            set_balance(cluster, "down.ms", 1000)
            wait_for_shares(cluster, {1: 8, 3: 8, 4: 8})
            wait_for_reason(cluster, "dead")


@guards("moves")
def test_racks_are_repaired(folder):
    with Balanced(folder, ["broker,controller", "broker"], {"broker.rack": "a"}) as cluster:
        cluster.create_topic(TOPIC, 4)
        with Counted(cluster):
            add_broker(cluster, {"broker.rack": "b"})
            wait_for_shares(cluster, {1: 2, 2: 2, 3: 4})
            wait_for_reason(cluster, "rack")


@guards("moves")
def test_a_restart_and_a_large_outage_move_nothing(folder):
    roles = ["broker,controller", "broker", "broker", "broker"]
    settings = {"min.insync.replicas": 1, "broker.session.timeout.ms": 20_000}
    with Balanced(folder, roles, settings) as cluster:
        cluster.create_topic(TOPIC, 12, "--replication-factor", 2)
        wait_for_shares(cluster, {1: 6, 2: 6, 3: 6, 4: 6})
        before = replicas(cluster)

        def expect_no_move():
            time.sleep(SOME_ROUNDS_SECONDS)
            expect(replicas(cluster) == before, f"{before} became {replicas(cluster)}")

        with Counted(cluster):
            cluster[4].stop()
            expect_no_move()
            cluster[3].stop()
            cluster.wait("two brokers are fenced", lambda: [
                each["state"] for each in cluster.query("cluster")["brokers"]].count("away") == 2)
            set_balance(cluster, "down.ms", 0)
            wait_for_state(cluster, "blocked")
            cluster.wait("check names the outage", lambda: "half or more" in " ".join(
                cluster.run("check", status=None).stdout.split()))
            expect(cluster[1].metric("moldau_balance_blocked") == 1, "the metric is silent")
            expect_no_move()
            set_balance(cluster, "down.ms", 900_000)
            cluster.start()
            wait_for_state(cluster, "idle")
            expect(cluster[1].metric("moldau_balance_blocked") == 0, "the metric stays")
            expect_no_move()


@guards("moves")
def test_controller_source_and_target_are_killed_amid_a_move(folder):
    with Balanced(folder, 3, STANDING_MOVES) as cluster:
        cluster.create_topic(TOPIC, 4)
        with Counted(cluster):
            # At this rate, each start of the target copies one batch of each partition.
            cluster.wait("each partition has many batches", lambda: all(
                cluster[1].digest(TOPIC, partition)[0] > 25_000 for partition in range(4)))
            target = add_broker(cluster)
            moves = cluster.wait("moves run", lambda: cluster.query("cluster", "moves"))
            moving = moves[0]["partition"]
            for choose in (cluster.active_controller, lambda: cluster.leader(TOPIC, moving),
                           lambda: target):
                victim = choose()
                victim.kill()
                cluster.wait_until_out_of_isr(victim, TOPIC)
                cluster.start(victim)
                cluster.wait("all but the target are in sync", lambda: all(
                    len(each["isr"]) >= 3 for each in cluster.partitions(TOPIC)))
            expect(shares(cluster).total() > 12, "the moves have ended before the kills")
            set_balance(cluster, "rate", 50_000_000)
            wait_for_shares(cluster, {1: 3, 2: 3, 3: 3, 4: 3})


def test_a_replica_that_is_being_added_is_no_problem(folder):
    with Balanced(folder, 1, STANDING_MOVES) as cluster:
        cluster.create_topic(TOPIC, 2, "--config", "min.insync.replicas=2")
        write_batches(cluster, 2)
        add_broker(cluster)
        cluster.wait("the leader knows of a move", lambda: any(
            len(each["replicas"]) == 2 for each in cluster.partitions(TOPIC, cluster[1])))
        write_batches(cluster, 2)
        for kind in ("under-replicated", "under-min-isr"):
            expect(cluster[1].metric(f'moldau_problems{{kind="{kind}"}}') == 0, kind)
        seen = cluster.query("cluster")
        expect(seen["healthy"] and seen["partitions_short_of_replicas"] == 0, seen)
        expect("1 partition is moving" in cluster.run("cluster").stdout, "the move is hidden")
        findings = json.loads(cluster.run("check", "--json", status=None).stdout)
        expect(not {"under-replicated", "below-min-isr"} & {each["rule"] for each in findings},
               findings)
        listed = {each["topic"]: each["replicas"] for each in cluster.query("topic", "list")}
        expect(listed[TOPIC] == 1, listed)
        expect(cluster.query("cluster", "moves"), "the move has ended")


def test_a_move_within_a_rack_keeps_the_verdict(folder):
    cluster = Balanced(folder, 3, STANDING_MOVES | {"min.insync.replicas": 2})
    for node in cluster:
        node.settings["broker.rack"] = f"r{node.id}/a"
    with cluster:
        cluster.create_topic(TOPIC, 2)
        write_batches(cluster, 2)
        add_broker(cluster, {"broker.rack": "r1/a"})
        cluster.wait("every broker knows of a move", lambda: all(
            any(len(each["replicas"]) == 4 for each in cluster.partitions(TOPIC, node))
            for node in cluster))
        cluster.wait("the cluster is healthy, and could lose a rack or a region", lambda: all(
            map(cluster.query("cluster").get, ("healthy", "can_lose_a_rack", "can_lose_a_region"))))
        cluster.wait("the metric agrees", lambda: "\nmoldau_can_lose_a_rack 1" in
                     cluster.active_controller().get("/metrics")[1])
        expect(cluster.query("cluster", "moves"), "the move has ended")


@guards("moves")
def test_a_replaced_node_keeps_the_replicas_that_it_is_copying(folder):
    slow = {"replica.fetch.max.bytes": 1}
    with Balanced(folder, ["broker,controller", "broker", "broker", "broker"], slow) as cluster:
        cluster.create_topic(TOPIC, 4)
        wait_for_shares(cluster, {1: 3, 2: 3, 3: 3, 4: 3})
        write_batches(cluster, 4)
        before = replicas(cluster)
        throttled = ",".join(f"{index}:4" for index in range(4))
        cluster.set_on_all_brokers("topic", TOPIC, "follower.replication.throttled.replicas",
                                   throttled)
        cluster.set_on_all_brokers("broker", "all", "follower.replication.throttled.rate", "1")
        cluster[4].kill()
        cluster.wait_until_out_of_isr(cluster[4], TOPIC)
        cluster[4].erase()
        cluster[4].format()
        cluster.start(cluster[4])
        set_balance(cluster, "down.ms", 2000)
        time.sleep(2 + SOME_ROUNDS_SECONDS)
        expect(any(len(each["isr"]) == 2 for each in cluster.partitions(TOPIC)), "it has caught up")
        expect(replicas(cluster) == before, f"{before} became {replicas(cluster)}")
        cluster.set_on_all_brokers("broker", "all", "follower.replication.throttled.rate",
                                   "100000000")
        cluster.wait_for_full_isr(TOPIC)
        cluster.wait_for_equal_replicas(TOPIC)


@guards("moves")
def test_new_brokers_get_their_share_of_the_bytes(folder):
    def is_even():
        sizes = [sum(each["data_bytes"] for each in broker["dirs"])
                 for broker in cluster.query("cluster")["brokers"]]
        return all(abs(size * len(sizes) / sum(sizes) - 1) <= 0.1 for size in sizes)

    with Balanced(folder, ["broker,controller", "broker"]) as cluster:
        kilobytes = (8000, 6000, 4000, 3000, 2000, 1000, 500, 200, 100, 50, 20, 8)
        cluster.create_topic(TOPIC, len(kilobytes), "--replication-factor", 2)
        for partition, size in enumerate(kilobytes):
            cluster.run("produce", TOPIC, "--partition", partition,
                        text=("v" * 2000 + "\n") * (size // 2))
        add_broker(cluster)
        add_broker(cluster)
        cluster.wait("the bytes are even, and nothing moves",
                     lambda: is_even() and cluster.query("cluster")["balancing"] == "idle")
        wait_for_shares(cluster, {1: 6, 2: 6, 3: 6, 4: 6})
        found = cluster.run("consume", TOPIC, "--from", "beginning", "--exit").stdout.count("\n")
        expect(found == sum(kilobytes) // 2, f"{found} records")
