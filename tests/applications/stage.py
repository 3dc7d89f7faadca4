"""What the tests of applications share: three secured nodes, a steady load, kills and the audit."""

import collections
import contextlib
import subprocess
import threading
import time

from tests.lib import ports
from tests.lib.authority import TlsCluster
from tests.lib.harness import expect

# A JVM on a busy machine takes minutes to start.
WAIT_SECONDS = 600
STOP_SECONDS = 30
LOOK_SECONDS = 2
FEED_SECONDS = 0.2


class Stage(TlsCluster):
    """Nodes and the admin show certificates. Applications log in with SCRAM at `logins`."""

    def __init__(self, folder):
        super().__init__(folder, 3, {
            "listener.security.protocol.map": "PLAINTEXT:SSL,CONTROLLER:SSL,LOGINS:SASL_SSL",
            "inter.broker.listener.name": "PLAINTEXT", "ssl.client.auth": "required",
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:CN=node", "auto.create.topics.enable": "false",
            "transaction.state.log.num.partitions": 3, "moldau.cores": 1})
        addresses = [f"127.0.0.1:{port}" for port in ports.free_ports(3)]
        for node, address in zip(self, addresses, strict=True):
            node.settings["listeners"] += f",LOGINS://{address}"
        self.logins = ",".join(addresses)
        self.programs = {}
        self.admin = self.write_profile("admin", {
            "bootstrap.servers": self.bootstrap, "security.protocol": "SSL",
            "ssl.keystore.type": "PEM", "ssl.keystore.location": self.own})

    def write_profile(self, name, settings):
        trust = {"ssl.truststore.type": "PEM", "ssl.truststore.location": self.authority.pem}
        path = self.folder / f"{name}.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in (trust | settings).items()))
        return path

    def launch(self, name, *command, stdin=subprocess.DEVNULL):
        """Each wait fails if the program has ended while it is in `programs`."""
        with open(self.folder / f"{name}.log", "w") as log:
            self.programs[name] = subprocess.Popen(
                command, cwd=self.folder, stdin=stdin, stdout=log, stderr=log, text=True)
        return self.programs[name]

    def output(self, name):
        return (self.folder / f"{name}.log").read_text(errors="replace")

    def kill_program(self, name):
        self.check_alive()
        self.programs[name].kill()
        self.programs.pop(name).wait()

    def check_alive(self):
        super().check_alive()
        for name, process in self.programs.items():
            expect(process.poll() is None, f"{name} has ended: see {self.folder / name}.log")

    def destroy(self):
        for process in reversed(self.programs.values()):
            process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(STOP_SECONDS)
            process.kill()
        super().destroy()

    def wait(self, what, probe, seconds=WAIT_SECONDS):
        """Looks seldom, because the applications commit only every few seconds."""
        return super().wait(what, lambda: probe() or time.sleep(LOOK_SECONDS), seconds)

    def values(self, topic, isolation="read_committed"):
        return self.run("consume", topic, "--from", "beginning", "--exit", "--isolation",
                        isolation, "-q").stdout.splitlines()

    @contextlib.contextmanager
    def feeding(self, command, line_of):
        """Writes line_of(0), line_of(1)... to a command, and gives the growing list of those lines.
        The command must succeed when its input ends, which acknowledges them all."""
        process = self.launch("feeder", *command, stdin=subprocess.PIPE)
        lines, done = [], threading.Event()

        def feed():
            with process.stdin:
                while not done.wait(FEED_SECONDS):
                    lines.append(line_of(len(lines)))
                    print(lines[-1], file=process.stdin, flush=True)

        threading.Thread(target=feed, daemon=True).start()
        try:
            yield lines
        finally:
            done.set()
        expect(process.wait(WAIT_SECONDS) == 0, f"the feeder failed: {self.output('feeder')}")
        del self.programs["feeder"]

    def wait_for_news(self, fed, count):
        """Until count() shows that a line has arrived which was fed after this call."""
        before = len(fed)
        self.wait(f"more than {before} records have arrived", lambda: count() > before)

    def kill_each_node(self, while_down):
        topics = ["__consumer_offsets", "__transaction_state",
                  *(topic["topic"] for topic in self.query("topic", "list"))]
        for node in self:
            node.kill()
            while_down(node)
            self.start(node)
            self.wait("all replicas are in sync", lambda node=node: all(
                len(partition["isr"]) == len(self.nodes)
                for topic in self.query("topic", "describe", *topics, via=node)
                for partition in topic["partitions"]))


def audit(what, expected, found):
    expected, found = collections.Counter(expected), collections.Counter(found)
    lost, extra = expected - found, found - expected
    expect(not lost and not extra,
           f"{what}: {lost.total()} are lost, such as {list(lost)[:5]}, and {extra.total()} are "
           f"repeated or were never written, such as {list(extra)[:5]}")
    print(f"     {what}: {found.total()} of {expected.total()}, none twice", flush=True)
