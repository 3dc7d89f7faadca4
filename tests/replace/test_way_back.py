"""Apache Kafka starts on a node's directory as soon as moldau.version has fallen to 0."""

import base64

from tests.lib.harness import COMBINED, guards, thorough
from tests.lib.ports import free_ports
from tests.lib.regions import Region
from tests.replace.mixed import MixedCluster

TIER = "remote.log.storage.system.enable"
RECORDS = "alice:gold\nbob:silver\n"


def moldau_nodes(folder, *roles, **settings):
    """A static quorum, formatted by Moldau and not started. Each node has a rack of its own."""
    cluster = MixedCluster(folder, "4.4.0", roles, {
        "default.replication.factor": sum("broker" in each for each in roles),
        "offsets.topic.replication.factor": 1, "moldau.cores": 1, **settings}, dynamic=False)
    for node in cluster:
        node.runs = "moldau"
        node.settings["broker.rack"] = f"eu/{node.id}"
    cluster.format()
    return cluster


def level(cluster):
    return next(each["finalized"] for each in cluster.query("cluster", "features")
                if each["feature"] == "moldau.version")


def fill(cluster, topic, *settings):
    options = [word for setting in settings for word in ("--config", setting)]
    cluster.wait("the topic is created", lambda: cluster.run("topic", "create", topic, *options))
    cluster.wait_for_full_isr(topic)
    cluster.run("produce", topic, "-K", ":", text=RECORDS)


def use_lookups(cluster):
    fill(cluster, "kept", "moldau.lookup=true", "cleanup.policy=compact")
    cluster.wait("the level is raised", lambda: level(cluster) == 9)


def lower(cluster):
    cluster.run("cluster", "features", "downgrade", "moldau.version=0", "--unsafe")


def start_kafka(cluster, *nodes):
    for node in nodes:
        node.runs = "kafka"
    cluster.start(*nodes)


def expect_records_from_kafka(cluster):
    """Kafka takes a record as the leader, and serves the older ones before it."""
    for node in cluster:
        if node.runs == "moldau" and "controller" not in node.roles:
            node.stop()
    cluster.wait("Kafka leads", lambda: cluster.leader("kept").runs == "kafka")
    cluster.run("produce", "kept", "-K", ":", "--timeout", 100, text="carol:bronze\n")
    cluster.wait("Kafka serves all records", lambda: cluster.run(
        "consume", "kept", "--from", "beginning", "--exit").stdout.split() == [
            "gold", "silver", "bronze"])
    cluster.expect_no_private_requests()


@guards("replace-kafka")
def test_kafka_starts_at_once_and_on_a_log_from_before_the_downgrade(folder):
    with moldau_nodes(folder, COMBINED, COMBINED, COMBINED) as cluster:
        cluster.start()
        use_lookups(cluster)
        leader = cluster.active_controller()
        absent, hasty = (node for node in cluster if node is not leader)
        absent.stop()
        lower(cluster)
        hasty.stop()
        # Its log is the shorter one, so it fetches from Moldau.
        start_kafka(cluster, absent)
        start_kafka(cluster, hasty)
        cluster.wait_for_full_isr("kept")
        leader.stop()
        expect_records_from_kafka(cluster)


@thorough
def test_kafka_starts_on_controllers_that_have_caught_up_or_are_empty(folder):
    with moldau_nodes(folder, *["controller"] * 5, "broker") as cluster:
        cluster.start()
        use_lookups(cluster)
        leader = cluster.active_controller()
        late, empty, hasty, _ = (node for node in cluster.voters if node is not leader)
        late.stop()
        empty.stop()
        empty.erase()
        empty.format()
        lower(cluster)
        hasty.stop()
        cluster.start(late)
        cluster.wait("the late one has caught up", lambda: (late.id, 0) in [
            (each["node"], each["lag"]) for each in cluster.query("quorum")["nodes"]])
        late.stop()
        start_kafka(cluster, late, empty, hasty)
        cluster[6].stop()
        start_kafka(cluster, cluster[6])
        expect_records_from_kafka(cluster)


@thorough
def test_a_restart_makes_up_for_a_missing_snapshot(folder):
    """A node that is killed right after the downgrade has none."""
    with moldau_nodes(folder, COMBINED, "broker") as cluster:
        cluster.start()
        use_lookups(cluster)
        lower(cluster)
        cluster[1].stop()
        for snapshot in (cluster[1].data / "__cluster_metadata-0").glob("*.checkpoint"):
            if int(snapshot.name.partition("-")[0]) > 0:
                snapshot.unlink()
        cluster.start(cluster[1])
        hand_over(cluster)


def hand_over(cluster):
    cluster[1].stop()
    start_kafka(cluster, cluster[1])
    cluster.wait_for_full_isr("kept")
    expect_records_from_kafka(cluster)


def there_and_back(folder, feature, **settings):
    """`feature` fills the topic `kept` up to its yield, and then does what the manual demands."""
    with moldau_nodes(folder, COMBINED, "broker", **settings) as cluster:
        cluster.start()
        steps = feature(cluster)
        next(steps)
        cluster.wait("the level is raised", lambda: level(cluster) == 9)
        next(steps, None)
        lower(cluster)
        hand_over(cluster)


@thorough
def test_after_a_fork(folder):
    def feature(cluster):
        fill(cluster, "original")
        cluster.run("topic", "fork", "original", "kept")
        cluster.wait_for_full_isr("kept")
        yield

    there_and_back(folder, feature)


@thorough
def test_after_residency(folder):
    def feature(cluster):
        cluster.run("config", "set", "broker", "all", "moldau.residency.default=eu")
        fill(cluster, "kept", "moldau.residency=eu")
        yield

    there_and_back(folder, feature)


def wait_for_copy(cluster):
    cluster.wait("the link has copied the records", lambda: "silver" in cluster.run(
        "consume", "kept", "--from", "beginning", "--exit").stdout)


def mirror_and_promote(cluster, source, *options):
    source.create_topic("kept", 1)
    source.run("produce", "kept", "-K", ":", text=RECORDS)
    cluster.run("link", "create", "west", "--topics", "kept", *options)
    wait_for_copy(cluster)
    cluster.run("link", "switchover", "west")
    cluster.wait_for_full_isr("kept")


@thorough
def test_after_a_link(folder):
    def feature(cluster):
        with Region(folder, "west") as source:
            mirror_and_promote(cluster, source, "--source", source.bootstrap)
            cluster.run("topic", "create", "gone")
            cluster.run("topic", "delete", "gone")
        yield

    there_and_back(folder, feature)


@thorough
def test_after_a_merge(folder):
    def feature(cluster):
        with Region(folder, "west") as source:
            for each in (source, cluster):
                each.create_topic("kept", 1, "--config", "cleanup.policy=compact")
            source.run("produce", "kept", "-K", ":", text=RECORDS)
            cluster.run("link", "create", "west", "--source", source.bootstrap, "--mode", "merge",
                        "--topics", "kept")
            wait_for_copy(cluster)
        yield

    there_and_back(folder, feature)


@thorough
def test_after_encrypted_credentials(folder):
    keys, password = folder / "keys", folder / "password"
    keys.write_bytes(base64.b64encode(bytes(range(32))))
    password.write_text("secret\n")

    def feature(cluster):
        source = Region(folder, "west", settings={
            "listener.security.protocol.map":
                "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
            "inter.broker.listener.name": "PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN",
            "listener.name.users.plain.sasl.jaas.config":
                "org.apache.kafka.common.security.plain.PlainLoginModule required "
                'user_ann="secret";'})
        users = f"127.0.0.1:{free_ports(1)[0]}"
        source[1].settings["listeners"] += f",USERS://{users}"
        with source:
            mirror_and_promote(cluster, source, "--source", users, "--source-sasl-user", "ann",
                               "--source-sasl-mechanism", "PLAIN",
                               "--source-sasl-password-file", password)
        yield

    there_and_back(folder, feature, **{"moldau.links.key.file": keys})


@thorough
def test_after_schema_checks(folder):
    def feature(cluster):
        fill(cluster, "kept")
        cluster.run("config", "set", "topic", "kept", "moldau.schema.value=id")
        yield

    there_and_back(folder, feature)


@thorough
def test_after_tiered_storage(folder):
    def feature(cluster):
        for topic in ("kept", "gone"):
            fill(cluster, topic, "remote.storage.enable=true")
        cluster.run("tier", "sync")
        yield
        cluster.run("topic", "delete", "gone")
        cluster.run("config", "set", "topic", "kept", "remote.storage.enable=false",
                    "remote.log.delete.on.disable=true")
        for node in reversed(list(cluster)):
            node.stop()
            del node.settings[TIER], node.settings["moldau.tier.url"]
        cluster.start()
        cluster.run("config", "unset", "broker", "all", "moldau.tier.id")
        cluster.wait_for_full_isr("kept")

    there_and_back(folder, feature,
                   **{TIER: "true", "moldau.tier.url": f"file://{folder / 'store'}"})


@thorough
def test_after_a_minimum_of_racks(folder):
    def feature(cluster):
        fill(cluster, "kept", "moldau.min.insync.racks=2", "moldau.leader.racks=eu/1")
        cluster.run("config", "set", "broker", "all", "moldau.min.insync.racks=2")
        yield
        cluster.run("config", "unset", "broker", "all", "moldau.min.insync.racks")
        cluster.run("config", "unset", "topic", "kept", "moldau.min.insync.racks")

    there_and_back(folder, feature)
