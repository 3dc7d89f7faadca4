"""packaging/helm/moldau: helm renders it, the result fits Kubernetes' schemas, and its variables
start processes. No Kubernetes takes part: this file plays its part in a rollout.

usage: PYTHONPATH=. MOLDAU_HELM=HELM PYTHON tests/packages/chart.py LOG_FOLDER [CHECK...]
after `need schemas helm`
"""

import base64
import os
import re
import shutil
import ssl
import subprocess
import sys
import types
import urllib.request

import yaml

from tests.lib.authority import Authority
from tests.lib.harness import expect
from tests.packages.containers import ROOT, Containers, pods_of
from tests.packages.deployments import expect_our_image, fits_schema, run_checks

CHART = ROOT / "packaging/helm/moldau"
ZONE = "topology.kubernetes.io/zone"
EVERYTHING = {
    "clusterId": "MkU3OEVBNTcwNTJENDM2Qg", "storage": {"size": "1Ti", "className": "fast"},
    "racks": {"enabled": True}, "tls": {"secretName": "certificates"},
    "users": {"secretName": "logins"}, "oneAddress": {"host": "kafka.example.com"},
    "settings": {"log.retention.ms": 86400000000, "auto.create.topics.enable": False},
    "registry": {"enabled": True},
    "serviceAccount": {"annotations": {"eks.amazonaws.com/role-arn": "arn:aws:iam::1:role/kafka"}},
    "extraEnv": [{"name": "KAFKA_NUM_PARTITIONS", "value": "2"}], "userId": 1000680000,
    "extraVolumes": [{"name": "ca", "configMap": {"name": "ca"}}],
    "extraVolumeMounts": [{"name": "ca", "mountPath": "/etc/moldau/ca"}],
    "nodeSelector": {"disk": "ssd"}, "tolerations": [{"key": "kafka", "operator": "Exists"}]}
LOGINS = {"users": "admin,app", "passwords": "first,second", "node-password": 'a "node\\'}
SECRETS = {"logins": LOGINS, "kafka-metrics": {"token": "0123456789abcdef"}}


def helm(folder, values, version="1.37", chart=CHART):
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "values.yaml").write_text(yaml.safe_dump(values))
    return subprocess.run([os.environ["MOLDAU_HELM"], "template", "kafka", chart, "--namespace",
                           "test", "--kube-version", version, "--values", folder / "values.yaml"],
                          capture_output=True, text=True, check=False)


def stateful_set(folder, values):
    done = helm(folder, values)
    expect(done.returncode == 0, done.stderr)
    return next(each for each in yaml.safe_load_all(done.stdout) if each["kind"] == "StatefulSet")


def probe_passes(node, nodes, kind="readinessProbe", authority=None):
    probe = nodes["spec"]["template"]["spec"]["containers"][0][kind]["httpGet"]
    trust = authority and ssl.create_default_context(cafile=authority.pem)
    try:
        with urllib.request.urlopen(f"{probe['scheme']}://127.0.0.1:{node.http}{probe['path']}",
                                    timeout=30, context=trust):
            return True
    except OSError:
        return False


def chart_schema(folder):
    for version, values in ("1.28", {}), ("1.37", EVERYTHING):
        done = helm(folder, values, version)
        expect(done.returncode == 0, done.stderr)
        (folder / "rendered.yaml").write_text(done.stdout)
        fits_schema(folder / "wrong", folder / "rendered.yaml",
                    ["kubernetes-validate", "--strict", "-k", version], "readinessProbe")
        objects = list(yaml.safe_load_all(done.stdout))
        pod = next(each for each in objects if each["kind"] == "StatefulSet")["spec"]["template"]
        expect_our_image(pod["spec"]["containers"][0]["image"])
        expect(len(objects) == (7 if values else 5), [each["kind"] for each in objects])
        for each in (each for each in objects if each["kind"] != "Secret"):
            if each["kind"] == "ServiceAccount":
                expect(each["metadata"]["name"] == pod["spec"]["serviceAccountName"], each)
                continue
            selector = each["spec"]["selector"].get("matchLabels", each["spec"]["selector"])
            expect(selector.items() <= pod["metadata"]["labels"].items(),
                   f"{each['kind']} {each['metadata']['name']} does not select the pods")


def chart_alerts(folder):
    for values in {}, {"prometheusRule": None}:
        done = helm(folder, values)
        expect(done.returncode == 0 and "coreos" not in done.stdout, "the chart needs the operator")
    done = helm(folder, {"prometheusRule": {"enabled": True, "labels": {"release": "watch"}}})
    expect(done.returncode == 0, done.stderr)
    [rule] = (each for each in yaml.safe_load_all(done.stdout) if each["kind"] == "PrometheusRule")
    expect(rule["metadata"]["labels"]["release"] == "watch", rule["metadata"])
    expect(rule["spec"] == yaml.safe_load((CHART / "files/prometheus-rules.yaml").read_text()),
           "the chart has changed the rules")


def chart_gives_prometheus_its_token(folder):
    def rendered(values):
        done = helm(folder, values | {"podMonitor": {"enabled": True}})
        expect(done.returncode == 0, done.stderr)
        kinds = {each["kind"]: each for each in yaml.safe_load_all(done.stdout)}
        container = kinds["StatefulSet"]["spec"]["template"]["spec"]["containers"][0]
        [endpoint] = kinds["PodMonitor"]["spec"]["podMetricsEndpoints"]
        expect(endpoint["port"] in [each["name"] for each in container["ports"]], endpoint)
        given = [each["valueFrom"]["secretKeyRef"] for each in container["env"]
                 if each["name"] == "KAFKA_MOLDAU_HTTP_METRICS_TOKEN"]
        sent = [endpoint["authorization"]["credentials"]] if "authorization" in endpoint else []
        expect(given == sent, f"the pods take {given}, and Prometheus sends {sent}")
        return kinds.get("Secret"), given, endpoint.get("scheme", "http")

    users = {"users": {"secretName": "logins"}}
    expect(rendered({}) == (None, [], "http"), "a token without ACLs")
    for values, wanted in (users, "http"), (users | {"tls": {"secretName": "tls"}}, "https"):
        secret, [entry], scheme = rendered(values)
        expect((secret["metadata"]["name"], scheme) == (entry["name"], wanted), (entry, scheme))
        expect(len(base64.b64decode(secret["data"][entry["key"]])) == 32, "a short token")
    own = rendered(users | {"metricsToken": {"secretName": "own"}})
    expect(own == (None, [{"name": "own", "key": "token"}], "http"), own)


def names_orders(node, authority, token):
    request = urllib.request.Request(f"https://127.0.0.1:{node.http}/metrics",
                                     headers={"Authorization": f"Bearer {token}"})
    trust = ssl.create_default_context(cafile=authority.pem)
    with urllib.request.urlopen(request, timeout=30, context=trust) as page:
        return b'topic="orders"' in page.read()


def chart_refuses_values(folder):
    for values, word in (({"tls": {"secret": "misspelt"}}, "secret"), ({"replicas": 0}, "replicas"),
                         ({"tls": {"clientAuth": "required"}}, "tls.secretName"),
                         ({"registry": {"enabled": True}, "tls": {"secretName": "tls"}}, "neither"),
                         ({"userId": 0}, "userId"),
                         ({"racks": {"minInSync": 2}}, "need racks.enabled"),
                         ({"racks": {"enabled": True, "podsHaveLabel": True, "minInSync": 4}},
                          "above replicas"),
                         ({"serviceAccount": {"create": False, "annotations": {"a": "b"}}},
                          "Annotate that account"),
                         ({"racks": {"enabled": True}}, "racks.podsHaveLabel")):
        done = helm(folder, values, "1.34")
        expect(done.returncode != 0 and word in done.stderr, f"{values}: {done.stderr}")


def chart_refuses_to_stop_voters(folder):
    """Without a cluster `lookup` finds nothing, so a copy of the chart gets its result."""
    chart = shutil.copytree(CHART, folder / "chart")
    file = chart / "templates/_identity.tpl"
    file.write_text(re.sub(r"lookup [^|]*", 'dict "spec" (dict "replicas" 4) ', file.read_text()))
    for values, is_refused in (({"replicas": 3}, False), ({"replicas": 2}, True),
                               ({"replicas": 1, "voters": 1}, False),
                               ({"replicas": 4, "voters": 5}, False)):
        done = helm(folder, values, chart=chart)
        expect((done.returncode != 0, "stops pods that vote" in done.stderr) == (is_refused,) * 2,
               f"{values}: {done.stderr}")


def chart_rollout(folder):
    nodes = stateful_set(folder, {})
    with Containers(folder, pods_of(nodes)) as cluster:
        def wait_for_probes(*pods):
            cluster.wait("ready pods", lambda: all(probe_passes(pod, nodes) for pod in pods))

        cluster.start()
        cluster.write_one()
        # One step of a rollout. The throttle keeps the follower from catching up.
        cluster.create_topic("large", 1, "--config", "leader.replication.throttled.replicas=*")
        leader = cluster.leader("large")
        follower, other = (node for node in cluster if node is not leader)
        follower.stop()
        cluster.wait_until_out_of_isr(follower, "large")
        throttle = "leader.replication.throttled.rate"
        cluster.run("config", "set", "broker", leader.id, f"{throttle}=1")
        cluster.run("produce", "large", text=("x" * 500_000 + "\n") * 20)
        cluster.start(follower)
        expect(not probe_passes(follower, nodes), "a pod is ready before it has caught up")
        wait_for_probes(leader, other)
        cluster.run("config", "set", "broker", leader.id, f"{throttle}={1 << 40}")
        wait_for_probes(follower)
        expect(follower.id in cluster.partitions("large", follower)[0]["isr"], "ready too early")
        # All stop, and one stays dead.
        for node in cluster:
            node.kill()
        cluster.start(leader, follower)
        wait_for_probes(leader, follower)
        cluster.expect_one()
        # The dead one returns with a new disk.
        other.erase()
        cluster.start(other)
        wait_for_probes(other)
        expect(other.id in cluster.partitions("orders", other)[0]["isr"], "ready too early")


def mount_certificates(folder, nodes, pods, authority=None):
    """Returns the authority. With that of an earlier call, the certificate stays the same."""
    if not authority:
        authority = Authority(folder)
        authority.issue("node")
    pem = (folder / "node.pem").read_text()
    split = pem.index("-----BEGIN CERTIFICATE")
    secret = {"ca.crt": authority.pem.read_text(), "tls.key": pem[:split],
              "tls.crt": pem[split:], "tls-combined.pem": pem}
    pod = nodes["spec"]["template"]["spec"]
    mount = next(each["mountPath"] for each in pod["containers"][0]["volumeMounts"]
                 if each["name"] == pod["volumes"][0]["name"])
    (folder / mount[1:]).mkdir(parents=True, exist_ok=True)
    for item in pod["volumes"][0]["secret"]["items"]:
        (folder / mount[1:] / item["path"]).write_text(secret[item["key"]])
    for variables in pods.values():
        variables |= {name: f"{folder}{value}" for name, value in variables.items()
                      if value.startswith("/etc/")}
    return authority


def chart_with_everything(folder):
    nodes = stateful_set(folder, EVERYTHING | {"replicas": 4})
    pods = pods_of(nodes, labels=lambda index: {ZONE: f"zone-{index % 2}"},
                   secrets=SECRETS)
    authority = mount_certificates(folder, nodes, pods)
    # The one address leads to the first pod.
    for variables in pods.values():
        listeners = variables["KAFKA_ADVERTISED_LISTENERS"]
        variables["KAFKA_ADVERTISED_LISTENERS"] = listeners.replace("kafka.example.com",
                                                                    next(iter(pods)))

    def login(user, password):
        (folder / user).write_text(password)
        return ["--tls-ca", authority.pem, "--sasl-user", user, "--sasl-password-file",
                folder / user]

    with Containers(folder, pods, login("admin", "first")) as cluster:
        for node in cluster:
            node.is_ready = lambda node=node: probe_passes(node, nodes, authority=authority)
        cluster.start()
        expect(probe_passes(cluster[0], nodes, "livenessProbe", authority), "not alive")
        racks = {broker["id"]: broker["rack"] for broker in cluster.query("cluster")["brokers"]}
        expect(racks == {index: f"zone-{index % 2}" for index in range(4)}, racks)
        cluster.create_topic("orders", 4)
        front = types.SimpleNamespace(bootstrap=cluster.address(f"{next(iter(pods))}:9094"))
        for partition in range(4):
            cluster.run("produce", "orders", "--partition", partition, text="one\n", via=front)
        read = cluster.run("consume", "orders", "--from", "beginning", "--exit", via=front).stdout
        expect(read == "one\n" * 4, f"read {read!r}")
        expect(names_orders(cluster[0], authority, SECRETS["kafka-metrics"]["token"])
               and not names_orders(cluster[0], authority, "another"), "the token of Prometheus")
        app = login("app", "second")
        refused = cluster.run("topic", "delete", "orders", flags=app, status=1).stderr
        expect("AUTHORIZATION_FAILED" in refused, refused)
        cluster.run("schema", "add", "orders-value", "-", "--registry",
                    f"https://{cluster.registry_of(cluster[1])}", "--registry-ca", authority.pem,
                    "--registry-user", "admin", "--registry-password-file", folder / "admin",
                    text='"long"')


def chart_with_zones(folder):
    nodes = stateful_set(folder, {"balancing": {"enabled": True}, "racks": {
        "enabled": True, "minInSync": 2, "leaders": ["zone-2", "zone-0"]}})
    pods = pods_of(nodes, labels=lambda index: {ZONE: f"zone-{index}"})
    with Containers(folder, pods) as cluster:
        cluster.start()
        cluster.create_topic("orders", 2)
        cluster.wait("the rule is in force", lambda: ("moldau.min.insync.racks", "2") in [
            (each["key"], each["value"])
            for each in cluster.query("config", "describe", "topic", "orders", "--all")])
        cluster.wait("the replicas are in the order of the zones", lambda: all(
            each["replicas"] == [2, 0, 1] for each in cluster.partitions("orders")))
        cluster.wait("balancing is on",
                     lambda: cluster.query("cluster")["balancing"] not in ("off", None))


def chart_with_client_certificates(folder):
    nodes = stateful_set(folder, {"replicas": 1, "tls": {
        "secretName": "tls", "clientAuth": "required", "combinedEntry": "tls-combined.pem"}})
    pods = pods_of(nodes)
    authority = mount_certificates(folder, nodes, pods)
    trust = ["--tls-ca", authority.pem]
    with Containers(folder, pods, [*trust, "--tls-cert", authority.issue("client")]) as cluster:
        cluster.start()
        cluster.write_one()
        cluster.run("topic", "list", "--timeout", 3, flags=trust, status=1)


if __name__ == "__main__":
    sys.exit(run_checks([chart_schema, chart_refuses_values, chart_refuses_to_stop_voters,
                         chart_rollout, chart_with_everything, chart_with_client_certificates,
                         chart_with_zones, chart_alerts, chart_gives_prometheus_its_token]))
