"""`moldau edge` in front of a live cluster."""

import concurrent.futures
import random
import socket
import subprocess
import time

from tests import ROOT
from tests.lib import ports
from tests.lib.balancers import (
    Edge, add_listener, make_certificates, moldau, scram_client, stores, stream_through, wait_until,
    write_properties,
)
from tests.lib.batches import batch
from tests.lib.harness import WAIT_SECONDS_MAX, Cluster, expect, guards
from tests.lib.messages import request

OPEN_TO_EDGES = {"moldau.edge.principals": "User:ANONYMOUS"}
RECEIVED = "moldau_edge_link_received_bytes_total"


def test_ten_consumers_cost_the_link_little_more_than_one(folder):
    with Cluster(folder, 3, start=False) as cluster:
        servers = add_listener(cluster, "EDGES", settings=OPEN_TO_EDGES).values()
        cluster.format()
        cluster.start()
        cluster.create_topic("t")
        chance = random.Random(1)
        lines = [chance.randbytes(500).hex() for _ in range(3000)]
        with Edge(folder, servers).start() as edge:
            moldau("produce", "t", "-b", edge.bootstrap, "--batch-bytes", 16384,
                   text="\n".join(lines) + "\n")
            before = edge.metric(RECEIVED)
            with concurrent.futures.ThreadPoolExecutor(10) as pool:
                for read in pool.map(lambda _: moldau("consume", "t", "-b", edge.bootstrap,
                                                      "--from", "beginning", "--exit"), range(10)):
                    expect(sorted(read.stdout.split()) == sorted(lines), "other records were read")
            crossed, once = edge.metric(RECEIVED) - before, sum(map(len, lines))
            expect(once < crossed < 1.2 * once, f"{crossed} bytes crossed for {once}")
            listing = subprocess.run(["kcat", "-L", "-b", edge.bootstrap], capture_output=True,
                                     text=True, check=True, timeout=WAIT_SECONDS_MAX).stdout
            named = {word for word in listing.split() if word.startswith("127.0.0.1:")}
            expect({each.split("/")[0] for each in named} == {edge.bootstrap}, listing)


def test_a_client_that_sends_with_acks_0_and_leaves_at_once_loses_nothing(folder):
    with Cluster(folder, 1, start=False) as cluster:
        servers = add_listener(cluster, "EDGES", settings=OPEN_TO_EDGES).values()
        cluster.format()
        cluster.start()
        cluster.create_topic("t", 1)
        cluster.run("produce", "t", "--no-idempotence", text="a\n")
        produce = request("Produce", 3, acks=0, name="t", records=batch(b"a"))
        with Edge(folder, servers).start() as edge:
            # The broker finds the requests and the end of their stream together.
            cluster[1].pause()
            with socket.create_connection(("127.0.0.1", edge.port), WAIT_SECONDS_MAX) as client:
                client.sendall(request("ApiVersions", 0) + 20 * produce)
                client.shutdown(socket.SHUT_WR)
                expect(client.recv(1), "the edge does not respond to ApiVersions")
                time.sleep(0.5)
            cluster[1].resume()
            cluster.wait("21 records", lambda: cluster.run(
                "consume", "t", "--from", "beginning", "--exit").stdout == 21 * "a\n")


@guards("crash")
def test_killing_the_edge_or_its_broker_loses_nothing(folder):
    with Cluster(folder, 3, start=False) as cluster:
        servers = add_listener(cluster, "EDGES", settings=OPEN_TO_EDGES).values()
        cluster.format()
        cluster.start()
        cluster.create_topic("t")
        with Edge(folder, servers).start() as edge:
            def kill_edge():
                edge.kill()
                edge.start()

            def stop_edge():
                edge.process.terminate()
                expect(edge.process.wait(WAIT_SECONDS_MAX) == 0, "SIGTERM ends the edge badly")
                edge.start()

            def kill_its_broker():
                first = edge.log.read_text().rsplit("clients connect to", 1)[1]
                cluster[int(first.split("the link to broker ")[1].split()[0])].kill()

            stream_through(edge.bootstrap, "t", [kill_edge, stop_edge, kill_its_broker])


@guards("lost-machine")
def test_an_edge_leaves_a_broker_that_hangs_and_is_not_ready_without_a_link(folder):
    with Cluster(folder, 3, start=False) as cluster:
        servers = add_listener(cluster, "EDGES", settings=OPEN_TO_EDGES).values()
        cluster.format()
        cluster.start()
        cluster.create_topic("t")
        with Edge(folder, servers, {"moldau.edge.links": 1}).start() as edge:
            stream_through(edge.bootstrap, "t", [cluster[1].pause])
            expect("silent for 6 seconds" in edge.log.read_text(), "the silent link has not ended")
            for node in cluster:
                node.kill()
            edge.wait("/readyz fails", lambda: edge.get("/readyz")[0] == 503)
            expect(edge.get("/healthz")[0] == 200, "/healthz fails")
            cluster.start()
            edge.wait("/readyz is back", lambda: edge.get("/readyz")[0] == 200)


@guards("access")
def test_logins_and_who_may_be_an_edge(folder):
    make_certificates(folder, "broker", "edge", "stranger")
    settings = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                "super.users": "User:ANONYMOUS;User:root", "moldau.audit.file": folder / "audit"}
    with Cluster(folder, 1, settings, start=False) as cluster:
        servers = add_listener(cluster, "EDGES", "SSL", settings={
            "moldau.edge.principals": "User:CN=edge", "ssl.client.auth": "required",
            **stores(folder, "broker")}).values()
        cluster[1].format(*(f"--add-scram=SCRAM-SHA-256=[name={user},password=right]"
                            for user in ("alice", "bob", "root")))
        cluster.start()
        cluster.create_topic("t", 1)
        cluster.run("acl", "allow", "User:alice", "read,write", "topic:t")

        def edge_as(name):
            return Edge(folder, servers, {
                "cluster.security.protocol": "SSL", **stores(folder, name, "cluster."),
                **stores(folder, "edge"), "sasl.enabled.mechanisms": "SCRAM-SHA-256",
            }, "SASL_SSL", name)

        with edge_as("stranger").start(ready=False) as edge:
            edge.wait("it is told why", lambda: "User:CN=stranger is not in moldau.edge.principals"
                      in edge.log.read_text())
            expect(edge.get("/readyz")[0] == 503, "ready without a link")
        with edge_as("edge").start() as edge:
            def produce(user, password, status):
                return moldau("produce", "t", "-b", edge.bootstrap, "--command-config",
                              scram_client(folder, user, password), text=f"{user}\n",
                              status=status).stderr.lower()

            produce("alice", "right", 0)
            expect("authoriz" in produce("bob", "right", 1), "bob is not refused by the ACLs")
            for user, password in (("alice", "wrong"), ("nobody", "right"), ("root", "right")):
                expect("credentials" in produce(user, password, 1), f"{user} is not refused")
            edge.wait("it logs why root is refused", lambda: "super.users" in edge.log.read_text())
            read = subprocess.run(
                ["kcat", "-C", "-e", "-q", "-t", "t", "-b", edge.bootstrap, "-X",
                 "security.protocol=SASL_SSL", "-X", f"ssl.ca.location={folder}/ca.pem", "-X",
                 "sasl.mechanism=SCRAM-SHA-256", "-X", "sasl.username=alice", "-X",
                 "sasl.password=right"], capture_output=True, text=True, check=True,
                timeout=WAIT_SECONDS_MAX).stdout
            expect(read == "alice\n", read)
            wait_until("alice's login is in the cluster's audit trail", lambda: any(
                "User:alice" in each and "edge User:CN=edge" in each
                for each in (folder / "audit").read_text().splitlines()))
        # Without a login its clients are ANONYMOUS, who is a super user here.
        link = {"cluster.security.protocol": "SSL", **stores(folder, "edge", "cluster.")}
        with Edge(folder, servers, link, name="open").start() as edge:
            moldau("topic", "list", "-b", edge.bootstrap, "--timeout", 2, status=1)
            edge.wait("it logs the refusal", lambda: "may not speak for" in edge.log.read_text())


def test_a_wrong_file_is_refused_with_its_line(folder):
    good = {"listeners": "PLAINTEXT://127.0.0.1:0", "cluster.bootstrap.servers": "127.0.0.1:1"}
    for change, told in (({"log.dirs": "data"}, ":3: log.dirs is not a setting of an edge"),
                         ({"moldau.edge.links": "0"}, "a whole number from 1 to 16"),
                         ({"cluster.bootstrap.servers": "host"}, "as host:port"),
                         ({"cluster.acks": "1"}, "cluster.acks is unknown"),
                         ({"listeners": ""}, "where clients connect")):
        file = write_properties(folder / "edge.properties", good | change)
        said = moldau("edge", "--config", file, status=2).stderr
        expect(told in said, said)


def test_the_example(folder):
    done = subprocess.run([ROOT / "examples/global/run", "--once", "--folder", folder / "run",
                           "--port", str(ports.free_ports(20)[0])], capture_output=True, text=True,
                          timeout=2 * WAIT_SECONDS_MAX, check=False)
    expect(done.returncode == 0 and "all 1000 records came back" in done.stdout,
           done.stdout + done.stderr)
    expect("protects its records" in done.stderr and "player 17: 0" not in done.stdout
           and "player 17 now: 0" in done.stdout, done.stdout + done.stderr)
