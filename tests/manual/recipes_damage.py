"""The recipes of docs/operating/disks.md for damage, and that of recovery.md for one replica."""

import shutil
import signal

from tests.lib import segments
from tests.lib.harness import expect
from tests.manual.hosts import eventually, expect_equal
from tests.manual.pages import DISKS, RECOVERY, block_with, section
from tests.manual.recipes_cluster import (
    expect_whole, replicas, start_three_machines, start_together, write_orders,
)

DATA, FIRST_SEGMENT = "/var/lib/moldau", f"{0:020}.log"
BATCH_HEADER_BYTES = 61


def damage(host, log, position):
    segment = host.path(f"{DATA}/{log}/{FIRST_SEGMENT}")
    content = bytearray(segment.read_bytes())
    content[position] ^= 0xFF
    segment.write_bytes(content)


def recipe_damaged_files_of_one_node(site):
    check, repair = block_with(DISKS, "log check").lines()[:2]
    remove_voter, start, add_voter = section(RECOVERY, "Replace a dead node")
    a, _, c = hosts = start_three_machines(site)
    write_orders(a)
    cluster_id = a.query("cluster")["cluster_id"]
    c.node.stop()
    c.run(check)
    damage(c, "orders-0", -2)
    c.run(check, status=1)
    expect("orders-0" in c.run(repair), "the repair would change nothing")
    c.run(block_with(RECOVERY, f"mv {DATA}/orders-0"))
    c.launch().wait_until_started().wait_until_safe()
    c.node.stop()
    c.run(check)
    expect_equal(*(host.path(f"{DATA}/orders-0/{FIRST_SEGMENT}").read_bytes() for host in (a, c)))
    damage(c, "__cluster_metadata-0", BATCH_HEADER_BYTES + 8)
    c.expect_refusal("__cluster_metadata-0")
    a.run(remove_voter)
    shutil.rmtree(c.path(DATA))
    c.launch(start, id=cluster_id).wait_until_started()
    a.run(add_voter)
    expect_whole(hosts, lost=a)


def create_orders_on_1_and_2(host, options=""):
    host.run(f"moldau topic create orders --partitions 1 --replication-factor 2 {options}")
    host.run("moldau cluster drain 3 --execute")
    eventually(lambda: sorted(replicas(host, "orders")[0]), [1, 2])
    host.run("moldau config unset broker 3 cordoned.log.dirs")


def recipe_read_dropped_records(site):
    dump, remove = section(DISKS, "Recover dropped records")[0].lines()
    a, b, c = hosts = start_three_machines(site)
    create_orders_on_1_and_2(a, "--config min.insync.replicas=1")
    a.run("seq 50 | moldau produce orders")
    b.node.stop()
    a.run("seq 51 100 | moldau produce orders")
    a.node.stop()
    start_together(b)
    eventually(lambda: c.query("topic describe orders")[0]["partitions"][0]["leader"] < 0)
    c.run("moldau cluster elect --without 1 --execute")
    start_together(a)

    def is_reported():
        return "records-dropped" in c.run("moldau check --json || true")

    eventually(is_reported)
    (file,) = a.path(DATA).glob("orders-0.50-99.*.dropped")
    dump, remove = (line._replace(text=line.text.replace("1c2d3e4f", file.name.split(".")[2]))
                    for line in (dump, remove))
    printed = a.run(dump)
    expect(all(f": {number}\n" in printed for number in range(51, 101)), printed)
    a.run("seq 51 60 | moldau produce orders")
    a.run(remove)
    eventually(is_reported, False)
    c.run("moldau cluster replicate --execute")
    expect_whole(hosts, lost=b)


def give_up_damaged_records(site, command):
    """Broker 1 has damage in its first record, and broker 2 with the other replica is down."""
    a, b, c = hosts = start_three_machines(site)
    create_orders_on_1_and_2(a, "--config min.insync.replicas=2")
    a.run("echo damaged | moldau produce orders; seq 60 | moldau produce orders")
    b.node.stop()
    a.node.stop()
    damage(a, "orders-0", BATCH_HEADER_BYTES + 8)
    a.launch().wait_until_started()
    # A read finds the damage.
    reader = a.start("kcat -b a:9092 -C -t orders -p 0 -o 0")
    eventually(lambda: "orders-0 has no leader" in a.node.err.read_text())
    reader.stop(signal.SIGKILL)
    expect(not c.health()["healthy"], "healthy while a replica waits")
    # With older metadata from broker 3, the command would find no partition to elect.
    eventually(lambda: c.query("topic describe orders")[0]["partitions"][0]["leader"] < 0)
    c.run(command)
    eventually(lambda: c.query("topic describe orders")[0]["partitions"][0]["leader"], 1)
    c.run("moldau config set topic orders unclean.leader.election.enable=false")
    b.launch().wait_until_started()
    eventually(lambda: c.health()["healthy"])
    c.run("moldau cluster replicate --execute")
    # Broker 2 has brought the damaged record back.
    folders = [host.path(f"{DATA}/orders-0") for host in hosts]
    eventually(lambda: len({segments.log_bytes(folder) for folder in folders}), 1)
    expect_whole(hosts, lost=a, more=["damaged"])


def line_with(page, words):
    return next(line for line in block_with(page, words).lines() if words in line.text)


def recipe_elect_a_damaged_replica(site):
    give_up_damaged_records(site, line_with(DISKS, "--without 2"))


def recipe_let_a_damaged_replica_lead(site):
    give_up_damaged_records(site, line_with(DISKS, "unclean.leader.election.enable=true"))
