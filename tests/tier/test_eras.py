"""Copies of the disks leave the store alone, and a cluster that goes back begins an era."""

import contextlib
import shutil
import time

from tests.lib.harness import WAIT_SECONDS_MAX, expect, guards
from tests.tier import cold
from tests.tier.sites import Site, found, moved_away

COLD = ("internal.segment.bytes=1000", "local.retention.ms=1", "file.delete.delay.ms=0")
HISTORY = [f"order{number}".ljust(400, ".") for number in range(2)]


def copy_disks(site, other):
    for node in site:
        shutil.rmtree(other[node.id].data, ignore_errors=True)
        shutil.copytree(node.data, other[node.id].data)


def stop(site):
    for node in reversed(list(site)):
        node.stop()


def twin(folder, site, roles=1):
    """A cluster with the same id and other addresses, not started."""
    return Site(folder, "twin", roles, cluster_id=site.id, start=False)


def snapshot(site, other):
    site[1].pause()
    copy_disks(site, other)
    site[1].resume()


def go_back(site, other):
    site.lose()
    copy_disks(other, site)
    site.start()


def wait_until_read_only(site):
    site.wait("the status says so", lambda: "--take-over" in "".join(
        found(site.tier("status", status=None), "store")))


def refused_take_over(site):
    """Returns what the site lacks, as lines."""
    result = site.tier("sync", "--take-over", "--timeout", WAIT_SECONDS_MAX, status=1)
    expect(f"moldau tier restore --from {site.id}" in "".join(found(result, "store")), result)
    return "\n".join(f"{each['subject']}: {each['text']}" for each in result["findings"]
                     if each["kind"] == "behind")


@contextlib.contextmanager
def without_later_steps(site):
    """As if the stopped site had died before the step that follows the uploads of this block."""
    folders = [site.store / site.id / name for name in ("eras", "backups")]
    for path in folders:
        shutil.copytree(path, site.folder / path.name)
    yield
    for path in folders:
        shutil.rmtree(path)
        (site.folder / path.name).rename(path)


def contents(site):
    return {path: path.read_bytes() for path in site.store.rglob("*") if path.is_file()}


def fill(site, *topics):
    for topic in topics:
        site.tiered(topic, 1, *COLD)
        site.write(topic, HISTORY)
    site.tier("sync")
    for topic in topics:
        site.wait_until_cold(topic)


@guards("one-owner", short=True)
def test_a_copy_of_a_stopped_cluster_changes_no_object(folder):
    with Site(folder, "main") as main, twin(folder, main) as copy:
        main.tiered("table", 1, "cleanup.policy=compact")
        main.write("table", ["key:value"], "-K", ":")
        fill(main, "deleted", "expired", "off")
        stop(main)
        copy_disks(main, copy)
        before = contents(main)
        copy.start()
        expect(copy.read("deleted") == HISTORY, "the copy reads the store")
        copy.run("topic", "delete", "deleted")
        copy.run("config", "set", "topic", "expired", "retention.ms=1")
        copy.run("config", "set", "topic", "off", "remote.storage.enable=false",
                 "remote.log.delete.on.disable=true")
        copy.write("table", ["key:other"], "-K", ":")
        copy.tier("sync", status=1)
        expect("--take-over" in copy.run("check", status=1).stdout, "moldau check says so")
        time.sleep(2)
        stop(copy)
        expect("read-only" in copy[1].log.read_text(), "the log says so")
        expect(contents(main) == before, "the copy has changed the store")
        main.start()
        main.tier("sync")


@guards("one-owner")
def test_a_copy_beside_its_original_writes_only_after_a_take_over(folder):
    cold.mount(folder)
    with Site(folder, "main", 3) as main, twin(folder, main, 3) as copy:
        fill(main, "orders", "spare")
        for node in main:
            node.kill()
        copy_disks(main, copy)
        main.start()
        main.tier("sync")
        # A write that the original has begun would recreate a store that was only renamed.
        with cold.unmounted(main.store):
            copy.start()
            copy.run("config", "set", "topic", "spare", "retention.ms=1")
        wait_until_read_only(copy)
        copy.write("orders", ["own"])
        main.tier("sync")
        main.tier("check", "--read-all")
        expect(main.read("spare") == HISTORY, "the original has lost records")

        copy.run("config", "unset", "topic", "spare", "retention.ms")
        copy.take_over()
        main.run("topic", "delete", "orders")
        wait_until_read_only(main)
        time.sleep(2)
        copy.tier("check", "orders", "--read-all")
        expect(copy.read("orders") == [*HISTORY, "own"], copy.read("orders"))


@guards("one-owner")
def test_disks_from_before_the_tier_are_a_copy_too(folder):
    with Site(folder, "main", 1, {"remote.log.storage.system.enable": "false"}) as main, \
            twin(folder, main) as copy:
        main.create_topic("orders", 1)
        stop(main)
        copy_disks(main, copy)
        main[1].settings["remote.log.storage.system.enable"] = "true"
        main.start()
        main.run("config", "set", "topic", "orders", "remote.storage.enable=true")
        main.tier("sync")
        copy.start()
        wait_until_read_only(copy)
        main.tier("sync")


@guards("one-owner")
def test_crashes_a_moved_broker_and_an_older_store_need_no_operator(folder):
    with Site(folder, "main", 3) as site:
        site.tiered("orders")
        site.tier("sync")
        [mark] = site.objects("eras/[!.]*")
        older = mark.read_bytes()
        node = site.active_controller()
        node.kill()
        node.settings["log.dirs"] = shutil.copytree(node.data, folder / "moved")
        site.start()
        site.wait("the moved broker writes", lambda: node.metric("moldau_tier_usable") == 1)
        expect("--take-over" not in node.log.read_text(), "it has advised a take-over")
        for each in site:
            each.kill()
        mark.write_bytes(older)
        with moved_away(site.store):
            site.start()
        site.write("orders", ["record"])
        site.tier("sync")
        expect(not site.objects("0002-*"), "the cluster has begun a second life")


@guards("one-owner", "restore")
def test_an_era_and_a_restore_keep_later_topics_and_skip_schema_ids(folder):
    def add_schema(cluster, kind):
        (folder / "schema.avsc").write_text(f'"{kind}"')
        return cluster.wait("the schema is added", lambda: cluster.query(
            "schema", "add", kind, folder / "schema.avsc"))["id"]

    registry = {"moldau.registry.listener": "127.0.0.1:0"}
    with Site(folder, "main", 1, registry) as site, twin(folder, site) as older:
        # Their elections write more metadata than the cluster loses.
        site.create_topic("clicks", 100)
        add_schema(site, "int")
        site.tier("sync")
        snapshot(site, older)
        # On a real snapshot this file would show nothing.
        (older[1].data / "moldau.schema-ids").unlink()
        fill(site, "invoices")
        lost = add_schema(site, "long")
        go_back(site, older)
        wait_until_read_only(site)
        expect(add_schema(site, "string") > lost, "the era gives an id again")
        expect("topic invoices" in refused_take_over(site), "the later topic is not named")
    with Site(folder, "new", 1, registry) as new:
        new.restore(site, "--topic", "invoices", "--topic", "_schemas")
        expect(new.read("invoices") == HISTORY, "the later topic")
        expect(add_schema(new, "float") > lost, "the restore gives an id again")


def test_brokers_that_move_one_by_one_cause_no_hold(folder):
    with Site(folder, "main", 3) as site:
        def all_write():
            return all(node.metric("moldau_tier_usable") for node in site)

        site.wait("all write", all_write)
        for node in site:
            node.stop()
            node.settings["log.dirs"] = node.data.rename(folder / f"moved-{node.id}")
            site.start(node)
        site.wait("all write again", all_write)
        expect(not found(site.tier("sync"), "owed"), "deletions are on hold")
