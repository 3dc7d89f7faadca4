"""Plays the day on Apache Kafka or on Moldau, and keeps each node's metrics after each step."""

import pathlib
import re
import socket
import subprocess
import time
import zipfile

from tests.kafka.metrics.day import ROLES, SETTINGS, Day, series_of
from tests.kafka.metrics.samples import parts_of
from tests.lib import ports
from tests.lib.harness import WAIT_SECONDS_MAX, Cluster, expect
from tests.replace.mixed import MixedCluster

FEW_THREADS = {"num.network.threads": 1, "num.io.threads": 2, "background.threads": 2,
               "group.coordinator.threads": 1, "num.recovery.threads.per.data.dir": 1}
# A broker's replicas and coordinators follow its metadata a little later, and so does a standby.
SETTLING = re.compile(r"kafka_(cluster_partition|server_replicamanager|coordinator_group|"
                      r"controller_kafkacontroller)_(?!last|event|time|avg)")
SETTLING_SECONDS = 1


def agent_in(folder, home):
    source = pathlib.Path(__file__).with_name("Beans.java")
    subprocess.run([home / "bin/javac.sh", "-d", folder, source], check=True)
    with zipfile.ZipFile(folder / "beans.jar", "w") as jar:
        jar.writestr("META-INF/MANIFEST.MF", "Premain-Class: Beans\n")
        jar.write(folder / "Beans.class", "Beans.class")
    return folder / "beans.jar"


def beans_of(node):
    """MBean, attribute and value."""
    with socket.create_connection(("127.0.0.1", node.beans), WAIT_SECONDS_MAX) as connection:
        *lines, end = connection.makefile().read().splitlines()
    expect(end == "end", f"the agent has failed: {node.log}")
    return [line.split("\t", 2) for line in lines]


def kafka_log_end(node, topic, partition):
    wanted = f"kafka.log:type=Log,name=LogEndOffset,topic={topic},partition={partition}"
    return next((int(value) for bean, _, value in beans_of(node) if bean == wanted), None)


def settled(cluster, read, gauges_of):
    """What `read` gets from each node, once the gauges have stood still for a moment."""
    last = None

    def is_as_before():
        nonlocal last
        time.sleep(SETTLING_SECONDS if last else 0)
        now = {node.id: read(node) for node in cluster if node.is_up}
        before, last = last, {node: sorted(gauges_of(each)) for node, each in now.items()}
        return before == last and now

    return cluster.wait("the gauges stand still", is_as_before)


def settled_beans(cluster):
    return settled(cluster, beans_of, lambda beans: [
        line for line in beans if line[1] == "Value" and SETTLING.match(
            "{}_{}_{}".format(*parts_of(line[0])).replace(".", "_").lower())])


def kafka_day(folder, version):
    with MixedCluster(folder, version, ROLES, SETTINGS | FEW_THREADS, False) as cluster:
        agent = agent_in(folder, cluster[1].home)
        for node, port in zip(cluster, ports.free_ports(len(ROLES)), strict=True):
            node.beans = port
            node.environment["KAFKA_OPTS"] = (f"{node.environment.get('KAFKA_OPTS', '')} "
                                              f"-javaagent:{agent}={port}")
        cluster.format()
        for node in cluster:
            node.launch()
        for node in cluster:
            cluster.wait(f"node {node.id} is ready", node.is_ready, 4 * WAIT_SECONDS_MAX)
        return {step: settled_beans(cluster) for step in Day(cluster, kafka_log_end).play()}


def page_of(node):
    return node.get("/metrics?names=both")[1]


def moldau_log_end(node, topic, partition):
    wanted = "kafka_log_log_logendoffset", {"topic": topic, "partition": str(partition)}
    return next((each[2] for each in series_of(page_of(node)) if each[:2] == wanted), None)


def moldau_day(folder, settings=None, after=lambda cluster, step: None):
    pages = {}
    with Cluster(folder, ROLES, SETTINGS | {"moldau.cores": 2} | (settings or {})) as cluster:
        for step in Day(cluster, moldau_log_end).play():
            pages[step] = settled(cluster, page_of,
                                  lambda page: filter(SETTLING.match, page.splitlines()))
            after(cluster, step)
    return pages
