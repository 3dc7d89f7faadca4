#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Writes a node and its store for test_released.py, with the binary of a release and named after
its commit. The node gets kill -9 after a sync, while a transaction is open. The archive also has
the source of its link.

usage: MOLDAU=$(tests/upgrade/released.sh 0.21.0) tests/tier/released/make_site.py 65fd3122
"""

import pathlib
import subprocess
import sys
import tempfile

from tests.cluster.stored.make_cluster import clusters, leave_open
from tests.cluster.stored.rules import add_rules
from tests.lib.harness import expect
from tests.tier.sites import ACLS, Site

HERE = pathlib.Path(__file__).resolve().parent

SETTINGS = {
    **ACLS, "moldau.journal.bytes": 1 << 20, "moldau.disk.reserve.bytes": 1 << 20,
    "log.retention.ms": -1, "offsets.retention.minutes": 100_000_000,
    "log.initial.task.delay.ms": 0, "share.coordinator.state.topic.num.partitions": 1,
    "share.coordinator.state.topic.replication.factor": 1,
    "share.coordinator.state.topic.min.isr": 1,
}
# Each of these is a segment, so that the manifest has a page.
ORDERS = [f"{number}{'.' * 600}" for number in range(300)]
PRICES = [str(number) for number in range(20)]
COLD = ("internal.segment.bytes=1000", "local.retention.ms=1")


def archive_of(commit):
    return HERE / f"{commit}-site.tar.gz"


def has_inline_index(site):
    return any(path.read_bytes()[5] == 2 for path in site.objects("manifest"))


def add_tiered_mirror(site, source):
    source.create_topic("prices", 1)
    source.write("prices", PRICES)
    site.run("link", "create", "source", "--source", source.bootstrap, "--topics", "prices")
    site.wait("the mirror has all", lambda: site.read("prices") == PRICES)
    site.run("config", "set", "topic", "prices", "remote.storage.enable=true")


def fill(site, source):
    add_rules(site, "--config", "remote.storage.enable=true")
    add_tiered_mirror(site, source)
    # Only later copies that neither a sync nor a cut asks for have an inline index.
    site.tiered("notes", 1)
    site.write("notes", ["first"])
    site.tier("sync")
    site.write("notes", ["inline"])
    site.wait("a manifest holds an index", lambda: has_inline_index(site))
    site.run("user", "set", "alice", text="alice-secret\n")
    site.run("acl", "allow", "alice", "read", "topic:orders")
    site.tiered("orders", 1, *COLD)
    site.write("orders", ORDERS, "--batch-bytes", 1000)
    site.run("group", "reset", "billing", "-t", "orders", "--to", 100, "--execute")
    site.run("config", "set", "group", "workers", "share.auto.offset.reset=earliest")
    site.run("consume", "orders", "--share-group", "workers", "--count", 50)
    site.tiered("plans", 1, "cleanup.policy=compact")
    site.write("plans", ["alice:silver", "bob:free"], "-K", ":")
    site.tiered("payments", 1, *COLD)
    leave_open(site, "aborted")
    site.write("payments", ["committed", "." * 900], "--transactional-id", "payer")
    for topic in ("orders", "payments"):
        site.wait_until_cold(topic)
    site.tier("sync")
    expect(site.objects("*.page"), "no manifest has a page")
    expect(site.objects("eras/[!.]*"), "the store has no era")
    expect(has_inline_index(site), "no manifest has kept its inline index")
    leave_open(site, "open")


def make(folder, archive):
    with (clusters(folder) as (_, source),
          Site(folder, "old", 1, SETTINGS | {"moldau.tier.sync.ms": 2000}) as site):
        source.format()
        source.start()
        fill(site, source)
        site[1].kill()
        source[1].stop()
        subprocess.run(["tar", "--owner=0", "--group=0", "--sort=name", "--sparse", "-czf", archive,
                        "-C", folder, site[1].data.relative_to(folder), "store",
                        source[1].data.relative_to(folder)], check=True)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as scratch:
        make(pathlib.Path(scratch), archive_of(sys.argv[1]))
