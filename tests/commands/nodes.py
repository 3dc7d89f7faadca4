"""Checks of the node as a process: what the HTTP side tells, how it stops, what it exits with."""

import json
import signal
import socket
import time

from tests.commands.client import Client, expect
from tests.lib import ports
from tests.lib.node import MOLDAU, Node, get

STOP_SECONDS_MAX = 20
# Harnesses wait for this, word by word as Apache Kafka writes it.
STARTED = " [KafkaRaftServer nodeId=7] Kafka Server started"
DELAYS = [step * 0.004 for step in range(2, 26)]


def an_idle_http_connection(commands):
    """A browser's spare connection kept the node alive, half stopped, until it was killed."""
    node = Node(commands.folder / "held", "server")
    node.start()
    with socket.create_connection(("127.0.0.1", node.http)):
        time.sleep(0.1)
        seconds = node.stop()
    expect(seconds < STOP_SECONDS_MAX, f"the stop took {seconds:.1f} s")


def a_controller_alone(commands):
    """Asking a node without a broker for its metrics killed it."""
    node = Node(commands.folder / "controller", "server")
    controller = node.overrides[0].split("CONTROLLER://")[1]
    node.overrides += ["process.roles=controller", f"listeners=CONTROLLER://{controller}",
                       f"controller.quorum.bootstrap.servers={controller}"]
    node.start()
    status, text = get(node, "/metrics")
    expect(status == 200 and 'state="controller"' in text, f"/metrics: {status} {text[:200]}")
    expect(get(node, "/readyz")[0] == 200, "a controller in its quorum is not ready")
    node.stop()


def a_signal_while_starting(commands):
    """SIGTERM is obeyed at any moment of a start, and is no failure."""
    node = Node(commands.folder / "early", "server")
    stopped_early = 0
    for delay in DELAYS:
        node.log.unlink(missing_ok=True)
        node.launch()
        time.sleep(delay)
        node.process.send_signal(signal.SIGTERM)
        status = node.process.wait(timeout=STOP_SECONDS_MAX)
        log = node.log.read_text()
        before_main = status == -signal.SIGTERM and not log  # nobody listens for signals yet
        expect(status == 0 or before_main, f"exit {status} after {delay * 1000:.0f} ms:\n{log}")
        expect("ERROR" not in log, f"after {delay * 1000:.0f} ms:\n{log}")
        stopped_early += "stopped while starting" in log
    expect(stopped_early > 0, "no signal came while it started")
    node.start()
    node.stop()


def a_taken_http_port(commands):
    """It is told before there are clients."""
    node = Node(commands.folder / "taken", "server")
    with socket.socket() as other:
        other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        other.bind(("127.0.0.1", node.http))
        other.listen()
        node.launch()
        status = node.process.wait(timeout=STOP_SECONDS_MAX)
    log = node.log.read_text()
    expect(status == 1, f"exit {status}")
    expect(f"cannot serve HTTP on 127.0.0.1:{node.http}" in log, log)
    expect("Kafka Server started" not in log, log)


def a_port_for_one_node(commands):
    node = Node(commands.folder / "port", "server")
    port = ports.free_ports(2)[0]
    node.bootstrap = f"127.0.0.1:{port}"
    node.overrides = [one for one in node.overrides if not one.startswith("listeners=")]
    node.command += ["--port", str(port)]
    node.start()
    Client(node.data.parent, node.bootstrap).run("topic", "create", "beside-kafka")
    node.stop()


def a_properties_file_alone(commands):
    """`moldau --config FILE` starts the node, as harnesses call Kafka."""
    expect("moldau --config FILE" in commands.output("--help").decode(), "--help does not tell")
    folder = commands.folder / "alone"
    for option in (["--config", "{}"], ["--config={}"], ["-c", "{}"]):
        node = Node(folder, "server")
        file = folder / "server.properties"
        file.write_text("\n".join([
            "process.roles=broker,controller", "node.id=7", f"log.dirs={node.data}",
            "controller.listener.names=CONTROLLER",
            f"controller.quorum.bootstrap.servers={node.controller}", *node.overrides, ""]))
        node.command = [MOLDAU, *(part.format(file) for part in option)]
        node.overrides = []
        node.start()
        node.stop()
        lines = node.log.read_text().splitlines()
        expect(any(line.endswith(STARTED) for line in lines), f"no line ends with {STARTED}")


def a_damaged_log(commands):
    """It is checked and repaired while no node uses it, and all that was not damaged is served."""
    node = Node(commands.folder / "damaged", "server")
    client = Client(node.data.parent, node.bootstrap)
    node.start()
    client.run("topic", "create", "hurt", "-p", "1")
    for value in b"0\n", b"1\n", b"2\n":
        client.run("produce", "hurt", text=value)
    for command in "check", "repair":
        for path in str(node.data), f"{node.data}/hurt-0/.":
            refused = client.run("log", command, path, status=1)
            expect(b"is in use" in refused.stderr, f"{refused.stderr}")
    node.kill()
    warning = client.run("log", "check", str(node.data)).stderr
    expect(b"shows no clean shutdown" in warning, f"after a crash: {warning}")
    node.start()
    node.stop()
    warning = client.run("log", "check", str(node.data)).stderr
    expect(b"warning" not in warning, f"after a clean stop: {warning}")
    log = str(node.data / "hurt-0")
    expect(client.document("log", "check", str(node.data))["findings"] == [], "it was whole")

    segment = node.data / "hurt-0" / f"{0:020}.log"
    content = bytearray(segment.read_bytes())
    content[66] ^= 1  # in the first batch, behind its header
    segment.write_bytes(content)
    found = json.loads(client.run("log", "check", log, "--json", status=1).stdout)["findings"]
    told = [(one["kind"], one["position"], one["first_offset"], one["records"]) for one in found]
    expect(told == [("lost-records", 0, 0, 1)], f"{found}")
    expect(b"lost-records" in client.run("log", "check", f"{log}/.", status=1).stdout, "by a dot")
    expect(client.document("log", "repair", log, "--dry-run")["findings"] == found, "the plan")
    expect(segment.read_bytes() == content, "--dry-run changed something")
    client.run("log", "repair", log)
    kept = segment.with_suffix(".damaged").read_bytes()
    expect(kept == content[:found[0]["end"]], f"{len(kept)} bytes are kept")
    node.start()
    read = client.output("consume", "hurt", "--from", "beginning", "--exit")
    expect(read == b"1\n2\n", f"{read}")
    node.stop()


def help_with_examples(commands):
    names = [command["name"] for command in json.loads(commands.output("__commands"))]
    expect({"start", "topic create", "cluster disks"} <= set(names), f"commands: {names}")
    for name in names:
        text = commands.output(*name.split(), "--help").decode()
        examples = text.partition("Example")[2]
        expect(f"moldau {name}".replace("moldau format", "moldau storage format") in examples,
               f"{name} --help has no example")


def json_everywhere(commands):
    expect({"version", "kafka_protocol"} <= set(commands.document("version")), "version")
    data = str(commands.folder / "formatted")
    unformatted = commands.run("storage", "info", "--data-dir", data, "--json", status=1)
    expect(json.loads(unformatted.stdout) == [{"directory": data, "formatted": False}],
           f"{unformatted.stdout}")
    uuid = commands.document("storage", "random-uuid")["uuid"]
    made = commands.document("storage", "format", "-t", uuid, "--data-dir", data)
    expect(made == {"cluster_id": uuid, "formatted": [data], "untouched": []}, f"{made}")
    told = commands.document("storage", "info", "--data-dir", data)[0]
    expect(told["cluster_id"] == uuid and told["node_id"] == 1, f"{told}")
    sim = commands.document("sim", "--scenario", "groups", "--seeds", "5..6", "--jobs", "2")
    worlds = [(world["seed"], world["problems"]) for world in sim["worlds"]]
    expect(worlds == [(5, []), (6, [])], f"{sim}")
    one = commands.document("sim", "--scenario", "groups", "--seed", "5")
    expect(one["worlds"] == sim["worlds"][:1], f"another world of seed 5: {one}")
    commands.run("sim", "--seeds", "6..5", status=2)


CHECKS = (an_idle_http_connection, a_controller_alone, a_signal_while_starting, a_taken_http_port,
          a_port_for_one_node, a_properties_file_alone, a_damaged_log, help_with_examples,
          json_everywhere)
