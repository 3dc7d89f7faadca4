"""Replicas of tiered topics that move, partitions that are added, and starts that are raised."""

from tests.lib.harness import expect, guards
from tests.tier import cold
from tests.tier.cold import ALL, COUNT
from tests.tier.sites import Site
from tests.tier.test_tiered_topics import (
    EARLIEST, LATEST, client, committed, first_local, local_bytes, offset,
)

ROLES = ["broker,controller", "broker", "broker"]
ONE_REPLICA = {"default.replication.factor": 1, "min.insync.replicas": 1}


def drain(site, topic):
    """Moves the sole replica to another broker."""
    before = site.leader(topic)
    site.run("cluster", "drain", before.id, "--execute")
    site.wait("it has moved", lambda: site.leader(topic) is not before)
    site.run("config", "unset", "broker", before.id, "cordoned.log.dirs")
    return site.leader(topic)


def start_of(node, topic):
    return cold.list_offset(node, topic, EARLIEST, replica=-2)[1]


@guards("tier", "moves")
def test_a_sole_replica_moves_with_its_local_part_and_keeps_its_history(folder):
    with Site(folder, "site", ROLES, ONE_REPLICA) as site:
        cold.fill(site, "tail")
        cold.fill(site, "trimmed")
        site.run("topic", "trim", "trimmed", "--before", 55, "--execute")
        cold.fill(site, "bare", "local.retention.ms=1")
        site.wait("no record is local", lambda: local_bytes(site.leader("bare"), "bare") == 0)
        cold.fill(site, "frozen")
        site.run("config", "set", "topic", "frozen", "remote.log.copy.disable=true",
                 "local.retention.bytes=-2")
        cold.write(site, "frozen", [COUNT])
        cold.restart(site)
        kept = {"tail": ALL, "trimmed": ALL[55:], "frozen": [*ALL, COUNT], "bare": ALL}
        for topic in [*kept, *kept]:
            leader = drain(site, topic)
            expect(first_local(leader, topic) > 100, f"{topic} was copied whole")
            for each, numbers in kept.items():
                expect(cold.read(site, each) == numbers, f"{each} after a move of {topic}")
        for topic, numbers in kept.items():
            cold.write(site, topic, [COUNT + 1])
            expect(cold.read(site, topic) == [*numbers, COUNT + 1], f"{topic} after a write")
        site.tier("check", "--read-all")


@guards("tier", "moves")
def test_new_replicas_wait_for_the_store_and_build_their_key_index_from_it(folder):
    cold.mount(folder)
    with Site(folder, "site", ROLES, ONE_REPLICA) as site:
        site.tiered("t", 1, *cold.SETTINGS, "moldau.lookup=true")
        client(site, "write", "t", 0, 900)
        site.tier("sync")
        site.wait_until_cold("t")
        old = site.leader("t")
        with (cold.unmounted(site.store),
              cold.running(site, "cluster", "drain", old.id, "--execute")):
            site.wait("the move has begun", lambda: len(site.partitions("t")[0]["replicas"]) == 2)
            site.wait("the new replica says why it waits", lambda: any(
                "cannot copy t-0" in node.log.read_text() for node in site))
            expect(site.partitions("t")[0]["isr"] == [old.id], "it is in sync without the store")
        site.wait("the move ends", lambda: site.leader("t") is not old)
        for _ in range(2):
            found = site.run("get", "t", *range(0, 900, 7), status=1).stdout
            expect(cold.numbers_in(found) == [n for n in committed(900) if n % 7 == 0], found[:99])
            cold.restart(site)
        expect(client(site, "read", "t", 0) == committed(900), "the committed records")


@guards("tier", "moves")
def test_a_log_moves_to_another_directory_with_both_its_starts(folder):
    site = Site(folder, "site")
    node, second = site[1], folder / "second"
    node.settings["log.dirs"] = f"{node.data},{second}"
    with site:
        site.tiered("t", 1, *cold.SETTINGS, "moldau.lookup=true")
        client(site, "write", "t", 0, 900)
        site.tier("sync")
        places = sorted([node.data, second], key=lambda place: not (place / "t-0").exists())
        site.wait("it is cold", lambda: not (places[0] / "t-0" / f"{0:020}.log").exists())
        site.run("topic", "trim", "t", "--before", 10, "--execute")
        for count in (900, 1350):
            cold.move_to_directory(node, "t", places[1])
            client(site, "write", "t", count, 450)
            site.wait("it has moved", lambda: not (places[0] / "t-0").exists())
            end = (count + 450) // 50 * 51
            site.wait("the last marker is written",
                      lambda end=end: offset(site, "t", LATEST) == end)
            for _ in range(2):
                expect(start_of(node, "t") == 10, "the log start")
                expect(client(site, "read", "t", 10) == committed(count + 450)[10:], "the records")
                found = site.run("get", "t", 9, 10, 57, 107, status=1).stdout
                expect(cold.numbers_in(found) == [10, 107], "the lookups")
                node.kill()
                site.start()
            places.reverse()
        site.tier("sync")
        site.tier("check", "--read-all")


@guards("tier", "restore")
def test_partitions_that_are_added_while_the_store_is_away_are_tiered_and_restored(folder):
    cold.mount(folder)
    with Site(folder, "site") as site, Site(folder, "new") as new:
        cold.fill(site, "t")
        with cold.unmounted(site.store):
            site.run("topic", "alter", "t", "--partitions", 3)
            cold.write(site, "t", partition=1)
            expect(cold.read(site, "t", "-p", 1) == ALL, "the new partition without the store")
        site.tier("sync")
        site.wait_until_cold("t", 1)
        new.restore(site)
        for each in (site, new):
            found = [cold.read(each, "t", "-p", partition) for partition in range(3)]
            expect(found == [ALL, ALL, []], [len(numbers) for numbers in found])


@guards("tier")
def test_a_directory_that_has_just_been_unmounted_gets_no_only_copy(folder):
    cold.mount(folder)
    with Site(folder, "site", 1, {"remote.log.manager.task.interval.ms": 60_000}) as site:
        site.create_topic("t", 1, *(word for each in cold.SETTINGS for word in ("-c", each)))
        cold.write(site, "t")
        site.tier("sync")
        with cold.unmounted(site.store) as bare:
            site.run("config", "set", "topic", "t", "remote.storage.enable=true")
            site.wait("it has noticed", lambda: first_local(site[1], "t") > 0
                      or "/marker" in site[1].log.read_text())
            expect(first_local(site[1], "t") == 0, f"its records are only in {bare}")
            expect(not list(bare.rglob("manifest")), "it has begun a manifest there")
        cold.restart(site)
        site.tier("sync")
        site.wait_until_cold("t")
        expect(cold.read(site, "t") == ALL, "the records")


@guards("tier")
def test_a_trim_in_and_beyond_the_store_holds_on_every_replica(folder):
    def expect_start(start, end):
        for node in site:
            site.wait(f"node {node.id} starts at {start}",
                      lambda node=node: start_of(node, "t") == start)
        expect(cold.read(site, "t") == list(range(start, end)), f"the records from {start} on")
        by_time = site.run("consume", "t", "--from", "@1", "--exit").stdout
        expect(cold.numbers_in(by_time) == list(range(start, end)), f"by time from {start} on")
        expect(site.run("get", "t", f"k{start - 1}", status=1).stdout == "", "a trimmed key")

    cold.mount(folder)
    with Site(folder, "site", 3) as site, Site(folder, "new") as new:
        cold.fill(site, "t", "moldau.lookup=true")
        site.run("topic", "trim", "t", "--before", f"@{cold.time_of(33)}", "--execute")
        expect_start(33, COUNT)
        # The manifest does not learn of this one from its leader.
        with cold.unmounted(site.store):
            site.run("topic", "trim", "t", "--before", 133, "--execute")
            site.leader("t").kill()
        site.start()
        expect_start(133, COUNT)
        site.wait_for_full_isr("t")
        with cold.unmounted(site.store):
            cold.write(site, "t", range(COUNT, COUNT + 20))
            site.run("topic", "trim", "t", "--before", COUNT + 10, "--execute")
            cold.restart(site)
        expect_start(COUNT + 10, COUNT + 20)
        site.tier("sync")
        site.tier("check", "--read-all")
        new.restore(site)
        expect(cold.read(new, "t") == list(range(COUNT + 10, COUNT + 20)), "after a restore")
        site.run("topic", "trim", "t", "--before", "end", "--execute")
        expect_start(COUNT + 20, COUNT + 20)
        site.wait("the objects go", lambda: not site.objects("*.log"))
