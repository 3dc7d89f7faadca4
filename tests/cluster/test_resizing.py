"""`cluster replicate` and `cluster remove`, as docs/operating/cluster.md uses them."""

import contextlib
import json
import signal
import subprocess

from tests.cluster.test_growth import SERVERS, join, voters
from tests.lib.harness import COMBINED, MOLDAU, WAIT_SECONDS_MAX, Cluster, expect, guards
from tests.lib.ports import free_ports

SMALL = {"transaction.state.log.num.partitions": 2, "moldau.cores": 1}
BULK = ("x" * 1000 + "\n") * 8000
REPLICATION_RULES = {"one-copy", "one-copy-internal", "min-isr-is-one", "min-isr-too-high",
                     "brokers-differ"}


def min_isr(cluster, topic):
    said = cluster.run("config", "describe", "topic", topic, "min.insync.replicas").stdout
    return int(said.split()[2])


def expect_safe(cluster, *topics):
    for topic in topics:
        cluster.wait_for_full_isr(topic)
        found = {len(each["isr"]) for each in cluster.partitions(topic)}, min_isr(cluster, topic)
        expect(found == ({3}, 2), f"replicas and min.insync.replicas of {topic}: {found}")


def read(cluster, topic, *options):
    return sorted(cluster.run("consume", topic, "--from", "beginning", "--exit",
                              *options).stdout.split())


def refuses(cluster, saying, *arguments):
    said = cluster.run("cluster", *arguments, "--execute", status=1).stderr
    expect(saying in said, said)


def replication_fixes(cluster):
    findings = json.loads(cluster.run("check", "--json", status=None).stdout)
    return [each["fix"] for each in findings
            if each["rule"] in REPLICATION_RULES and each["where"] != SERVERS]


def add_two_voters(cluster):
    for node in (cluster.add_node(), cluster.add_node()):
        join(cluster, node)
        cluster.run("quorum", "add", node.id)


@contextlib.contextmanager
def copying(cluster, topic, *arguments, address=None):
    """The command copies `topic` during the whole block, and then gets Ctrl-C."""
    def is_moving():
        return topic in {each["topic"] for each in cluster.query("cluster", "moves")}

    command = [MOLDAU, "cluster", *arguments, "--execute", "--throttle", "1000", "-b",
               address or cluster.bootstrap]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
        try:
            cluster.wait(f"{topic} is moving", is_moving)
            yield
            expect(is_moving(), "the copy has ended too early to show anything")
        finally:
            process.send_signal(signal.SIGINT)
        expect(process.wait(WAIT_SECONDS_MAX) == 1, "an interrupted command reports success")


@guards("moves")
def test_a_grown_cluster_outlives_its_first_node(folder):
    with Cluster(folder, 1, SMALL, dynamic=True) as cluster:
        cluster.create_topic("strict", 1, "--config", "min.insync.replicas=2")
        cluster.create_topic("bulk", 1)
        for topic in ("strict", "bulk"):
            cluster.run("produce", topic, text=BULK)
        cluster.run("produce", "orders", "--transactional-id", "t", text="first\n")
        read(cluster, "orders", "--group", "billing")
        refuses(cluster, "add brokers first", "replicate")
        expect("could not lose" not in cluster.run("cluster").stdout, "one node is warned")
        add_two_voters(cluster)

        expect("Nothing was changed" in cluster.run("cluster", "replicate").stdout, "no plan")
        said = cluster.run("cluster").stdout
        expect("could not lose a node" in said and "__transaction_state" in said, said)
        expect("moldau cluster replicate --execute" in replication_fixes(cluster), "no remedy")
        with copying(cluster, "strict", "replicate"):
            for topic in ("strict", "bulk"):
                cluster.run("produce", topic, text="meanwhile\n")
            cluster.create_topic("late", 1, "--replication-factor", 1)
        expect(min_isr(cluster, "strict") == 2, "an interrupted run lowered min.insync.replicas")
        said = cluster.run("cluster", "replicate", "--execute", "--throttle", "1GB").stdout
        expect("can lose any one node" in said, said)
        expect_safe(cluster, "strict", "bulk", "late", "__consumer_offsets", "__transaction_state")
        again = cluster.query("cluster", "replicate", "--execute")
        expect(again["done"] and not again["moves"] + again["settings"], again)
        expect(replication_fixes(cluster) == [], replication_fixes(cluster))
        expect(cluster.query("cluster")["can_lose_a_node"] is True, "not safe")

        cluster[1].kill()
        cluster.run("produce", "orders", "--transactional-id", "t", text="second\n")
        expect(read(cluster, "orders", "--group", "billing") == ["second"], "offsets are lost")
        expect(read(cluster, "strict") == ["meanwhile", *BULK.split()], "records differ")
        expect(cluster.query("cluster")["can_lose_a_node"] is False, "safe with a dead node")


@guards("moves")
def test_an_interrupted_run_through_an_edge_restores_the_minimum(folder):
    cluster = Cluster(folder, [COMBINED, "broker", "broker"], SMALL)
    address, status, *links = (f"127.0.0.1:{port}" for port in free_ports(5))
    for node, link in zip(cluster, links, strict=True):
        node.settings["listeners"] += f",EDGES://{link}"
        node.settings["listener.security.protocol.map"] += ",EDGES:PLAINTEXT"
        node.settings["listener.name.edges.moldau.edge.principals"] = "User:ANONYMOUS"
    file = folder / "edge.properties"
    file.write_text(f"listeners=PLAINTEXT://{address}\nmoldau.http.listener={status}\n"
                    f"cluster.bootstrap.servers={links[0]}\n")
    with cluster, (folder / "edge.log").open("w") as log, subprocess.Popen(
            [MOLDAU, "edge", "-c", file], stdout=log, stderr=log) as edge:
        try:
            cluster.create_topic("strict", 1, "--replication-factor", 1, "--config",
                                 "min.insync.replicas=3")
            cluster.run("produce", "strict", text=BULK)
            cluster.wait("the edge", lambda: cluster.run("topic", "list", "-b", address))
            with copying(cluster, "strict", "replicate", address=address):
                cluster.wait("the lower minimum", lambda: min_isr(cluster, "strict") == 1)
            cluster.wait("the former minimum", lambda: min_isr(cluster, "strict") == 3)
        finally:
            edge.kill()


def test_later_topics_are_safe_whatever_the_files_say(folder):
    with Cluster(folder, 1, SMALL, dynamic=True) as cluster:
        del cluster.settings["offsets.topic.replication.factor"]
        add_two_voters(cluster)
        cluster.run("cluster", "replicate", "--execute")
        cluster.create_topic("created", 1)
        cluster.run("produce", "automatic", "--transactional-id", "t", text="x\n", via=cluster[1])
        read(cluster, "automatic", "--group", "billing", "-b", cluster[1].bootstrap)
        expect_safe(cluster, "created", "automatic", "__consumer_offsets", "__transaction_state")
        expect(replication_fixes(cluster) == [], replication_fixes(cluster))


@guards("residency")
def test_residency_limits_the_replicas(folder):
    settings = SMALL | {"default.replication.factor": 1, "min.insync.replicas": 1}
    cluster = Cluster(folder, [COMBINED, "broker", "broker"], settings)
    for node, rack in zip(cluster, ("eu/a", "us/a", "us/b"), strict=True):
        node.settings["broker.rack"] = rack
    with cluster:
        cluster.create_topic("people", 1, "--config", "moldau.residency=eu")
        cluster.create_topic("orders", 1)
        done = cluster.run("cluster", "replicate", "--execute")
        expect("allows 1 broker" in done.stderr and "only 1 voter" in done.stdout, done)
        expect(cluster.partitions("people")[0]["replicas"] == [1], "people has left its region")
        cluster.run("produce", "people", text="alice\n")
        expect_safe(cluster, "orders")
        refuses(cluster, "only voter", "remove", 1)


def expect_gone(cluster, node):
    listed = {broker["id"] for broker in cluster.query("cluster")["brokers"]}
    expect(node.id not in listed | voters(cluster), f"node {node.id} is still a member")
    cluster.create_topic("after", 12)
    for topic in ("orders", "after"):
        expect(all(node.id not in each["replicas"] for each in cluster.partitions(topic)), topic)
    expect_safe(cluster, "orders", "after")
    refuses(cluster, "there is no broker or voter", "remove", node.id)


def fill(cluster, topic, *options):
    cluster.create_topic(topic, 4, *options)
    cluster.run("produce", topic, "-K", ":", text="".join(f"{n}:{n}\n" for n in range(100)))
    return sorted(map(str, range(100)))


@guards("moves", short=True)
def test_the_active_controller_is_removed_while_it_runs(folder):
    with Cluster(folder, 4, SMALL, dynamic=True) as cluster:
        written = fill(cluster, "orders")
        fill(cluster, "single", "--replication-factor", 1)
        node = cluster.active_controller()
        plan = cluster.query("cluster", "remove", node.id)
        expect(plan["voter"] and not plan["done"] and node.id in voters(cluster), plan)
        cluster.run("cluster", "remove", node.id, "--execute", via=node)
        expect(node.process.wait(WAIT_SECONDS_MAX) == 0, node.tail())
        node.process = None
        expect_gone(cluster, node)
        expect(read(cluster, "orders") == read(cluster, "single") == written, "records differ")
        expect(min_isr(cluster, "single") == 2, "min.insync.replicas stays lowered")
        refuses(cluster, "no other broker is up", "remove", cluster.active_controller().id)
        expect(len(voters(cluster)) == 3, "a refused removal took a vote")


@guards("moves")
def test_a_dead_node_is_removed_unless_it_has_the_only_copy(folder):
    cluster = Cluster(folder, 4, SMALL)
    for node in cluster:
        node.settings["broker.rack"] = f"rack{node.id}"
    with cluster:
        written = fill(cluster, "orders")
        cluster.create_topic("single", 1, "--replication-factor", 1)
        node = cluster.leader("single")
        refuses(cluster, "moldau quorum upgrade", "remove", node.id)
        cluster.run("quorum", "upgrade")
        node.kill()
        cluster.wait_until_out_of_isr(node, "orders")
        refuses(cluster, "single-0 has no leader", "remove", node.id)
        offer = f"remove it for good: moldau cluster remove {node.id} --execute"
        expect(offer not in cluster.run("check", status=1).stdout, "check offers what is refused")
        cluster.run("topic", "delete", "single")
        cluster.wait("check offers the removal",
                     lambda: offer in cluster.run("check", status=1).stdout)
        cluster.run("cluster", "remove", node.id, "--execute")
        expect_gone(cluster, node)
        expect(read(cluster, "orders") == written, "records differ")
