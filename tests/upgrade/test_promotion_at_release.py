"""This build's switchover against brokers of the release, as receiver and as source."""

import json

from harness import MOLDAU, expect
from releases import before
from test_rolling import Region, start_released


@before(0, 4)
def test_a_switchover_claims_no_more_than_released_brokers_have_checked(folder):
    with Region(folder, "eu") as eu, Region(folder, "us", start=False) as us:
        start_released(us)
        us.binary = MOLDAU
        eu.create_topic("orders", 1)
        eu.write("orders", ["a"])
        us.link_from(eu, "orders")
        eu.link_from(us, "orders")
        us.wait_for_no_lag("eu", "orders")
        us.refuses("cannot look", "link", "switchover", "eu", "--dry-run")
        eu.write("orders", ["b"])
        told = json.loads(us.run("link", "switchover", "eu", "--json").stdout)
        expect(not told["nothing_lost"] and not told["offsets_carried"], told)
        us.write("orders", ["c"])
        eu.wait_for_no_lag("us", "orders")
        eu.switch_over_without_loss("us")
        expect(eu.values("orders") == ["a", "b", "c"], eu.values("orders"))
