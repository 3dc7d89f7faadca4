"""Balancing in clusters that a link joins."""

from balanced import SETTINGS, set_balance, wait_for_state
from harness import expect, guards
from regions import Region, numbered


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
