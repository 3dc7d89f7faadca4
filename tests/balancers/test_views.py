"""What monitors and managers of topics learn at one address and at an edge, by their requests.
tests/operators runs the programs themselves."""

import contextlib

from tests.lib.balancers import Edge, add_listener
from tests.lib.harness import Cluster, expect
from tests.lib.messages import Connection

VIRTUAL = 1_000_000_000
# Until 1.47, sarama tells the version of the program.
SINGLE_VIEW = [(), ("sarama", "v0.13.1"), ("sarama", "v1.60.1"), ("librdkafka", "2.0.2"),
               ("confluent-kafka-python", "2.4.0-rdkafka-2.4.0"),
               ("confluent-kafka-javascript", "1.9.0-librdkafka-2.14.0")]
# These fail on a replica that is not in the list of brokers. The last one is kafka-go.
LOOKING_UP = [{"software": ("kgo", "v1.20.6")},
              {"software": ("confluent-kafka-python", "2.3.0-rdkafka-2.3.0")},
              {"software": ("confluent-kafka-javascript", "1.8.0-librdkafka-2.13.0")},
              {"software": (), "version": 0},
              {"software": (), "client_id": ""}]
PLACES = {"orders": [[1, 2, 3], [2, 3, 1], [3, 1, 2]], "lone": [[3]]}
GROUPS = ["a", "b", "c"]  # one for each partition of __consumer_offsets


def ask(port, software, api, version, client_id="test", **given):
    with contextlib.closing(Connection(port, client_id=client_id)) as connection:
        if software:
            connection.ask("ApiVersions", 3, client_software_name=software[0],
                           client_software_version=software[1])
        return connection.ask(api, version, **given)


def layout(port, software, topic, api="Metadata", version=9, client_id="test"):
    """For each partition its leader, and its replicas: all, in sync and offline."""
    response = ask(port, software, api, version, client_id, name=topic, topics=[{}],
                   allow_auto_topic_creation=False)
    return [(each["leader_id"], each["replica_nodes"], sorted(each["isr_nodes"]),
             each.get("offline_replicas", []))
            for each in sorted(response["topics"][0]["partitions"],
                               key=lambda each: each["partition_index"])]


def create(port, software, name, partitions=-1, replicas=-1, places=(), client_id="test"):
    made = ask(port, software, "CreateTopics", 5, client_id, name=name, num_partitions=partitions,
               replication_factor=replicas, configs=[], assignments=[
                   {"partition_index": index, "broker_ids": ids}
                   for index, ids in enumerate(places)])
    expect(made["topics"][0]["error_code"] == 0, made)


@contextlib.contextmanager
def behind_one_address(folder):
    """A cluster, and the ports of a routed listener and of an edge. Both lead to node 1."""
    with Cluster(folder, 3, start=False) as cluster:
        front = add_listener(cluster, "FRONT", advertised="kafka.invalid:9094",
                             settings={"moldau.routing": "any"})
        edges = add_listener(cluster, "EDGES",
                             settings={"moldau.edge.principals": "User:ANONYMOUS"})
        cluster.format()
        cluster.start()
        with Edge(folder, [edges[1]]).start() as edge:
            yield cluster, (front[1], edge.port)


def without_ids(leader, replicas, in_sync, offline, version):
    if version == 0:  # it leaves dead brokers out, as in Kafka
        replicas, offline = set(replicas) - set(offline), []
    return leader, *(len(ids) * [VIRTUAL] for ids in (replicas, in_sync, offline))


def expect_layouts(cluster, ports, topic, wanted):
    for port in ports:
        for software in SINGLE_VIEW:
            for api, version in ("Metadata", 9), ("DescribeTopicPartitions", 0):
                cluster.wait(f"{api} shows {wanted} to {software}",
                             lambda asked=(port, software, topic, api, version):
                             layout(*asked) == wanted)
        for client in LOOKING_UP:
            shown = layout(port, topic=topic, **client)
            expect(shown == [without_ids(*each, client.get("version")) for each in wanted],
                   f"{client} gets {shown}")


def test_the_single_view_shows_the_replicas_that_a_dead_broker_takes_away(folder):
    with behind_one_address(folder) as (cluster, ports):
        for topic, places in PLACES.items():
            create(ports[0], (), topic, places=places)
        cluster.wait_for_full_isr(*PLACES)
        expect_layouts(cluster, ports, "orders", [
            (VIRTUAL, [VIRTUAL, *others], [*sorted(others), VIRTUAL], [])
            for _, *others in PLACES["orders"]])

        cluster[3].kill()
        # The last partition has lost its preferred leader, which shows too.
        expect_layouts(cluster, ports, "orders", [(VIRTUAL, [VIRTUAL, 2, 3], [2, VIRTUAL], [3]),
                                                  (VIRTUAL, [VIRTUAL, 3, 1], [1, VIRTUAL], [3]),
                                                  (VIRTUAL, [3, VIRTUAL, 2], [2, VIRTUAL], [3])])
        direct = int(cluster[1].bootstrap.rpartition(":")[2])
        cluster.wait("lone has no leader", lambda: layout(direct, (), "lone")[0][0] == -1)
        expect_layouts(cluster, ports, "lone", layout(direct, (), "lone"))


def test_a_manager_of_topics_reads_what_it_has_asked_for(folder):
    with behind_one_address(folder) as (cluster, ports):
        for port in ports:
            # Who sees one broker may ask for one replica only because of that.
            for client_id, asked_for, wanted in (("test", 3, 3), ("test", 2, 2), ("test", 1, 3),
                                                 ("terraform-provider-kafka", 1, 1)):
                topic = f"t-{port}-{asked_for}-{wanted}"
                create(port, SINGLE_VIEW[1], topic, 1, asked_for, client_id=client_id)
                shown = cluster.wait(topic, lambda asked=(port, SINGLE_VIEW[1], topic):
                                     layout(*asked))
                expect(len(shown[0][1]) == wanted, f"{wanted} replicas are shown as {shown}")
            for client_id, brokers in (("terraform-provider-kafka", [1, 2, 3]),
                                       ("kafkactl-ann", [1, 2, 3]), ("kminion", [1, 2, 3]),
                                       ("kafka_exporter", [VIRTUAL])):
                listed = ask(port, SINGLE_VIEW[1], "Metadata", 9, client_id, topics=[])["brokers"]
                expect(sorted(each["node_id"] for each in listed) == brokers,
                       f"{client_id} sees {listed}")


def sizes(port, software, client_id):
    response = ask(port, software, "DescribeLogDirs", 2, client_id, topics=None)
    return [partition["partition_size"] for each in response["results"] for topic in each["topics"]
            if topic["name"] == "orders" for partition in topic["partitions"]]


def test_kminion_adds_up_to_the_true_size_of_a_topic(folder):
    with behind_one_address(folder) as (cluster, ports):
        def expect_sizes(brokers):
            true = [size for node in brokers for size in
                    sizes(int(cluster[node].bootstrap.rpartition(":")[2]), (), "kminion")]
            expect(len(true) == len(brokers) and min(true) > 100, true)
            for port in ports:
                expect(sizes(port, ("kgo", "v1.21.4"), "test") == true, "another client's sizes")
                shares = [size for _ in brokers
                          for size in sizes(port, ("kgo", "v1.20.6"), "kminion")]
                expect(0 <= sum(true) - sum(shares) < len(shares), f"{shares} for {true}")

        create(ports[0], (), "orders", places=[[1, 2, 3]])
        cluster.wait_for_full_isr("orders")
        cluster.run("produce", "orders", text="".join(f"{n}\n" for n in range(100)))
        expect_sizes([1, 2, 3])
        cluster[3].kill()
        cluster.wait("it is fenced", lambda: layout(ports[0], (), "orders")[0][3] == [3])
        expect_sizes([1, 2])


def test_a_relayed_request_counts_once(folder):
    def counted(api):
        lines = [line.rpartition(" ") for node in cluster
                 for line in node.get("/metrics?names=kafka")[1].splitlines()]
        return [sum(float(value) for name, _, value in lines
                    if name.startswith(f'kafka_network_requestmetrics_{kind}{{request="{api}"'))
                for kind in ("requests_total", "errors_total")]

    with behind_one_address(folder) as (cluster, ports):
        create(ports[0], (), "far", places=[[2]])
        cluster.wait_for_full_isr("far")
        for api, version, given in (("DeleteRecords", 1, {"offset": 5}),
                                    ("Produce", 9, {"acks": 1, "records": bytes(80)})):
            for port in ports:
                ask(port, (), api, version, name="far", **given)
            cluster.wait("both are counted", lambda api=api: counted(api)[0] >= 2)
            expect(counted(api) == [2, 2], (api, counted(api)))


def groups_of_each_broker(port, software):
    """As kafka_exporter asks. None while a coordinator loads or cannot be reached."""
    responses = [ask(port, software, "ListGroups", 2)
                 for _ in ask(port, software, "Metadata", 9, topics=[])["brokers"]]
    if not all(each and each["error_code"] == 0 for each in responses):
        return None
    return sorted(group["group_id"] for each in responses for group in each["groups"])


def test_a_program_that_asks_every_broker_gets_each_group_once(folder):
    with behind_one_address(folder) as (cluster, ports):
        def expect_each_once():
            for port in ports:
                for software in SINGLE_VIEW:
                    def all_groups(asked=(port, software)):
                        groups = groups_of_each_broker(*asked) or []
                        return set(groups) == set(GROUPS) and groups

                    groups = cluster.wait(f"{software} gets all groups", all_groups)
                    expect(groups == GROUPS, f"{software} gets {groups}")

        cluster.create_topic("t", 1)
        for group in GROUPS:
            cluster.run("group", "reset", group, "--topic", "t", "--to", "beginning", "--execute")
        expect_each_once()
        cluster[3].kill()
        expect_each_once()
