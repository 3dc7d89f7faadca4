"""The schema registry beside a release that has none."""

from harness import MOLDAU, Cluster, expect
from ports import free_ports
from releases import RELEASED, before


@before(0, 5)
def test_an_old_leader_of_the_schemas_is_named(folder):
    (folder / "a.avsc").write_text('"long"')
    add = "schema", "add", "a", folder / "a.avsc"
    cluster = Cluster(folder, ["broker,controller", "broker"], {"min.insync.replicas": 1},
                      start=False)
    old, new = cluster
    old.command[0] = RELEASED
    new.settings["moldau.registry.listener"] = f"127.0.0.1:{free_ports(1)[0]}"
    with cluster:
        cluster.format()
        cluster.start(old)
        cluster.create_topic("_schemas", 1, "--replication-factor", 1, "--config",
                             "cleanup.policy=compact")
        cluster.start(new)
        said = cluster.run(*add, "--timeout", 3, via=new, status=None).stderr
        expect("Broker 1 leads _schemas and has no schema registry" in said, said)
        old.stop()
        old.command[0] = MOLDAU
        cluster.start(old)
        cluster.wait("it is registered", lambda: cluster.run(*add, via=new))
        expect('"long"' in cluster.run("schema", "get", "a", via=old).stdout, "no schema")
