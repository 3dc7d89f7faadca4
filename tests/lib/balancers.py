"""What stands between clients and a cluster in these tests: HAProxy, an edge, and a network in
which clients reach nothing but one address. README.md shows how to use it."""

import atexit
import contextlib
import functools
import shutil
import socket
import subprocess
import sys

from tests.lib import ports
from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, Cluster, Failure, expect, metric_of
from tests.lib.node import get
from tests.lib.polling import wait_for

# HAProxy connects from here, so that a broker can tell it from its clients at 127.0.0.1.
BALANCER_HOST = "127.0.0.2"
HOLD_NETWORK = """
import fcntl, socket, struct, sys
with socket.socket() as any_socket:
    fcntl.ioctl(any_socket, 0x8914, struct.pack("16sH22x", b"lo", 1))  # SIOCSIFFLAGS: up
    # getaddrinfo() with AI_ADDRCONFIG resolves nothing while 127.0.0.1 is the only IPv4 address.
    second = struct.pack("16sH2x4s16x", b"lo:1", socket.AF_INET, socket.inet_aton("127.0.1.1"))
    fcntl.ioctl(any_socket, 0x8916, second)  # SIOCSIFADDR
parent = socket.socket(fileno=0)
with socket.create_server(("127.0.0.1", int(sys.argv[1])), backlog=512) as listener:
    socket.send_fds(parent, [b"x"], [listener.fileno()])
parent.recv(1)
"""

wait_until = functools.partial(wait_for, seconds=WAIT_SECONDS_MAX, error=Failure)


def write_properties(path, settings):
    path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    return path


def moldau(*arguments, text="", status=0):
    done = subprocess.run([MOLDAU, *map(str, arguments)], input=text, capture_output=True,
                          text=True, timeout=2 * WAIT_SECONDS_MAX, check=False)
    expect(status in (None, done.returncode),
           f"moldau {arguments}: exit {done.returncode}: {done.stdout[-500:]}{done.stderr[-500:]}")
    return done


class Process(contextlib.AbstractContextManager):
    """A server that ends with its `with` block, or with this program."""

    def __init__(self, log):
        log.parent.mkdir(parents=True, exist_ok=True)
        self.log, self.process = log, None
        atexit.register(self.kill)

    def launch(self, command, **options):
        with open(self.log, "ab") as out:
            self.process = subprocess.Popen(command, stdout=out, stderr=out, **options)

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def __exit__(self, *_):
        self.kill()

    def wait(self, what, probe):
        def look():
            expect(self.process.poll() is None, f"it has ended: {self.log.read_text()[-2000:]}")
            return probe()

        return wait_until(what, look)


class LonelyNetwork(Process):
    """A network namespace with only a loopback, and one listening socket, which is handed out.
    `prefix` runs a command there. It is empty where the machine allows no namespace."""

    def __init__(self, folder, port):
        super().__init__(folder / "network.log")
        self.prefix, self.listener = [], None
        for made, entered in ((["-n"], ["-n"]), (["-rn"], ["-U", "-n", "--preserve-credentials"])):
            self.holding, theirs = socket.socketpair()
            with theirs:
                self.launch(["unshare", *made, sys.executable, "-c", HOLD_NETWORK, str(port)],
                            stdin=theirs)
            if handed := socket.recv_fds(self.holding, 1, 1)[1]:
                self.listener = socket.socket(fileno=handed[0])
                self.prefix = ["nsenter", "-t", str(self.process.pid), *entered]
                return
        print("     this machine allows no network namespace: clients run without one, and could "
              "reach the brokers directly", flush=True)

    def reaches(self, port):
        probe = f"import socket; socket.create_connection(('127.0.0.1', {port}), 5)"
        return subprocess.run([*self.prefix, sys.executable, "-c", probe], check=False,
                              stderr=subprocess.DEVNULL).returncode == 0


class Haproxy(Process):
    """Round robin over `servers`: pairs of a port and the port of its /readyz, or None."""

    def __init__(self, folder, port, servers, header="", also_on=None):
        super().__init__(folder / f"haproxy-{port}.log")
        self.port, self.address = port, f"127.0.0.1:{port}"
        self.admin, self.servers = ports.free_ports(1)[0], [server for server, _ in servers]
        inherited = [also_on.fileno()] if also_on else []
        lines = ["global", "  nbthread 1", "  maxconn 400",
                 f"  stats socket ipv4@127.0.0.1:{self.admin} level admin",
                 "listen kafka", "  mode tcp",
                 f"  bind {self.address}", *(f"  bind fd@{number}" for number in inherited),
                 "  balance roundrobin", "  timeout connect 5s", "  timeout client 15m",
                 "  timeout server 15m", "  timeout check 10s", "  retries 5",
                 "  option redispatch 1", "  option httpchk GET /readyz",
                 f"  source {BALANCER_HOST}"]
        for server, health in servers:
            check = f"check port {health} inter 200ms rise 1 fall 1" if health else ""
            lines.append(f"  server s{server} 127.0.0.1:{server} {check} {header}")
        file = self.log.with_suffix(".cfg")
        file.write_text("\n".join(lines) + "\n")
        self.launch([shutil.which("haproxy") or "/usr/sbin/haproxy", "-db", "-f", file],
                    pass_fds=inherited, stdin=subprocess.DEVNULL)
        self.wait("HAProxy listens", lambda: not any(map(ports.is_free, (port, self.admin))))

    def turn_to(self, servers, closes=True):
        """Only these ports get new connections. `closes` the connections to the others."""
        others = [f"kafka/s{each}" for each in self.servers if each not in servers]
        commands = [*(f"disable server {each}" for each in others),
                    *(f"enable server kafka/s{each}" for each in servers),
                    *(f"shutdown sessions server {each}" for each in others if closes)]
        with socket.create_connection(("127.0.0.1", self.admin), WAIT_SECONDS_MAX) as admin:
            admin.sendall(";".join(commands).encode() + b"\n")
            said = admin.makefile().read()
        expect(not said.strip(), f"HAProxy says: {said}")


def add_listener(cluster, name, protocol="PLAINTEXT", advertised=None, settings=None):
    """One more listener on every node of a cluster that has not started. Gives its ports."""
    chosen = {}
    for node in cluster:
        chosen[node.id] = ports.free_ports(1)[0]
        own = f"127.0.0.1:{chosen[node.id]}"
        node.settings.setdefault("advertised.listeners", f"PLAINTEXT://{node.bootstrap}")
        node.settings["inter.broker.listener.name"] = "PLAINTEXT"
        node.settings["listeners"] += f",{name}://{own}"
        node.settings["advertised.listeners"] += f",{name}://{advertised or own}"
        node.settings["listener.security.protocol.map"] += f",{name}:{protocol}"
        for key, value in (settings or {}).items():
            node.settings[f"listener.name.{name.lower()}.{key}"] = value
    return chosen


def log_in_to_controllers(cluster):
    """With ACLs only super users can form a quorum, and anonymous clients must not be such."""
    for node in cluster:
        protocols = node.settings["listener.security.protocol.map"]
        node.settings |= {
            "listener.security.protocol.map": protocols.replace("CONTROLLER:", "CONTROLLER:SASL_"),
            "super.users": "User:node", "sasl.mechanism.controller.protocol": "PLAIN",
            "listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
            "listener.name.controller.plain.sasl.jaas.config":
                "org.apache.kafka.common.security.plain.PlainLoginModule required "
                'username="node" password="secret" user_node="secret";'}


PROXIED = {"moldau.proxy.protocol": "required", "moldau.proxy.trusted": BALANCER_HOST}


class Balanced(contextlib.AbstractContextManager):
    """Three nodes behind round-robin HAProxy with PROXY headers. Clients that are started with
    `prefix` reach `bootstrap`, and nothing else."""

    def __init__(self, folder, settings=None, first_id=1):
        self.folder, self.port = folder, ports.free_ports(1)[0]
        self.bootstrap = f"127.0.0.1:{self.port}"
        self.cluster = Cluster(folder, 3, settings, start=False, first_id=first_id)
        self.ports = add_listener(self.cluster, "FRONT", advertised=self.bootstrap,
                                  settings={"moldau.routing": "any", **PROXIED})
        if "authorizer.class.name" in self.cluster.settings:
            log_in_to_controllers(self.cluster)
        self.parts = contextlib.ExitStack()
        self.prefix = []

    def __enter__(self):
        with contextlib.ExitStack() as parts:
            parts.enter_context(self.cluster)
            self.cluster.format()
            self.cluster.start()
            network = parts.enter_context(LonelyNetwork(self.folder, self.port))
            parts.enter_context(Haproxy(
                self.folder, self.port, [(self.ports[node.id], node.http) for node in self.cluster],
                "send-proxy-v2", network.listener))
            self.prefix = network.prefix
            expect(not self.prefix or not network.reaches(self.cluster[1].http),
                   "clients can reach a node")
            self.parts = parts.pop_all()
        return self

    def __exit__(self, *details):
        return self.parts.__exit__(*details)

    def wait_until_served(self):
        wait_until("the balancer has a node", lambda: moldau(
            "topic", "list", "-b", self.bootstrap, "--timeout", 5, status=None).returncode == 0)


class Edge(Process):
    """`moldau edge`, with one listener."""

    def __init__(self, folder, servers, settings=None, protocol="PLAINTEXT", name="edge"):
        super().__init__(folder / f"{name}.log")
        self.port, self.http = ports.free_ports(2)
        self.bootstrap = f"127.0.0.1:{self.port}"
        self.file = write_properties(folder / f"{name}.properties", {
            "listeners": f"{protocol}://{self.bootstrap}",
            "moldau.http.listener": f"127.0.0.1:{self.http}",
            "cluster.bootstrap.servers": ",".join(f"127.0.0.1:{port}" for port in servers),
            **(settings or {})})

    def start(self, ready=True, binary=MOLDAU):
        self.launch([binary, "edge", "--config", self.file], stdin=subprocess.DEVNULL)
        page = "/readyz" if ready else "/healthz"
        self.wait(f"the edge's {page}", lambda: self.get(page)[0] == 200)
        return self

    def get(self, page):
        try:
            return get(self, page)
        except OSError:
            return 0, ""

    def metric(self, series):
        return metric_of(self, series)


def make_certificates(folder, *names):
    """ca.pem, and NAME.pem with the key and a certificate for CN=NAME and 127.0.0.1."""
    def openssl(name, *more):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-days", "90", "-subj", f"/CN={name}",
                        "-keyout", f"{name}.key", "-out", f"{name}.crt", *more],
                       cwd=folder, check=True, capture_output=True)
        return (folder / f"{name}.key").read_text(), (folder / f"{name}.crt").read_text()

    folder.mkdir(parents=True, exist_ok=True)
    (folder / "ca.pem").write_text(openssl("ca")[1])
    for name in names:
        (folder / f"{name}.pem").write_text("".join(openssl(
            name, "-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE",
            "-addext", "subjectAltName=IP:127.0.0.1")))


def stores(folder, name=None, prefix=""):
    """The ssl.* keys of who trusts ca.pem and, with a name, shows that certificate."""
    keys = {"ssl.truststore.type": "PEM", "ssl.truststore.location": folder / "ca.pem"}
    if name:
        keys |= {"ssl.keystore.type": "PEM", "ssl.keystore.location": folder / f"{name}.pem"}
    return {prefix + key: value for key, value in keys.items()}


def scram_client(folder, user, password):
    """A client.properties for SASL_SSL."""
    return write_properties(folder / f"{user}-{password}.properties", {
        "security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-256", **stores(folder),
        "sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required "
                            f'username="{user}" password="{password}";'})


def stream_through(address, topic, upsets, prefix=()):
    """Produces numbered records without a pause while each upset happens. Every record must then be
    there once, and in order within its partition."""
    producer = subprocess.Popen([*prefix, MOLDAU, "produce", topic, "-b", address, "-q", "-K", ":",
                                 "--timeout", str(WAIT_SECONDS_MAX), "--rate", "2000"],
                                stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    count = 0
    try:
        for upset in [*upsets, lambda: None]:
            # It sends these over two seconds.
            producer.stdin.writelines(f"{n}:{n}\n" for n in range(count, count + 4000))
            producer.stdin.flush()
            count += 4000
            moldau("consume", topic, "-b", address, "--from", "beginning", "-n", count - 3500,
                   "--timeout", WAIT_SECONDS_MAX)
            upset()
        _, said = producer.communicate(timeout=2 * WAIT_SECONDS_MAX)
    finally:
        producer.kill()
    expect(producer.returncode == 0, f"the producer failed: {said}")
    read = subprocess.run([*prefix, "kcat", "-C", "-b", address, "-t", topic, "-e", "-q", "-f",
                           "%p %s\\n"], capture_output=True, text=True, check=True,
                          timeout=WAIT_SECONDS_MAX).stdout
    records = [tuple(map(int, line.split())) for line in read.splitlines()]
    expect(sorted(n for _, n in records) == list(range(count)),
           f"{len(records)} records were read, {len(set(records))} different ones, of {count}")
    expect(sorted(records, key=lambda each: each[0]) == sorted(records), "records are out of order")
