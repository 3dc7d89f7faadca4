"""moldau.log.defer: acknowledged records that only the journal has."""

import json

from tests.lib import segments
from tests.lib.harness import Cluster, expect, guards

ONE_CORE = {"moldau.cores": 1}
FIRST = "x" * 70_000  # a smaller segment defers nothing


def write(cluster, values):
    values.append(f"value-{len(values)}" if values else FIRST)
    cluster.run("produce", "t", text=values[-1] + "\n")


def in_segment(node):
    return len(list(segments.batches(node.data / f"t-0/{0:020}.log")))


def write_until_deferred(cluster, values):
    cluster.wait("the segment lacks records",
                 lambda: write(cluster, values) or in_segment(cluster[1]) < len(values) - 2)


def kill_with_deferred(cluster, values):
    """On a slow machine the node may write them before the kill."""
    for _ in range(5):
        write_until_deferred(cluster, values)
        cluster[1].kill()
        if in_segment(cluster[1]) < len(values):
            return
        cluster.start()
    expect(False, "the segment has every record after each kill")


def expect_served(cluster, values):
    served = cluster.run("consume", "t", "--from", "beginning", "--exit").stdout.split()
    expect(served == values, f"{served[1:]} instead of {values[1:]}")


def expect_dumped(cluster, values):
    dump = cluster.run("log", "dump", cluster[1].data / "t-0", "--records").stdout
    expect(dump.count("value-") == len(values) - 1, dump[-2000:])


@guards("crash")
def test_commands_and_a_start_find_what_only_the_journal_has(folder):
    with Cluster(folder, 1, ONE_CORE | {"moldau.log.defer": "always"}) as cluster:
        cluster.create_topic("t", 1)
        values = []
        write_until_deferred(cluster, values)
        expect_dumped(cluster, values)
        expect_served(cluster, values)
        kill_with_deferred(cluster, values)
        expect_dumped(cluster, values)
        for command in "check", "repair":
            done = cluster.run("log", command, cluster[1].data / "t-0", "--json")
            found = json.loads(done.stdout)
            expect(found["batches"] == len(values) and not found["findings"], found)
        cluster.start()
        expect_served(cluster, values)


@guards("crash")
def test_by_default_writes_are_deferred_only_while_kafka_is_barred(folder):
    with Cluster(folder, 1, ONE_CORE) as cluster:
        values = []

        def expect_no_deferral():
            for _ in range(5):
                write(cluster, values)
                expect(in_segment(cluster[1]) == len(values), "Kafka would miss a record")

        cluster.create_topic("t", 1)
        expect_no_deferral()
        cluster.run("cluster", "features", "upgrade", "moldau.version=9")
        write_until_deferred(cluster, values)
        cluster.run("cluster", "features", "downgrade", "moldau.version=0")
        cluster.create_topic("after-the-downgrade", 1)
        cluster.wait("the segment has all", lambda: in_segment(cluster[1]) == len(values))
        expect_no_deferral()
