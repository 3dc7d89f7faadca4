"""zones.md's steps for two sites and a witness, of which one site is destroyed."""

from tests.cluster.test_rack_verdict import cluster_in
from tests.lib.harness import COMBINED, expect, guards


@guards("lost-rack")
def test_one_of_two_sites_is_rebuilt_on_new_nodes(folder):
    site = (COMBINED, "us/a"), ("broker", "us/b")
    with cluster_in(folder, (COMBINED, "eu/a"), ("broker", "eu/b"), *site,
                    ("controller", "asia/a")) as cluster:
        cluster.create_topic("orders", 2)
        cluster.run("cluster", "replicate", "--execute", "--replication-factor", 4)
        cluster.run("config", "set", "broker", "all", "moldau.min.insync.regions=2")
        cluster.run("produce", "orders", text="before\n")
        for lost in cluster[3], cluster[4]:
            lost.kill()
            lost.erase()
        cluster.wait("the lost brokers are fenced", lambda: cluster.brokers() == {1, 2})
        cluster.run("config", "set", "broker", "all", "moldau.min.insync.regions=1")
        cluster.run("produce", "orders", text="meanwhile\n")

        for roles, rack in site:
            node = cluster.add_node(roles)
            node.settings["broker.rack"] = rack
            node.format("--no-initial-controllers")
            cluster.start(node)
        cluster.wait("the new node votes", lambda: cluster.run("quorum", "add", 6))
        for lost in 3, 4:
            cluster.run("cluster", "remove", lost, "--execute")
        cluster.wait("the cluster is healthy", lambda: cluster.query("cluster")["healthy"])
        cluster.run("config", "set", "broker", "all", "moldau.min.insync.regions=2")
        cluster.run("produce", "orders", text="after\n")

        replicas = [sorted(each["replicas"]) for each in cluster.partitions("orders")]
        expect(replicas == [[1, 2, 6, 7]] * 2, f"the replicas are {replicas}")
        read = cluster.run("consume", "orders", "--from", "beginning", "--exit").stdout
        expect(sorted(read.split()) == ["after", "before", "meanwhile"], read)
        cluster.wait_for_equal_replicas("orders")
