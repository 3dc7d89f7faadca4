"""Every kind of listener of a node or an edge in 256 MB, under the loads of loads.py."""

import contextlib
import http.client
import json
import ssl
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from tests.lib import ports
from tests.lib.balancers import Edge, add_listener, make_certificates, stores
from tests.lib.harness import MOLDAU, Failure, expect, thorough
from tests.lib.messages import frame
from tests.memory import loads, test_features, test_stored
from tests.memory.container import LIMIT, Watch, anonymous_mb, contained
from tests.memory.loads import PARTITIONS, TOPIC, Door, fill

KAFKA_DOORS = ("plain", "tls", "routed", "edge")
LOADS = {**dict.fromkeys(KAFKA_DOORS, loads.KAFKA_LOADS),
         "controller": (loads.largest_requests, loads.begun_requests),
         "http": (loads.growing_bodies, loads.begun_bodies),
         "syslog": (loads.syslog_senders, loads.syslog_flood)}


@contextlib.contextmanager
def all_doors(folder, settings=None, roles=2, first=lambda _: None):
    """Two nodes, so that a routed listener has something to relay. The doors are those of one.
    first(cluster) runs before any topic exists."""
    make_certificates(folder, "broker")
    port = {"syslog": ports.free_ports(1)[0]}

    def prepare(cluster):
        port["routed"] = add_listener(cluster, "ROUTED", settings={"moldau.routing": "any"})[1]
        port["tls"] = add_listener(cluster, "TLS", "SSL", settings=stores(folder, "broker"))[1]
        port["edges"] = add_listener(cluster, "EDGES",
                                     settings={"moldau.edge.principals": "User:ANONYMOUS"})[1]
        cluster[1].settings["moldau.syslog.listeners"] = f"tcp://127.0.0.1:{port['syslog']}"

    with contained(folder, settings, roles, prepare) as cluster:
        first(cluster)
        fill(cluster)
        cluster.create_topic("logs")
        edge = Edge(folder, [port["edges"]], {**LIMIT, "socket.listen.backlog.size": 4096})
        with edge, Watch("the edge", edge):
            edge.start()
            trust = ssl.create_default_context(cafile=folder / "ca.pem")
            trust.verify_flags &= ~ssl.VERIFY_X509_STRICT
            yield cluster, {
                "plain": Door(cluster[1].bootstrap), "tls": Door(f"127.0.0.1:{port['tls']}", trust),
                "routed": Door(f"127.0.0.1:{port['routed']}"), "edge": Door(edge.bootstrap),
                "controller": Door(cluster[1].controller),
                "http": Door(f"127.0.0.1:{cluster[1].http}"),
                "syslog": Door(f"127.0.0.1:{port['syslog']}")}


def serves_again(cluster, kind, door):
    if kind == "http":
        return loads.post(door, f"/v1/topics/{TOPIC}/records", b"a", "text/plain", False) == 200
    if kind == "syslog":
        written = 'moldau_intake_records_total{source="syslog"}'
        before = cluster[1].metric(written)
        with loads.crowd(door, 1, b"<13>1 - host app - - - again\n"):
            time.sleep(0.2)
        return cluster[1].metric(written) > before
    return door.serves()


def walk(folder, chosen):
    with all_doors(folder) as (cluster, doors):
        expect(doors.keys() == LOADS.keys(), "a kind of listener has no loads")
        for kind, door in doors.items():
            for load in chosen(kind):
                began = time.monotonic()
                load(door)
                cluster.wait(f"{kind} serves after {load.__name__}",
                             lambda kind=kind, door=door: serves_again(cluster, kind, door))
                print(f"  {kind}, {load.__name__}: {time.monotonic() - began:.1f} s", flush=True)


def test_each_kind_of_listener_outlives_its_heaviest_load(folder):
    walk(folder, lambda kind: LOADS[kind][:1])


@thorough
def test_each_kind_of_listener_outlives_every_load(folder):
    walk(folder, LOADS.get)


def load_all_together(doors, *beside):
    def drive(kind, door):
        for load in LOADS[kind]:
            # Others may have taken all connections, so that none of this load is served.
            with contextlib.suppress(loads.Unserved):
                load(door)

    with ThreadPoolExecutor(len(doors) + len(beside)) as pool:
        others = [pool.submit(work) for work in beside]
        list(pool.map(drive, doors, doors.values()))
        for other in others:
            other.result()


def expect_service(cluster, doors):
    for kind, door in doors.items():
        cluster.wait(f"{kind} serves again",
                     lambda kind=kind, door=door: serves_again(cluster, kind, door))


@thorough
def test_all_listeners_under_load_together(folder):
    with all_doors(folder) as (cluster, doors):
        load_all_together(doors)
        expect_service(cluster, doors)


@thorough
def test_all_listeners_under_load_while_stored_state_is_full(folder):
    def store_on_the_first_node(cluster):
        cluster[2].stop()
        connection = test_stored.connect(cluster)
        test_features.fill_key_indexes(cluster, 50)
        connection.create_topics(["written"], partitions=200)
        test_stored.fill_offsets(cluster, connection)
        test_stored.fill_transactions(connection)
        cluster.start(cluster[2])

    def list_state():
        for listing in test_stored.listings().values():
            loads.call_at_once(doors["plain"], 8, listing)

    settings = {**test_stored.SETTINGS, "moldau.audit.enable": "true",
                "offsets.topic.replication.factor": 1}
    with all_doors(folder, settings, ["broker,controller", "broker"],
                   store_on_the_first_node) as (cluster, doors):
        connection = test_stored.connect(cluster)
        expect_service(cluster, doors)
        test_stored.fill_acls(cluster, connection)
        test_stored.fill_producers(cluster, connection)
        print(f"      stored: {anonymous_mb(cluster[1].process)} MB", flush=True)
        load_all_together(doors, list_state)
        # The others may need a new producer, for which there is no room.
        expect_service(cluster, {kind: doors[kind] for kind in KAFKA_DOORS})


def test_pipelined_requests_end_anywhere_in_the_staging_block(folder):
    with contained(folder) as cluster, Door(cluster[1].bootstrap).connect() as client:
        expected = client.exchange(frame("ApiVersions", 0, b""))
        for size in (0, *range(4040, 4090), *range(8120, 8180), 70_000):
            sizes = (size, 0, 3000, size, 1)
            client.write(b"".join(frame("ApiVersions", 0, bytes(n)) for n in sizes))
            expect(all(client.receive() == expected for _ in sizes), f"wrong after {size} bytes")


def test_a_body_of_too_many_lines_is_refused_while_it_is_split(folder):
    with contained(folder) as cluster, contextlib.closing(
            http.client.HTTPConnection("127.0.0.1", cluster[1].http, timeout=120)) as client:
        cluster.create_topic(TOPIC)
        for lines, status, text in ((280_000, 200, b""), (900_000, 413, b"327680 lines")):
            client.request("POST", f"/v1/topics/{TOPIC}/records", b"a\n" * lines,
                           {"Content-Type": "text/plain"})
            response = client.getresponse()
            body = response.read()
            expect(response.status == status and text in body, f"{lines} lines: {body[:200]}")


def test_a_collectors_batch_is_written_although_its_entries_exceed_the_memory(folder):
    resource = {"attributes": [{"key": f"k8s.pod.label.{n}", "value": {"stringValue": "v" * 40}}
                               for n in range(25)]}
    sent = [f"{n:0150}" for n in range(8192)]
    body = json.dumps({"resourceLogs": [{"resource": resource, "scopeLogs": [
        {"logRecords": [{"body": {"stringValue": line}} for line in sent]}]}]})
    with contained(folder) as cluster, contextlib.closing(
            http.client.HTTPConnection("127.0.0.1", cluster[1].http, timeout=120)) as client:
        cluster.create_topic("logs")
        client.request("POST", "/v1/logs", body, {"Content-Type": "application/json"})
        response = client.getresponse().read()
        expect(response == b"{}\n", f"{response}")
        lines = cluster.run("consume", "logs", "--from", "beginning", "--exit").stdout.splitlines()
        expect([json.loads(line)["message"] for line in lines] == sent, f"{len(lines)} lines")


def test_a_follower_comes_back_while_clients_hold_all_memory_of_its_listener(folder):
    """The clients take every connection and the memory for responses, and go on doing so."""
    roles = ["broker,controller", "broker"]
    with contained(folder, {"min.insync.replicas": 1}, roles) as cluster:
        fill(cluster, 20_000)
        cluster[2].stop()
        cluster.run("bench", "produce", "-t", TOPIC, "-n", 5000, "--keep")
        door = Door(cluster[1].bootstrap)
        sizes = [cluster[1].digest(TOPIC, each)[0] for each in range(PARTITIONS)]
        with contextlib.ExitStack() as held:
            def take_all_connections():
                with contextlib.suppress(ConnectionError):
                    for _ in range(3000):
                        held.enter_context(door.connect()).call("ApiVersions", 0)
                    raise Failure("the leader refuses no client")

            def has_caught_up():
                # Fast enough that the leader does not cut them off.
                for consumer in consumers:
                    with contextlib.suppress(OSError):
                        consumer.socket.recv(1 << 16)
                take_all_connections()
                return sizes == [cluster[2].digest(TOPIC, each)[0] for each in range(PARTITIONS)]

            def log_says_why():
                # The node limits its lines about clients, so it may leave out this one.
                take_all_connections()
                return "container's memory has for connections" in cluster[1].log.read_text()

            consumers = held.enter_context(loads.crowd(door, 100, loads.fetch() * 50))
            for consumer in consumers:
                consumer.socket.setblocking(False)
            take_all_connections()
            cluster[2].launch()
            cluster.wait("the follower has all records", has_caught_up)
            cluster.wait("the log says why clients are refused", log_says_why)
        cluster.wait_for_full_isr(TOPIC)


def test_a_cgroups_limit_has_the_effect_of_the_key(folder):
    """In a mount namespace whose /sys/fs/cgroup is a folder of this test."""
    if subprocess.run(["unshare", "-rm", "true"], capture_output=True, check=False).returncode:
        print("      not checked: this machine allows no user namespaces")
        return
    for name in ("memory.max", "memory/memory.limit_in_bytes"):
        (folder / "cgroup" / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / "cgroup" / name).write_text(f"{128 << 20}\n")

    def prepare(cluster):
        del cluster[1].settings["moldau.memory.limit.bytes"]
        script = 'mount --bind "$0" /sys/fs/cgroup && exec "$@"'
        cluster[1].command[:1] = ["unshare", "-rm", "sh", "-c", script, str(folder / "cgroup"),
                                  MOLDAU]

    with contained(folder, prepare=prepare) as cluster:
        shown = cluster.run("config", "describe", "broker", 1, "--all").stdout.splitlines()
        for key, value in (("moldau.memory.limit.bytes", 128 << 20),
                           ("socket.request.max.bytes", 16 << 20)):
            expect(any(line.split()[:2] == [key, str(value)] for line in shown),
                   f"{key} is not {value}: {[line for line in shown if key in line]}")
