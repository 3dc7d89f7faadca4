"""The recipes of docs/operating/one-address.md as written, with local addresses."""

import contextlib
import os
import pathlib
import re
import select
import shutil
import socket

from tests import ROOT
from tests.lib import ports
from tests.lib.balancers import Process, add_listener, moldau, stream_through
from tests.lib.harness import Cluster, expect, guards, thorough

MANUAL = ROOT / "docs" / "operating" / "one-address.md"


def recipe(heading, port, servers):
    """The first block under the heading. `servers`: what stands for each node's address."""
    text = re.search(rf"^## {heading}\n.*?^```\w*\n(.*?)^```", MANUAL.read_text(), re.M | re.S)[1]
    text = re.sub(r"10\.0\.1\.(\d):9094", lambda found: servers[int(found[1])], text)
    text, listeners = re.subn(r"(bind |listen ):?9094", rf"\g<1>127.0.0.1:{port}", text)
    expect(listeners == 1, f"the recipe listens {listeners} times: {text}")
    return text


def haproxy(folder, port, cluster, fronts):
    servers = {node.id: f"127.0.0.1:{fronts[node.id]} port {node.http}" for node in cluster}
    file = folder / "haproxy.cfg"
    file.write_text("global\n  maxconn 400\n" + recipe("HAProxy", port, servers))
    return [shutil.which("haproxy") or "/usr/sbin/haproxy", "-db", "-f", file]


def nginx(folder, port, _, fronts):
    expect("MOLDAU_NGINX" in os.environ, "no nginx: source tools/setup.sh; need nginx")
    home = pathlib.Path(os.environ["MOLDAU_NGINX"])
    servers = {node: f"127.0.0.1:{front}" for node, front in fronts.items()}
    file = folder / "nginx.conf"
    file.write_text(f"load_module {home}/usr/lib/nginx/modules/ngx_stream_module.so;\n"
                    "daemon off; master_process off; pid nginx.pid; error_log stderr; events {}\n"
                    + recipe("nginx", port, servers))
    return [home / "usr/sbin/nginx", "-e", "stderr", "-p", folder, "-c", file]


@contextlib.contextmanager
def behind(folder, balancer_command):
    folder = folder.resolve()
    (port,) = ports.free_ports(1)
    address = f"127.0.0.1:{port}"
    with Cluster(folder, 3, start=False) as cluster, Process(folder / "balancer.log") as balancer:
        fronts = add_listener(cluster, "FRONT", advertised=address, settings={
            "moldau.routing": "any", "moldau.proxy.protocol": "required",
            "moldau.proxy.trusted": "127.0.0.1"})
        cluster.format()
        cluster.start()
        cluster.create_topic("t", 6)
        balancer.launch(balancer_command(folder, port, cluster, fronts))
        balancer.wait("it lets a client through",
                      lambda: moldau("topic", "list", "-b", address, status=None).returncode == 0)
        yield cluster, address


def stream_behind(folder, balancer_command):
    with behind(folder, balancer_command) as (cluster, address):
        def restart():
            cluster[1].stop()
            cluster.start(cluster[1])
            cluster.wait_for_full_isr("t")

        stream_through(address, "t", [restart, cluster[2].kill])
        relayed = [cluster[1].metric(series) + cluster[3].metric(series)
                   for series in ('moldau_relay_sent_bytes_total{side="dialled"}',
                                  'moldau_relay_received_bytes_total{side="served"}')]
        expect(min(relayed) > 0, f"the relay's bytes are not counted: {relayed}")


@guards("crash")
def test_the_recipe_for_haproxy(folder):
    stream_behind(folder, haproxy)


@guards("lost-machine")
def test_the_recipe_for_haproxy_ends_the_sessions_of_a_silent_node(folder):
    with behind(folder, haproxy) as (cluster, address):
        host, port = address.split(":")
        clients = [socket.create_connection((host, int(port))) for _ in range(6)]

        def closed():
            return select.select(clients, [], [], 0)[0]

        # It follows in the quorum, so the others stay ready.
        next(node for node in cluster if node is not cluster.active_controller()).pause()
        cluster.wait("its share of the connections ends", lambda: len(closed()) == 2, 30)


@thorough
def test_the_recipe_for_nginx(folder):
    stream_behind(folder, nginx)
