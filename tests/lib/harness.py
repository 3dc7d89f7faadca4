"""Real `moldau start` processes on loopback that form one cluster. README.md shows how to use it.

Every wait is for a condition and has a generous deadline, because the machine may be busy.
"""

import hashlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time

from tests import ROOT
from tests.lib import segments
from tests.lib.node import MOLDAU, Node
from tests.lib.outcomes import Failure, expect

CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qg"
COMBINED = "broker,controller"
WAIT_SECONDS_MAX = float(os.environ.get("CLUSTER_WAIT_SECONDS", "120"))
LOOPS = os.environ.get("CLUSTER_LOOPS")  # of each node, unless its test chooses
# Most probes start a command, so a wait that lasts looks less often.
POLL_SECONDS, POLL_SECONDS_MAX = 0.2, 0.5
# A query that meets a paused node is given up after this long, and asked again.
QUERY_SECONDS = 5
# For clusters whose tests ask only once, so that their queries have to outlast a stall.
PATIENT_QUERY_SECONDS = 30


class CommandError(Failure):
    pass


# ./test reads these three marks from the source (tools/tidylib/claims.py).
def thorough(test):
    """Marks breadth, which CI leaves to `./test all` and to the named tier."""
    test.is_thorough = True
    return test


def guards(*promises, short=False):
    """Claims promises of docs/guarantees.md. CI runs the test, and plain ./test a short one."""
    if not all(isinstance(promise, str) for promise in promises):
        raise TypeError("@guards needs the names of promises: without them the test does not run")
    return lambda test: test


def alone(test):
    """Marks a test that measures, so that ./test starts no other test beside it."""
    return test


def output_of(*command, text="", **options):
    """What a program prints. It must succeed."""
    done = subprocess.run(list(map(str, command)), input=text, capture_output=True, text=True,
                          check=False, timeout=5 * WAIT_SECONDS_MAX, **options)
    expect(done.returncode == 0, f"{command}: {done.stdout[-2000:]}{done.stderr[-3000:]}")
    return done.stdout


def with_aborted(options):
    """For a `consume` that checks all that a log holds, unless the options name an isolation."""
    return options if "--isolation" in options else (*options, "--isolation", "read_uncommitted")


def kafka_tool(name):
    """The path of kafka-NAME.sh."""
    home = subprocess.run([ROOT / "tests/kafka/home.sh"], check=True, stdout=subprocess.PIPE,
                          text=True).stdout.splitlines()[-1]
    return f"{home}/bin/kafka-{name}.sh"


def metric_of(server, series):
    """One value of a node's or an edge's /metrics, named with all its labels."""
    return float(re.search(rf"^{re.escape(series)} (\S+)$", server.get("/metrics")[1], re.M)[1])


class ClusterNode(Node):
    """A node with a properties file, which is written from `settings` at every format and launch.

    From Node: launch(), start(), kill(), stop(), data, log, bootstrap, controller, http, process.
    """

    def __init__(self, folder, node_id, roles):
        super().__init__(folder / f"node-{node_id}", "server")
        self.id, self.roles = node_id, roles.split(",")
        self.file = self.data.parent / "server.properties"
        self.command, self.overrides = [MOLDAU, "start", "--config", str(self.file)], []
        self.is_paused = False
        listeners = {"broker": f"PLAINTEXT://{self.bootstrap}",
                     "controller": f"CONTROLLER://{self.controller}"}
        self.settings = {
            "node.id": node_id, "process.roles": roles, "log.dirs": self.data,
            "listeners": ",".join(listeners[role] for role in self.roles),
            "controller.listener.names": "CONTROLLER",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "moldau.http.listener": f"127.0.0.1:{self.http}",
        }
        if LOOPS:
            self.settings["moldau.cores"] = int(LOOPS)

    def write_settings(self):
        self.file.write_text("".join(f"{key}={value}\n" for key, value in self.settings.items()))

    def format(self, *options, cluster_id=CLUSTER_ID):
        self.write_settings()
        # A test may give a node another release, or put a command in front of it.
        binary = self.command[self.command.index("start") - 1]
        done = subprocess.run([binary, "storage", "format", "-t", cluster_id, "-c", self.file,
                               *options], capture_output=True, text=True, check=False,
                              timeout=WAIT_SECONDS_MAX)
        expect(done.returncode == 0, f"storage format of node {self.id}: {done.stderr}")

    def launch(self):
        self.write_settings()
        self.is_paused = False
        super().launch()

    def pause(self):
        self.check_alive()
        self.process.send_signal(signal.SIGSTOP)
        # The other threads run on until the one that takes the signal has had a core.
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        self.is_paused = True

    def resume(self):
        self.process.send_signal(signal.SIGCONT)
        self.is_paused = False

    def kill(self):
        super().kill()
        self.process = None

    def stop(self):
        seconds = super().stop()
        self.process = None
        return seconds

    def erase(self):
        """As if the disk had been replaced. The node must be down."""
        expect(self.process is None, f"node {self.id} runs")
        shutil.rmtree(self.data)

    @property
    def is_up(self):
        return self.process is not None and not self.is_paused

    def metric(self, series):
        return metric_of(self, series)

    def digest(self, topic, partition):
        """Size and hash of all batches of its replica, wherever its segments were rolled."""
        content = segments.log_bytes(self.data / f"{topic}-{partition}")
        return len(content), hashlib.sha256(content).hexdigest()


class Cluster:
    """`with Cluster(folder) as cluster:` starts three combined nodes and waits until they serve.

    roles: the number of combined nodes, or process.roles of each node. Ids count from first_id.
    settings: further keys for all nodes.
    dynamic: kraft.version 1, with controller.quorum.bootstrap.servers and --initial-controllers.
    start: False leaves format() and start() to the test.
    """

    query_seconds = QUERY_SECONDS  # while no node is paused

    def __init__(self, folder, roles=3, settings=None, dynamic=False, start=True, first_id=1):
        self.folder = pathlib.Path(folder)
        self.dynamic, self.starts = dynamic, start
        self.binary = MOLDAU  # of run() and query()
        roles = [COMBINED] * roles if isinstance(roles, int) else roles
        self.nodes = {number: ClusterNode(self.folder, number, each)
                      for number, each in enumerate(roles, first_id)}
        self.voters = [node for node in self if "controller" in node.roles]
        replicas = min(3, sum("broker" in node.roles for node in self))
        self.settings = {
            "default.replication.factor": replicas, "min.insync.replicas": min(2, replicas),
            "offsets.topic.replication.factor": replicas, "offsets.topic.num.partitions": 3,
            "group.initial.rebalance.delay.ms": 0,
        }
        if dynamic:
            self.settings["controller.quorum.bootstrap.servers"] = ",".join(
                node.controller for node in self.voters)
        else:
            self.settings["controller.quorum.voters"] = ",".join(
                f"{node.id}@{node.controller}" for node in self.voters)
        self.settings.update(settings or {})
        for node in self:
            node.settings.update(self.settings)

    def __iter__(self):
        return iter(self.nodes.values())

    def __getitem__(self, node_id):
        return self.nodes[node_id]

    def __enter__(self):
        try:
            if self.starts:
                self.format()
                self.start()
        except BaseException:
            self.destroy()
            raise
        return self

    def __exit__(self, kind, *_):
        try:
            if kind is None:
                self.check_alive()
        finally:
            self.destroy()
        if kind is None:
            for node in self:
                shutil.rmtree(node.data, ignore_errors=True)

    def destroy(self):
        for node in self:
            node.destroy()

    def add_node(self, roles=COMBINED):
        """A further node with the cluster's settings, neither formatted nor started."""
        node = ClusterNode(self.folder, max(self.nodes) + 1, roles)
        node.settings.update(self.settings)
        self.nodes[node.id] = node
        return node

    def format(self):
        initial = ",".join(f"{node.id}@{node.controller}:{node.id:X>21}A" for node in self.voters)
        for node in self:
            if not self.dynamic:
                node.format()
            elif node in self.voters:
                node.format("--initial-controllers", initial)
            else:
                node.format("--no-initial-controllers")

    def start(self, *nodes):
        """Launches these nodes together, or all that are down, and waits until they are ready."""
        nodes = nodes or [node for node in self if node.process is None]
        for node in nodes:
            node.launch()
        for node in nodes:
            self.wait(f"node {node.id} is ready", node.is_ready)
        brokers = {node.id for node in nodes if "broker" in node.roles}
        for node in nodes:
            if node.id in brokers:
                self.wait(f"node {node.id} knows the brokers {brokers}",
                          lambda node=node: brokers <= self.brokers(node))

    def check_alive(self):
        """Fails if a node has ended that the test did not end."""
        for node in self:
            if node.process is not None:
                node.check_alive()

    def wait(self, what, probe, seconds=WAIT_SECONDS_MAX):
        """The first true value of probe(). A moldau command that fails in it counts as false."""
        began, last = time.monotonic(), None
        while True:
            self.check_alive()
            try:
                if last := probe():
                    return last
            except CommandError as error:
                last = error
            waited = time.monotonic() - began
            expect(waited < seconds, f"not within {seconds:g} s: {what}; last: {last}")
            time.sleep(min(max(POLL_SECONDS, waited / 5), POLL_SECONDS_MAX))

    def wait_for_line(self, node, pattern):
        """A thread of its own writes the log, so a response can overtake its line."""
        self.wait(f"node {node.id} logs {pattern}",
                  lambda: re.search(pattern, node.log.read_text(errors="replace")))

    @property
    def bootstrap(self):
        """All brokers, for clients that outlive a node."""
        return ",".join(node.bootstrap for node in self if "broker" in node.roles)

    def run(self, *arguments, text="", status=0, via=None):
        """A moldau command against the brokers that are up, or one. status=None accepts any."""
        brokers = [via] if via else [node for node in self if node.is_up and "broker" in node.roles]
        environment = {**os.environ,
                       "MOLDAU_BOOTSTRAP": ",".join(node.bootstrap for node in brokers)}
        command = [self.binary, *map(str, arguments)]
        done = subprocess.run(command, input=text, env=environment, capture_output=True, text=True,
                              errors="replace", timeout=2 * WAIT_SECONDS_MAX, check=False)
        if status not in (None, done.returncode):
            raise CommandError(f"{' '.join(command)}: exit {done.returncode}: {done.stderr[-500:]}")
        return done

    def query(self, *arguments, via=None):
        """The JSON document of a moldau command that only reads."""
        seconds = QUERY_SECONDS if any(node.is_paused for node in self) else self.query_seconds
        return json.loads(self.run(*arguments, "--json", "--timeout", seconds, via=via).stdout)

    def kafka(self, tool, *arguments, status=0):
        """The output of kafka-TOOL.sh --bootstrap-server BROKERS ARGUMENTS."""
        done = subprocess.run([kafka_tool(tool), "--bootstrap-server", self.bootstrap,
                               *map(str, arguments)], stdout=subprocess.PIPE, text=True,
                              stderr=subprocess.STDOUT, timeout=2 * WAIT_SECONDS_MAX, check=False)
        expect(status in (None, done.returncode), f"kafka-{tool}: {done.stdout[-1000:]}")
        return done.stdout

    def brokers(self, via=None):
        """The ids of the brokers that are not fenced."""
        brokers = self.query("cluster", via=via)["brokers"]
        return {broker["id"] for broker in brokers if broker["state"] == "up"}

    def create_topic(self, topic, partitions=3, *options):
        self.run("topic", "create", topic, "--partitions", partitions, "--timeout",
                 WAIT_SECONDS_MAX, *options)
        self.wait_for_full_isr(topic)

    def set_on_all_brokers(self, kind, name, key, value):
        """The command alone waits only for the broker that it has asked."""
        self.run("config", "set", kind, name, f"{key}={value}")
        self.wait(f"all brokers that are up have {key}", lambda: all(
            (key, value) in [(each["key"], each["value"])
                             for each in self.query("config", "describe", kind, name, via=node)]
            for node in self if node.is_up and "broker" in node.roles))

    def partitions(self, topic, via=None):
        """For each partition a dict with leader, leader_epoch, replicas and isr."""
        return self.query("topic", "describe", topic, via=via)[0]["partitions"]

    def leader(self, topic, partition=0):
        """Waits for a leader that is up."""
        return self.wait(f"{topic}-{partition} has a leader",
                         lambda: self.if_up(self.partitions(topic)[partition]["leader"]))

    def active_controller(self):
        """Waits for a leader of the quorum that is up."""
        return self.wait("the quorum has a leader",
                         lambda: self.if_up(self.query("quorum")["leader"]))

    def if_up(self, node_id):
        node = self.nodes.get(node_id)
        return node if node and node.is_up else None

    def wait_for_full_isr(self, *topics):
        """Until every broker that is up sees a leader and all replicas in sync."""
        def is_full(topic, node):
            lacking = [each for each in self.partitions(topic, node)
                       if each["leader"] < 0 or set(each["isr"]) != set(each["replicas"])]
            if lacking:
                raise CommandError(f"node {node.id} sees {lacking}")
            return True

        for topic in topics:
            self.wait(f"all replicas of {topic} are in sync", lambda topic=topic: all(
                is_full(topic, node) for node in self if node.is_up and "broker" in node.roles))

    def wait_until_out_of_isr(self, node, topic):
        self.wait(f"node {node.id} has left the ISR of {topic}", lambda: all(
            node.id not in each["isr"] and each["leader"] not in (node.id, -1)
            for each in self.partitions(topic)))

    def wait_for_equal_replicas(self, topic):
        """Until the replicas of each partition hold the same bytes. Writers must have stopped."""
        def are_equal():
            for number, each in enumerate(self.partitions(topic)):
                digests = {node: self[node].digest(topic, number) for node in each["replicas"]}
                if len(set(digests.values())) > 1:
                    raise CommandError(f"{topic}-{number}: {digests}")
            return True

        self.wait(f"the replicas of {topic} are equal", are_equal)
