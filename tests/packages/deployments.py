"""packaging/compose.yaml and kubernetes.yaml: each fits its schema, and its variables make a
cluster of three processes with the image's properties file. No container engine takes part: host
names and ports are replaced by free ports on loopback.

usage: PYTHONPATH=. PYTHON tests/packages/deployments.py LOG_FOLDER [CHECK...]
PYTHON is that of `need schemas`.
"""

import pathlib
import re
import signal
import subprocess
import sys
import traceback
import urllib.error
import urllib.request

import yaml

from tests.lib.harness import MOLDAU, expect
from tests.packages.containers import ROOT, Containers, pods_of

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
    """The recipe in docs/operating/one-address.md."""
    manual = (ROOT / "docs/operating/one-address.md").read_text()
    folder.mkdir(parents=True, exist_ok=True)
    file = folder / "service.yaml"
    file.write_text(re.search(r"^```yaml\n(.*?)^```", manual, re.M | re.S)[1])
    fits_schema(folder / "wrong", file, ["kubernetes-validate", "--strict", "-k", "1.37"],
                "externalTrafficPolicy")
    pods = next(each for each in yaml.safe_load_all(KUBERNETES.read_text())
                if each["kind"] == "StatefulSet")["spec"]["template"]["metadata"]["labels"]
    selector = yaml.safe_load(file.read_text())["spec"]["selector"]
    expect(selector.items() <= pods.items(), f"{selector} does not select the pods {pods}")


def expect_our_image(image):
    version = subprocess.run([MOLDAU, "version", "--json"], capture_output=True, check=True).stdout
    expect(image == f"moldau:{yaml.safe_load(version)['version']}", f"the image is {image}")


def outlives_a_node(cluster):
    cluster.write_one()
    cluster.expect_one("orders", "--group", "readers")
    for topic in "orders", "__consumer_offsets":
        expect(len(cluster.partitions(topic)[0]["replicas"]) == 3, f"{topic}: not three replicas")
    leader = cluster.leader("orders")
    leader.kill()
    cluster.wait_until_out_of_isr(leader, "orders")
    cluster.expect_one()


def status_as(node, host):
    request = urllib.request.Request(f"http://127.0.0.1:{node.http}/v1/whoami",
                                     headers={"Host": host})
    try:
        with urllib.request.urlopen(request, timeout=30) as response:
            return response.status
    except urllib.error.HTTPError as error:
        return error.code


def compose_cluster(folder):
    services = yaml.safe_load(COMPOSE.read_text())["services"]
    built = {service["image"] for service in services.values()
             if "build" in service and (COMPOSE.parent / service["build"] / "Dockerfile").is_file()}
    for name, service in services.items():
        expect_our_image(service["image"])
        expect(service["image"] in built, f"no Dockerfile builds the image of {name}")
        expect(all(port.startswith("127.0.0.1:") for port in service["ports"]),
               f"{name} gives records to other machines")
    variables = {name: service["environment"] for name, service in services.items()}
    with Containers(folder, variables) as nodes:
        # As in the image: a listener on loopback would serve the console in any case.
        nodes[1].settings["moldau.http.listener"] = f"0.0.0.0:{nodes[1].http}"
        nodes.start()
        statuses = [status_as(nodes[1], host) for host in ("localhost:19644", "rebound.example")]
        expect(statuses == [200, 403], f"the console responds with {statuses}")
        url = f"http://{nodes.registry_of(nodes[2])}"
        nodes.run("schema", "add", "s", "-", "--registry", url, text='"long"')
        expect(nodes.query("schema", "list") == ["s"], "the registry has other subjects")
        outlives_a_node(nodes)


def kubernetes_cluster(folder):
    nodes = next(each for each in yaml.safe_load_all(KUBERNETES.read_text())
                 if each["kind"] == "StatefulSet")
    container = nodes["spec"]["template"]["spec"]["containers"][0]
    expect_our_image(container["image"])
    with Containers(folder, pods_of(nodes)) as cluster:
        cluster.start()
        probe = container["readinessProbe"]["httpGet"]["path"]
        cluster.wait("ready pods", lambda: all(each.get(probe)[0] == 200 for each in cluster))
        outlives_a_node(cluster)


def run_checks(checks):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    checks = [check for check in checks if check.__name__ in sys.argv[2:] or not sys.argv[2:]]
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
    sys.exit(run_checks([compose_schema, kubernetes_schema, service_of_one_address, compose_cluster,
                         kubernetes_cluster]))
