"""The released binary that the tests run beside this build."""

import os

RELEASED = os.environ["MOLDAU_RELEASED"]


def start_released(cluster):
    cluster.binary = RELEASED
    for node in cluster:
        node.command[0] = RELEASED
    cluster.format()
    cluster.start()


def restart_as(cluster, node, binary):
    node.stop()
    node.command[0] = binary
    cluster.start(node)


def wait_for_level(cluster, level):
    cluster.wait(f"moldau.version is {level}", lambda: any(
        (each["feature"], each["finalized"]) == ("moldau.version", level)
        for each in cluster.query("cluster", "features")))
