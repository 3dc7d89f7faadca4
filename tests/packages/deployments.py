"""packaging/compose.yaml and kubernetes.yaml: each fits its schema, and its variables make a
cluster of three processes with the image's properties file. No container engine takes part: host
names and ports are replaced by free ports on loopback.

usage: PYTHON tests/packages/deployments.py LOG_FOLDER      the Python of `need schemas`
"""

import pathlib
import re
import signal
import subprocess
import sys
import traceback

import yaml

sys.dont_write_bytecode = True
ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests"), str(ROOT / "tests/cluster")]

from harness import MOLDAU, Cluster, expect
import ports

COMPOSE, KUBERNETES = ROOT / "packaging/compose.yaml", ROOT / "packaging/kubernetes.yaml"
TOOLS = pathlib.Path(sys.executable).parent


def fits_schema(folder, file, command, key):
    """The same file with a misspelled key must not fit."""
    folder.mkdir(parents=True, exist_ok=True)
    wrong = folder / file.name
    wrong.write_text(file.read_text().replace(f"{key}:", f"{key}x:"))
    for path in file, wrong:
        done = subprocess.run([TOOLS / command[0], *command[1:], path], capture_output=True,
                              text=True, check=False)
        expect((done.returncode == 0) == (path == file), f"{path}: {done.stdout}{done.stderr}")


def compose_schema(folder):
    fits_schema(folder, COMPOSE, ["check-jsonschema", "--builtin-schema", "vendor.compose-spec"],
                "hostname")


def kubernetes_schema(folder):
    for version in "1.28", "1.37":
        fits_schema(folder, KUBERNETES, ["kubernetes-validate", "--strict", "-k", version],
                    "readinessProbe")


def service_of_one_address(folder):
    """The recipe in docs/operating/load-balancers.md."""
    manual = (ROOT / "docs/operating/load-balancers.md").read_text()
    folder.mkdir(parents=True, exist_ok=True)
    file = folder / "service.yaml"
    file.write_text(re.search(r"^```yaml\n(.*?)^```", manual, re.M | re.S)[1])
    fits_schema(folder / "wrong", file, ["kubernetes-validate", "--strict", "-k", "1.37"],
                "externalTrafficPolicy")
    pods = next(each for each in yaml.safe_load_all(KUBERNETES.read_text())
                if each["kind"] == "StatefulSet")["spec"]["template"]["metadata"]["labels"]
    selector = yaml.safe_load(file.read_text())["spec"]["selector"]
    expect(selector.items() <= pods.items(), f"{selector} does not select the pods {pods}")


def forms_a_cluster(folder, containers):
    """containers: for each host name, its image and its variables."""
    version = subprocess.run([MOLDAU, "version", "--json"], capture_output=True, check=True).stdout
    cluster = Cluster(folder, len(containers), start=False)
    addresses = {}
    for node, host in zip(cluster, containers, strict=True):
        addresses |= {f"{host}:9092": node.bootstrap, f"{host}:9093": node.controller,
                      f"{host}:9094": f"127.0.0.1:{ports.free_ports(1)[0]}",
                      f"{host}:9644": f"127.0.0.1:{node.http}"}

    def on_loopback(text, host):
        # Listeners on all addresses, and ports that compose publishes on the host.
        text = re.sub(r"(//|0\.0\.0\.0):(9\d{3})", lambda found: (
            "//" if found[1] == "//" else "") + f"{host}:{found[2]}", text)
        text = re.sub(r"localhost:\d9092", f"{host}:9094", text)
        return re.sub(r"[\w.-]+:9\d{3}\b", lambda found: addresses.get(found[0], found[0]), text)

    for node, (host, (image, variables)) in zip(cluster, containers.items(), strict=True):
        expect(image == f"moldau:{yaml.safe_load(version)['version']}", f"the image is {image}")
        node.id = int(variables["KAFKA_NODE_ID"])
        text = on_loopback((ROOT / "packaging/image.properties").read_text(), host)
        node.settings = dict(re.findall(r"^([\w.]+)=(.*)$", text, re.MULTILINE))
        node.settings["log.dirs"] = node.data
        node.environment |= {name: on_loopback(value, host) for name, value in variables.items()}
    cluster.nodes = {node.id: node for node in cluster}
    with cluster:
        cluster.start()
        cluster.create_topic("orders", 1)
        expect(len(cluster.partitions("orders")[0]["replicas"]) == 3, "not three replicas")
        cluster.run("produce", "orders", text="one\n")
        leader = cluster.leader("orders")
        leader.kill()
        cluster.wait_until_out_of_isr(leader, "orders")
        read = cluster.run("consume", "orders", "--from", "beginning", "--exit").stdout
        expect(read == "one\n", f"read {read!r}")


def compose_cluster(folder):
    services = yaml.safe_load(COMPOSE.read_text())["services"]
    built = {service["image"] for service in services.values()
             if "build" in service and (COMPOSE.parent / service["build"] / "Dockerfile").is_file()}
    for name, service in services.items():
        expect(service["image"] in built, f"no Dockerfile builds the image of {name}")
        expect("KAFKA_MOLDAU_HTTP_DATA" not in service["environment"]
               and all(port.startswith("127.0.0.1:") for port in service["ports"]),
               f"{name} gives records to other machines, or to web pages by DNS rebinding")
    forms_a_cluster(folder, {name: (service["image"], service["environment"])
                             for name, service in services.items()})


def kubernetes_cluster(folder):
    spec = next(each["spec"] for each in yaml.safe_load_all(KUBERNETES.read_text())
                if each["kind"] == "StatefulSet")
    container = spec["template"]["spec"]["containers"][0]
    pods = {}
    for index in range(spec["replicas"]):
        fields = {"metadata.namespace": "test",
                  "metadata.labels['apps.kubernetes.io/pod-index']": str(index)}
        variables = {}
        for entry in container["env"]:
            value = entry.get("value") or fields[entry["valueFrom"]["fieldRef"]["fieldPath"]]
            for name, known in variables.items():
                value = value.replace(f"$({name})", known)
            variables[entry["name"]] = value
        pods[f"moldau-{index}.{spec['serviceName']}.test.svc"] = container["image"], variables
    forms_a_cluster(folder, pods)


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    checks = [compose_schema, kubernetes_schema, service_of_one_address, compose_cluster,
              kubernetes_cluster]
    failed = 0
    for check in checks:
        try:
            check(pathlib.Path(sys.argv[1]).resolve() / check.__name__)
            print(f"ok   {check.__name__}", flush=True)
        except Exception:
            failed += 1
            print(f"{traceback.format_exc()}FAIL {check.__name__}", flush=True)
    print(f"{len(checks) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
