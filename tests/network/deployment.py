"""The cluster of tests/cluster, with each node on a machine of its own and HAProxy in front."""

import re

from tests.lib.balancers import Process
from tests.lib.harness import CLUSTER_ID, COMBINED, MOLDAU, Cluster, ClusterNode, CommandError
from tests.lib.messages import Connection
from tests.network.machines import CLIENTS, Network, run

BROKER, CONTROLLER, FRONT, BEHIND_SIDECAR, HTTP = 9092, 9093, 9094, 9095, 9644
BALANCER = f"{CLIENTS}:{FRONT}"
FENCING = re.compile(r"BrokerRegistrationChangeRecord\(.*\bfenced=1|\bFenceBrokerRecord")
PROXY_DEFAULTS = f"""global
  nbthread 1
  maxconn 400
resolvers names
  nameserver only {CLIENTS}:53
  # By default, 30 s of late responses take every server away.
  hold timeout 1h
listen kafka
  mode tcp
  timeout connect 5s
  timeout client 15m
  timeout server 15m
"""


class Proxy(Process):
    """An HAProxy that can be killed and started again."""

    def __init__(self, log, lines, prefix=()):
        super().__init__(log)
        file = log.with_suffix(".cfg")
        file.write_text(PROXY_DEFAULTS + "".join(f"  {line}\n" for line in lines))
        self.command = [*prefix, "haproxy", "-db", "-f", file]
        self.start()

    def start(self):
        self.launch(self.command)


class NetworkNode(ClusterNode):
    def __init__(self, cluster, folder, node_id):
        super().__init__(folder, node_id, COMBINED)
        self.names, self.kafka_home = cluster.network.names, cluster.kafka_home
        self.name = f"node{node_id}.moldau.test"
        self.bootstrap, self.controller = f"{self.name}:{BROKER}", f"{self.name}:{CONTROLLER}"
        self.disk = cluster.disk(self.file.parent / "disk")
        self.data = self.file.parent / "disk" / "data"
        port = BEHIND_SIDECAR if cluster.has_sidecars else BROKER
        self.settings |= {
            "log.dirs": self.data, "moldau.http.listener": f":{HTTP}",
            "listeners": f"PLAINTEXT://:{port},CONTROLLER://:{CONTROLLER}",
            "advertised.listeners": f"PLAINTEXT://{self.bootstrap},CONTROLLER://{self.controller}",
            "inter.broker.listener.name": "PLAINTEXT", **cluster.settings}
        if self.kafka_home:
            self.program = [f"{self.kafka_home}/bin/kafka-server-start.sh", self.file]
            self.environment["KAFKA_LOG_LEVEL"] = "INFO"
        else:
            self.program = [*self.command, "--cores", "2"]
        if cluster.has_balancer:
            self.settings["listeners"] += f",FRONT://:{FRONT}"
            self.settings["advertised.listeners"] += f",FRONT://{BALANCER}"
            self.settings["listener.security.protocol.map"] += ",FRONT:PLAINTEXT"
            self.settings["listener.name.front.moldau.routing"] = "any"
        self.move_to(cluster.new_machine())

    def move_to(self, machine):
        """The node's name leads to this machine from now on, and its next launch is there."""
        self.machine, self.command = machine, [*machine.prefix, *self.program]
        self.names.assign(self.name, machine.address)

    def format(self, *options):
        if not self.kafka_home:
            super().format(*options)
            return
        self.write_settings()
        run(f"{self.kafka_home}/bin/kafka-storage.sh", "format", "-t", CLUSTER_ID, "-c", self.file,
            *options)

    def view(self):
        """This node's own Metadata response; a client library would choose the node itself.

        The broker ids, and {(topic, partition): (leader, replicas, ISR)}."""
        try:
            with Connection(f"{self.machine.address}:{BROKER}", timeout=2) as connection:
                found = connection.call("Metadata", 4, topics=None, allow_auto_topic_creation=False)
        except OSError as error:
            raise CommandError(f"node {self.id} does not respond: {error}") from None
        return sorted(each["node_id"] for each in found["brokers"]), {
            (topic["name"], each["partition_index"]):
                (each["leader_id"], sorted(each["replica_nodes"]), sorted(each["isr_nodes"]))
            for topic in found["topics"] for each in topic["partitions"]}

    def metadata_log(self):
        return run(MOLDAU, "log", "dump", "--records",
                   *sorted(self.data.glob("__cluster_metadata-0/*.log")))


class Deployment(Cluster):
    """Three combined nodes in a dynamic quorum, with the default timeouts.

    disk: a class of machines.py. has_sidecars: a proxy stands before each inter-broker listener.
    kafka_home: the nodes are Apache Kafka, which cannot serve behind one address.
    """

    probe = "true"  # a command that fails where the machine forbids this network
    has_balancer = True
    replaces_producers = True

    def __init__(self, folder, settings, disk, has_sidecars, kafka_home):
        super().__init__(folder, dynamic=True, settings={
            "transaction.state.log.num.partitions": 3, "auto.create.topics.enable": "false",
            "transaction.state.log.replication.factor": 3, **settings})
        self.disk, self.has_sidecars, self.kafka_home = disk, has_sidecars, kafka_home
        self.has_balancer, self.client_settings = self.has_balancer and not kafka_home, {}
        self.network = Network(folder)
        self.nodes = {number: self.new_node(folder, number) for number in self.nodes}
        self.voters = list(self)
        key = "controller.quorum.bootstrap.servers"
        self.settings[key] = ",".join(node.controller for node in self)
        self.proxies, self.partitions_seen = [], set()
        for node in self:
            node.settings[key] = self.settings[key]
            if has_sidecars:
                self.proxies.append(Proxy(
                    node.log.with_name("sidecar.log"),
                    [f"bind :{BROKER}", f"server node 127.0.0.1:{BEHIND_SIDECAR}"],
                    node.machine.prefix))
        self.routes = {"direct": self.bootstrap}
        self.format()
        self.start()
        if self.has_balancer:
            self.routes["proxied"] = BALANCER
            self.start_balancer()

    def start_balancer(self):
        # The recipe of docs/operating/one-address.md, with names in place of addresses.
        self.proxies.append(Proxy(self.folder / "balancer.log", [
            f"bind {BALANCER}", "balance roundrobin", "option redispatch 1",
            "option httpchk GET /readyz",
            f"default-server check port {HTTP} inter 1s fall 2 rise 1",
            "default-server on-marked-down shutdown-sessions",
            "default-server resolvers names resolve-prefer ipv4 resolve-opts allow-dup-ip",
            *(f"server node{node.id} {node.name}:{FRONT}" for node in self)]))

    def new_machine(self):
        return self.network.new_machine()

    def new_node(self, folder, node_id):
        return NetworkNode(self, folder, node_id)

    def prepare(self, victim):
        """The last step before the fault, while the clients run."""

    def start(self):
        for node in self:
            node.launch()
        self.wait_until_whole()

    def others(self, node):
        return [other for other in self if other.id != node.id]

    def replace(self, node):
        """A node with the same id and name, on a new machine with a new disk."""
        self.nodes[node.id] = self.new_node(self.folder / "replacement", node.id)
        return self.nodes[node.id]

    def join_again(self, node):
        """'Replace a dead node' of recovery.md, for a node that is down with an empty disk."""
        via = self.others(node)[0]

        def change(verb, is_voter):
            if (node.id in self.voter_lags(via)) == is_voter:
                return True
            return self.run("quorum", verb, node.id, "--timeout", 10, via=via)

        self.wait(f"node {node.id} has left the voters", lambda: change("remove", False))
        node.format("--no-initial-controllers")
        node.launch()
        self.wait(f"node {node.id} is a voter again", lambda: change("add", True))

    def voter_lags(self, via=None):
        return {each["node"]: each["lag"] for each in self.query("quorum", via=via)["nodes"]
                if each["role"] != "observer"}

    def wait_until_whole(self):
        """Until each node sees all brokers and all replicas in sync, and no voter lags."""
        def is_whole():
            for node in self:
                brokers, partitions = node.view()
                self.partitions_seen |= set(partitions)
                if missing := self.partitions_seen - set(partitions):
                    raise CommandError(f"node {node.id} lacks {len(missing)} partitions")
                if brokers != sorted(self.nodes):
                    raise CommandError(f"node {node.id} lists the brokers {brokers}")
                for name, (leader, _, isr) in partitions.items():
                    if leader < 0 or isr != brokers:
                        raise CommandError(f"node {node.id}: {name} has leader {leader}, ISR {isr}")
            if (lags := self.voter_lags()) != dict.fromkeys(self.nodes, 0):
                raise CommandError(f"the voters and their lags are {lags}")
            return True

        self.wait("the cluster is whole", is_whole)

    def fencings(self):
        """How often a broker was fenced since the cluster began, by the metadata log."""
        return max(len(FENCING.findall(node.metadata_log())) for node in self)
