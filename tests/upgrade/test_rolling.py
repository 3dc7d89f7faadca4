"""A loaded cluster, its edge and its mirror go from a release to this build, and back."""

from tests.lib import balancers
from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, Cluster, expect, guards
from tests.lib.ports import free_ports
from tests.lib.regions import Region
from tests.upgrade.releases import RELEASED, restart_as, start_released, wait_for_level
from tests.upgrade.workload import PARTITIONS, Reader, TransactionalWriter, Writer, login

TOPICS = ("direct", "edge", "transactions")
RECORDS_AFTER_RESTART_MIN = 300
SCRAM = {"sasl.enabled.mechanisms": "SCRAM-SHA-512"}
SETTINGS = {
    **SCRAM, "transaction.state.log.num.partitions": 3, "inter.broker.listener.name": "PLAINTEXT",
    "listener.security.protocol.map":
        "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT,EDGES:SASL_PLAINTEXT",
    "listener.name.edges.moldau.edge.principals": "User:edge",
}
EDGE_SETTINGS = {
    **SCRAM, "cluster.security.protocol": "SASL_PLAINTEXT",
    "cluster.sasl.mechanism": "SCRAM-SHA-512",
    "cluster.sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule "
                                'required username="edge" password="edge-secret";',
}


def add_listener(cluster, name):
    ports = free_ports(len(cluster.nodes))
    for node, port in zip(cluster, ports, strict=True):
        node.settings["listeners"] += f",{name}://127.0.0.1:{port}"
    return ports


def add_user(cluster, user):
    cluster.run("user", "set", user, text=f"{user}-secret\n")
    cluster.wait(f"all nodes know {user}", lambda: all(
        user in cluster.run("user", "list", via=node).stdout for node in cluster))


def read(cluster, topic):
    lines = cluster.run("consume", topic, "--from", "beginning", "--exit", "--isolation",
                        "read_committed", "--format", r"%p %o %s\n").stdout.splitlines()
    return sorted((int(partition), int(offset), value)
                  for partition, offset, value in map(str.split, lines))


def expect_records(cluster, writer):
    # Values count up, so this is also the order in which each partition must have them.
    wanted = sorted((partition, value) for partition, _, value in writer.records)
    cluster.wait(f"{writer.topic} has {len(wanted)} records",
                 lambda: len(read(cluster, writer.topic)) >= len(wanted))
    records = read(cluster, writer.topic)
    found = [(partition, value) for partition, _, value in records]
    expect(found == wanted, f"{writer.topic} differs: {sorted(set(found) ^ set(wanted))[:5]}")
    moved = set(with_offsets(writer)) - set(records)
    expect(not moved, f"not at the acknowledged offset of {writer.topic}: {sorted(moved)[:5]}")


def with_offsets(writer):
    """librdkafka has no offset for a batch that only the success of a later one acknowledges."""
    return [record for record in writer.records if record[1] is not None]


def wait_for_progress(cluster, mirror, clients):
    for client, count in [(client, len(client.records)) for client in clients]:
        def goes_on(client=client, count=count):
            new = client.since(count)
            return (len(new) >= RECORDS_AFTER_RESTART_MIN
                    and len({partition for partition, _, _ in new}) == PARTITIONS)

        cluster.wait(f"{client.name} goes on", goes_on)
    newest = with_offsets(clients[0])[-1]
    mirror.wait("the link goes on", lambda: newest in read(mirror, clients[0].topic))


def restart(cluster, node, binary):
    """The steps of "Rolling restart" in docs/operating/cluster.md."""
    restart_as(cluster, node, binary)
    cluster.wait("the cluster is healthy", lambda: all(
        "healthy" in cluster.run("cluster", via=each).stdout for each in cluster))
    # Otherwise the node would lead nothing until the next one stops.
    cluster.run("cluster", "rebalance", "--execute")


def roll(cluster, mirror, edge, clients, binary, controller_first):
    active = cluster.active_controller()
    for node in sorted(cluster, key=lambda node: node is active, reverse=controller_first):
        restart(cluster, node, binary)
        wait_for_progress(cluster, mirror, clients)
    # Last in both directions, so that each version of them meets the other version of the cluster.
    restart(mirror, mirror[1], binary)
    edge.process.terminate()
    expect(edge.process.wait(WAIT_SECONDS_MAX) == 0, "the edge did not stop in order")
    edge.start(binary=binary)
    cluster.binary = mirror.binary = binary
    wait_for_progress(cluster, mirror, clients)


def add_state(cluster):
    add_user(cluster, "bob")
    cluster.run("cluster", "replicate", "--execute")
    cluster.create_topic("plans", 1, "--config", "moldau.lookup=true")
    cluster.run("produce", "plans", "-K", ":", text="alice:silver\n")
    cluster.run("topic", "fork", "plans", "plans-before")
    cluster.run("produce", "plans", "-K", ":", text="alice:gold\n")


def expect_added_state(cluster, users):
    expect(cluster.run("get", "plans", "alice").stdout == "gold\n", "the lookup differs")
    expect(read(cluster, "plans-before") == [(0, 0, "silver")], "the fork differs")
    cluster.create_topic("after", PARTITIONS)
    with Writer("after", login(users, "bob")) as writer:
        cluster.wait("bob writes", lambda: writer.since(0))
    expect_records(cluster, writer)


def upgrade_and_roll_back(folder, dynamic, controller_first):
    cluster = Cluster(folder, 3, SETTINGS, dynamic, start=False)
    users = ",".join(f"127.0.0.1:{port}" for port in add_listener(cluster, "USERS"))
    edge = balancers.Edge(folder, add_listener(cluster, "EDGES"), EDGE_SETTINGS, "SASL_PLAINTEXT")
    with cluster, Region(folder, "mirror", start=False) as mirror, edge:
        start_released(cluster)
        start_released(mirror)
        for user in ("alice", "edge", "link"):
            add_user(cluster, user)
        for topic in TOPICS:
            cluster.create_topic(topic, PARTITIONS)
        (folder / "password").write_text("link-secret\n")
        mirror.run("link", "create", "main", "--source", users, "--topics", "|".join(TOPICS),
                   "--source-sasl-user", "link", "--source-sasl-password-file", folder / "password")
        edge.start(binary=RELEASED)
        alice = login(users, "alice")
        with Reader("direct", alice, "billing") as reader:
            with (Writer("direct", alice) as direct,
                  Writer("edge", login(edge.bootstrap, "alice")) as far,
                  TransactionalWriter("transactions", alice) as transactional):
                clients = (direct, far, transactional, reader)
                wait_for_progress(cluster, mirror, clients)
                roll(cluster, mirror, edge, clients, MOLDAU, controller_first)
                for each in (cluster, mirror):
                    wait_for_level(each, 9)
                add_state(cluster)
                roll(cluster, mirror, edge, clients, RELEASED, controller_first)
            cluster.wait("the group has read all",
                         lambda: set(reader.since(0)) == set(read(cluster, "direct")))
            cluster.wait("the group has committed all", lambda: direct.sent == sum(
                each["committed"]
                for each in cluster.query("group", "describe", "billing")[0]["partitions"]))
        for writer in (direct, far, transactional):
            expect_records(cluster, writer)
            expect_records(mirror, writer)
            cluster.wait_for_equal_replicas(writer.topic)
        expect_added_state(cluster, users)
        print(f"     {direct.sent} records direct, {far.sent} through the edge, "
              f"{transactional.transactions} transactions")


@guards("upgrade")
def test_a_dynamic_quorum_with_the_active_controller_last(folder):
    upgrade_and_roll_back(folder, dynamic=True, controller_first=False)


@guards("upgrade")
def test_a_static_quorum_with_the_active_controller_first(folder):
    upgrade_and_roll_back(folder, dynamic=False, controller_first=True)
