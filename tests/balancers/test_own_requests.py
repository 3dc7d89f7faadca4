"""Lookups, forks and erasures through a routed listener and an edge. Other clients hear nothing."""

from tests.lib.balancers import Edge, add_listener, moldau
from tests.lib.harness import Cluster, expect
from tests.lib.messages import Connection


def advertised_keys(port):
    with Connection(port) as connection:
        return [each["api_key"] for each in connection.call("ApiVersions", 0)["api_keys"]]


def test_keys_are_looked_up_and_forked_where_clients_see_one_broker(folder):
    with Cluster(folder, 3, start=False) as cluster:
        single = add_listener(cluster, "SINGLE", settings={"moldau.routing": "any",
                                                           "moldau.routing.view": "single"})
        edges = add_listener(cluster, "EDGES",
                             settings={"moldau.edge.principals": "User:ANONYMOUS"})
        cluster.format()
        cluster.start()
        cluster.create_topic("t", 6, "--config", "moldau.lookup=true",
                             "--config", "cleanup.policy=compact")
        said = moldau("cluster", "-b", f"127.0.0.1:{single[1]}").stdout
        expect("Not checked: brokers and replicas" in said, said)
        said = moldau("check", "-b", f"127.0.0.1:{single[1]}", status=1).stderr
        expect("not checked: brokers and replicas" in said, said)
        keys = [f"k{n}" for n in range(60)]
        # With a transaction the fork needs a cut.
        cluster.run("produce", "t", "-K", ":", "--transactional-id", "filler",
                    text="".join(f"{key}:{key}v\n" for key in keys))
        cluster.wait("it is committed", lambda: len(cluster.run(
            "consume", "t", "--from", "beginning", "--exit").stdout.split()) == len(keys))
        with Edge(folder, edges.values()).start() as edge:
            for name, port in ("single", single[1]), ("edge", edge.port):
                through = ("-b", f"127.0.0.1:{port}")
                said = moldau("topic", "fork", "t", name, *through).stdout
                expect("yet to copy" not in said, said)
                for topic in "t", name:
                    values = moldau("get", topic, *keys, *through).stdout.split()
                    expect(values == [f"{key}v" for key in keys], f"{topic} by {name}: {values}")
                expect(18 < max(advertised_keys(port)) < 1000, f"{name} advertises our own keys")
                said = moldau("topic", "erase", "t", keys.pop(), "--execute", *through, status=1)
                expect(f"{name} has records of t" in said.stdout + said.stderr, said)
                cluster.run("topic", "delete", name)
            for key, port in (keys.pop(), single[1]), (keys.pop(), edge.port):
                moldau("topic", "erase", "t", key, "--execute", "-b", f"127.0.0.1:{port}")
                left = [path for node in cluster for path in node.data.glob("t-*/*.log*")
                        if f"{key}v".encode() in path.read_bytes()]
                expect(not left, f"{key} is still in {left}")
