"""This build's switchover against brokers of the release, as receiver and as source."""

import json

from tests.lib.harness import MOLDAU, expect, guards
from tests.links.test_producers import NONE, Producer, same, settled
from tests.upgrade.releases import before, since, version
from tests.upgrade.test_rolling import Region, start_released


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


def restart_as(region, binary):
    region[1].stop()
    region[1].command[0] = binary
    region.start(region[1])


def expect_inherited_by(released, eu, us):
    eu.create_topic("orders", 1)
    ahead, anew = Producer(eu), Producer(eu)
    same([ahead.send(eu, "a"), anew.send(eu, "b")], [NONE] * 2)
    us.link_from(eu, "orders")
    us.wait_for_no_lag("eu", "orders")
    us.run("link", "failover", "eu")
    restart_as(us, released)
    settled(us, lambda: ahead.offer(us, "c", 5))
    settled(us, lambda: anew.offer(us, "d", 0))
    same(us.values("orders"), list("abcd"))


@since(0, 13)
@guards("running-clients")
def test_a_released_leader_knows_the_producers_that_this_build_has_inherited(folder):
    nodes = ["broker,controller", "broker"]
    single = {"default.replication.factor": 1, "min.insync.replicas": 1,
              "offsets.topic.replication.factor": 1}
    with Region(folder, "eu") as eu, Region(folder, "us", nodes, single, start=False) as us:
        start_released(us)
        us[2].stop()
        restart_as(us, MOLDAU)
        expect_inherited_by(us[2].command[0], eu, us)
        # Only a broker before 0.14.0 needs a marker, which takes an offset.
        same(us.records("orders")[2]["offset"], 3 if version() < (0, 14) else 2)


@since(0, 13)
@guards("running-clients")
def test_a_rollback_keeps_the_producers_of_a_promotion_without_a_marker(folder):
    with Region(folder, "eu") as eu, Region(folder, "us", start=False) as us:
        start_released(us)
        released = us[1].command[0]
        restart_as(us, MOLDAU)
        expect_inherited_by(released, eu, us)
        same(us.records("orders")[2]["offset"], 2)


@since(0, 13)
@before(0, 14)
def test_no_rehearsal_begins_on_a_broker_that_would_expose_its_forks(folder):
    with Region(folder, "eu") as eu, Region(folder, "us", start=False) as us:
        start_released(us)
        us.binary = MOLDAU
        eu.create_topic("orders", 1)
        us.link_from(eu, "orders")
        us.wait("it refuses", lambda: "upgrade it" in us.run(
            "link", "rehearse", "eu", status=1).stderr)
        expect("__rehearsal" not in us.run("topic", "list").stdout, "it has created a fork")


@since(0, 20)
@before(0, 21)
@guards("links", "queue")
def test_a_released_mirror_goes_on_but_takes_over_no_ordered_queue(folder):
    with Region(folder, "eu") as eu, Region(folder, "us", start=False) as us:
        start_released(us)
        eu.create_topic("jobs", 1)
        eu.write("jobs", ["a"])
        eu.run("group", "reset", "workers", "--share", "--topic", "jobs", "--to", 0, "--execute")
        eu.run("config", "set", "group", "workers", "moldau.share.order=key",
               "share.delivery.count.limit=7")
        us.link_from(eu, "jobs")
        us.wait("the setting that it knows has come", lambda: [
            each["key"] for each in us.query("config", "describe", "group", "workers")
        ] == ["share.delivery.count.limit"])
        eu.write("jobs", ["b"])
        us.wait("the link copies records", lambda: us.values("jobs") == ["a", "b"])
        us.refuses("moldau.share.order", "link", "switchover", "eu")
        eu.run("config", "unset", "group", "workers", "moldau.share.order")
        us.run("link", "switchover", "eu")
