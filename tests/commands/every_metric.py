#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Prints /metrics of nodes and an edge on which each metric has a value, for tools/metric_docs.py.

usage: tests/commands/every_metric.py FOLDER
"""

import pathlib
import subprocess
import sys

from tests.lib.authority import Authority, tls_settings
from tests.lib.balancers import Edge
from tests.lib.harness import MOLDAU, Cluster, CommandError
from tests.lib.ports import free_ports

SMALL = {"moldau.cores": 1, "default.replication.factor": 1, "min.insync.replicas": 1,
         "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1,
         "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
         "transaction.state.log.num.partitions": 1}
# These come last, or only after an event.
AWAITED = ("moldau_stable_offset_held_seconds{", "moldau_link_lag_records{",
           "moldau_group_lag_seconds{", "moldau_registry_subjects ", "moldau_tier_stored_bytes{",
           "moldau_tier_backup_age_seconds ", "moldau_can_lose_a_region ")


def with_every_feature(folder):
    cluster = Cluster(folder, ["broker,controller", "broker"], SMALL | {
        "remote.log.storage.system.enable": "true", "moldau.tier.url": f"file://{folder}/store",
        "moldau.client.metrics.topic": "pushed"})
    authority = Authority(folder)
    secure, *registries = free_ports(3)
    for node, region, port in zip(cluster, ("eu", "us"), registries, strict=True):
        node.settings |= {"broker.rack": f"{region}/1",
                          "moldau.registry.listener": f"127.0.0.1:{port}"}
    first = cluster[1]
    first.settings = tls_settings(authority, authority.issue("n")) | first.settings
    first.settings["inter.broker.listener.name"] = "PLAINTEXT"
    first.settings["listeners"] += f",SSL://127.0.0.1:{secure}"
    first.settings["listener.security.protocol.map"] += ",SSL:SSL"
    return cluster


def use(cluster, source):
    cluster.create_topic("t", 2, "--config", "remote.storage.enable=true")
    cluster.run("topic", "create", "t", status=1)
    cluster.run("produce", "t", text="1\n2\n")
    cluster.run("group", "reset", "g", "--to", "0", "--topic", "t", "--execute")
    cluster.run("schema", "add", "s-value", "-", text='"string"')
    cluster.run("link", "create", "in", "--source", source.bootstrap, "--topics", "copied")


def pages_of(cluster):
    text = "".join(node.get("/metrics?names=both")[1] for node in cluster)
    if missing := [start for start in AWAITED if f"\n{start}" not in text]:
        raise CommandError(f"no node has {missing}")
    return text


def main(folder):
    with (with_every_feature(folder / "all") as cluster,
          Cluster(folder / "source", 1, SMALL) as source):
        use(cluster, source)
        command = [MOLDAU, "produce", "t", "--transactional-id", "x", "-b", cluster.bootstrap,
                   "--transaction-timeout", "600"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as producer:
            producer.stdin.write(b"open\n")
            producer.stdin.flush()
            print(cluster.wait("each metric has a value", lambda: pages_of(cluster)))
        with Edge(folder, [cluster[1].bootstrap.rpartition(":")[2]]).start(ready=False) as edge:
            print(edge.get("/metrics")[1])


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]).resolve())
