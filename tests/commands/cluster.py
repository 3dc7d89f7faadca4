#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""`moldau start --cluster`, and the commands against the three processes that it runs.

usage: tests/commands/cluster.py LOG_FOLDER [NAME...]   with NAMEs, only the checks that contain one
"""

import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys

from tests.commands.client import COMMAND_SECONDS_MAX, Client, end_on_sigterm, expect, run_checks
from tests.lib import ports
from tests.lib.node import MOLDAU
from tests.lib.polling import wait_for

NODE_ROW = re.compile(r"^ *(\d+)  (127\.0\.0\.1:\d+) +\S+ +(\d+)  ", re.MULTILINE)


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False


class LocalCluster(Client):
    """One process of `moldau start --cluster`, and the commands against its nodes."""

    def __init__(self, folder, nodes=3, options=()):
        shutil.rmtree(folder, ignore_errors=True)
        super().__init__(folder, "")
        self.data = self.folder / "the nodes"
        self.first_port = ports.free_ports(3 * nodes + 1)[0]
        self.arguments = ["start", "--cluster", str(nodes), "--data-dir", str(self.data),
                          "--port", str(self.first_port), "--cores", "1", *options]
        self.process = None

    def printed(self):
        return (self.folder / "output").read_text()

    def wait_for_output(self, pattern):
        def found():
            alive = self.process.poll() is None
            match = re.search(pattern, self.printed())
            expect(match or alive, f"the cluster has ended:\n{self.printed()}")
            return match
        return wait_for(pattern, found)

    def launch(self):
        """Returns the cluster id."""
        with open(self.folder / "output", "wb") as output:
            self.process = subprocess.Popen([MOLDAU, *self.arguments], stdout=output,
                                            stderr=output, start_new_session=True)
        ready = self.wait_for_output(r"Cluster (\S+) is ready[^$]*MOLDAU_BOOTSTRAP=(\S+)\n")
        self.environment["MOLDAU_BOOTSTRAP"] = ready[2]
        return ready[1]

    def pids(self):
        return {int(node): int(pid) for node, _, pid in NODE_ROW.findall(self.printed())}

    def addresses(self):
        return self.environment["MOLDAU_BOOTSTRAP"].split(",")

    def press_ctrl_c(self):
        os.killpg(self.process.pid, signal.SIGINT)
        status = self.process.wait(COMMAND_SECONDS_MAX)
        expect(status == 0, f"exit {status}:\n{self.printed()}")
        expect(not any(map(is_running, self.pids().values())), "a node still runs")

    def destroy(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def partitions(self, topic):
        return self.document("topic", "describe", topic)[0]["partitions"]

    def replicas(self, topic):
        return [partition["replicas"] for partition in self.partitions(topic)]

    def read(self, topic):
        return sorted(self.output("consume", topic, "--from", "beginning", "--exit").splitlines())

    def fill(self, topic, partitions, factor, lines):
        self.run("topic", "create", topic, "-p", str(partitions), "-r", str(factor))
        self.run("produce", topic, "-K", ":",
                 text=b"".join(b"%d:%s\n" % pair for pair in enumerate(lines)))
        return sorted(lines)

    def throttles(self):
        return self.output("config", "list").count(b".throttled.")


def numbered(count, size=10):
    return [b"%0*d" % (size, number) for number in range(count)]


def one_node_is_found_again(shared):
    cluster = LocalCluster(shared.folder / "one", 1, ["--override", "num.partitions=2"])
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(cluster.destroy)
        wrong = cluster.run(*cluster.arguments, "--override", "num.partitions=many", status=2)
        expect(b"num.partitions" in wrong.stderr and not list(cluster.data.iterdir()), f"{wrong}")
        with socket.create_server(("127.0.0.1", cluster.first_port)):
            first_id = cluster.launch()
        address, = cluster.addresses()
        expect(address == f"127.0.0.1:{cluster.first_port + 1}", f"a taken port: {address}")
        cluster.run("topic", "create", "kept")
        cluster.run("produce", "kept", text=b"one\n")
        expect(cluster.replicas("kept") == [[1], [1]], "--override, or the default of replicas")
        twice = cluster.run(*cluster.arguments, status=1)
        expect(b"running already" in twice.stderr, f"{twice}")
        cluster.press_ctrl_c()

        more = cluster.run("start", "--cluster", "3", "--data-dir", str(cluster.data), status=2)
        expect(b"holds a cluster of 1" in more.stderr, f"{more}")
        single = cluster.run("start", "--cluster", "3", "--data-dir",
                             str(cluster.data / "node1" / "data"), status=2)
        expect(b"single node" in single.stderr, f"{single}")
        expect(cluster.launch() == first_id and cluster.addresses() == [address], "another cluster")
        expect(cluster.read("kept") == [b"one"], "the record is gone")
        cluster.process.kill()
        wait_for("the node to end with its parent", lambda: not is_running(cluster.pids()[1]))


def overrides_that_must_differ(shared):
    folder = shared.folder / "clash"
    done = shared.run("start", "--cluster", "2", "--data-dir", str(folder), "--port",
                      str(ports.free_ports(6)[0]), "--override", "moldau.http.listener=127.0.0.1:1",
                      status=2)
    expect(b"two nodes would have" in done.stderr and not list(folder.iterdir()), f"{done}")


def three_replicas_by_default(cluster):
    cluster.launch()
    brokers = cluster.document("cluster")["brokers"]
    expect([(one["id"], one["state"]) for one in brokers] == [(1, "up"), (2, "up"), (3, "up")],
           f"{brokers}")
    cluster.run("topic", "create", "orders", "-p", "3")
    for address in cluster.addresses():
        cluster.run("topic", "describe", "orders", "--bootstrap", address)
    expect([sorted(ids) for ids in cluster.replicas("orders")] == [[1, 2, 3]] * 3, "replicas")
    in_sync = cluster.output("config", "describe", "topic", "orders", "min.insync.replicas")
    expect(in_sync.startswith(b"min.insync.replicas = 2"), f"{in_sync}")


def commands_reach_every_broker(cluster):
    lines = cluster.fill("spread", 3, 3, numbered(30))
    expect({one["leader"] for one in cluster.partitions("spread")} == {1, 2, 3}, "leaders")
    groups = ["a", "b", "c", "d"]
    for group in groups:
        cluster.run("group", "reset", group, "--topic", "spread", "--to", "1", "--execute")
    listed = [group["group"] for group in cluster.document("group", "list")]
    expect(listed == groups, f"{listed}")
    expect(all(len(ids) == 3 for ids in cluster.replicas("__consumer_offsets")), "offsets topic")
    read = cluster.output("consume", "spread", "--group", "a", "--exit").splitlines()
    expect(len(read) == len(lines) - 3, f"{len(read)} records")
    cut = cluster.document("topic", "trim", "spread", "--before", "2", "--execute")["partitions"]
    expect([one["new_earliest"] for one in cut] == [2, 2, 2], f"{cut}")
    disks = cluster.document("cluster", "disks")
    expect([len(broker["dirs"]) for broker in disks] == [1, 1, 1], f"{disks}")
    cluster.run("quorum")
    cluster.run("topic", "delete", "spread")
    for address in cluster.addresses():
        cluster.run("topic", "describe", "spread", "--bootstrap", address, status=1)


def replication_factor_drain_rebalance(cluster):
    lines = cluster.fill("moved", 6, 1, numbered(600))
    before = cluster.replicas("moved")
    planned = cluster.document("topic", "alter", "moved", "-r", "2", "--dry-run")
    expect(not planned["done"] and len(planned["moves"]) == 6 and planned["bytes"] > 6000,
           f"{planned}")
    expect(cluster.replicas("moved") == before, "--dry-run has moved something")
    expect(b"need 4 brokers" in cluster.run("topic", "alter", "moved", "-r", "4", status=1).stderr,
           "more replicas than brokers")
    expect(b"--replication-factor 2" in cluster.run("cluster", "drain", "3", status=1).stderr,
           "three replicas on two brokers")
    expect(b"no broker 9" in cluster.run("cluster", "drain", "9", status=1).stderr, "broker 9")
    topics = [one["topic"] for one in cluster.document("topic", "list", "--internal")]
    cluster.run("config", "set", "broker", "3", "cordoned.log.dirs=*")
    cluster.run("topic", "alter", *topics, "--replication-factor", "2", "--throttle", "100MB")
    expect(cluster.throttles() == 0, "the throttle is still there")
    expect(all(len(one["isr"]) == 2 for one in cluster.partitions("moved")), "not in sync")

    expect(b"Nothing was changed" in cluster.output("cluster", "drain", "3"), "no plan")
    expect(cluster.document("cluster", "drain", "3", "--execute")["done"], "not drained")
    held = [broker["replicas"] for broker in cluster.document("cluster")["brokers"]]
    expect(held[2] == 0, f"replicas by broker: {held}")

    cluster.run("config", "unset", "broker", "3", "cordoned.log.dirs")
    wait_for("the internal topics have grown again", lambda: all(
        len(one["isr"]) == 3 for topic in topics if topic.startswith("__")
        for one in cluster.partitions(topic)) and not cluster.document("cluster", "moves"))
    cluster.run("cluster", "rebalance", "--execute")
    held = [broker["replicas"] for broker in cluster.document("cluster")["brokers"]]
    expect(max(held) - min(held) <= 1, f"replicas by broker: {held}")
    wait_for("two partitions a leader", lambda: sorted(
        one["leader"] for one in cluster.partitions("moved")) == [1, 1, 2, 2, 3, 3])
    expect(cluster.document("cluster", "rebalance")["moves"] == [], "a second plan")
    expect(cluster.read("moved") == lines, "records were lost")
    cluster.run("topic", "alter", *topics, "-r", "3")


def a_slow_move_is_interrupted_and_cancelled(cluster):
    lines = cluster.fill("slow", 1, 1, numbered(8000, 1000))
    before = cluster.replicas("slow")
    for ending in ["--cancel"], ["--wait", "--throttle", "1GB"]:
        with cluster.start("topic", "alter", "slow", "-r", "2", "--throttle", "1kB") as alter:
            line = alter.stderr.readline()
            expect(line.startswith(b"partitions moving: 1, "), f"no progress: {line}")
            alter.send_signal(signal.SIGINT)
            expect(alter.wait() == 1 and b"moves --cancel" in alter.stderr.read(), "no advice")
        move, = cluster.document("cluster", "moves")
        expect(move["topic"] == "slow" and move["bytes_left"] > 0, f"{move}")
        expect(cluster.throttles() > 0, "no throttle")
        expect(move["waits_for"] == f"broker {move['to'][1]} to catch up", f"{move}")
        busy = cluster.run("cluster", "rebalance", status=1)
        expect(b"moving already" in busy.stderr and b"count as moved" in busy.stdout, f"{busy}")
        again = cluster.document("topic", "alter", "slow", "-r", "2", "--dry-run")
        expect(again["moves"] == [], f"{again}")
        cluster.run("cluster", "moves", *ending)
        wanted = before if ending == ["--cancel"] else [move["to"]]
        wait_for(f"replicas {wanted}", lambda wanted=wanted: cluster.replicas("slow") == wanted)
        wait_for("the throttle to go", lambda: cluster.throttles() == 0)
    expect(cluster.read("slow") == lines, "records were lost")
    cluster.run("topic", "delete", "slow")


def a_killed_node_comes_back(cluster):
    lines = cluster.fill("lasting", 3, 3, numbered(30))

    def all_in_sync():
        return all(len(one["isr"]) == 3 for one in cluster.partitions("lasting"))

    os.kill(cluster.pids()[1], signal.SIGKILL)
    advice = cluster.wait_for_output(r"node 1 was killed.*\n  kill -USR1 (\d+)\n.*\n  (.*)\n")
    expect(cluster.read("lasting") == lines, "records were lost")
    ends = cluster.document("topic", "describe", "lasting", "--offsets")[0]["partitions"]
    expect(sum(one["latest"] for one in ends) == len(lines), f"{ends}")
    cluster.run("produce", "lasting", text=b"later\n")
    cluster.run("group", "list")
    states = [one["state"] for one in json.loads(cluster.output("cluster", "--json"))["brokers"]]
    expect(states == ["away", "up", "up"], f"{states}")
    expect(re.search(rb"\n +1 .* fenced ", cluster.output("cluster")), "broker 1 is not fenced")
    expect(b"first add a broker" in cluster.run("check", status=1).stdout, "a removal that fails")
    with cluster.start(*shlex.split(advice[2])[1:], stderr=subprocess.DEVNULL):
        wait_for("node 1 in sync", all_in_sync)
    wait_for("node 1 out of sync", lambda: not all_in_sync())
    os.kill(int(advice[1]), signal.SIGUSR1)
    wait_for("node 1 in sync again", all_in_sync)
    expect(cluster.read("lasting") == sorted([*lines, b"later"]), "records were lost")


def all_stop_and_start_again(cluster):
    """Node 2 comes back with an empty disk."""
    def voters():
        return {(one["node"], one["directory_id"])
                for one in cluster.document("quorum")["nodes"] if one["role"] != "observer"}

    before = voters()
    first_id = cluster.document("cluster")["cluster_id"]
    lines = cluster.fill("stays", 3, 3, numbered(30))
    cluster.press_ctrl_c()
    shutil.rmtree(cluster.data / "node2" / "data")
    other = cluster.run(*cluster.arguments, "--cluster-id", "A" * 22, status=2)
    expect(first_id.encode() in other.stderr, f"{other}")
    expect(cluster.launch() == first_id, "another cluster")
    wait_for("a new voter 2", lambda: [node for node, _ in voters() - before] == [2])
    wait_for("all in sync", lambda: all(len(one["isr"]) == 3
                                        for one in cluster.partitions("stays")))
    expect(cluster.read("stays") == lines, "records were lost")
    cluster.press_ctrl_c()


def connections_of(listener, client_id):
    """How many of the connections that wait at the listener come from a client that has ended."""
    listener.setblocking(False)
    count = 0
    with contextlib.suppress(BlockingIOError):
        while True:
            # A node may have connected without sending anything.
            with listener.accept()[0] as connection, contextlib.suppress(BlockingIOError):
                count += client_id in connection.recv(4096, socket.MSG_DONTWAIT)
    return count


def check_without_a_quorum(shared):
    """Node 1 hangs, and is the first bootstrap server. Node 2 is dead."""
    cluster = LocalCluster(shared.folder / "lost")
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(cluster.destroy)
        cluster.launch()
        cluster.run("topic", "create", "only", "-p", "1")
        expect(b", 1 topic, 1 partition\n" in cluster.output("cluster"), "a wrong plural")
        first, _, last = cluster.addresses()
        pids = [cluster.pids()[node] for node in (1, 2)]
        # Both stop before either dies, so that no majority is left to fence the first.
        for number in (signal.SIGSTOP, signal.SIGKILL):
            for pid in pids:
                os.kill(pid, number)
        wait_for("the report of a lost quorum",
                 lambda: cluster.document("cluster", "-b", last)["quorum_lost"])
        port = int(first.rpartition(":")[2])
        with socket.create_server(("127.0.0.1", port), backlog=1024) as hanging:
            done = cluster.run("check", status=1)
            expect(connections_of(hanging, b"moldau-cli") == 1, "a silent broker is asked again")
        expect(b"quorum" not in done.stderr, f"the quorum was asked: {done.stderr}")
        expect(done.stdout.startswith(b"danger  the metadata quorum has no leader"), f"{done}")
        expect(done.stdout.count(b"broker 1 does not respond") == 1, f"{done}")
        expect(f"broker 1 does not respond at {first}".encode() in done.stdout, f"{done}")
        rules = {one["rule"] for one in json.loads(cluster.run("check", "--json", status=1).stdout)}
        expect({"advertised-unreachable", "broker-unreachable"} <= rules, f"{rules}")
        error = cluster.run("quorum", "--timeout", "2", status=1).stderr
        expect(b"Start the controllers that are down" in error, f"{error}")


CHECKS = (one_node_is_found_again, overrides_that_must_differ, three_replicas_by_default,
          commands_reach_every_broker, replication_factor_drain_rebalance,
          a_slow_move_is_interrupted_and_cancelled, a_killed_node_comes_back,
          all_stop_and_start_again, check_without_a_quorum)


def main():
    end_on_sigterm()
    cluster = LocalCluster(pathlib.Path(sys.argv[1]).resolve() / "local-cluster",
                           options=["--override", "offsets.topic.num.partitions=6",
                                    "--override", "group.initial.rebalance.delay.ms=0"])
    wanted = sys.argv[2:]
    if wanted and wanted != ["one_node"]:
        wanted.append(three_replicas_by_default.__name__)  # It starts the cluster.
    try:
        return run_checks(CHECKS, cluster, wanted)
    finally:
        cluster.destroy()


if __name__ == "__main__":
    sys.exit(main())
