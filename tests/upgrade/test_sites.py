"""The life of a cluster over three sites, with no command but those of the manual.

The upgrade comes first, so that this build does all the balancing after it.
"""

import collections
import contextlib
import time

from tests.lib.harness import COMBINED, MOLDAU, Cluster, CommandError, expect, guards
from tests.upgrade.releases import start_released
from tests.upgrade.test_rolling import expect_records, read
from tests.upgrade.workload import PARTITIONS, Reader, TransactionalWriter, Writer

REGIONS = "eu", "us", "asia"
TOPICS = "plain", "transactions", "archive"
# The machine's own disk may be fuller than the default limit.
SETTINGS = {"moldau.cores": 1, "moldau.journal.bytes": 1 << 20,
            "moldau.disk.reserve.bytes": 1 << 20, "moldau.balance.disk.percent": 100,
            "moldau.balance.interval.ms": 300, "transaction.state.log.num.partitions": 3}


def region_of(node):
    return node.settings["broker.rack"].split("/")[0]


class Drill:
    def __init__(self, cluster):
        self.cluster, self.clients, self.began = cluster, (), time.monotonic()

    def set_on_all(self, setting):
        self.cluster.run("config", "set", "broker", "all", setting)

    def running(self):
        return [node for node in self.cluster if node.is_up]

    def assignment(self):
        return {(topic, number): each["replicas"]
                for topic in (*TOPICS, "__consumer_offsets", "__transaction_state")
                for number, each in enumerate(self.cluster.partitions(topic))}

    def wait_until_healthy(self):
        def is_healthy():
            if "\nhealthy" not in (said := self.cluster.run("cluster").stdout):
                raise CommandError(said)
            return True

        self.cluster.wait("the cluster is healthy", is_healthy)

    def wait_for_clients(self):
        for client, count in [(client, len(client.records)) for client in self.clients]:
            self.cluster.wait(f"{client.name} goes on", lambda client=client, count=count: len(
                {partition for partition, _, _ in client.since(count)}) == PARTITIONS)

    def rest(self, step, is_whole=True):
        """Until nothing moves, nothing is left to move, and the clients have gone on meanwhile."""
        def rests():
            before = self.assignment()
            self.wait_for_clients()
            said, plan = self.cluster.query("cluster"), self.cluster.query("cluster", "rebalance")
            if said["balancing"] != ("idle" if is_whole else "blocked") or plan["moves"]:
                raise CommandError(f"balancing is {said['balancing']}: {plan}")
            if is_whole and not (said["healthy"] and said["can_lose_a_region"]):
                raise CommandError(self.cluster.run("cluster").stdout)
            return before == self.assignment() and before

        assignment = self.cluster.wait(f"balancing rests after {step}", rests)
        for name, replicas in assignment.items():
            expect(sorted(region_of(self.cluster[each]) for each in replicas) == sorted(REGIONS),
                   f"after {step}, {name} is on the brokers {replicas}")
        held = collections.Counter(each for replicas in assignment.values() for each in replicas)
        expect(all(held[node.id] for node in self.running()), f"after {step}: {held}")
        print(f"     {time.monotonic() - self.began:3.0f} s: {step}", flush=True)

    def spread(self):
        """zones.md, 'Spread a cluster over racks or regions'; balancing.md, 'Turn balancing on'."""
        self.cluster.run("cluster", "rebalance", "--regions", "--execute")
        self.set_on_all("moldau.min.insync.regions=2")
        self.set_on_all("moldau.leader.racks=eu,us")
        self.cluster.run("cluster", "rebalance", "--execute")
        self.set_on_all("moldau.balance.enable=true")

    def upgrade(self):
        """upgrade.md, 'Upgrade each node'."""
        active = self.cluster.active_controller()
        for node in sorted(self.cluster, key=lambda node: node is active):
            node.stop()
            node.command[0] = MOLDAU
            self.cluster.start(node)
            self.wait_until_healthy()

    def add_nodes(self, *kinds):
        """cluster.md, 'Add a node'. Each kind is a pair of roles and a rack."""
        nodes = [self.cluster.add_node(roles) for roles, _ in kinds]
        for node, (_, rack) in zip(nodes, kinds, strict=True):
            node.settings["broker.rack"] = rack
            node.format("--no-initial-controllers")
        self.cluster.start(*nodes)
        return nodes

    def add_voter(self, node):
        """recovery.md says to repeat it while the node has not caught up."""
        self.cluster.wait(f"node {node.id} votes",
                          lambda: self.cluster.run("quorum", "add", node.id))

    def destroy(self, *nodes):
        for node in nodes:
            node.pause()
        for node in nodes:
            node.kill()
            node.erase()
        self.cluster.active_controller()

    def replace(self, node):
        """recovery.md, 'Replace a dead node'."""
        self.destroy(node)
        self.cluster.run("quorum", "remove", node.id)
        node.format("--no-initial-controllers")
        self.cluster.start(node)
        self.add_voter(node)

    def rebuild(self, lost):
        """zones.md, 'When a site is lost'."""
        new = self.add_nodes(*((",".join(node.roles), node.settings["broker.rack"])
                               for node in lost))
        self.cluster.wait("balancing has rebuilt the replicas", lambda: all(
            self.cluster[each].is_up for ids in self.assignment().values() for each in ids))
        self.add_voter(next(node for node in new if "controller" in node.roles))
        for node in lost:
            self.cluster.run("cluster", "remove", node.id, "--execute")

    def run(self):
        self.spread()
        self.rest("three sites")
        self.upgrade()
        self.rest("a rolling upgrade")
        self.add_nodes(*(("broker", f"{region}/c") for region in REGIONS))
        self.rest("growth by half")
        self.replace(self.cluster[2])
        self.rest("a replaced node")
        lost = [node for node in self.cluster if region_of(node) == "eu"]
        self.destroy(*lost)
        self.set_on_all("moldau.balance.down.ms=2000")
        self.rest("a destroyed site", is_whole=False)
        self.rebuild(lost)
        self.rest("its rebuilding")


@guards("lost-rack", "moves", "upgrade")
def test_three_sites_are_upgraded_grow_and_outlive_a_node_and_a_site(folder):
    cluster = Cluster(folder, [COMBINED] * 3 + ["broker"] * 3, SETTINGS, dynamic=True, start=False)
    for node, rack in zip(cluster, [f"{region}/{zone}" for zone in "ab" for region in REGIONS],
                          strict=True):
        node.settings["broker.rack"] = rack
    with cluster, contextlib.ExitStack() as readers:
        start_released(cluster)
        cluster.binary = MOLDAU
        for topic in TOPICS:
            cluster.create_topic(topic, 9 if topic == "archive" else PARTITIONS)
        archive = [f"{number:01000}" for number in range(2000)]
        cluster.run("produce", "archive", "-K", ":",
                    text="".join(f"{number}:{value}\n" for number, value in enumerate(archive)))
        client = {"bootstrap.servers": cluster.bootstrap, "reconnect.backoff.max.ms": 500,
                  "log_level": 2}
        drill = Drill(cluster)
        reader = readers.enter_context(Reader("transactions", client, "billing"))
        with (Writer("plain", client) as plain,
              TransactionalWriter("transactions", client) as atomic):
            drill.clients = plain, atomic, reader
            drill.wait_for_clients()
            drill.run()
        for writer in plain, atomic:
            expect_records(cluster, writer)
        committed = read(cluster, "transactions")
        cluster.wait("the group has read all", lambda: len(reader.since(0)) >= len(committed))
        expect(sorted(reader.since(0)) == committed, "the group has skipped or repeated records")
        expect(sorted(value for _, _, value in read(cluster, "archive")) == archive,
               "the archive differs")
        for topic in TOPICS:
            cluster.wait_for_equal_replicas(topic)
