"""Processes that stand in for containers: each has the image's properties file and some variables.
No container engine takes part. Every host:9xxx and host:8081 becomes a free port on loopback.
"""

import re

from tests import ROOT
from tests.lib import ports
from tests.lib.harness import Cluster, expect


class Containers(Cluster):
    """containers: the variables for each host name. flags: what run() adds to each command."""

    def __init__(self, folder, containers, flags=()):
        super().__init__(folder, len(containers), start=False)
        self.flags = list(flags)
        self.addresses = {}
        self.by_host = dict(zip(containers, self, strict=True))
        for host, node in self.by_host.items():
            self.addresses |= {f"{host}:9092": node.bootstrap, f"{host}:9093": node.controller,
                               f"{host}:9644": f"127.0.0.1:{node.http}"}
        for host, node in self.by_host.items():
            variables = containers[host]
            setting = {re.sub("^KAFKA_(CFG_)?", "", name): value
                       for name, value in variables.items()}
            node.id = int(setting.get("NODE_ID", 1))
            node.roles = setting.get("PROCESS_ROLES", "broker,controller").split(",")
            text = self.on_loopback((ROOT / "packaging/image.properties").read_text(), host)
            node.settings = dict(re.findall(r"^([\w.]+)=(.*)$", text, re.MULTILINE))
            # Those paths would be this machine's.
            del node.settings["moldau.image.volumes"], node.settings["moldau.image.files"]
            node.settings |= {"log.dirs": node.data, "offsets.topic.num.partitions": 3,
                              "group.initial.rebalance.delay.ms": 0}
            node.environment |= {name: self.on_loopback(str(value), host)
                                 for name, value in variables.items()}
        self.nodes = {node.id: node for node in self.by_host.values()}

    def address(self, name):
        if name not in self.addresses:
            self.addresses[name] = f"127.0.0.1:{ports.free_ports(1)[0]}"
        return self.addresses[name]

    def on_loopback(self, text, host):
        # Ports that compose publishes on the host, then the container's own addresses.
        text = re.sub(r"localhost:\d9092", f"{host}:9094", text)
        text = re.sub(r"(?:(?<=//)|0\.0\.0\.0|127\.0\.0\.1|localhost)(:9\d{3}|:8081)\b",
                      rf"{host}\1", text)
        return re.sub(r"[\w.-]+:(?:9\d{3}|8081)\b", lambda found: self.address(found[0]), text)

    def run(self, *arguments, flags=None, **options):
        return super().run(*arguments, *(self.flags if flags is None else flags), **options)

    def registry_of(self, node):
        return self.address(next(f"{host}:8081" for host, each in self.by_host.items()
                                 if each is node))

    def write_one(self, topic="orders", *options):
        self.create_topic(topic, 1, *options)
        self.run("produce", topic, text="one\n")

    def expect_one(self, topic="orders", *options):
        read = self.run("consume", topic, "--from", "beginning", "--exit", *options).stdout
        expect(read == "one\n", f"read {read!r}")


def pods_of(stateful_set, namespace="test", labels=lambda _: {}, secrets=None):
    """The variables of each pod by its host name, as Kubernetes would give them."""
    spec, pods = stateful_set["spec"], {}
    for index in range(spec["replicas"]):
        own = {"apps.kubernetes.io/pod-index": str(index), **labels(index)}
        fields = {"metadata.namespace": namespace,
                  **{f"metadata.labels['{name}']": value for name, value in own.items()}}
        variables = {}
        for entry in spec["template"]["spec"]["containers"][0]["env"]:
            source = entry.get("valueFrom", {})
            if "fieldRef" in source:
                value = fields[source["fieldRef"]["fieldPath"]]
            elif "secretKeyRef" in source:
                value = secrets[source["secretKeyRef"]["name"]][source["secretKeyRef"]["key"]]
            else:
                value = re.sub(r"\$\$|\$\((\w+)\)", lambda found, known=variables:
                               known[found[1]] if found[1] else "$", entry["value"])
            variables[entry["name"]] = value
        name = stateful_set["metadata"]["name"]
        pods[f"{name}-{index}.{spec['serviceName']}.{namespace}.svc"] = variables
    return pods
