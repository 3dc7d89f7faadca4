"""The metadata quorum of real processes: elections, roles, snapshots, nodes that are refused."""

import hashlib
import threading

from tests.lib.client import Client
from tests.lib.harness import CLUSTER_ID, COMBINED, Cluster, alone, expect, guards, thorough

OTHER_CLUSTER_ID = "b3RoZXItY2x1c3Rlci0xMg"
ONE_REPLICA = {"default.replication.factor": 1, "min.insync.replicas": 1,
               "offsets.topic.replication.factor": 1}


def has_logged(node, text):
    return text in node.log.read_text(errors="replace")


def topics(cluster, node):
    return {topic["topic"] for topic in cluster.query("topic", "list", via=node)}


def create_everywhere(cluster, name):
    """One topic through each broker that is up, and all of them see all."""
    brokers = [node for node in cluster if node.is_up and "broker" in node.roles]
    names = {f"{name}-{node.id}" for node in brokers}
    for node in brokers:
        cluster.run("topic", "create", f"{name}-{node.id}", "--replication-factor", 1, via=node)
    for node in brokers:
        cluster.wait(f"node {node.id} sees {names}",
                     lambda node=node: names <= topics(cluster, node))


def contents(node):
    """What the directory holds. An empty log and space that is only reserved hold nothing."""
    files = {path: path.read_bytes() for path in node.data.rglob("*")
             if path.is_file() and path.name != "partition.metadata"}
    return {path: hashlib.sha256(data).digest() for path, data in files.items()
            if data.strip(b"\0")}


def expect_refusal(node, *parts):
    """The node ends by itself, says all of these, and leaves its directory as it was."""
    before = contents(node)
    node.log.unlink(missing_ok=True)
    node.launch()
    status = node.process.wait(timeout=120)
    node.process = None
    expect(status == 1, f"node {node.id} ended with {status}: {node.tail()}")
    for part in parts:
        expect(has_logged(node, part), f"node {node.id} does not say {part!r}: {node.tail()}")
    changed = {path for path, _ in contents(node).items() ^ before.items()}
    expect(not changed, f"node {node.id} changed {changed}")


def test_the_quorum_outlives_its_leaders(folder):
    # This timeout outlasts the test: only a closed port or a resignation can end an epoch.
    slow = {"controller.quorum.fetch.timeout.ms": 600_000}
    with Cluster(folder, settings=ONE_REPLICA | slow) as cluster:
        create_everywhere(cluster, "first")
        for end in ("kill", "stop"):
            leader = cluster.active_controller()
            getattr(leader, end)()
            cluster.active_controller()
            create_everywhere(cluster, end)
            cluster.start(leader)
            cluster.wait("it has caught up", lambda leader=leader: len(
                {frozenset(topics(cluster, node)) for node in cluster}) == 1)
        for node in cluster:
            node.stop()


def test_a_controller_says_whom_it_waits_for(folder):
    roles = ["controller", "controller", "controller", "broker"]
    settings = ONE_REPLICA | {"initial.broker.registration.timeout.ms": 600_000}
    with Cluster(folder, roles, settings, start=False) as cluster:
        cluster.format()
        cluster[1].settings["initial.broker.registration.timeout.ms"] = 100
        cluster[4].launch()
        cluster[1].launch()
        waiting = f"waiting for node 2 at {cluster[2].controller} (nothing listens there)"
        for node in (cluster[1], cluster[4]):
            cluster.wait("it says for whom", lambda node=node: has_logged(node, waiting))
        cluster.start(cluster[3])
        cluster.wait("the broker is ready", cluster[4].is_ready)
        create_everywhere(cluster, "topic")


def test_a_node_that_lags_gets_a_snapshot(folder):
    settings = ONE_REPLICA | {"metadata.log.max.record.bytes.between.snapshots": 1000}
    with Cluster(folder, settings=settings, start=False) as cluster:
        cluster.format()
        cluster.start(cluster[1], cluster[2])
        cluster.run("topic", "create", "early", "--partitions", 30)
        log = "__cluster_metadata-0"
        cluster.wait("there are snapshots", lambda: all(
            list((cluster[node].data / log).glob("*.checkpoint")) for node in (1, 2)))
        cluster.start(cluster[3])
        expect(not (cluster[3].data / log / f"{0:020}.log").exists(), "node 3 copied the whole log")
        expect("early" in topics(cluster, cluster[3]), "node 3 lacks the topic")


def test_nodes_that_do_not_belong_are_refused(folder):
    with Cluster(folder, settings=ONE_REPLICA, start=False) as cluster:
        cluster[1].format()
        cluster[2].format()
        cluster.start(cluster[1], cluster[2])
        third, voters = cluster[3], cluster.settings["controller.quorum.voters"]
        expect_refusal(third, "does not found a cluster by itself", "--cluster-id")

        third.format(cluster_id=OTHER_CLUSTER_ID)
        expect_refusal(third, f"belongs to cluster {CLUSTER_ID}", f"--cluster-id {CLUSTER_ID}")

        third.erase()
        third.settings["controller.quorum.voters"] = f"{voters},4@127.0.0.1:1"
        third.format()
        expect_refusal(third, "has the voters 1,2,3", "this node has 1,2,3,4")

        third.erase()
        third.settings.update({"controller.quorum.voters": voters, "node.id": 2})
        third.format()
        expect_refusal(third, "node.id 2 is taken", cluster[2].controller)

        third.erase()
        third.settings["node.id"] = 3
        third.command += ["--cluster-id", CLUSTER_ID]
        cluster.start(third)
        create_everywhere(cluster, "topic")


def test_a_longer_list_of_voters_is_refused(folder):
    with Cluster(folder, 1) as cluster:
        cluster[1].stop()
        for node in (cluster.add_node(), cluster.add_node()):
            cluster[1].settings["controller.quorum.voters"] += f",{node.id}@{node.controller}"
        expect_refusal(cluster[1], "could outvote", "moldau quorum add")


@guards("standalone-voter")
def test_a_second_quorum_is_not_founded(folder):
    with Cluster(folder, 1, dynamic=True) as cluster:
        second = cluster.add_node()
        second.format("--standalone")
        expect_refusal(second, "has a quorum already", "--no-initial-controllers")


def test_first_voters_that_disagree_are_named(folder):
    with Cluster(folder, ["controller"] * 2, ONE_REPLICA, dynamic=True, start=False) as cluster:
        for node, letter in zip(cluster, "XY", strict=True):
            node.format("--initial-controllers", ",".join(
                f"{each.id}@{each.controller}:{each.id:{letter}>21}A" for each in cluster))
            node.launch()
        cluster.wait("node 1 says why", lambda: has_logged(cluster[1], "--initial-controllers"))


@thorough
def test_five_and_seven_voters(folder):
    for count in (5, 7):
        roles = [COMBINED] + ["controller"] * (count - 1)
        with Cluster(folder / str(count), roles, ONE_REPLICA, dynamic=count == 7) as cluster:
            for _ in range(count // 2):
                leader = cluster.active_controller()
                others = [node for node in cluster if node.is_up and node.id != 1]
                (leader if leader in others else others[0]).kill()
            create_everywhere(cluster, "topic")


@guards("lost-machine")
def test_a_broker_finds_the_successor_of_a_controller_that_hangs(folder):
    with Cluster(folder, ["controller"] * 3 + ["broker"], ONE_REPLICA) as cluster:
        leader = cluster.active_controller()
        leader.pause()
        cluster.active_controller()
        create_everywhere(cluster, "paused")
        leader.resume()
        create_everywhere(cluster, "resumed")
        expect(not any(has_logged(node, "fences broker") for node in cluster), "it was fenced")


def validate_topic(address, together, responses):
    with Client(address, timeout=300) as client:
        together.wait(timeout=300)
        responses.append(client.create_topics(["flood"], partitions=3000, timeout_ms=600_000,
                                              validate_only=True))


@alone
def test_a_flood_of_admin_requests_fences_nobody(folder):
    """It also costs the quorum no election."""
    with Cluster(folder, settings=ONE_REPLICA) as cluster:
        addresses = [node.bootstrap for node in cluster] * 50
        addresses += [cluster.active_controller().controller] * 500
        together = threading.Barrier(len(addresses))
        responses, epoch = [], cluster.query("quorum")["epoch"]
        clients = [threading.Thread(target=validate_topic, args=(address, together, responses))
                   for address in addresses]
        for client in clients:
            client.start()
        for client in clients:
            client.join()
        expect(len(responses) == len(clients), "requests went without response")
        expect(not any(has_logged(node, "fences broker") for node in cluster), "one was fenced")
        expect(cluster.query("quorum")["epoch"] == epoch, "the leader changed")


def test_controllers_without_any_voter_say_how_to_make_one(folder):
    with Cluster(folder, ["controller"] * 2, ONE_REPLICA, dynamic=True, start=False) as cluster:
        for node in cluster:
            node.format("--no-initial-controllers")
            node.launch()
        cluster.wait("the log names the remedy", lambda: has_logged(cluster[1], "--standalone"))
