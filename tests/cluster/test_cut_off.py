"""A broker that others may have replaced lets its clients go, and no other broker does."""

import concurrent.futures
import contextlib
import pathlib
import socket
import time

from tests.cluster.share_wire import port_of
from tests.lib.balancers import add_listener
from tests.lib.batches import batch
from tests.lib.harness import COMBINED, WAIT_SECONDS_MAX, Cluster, CommandError, expect, guards
from tests.lib.messages import Connection, ask

SETTINGS = {"moldau.cores": 2, "auto.leader.rebalance.enable": "false"}
# Nothing reports that a broker will not act. One that is cut off acts within 7 s.
QUIET_SECONDS = 10


class Idle(socket.socket):
    """A client that has connected, and waits."""

    def __init__(self, port):
        super().__init__()
        self.connect(("127.0.0.1", port))
        self.setblocking(False)

    def is_closed(self):
        try:
            return self.recv(1) == b""
        except BlockingIOError:
            return False


def create(cluster, topic, replicas):
    ask(cluster[replicas[0]], "CreateTopics", 5, timeout_ms=60_000, validate_only=False, topics=[{
        "name": topic, "num_partitions": -1, "replication_factor": -1, "configs": [],
        "assignments": [{"partition_index": 0, "broker_ids": replicas}]}])
    cluster.wait_for_full_isr(topic)
    # So the leader has a block of producer ids, which only a controller gives.
    cluster.run("produce", topic, text="first\n", via=cluster[replicas[0]])


def write_and_read(cluster, topic, via):
    cluster.run("produce", topic, text="second\n", via=via)
    read = cluster.run("consume", topic, "--from", "beginning", "--exit", via=via).stdout
    expect(read == "first\nsecond\n", read)


def sockets(node, port):
    """Its open connections to that port."""
    own = set()
    for link in pathlib.Path(f"/proc/{node.process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            own.add(str(link.readlink()))
    rows = map(str.split, pathlib.Path("/proc/net/tcp").read_text().splitlines())
    return own & {f"socket:[{row[9]}]" for row in rows
                  if row[2].endswith(f":{port:04X}") and row[3] == "01"}


@guards("cut-off-node", short=True)
def test_a_site_that_hears_no_other_lets_its_clients_go_and_still_serves(folder):
    with Cluster(folder, [COMBINED] * 3 + ["broker"], SETTINGS, start=False) as cluster:
        second_ports = add_listener(cluster, "SECOND")
        cluster.format()
        cluster.start()
        leader, follower = cluster[1], cluster[4]
        create(cluster, "spread", [1, 2, 3])
        create(cluster, "local", [1, 4])
        fetching = cluster.wait("the follower fetches", lambda: sockets(follower, port_of(leader)))
        clients = [Idle(port) for node in (leader, follower)
                   for port in (port_of(node), second_ports[node.id])]
        tool = Connection(port_of(leader), client_id="adminclient-1")
        cluster[2].pause()
        cluster[3].pause()
        pool = concurrent.futures.ThreadPoolExecutor()
        write = pool.submit(ask, leader, "Produce", 9, acks=-1, name="spread", timeout_ms=600_000,
                            transactional_id=None, records=batch(b"waits"))
        operator = pool.submit(ask, leader, "CreateTopics", 5, timeout_ms=15_000, name="new")
        cluster.wait("the clients are let go", lambda: all(map(Idle.is_closed, clients)), 30)
        # Otherwise it would come back for the stale leaders, and try no other site.
        cluster.wait("a client that returns is turned away",
                     lambda: ask(leader, "Metadata", 12, topics=[]) is None)
        expect(tool.ask("Metadata", 12, topics=[]), "a tool was turned away")
        expect(tool.ask("Fetch", 12, topics=[]) is None, "a command stays for stale records")
        cluster.wait("it is served later", lambda: ask(leader, "Metadata", 12, topics=[]))
        expect(write.result(WAIT_SECONDS_MAX) is None, "the write got a response")

        write_and_read(cluster, "local", leader)
        said = cluster.run("quorum", "--timeout", 8, via=leader, status=None).stderr
        expect("Start the controllers that are down" in said, said)
        expect(operator.result(WAIT_SECONDS_MAX), "an operator's request was cut short")
        expect(fetching <= sockets(follower, port_of(leader)), "a follower lost its connection")

        cluster[2].resume()
        cluster[3].resume()
        cluster.wait_for_full_isr("spread", "local")
        cluster.run("produce", "spread", text="again\n", via=leader)
        for node in leader, follower:
            cluster.wait_for_line(node, "keeps its clients again")


@contextlib.contextmanager
def stay(cluster, *nodes):
    """Clients of these nodes keep their connections during the block."""
    clients = {node.id: Idle(port_of(node)) for node in nodes}
    yield
    cluster.check_alive()
    closed = [number for number, client in clients.items() if client.is_closed()]
    expect(not closed, f"the nodes {closed} have let their clients go")


def wait_for_successor(cluster, former):
    def has_one():
        if (found := cluster.active_controller()) is former:
            raise CommandError(f"node {former.id} is still the active controller")
        return found

    return cluster.wait("another controller is active", has_one)


@guards("cut-off-node")
def test_elections_and_restarts_of_the_controller_let_no_client_go(folder):
    with Cluster(folder, [COMBINED] * 3 + ["broker"], SETTINGS) as cluster:
        create(cluster, "spread", [1, 2, 3])
        with stay(cluster, cluster[4]):
            for end in "stop", "kill":
                active = cluster.active_controller()
                with stay(cluster, *(node for node in cluster if node is not active)):
                    getattr(active, end)()
                    wait_for_successor(cluster, active)
                    cluster.start(active)
                    cluster.wait_for_full_isr("spread")
            # The paused node keeps its clients too, because it is back at once.
            with stay(cluster, *cluster):
                active = cluster.active_controller()
                active.pause()
                cluster.wait_until_out_of_isr(active, "spread")
                active.resume()
                cluster.wait_for_full_isr("spread")
                time.sleep(QUIET_SECONDS)


@guards("cut-off-node")
def test_brokers_that_reach_each_other_keep_their_clients_without_a_controller(folder):
    with Cluster(folder, ["controller"] + ["broker"] * 3, SETTINGS) as cluster:
        create(cluster, "spread", [2, 3, 4])
        with stay(cluster, cluster[2], cluster[3], cluster[4]):
            cluster[1].pause()
            time.sleep(QUIET_SECONDS)
            write_and_read(cluster, "spread", cluster[2])
            cluster[1].kill()
            cluster.start(cluster[1])
            create(cluster, "later", [2, 3, 4])


@guards("cut-off-node")
def test_a_lone_broker_keeps_its_clients_without_a_controller(folder):
    with Cluster(folder, ["controller", "broker"], SETTINGS) as cluster:
        create(cluster, "alone", [2])
        with stay(cluster, cluster[2]):
            cluster[1].kill()
            time.sleep(QUIET_SECONDS)
            write_and_read(cluster, "alone", cluster[2])
