"""The schema registry beside a release that has none."""

import re

from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, Cluster, expect
from tests.lib.polling import wait_for
from tests.lib.ports import free_ports
from tests.upgrade.releases import RELEASED, before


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


@before(0, 5)
def test_a_topic_demands_schemas_only_while_every_node_checks_them(folder):
    cluster = Cluster(folder, ["controller", "broker", "broker"])
    controller, broker, other = cluster
    controller.command[0] = other.command[0] = RELEASED
    demand = "config", "set", "topic", "t", "moldau.schema.value=id"

    def restart_as(node, binary):
        node.stop()
        node.command[0] = binary
        cluster.start(node)

    with cluster:
        cluster.create_topic("t", 1, "-r", 2, "--config", "min.insync.replicas=1")
        for old, words in ((controller, "moldau.schema.value"), (other, "Upgrade every node")):
            for command in (demand, ("topic", "create", "u", "--config", demand[-1])):
                said = cluster.run(*command, status=1, via=broker).stderr
                expect(words in said, said)
            restart_as(old, MOLDAU)
        cluster.run(*demand, via=broker)
        cluster.wait("plain text is refused", lambda: "names no schema" in cluster.run(
            "produce", "t", text="plain\n", status=None, via=broker).stderr)

        other.stop()
        other.command[0] = RELEASED
        other.log.write_text("")
        other.launch()
        wait_for("it is kept out", lambda: re.search(
            r"moldau\.version|refused the registration", other.tail()), WAIT_SECONDS_MAX)
        expect(not other.is_ready(), other.tail())
        other.destroy()
        other.process, other.command[0] = None, MOLDAU
        cluster.start(other)
        cluster.run("config", "unset", "topic", "t", "moldau.schema.value", via=broker)
        for node in (other, broker, controller):
            cluster.wait("plain text is taken", lambda: cluster.run(
                "produce", "t", text="plain\n", via=other))
            restart_as(node, RELEASED)
        cluster.wait("it is still taken", lambda: cluster.run(
            "produce", "t", text="plain\n", via=other))
