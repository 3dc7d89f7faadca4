"""A cluster of an earlier release gets the levels of Kafka 4.4 by one command, and only then."""

from tests.lib.harness import MOLDAU, Cluster, expect
from tests.upgrade.releases import RELEASED, before

RAISE = ("cluster", "features", "upgrade", "--release-version", "4.4")


@before(0, 6)
def test_levels_rise_when_all_nodes_serve_them(folder):
    cluster = Cluster(folder, ["controller", "broker", "broker"], {"min.insync.replicas": 1})
    for node in cluster:
        node.command[0] = RELEASED

    def restart_as(node, binary):
        node.stop()
        node.command[0] = binary
        cluster.start(node)

    def wait_for_levels(*wanted):
        def levels():
            found = {each["feature"]: each["finalized"]
                     for each in cluster.query("cluster", "features")}
            return [found.get(f"{name}.version", 0) for name in ("metadata", "share", "streams")]

        cluster.wait(f"the levels are {wanted}", lambda: levels() == list(wanted))

    with cluster:
        cluster.create_topic("orders", 1)
        cluster.run("produce", "orders", text="before\n")
        for node, name in zip(cluster, ("controller 1", "Broker 2", "Broker 3"), strict=True):
            said = cluster.run(*RAISE, status=1).stderr
            expect(name in said and "Upgrade that node" in said, said)
            restart_as(node, MOLDAU)
        wait_for_levels(30, 0, 0)
        # These two leave the way back open.
        cluster.run("cluster", "features", "upgrade", "share.version=2", "streams.version=1")
        wait_for_levels(30, 2, 1)
        cluster.run("cluster", "features", "downgrade", "share.version=0", "streams.version=0")
        wait_for_levels(30, 0, 0)
        for binary in (RELEASED, MOLDAU):
            for node in cluster:
                restart_as(node, binary)
        cluster.run(*RAISE)
        wait_for_levels(33, 2, 1)
        read = cluster.run("consume", "orders", "--from", "beginning", "--exit").stdout
        expect(read == "before\n", read)
