"""The recipes of docs/operating/disks.md, and those of recovery.md for one disk."""

import pathlib
import shutil
import signal
import subprocess

from tests.lib.harness import kafka_tool
from tests.manual.hosts import eventually, expect_equal
from tests.manual.pages import DISKS, RECOVERY, output_of, section
from tests.manual.recipes_cluster import expect_whole, start_three_machines, write_orders

NO_LOG = "its metadata log is not in"


def add_a_disk(host):
    log_dirs, format_disk = section(DISKS, "Add a disk")
    host.node.stop()
    host.configure(log_dirs)
    host.run(format_disk)
    host.launch().wait_until_started().wait_until_safe()


def directory_ids(host):
    return {node["node"]: node["directory_id"] for node in host.query("quorum")["nodes"]}


def recipe_add_a_disk_and_remove_the_first(site):
    (move,) = section(DISKS, "Move partitions to another disk")
    cordon, uncordon = section(DISKS, "Remove a disk")
    copy_log, settings = section(DISKS, "Move the metadata log")
    a, b, _ = hosts = start_three_machines(site)
    a.run("moldau topic create orders --partitions 1; seq 60 | moldau produce orders")
    before = directory_ids(b)
    add_a_disk(a)
    a.run(cordon)
    tools = pathlib.Path(kafka_tool("reassign-partitions")).parent
    a.run(move, PATH=f"{tools}:{a.variables['PATH']}")
    a.expect_finding("cordoned-directory")
    a.run(uncordon)
    a.node.stop()
    a.configure("log.dirs=/srv/moldau")
    a.expect_refusal(NO_LOG)
    a.configure("log.dirs=/srv/moldau,/var/lib/moldau")
    a.expect_refusal("Set metadata.log.dir=/var/lib/moldau")
    a.run(copy_log)
    a.configure(settings)
    a.launch().wait_until_started().wait_until_safe()
    shutil.rmtree(a.path("/var/lib/moldau"))
    expect_equal(directory_ids(b), before)
    expect_whole(hosts, lost=b)


def recipe_replace_each_disk(site):
    (start_with_new_disk,) = section(RECOVERY, "Replace a data disk")
    remove_voter, start, add_voter = section(RECOVERY, "Replace the disk of the metadata log")
    a, _, c = hosts = start_three_machines(site)
    add_a_disk(c)
    write_orders(a)
    cluster_id = a.query("cluster")["cluster_id"]

    def lose(directory):
        c.node.stop(signal.SIGKILL)
        c.run(f"rm -r {directory}; mkdir {directory}")
        a.expect_finding("voter-behind")

    lose("/srv/moldau")
    c.launch(start_with_new_disk, id=cluster_id).wait_until_started().wait_until_safe()
    site.expect_shown(output_of(start_with_new_disk), c.node.output())
    lose("/var/lib/moldau")
    c.expect_refusal(NO_LOG, CLUSTER_ID=cluster_id)
    # Step 1 comes late, so that the node first runs beside its former self.
    c.launch(start, id=cluster_id).wait_until_started()
    site.expect_shown(output_of(start), c.node.output())
    a.expect_finding("voter-replaced")
    a.run(remove_voter)
    a.expect_finding("controller-not-voter")
    a.run(add_voter)
    expect_whole(hosts, lost=a)


def recipe_a_full_disk(site):
    delete, shorten = section(DISKS, "A full disk")[0].lines()
    a, b, _ = hosts = start_three_machines(site)
    a.node.stop()
    a.configure(f"moldau.disk.reserve.bytes={4 << 20}")
    a.launch().wait_until_started().wait_until_safe()
    write_orders(a)
    a.run("moldau topic create big-topic; moldau topic create old-topic")
    a.run("seq -f %01000g 20000 | moldau produce old-topic")
    size = shutil.disk_usage(a.home).used + (2 << 20)
    subprocess.run(["mount", "-n", "-o", f"remount,size={size}", "disk", a.home], check=True)
    b.expect_finding("disk-full")
    b.run(delete)
    b.run(shorten)
    eventually(lambda: list(b.query("topic describe big-topic")[0]["configs"]), ["retention.bytes"])
    expect_whole(hosts, lost=b)
