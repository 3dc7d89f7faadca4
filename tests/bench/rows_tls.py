"""Produce and consume over TLS, and handshakes a second."""

import multiprocessing
import socket
import ssl
import struct
import subprocess
import time
import types

from tests.bench.feature_row import FeatureRow, Target
from tests.lib import ports
from tests.lib.messages import request

SECONDS, SHAKERS = 4, 4
PRODUCED, CONSUMED = "produce: broker CPU, us a record", "consume: broker CPU, us a record"
HANDSHAKES = "handshakes/s"


def with_tls_listener(nodes):
    folder = nodes[0].folder
    folder.mkdir(parents=True, exist_ok=True)
    key, own, trusted = (folder / name for name in ("key.pem", "own.pem", "trusted.pem"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=broker", "-addext",
                    "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", trusted],
                   check=True, capture_output=True)
    own.write_text(key.read_text() + trusted.read_text())
    for node in nodes:
        node.tls_port, node.trusted = ports.free_ports(1)[0], trusted
        served = f"PLAINTEXT://127.0.0.1:{node.port},SSL://127.0.0.1:{node.tls_port}"
        node.configure([f"listeners={served},CONTROLLER://127.0.0.1:{node.port + 1}",
                        f"advertised.listeners={served}",
                        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,"
                        "CONTROLLER:PLAINTEXT",
                        "ssl.keystore.type=PEM", f"ssl.keystore.location={own}"])


def shake_hands(port, seconds):
    """Full handshakes, each with one ApiVersions. The client checks nothing, to cost little."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    versions = request("ApiVersions", 0)
    count, until = 0, time.monotonic() + seconds
    while time.monotonic() < until:
        plain = socket.create_connection(("127.0.0.1", port), timeout=30)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        plain.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        with context.wrap_socket(plain) as connection:
            connection.sendall(versions)
            count += bool(connection.recv(4096))
    return count


def over_tls(bench, action, *arguments):
    node = bench.broker
    plain, node.port = node.port, node.tls_port
    try:
        return bench.measured(action, *arguments)
    finally:
        node.port = plain


def once(bench, seconds):
    """Figures by their names."""
    node = bench.broker
    load = types.SimpleNamespace(key="tls", load="produce", size=1024, partitions=6,
                                 options={"--tls-ca": node.trusted})
    with bench.new_topic(load) as topic:
        result, produced = over_tls(bench, bench.load, load, topic, seconds)
        end = bench.offsets(topic, load.partitions)
        bench.check(load, result, end, seconds)
        records = min(end, 2_000_000)
        read = ["consume", topic, "--from", "beginning", "--count", str(records), "--format", "r",
                "--tls-ca", str(node.trusted)]
        text, consumed = over_tls(bench, bench.client, read, 120)
        if len(text) != records:
            raise node.error(f"{len(text)} of {records} records were read")
    with multiprocessing.get_context("fork").Pool(SHAKERS) as pool:
        cpu = node.cpu_seconds()
        count = sum(pool.starmap(shake_hands, [(node.tls_port, seconds)] * SHAKERS))
    return {"produce: records/s": result["records_per_second"],
            PRODUCED: produced.broker / end * 1e6, CONSUMED: consumed.broker / records * 1e6,
            HANDSHAKES: count / seconds,
            "broker CPU, us a handshake": (node.cpu_seconds() - cpu) / count * 1e6}


def measure(bench, row):
    seconds = bench.chosen.seconds or SECONDS

    def step(_seconds):
        before = bench.broker.cpu_seconds()
        figures = once(bench, seconds)
        cpu = bench.broker.cpu_seconds() - before
        return cpu, cpu / (figures[PRODUCED] + figures[CONSUMED]) * 1e6

    bench.warm(row, step)
    while True:
        yield
        for name, value in once(bench, seconds).items():
            bench.add(row, name, value)


ROWS = [FeatureRow("tls", "TLS: produce, consume, handshakes", measure, prepare=with_tls_listener,
                   targets=(Target(PRODUCED, at_most=0.6), Target(CONSUMED, at_most=0.6),
                            Target(HANDSHAKES, at_least=2)))]
