"""The verdict on racks, and the moves and obstacles of balancing, in Chromium."""

import re

from tests.console import scene
from tests.console.api import Api
from tests.console.browser import see, tab_of


def test_a_lost_rack_blocks_and_a_new_broker_fills(folder):
    with (scene.cluster_of(folder, ("eu/a", "eu/b", "us/a")) as cluster,
          tab_of(f"http://127.0.0.1:{cluster[1].http}", folder) as tab):
        api = Api(cluster[1].http)
        cluster.create_topic("orders", 2)
        for partition in range(2):
            cluster.run("produce", "orders", "-p", partition, text=("x" * 9999 + "\n") * 800)
        tab.open("/", "could lose a rack safely", "could not lose a region safely",
                 "Records could be lost with region eu", "moldau.min.insync.regions=2")
        tab.page.screenshot(path=folder / "racks.png", full_page=True)
        tab.open("/moves", "balancing: off")
        cluster.run("config", "set", "broker", "all", *(f"moldau.balance.{each}" for each in (
            "enable=true", "interval.ms=300", "down.ms=1000", "disk.percent=100", "rate=100000")))
        tab.shows("balancing: idle")

        cluster[3].stop()
        # The request may fail while the quorum elects a leader.
        blocked = cluster.wait("an obstacle",
                               lambda: api.call("GET", "/v1/moves", status=None).get("blocked"))
        tab.shows("balancing: blocked", blocked[0]["why"])
        tab.inspect("blocked")
        tab.page.screenshot(path=folder / "blocked.png")
        cluster.wait("the command has the finding", lambda: "balance-blocked" in [
            each["rule"] for each in cluster.query("cluster")["findings"]])

        new = cluster.add_node("broker")
        new.settings["broker.rack"] = "us/a"
        new.format()
        cluster.start(new)
        tab.shows("balancing: moving", re.compile(r"B\s*[1-9]\d? %"))
        see(tab.page.locator(".finding")).to_have_count(0)
        tab.page.screenshot(path=folder / "moving.png")
        cluster.run("config", "unset", "broker", "all", "moldau.balance.rate")
        tab.shows("balancing: idle", "No partition is moving")
