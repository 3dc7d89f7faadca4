"""Each change of values that docs/operating/containers.md allows, on processes that hold records.

usage: PYTHONPATH=. MOLDAU_HELM=HELM PYTHON tests/packages/chart_changes.py LOG_FOLDER [CHECK...]
after `need schemas helm`
"""

import os
import re
import sys
import types

from tests.lib.harness import expect
from tests.packages.chart import SECRETS, ZONE, mount_certificates, probe_passes, stateful_set
from tests.packages.containers import Containers, pods_of
from tests.packages.deployments import run_checks

PODS_MAX = 5
FIRST = "kafka-0.kafka-nodes.test.svc"


class Release(Containers):
    """Plays the part of the StatefulSet's controller."""

    def __init__(self, folder):
        super().__init__(folder, pods_of(stateful_set(folder, {"replicas": PODS_MAX})))
        self.values, self.authority = {}, None

    def upgrade(self, **values):
        """Pods come and go at once. Then changed ones are replaced, from the last to the first."""
        self.values |= values
        nodes = stateful_set(self.folder, self.values)
        pods = pods_of(nodes, labels=lambda index: {ZONE: f"zone-{index}"},
                       secrets=SECRETS)
        if "tls" in self.values:
            self.authority = mount_certificates(self.folder, nodes, pods, self.authority)
        new, changed = [], []
        for host, node in self.by_host.items():
            if host not in pods:
                if node.is_up:
                    node.stop()
                continue
            environment = os.environ | {name: self.on_loopback(value, host)
                                        for name, value in pods[host].items()}
            if not node.is_up:
                new.append(node)
            elif environment != node.environment:
                changed.append(node)
            node.environment = environment
        for step in new, *([node] for node in reversed(changed)):
            for node in step:
                if node.is_up:
                    node.stop()
                node.launch()
            self.wait(f"ready pods with {values}", lambda step=step: all(
                probe_passes(node, nodes, authority=self.authority) for node in step))

    def wait_for_voters(self, count):
        self.wait(f"{count} voters", lambda: set(range(count)) == {
            each["node"] for each in self.query("quorum")["nodes"] if each["role"] != "observer"})

    def setting(self, topic, key):
        shown = self.run("config", "describe", "topic", topic, key).stdout
        return re.search(rf"{key}\D+(\d+)", shown)[1]

    def login(self, user, password):
        (self.folder / user).write_text(password)
        return ["--tls-ca", self.authority.pem, "--sasl-user", user, "--sasl-password-file",
                self.folder / user]


def grows_from_one_pod(folder):
    with Release(folder) as release:
        release.upgrade(replicas=1)
        release.write_one()
        release.expect_one("orders", "--group", "readers")
        release.upgrade(replicas=3)
        release.run("cluster", "replicate", "--execute")
        release.wait_for_voters(3)
        release.create_topic("later")
        for topic in "orders", "later", "__consumer_offsets":
            release.wait_for_full_isr(topic)
            expect(all(len(each["replicas"]) == 3 for each in release.partitions(topic)), topic)
            expect(release.setting(topic, "min.insync.replicas") == "2", topic)
        release[0].kill()
        release.wait_until_out_of_isr(release[0], "orders")
        release.run("produce", "orders", text="two\n")
        read = release.run("consume", "orders", "--group", "readers", "--exit").stdout
        expect(read == "two\n", f"the group reads {read!r}")


def grows_and_shrinks(folder):
    with Release(folder) as release:
        release.upgrade()
        release.upgrade(replicas=5)
        release.create_topic("orders", 5)
        release.run("produce", "orders", text="one\n")
        release.upgrade(voters=5)
        release.wait_for_voters(5)
        release.upgrade(voters=3)
        for pod in 4, 3:
            release.run("quorum", "remove", pod)
        release.run("cluster", "drain", 3, 4, "--execute")
        release.upgrade(replicas=3)
        for pod in 4, 3:
            release.run("cluster", "remove", pod, "--execute")
        release.wait_for_voters(3)
        release.wait_for_full_isr("orders")
        expect(len(release.query("cluster")["brokers"]) == 3, "a removed broker is registered")
        release.expect_one()


def turns_features_on_and_off(folder):
    with Release(folder) as release:
        release.upgrade()
        release.write_one()
        release.upgrade(racks={"enabled": True}, registry={"enabled": True},
                        oneAddress={"host": FIRST}, settings={"log.retention.ms": 86400000000},
                        extraEnv=[{"name": "KAFKA_MESSAGE_MAX_BYTES", "value": "2000000"}])
        racks = {broker["rack"] for broker in release.query("cluster")["brokers"]}
        expect(racks == {"zone-0", "zone-1", "zone-2"}, racks)
        for key, value in ("retention.ms", "86400000000"), ("max.message.bytes", "2000000"):
            expect(release.setting("orders", key) == value, key)
        release.run("schema", "add", "s", "-", "--registry",
                    f"http://{release.registry_of(release[1])}", text='"long"')
        front = types.SimpleNamespace(bootstrap=release.address(f"{FIRST}:9094"))
        read = release.run("consume", "orders", "--from", "beginning", "--exit", via=front).stdout
        expect(read == "one\n", f"read {read!r}")
        release.upgrade(racks={}, registry={}, oneAddress={}, settings={}, extraEnv=[])
        expect(release.setting("orders", "retention.ms") == "604800000", "the setting stays")
        release.expect_one()


def tightens_security(folder):
    tls, users = {"secretName": "tls"}, {"secretName": "logins"}
    with Release(folder) as release:
        release.upgrade(replicas=1, tls=tls, users=users | {"acls": False})
        app, admin = release.login("app", "second"), release.login("admin", "first")
        release.flags = app
        release.write_one()
        release.upgrade(replicas=3)
        release.run("cluster", "replicate", "--execute", flags=[*admin[:-1], "/dev/stdin"],
                    text="first\n")
        release.wait_for_voters(3)
        release.upgrade(tls=tls | {"clientAuth": "required", "combinedEntry": "tls-combined.pem"},
                        users=users | {"superUsers": ["app"]})
        release.run("topic", "list", "--timeout", 3, status=1)
        certificate = ["--tls-cert", release.authority.issue("client")]
        refused = release.run("topic", "delete", "orders", flags=admin + certificate, status=1)
        expect("AUTHORIZATION_FAILED" in refused.stderr, refused.stderr)
        release.flags = app + certificate
        release.expect_one()


if __name__ == "__main__":
    sys.exit(run_checks([grows_from_one_pod, grows_and_shrinks, turns_features_on_and_off,
                         tightens_security]))
