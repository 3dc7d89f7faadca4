"""A move or a snapshot that needs an operator is a problem, and an everyday change is none."""

import shutil

from tests.lib.harness import expect, guards
from tests.tier.sites import Site, found
from tests.tier.test_eras import HISTORY, fill, stop, twin, wait_until_read_only

PROBLEM = 'moldau_problems{kind="tier-store"}'


@guards("one-owner")
def test_a_snapshot_of_an_idle_cluster_does_not_pass_for_its_running_original(folder):
    with Site(folder, "main") as site, twin(folder, site) as staging:
        # Two nodes cannot share a path and ports here, so the snapshot gets a home that fits it.
        staging.format()
        staging.start()
        home = staging[1].data / "moldau.tier-home"
        staging.wait("it has a home", home.exists)
        stop(staging)
        for path in set(staging[1].data.iterdir()) - {home}:
            shutil.move(path, folder)
        fill(site, "orders")
        stop(site)
        site.start()
        site.tier("sync")
        site[1].pause()
        shutil.copytree(site[1].data, staging[1].data, dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns(home.name))
        site[1].resume()
        del staging[1].settings["remote.log.manager.task.interval.ms"]
        staging.start()
        staging.run("topic", "delete", "orders")
        wait_until_read_only(staging)
        site.tier("check", "--read-all")
        expect(site.read("orders") == HISTORY, "the original has its records")


@guards("deletion")
def test_a_listener_comes_and_goes_without_a_hold_and_copied_files_are_a_problem(folder):
    with Site(folder, "main") as site, twin(folder, site) as other:
        site.tiered("orders")
        site.tier("sync")
        node = site[1]
        listeners = node.settings["listeners"]
        node.settings["listener.security.protocol.map"] += ",APPS:PLAINTEXT"
        for more in (f",APPS://{other[1].bootstrap}", ""):
            stop(site)
            node.settings["listeners"] = listeners + more
            site.start()
            expect(not found(site.tier("sync"), "owed"), f"a hold with {listeners}{more}")
            site.wait("there is no problem", lambda: not node.metric(PROBLEM))
        stop(site)
        shutil.copytree(node.data.rename(folder / "disk"), node.data)
        site.start()
        expect(found(site.tier("sync"), "owed"), "the sync names no hold")
        expect(found(site.tier("check", status=1), "owed"), "the check names no hold")
        expect(node.metric(PROBLEM), "the metric shows no hold")
        expect("on hold" in site.run("check", status=1).stdout, "moldau check names no hold")
        site.take_over()
        site.wait("the problem ends", lambda: not node.metric(PROBLEM))


@guards("tier")
def test_a_broker_that_is_left_on_a_copy_of_the_store_is_a_problem(folder):
    with Site(folder, "main", ["broker,controller", "broker"],
              {"moldau.tier.sync.ms": 1000}) as site:
        def is_named():
            # Both stores may get the steps of the start, and an idle cluster takes no further one.
            site.write("orders", ["order"])
            said = " ".join(site.run("check", status=None).stdout.split())
            return "moldau.tier.url that leads to the same" in said

        site.tiered("orders")
        site.tier("sync")
        site.wait("both write", lambda: all(node.metric("moldau_tier_usable") for node in site))
        site.wait("there is no problem", lambda: not any(node.metric(PROBLEM) for node in site))
        stop(site)
        site[1].settings["moldau.tier.url"] = shutil.copytree(site.store, folder / "new").as_uri()
        site.start()
        site.wait("the check says so", is_named)
        expect(any(node.metric(PROBLEM) for node in site), "the metric shows nothing")
