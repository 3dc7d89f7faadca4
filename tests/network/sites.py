"""Three sites with one node each, far apart, on lines that lose packets. All traffic has TLS.

Each site has its own line to the switch, where the clients are. So a packet between two sites
crosses two lines, and the clients are half as far from each site.
"""

import multiprocessing
import os

from tests.bench.far_network import IFF_TAP, carry, open_device
from tests.lib.authority import Authority
from tests.lib.harness import PATIENT_QUERY_SECONDS
from tests.network.deployment import Deployment
from tests.network.machines import Machine, run

ROUND_TRIP_SECONDS = 0.08
LOSS = 0.01
SECURE = 9096
REGIONS = {1: "eu", 2: "us", 3: "asia"}


class FarMachine(Machine):
    """A process delays the packets, because not every kernel has netem."""

    def lay_cable(self, port, namespace):
        ends = open_device(port, IFF_TAP), open_device("eth0", IFF_TAP)
        run("ip", "link", "set", port, "up")
        run("ip", "link", "set", "eth0", "netns", namespace)
        run(*self.prefix, "ip", "link", "set", "eth0", "up")
        multiprocessing.get_context("fork").Process(
            target=carry, args=(*ends, ROUND_TRIP_SECONDS / 4, LOSS / 2), daemon=True).start()
        for end in ends:
            os.close(end)


class Sites(Deployment):
    """Only the test's own queries use the plaintext listener."""

    probe = "ip tuntap add p3 mode tap"
    has_balancer = False
    query_seconds = PATIENT_QUERY_SECONDS
    replaces_producers = False

    def __init__(self, folder, settings, *arguments):
        authority = Authority(folder)
        self.spare_machine = None
        super().__init__(folder, {
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL,SSL:SSL",
            "inter.broker.listener.name": "SSL", "ssl.keystore.type": "PEM",
            "ssl.keystore.location": authority.issue("node", names="DNS:*.moldau.test"),
            "ssl.truststore.type": "PEM", "ssl.truststore.location": authority.pem,
            **settings}, *arguments)
        self.routes = {"direct": ",".join(f"{node.name}:{SECURE}" for node in self)}
        self.client_settings = {"security.protocol": "SSL", "ssl.ca.location": str(authority.pem)}
        # A line that is forked after the clients have begun would keep their sockets open.
        self.spare_machine = self.new_machine()

    def new_machine(self):
        return self.spare_machine or self.network.new_machine(FarMachine)

    def new_node(self, folder, node_id):
        node = super().new_node(folder, node_id)
        node.settings["broker.rack"] = f"{REGIONS[node_id]}/a"
        node.settings["listeners"] += f",SSL://:{SECURE}"
        node.settings["advertised.listeners"] += f",SSL://{node.name}:{SECURE}"
        return node

    def prepare(self, victim):
        """The victim's site leads every partition, and so has all coordinators."""
        self.run("config", "set", "broker", "all", "moldau.min.insync.regions=2",
                 f"moldau.leader.racks={REGIONS[victim.id]}")

        def leads_all():
            self.run("cluster", "rebalance", "--execute")
            return all(leader == victim.id for leader, _, _ in victim.view()[1].values())

        self.wait(f"node {victim.id} leads every partition", leads_all)
        self.wait("the cluster could lose a region",
                  lambda: self.query("cluster")["can_lose_a_region"])
