"""Clusters with TLS between their nodes, and the commands that make them."""

import os
import re
import signal
import subprocess
import time

from tests.lib import ports
from tests.lib.authority import TlsCluster, tls_settings, tool
from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, expect, guards, kafka_tool, thorough
from tests.lib.polling import wait_for


@guards("access")
def test_nodes_replicate_and_refuse_one_with_the_wrong_name(folder):
    with TlsCluster(folder, 3, {"ssl.client.auth": "required"}) as cluster:
        cluster.create_topic("orders")
        cluster.run("produce", "orders", text="".join(f"{n:0999}\n" for n in range(2000)))
        cluster.wait_for_equal_replicas("orders")
        cluster.active_controller().kill()
        cluster.run("produce", "orders", "--timeout", WAIT_SECONDS_MAX, text="last\n")
        cluster.start()
        cluster.wait_for_full_isr("orders")
        for node in cluster:
            expect("without TLS" not in node.log.read_text(), f"node {node.id} got plain requests")
        stranger = cluster.add_node("broker")
        stranger.settings["ssl.keystore.location"] = cluster.authority.issue(
            "moved", names="DNS:elsewhere"
        )
        stranger.format()
        stranger.launch()
        cluster.wait("it is ready", stranger.is_ready)
        cluster.run(
            "topic", "create", "everywhere", "-p", 4, "--replication-factor", 4, via=cluster[1]
        )
        cluster.wait_for_line(cluster[1], "cannot fetch .* it is for DNS:elsewhere")


def run_until(arguments, log, line):
    with log.open("w") as out:
        process = subprocess.Popen([MOLDAU, *map(str, arguments)], stdout=out, stderr=out)
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while line not in log.read_text():
        if process.poll() is not None or time.monotonic() > deadline:
            process.terminate()
            expect(False, log.read_text())
        time.sleep(0.1)
    return process


def command(*arguments, status=0, text="", **variables):
    done = subprocess.run(
        [MOLDAU, *map(str, arguments)],
        input=text,
        capture_output=True,
        text=True,
        env=os.environ | variables,
        timeout=WAIT_SECONDS_MAX,
        check=False,
    )
    expect(done.returncode == status, f"{arguments}: {done.returncode} {done.stderr}")
    return done.stdout + done.stderr


@guards("access", short=True)
def test_one_command_starts_a_secured_cluster(folder):
    port, secrets = ports.free_ports(12)[0], folder / "c" / "security"
    process = run_until(
        [
            "start",
            "--cluster",
            3,
            "--secure",
            "--strict",
            "--cores",
            1,
            "--port",
            port,
            "--data-dir",
            folder / "c",
        ],
        folder / "out",
        "is ready",
    )
    try:
        admin = ["--profile", secrets / "admin.properties"]
        anybody = ["-b", f"127.0.0.1:{port}", "--tls-ca", secrets / "ca.pem"]
        alice = [*anybody, "--sasl-user", "alice"]
        (folder / "password").write_bytes(b"\xef\xbb\xbfalice secret\r\n")
        command("user", "set", "alice", *admin, text="alice secret\n")
        command("acl", "allow", "alice", "write", "topic:orders", *admin)
        # A leader that serves the topic has the user and the ACL before it.
        command("topic", "create", "orders", *admin)
        command("consume", "orders", "--from", "beginning", "--exit", *admin)
        command(
            "produce", "orders", *alice, "--sasl-password-file", folder / "password", text="a\n"
        )
        command(
            "topic", "delete", "orders", *alice, status=1, MOLDAU_PASSWORD="alice secret"
        )
        command("topic", "list", *alice, status=1, MOLDAU_PASSWORD="wrong")
        command("topic", "list", *anybody, "--timeout", 1, status=1)
        expect(
            command("consume", "orders", "--from", "beginning", "--exit", *admin).startswith("a\n"),
            "the record is not there",
        )
        expect(
            'listener="INTERNAL"'
            in command("metrics", "expiry", "--http", f"https://127.0.0.1:{port + 9}", *admin),
            "metrics",
        )
        said = (folder / "out").read_text()
        expect(f"https://127.0.0.1:{port + 9}/" in said and str(secrets / "admin-password") in said,
               said)
        password = (secrets / "admin-password").read_text().strip()
        for path in (folder / "c").rglob("*"):
            try:
                content = path.read_bytes() if path.is_file() and path.stat().st_size < 1e6 else b""
            except FileNotFoundError:  # A node has renamed the new version of a checkpoint.
                continue
            if password.encode() in content or b"PRIVATE KEY" in content:
                expect(
                    path.suffix != ".log" and path.stat().st_mode & 0o77 == 0, f"secret in {path}"
                )
    finally:
        process.send_signal(signal.SIGTERM)
        process.wait()
    expect(process.returncode == 0, (folder / "out").read_text())


def started_from_init(folder):
    port, http = ports.free_ports(4)[::3]
    command("security", "init", folder / "security", "--port", port)
    return run_until(
        [
            "start",
            "--strict",
            "--config",
            folder / "security" / "node1.properties",
            "--data-dir",
            folder / "data",
            "--override",
            f"moldau.http.listener=127.0.0.1:{http}",
            "--override",
            "moldau.tls.reload.ms=100",
        ],
        folder / "out",
        "Kafka Server started",
    )


def test_init_writes_a_node_and_renews_it(folder):
    command("security", "init", folder / "none", "--node", "no name", status=1)
    expect(not (folder / "none").exists(), "a wrong name left files")
    process = started_from_init(folder)
    try:
        admin = folder / "security" / "admin.properties"
        kept = admin.read_text()
        command("security", "init", folder / "security", "--days", 3)
        expect(admin.read_text() == kept, "the admin has changed")
        wait_for("the new certificate is taken",
                 lambda: "has read its stores anew" in (folder / "out").read_text())
        command("topic", "create", "orders", "--command-config", admin)
    finally:
        process.terminate()
        process.wait()


@guards("access")
def test_the_user_command_manages_the_admin(folder):
    process = started_from_init(folder)
    try:
        secrets = folder / "security"
        admin = ["--profile", secrets / "admin.properties"]
        expect("admin" in command("user", "list", *admin), "admin is not listed")
        expect("PLAIN" not in command("user", "set", "admin", *admin, text="new\n"), "a warning")
        expect("cannot log in" in command("topic", "list", *admin, status=1), "the old password")
        changed = [*admin, "--sasl-user", "admin"]
        command("user", "delete", "admin", *changed, MOLDAU_PASSWORD="new")
        command("topic", "list", *changed, status=1, MOLDAU_PASSWORD="new")
        internal = re.search(r"INTERNAL://([^,]+)",
                             (secrets / "node1.properties").read_text().replace("\\", ""))[1]
        command("user", "set", "admin", "-b", internal, "--tls-ca", secrets / "ca.pem",
                "--tls-cert", secrets / "node1.pem", text="third\n")
        command("topic", "create", "orders", *changed, MOLDAU_PASSWORD="third")
    finally:
        process.terminate()
        process.wait()


def test_a_new_node_of_a_folder_with_a_plain_admin_gets_that_admin(folder):
    secrets, key = folder / "security", "listener.name.clients.plain.sasl.jaas.config"
    expect("chown -R moldau" in command("security", "init", secrets, "--node", "a"), "no chown")
    first = secrets / "node1.properties"
    password = (secrets / "admin-password").read_text().strip()
    expect(password not in first.read_text(), "a node's file has the password")
    first.write_text(f'{key}=PlainLoginModule required user_admin="{password}";\n')
    command("security", "init", secrets, "--node", "a", "--node", "b")
    second = (secrets / "node2.properties").read_text()
    expect(key in second and password in second and "format.users" not in second, "no PLAIN admin")


@thorough
def test_kafkas_tools_take_the_admins_file(folder):
    process = started_from_init(folder)
    try:
        admin = folder / "security" / "admin.properties"
        address = next(line for line in admin.read_text().splitlines() if line.startswith("boot"))
        tool(
            folder,
            kafka_tool("topics"),
            "--bootstrap-server",
            address.split("=")[1].replace("\\", ""),
            "--command-config",
            admin,
            "--create",
            "--topic",
            "from-java",
        )
        expect("from-java" in command("topic", "list", "--profile", admin), "no topic")
    finally:
        process.terminate()
        process.wait()


@guards("access")
def test_an_open_cluster_is_secured_while_it_serves(folder):
    """The steps of docs/operating/security.md, each with a rolling restart."""
    cluster = TlsCluster(
        folder,
        3,
        {"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"},
        dynamic=True,
    )
    tls_flags, cluster.flags = cluster.flags, []
    secure = {node.id: [f"127.0.0.1:{port}" for port in ports.free_ports(2)] for node in cluster}
    written = []

    def roll(change):
        for node in cluster:
            node.stop()
            written.append(f"{len(written)}\n")
            cluster.run("produce", "orders", "--timeout", WAIT_SECONDS_MAX, text=written[-1])
            node.settings |= change(node, *secure[node.id])
            cluster.start(node)
            cluster.wait_for_full_isr("orders")

    with cluster:
        cluster.create_topic("orders", 1)
        roll(
            lambda node, brokers, controllers: (
                tls_settings(cluster.authority, cluster.own)
                | {
                    "listeners": f"{node.settings['listeners']},INTERNAL://{brokers},"
                    f"QUORUM://{controllers}",
                    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,"
                    "INTERNAL:SSL,QUORUM:SSL",
                    "controller.listener.names": "CONTROLLER,QUORUM",
                    "ssl.client.auth": "required",
                }
            )
        )
        quorum = ",".join(controllers for _, controllers in secure.values())
        roll(
            lambda *_: {
                "inter.broker.listener.name": "INTERNAL",
                "controller.listener.names": "QUORUM,CONTROLLER",
                "controller.quorum.bootstrap.servers": quorum,
            }
        )
        cluster.flags = tls_flags
        for node in cluster:
            node.bootstrap = secure[node.id][0]
        roll(
            lambda _, brokers, controllers: {
                "listeners": f"INTERNAL://{brokers},QUORUM://{controllers}",
                "controller.listener.names": "QUORUM",
            }
        )
        read = cluster.run("consume", "orders", "--from", "beginning", "--exit").stdout
        expect(read == "".join(written), f"the records are {read}")
