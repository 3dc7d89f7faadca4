"""A secured node in 256 MiB, which tells what serving something has taken and was charged."""

import contextlib
import dataclasses
import functools
import http.client
import os
import pathlib
import re
import ssl

from tests.lib import ports
from tests.lib.balancers import make_certificates, stores
from tests.lib.harness import expect
from tests.memory.container import LIMIT_MB, contained
from tests.memory.full_requests import REAL, VALID, messages

MIB = 1 << 20
PARTITIONS = 100
ADMIN, NOBODY, BYSTANDER = "admin", "nobody", "bystander"
PASSWORD = "secret"
SETTINGS = {
    "listener.security.protocol.map":
        "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,USERS:SASL_PLAINTEXT,ROUTED:SASL_PLAINTEXT",
    "listener.name.routed.moldau.routing": "any",
    "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN",
    "sasl.jaas.config": "org.apache.kafka.common.security.plain.PlainLoginModule required "
                        f'username="node" password="{PASSWORD}" '
                        + " ".join(f'user_{user}="{PASSWORD}"'
                                   for user in ("node", ADMIN, NOBODY, BYSTANDER)) + ";",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": f"User:ANONYMOUS;User:node;User:{ADMIN};User:{BYSTANDER}",
    "moldau.log.sync": "os", "moldau.console.write": "true",
    # Or made-up names become thousands of directories, which takes long.
    "moldau.partitions.max": 3 * PARTITIONS,
    **{f"{topic}.{key}": 1 for topic in ("transaction.state.log", "share.coordinator.state.topic")
       for key in ("num.partitions", "replication.factor", "min.isr")},
}


@dataclasses.dataclass
class Weight:
    peak: int = 0  # above what the node held before, or has stored since


class Scales:
    def __init__(self, cluster, doors):
        self.cluster, self.node, self.doors = cluster, cluster[1], doors
        self.proc = pathlib.Path(f"/proc/{self.node.process.pid}")
        self.bystander = self.connect("users", BYSTANDER)
        self.create_topic(BYSTANDER, 1)
        self.names = None
        self.store()

    def connect(self, door, user):
        return messages.Connection(self.doors[door], user, PASSWORD).open()

    def must(self, api, version, names, **given):
        def succeeds():
            response = self.bystander.ask(api, version, names, **given)
            return response and not messages.error_of(response) and response

        return self.cluster.wait(f"{api} of another user succeeds", succeeds)

    def create_topic(self, name, partitions):
        names = messages.Names(name, name, name)
        self.bystander.ask("CreateTopics", 7, names, num_partitions=partitions,
                           replication_factor=1, assignments=[], configs=[])
        topic = self.must("Metadata", 12, names)["topics"][0]
        return dataclasses.replace(names, topic_id=topic["topic_id"])

    def store(self):
        """Enough of each kind that a response which repeats it is large."""
        self.names = names = self.create_topic(REAL, PARTITIONS)
        for kind in (0, 1):
            self.must("FindCoordinator", 3, names, key=REAL, key_type=kind)
        self.must("OffsetCommit", 8, names, member_id="", committed_metadata="m" * 1000,
                  partitions=[{"partition_index": each} for each in range(PARTITIONS)])
        self.must("InitProducerId", 1, names)
        self.must("Produce", 9, names, acks=1, records=VALID["records"])

    def serve_bystander(self):
        names = messages.Names(BYSTANDER)
        self.must("Metadata", 12, names)
        self.must("Produce", 9, names, acks=1, records=VALID["records"])

    def charged(self):
        series = r"^moldau_request_charged_bytes_total\S* (\S+)$"
        return sum(map(float, re.findall(series, self.node.get("/metrics")[1], re.MULTILINE)))

    def memory(self):
        """Anonymous bytes now, and at most since the last weighing began."""
        status = {name: int(size) << 10 for name, size in
                  re.findall(r"(\w+):\s+(\d+) kB", (self.proc / "status").read_text())}
        expect(status, f"the node has ended, or passed {LIMIT_MB} MiB")
        return status["RssAnon"], status["VmHWM"] - status["RssFile"] - status["RssShmem"]

    @contextlib.contextmanager
    def weighing(self):
        (self.proc / "clear_refs").write_text("5")
        weight, before = Weight(), self.memory()[0]
        yield weight
        after, peak = self.memory()
        expect(peak <= LIMIT_MB * MIB, f"the node took {peak // MIB} MiB")
        weight.peak = peak - max(before, after)


@functools.cache
def trust_in(folder):
    trust = ssl.create_default_context(cafile=folder / "ca.pem")
    trust.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return trust


def status_of(folder, port, *request):
    """None when the node closes the connection, as it may before the end of a refused body."""
    connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=120,
                                             context=trust_in(folder))
    with contextlib.closing(connection), contextlib.suppress(ConnectionError, ssl.SSLError):
        connection.request(*request)
        return connection.getresponse().status
    return None


@contextlib.contextmanager
def on_scales(folder, settings=None, https=False):
    """HTTP takes passwords only with `https`."""
    doors = dict(zip(("users", "routed", "registry"), ports.free_ports(3), strict=True))

    def prepare(cluster):
        node = cluster[1]
        doors.update(controller=int(node.controller.rsplit(":", 1)[1]), http=node.http)
        node.settings["listeners"] = (f"USERS://127.0.0.1:{doors['users']},"
                                      f"ROUTED://127.0.0.1:{doors['routed']},"
                                      + node.settings["listeners"])
        node.settings["moldau.registry.listener"] = f"127.0.0.1:{doors['registry']}"
        if https:
            make_certificates(folder, "broker")
            node.settings |= stores(folder, "broker") | {"moldau.http.tls": "true"}
            node.is_ready = lambda: status_of(folder, node.http, "GET", "/readyz") == 200
        # Free pages that the allocator keeps would hide what the next request takes.
        node.environment = {**(node.environment or os.environ), "TCMALLOC_AGGRESSIVE_DECOMMIT": "1"}

    with contained(folder, SETTINGS | (settings or {}), prepare=prepare) as cluster:
        yield Scales(cluster, doors)
