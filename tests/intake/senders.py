"""Clusters that take syslog, and what sends to them and reads back."""

import contextlib
import http.client
import json
import os
import shutil
import socket
import subprocess
import sys

from tests.lib import ports
from tests.lib.harness import ROOT, Cluster, expect

NDJSON = "application/x-ndjson"


def with_syslog(cluster, schemes=("tcp", "udp")):
    """Gives each node a port, `syslog`, of a cluster that has not started."""
    for node in cluster:
        node.syslog = ports.free_ports(1)[0]
        node.settings["moldau.syslog.listeners"] = ",".join(
            f"{scheme}://127.0.0.1:{node.syslog}" for scheme in schemes)
    return cluster


def syslog_cluster(folder, nodes=1, settings=None):
    return with_syslog(Cluster(folder, nodes, settings))


def dial(node):
    return socket.create_connection(("127.0.0.1", node.syslog), timeout=120)


def post(node, target, body, content_type=NDJSON, headers=None, tls=None):
    """The status, and the JSON of the response."""
    connection = (http.client.HTTPSConnection("127.0.0.1", node.http, timeout=120, context=tls)
                  if tls else http.client.HTTPConnection("127.0.0.1", node.http, timeout=120))
    with contextlib.closing(connection):
        connection.request("POST", target, body, {"Content-Type": content_type} | (headers or {}))
        response = connection.getresponse()
        return response.status, json.loads(response.read())


def expect_refusal(response, status, words):
    expect(response[0] == status and words in json.dumps(response[1]), f"{words}: {response}")


def records(cluster, topic):
    done = cluster.run("consume", topic, "--from", "beginning", "--exit", "--json")
    return [json.loads(line) for line in done.stdout.split("\n") if line]


def entries(cluster, count, topic="logs"):
    """Waits for so many log lines, and fails if there are more."""
    found = cluster.wait(f"{topic} has {count} lines",
                         lambda: len(each := records(cluster, topic)) >= count and each)
    expect(len(found) == count, f"{len(found)} lines, not {count}: {found[-3:]}")
    return [json.loads(record["value"]) for record in found]


@contextlib.contextmanager
def rsyslog(folder, rules):
    """Debian's rsyslog with these rules. Yields its TCP port, which opens a moment later."""
    port = ports.free_ports(1)[0]
    (folder / "rsyslog.conf").write_text(
        f'global(workDirectory="{folder}")\nmodule(load="imtcp")\n'
        f'input(type="imtcp" address="127.0.0.1" port="{port}" ruleset="on")\n'
        f'ruleset(name="on") {{\n{rules}\n}}\n')
    program = shutil.which("rsyslogd", path=os.environ["PATH"] + ":/usr/sbin")
    with (folder / "rsyslog.log").open("w") as log, subprocess.Popen(
            [program, "-n", "-f", folder / "rsyslog.conf", "-i", folder / "rsyslog.pid"],
            stdout=log, stderr=log) as process:
        try:
            yield port
        finally:
            process.terminate()


def opentelemetry_python():
    """A Python that has OpenTelemetry's SDK and exporter."""
    return subprocess.run([ROOT / "examples/logs/python.sh"], check=True, stdout=subprocess.PIPE,
                          stderr=sys.stderr, text=True).stdout.strip()
