"""The voters change while the cluster serves, as docs/operating/cluster.md tells it."""

import pathlib
import tarfile

from tests.lib.harness import Cluster, expect, guards, thorough

STORED = pathlib.Path(__file__).resolve().parent / "stored"
SERVERS, VOTERS = "controller.quorum.bootstrap.servers", "controller.quorum.voters"
UNREPLICATED = {"default.replication.factor": 1, "min.insync.replicas": 1,
                "offsets.topic.replication.factor": 1}
# What stored/make.py has written.
ORDERS = sorted(f"{partition} {number} order {partition}-{number}"
                for partition, count in ((0, 60), (1, 50)) for number in range(count))
BILLING = {0: 50, 1: 50}
# The stored records and offsets grow older with every day.
FOR_EVER = {"log.retention.ms": -1, "offsets.retention.minutes": 100_000_000}


def voters(cluster):
    return {node["node"] for node in cluster.query("quorum")["nodes"] if node["role"] != "observer"}


def identity(node, key):
    lines = (node.data / "meta.properties").read_text().splitlines()
    return next(line.split("=")[1] for line in lines if line.startswith(f"{key}="))


def join(cluster, node):
    """Formats and starts a node, which is an observer then."""
    node.settings.pop(VOTERS, None)
    node.settings[SERVERS] = ",".join(each.controller for each in cluster
                                      if "controller" in each.roles)
    node.format("--no-initial-controllers", cluster_id=identity(
        next(each for each in cluster if each.is_up), "cluster.id"))
    cluster.start(node)


def orders(cluster):
    return sorted(cluster.run("consume", "orders", "--from", "beginning", "--exit", "--format",
                              r"%p %o %s\n").stdout.splitlines())


def expect_stored_data(cluster):
    read = cluster.wait("orders can be read", lambda: orders(cluster))
    expect(read == ORDERS, f"records differ: {set(read) ^ set(ORDERS)}")
    group = cluster.wait("billing has a coordinator",
                         lambda: cluster.query("group", "describe", "billing"))
    group = group[0] if isinstance(group, list) else group
    committed = {each["partition"]: each["committed"] for each in group["partitions"]}
    expect(committed == BILLING, f"offsets of billing: {committed}")


def grow_quorum(cluster, stored):
    first = cluster[1]
    with tarfile.open(STORED / f"85bdf1c-{stored}.tar.gz") as archive:
        archive.extractall(first.data)
    cluster.start(first)
    expect_stored_data(cluster)
    if not cluster.dynamic:
        refused = cluster.run("quorum", "remove", 1, status=1).stderr
        expect("moldau quorum upgrade" in refused, refused)
        cluster.run("quorum", "upgrade")
    for node in (cluster.add_node(), cluster.add_node()):
        join(cluster, node)
        cluster.run("quorum", "add", node.id)
    expect(voters(cluster) == {1, 2, 3}, f"voters: {voters(cluster)}")


def grow(folder, stored):
    with Cluster(folder, 1, FOR_EVER, dynamic=stored == "standalone", start=False) as cluster:
        grow_quorum(cluster, stored)
        cluster.run("cluster", "replicate", "--execute")
        cluster.wait_for_full_isr("orders", "__consumer_offsets")
        cluster[1].kill()
        cluster.wait_until_out_of_isr(cluster[1], "orders")
        expect_stored_data(cluster)
        cluster.start(cluster[1])
        cluster.wait_for_full_isr("orders")


@guards("upgrade", "moves")
def test_a_standalone_node_of_85bdf1c_grows(folder):
    grow(folder, "standalone")


@guards("upgrade", "moves")
def test_a_fixed_voter_of_85bdf1c_grows(folder):
    grow(folder, "static")


@guards("empty-disk", short=True)
def test_a_dead_node_is_replaced(folder):
    with Cluster(folder, dynamic=True) as cluster:
        cluster.create_topic("orders", 3)
        cluster.run("produce", "orders", text="".join(f"order {n}\n" for n in range(300)))
        written = orders(cluster)
        dead = cluster.active_controller()
        dead.kill()
        dead.erase()
        cluster.wait_until_out_of_isr(dead, "orders")
        join(cluster, dead)
        refused = cluster.run("quorum", "add", dead.id, status=1).stderr
        expect("Remove that one first" in refused, refused)
        cluster.run("quorum", "remove", dead.id)
        cluster.run("quorum", "add", dead.id)
        cluster.wait_for_full_isr("orders")
        cluster.wait_for_equal_replicas("orders")
        other = next(node for node in cluster if node is not dead)
        other.kill()
        cluster.wait_until_out_of_isr(other, "orders")
        expect(orders(cluster) == written and len(written) == 300, "records differ")


def test_controllers_join_by_themselves(folder):
    settings = UNREPLICATED | {"controller.quorum.auto.join.enable": "true"}
    with Cluster(folder, 1, settings, dynamic=True) as cluster:
        for node in (cluster.add_node("controller"), cluster.add_node("controller")):
            join(cluster, node)
        cluster.wait("there are three voters", lambda: voters(cluster) == {1, 2, 3})
        # With a new disk it takes the place of its former self.
        cluster[3].kill()
        cluster[3].erase()
        join(cluster, cluster[3])
        wanted = (3, "voter", identity(cluster[3], "directory.id"))
        cluster.wait("the new directory votes", lambda: wanted in {
            (node["node"], node["role"], node["directory_id"])
            for node in cluster.query("quorum")["nodes"]})
        cluster.run("quorum", "remove", 1)
        expect(cluster.active_controller().id != 1, "a node that is no voter leads")
        cluster.run("topic", "create", "after")
        broker = cluster.add_node("broker")
        join(cluster, broker)
        refused = cluster.run("quorum", "add", broker.id, "--address", cluster[2].controller,
                              status=1).stderr
        expect("only a broker" in refused, refused)
        expect(voters(cluster) == {2, 3}, f"voters: {voters(cluster)}")


def test_a_voter_moves_to_another_address(folder):
    roles = ["broker,controller", "controller", "controller"]
    with Cluster(folder, roles, UNREPLICATED) as cluster:
        cluster.run("quorum", "upgrade")
        moved, spare = cluster[3], cluster.add_node("controller")
        del cluster.nodes[spare.id]
        cluster.wait("node 3 has the new voters", lambda: "the voters are" in moved.tail())
        moved.stop()
        moved.settings["listeners"] = spare.settings["listeners"]
        cluster.start(moved)
        cluster.wait("the voters have its address", lambda: spare.controller in {
            node["address"] for node in cluster.query("quorum")["nodes"]})


@thorough
def test_kafkas_tools_change_the_voters(folder):
    with Cluster(folder, 1) as cluster:
        cluster.kafka("features", "upgrade", "--feature", "kraft.version=1")
        second = cluster.add_node("controller")
        join(cluster, second)
        cluster.kafka("metadata-quorum", "--command-config", second.file, "add-controller")
        expect(voters(cluster) == {1, 2}, f"voters: {voters(cluster)}")
        directory = identity(second, "directory.id")
        status = cluster.kafka("metadata-quorum", "describe", "--status")
        expect(directory in status, status)
        cluster.kafka("metadata-quorum", "remove-controller", "--controller-id", 2,
                      f"--controller-directory-id={directory}")
        expect(voters(cluster) == {1}, f"voters: {voters(cluster)}")
