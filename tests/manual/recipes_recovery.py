"""The recipes of docs/operating/recovery.md for lost nodes and conflicting metadata."""

import re
import shutil
import signal
import subprocess

from tests.lib.harness import expect
from tests.manual.hosts import eventually, expect_equal, relocated
from tests.manual.pages import CLUSTER, RECOVERY, block_with, section
from tests.manual.recipes_cluster import (
    ORDERS, configured_host, expect_whole, replicas, start_three_machines, start_together, stop_all,
    write_orders,
)

DATA, SECURITY = "/var/lib/moldau", "/etc/moldau/security"
REBUILD, FROM_STORE = "Rebuild the quorum from its last voter", "Restore from the store"


def secured_host(admin, node_id):
    """An empty machine with the files of `security init`, and a folder as its object store."""
    site = admin.site
    host = site.host("abc"[node_id - 1])
    for name in "ca.pem", f"node{node_id}.pem", "admin.properties":
        admin.copy_to(host, f"{SECURITY}/{name}")
    admin.copy_to(host, f"{SECURITY}/node{node_id}.properties", "server.properties")
    tier = site.text_of(section(RECOVERY, FROM_STORE)[0])
    host.configure(tier.replace("s3://BUCKET/PREFIX", f"file://{site.folder}/store"))
    host.variables["MOLDAU_PROFILE"] = relocated(f"{SECURITY}/admin.properties")
    return host


def start_secured(site):
    """Returns the administrator's machine, and the three nodes."""
    admin = site.host("admin")
    printed = admin.run(f"moldau security init {SECURITY} --node a --node b --node c")
    ids = re.search(r"--cluster-id .*", printed)[0]
    hosts = [secured_host(admin, node_id) for node_id in (1, 2, 3)]
    for host in hosts:
        host.run(f"moldau storage format -c server.properties {ids}")
    start_together(*hosts)
    hosts[0].wait_until_safe()
    return admin, hosts


def stored_cluster_id(host):
    return re.search(r"cluster\.id=(.*)", host.path(f"{DATA}/meta.properties").read_text())[1]


def back_up(host):
    host.run(section(RECOVERY, "Take a backup")[0])


def restore(host):
    shutil.rmtree(host.path(DATA))
    for block in section(RECOVERY, "Restore from copies of the disks"):
        host.run(block)


def wait_for_line(host, words):
    host.node.wait_until(lambda: words in host.node.err.read_text())


def accept_the_loss(host, other):
    """Both voters wait for the third one, until the command runs on one of them."""
    for each in host, other:
        wait_for_line(each, f"moldau storage accept-loss --data-dir {DATA}")
        expect("leader in epoch" not in each.node.err.read_text(), each.node.describe())
    host.run_as_shown(block_with(RECOVERY, "accept-loss"))
    for each in host, other:
        each.wait_until_started()


def elect_the_newest_logs(host):
    eventually(lambda: host.health()["brokers"], ["up"] * 3)
    for block in section(RECOVERY, "Elect the newest log"):
        host.run(block)


def recipe_replace_a_dead_node(site):
    remove_voter, start, add_voter = section(RECOVERY, "Replace a dead node")
    (check,) = section(RECOVERY, "Check the result")
    admin, (a, b, c) = start_secured(site)
    write_orders(a)
    c.node.stop(signal.SIGKILL)
    eventually(lambda: a.query("quorum")["leader"] in (1, 2))
    a.run_as_shown(remove_voter)
    eventually(a.voters, [1, 2])
    c = secured_host(admin, 3).launch(start, id=stored_cluster_id(a)).wait_until_started()
    a.expect_finding("controller-not-voter")
    a.run_as_shown(add_voter)
    eventually(lambda: bool(a.run_as_shown(check)))
    expect_whole((a, b, c), lost=a)


def recipe_elect_the_newest_log(site):
    compare, elect = section(RECOVERY, "Elect the newest log")
    _, start, _ = section(RECOVERY, "Replace a dead node")
    hosts = dict(enumerate(start_three_machines(site), start=1))
    write_orders(hosts[1], "--replication-factor 2 --config min.insync.replicas=1")
    cluster_id = hosts[1].query("cluster")["cluster_id"]
    last, behind = replicas(hosts[1], "orders")[0]
    hosts[behind].node.stop()
    hosts[last].node.stop(signal.SIGKILL)
    other = hosts[behind].launch().wait_until_started()
    eventually(lambda: other.query("quorum")["leader"] != last)
    other.run(f"moldau quorum remove {last}")
    configured_host(site, last).launch(start, id=cluster_id).wait_until_started()
    expect(other.query("topic describe orders")[0]["partitions"][0]["leader"] < 0, "a leader")
    eventually(lambda: bool(other.run_as_shown(compare)))
    other.run(elect)
    eventually(lambda: other.values("orders"), ORDERS)


def start_the_last_voter(hosts):
    """Returns the page's variables, from the files and the log of that voter alone."""
    last = hosts[-1]
    stop_all(hosts)
    last.run(section(RECOVERY, REBUILD)[0])
    wait_for_line(last.launch(), "the metadata quorum has no leader")
    line = re.findall(r"the voters are .*", last.node.err.read_text())[-1]
    voter = re.compile(r" (\d)-([\w-]{22})")
    shown = last.site.text_of(section(RECOVERY, REBUILD, is_output=True)[0])
    expect_equal(voter.sub("", line), voter.sub("", shown.strip()))
    return {"id": stored_cluster_id(last)} | {f"dir{node}": each
                                              for node, each in voter.findall(line)}


def recipe_rebuild_the_quorum(site):
    _, start = section(RECOVERY, REBUILD)
    admin, hosts = start_secured(site)
    c = hosts[-1]
    write_orders(c)
    c.run("moldau topic create tiered --config remote.storage.enable=true")
    c.run("echo 1 | moldau produce tiered; moldau tier sync; echo 2 | moldau produce tiered")
    c.wait_until_safe()
    variables = start_the_last_voter(hosts)
    a, b = (secured_host(admin, node_id).launch(start, **variables) for node_id in (1, 2))
    for host in a, b, c:
        host.wait_until_started()
    elect_the_newest_logs(c)
    c.run("moldau tier sync --take-over")
    expect_whole((a, b, c), lost=c)
    eventually(lambda: a.values("tiered"), ["1", "2"])


def recipe_rebuild_the_quorum_without_one_voter(site):
    _, start = section(RECOVERY, REBUILD)
    _, replace, _ = section(RECOVERY, "Replace a dead node")
    _, _, c = hosts = start_three_machines(site)
    write_orders(c)
    variables = start_the_last_voter(hosts)
    a = configured_host(site, 1).launch(start, **variables)
    accept_the_loss(c, a)
    eventually(lambda: c.health()["brokers"], ["up", "away", "up"])
    c.run("moldau cluster elect --without 2 --execute")
    eventually(lambda: a.values("orders"), ORDERS)
    c.run("moldau quorum remove 2")
    b = configured_host(site, 2).launch(replace, **variables).wait_until_started()
    c.run("moldau quorum add 2")
    expect_whole((a, b, c), lost=c)


def recipe_restore_from_the_store(site):
    _, make_ids, start, list_clusters, restore, check = section(RECOVERY, FROM_STORE)
    admin, hosts = start_secured(site)
    a = hosts[0]
    write_orders(a, "--config remote.storage.enable=true")
    a.run("echo secret | moldau user set billing; moldau acl allow billing read topic:orders")
    a.run("moldau consume orders --group billing --from beginning --exit; moldau tier sync")
    old, acls = stored_cluster_id(a), a.query("acl list")
    stop_all(hosts)
    admin.run(make_ids)
    a, _, _ = hosts = [secured_host(admin, node_id) for node_id in (1, 2, 3)]
    for host in hosts:
        admin.copy_to(host, "new-ids")
        host.launch(start)
    for host in hosts:
        host.wait_until_started()
    a.wait_until_safe()
    expect(old in a.run_as_shown(list_clusters, status=1), "the list lacks the lost cluster")
    a.run_as_shown(restore, old=old)
    a.run(check)
    expect_equal(a.group_total("billing", "committed"), len(ORDERS))
    expect_equal(a.query("acl list"), acls)
    a.run(f"moldau topic list -b a:9092 --tls-ca {SECURITY}/ca.pem --sasl-user billing",
          MOLDAU_PASSWORD="secret")
    expect_whole(hosts, lost=a)


def back_up_one_by_one(hosts):
    (start,) = section(CLUSTER, "Start and stop a node")
    for host in hosts:
        host.node.stop()
        back_up(host)
        host.launch(start).wait_until_started().wait_until_safe()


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
        new.configure(section(RECOVERY, "Start a cluster at other addresses")[0])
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
