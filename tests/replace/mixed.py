"""Clusters whose nodes run Apache Kafka or Moldau, each on one directory and one settings file."""

import os
import pathlib
import re
import signal
import subprocess

from tests.lib.authority import Authority
from tests.lib.harness import (
    CLUSTER_ID, MOLDAU, ROOT, WAIT_SECONDS_MAX, Cluster, ClusterNode, expect,
)
from tests.lib.kdc import SERVICES, jaas
from tests.lib.supervisor import UNCAUGHT, Supervisor

KAFKA_ENVIRONMENT = {"KAFKA_HEAP_OPTS": "-Xmx300m", "KAFKA_LOG_LEVEL": "INFO"}
# Only what saves memory and time; all else is the default of whoever runs.
SMALL = {"log.cleaner.dedupe.buffer.size": 8 << 20, "transaction.state.log.num.partitions": 3,
         "share.coordinator.state.topic.num.partitions": 3}
USERS = ("node", "admin", "app")
PASSWORD = "the-secret"
MODULES = "org.apache.kafka.common.security"
# The second line tells a deposed coordinator from one that has misread what Moldau stored.
STALE_REFUSAL = re.compile(rb"but received transaction marker result to send: COMMIT"
                           rb"(?=(?:.*\n){1,300}.*Resigned as the txn coordinator)")


def kafka_home(version):
    found = subprocess.run([ROOT / "tests/kafka/home.sh", version], check=True, text=True,
                           stdout=subprocess.PIPE).stdout
    return pathlib.Path(found.splitlines()[-1])


class MixedNode(ClusterNode):
    """`runs` says what the next launch starts. Each launch has a log of its own."""

    def __init__(self, folder, node_id, roles, home):
        super().__init__(folder, node_id, roles)
        self.home, self.runs, self.logs = home, "kafka", []
        self.environment |= KAFKA_ENVIRONMENT

    def format(self, *options):
        if self.runs == "moldau":
            super().format(*options)
            return
        self.write_settings()
        done = subprocess.run([self.home / "bin/kafka-storage.sh", "format", "-t", CLUSTER_ID, "-c",
                               self.file, *options], capture_output=True, text=True, check=False,
                              timeout=WAIT_SECONDS_MAX)
        expect(done.returncode == 0, f"kafka-storage: {done.stdout}{done.stderr}")

    def launch(self):
        program = {"kafka": [self.home / "bin/kafka-server-start.sh"],
                   "moldau": [MOLDAU, "start", "--config"]}[self.runs]
        self.command = [*program, self.file]
        self.log = self.file.with_name(f"{len(self.logs) + 1}-{self.runs}.log")
        self.logs.append(self.log)
        super().launch()

    def said(self):
        return self.log.read_text(errors="replace")

    def is_ready(self):
        return "Kafka Server started" in self.said()

    def stop(self):
        if self.runs == "moldau":
            super().stop()
            return
        self.check_alive()
        self.process.terminate()
        status, self.process = self.process.wait(WAIT_SECONDS_MAX), None
        expect(status in (0, 128 + signal.SIGTERM), f"Kafka ended with {status}: {self.log}")


class MixedCluster(Cluster):
    """Nodes that are neither formatted nor started. `roles` is as for Cluster."""

    def __init__(self, folder, version, roles, settings, dynamic):
        super().__init__(folder, 0, start=False)
        self.dynamic, self.flags = dynamic, []
        home = kafka_home(version)
        roles = ["broker,controller"] * roles if isinstance(roles, int) else roles
        self.nodes = {number: MixedNode(self.folder, number, each, home)
                      for number, each in enumerate(roles, 1)}
        self.voters = [node for node in self if "controller" in node.roles]
        key, form = (("bootstrap.servers", "{0.controller}") if dynamic
                     else ("voters", "{0.id}@{0.controller}"))
        for node in self:
            node.settings |= {
                f"controller.quorum.{key}": ",".join(form.format(each) for each in self.voters),
                "offsets.topic.num.partitions": 3, "group.initial.rebalance.delay.ms": 0,
                **SMALL, **settings}

    def run(self, *arguments, **options):
        return super().run(*arguments, *self.flags, **options)

    def kafka_logs(self):
        return [log for node in self for log in node.logs if "kafka" in log.name]

    def expect_no_private_requests(self):
        """Apache Kafka logs an error for each request that it cannot read."""
        unreadable = re.compile("Error parsing request header|Unexpected api key|"
                                "Error getting request for apiKey")
        for log in self.kafka_logs():
            found = unreadable.search(log.read_text(errors="replace"))
            expect(not found, f"{log}: {found}")


class SecuredCluster(MixedCluster):
    """Three nodes with TLS and ACLs. They log in with SCRAM at brokers, with PLAIN at controllers.

    `node` and `admin` are super users; commands log in as `admin`.
    """

    def __init__(self, folder, version, dynamic):
        self.authority = Authority(folder)
        login = f'required username="node" password="{PASSWORD}"'
        super().__init__(folder, version, 3, {
            "default.replication.factor": 3, "min.insync.replicas": 2,
            "listener.security.protocol.map": "CLIENTS:SASL_SSL,CONTROLLER:SASL_SSL",
            "inter.broker.listener.name": "CLIENTS",
            "ssl.keystore.type": "PEM", "ssl.keystore.location": self.authority.issue("node"),
            "ssl.truststore.type": "PEM", "ssl.truststore.location": self.authority.pem,
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512",
            "listener.name.clients.scram-sha-512.sasl.jaas.config":
                f"{MODULES}.scram.ScramLoginModule {login};",
            "listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
            "sasl.mechanism.controller.protocol": "PLAIN",
            "listener.name.controller.plain.sasl.jaas.config":
                f'{MODULES}.plain.PlainLoginModule {login} user_node="{PASSWORD}";',
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:node;User:admin", "moldau.http.tls": "true"}, dynamic)
        for node in self:
            node.settings["listeners"] = (f"CLIENTS://{node.bootstrap},"
                                          f"CONTROLLER://{node.controller}")
        self.flags = ["--command-config", self.client_file("admin")]

    def client_file(self, user):
        path = self.folder / f"{user}.properties"
        path.write_text(
            f"bootstrap.servers={self.bootstrap}\nsecurity.protocol=SASL_SSL\n"
            f"ssl.truststore.type=PEM\nssl.truststore.location={self.authority.pem}\n"
            + self.login_of(user))
        return path

    def login_of(self, user):
        return (f"sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config={MODULES}.scram.ScramLoginModule "
                f'required username="{user}" password="{PASSWORD}";\n')

    def format(self):
        options = [word for user in USERS
                   for word in ("--add-scram", f"SCRAM-SHA-512=[name={user},password={PASSWORD}]")]
        if self.dynamic:
            options += ["--initial-controllers", ",".join(
                f"{node.id}@{node.controller}:{node.id:X>21}A" for node in self)]
        for node in self:
            node.format(*options)


class KerberosCluster(SecuredCluster):
    """Nodes and clients log in with Kerberos alone, which is Kafka's default mechanism."""

    def __init__(self, folder, version, kdc):
        self.kdc = kdc
        super().__init__(folder, version, dynamic=True)
        file = self.folder / "jaas.conf"
        file.write_text(f"KafkaServer {{ {jaas(kdc.keytab('node', *SERVICES), SERVICES[0])} }};")
        for node in self:
            node.settings = {key: value for key, value in node.settings.items()
                             if "sasl." not in key}
            node.settings |= {"sasl.kerberos.service.name": "kafka",
                              "super.users": "User:kafka;User:admin"}
            node.environment["KAFKA_OPTS"] = f"-Djava.security.auth.login.config={file}"

    def login_of(self, user):
        return ("sasl.kerberos.service.name=kafka\n"
                f"sasl.jaas.config={jaas(self.kdc.keytab(user, user), user)}\n")


class Load(Supervisor):
    """Load.java: one JVM for all clients. No audit is possible without it, so it must not end."""

    def __init__(self, cluster, *groups):
        super().__init__(self.finish, cluster)
        self.cluster = cluster
        self.log = cluster.folder / "load.log"
        command = [kafka_home("4.3.1") / "bin/kafka-run-class.sh",
                   pathlib.Path(__file__).with_name("Load.java"), cluster.client_file("app"),
                   cluster.folder / "streams", *groups]
        options = "-Dorg.apache.logging.log4j.simplelog.logFile=system.err"
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True,
                env=os.environ | {"KAFKA_HEAP_OPTS": "-Xmx300m", "KAFKA_OPTS": options})

    def destroy(self):
        self.process.kill()
        self.process.wait()

    def ask(self, command):
        if self.process.poll() is None:
            print(command, file=self.process.stdin, flush=True)
        while UNCAUGHT.match(response := self.process.stdout.readline().strip()):
            self.note(self.log, response.replace("\0", "\n"))
        expect(response.startswith("ok"), f"{command}: {response}; see {self.log}")
        return response.removeprefix("ok").strip()

    def finish(self):
        print(f"     {self.ask('finish')}")
        self.expect_only_kafka_refused_commits()
        self.cluster.expect_no_private_requests()

    def expect_only_kafka_refused_commits(self):
        refused = self.log.read_bytes().count(b"a commit was refused")
        by_kafka = sum(len(STALE_REFUSAL.findall(log.read_bytes()))
                       for log in self.cluster.kafka_logs())
        expect(refused <= by_kafka, f"Kafka's logs explain {by_kafka} of {refused} refused commits")
