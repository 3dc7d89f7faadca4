"""The recipes of docs/operating/damage.md and quorum-recovery.md."""

import shutil
import signal
import subprocess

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
    host.run(block_with(RECOVERY, "moldau.restored"))


def wait_for_line(host, words):
    host.node.wait_until(lambda: words in host.node.err.read_text())


def accept_the_loss(host, other):
    """Both voters wait for the third one, until the command runs on one of them."""
    for each in host, other:
        wait_for_line(each, f"moldau storage accept-loss --data-dir {DATA}")
        expect("leader in epoch" not in each.node.err.read_text(), each.node.describe())
    host.run(block_with(RECOVERY, "accept-loss"))
    for each in host, other:
        each.wait_until_started()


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


def create_orders_on_1_and_2(host, options=""):
    host.run(f"moldau topic create orders --partitions 1 --replication-factor 2 {options}")
    host.run("moldau cluster drain 3 --execute")
    eventually(lambda: sorted(replicas(host, "orders")[0]), [1, 2])


def recipe_read_dropped_records(site):
    dump, remove = section(DAMAGE, "Records that a replica drops")[0].lines()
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
    create_orders_on_1_and_2(a)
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
    # Broker 2 has brought the damaged record back. Zeros follow the batches of a last segment.
    eventually(lambda: len({host.path(f"{DATA}/orders-0/{FIRST_SEGMENT}").read_bytes().rstrip(b"\0")
                            for host in hosts}), 1)
    expect_whole(hosts, lost=a, more=["damaged"])


def line_with(page, words):
    return next(line for line in block_with(page, words).lines() if words in line.text)


def recipe_elect_a_damaged_replica(site):
    give_up_damaged_records(site, line_with(DAMAGE, "--without 2"))


def recipe_let_a_damaged_replica_lead(site):
    give_up_damaged_records(site, line_with(DAMAGE, "unclean.leader.election.enable=true"))


def empty_all_voters_but_the_last(site):
    """Afterwards the intact voter runs."""
    a, b, c = hosts = start_three_machines(site)
    write_orders(a)
    cluster_id = a.query("cluster")["cluster_id"]
    voters = ",".join(f"{node['node']}@{node['address']}:{node['directory_id']}"
                      for node in a.query("quorum")["nodes"] if node["role"] != "observer")
    stop_all(hosts)
    for host in a, b:
        shutil.rmtree(host.path(DATA))
        host.run(block_with(RECOVERY, "--initial-controllers"), id=cluster_id, voters=voters)
    wait_for_line(c.launch(), "the voters are")
    return hosts


def recipe_rebuild_the_quorum(site):
    a, b, c = hosts = empty_all_voters_but_the_last(site)
    start_together(a, b)
    elect_the_newest_logs(c)
    expect_whole(hosts, lost=c)


def recipe_rebuild_the_quorum_without_one_voter(site):
    a, b, c = hosts = empty_all_voters_but_the_last(site)
    accept_the_loss(c, a.launch())
    start_together(b)
    elect_the_newest_logs(c)
    expect_whole(hosts, lost=c)


def back_up_one_by_one(hosts):
    for host in hosts:
        host.node.stop()
        back_up(host)
        host.launch().wait_until_started().wait_until_safe()


def recipe_restore_a_whole_cluster(site):
    a, b, c = hosts = start_three_machines(site)
    write_orders(a)
    back_up_one_by_one(hosts)
    a.run("moldau topic create newer")
    stop_all(hosts)
    for host in hosts:
        restore(host)
    # The two older backups alone elect nobody.
    a.launch()
    wait_for_line(b.launch(), "the metadata quorum elects no leader")
    start_together(c)
    elect_the_newest_logs(c)
    eventually(lambda: [host.name for host in hosts
                        if list(host.path(DATA).glob("*/moldau.restored"))], [])
    expect_whole(hosts, lost=c)


def recipe_start_at_other_addresses(site):
    old_hosts = start_three_machines(site)
    write_orders(old_hosts[0])
    stop_all(old_hosts)
    hosts = [site.host(name) for name in "xyz"]
    for node_id, (old, new) in enumerate(zip(old_hosts, hosts, strict=True), start=1):
        subprocess.run(["cp", "-a", old.path(DATA), new.path(DATA)], check=True)
        new.configure(section(CLUSTER, "On three machines")[0], node_id=node_id)
        new.configure("controller.quorum.bootstrap.servers=x:9093,y:9093,z:9093")
    start_together(*hosts)
    eventually(lambda: sorted(node["address"] for node in hosts[0].query("quorum")["nodes"]),
               ["x:9093", "y:9093", "z:9093"])
    expect_whole(hosts, lost=hosts[0])


def recipe_give_up_newer_metadata(site):
    a, b, c = hosts = start_three_machines(site)
    cluster_id = a.query("cluster")["cluster_id"]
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
    accept_the_loss(a.launch(), b.launch())
    c.expect_refusal("committed metadata")
    c.run(block_with(RECOVERY, "mv __cluster_metadata-0"), id=cluster_id)
    start_together(c)
    elect_the_newest_logs(a)
    eventually(lambda: len(list(c.path(DATA).glob("newer-0.*-stray"))), 1)
    expect_whole(hosts, lost=a)
