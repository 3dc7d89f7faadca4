"""A released broker leads a topic that this build has promoted."""

from tests.lib.harness import MOLDAU, guards
from tests.lib.regions import Region
from tests.links.test_producers import NONE, Producer, same, settled
from tests.upgrade.releases import RELEASED, restart_as, start_released


def expect_inherited(eu, us):
    eu.create_topic("orders", 1)
    ahead, anew = Producer(eu), Producer(eu)
    same([ahead.send(eu, "a"), anew.send(eu, "b")], [NONE] * 2)
    us.link_from(eu, "orders")
    us.wait_for_no_lag("eu", "orders")
    us.run("link", "failover", "eu")
    restart_as(us, us[1], RELEASED)
    settled(us, lambda: ahead.offer(us, "c", 5))
    settled(us, lambda: anew.offer(us, "d", 0))
    same(us.values("orders"), list("abcd"))
    same(us.records("orders")[2]["offset"], 2)


@guards("running-clients")
def test_a_released_leader_knows_the_producers_that_this_build_has_inherited(folder):
    nodes = ["broker,controller", "broker"]
    single = {"default.replication.factor": 1, "min.insync.replicas": 1,
              "offsets.topic.replication.factor": 1}
    with Region(folder, "eu") as eu, Region(folder, "us", nodes, single, start=False) as us:
        start_released(us)
        us[2].stop()
        restart_as(us, us[1], MOLDAU)
        expect_inherited(eu, us)


@guards("running-clients")
def test_a_rollback_keeps_the_producers_of_a_promotion_without_a_marker(folder):
    with Region(folder, "eu") as eu, Region(folder, "us", start=False) as us:
        start_released(us)
        restart_as(us, us[1], MOLDAU)
        expect_inherited(eu, us)
