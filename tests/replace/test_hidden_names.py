"""Commands on a broker of Apache Kafka, for users from whom its ACLs hide names."""

from tests.cluster.test_txn_commands import left_open
from tests.lib.harness import expect, guards
from tests.lib.ports import free_ports
from tests.replace.mixed import MODULES, MixedCluster


@guards("replace-kafka", "access")
def test_no_command_overlooks_what_kafka_hides(folder):
    door = f"127.0.0.1:{free_ports(1)[0]}"
    password = folder / "password"
    password.write_text("secret")
    cluster = MixedCluster(folder, "4.4.0", 1, {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS", "sasl.enabled.mechanisms": "PLAIN",
        "offsets.topic.replication.factor": 1, "transaction.state.log.replication.factor": 1,
        "transaction.state.log.min.isr": 1, "inter.broker.listener.name": "PLAINTEXT",
        "listener.security.protocol.map":
            "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
        "listener.name.users.plain.sasl.jaas.config":
            f'{MODULES}.plain.PlainLoginModule required user_ops="secret" user_app="secret";'},
        dynamic=False)
    cluster[1].settings["listeners"] += f",USERS://{door}"

    def run_as(user, *arguments, status=0):
        return cluster.run(*arguments, "--bootstrap", door, "--sasl-mechanism", "PLAIN",
                           "--sasl-user", user, "--sasl-password-file", password, status=status)

    def expect_refusal(user, *arguments):
        said = run_as(user, *arguments, status=1).stderr
        expect("ACLs hide" in said and "patients" not in said, said)

    with cluster:
        cluster[1].format()
        cluster.start(cluster[1])
        cluster.run("acl", "allow", "ops", "all", "cluster", "topic:*", "group:*")
        cluster.run("acl", "deny", "ops", "all", "topic:patients*")
        cluster.run("acl", "allow", "app", "all", "topic:orders", "group:billing")
        cluster.run("produce", "orders", text="one\n")
        cluster.run("consume", "orders", "--group", "billing", "--from", "beginning", "--exit")
        # No topic has a hidden name yet.
        run_as("ops", "group", "export", "billing")
        run_as("ops", "cluster", "elect")

        cluster.create_topic("patients-eu", 1)
        expect_refusal("ops", "group", "export", "billing")
        expect_refusal("ops", "cluster", "elect")
        reset = "group", "reset", "billing", "--to", "beginning", "--execute"
        expect_refusal("app", *reset)
        run_as("app", *reset, "--topic", "orders")
        cluster.run("group", "export", "billing")
        with left_open(cluster, "secret", "open"):
            expect_refusal("ops", "txn", "describe")
