"""What a running producer is told by a cluster that was restored from the store."""

from tests.lib.harness import guards
from tests.links.test_producers import (
    ABORTABLE, FENCED, NONE, NOT_ENOUGH_REPLICAS, OUT_OF_ORDER, Producer, same, settled,
)
from tests.tier.sites import Site


def offset_of(site, producer, value, sequence):
    return settled(site, lambda: producer.offer(site, value, sequence))["base_offset"]


@guards("restore", "running-clients")
def test_producers_go_on_at_a_restored_cluster(folder):
    with Site(folder, "old") as old:
        old.tiered("orders")
        plain, idle = Producer(old), Producer(old)
        done, torn, stale = (Producer(old, name) for name in ("done", "torn", "stale"))
        for producer, value in (plain, "a"), (plain, "b"), (idle, "c"), (done, "d"), (stale, "e"):
            same(producer.send(old, value), NONE)
        same([done.end(old, hears=False), stale.end(old)], [NONE, NONE])
        old.wait("both have committed",
                 lambda: "e" in old.read("orders", "--isolation", "read_committed"))
        old.tier("sync")
        same(torn.send(old, "lost"), NONE)
        old.lose()
    with Site(folder, "new") as new:
        new.restore(old)
        same([done.end(new), torn.end(new)], [NONE, ABORTABLE])
        same(offset_of(new, plain, "a", 0), 0)
        plain.sequence += 3  # as if the store had not got these
        same(plain.send(new, "f"), NONE)
        torn.recover(new)
        same([torn.send(new, "g"), torn.end(new)], [NONE, NONE])
        Producer(new, "stale")
        same(stale.end(new, commit=False), FENCED)
        new[1].kill()
        new.start()
        same(offset_of(new, idle, "c", 0), 2)
        new.wait("each record is there once",
                 lambda: new.read("orders", "--isolation", "read_committed") == list("abcdefg"))
        new.tier("sync")
        new.lose()
    with Site(folder, "third") as third:
        third.restore(new)
        same(offset_of(third, idle, "c", 0), 2)
        third.tier("sync")
        third.lose()
    with Site(folder, "fourth") as fourth:
        fourth.restore(third)
        offset_of(fourth, idle, "begins again", 0)
        same(fourth.read("orders")[-1], "begins again")


@guards("running-clients")
def test_a_batch_that_cannot_be_compared_is_not_acknowledged(folder):
    with Site(folder, "old") as old:
        old.tiered("orders")
        producer = Producer(old)
        same([producer.send(old, value) for value in "ab"], [NONE, NONE])
        old.tier("sync")
        old.lose()
    with Site(folder, "new") as new:
        new.restore(old)
        same(Producer(new).send(new, "c"), NONE)
        hidden = {path: path.read_bytes() for path in new.objects("*.log")}
        for path in hidden:
            path.unlink()
        same(producer.offer(new, "x", 1)["error_code"], NOT_ENOUGH_REPLICAS)
        for path, content in hidden.items():
            path.write_bytes(content)
        same(offset_of(new, producer, "b", 1), 1)
        new.run("topic", "trim", "orders", "--before", 2, "--execute")
        same([producer.offer(new, "x", n)["error_code"] for n in (0, 1)], [OUT_OF_ORDER] * 2)
