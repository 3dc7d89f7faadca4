"""What one address costs beside direct connections, and what an edge saves over a long distance."""

import concurrent.futures
import contextlib
import statistics
import time

from tests.bench import brokers, rows_writes
from tests.bench.delay_relay import DelayRelay
from tests.bench.feature_row import FeatureRow, Load, Target
from tests.lib import balancers, ports
from tests.lib.harness import Failure

SECONDS = 4
ROUND_TRIP_SECONDS = 0.150
CONSUMERS, READ_RECORDS, FIRST_RECORDS = 10, 10_000, 3
THROUGHPUT = "records/s, by those of direct connections"
LATENCY = "p50 above that of direct connections, ms"
CPU = "broker CPU, us a record (Moldau through one address, Kafka direct)"
FIRST = "first acknowledged record through the edge, by the direct time"
SHARED = "bytes on the link for ten consumers, by those for one"
PRODUCE = Load("one-address", "produce", 1024, 18)


def add_listeners(node, listeners):
    """For each name its protocol, its port, and the port that it advertises."""
    every = {"PLAINTEXT": ("PLAINTEXT", node.port, node.port), **listeners}

    def listed(form):
        return ",".join(form.format(name, *parts) for name, parts in every.items())

    node.configure([
        f"listeners={listed('{0}://127.0.0.1:{2}')},CONTROLLER://127.0.0.1:{node.port + 1}",
        f"advertised.listeners={listed('{0}://127.0.0.1:{3}')}",
        f"listener.security.protocol.map={listed('{0}:{1}')},CONTROLLER:PLAINTEXT",
        "inter.broker.listener.name=PLAINTEXT"])


@contextlib.contextmanager
def failing_as(broker):
    try:
        yield
    except Failure as error:
        raise brokers.BrokerError(f"{broker.name}: {error}") from None


def behind_balancer(nodes):
    if nodes[0].name != "Moldau":
        return
    balancer = ports.free_ports(1)[0]
    for node in nodes:
        node.balancer, node.front = balancer, ports.free_ports(1)[0]
        add_listeners(node, {"FRONT": ("PLAINTEXT", node.front, balancer)})
        node.configure(["listener.name.front.moldau.routing=any"])


def both_ways(bench, row, seconds):
    trio, first = bench.broker, bench.broker.nodes[1]
    loads, p50 = {}, {}
    for way, port in (("direct", first.port), ("through HAProxy", first.balancer)):
        trio.port = port
        p50[way] = rows_writes.once(bench, rows_writes.END_TO_END,
                                    seconds).result["latency_ms"]["p50"]
        loads[way] = rows_writes.once(bench, PRODUCE, seconds)
        bench.add(row, f"records/s {way}", loads[way].result["records_per_second"])
        bench.add(row, f"p50 {way}, ms", p50[way])
    direct, routed = loads.values()
    bench.add(row, THROUGHPUT,
              routed.result["records_per_second"] / direct.result["records_per_second"])
    bench.add(row, LATENCY, p50["through HAProxy"] - p50["direct"])
    return routed


def measure_one_address(bench, row):
    seconds = bench.chosen.seconds or SECONDS
    trio, first = bench.broker, bench.broker.nodes[1]
    rows_writes.warm(bench, row, PRODUCE)
    with failing_as(trio), contextlib.ExitStack() as ending:
        if trio.name == "Moldau":
            servers = [(node.front, None) for node in trio.nodes.values()]
            ending.enter_context(balancers.Haproxy(first.folder, first.balancer, servers))
        while True:
            yield
            done = (both_ways(bench, row, seconds) if trio.name == "Moldau"
                    else rows_writes.once(bench, PRODUCE, seconds))
            bench.add(row, CPU, done.costs.broker / done.written * 1e6)


def far_from_clients(nodes):
    node = nodes[0]
    node.far, node.far_relay, node.edges, node.edges_relay = ports.free_ports(4)
    balancers.make_certificates(node.folder, "broker", "edge")
    add_listeners(node, {"FAR": ("SASL_SSL", node.far, node.far_relay),
                         "EDGES": ("SSL", node.edges, node.edges)})
    stores = balancers.stores(node.folder, "broker")
    node.configure([*(f"{key}={value}" for key, value in stores.items()),
                    "sasl.enabled.mechanisms=SCRAM-SHA-256",
                    "listener.name.edges.ssl.client.auth=required",
                    "listener.name.edges.moldau.edge.principals=User:CN=edge"])


def first_record_seconds(folder, port, user):
    began = time.monotonic()
    balancers.moldau("produce", "first", "-b", f"127.0.0.1:{port}", "--linger", 0,
                     "--command-config", balancers.scram_client(folder, user, "secret"), text="v\n")
    return time.monotonic() - began


def link_bytes(bench, relay, edge, consumers):
    """While so many consumers read a new topic at once."""
    topic, node = f"read-by-{consumers}", bench.broker
    balancers.moldau("produce", topic, "-b", f"127.0.0.1:{node.port}", "--batch-bytes", 16384,
                     text="".join(f"{n:01023}\n" for n in range(READ_RECORDS)))
    client = balancers.scram_client(node.folder, "user-0", "secret")
    before = relay.bytes
    with concurrent.futures.ThreadPoolExecutor(consumers) as pool:
        for read in pool.map(lambda _: balancers.moldau(
                "consume", topic, "-b", edge.bootstrap, "--from", "beginning", "--exit",
                "--format", "%o\\n", "--command-config", client), range(consumers)):
            if len(read.stdout.split()) != READ_RECORDS:
                raise node.error(f"a consumer has not read {READ_RECORDS} records")
    return relay.bytes - before


def measure_edge(bench, row):
    node, folder = bench.broker, bench.broker.folder
    # A user for each login, so that the edge has no verifier yet.
    users = [f"user-{n}" for n in range(FIRST_RECORDS)]
    edge = balancers.Edge(folder, [node.edges_relay], {
        "cluster.security.protocol": "SSL", **balancers.stores(folder, "edge", "cluster."),
        **balancers.stores(folder, "edge"), "sasl.enabled.mechanisms": "SCRAM-SHA-256"}, "SASL_SSL")
    with (failing_as(node), DelayRelay(node.far_relay, node.far, ROUND_TRIP_SECONDS),
          DelayRelay(node.edges_relay, node.edges, ROUND_TRIP_SECONDS) as relay, edge.start()):
        balancers.moldau("produce", "first", "-b", f"127.0.0.1:{node.port}", text="v\n")
        for user in users:
            balancers.moldau("user", "set", user, "-b", f"127.0.0.1:{node.port}", text="secret\n")
        direct, near = (
            statistics.median(first_record_seconds(folder, port, user) for user in users)
            for port in (node.far_relay, edge.port))
        bench.add(row, "first acknowledged record, direct, ms", direct * 1000)
        bench.add(row, "first acknowledged record through the edge, ms", near * 1000)
        bench.add(row, FIRST, near / direct)
        one, ten = (link_bytes(bench, relay, edge, count) for count in (1, CONSUMERS))
        bench.add(row, SHARED, ten / one)


ROWS = [
    FeatureRow("one-address", "three replicas through one address", measure_one_address,
               three_nodes=True, prepare=behind_balancer,
               targets=(Target(THROUGHPUT, at_least=0.7, by_kafka=False),
                        Target(LATENCY, at_most=0.5, by_kafka=False), Target(CPU, at_most=1))),
    FeatureRow("edge", "an edge, 150 ms from its cluster", measure_edge, moldau_alone=True,
               prepare=far_from_clients,
               targets=(Target(FIRST, at_most=0.333, by_kafka=False),
                        Target(SHARED, at_most=1.2, by_kafka=False))),
]
