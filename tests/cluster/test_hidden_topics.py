"""Verdicts on the cluster for users from whom ACLs hide a topic."""

import json

from tests.cluster.test_txn_commands import left_open
from tests.lib.harness import Cluster, expect, guards
from tests.lib.ports import free_ports


class HidingCluster(Cluster):
    """The harness and the nodes are anonymous super users. Others log in at a further port."""

    def __init__(self, folder):
        super().__init__(folder, ["broker,controller", *["broker"] * 3], {
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS", "sasl.enabled.mechanisms": "PLAIN",
            "inter.broker.listener.name": "PLAINTEXT",
            "listener.security.protocol.map":
                "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
            "listener.name.users.plain.sasl.jaas.config":
                "org.apache.kafka.common.security.plain.PlainLoginModule required "
                'user_ops="secret" user_app="secret";'})
        self.doors = [f"127.0.0.1:{port}" for port in free_ports(4)]
        for node, door in zip(self, self.doors, strict=True):
            node.settings["listeners"] += f",USERS://{door}"
        (self.folder / "password").write_text("secret")

    def hide_patients(self, replicas):
        self.wait_for_full_isr("__moldau_audit")
        self.run("acl", "allow", "ops", "all", "cluster", "topic:*", "group:*")
        self.run("acl", "deny", "ops", "all", "topic:patients")
        # A broker that shows these topics has the ACLs before them.
        for topic in "orders", "patients":
            self.create_topic(topic, 4, "--replication-factor", replicas)

    def stop_broker(self, node_id):
        """A command takes its verdict from any broker, so each has to know of the stop."""
        self[node_id].stop()
        self.wait(f"no broker lists broker {node_id}", lambda: all(
            node_id not in self.brokers(node) for node in self if node.is_up))

    def run_as(self, user, *arguments, status=0):
        return self.run(*arguments, "--bootstrap", self.doors[0], "--sasl-mechanism", "PLAIN",
                        "--sasl-user", user, "--sasl-password-file", self.folder / "password",
                        status=status)

    def overview_for(self, user):
        text = self.run_as(user, "cluster", "--json").stdout
        expect("patients" not in text, f"{user} sees the hidden name: {text}")
        return json.loads(text)


@guards("moves", "access")
def test_no_command_overlooks_a_hidden_replica(folder):
    with HidingCluster(folder) as cluster:
        cluster.hide_patients(replicas=1)
        expect("ACLs hide" in cluster.run_as("ops", "cluster", "drain", 3).stderr, "no warning")
        for command in ["drain", 3], ["remove", 3], ["replicate"]:
            done = cluster.run_as("ops", "cluster", *command, "--execute", status=1)
            expect("ACLs hide" in done.stderr and "Done" not in done.stdout, f"{done}")
            expect("patients" not in done.stdout + done.stderr, f"{done}")
        risks = cluster.overview_for("ops")["node_loss_risks"]
        expect(any("one replica: (hidden" in risk["what"] for risk in risks), f"{risks}")

        cluster.run("topic", "delete", "orders")
        cluster.stop_broker(3)
        for user in "ops", "app":
            cluster.wait(f"a partition without a leader for {user}", lambda user=user:
                         cluster.overview_for(user)["partitions_without_leader"] == 1)
        done = cluster.run_as("ops", "cluster", "elect", status=1)
        expect("1 partition without a leader" in done.stderr and not done.stdout, f"{done}")


@guards("moves", "access")
def test_replicate_neither_stops_nor_overlooks_a_hidden_topic(folder):
    with HidingCluster(folder) as cluster:
        cluster.hide_patients(replicas=3)
        cluster.run("config", "set", "topic", "patients", "min.insync.replicas=1")
        done = cluster.run_as("ops", "cluster", "replicate", "--execute", status=1)
        expect("keeps min.insync.replicas=1" in done.stderr, f"{done}")
        expect("ACLs hide" in cluster.run_as("ops", "txn", "describe").stderr, "no warning")
        expect("Not checked: disks" in cluster.run_as("app", "cluster").stdout, "no warning")

        cluster.run("config", "unset", "topic", "patients", "min.insync.replicas")
        cluster.run("config", "set", "broker", "all", "min.insync.replicas=1")
        cluster.run("acl", "deny", "ops", "all", "topic:*")
        cluster.stop_broker(2)
        cluster.stop_broker(3)
        done = cluster.run_as("ops", "cluster", "replicate", "--execute", status=1)
        expect("too few replicas in sync" in done.stderr, f"{done}")
        cluster.run("produce", "patients", text="still taken\n")


@guards("access")
def test_a_healthy_hidden_topic_stops_nothing(folder):
    with HidingCluster(folder) as cluster:
        cluster.hide_patients(replicas=3)
        seen, whole = cluster.overview_for("ops"), cluster.query("cluster")
        for key in "healthy", "partitions", "can_lose_a_node", "node_loss_risks":
            expect(seen[key] == whole[key], f"{key}: {seen[key]}, not {whole[key]}")
        expect(cluster.overview_for("app")["topics"] == 0, "a user without rights counts topics")
        for command in "replicate", "rebalance", "elect":
            cluster.run_as("ops", "cluster", command, "--execute")


def test_check_says_what_acls_hide_from_it(folder):
    def unchecked():
        return cluster.run_as("ops", "check", status=None).stderr

    with HidingCluster(folder) as cluster:
        cluster.hide_patients(replicas=3)
        expect("not checked: the topics that ACLs hide" in unchecked(), unchecked())
        cluster.run("acl", "remove", "ops", "all", "topic:patients", "--deny")
        cluster.wait("a user who sees all gets no remark", lambda: not unchecked())

        with left_open(cluster, "payer", "open"):
            done = cluster.run_as("ops", "check", status=1)
            expect("transaction-hangs" not in done.stdout, done.stdout)
            expect("may not describe every transactional id" in done.stderr, done.stderr)
            cluster.run("acl", "allow", "ops", "describe", "transactional-id:*")
            cluster.wait("the transaction is checked", lambda: not unchecked())

        cluster.run("group", "reset", "secret", "--to", "0", "--topic", "orders", "--execute")
        cluster.run("acl", "deny", "ops", "all", "group:secret")
        cluster.wait("the group is not checked", lambda: "not checked" in unchecked())
