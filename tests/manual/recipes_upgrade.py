"""The recipes of docs/operating/upgrade.md. MOLDAU_RELEASED=PATH names the old binary; without it
both are this build, and tests/upgrade has the releases."""

import os
import pathlib
import shlex

from tests.lib.harness import MOLDAU, expect
from tests.manual.hosts import eventually, expect_equal
from tests.manual.pages import UPGRADE, section
from tests.manual.recipes_cluster import configured_host, expect_whole, start_together, write_orders

OLD_LEVELS = "--release-version 4.3 --feature share.version=0 --feature streams.version=0"


def install(host, name, binary, label):
    """A script stands for the binary, which is too large to copy into memory nine times."""
    path = host.path(name)
    path.parent.mkdir(exist_ok=True)
    path.write_text(f'#!/bin/sh\n[ "$1" != start ] || echo {label}\n'
                    f'exec {shlex.quote(str(pathlib.Path(binary).resolve()))} "$@"\n')
    path.chmod(0o755)


def start_old_cluster(site):
    hosts = {node_id: configured_host(site, node_id) for node_id in (1, 2, 3)}
    ids = [hosts[1].run("moldau storage random-uuid").strip() for _ in range(4)]
    voters = ",".join(f"{node}@{host.name}:9093:{ids[node]}" for node, host in hosts.items())
    for host in hosts.values():
        install(host, "bin/moldau", os.environ.get("MOLDAU_RELEASED", MOLDAU), "old")
        install(host, "moldau-new", MOLDAU, "new")
        host.variables["PATH"] = f"{host.path('bin')}:{host.variables['PATH']}"
        host.run(f"moldau storage format -t {ids[0]} -c server.properties -I {voters} {OLD_LEVELS}")
    start_together(*hosts.values())
    hosts[1].wait_until_safe()
    return hosts


def roll(hosts, start, label):
    """Returns the records that it has written, one while each node was down."""
    _, wait = section(UPGRADE, "Upgrade each node")
    leader = hosts[1].query("quorum")["leader"]
    for node in sorted(hosts, key=lambda each: each == leader):
        host, other = hosts[node], hosts[node % 3 + 1]
        host.node.stop()
        other.run(f"echo {label}{node} | moldau produce orders")
        host.launch(start)
        other.run_as_shown(wait)
        expect_equal(host.node.output(), f"{label}\n")
    return [f"{label}{node}" for node in hosts]


def recipe_upgrade_and_roll_back(site):
    (prepare,) = section(UPGRADE, "Prepare")
    start_new, _ = section(UPGRADE, "Upgrade each node")
    raise_two, lower, raise_all = section(UPGRADE, "Raise the feature levels")
    (start_old,) = section(UPGRADE, "Roll back")
    hosts = start_old_cluster(site)
    a = hosts[1]

    def levels():
        return {each["feature"]: each["finalized"] for each in a.query("cluster features")}

    write_orders(a)
    before = levels()
    a.run_as_shown(prepare)
    expect("metadata.version" in a.path("levels-before.txt").read_text(), "no levels are saved")
    written = roll(hosts, start_new, "new")
    a.run_as_shown(raise_two)
    eventually(levels, before | {"share.version": 2, "streams.version": 1})
    a.run(lower)
    eventually(levels, before)
    written += roll(hosts, start_old, "old")
    a.run(raise_all)
    eventually(lambda: levels()["metadata.version"] > before["metadata.version"])
    expect_whole(hosts.values(), lost=a, more=written)
