"""Java, librdkafka and franz-go in one group with group.protocol=consumer, while nodes die."""

import json

from tests.cluster.verifiable import Tool, account, places_of
from tests.lib.harness import ROOT, Cluster, expect, guards, kafka_tool
from tests.lib.supervisor import Supervisor

TOPIC, GROUP, PARTITIONS = "orders", "billing", 6
RECORDS_OF_ROUND = 120
SETTINGS = {"group.consumer.min.heartbeat.interval.ms": 500,
            "group.consumer.heartbeat.interval.ms": 500}
CLIENTS = ROOT / "build/clients"


def command_of(client, bootstrap):
    if client == "franz-go":
        return [CLIENTS / "go-members", bootstrap, GROUP, TOPIC]
    if client == "librdkafka":
        return [CLIENTS / "python/bin/python", ROOT / "tests/clients/python/member.py", bootstrap,
                GROUP, "^ord.*"]
    if client == "kcat":
        # It prints a record in pieces, and its messages must not come between them.
        return ["sh", "-c", 'exec "$@" 2>> kcat.err', "sh",
                "kcat", "-b", bootstrap, "-G", GROUP, "-uE", "-X", "auto.offset.reset=earliest",
                "-X", "heartbeat.interval.ms=500", "-X", "auto.commit.interval.ms=100", "-f",
                '{"name": "record_data", "partition": %p, "offset": %o, "value": "%s"}\n', TOPIC]
    return [kafka_tool("verifiable-consumer"), "--bootstrap-server", bootstrap, "--topic", TOPIC,
            "--group-id", GROUP, "--group-protocol", "consumer", "--verbose"]


class Group(Supervisor):
    """The members of the group. At the end they must have read the whole topic between them."""

    def __init__(self, cluster):
        super().__init__(self.expect_each_record_once, cluster)
        self.cluster, self.produced = cluster, 0
        cluster.create_topic(TOPIC, PARTITIONS)

    def describe(self):
        return self.cluster.query("group", "describe", GROUP)[0]

    def join(self, client):
        log = self.cluster.folder / f"{client}.log"
        return Tool(self, log, command_of(client, self.cluster.bootstrap), cwd=log.parent)

    def consumed(self):
        return [place for each in self.clients for place in places_of(each.events("record_data"))]

    def settle(self, kind="consumer"):
        """Until all have even shares, and have read and committed records that come only then."""
        count = sum(not each.is_stopped for each in self.clients)

        def is_even():
            self.look()
            group = self.describe()
            shares = [each["partitions"] for each in group["members"]]
            return (group["type"], group["state"], shares) == (
                kind, "Stable", [PARTITIONS // count] * count)

        def is_committed():
            self.look()
            return self.produced == sum(each["committed"] or 0
                                        for each in self.describe()["partitions"])

        self.cluster.wait(f"{count} members have even shares", is_even)
        values = range(self.produced, self.produced + RECORDS_OF_ROUND)
        self.produced = values.stop
        self.cluster.run("produce", TOPIC, "--key-separator", ":",
                         text="".join(f"{value}:{value}\n" for value in values))
        self.cluster.wait("all records are read",
                          lambda: len({value for _, _, value in self.consumed()}) == self.produced)
        self.cluster.wait("all records are committed", is_committed)

    def coordinator(self):
        listed, = self.cluster.wait("the group is listed",
                                    lambda: self.cluster.query("group", "list"))
        return self.cluster[listed["coordinator"]]

    def expect_each_record_once(self):
        read = self.cluster.run("consume", TOPIC, "--from", "beginning", "--exit", "--json")
        account(places_of(map(json.loads, read.stdout.splitlines())), self.consumed())
        expect(len(self.consumed()) == self.produced, "a record was read again after its commit")


@guards("crash")
def test_three_clients_share_a_group_while_its_coordinators_are_killed(folder):
    with Cluster(folder, settings=SETTINGS) as cluster, Group(cluster) as group:
        java = group.join("java")
        group.settle()
        group.join("librdkafka")
        group.settle()
        revoked = [each["partition"] for event in java.events("partitions_revoked")
                   for each in event["partitions"]]
        expect(len(revoked) == PARTITIONS // 2 or group.incidents,
               f"the first member had to give up {revoked}")
        # The coordinator dies while a member joins, and the next one while a member leaves.
        first = group.coordinator()
        group.join("franz-go")
        first.kill()
        group.settle()
        cluster.start(first)
        cluster.wait_for_full_isr(TOPIC, "__consumer_offsets")
        java.stop()
        group.coordinator().kill()
        group.settle()


@guards("crash")
def test_members_keep_their_partitions_when_all_nodes_are_killed(folder):
    with Cluster(folder, settings=SETTINGS) as cluster, Group(cluster) as group:
        members = [group.join(client) for client in ("java", "librdkafka", "franz-go")]
        group.settle()
        before = group.describe()
        for node in cluster:
            node.kill()
        cluster.start()
        group.settle()
        owners = [[each["member_id"] for each in seen["partitions"]]
                  for seen in (before, group.describe())]
        # A client that was restarted is a new member.
        expect(owners[0] == owners[1] or group.incidents, f"the owners have changed: {owners}")
        for member in members:
            member.stop()


def test_a_running_group_changes_its_protocol_and_back(folder):
    with Cluster(folder, roles=1, settings=SETTINGS) as cluster, Group(cluster) as group:
        group.join("kcat")
        group.settle("classic")
        modern = group.join("franz-go")
        group.settle()
        title = cluster.run("group", "describe", GROUP).stdout.splitlines()[0]
        expect("consumer protocol (1 still classic); last rebalance at " in title, title)
        expect(title.endswith(" joined"), title)
        modern.stop()
        group.settle("classic")
        reason = group.describe()["last_rebalance"]["reason"]
        expect(reason.endswith(" left"), reason)
