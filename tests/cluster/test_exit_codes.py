"""Which ends of a node the packaged systemd unit restarts."""

import pathlib
import socket

from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, Cluster, expect, guards

UNIT = pathlib.Path(__file__).resolve().parents[2] / "packaging/moldau.service"


def unit_setting(key):
    line, = (each for each in UNIT.read_text().splitlines() if each.startswith(f"{key}="))
    return line.removeprefix(f"{key}=").split()


def launch_as_unit(node):
    node.command = [MOLDAU, *unit_setting("ExecStart")[1:]]
    node.command[node.command.index("--config") + 1] = str(node.file)
    node.launch()


def is_restarted(node):
    status = node.process.wait(WAIT_SECONDS_MAX)
    node.process = None
    expect(status not in (0, 2), f"status {status}: {node.tail()}")
    return str(status) not in unit_setting("RestartPreventExitStatus")


@guards("replaced-process")
def test_systemd_restarts_a_failed_broker_but_not_a_replaced_one(folder):
    with Cluster(folder, ["controller", "broker"]) as cluster:
        old = cluster[2]
        old.stop()
        host, port = old.bootstrap.rsplit(":", 1)
        with socket.create_server((host, int(port))):
            launch_as_unit(old)
            expect(is_restarted(old), "a port that is taken for a moment ends the service")

        launch_as_unit(old)
        cluster.wait("the broker serves", lambda: cluster.brokers() == {old.id})
        old.pause()
        new = cluster.add_node("broker")
        new.id = new.settings["node.id"] = old.id
        new.format()
        cluster.start(new)
        old.resume()
        expect(not is_restarted(old), "the replaced broker would be restarted")
