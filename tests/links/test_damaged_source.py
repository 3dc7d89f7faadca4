"""The source's leader has lost a record, and the replica that has it is down."""

from tests.lib.gaps import wait_at_gap
from tests.lib.harness import expect, guards
from tests.lib.regions import Region


@guards("different-damage")
def test_a_mirror_waits_for_a_record_that_comes_back(folder):
    values = ["first", "second", "third"]
    with (Region(folder, "eu", 3, {"min.insync.replicas": 1}) as eu, Region(folder, "us") as us):
        eu.create_topic("orders", 1, "-r", 2)
        for value in values:
            eu.write("orders", [value])
        last, other = (eu[each] for each in eu.partitions("orders")[0]["replicas"])
        other.stop()
        last.stop()
        segment = last.data / f"orders-0/{0:020}.log"
        segment.write_bytes(segment.read_bytes().replace(b"second", b"damage"))
        eu.start(last)
        wait_at_gap(eu, last, "orders", ["first"])
        us.link_from(eu, "orders")
        us.wait("the mirror waits, or passes the record", lambda: (
            "REPLICA_NOT_AVAILABLE" in str(us.link("eu")) or "third" in us.values("orders")))
        eu.start(other)
        us.wait("the mirror has reached the end", lambda: "third" in us.values("orders"))
        expect(us.values("orders") == values, f"the mirror has {us.values('orders')}")
