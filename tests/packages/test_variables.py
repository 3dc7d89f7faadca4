"""Nodes with the image's file and the variables of compose files for other images of Kafka."""

import pathlib
import re
import shutil
import socket
import subprocess
import tempfile

from tests.lib.authority import Authority, is_served
from tests.lib.harness import MOLDAU, expect, guards
from tests.packages.containers import ROOT, Containers

HOSTS = ["a", "b", "c"]
VOTERS = "1@a:9093,2@b:9093,3@c:9093"
FIRST_VOTERS = ",".join(f"{number}@{host}:9093:{host * 21}A"
                        for number, host in enumerate(HOSTS, 1))


def three(**variables):
    return {host: {"KAFKA_NODE_ID": number,
                   "KAFKA_LISTENERS": f"PLAINTEXT://{host}:9092,CONTROLLER://{host}:9093",
                   "KAFKA_DEFAULT_REPLICATION_FACTOR": 3, **variables}
            for number, host in enumerate(HOSTS, 1)}


def is_formatted(directory):
    return (directory / "meta.properties").exists()


def accepts(address):
    host, port = address.split(":")
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0


def refusal_of(node, *options):
    node.write_settings()
    done = subprocess.run([*node.command, *options], env=node.environment, capture_output=True,
                          text=True, timeout=120, check=False)
    expect(done.returncode != 0, "the node has started")
    return done.stdout + done.stderr


def test_the_manual_names_every_variable(_):
    table = (ROOT / "src/platform/config/image_variables.cc").read_text()
    manual = "".join((ROOT / page).read_text()
                     for page in ("docs/operating/containers.md", "src/platform/config/RULES.md"))
    names = re.findall(r'\{"([A-Z_]+)"', table)
    missing = [name for name in names if f"`{name}`" not in manual]
    expect(names and not missing, f"the manual lacks {missing}")


@guards("emptied-containers", short=True)
def test_static_voters_need_no_cluster_id(folder):
    with Containers(folder, three(KAFKA_CONTROLLER_QUORUM_VOTERS=VOTERS)) as cluster:
        cluster.start()
        cluster.write_one()
        cluster.expect_one("orders", "--group", "readers")
        expect(len(cluster.partitions("__consumer_offsets")[0]["replicas"]) == 3, "one replica")
        # Two emptied voters are a majority, and must not found a cluster beside the third.
        for node in cluster[2], cluster[3]:
            node.kill()
            node.data.rename(folder / f"disk-{node.id}")
            node.launch()
        for node in cluster[2], cluster[3]:
            cluster.wait_for_line(node, "is formatted")
            expect(not is_formatted(node.data), f"node {node.id} has formatted itself")
        # With one disk back, the other joins.
        cluster[2].stop()
        (folder / "disk-2").rename(cluster[2].data)
        cluster.start(cluster[2])
        cluster.wait("node 3 is ready", cluster[3].is_ready)
        cluster.wait_for_full_isr("orders")
        cluster.expect_one()


@guards("emptied-containers")
def test_an_emptied_first_voter_does_not_count_as_the_old_one(folder):
    def directories():
        return {node["node"]: node["directory_id"] for node in cluster.query("quorum")["nodes"]
                if node["role"] != "observer"}

    with Containers(folder, three(KAFKA_INITIAL_CONTROLLERS=FIRST_VOTERS)) as cluster:
        cluster.start()
        cluster.write_one()
        expect(directories() == {1: "a" * 21 + "A", 2: "b" * 21 + "A", 3: "c" * 21 + "A"},
               directories())
        for node in cluster:
            node.stop()
        cluster[1].erase()
        cluster[1].launch()
        cluster.wait_for_line(cluster[1], "cannot be reached")
        expect(not is_formatted(cluster[1].data), "it has formatted itself without the others")
        cluster.start(cluster[2], cluster[3])
        cluster.wait("node 1 is ready", cluster[1].is_ready)
        cluster.wait("node 1 votes with its new disk",
                     lambda: directories().get(1) not in (None, "a" * 21 + "A"))
        cluster.expect_one()


def test_a_broker_beside_its_controller(folder):
    shared = {"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@a:9093"}
    with Containers(folder, {
            "a": {**shared, "KAFKA_PROCESS_ROLES": "controller",
                  "KAFKA_LISTENERS": "CONTROLLER://:9093"},
            "b": {**shared, "KAFKA_PROCESS_ROLES": "broker", "KAFKA_NODE_ID": 2,
                  "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://b:9092"}}) as cluster:
        cluster.start()
        cluster.write_one()
        # The internal topics would get three replicas, but no further broker comes.
        cluster.expect_one("orders", "--group", "readers")
        expect(cluster.partitions("__consumer_offsets")[0]["replicas"] == [2], "other replicas")
        cluster.run("produce", "orders", "--transactional-id", "writer", text="two\n")


@guards("emptied-containers")
def test_a_frozen_empty_voter_is_not_taken_for_a_formatted_one(folder):
    with Containers(folder, three(KAFKA_INITIAL_CONTROLLERS=FIRST_VOTERS)) as cluster:
        first, frozen = cluster[1], cluster[2]
        frozen.launch()
        cluster.wait("node 2 listens", lambda: accepts(frozen.controller))
        frozen.pause()
        first.launch()
        cluster.wait("node 1 has judged node 2", lambda: is_formatted(first.data)
                     or "does not answer" in first.log.read_text())
        expect(not is_formatted(first.data), "node 1 joins a cluster that nobody founds")
        frozen.resume()
        cluster.start(cluster[3])
        for node in cluster:
            cluster.wait(f"node {node.id} is ready", node.is_ready)


@guards("access")
def test_bitnamis_users_and_certificates(folder):
    authority = Authority(folder)
    pem, certs = authority.issue("node").read_text(), folder / "config/certs"
    certs.mkdir(parents=True)
    split = pem.index("-----BEGIN CERTIFICATE")
    (certs / "kafka.keystore.key").write_text(pem[:split])
    (certs / "kafka.keystore.pem").write_text(pem[split:])
    shutil.copy(authority.pem, certs / "kafka.truststore.pem")
    (folder / "passwords").write_text("one,two\n")
    (folder / "password").write_text("two")
    variables = {
        "KAFKA_CFG_LISTENERS": "CLIENT://:9092,CONTROLLER://:9093,SECURE://:9094",
        "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP":
            "CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,SECURE:SSL",
        "KAFKA_CFG_INTER_BROKER_LISTENER_NAME": "CLIENT", "KAFKA_KRAFT_CLUSTER_ID": "x" * 21 + "A",
        "KAFKA_MOUNTED_CONF_DIR": certs.parent, "KAFKA_TLS_TYPE": "PEM",
        "KAFKA_CLIENT_USERS": "app,tool", "KAFKA_CLIENT_PASSWORDS_FILE": folder / "passwords",
        "KAFKA_INTER_BROKER_PASSWORD": "three"}
    login = ["--sasl-user", "tool", "--sasl-password-file", folder / "password"]
    with Containers(folder, {"a": variables}, login) as cluster:
        said = refusal_of(cluster[1])
        expect("KAFKA_CONTROLLER_PASSWORD is not set" in said, said)
        # A Secret that was made from a file ends with a newline.
        cluster[1].environment["KAFKA_CONTROLLER_PASSWORD"] = "f\"o'u\\r; \u00e4=\n"
        cluster.start()
        expect(cluster.query("cluster")["cluster_id"] == "x" * 21 + "A", "another cluster id")
        cluster.write_one()
        cluster.expect_one("orders", "--sasl-mechanism", "PLAIN")
        cluster.run("topic", "list", flags=["--sasl-user", "app", *login[2:]], status=1)
        secure = cluster.address("a:9094")
        expect(is_served(secure, authority, authority.issue("client")), "a certificate is refused")
        expect(not is_served(secure, authority), "a client without a certificate is served")


def test_errors_name_the_variable(folder):
    tls = {"KAFKA_LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093,SSL://:9094",
           "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP":
               "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL"}
    for name, variables in {
            "KAFKA_SSL_KEYSTORE_FILENAME": tls,
            "KAFKA_TLS_CLIENT_AUTH": {"KAFKA_TLS_CLIENT_AUTH": "required"},
            "KAFKA_INITIAL_CONTROLLERS": {"KAFKA_INITIAL_CONTROLLERS": "1@a:9093:short"},
            "KAFKA_SKIP_KRAFT_STORAGE_INIT": {"KAFKA_SKIP_KRAFT_STORAGE_INIT": "true"},
            "KAFKA_ZOOKEEPER_CONNECT": {"KAFKA_ZOOKEEPER_CONNECT": "zookeeper:2181"},
            "CLUSTER_ID": {"KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS": "a:9093,b:9093"}}.items():
        node = Containers(folder, {"a": variables})[1]
        said = refusal_of(node, "--strict")
        expect(name in said and not is_formatted(node.data), f"{name}: {said}")


def test_data_stays_in_the_former_directory(folder):
    with Containers(folder, {"a": {}}) as cluster:
        node = cluster[1]
        cluster.start()
        cluster.write_one()
        node.stop()
        node.environment["KAFKA_LOG_DIR"] = str(folder / "volume")
        cluster.start()
        cluster.wait_for_line(node, "KAFKA_LOG_DIR puts the data into")
        cluster.expect_one()
        node.stop()
        node.data.rename(folder / "volume")
        cluster.start()
        cluster.expect_one()
        expect(not is_formatted(node.data), "the image's directory is used")


def test_a_mounted_volume_and_file_are_found(folder):
    # /dev/shm stands for a volume: it is another device than the root.
    with tempfile.TemporaryDirectory(dir="/dev/shm") as volume, \
            Containers(folder, {"a": {}}) as cluster:
        node, mounted = cluster[1], folder / "mounted.properties"
        mounted.write_text("".join(f"{key}={value}\n" for key, value in node.settings.items()
                                   if key != "log.dirs") + "num.partitions=5\n")
        node.settings |= {"moldau.image.volumes": f"/no-such-volume/data,{volume}/data",
                          "moldau.image.files": f"{folder}/missing,{mounted}",
                          "moldau.journal.bytes": 4 << 20, "moldau.disk.reserve.bytes": 1 << 20}
        cluster.start()
        expect(is_formatted(pathlib.Path(volume, "data")), "the volume is empty")
        cluster.run("topic", "create", "orders")
        expect(len(cluster.partitions("orders")) == 5, "the mounted file is not read")


def test_a_copy_of_the_images_tmp_is_no_volume(_):
    # In a mount namespace of its own, /tmp is as Podman gives it to a read-only container.
    script = """mount -t tmpfs none /tmp && mkdir /tmp/kafka-logs && cat >/tmp/file && eval "$1" &&
        /proc/self/fd/$2 storage format -c /tmp/file -t MkU3OEVBNTcwNTJENDM2Qg"""
    settings = (ROOT / "packaging/image.properties").read_text() + (
        "log.dirs=/tmp/own\nmoldau.image.files=\nmoldau.image.volumes=/tmp/kafka-logs\n")
    volume = "/tmp/kafka-logs"
    for mount, wanted in ("", "/tmp/own"), (f"mount -t tmpfs none {volume}", volume):
        with open(MOLDAU, "rb") as binary:
            done = subprocess.run(
                ["unshare", "-rm", "sh", "-c", script, "sh", mount, str(binary.fileno())],
                input=settings, pass_fds=[binary.fileno()], capture_output=True, text=True,
                timeout=120, check=False)
        expect(f"Formatted {wanted} " in done.stdout, done.stdout + done.stderr)
