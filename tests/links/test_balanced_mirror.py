"""Balancing in clusters that a link joins."""

from tests.cluster.balanced import (
    SETTINGS, STANDING_MOVES, TOPIC, set_balance, wait_for_state, write_batches,
)
from tests.lib.harness import expect, guards
from tests.lib.regions import Region, numbered


@guards("links", "moves")
def test_settings_stay_in_each_cluster_and_a_moved_mirror_goes_on(folder):
    off = {**SETTINGS, "moldau.balance.enable": "false"}
    with Region(folder, "eu", 1, off) as eu, Region(folder, "us", 1, off) as us:
        set_balance(eu, "enable", "true")
        set_balance(eu, "exclude.topics", "orders")
        wait_for_state(eu, "idle")
        eu.create_topic("orders", 2)
        eu.write("orders", numbered("a", 0, 50), "-K", ":")
        us.link_from(eu, "orders")
        us.wait_for_no_lag("eu", "orders")
        new = us.add_node("broker")
        new.settings["broker.rack"] = "us/2"
        new.format(cluster_id=us.id)
        us.start(new)
        expect(us.query("cluster")["balancing"] == "off", "the link has turned balancing on")

        set_balance(us, "enable", "true")
        us.wait("the topic that only the source excludes is spread", lambda: sorted(
            each["replicas"] for each in us.partitions("orders")) == [[1], [2]])
        eu.write("orders", numbered("b", 0, 50), "-K", ":")
        us.wait("the mirror has every record", lambda: us.records("orders") == eu.records("orders"))


def test_a_move_in_the_source_gives_a_new_mirror_no_further_replica(folder):
    single = {"default.replication.factor": 1, "min.insync.replicas": 1}
    with (Region(folder, "eu", 1, SETTINGS | STANDING_MOVES) as eu,
          Region(folder, "us", 2, single) as us):
        eu.create_topic(TOPIC, 2)
        write_batches(eu, 2)
        # Of two partitions the smaller one moves.
        eu.run("produce", TOPIC, "--partition", 1, text="v" * 10_000 + "\n")
        new = eu.add_node("broker")
        new.settings["broker.rack"] = "eu/2"
        new.format(cluster_id=eu.id)
        eu.start(new)
        eu.wait("both brokers know that the first partition moves", lambda: all(
            len(eu.partitions(TOPIC, node)[0]["replicas"]) == 2 for node in eu))
        us.link_from(eu, TOPIC)
        us.wait_for_no_lag("eu", TOPIC)
        mirrored = us.wait("the mirror is listed", lambda: us.partitions(TOPIC))
        expect(all(len(each["replicas"]) == 1 for each in mirrored), mirrored)
