"""The recipes of docs/operating/damage.md and quorum-recovery.md."""

import shutil
import signal

from harness import expect
from hosts import eventually, expect_equal
from pages import CLUSTER, DAMAGE, RECOVERY, block_with, section
from recipes_cluster import expect_whole, replicas, start_three_machines, write_orders

DATA, FIRST_SEGMENT = "/var/lib/moldau", f"{0:020}.log"
BATCH_HEADER_BYTES = 61


def damage(host, log, position):
    segment = host.path(f"{DATA}/{log}/{FIRST_SEGMENT}")
    content = bytearray(segment.read_bytes())
    content[position] ^= 0xFF
    segment.write_bytes(content)


def start_together(*hosts):
    for host in hosts:
        host.launch()
    for host in hosts:
        host.wait_until_started()


def stop_all(hosts):
    """The last node would wait for a controller to take its leaderships."""
    for host in hosts:
        host.node.stop(signal.SIGKILL)


def back_up(host):
    host.run(f"cp -a {DATA} /backup/whole")


def restore(host):
    host.run(f"rm -r {DATA}; mv /backup/whole {DATA}")


def elect_the_newest_logs(host):
    eventually(lambda: host.health()["brokers"], ["up"] * 3)
    host.run(block_with(RECOVERY, "cluster elect"))


def recipe_damaged_files_of_one_node(site):
    check, repair = block_with(DAMAGE, "log check").lines()[:2]
    remove_voter, start, add_voter = section(CLUSTER, "Replace a dead node")
    a, _, c = hosts = start_three_machines(site)
    write_orders(a)
    cluster_id = a.query("cluster")["cluster_id"]
    c.node.stop()
    c.run(check)
    damage(c, "orders-0", -2)
    c.run(check, status=1)
    expect("orders-0" in c.run(repair), "the repair would change nothing")
    c.run(block_with(DAMAGE, f"mv {DATA}/orders-0"))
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


def give_up_damaged_records(site, command):
    """Broker 1 has damage in its first record, and broker 2 with the other replica is down."""
    a, b, c = hosts = start_three_machines(site)
    a.run("moldau topic create orders --partitions 1 --replication-factor 2")
    a.run("moldau cluster drain 3 --execute")
    eventually(lambda: sorted(replicas(a, "orders")[0]), [1, 2])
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
    c.run(command)
    eventually(lambda: c.query("topic describe orders")[0]["partitions"][0]["leader"], 1)
    c.run("moldau config set topic orders unclean.leader.election.enable=false")
    b.launch().wait_until_started()
    eventually(lambda: c.health()["healthy"])
    c.run("moldau cluster replicate --execute")
    # Broker 2 has brought the damaged record back.
    eventually(lambda: len({host.path(f"{DATA}/orders-0/{FIRST_SEGMENT}").read_bytes()
                            for host in hosts}), 1)
    expect_whole(hosts, lost=a, more=["damaged"])


def line_with(page, words):
    return next(line for line in block_with(page, words).lines() if words in line.text)


def recipe_elect_a_damaged_replica(site):
    give_up_damaged_records(site, line_with(DAMAGE, "--without 2"))


def recipe_let_a_damaged_replica_lead(site):
    give_up_damaged_records(site, line_with(DAMAGE, "unclean.leader.election.enable=true"))


def recipe_rebuild_the_quorum(site):
    a, b, c = hosts = start_three_machines(site)
    write_orders(a)
    cluster_id = a.query("cluster")["cluster_id"]
    voters = ",".join(f"{node['node']}@{node['address']}:{node['directory_id']}"
                      for node in a.query("quorum")["nodes"] if node["role"] != "observer")
    stop_all(hosts)
    for host in a, b:
        shutil.rmtree(host.path(DATA))
        host.run(block_with(RECOVERY, "--initial-controllers"), id=cluster_id, voters=voters)
    start_together(c, a)
    start_together(b)
    elect_the_newest_logs(c)
    expect_whole(hosts, lost=c)


def recipe_restore_a_whole_cluster(site):
    a, b, c = hosts = start_three_machines(site)
    write_orders(a)
    for host in hosts:
        host.node.stop()
        back_up(host)
        host.launch().wait_until_started().wait_until_safe()
    a.run("moldau topic create newer")
    stop_all(hosts)
    for host in hosts:
        restore(host)
    start_together(c, b)
    start_together(a)
    elect_the_newest_logs(a)
    expect_whole(hosts, lost=c)


def recipe_give_up_newer_metadata(site):
    a, b, c = hosts = start_three_machines(site)
    write_orders(a)
    stop_all(hosts)
    back_up(a)
    back_up(b)
    start_together(*hosts)
    a.wait_until_safe()
    a.run("moldau topic create newer; echo 1 | moldau produce newer")
    c.node.stop()
    stop_all((a, b))
    restore(a)
    restore(b)
    start_together(a, b)
    c.expect_refusal("committed metadata")
    c.run(block_with(RECOVERY, "mv __cluster_metadata-0"))
    start_together(c)
    elect_the_newest_logs(a)
    eventually(lambda: len(list(c.path(DATA).glob("newer-0.*-stray"))), 1)
    expect_whole(hosts, lost=a)
