"""Encrypted credentials and the audit topic beside a release that has neither guard."""

import base64
import os
import re

from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, Cluster, expect
from tests.lib.polling import wait_for
from tests.upgrade.releases import RELEASED, before


def restart_as(cluster, node, binary):
    node.stop()
    node.command[0] = binary
    cluster.start(node)


@before(0, 3)
def test_credentials_are_encrypted_only_when_every_node_can_read_them(folder):
    (folder / "keys").write_bytes(base64.b64encode(os.urandom(32)))
    (folder / "password").write_text("secret\n")
    cluster = Cluster(folder, ["controller", "broker", "broker"])
    controller, broker, other = cluster
    broker.settings["moldau.links.key.file"] = folder / "keys"
    controller.command[0] = other.command[0] = RELEASED
    create = ("link", "create", "l", "--source", broker.bootstrap, "--topics", "none",
              "--source-sasl-user", "ann", "--source-sasl-password-file", folder / "password")
    with cluster:
        for old in (controller, other):
            said = cluster.run(*create, status=1, via=broker).stderr
            expect("Upgrade every node" in said, said)
            restart_as(cluster, old, MOLDAU)
        cluster.run(*create, via=broker)
        said = cluster.run(*create[:2], "m", *create[3:], status=1, via=other).stderr
        expect("Broker 3 has no key" in said, said)

        other.stop()
        other.command[0] = RELEASED
        other.log.write_text("")
        other.launch()
        # Release 0.1.0 keeps trying; later ones end.
        wait_for("it is kept out", lambda: re.search(
            r"moldau\.version|refused the registration", other.tail()),
            WAIT_SECONDS_MAX)
        expect(not other.is_ready(), other.tail())
        other.destroy()
        other.process, other.command[0] = None, MOLDAU
        cluster.start(other)
        cluster.run("link", "decrypt", "l", via=broker)
        if any(each["feature"] == "moldau.version" and each["finalized"] == 3
               for each in cluster.query("cluster", "features", via=broker)):
            cluster.run("cluster", "features", "downgrade", "moldau.version=1", via=broker)
        cluster.wait("it has heard", lambda: "encrypted" not in str(
            cluster.query("link", "list", via=other)))
        restart_as(cluster, other, RELEASED)
        restart_as(cluster, controller, RELEASED)


@before(0, 3)
def test_the_trail_goes_on_under_settings_that_had_stopped_it(folder):
    cluster = Cluster(folder, 1, {"moldau.audit.enable": "true"})
    cluster[1].command[0] = RELEASED
    with cluster:
        cluster.wait("it is set", lambda: cluster.run(
            "config", "set", "topic", "__moldau_audit", "cleanup.policy=compact",
            "max.message.bytes=1"))
        restart_as(cluster, cluster[1], MOLDAU)
        cluster.run("config", "set", "topic", "__moldau_audit", "retention.ms=30d")
        cluster.wait("the change is in the trail", lambda: "retention.ms=2592000000" in cluster.run(
            "consume", "__moldau_audit", "--from", "beginning", "--exit").stdout)
