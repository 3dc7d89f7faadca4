"""No id is given twice: not after a kill, an unclean election, a failover or a restore."""

import concurrent.futures
import shutil

from tests.lib.harness import Cluster, expect, guards
from tests.lib.messages import ask
from tests.lib.regions import Region
from tests.registry.registries import (
    call, expect_equal, expect_in, ok, register, registry_cluster, with_registry,
)

SKIPPED_MIN = 100_000


def add(node, number):
    return register(node, f"s{number}", {"type": "fixed", "name": "F", "size": number})


def restore(node, backup, part=""):
    """Puts a copy in the place of the node's data directory, or of a part of it."""
    shutil.rmtree(node.data / part)
    shutil.copytree(backup / part, node.data / part)


@guards("schema-ids")
def test_a_kill_keeps_the_ids_and_a_restore_is_followed_by_a_skip(folder):
    with registry_cluster(folder) as cluster:
        node = cluster[1]
        expect_equal(call(node, "GET", "/schemas/ids/1")[0], 404)
        expect("_schemas" not in cluster.run("topic", "list").stdout, "a read has made the topic")
        expect_equal([add(node, 1), add(node, 2)], [1, 2])
        ok(node, "DELETE", "/subjects/s2")
        ok(node, "DELETE", "/subjects/s2?permanent=true")
        expect_equal(call(node, "GET", "/schemas/ids/2")[0], 404)
        node.kill()
        shutil.copytree(node.data, folder / "backup")
        cluster.start()
        expect_equal([add(node, 1), add(node, 3)], [1, 3])

        node.stop()
        restore(node, folder / "backup")
        cluster.start()
        new = add(node, 4)
        expect(new > SKIPPED_MIN, new)
        cluster.wait_for_line(node, "look restored or copied")
        node.stop()
        cluster.start()
        expect_equal(add(node, 5), new + 1)
        highest = ok(node, "POST", "/moldau/skip-ids")["maxId"]
        expect(add(node, 6) == highest + 1 > new + SKIPPED_MIN, highest)


@guards("schema-ids")
def test_a_backup_from_before_the_first_schema_and_a_lost_tail_skip_ids(folder):
    with registry_cluster(folder) as cluster:
        node = cluster[1]
        node.stop()
        shutil.copytree(node.data, folder / "empty")
        cluster.start()
        expect_equal(add(node, 1), 1)
        node.stop()
        restore(node, folder / "empty")
        cluster.start()
        first = add(node, 2)
        expect(first > SKIPPED_MIN, first)

        node.stop()
        shutil.copytree(node.data, folder / "short")
        cluster.start()
        lost = add(node, 3)
        node.stop()
        restore(node, folder / "short", "_schemas-0")
        cluster.start()
        expect(add(node, 4) > lost + SKIPPED_MIN, "it has not skipped")
        cluster.wait_for_line(node, "ends below an id that this broker has seen")


@guards("schema-ids")
def test_an_only_replica_that_was_wiped_skips_ids(folder):
    with with_registry(Cluster(folder, ["controller", "broker"])) as cluster:
        node = cluster[2]
        expect_equal(add(node, 1), 1)
        node.stop()
        node.erase()
        node.format()
        cluster.start(node)
        expect(add(node, 2) > SKIPPED_MIN, "it has not skipped")


@guards("schema-ids")
def test_elections_skip_no_ids_and_a_restore_of_all_nodes_does(folder):
    with registry_cluster(folder, 3) as cluster:
        for number, node in enumerate(cluster, 1):
            expect_equal(add(node, number), number)
            cluster.wait_for_full_isr("_schemas")
            leader = cluster.leader("_schemas")
            leader.stop()
            cluster.start(leader)
        cluster.wait_for_full_isr("_schemas")
        for node in cluster:
            node.kill()
        for node in cluster:
            shutil.copytree(node.data, folder / f"backup-{node.id}")
        cluster.start()
        expect_equal(add(cluster[1], 4), 4)
        for node in cluster:
            node.kill()
        for node in cluster:
            restore(node, folder / f"backup-{node.id}")
        cluster.start()
        expect(add(cluster[1], 5) > SKIPPED_MIN, "it has not skipped")


@guards("schema-ids")
def test_a_change_without_enough_replicas_names_them_and_is_not_made(folder):
    with with_registry(Cluster(folder, ["broker,controller", "broker"])) as cluster:
        cluster[2].stop()
        status, error = call(cluster[1], "POST", "/subjects/a/versions", {"schema": '"int"'})
        expect_equal(status, 503)
        expect_in("not in sync (2)", error["message"])
        cluster.start(cluster[2])
        expect_equal(add(cluster[1], 1), 1)


@guards("schema-ids")
def test_a_mirror_is_read_only_until_a_failover_which_skips_ids(folder):
    with (with_registry(Region(folder, "eu")) as eu, with_registry(Region(folder, "us")) as us):
        add(eu[1], 1)
        expect_equal(ok(us[1], "GET", "/subjects"), [])
        us.link_from(eu, "_schemas")
        us.wait_for_state("eu", "_schemas", "mirroring")
        add(eu[1], 2)
        us.wait("it follows", lambda: call(us[1], "GET", "/subjects")[1] == ["s1", "s2"])
        expect_equal(add(us[1], 2), 2)
        status, error = call(us[1], "POST", "/subjects/new/versions", {"schema": '"int"'})
        expect(status == 422 and "read-only" in error["message"], error)

        us[1].stop()
        lost = add(eu[1], 3)
        eu[1].kill()
        us.start()
        us.run("link", "failover", "eu")
        us.wait("it is writable", lambda: ok(us[1], "GET", "/mode") == {"mode": "READWRITE"})
        new = add(us[1], 4)
        expect(new > SKIPPED_MIN, new)
        us.wait_for_line(us[1], "promoted from a mirror")
        us[1].stop()
        us.start()
        expect_equal(add(us[1], 5), new + 1)

        eu.start()
        ok(eu[1], "GET", f"/schemas/ids/{lost}")
        eu.link_from(us, "_schemas")
        eu.wait("the old writer has the new history",
                lambda: call(eu[1], "GET", "/subjects")[1] == ["s1", "s2", "s4", "s5"])
        expect_equal(call(eu[1], "GET", f"/schemas/ids/{lost}")[0], 404)


@guards("schema-ids")
def test_a_mirror_that_is_not_whole_calls_no_schema_unknown(folder):
    with (with_registry(Region(folder, "eu")) as eu, with_registry(Region(folder, "us")) as us):
        add(eu[1], 1)
        # Each of these costs the link minutes.
        for number in range(2, 5):
            register(eu[1], f"s{number}", {"type": "int", "x": str(number) * 1_000_000})
        us.link_from(eu, "_schemas", "--bytes-per-second", 1000)
        us.wait("the first is served", lambda: call(us[1], "GET", "/schemas/ids/1")[0] == 200)
        status, error = call(us[1], "GET", "/schemas/ids/4")
        expect(status == 503 and "not whole" in error["message"], f"{status} {error}"[:300])
        us.run("link", "failover", "eu")
        us.wait("it is unknown", lambda: call(us[1], "GET", "/schemas/ids/4")[0] == 404)


@guards("schema-ids")
def test_the_topic_is_not_merged(folder):
    with (with_registry(Region(folder, "eu")) as eu, with_registry(Region(folder, "us")) as us):
        add(eu[1], 1)
        add(us[1], 2)
        us.link_from(eu, "_schemas", mode="merge")
        us.wait("the link says why not", lambda: "cannot be merged" in str(us.link("eu")))
        expect_equal(ok(us[1], "GET", "/subjects"), ["s2"])
        expect_equal(add(eu[1], 3), 2)


@guards("schema-ids")
def test_an_unclean_election_skips_ids(folder):
    roles = ["controller", "broker", "broker"]
    with with_registry(Cluster(folder, roles, {"min.insync.replicas": 1})) as cluster:
        add(cluster[2], 1)
        cluster.wait_for_full_isr("_schemas")
        leader = cluster.leader("_schemas")
        (other,) = {cluster[2], cluster[3]} - {leader}
        other.stop()
        expect_equal(add(leader, 2), 2)
        leader.kill()
        cluster.start(other)
        cluster.wait("nobody leads", lambda: cluster.partitions("_schemas")[0]["leader"] == -1)
        cluster.run("config", "set", "topic", "_schemas", "unclean.leader.election.enable=true")
        cluster.leader("_schemas")
        new = add(other, 3)
        expect(new > SKIPPED_MIN, new)
        cluster.wait_for_line(other, "had an unclean election")
        cluster.start(leader)
        cluster.wait_for_full_isr("_schemas")
        other.stop()
        expect_equal(call(leader, "GET", "/schemas/ids/2")[0], 404)
        expect_equal(add(leader, 4), new + 1)


@guards("schema-ids")
def test_a_frozen_leader_gives_no_old_response_and_a_copy_outlasts_an_outage(folder):
    roles = ["controller", "broker", "broker"]
    with with_registry(Cluster(folder, roles, {"min.insync.replicas": 1})) as cluster:
        add(cluster[2], 1)
        cluster.wait_for_full_isr("_schemas")
        old = cluster.leader("_schemas")
        (new,) = {cluster[2], cluster[3]} - {old}
        old.pause()
        cluster.wait("the other leads",
                     lambda: cluster.partitions("_schemas", new)[0]["leader"] == new.id)
        expect_equal(add(new, 2), 2)
        old.resume()
        expect_equal(ok(old, "GET", "/subjects"), ["s1", "s2"])
        expect_equal(add(old, 3), 3)

        third = cluster.add_node("broker")
        with_registry([third])
        third.format()
        cluster.start(third)
        known = ok(third, "GET", "/schemas/ids/2")
        old.kill()
        new.kill()
        expect_equal(ok(third, "GET", "/schemas/ids/2"), known)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            patient = pool.submit(call, third, "GET", "/schemas/ids/3")
            for _ in range(2):
                said = ask(third, "ReadSchemas", 0, method="GET", target="/subjects?noWait=true")
                expect_equal(said["status"], 503)
            expect(not patient.done(), "two reads with noWait have outlasted one that waits")
            expect_equal(patient.result()[0], 503)
