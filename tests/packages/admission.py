"""A real API server takes the chart, its upgrades and kubernetes.yaml, and admits their pods at the
Pod Security level "restricted".

usage: PYTHONPATH=. PYTHON tests/packages/admission.py LOG_FOLDER [CHECK...]
after `need schemas helm etcd kubernetes`
"""

import functools
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

import yaml

from tests.lib.harness import expect
from tests.packages.chart import CHART, EVERYTHING
from tests.packages.containers import ROOT
from tests.packages.control_plane import ControlPlane, wait
from tests.packages.deployments import KUBERNETES, run_checks

# The last release without a service account, a seccomp profile and a choice of the user.
# Release 0.10.0. A cluster keeps what that chart has installed, through every later one.
OLD_CHART_COMMIT = "2a15de8c"
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"


class Namespace:
    def __init__(self, plane, name, level="restricted"):
        self.plane, self.name, self.path = plane, name, f"/api/v1/namespaces/{name}"
        plane.call("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
        self.enforce(level)

    def enforce(self, level):
        self.plane.call("PATCH", self.path,
                        {"metadata": {"labels": {"pod-security.kubernetes.io/enforce": level}}})

    def helm(self, *options, chart=CHART, status=0, **values):
        """Installs or upgrades, and returns what Helm prints."""
        done = subprocess.run(
            [os.environ["MOLDAU_HELM"], "upgrade", "--install", "kafka", chart, "--namespace",
             self.name, "--values", "-", *options], input=json.dumps(values), text=True,
            env=self.plane.environment, capture_output=True, check=False)
        expect(done.returncode == status, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def items(self, kind):
        return self.plane.call("GET", f"{self.path}/{kind}")["items"]

    def admitted_pod(self):
        """Waits until all pods are of the newest template. No pod gets ready, so none is rolled."""
        def look():
            sets = self.plane.call("GET", f"/apis/apps/v1/namespaces/{self.name}/statefulsets")
            nodes, current = sets["items"][0], []
            if nodes["status"].get("observedGeneration") != nodes["metadata"]["generation"]:
                return None
            for pod in self.items("pods"):
                revision = pod["metadata"]["labels"]["controller-revision-hash"]
                if revision == nodes["status"]["updateRevision"]:
                    current.append(pod["spec"])
                else:
                    self.plane.call("DELETE", f"{self.path}/pods/{pod['metadata']['name']}")
            return len(current) == nodes["spec"]["replicas"] and current[0]

        return wait(f"the pods of {self.name}", look)

    def expect_pods(self, account, user, seccomp="RuntimeDefault"):
        pod = self.admitted_pod()
        context = pod["securityContext"]
        found = (pod["serviceAccountName"], context.get("runAsUser"), context.get("fsGroup"),
                 context.get("seccompProfile", {}).get("type"))
        expect(found == (account, user, user, seccomp), found)


def old_chart(folder):
    folder.mkdir(parents=True, exist_ok=True)
    subprocess.run(["git", "-C", ROOT, "archive", "--output", folder / "old.tgz",
                    f"{OLD_CHART_COMMIT}:packaging/helm"], check=True)
    return folder / "old.tgz"


def admits_the_chart(plane, _):
    space = Namespace(plane, "chart")
    space.helm()
    space.expect_pods("kafka", 10001)
    space.helm(userId="platform", serviceAccount={"name": "other"})
    space.expect_pods("other", None)
    space = Namespace(plane, "everything")
    space.helm(**EVERYTHING | {"racks": {"enabled": True, "podsHaveLabel": True}})
    space.expect_pods("kafka", EVERYTHING["userId"])


def admits_the_file(plane, _):
    space = Namespace(plane, "file")
    for each in yaml.safe_load_all(KUBERNETES.read_text()):
        group = "api/v1" if each["apiVersion"] == "v1" else f"apis/{each['apiVersion']}"
        plane.call("POST", f"/{group}/namespaces/file/{each['kind'].lower()}s"
                   "?fieldValidation=Strict", each)
    space.expect_pods("moldau", 10001)


def takes_changes_of_values(plane, _):
    space = Namespace(plane, "changes")
    space.helm(replicas=1)
    notes = space.helm(replicas=3)
    expect("ONE STEP IS LEFT" in notes and "cluster replicate --execute" in notes, notes)
    expect("stops pods that vote" in space.helm(replicas=2, status=1), "voters are stopped")
    page = (ROOT / "docs/operating/containers.md").read_text()
    store = yaml.safe_load(re.search(r"^```yaml\n(.*?)^```", page, re.M | re.S)[1])
    notes = space.helm(**store, replicas=5, voters=5, oneAddress={"host": "kafka.example.com"},
                       registry={"enabled": True}, racks={"enabled": True, "podsHaveLabel": True},
                       resources={"limits": {"memory": "2Gi"}}, podAnnotations={"a": "b"})
    expect("ONE STEP IS LEFT" not in notes, notes)
    container = space.admitted_pod()["containers"][0]
    expect(container["envFrom"] == store["extraEnvFrom"], container)
    expect(store["extraVolumeMounts"][0] in container["volumeMounts"], container)
    space.helm("--reuse-values", oneAddress={"type": "ClusterIP"})
    space.helm("--reset-values")
    expect("envFrom" not in space.admitted_pod()["containers"][0], "the Secret stays")
    expect("Forbidden" in space.helm(storage={"size": "20Gi"}, status=1), "the size has changed")


def upgrades_the_old_chart(plane, folder):
    for option in "--reuse-values", "--reset-values":
        space = Namespace(plane, option[2:], "baseline")
        space.helm(chart=old_chart(folder), tls={"secretName": "tls"})
        old = space.admitted_pod()
        space.enforce("restricted")
        space.helm(option, tls={"secretName": "tls"})
        space.expect_pods("default", 10001)
        new = space.admitted_pod()
        expect(new["volumes"] == old["volumes"], "other volumes")
        expect(new["containers"][0]["env"] == old["containers"][0]["env"], "other variables")
        space.helm("--reuse-values", serviceAccount={"annotations": {"role": "store"}})
        space.expect_pods("kafka", 10001)
        account = plane.call("GET", f"{space.path}/serviceaccounts/kafka")
        expect(account["metadata"]["annotations"]["role"] == "store", account)


def leaves_the_user_to_openshift(plane, folder):
    """Only the name of OpenShift's API is here. It stays, so this check is the last."""
    plane.call("POST", DEFINITIONS, {
        "metadata": {"name": "constraints.security.openshift.io"},
        "spec": {"group": "security.openshift.io", "scope": "Cluster",
                 "names": {"plural": "constraints", "kind": "Constraint"},
                 "versions": [{"name": "v1", "served": True, "storage": True,
                               "schema": {"openAPIV3Schema": {"type": "object"}}}]}})
    wait("OpenShift's API", lambda: plane.call("GET", "/apis/security.openshift.io/v1"))
    refused = Namespace(plane, "refused")
    refused.helm(chart=old_chart(folder))
    wait("the old pods are refused", lambda: any(
        "violates PodSecurity" in event["message"] for event in refused.items("events")))
    refused.helm("--reuse-values")
    refused.expect_pods("default", None)
    exempt = Namespace(plane, "exempt", "baseline")
    exempt.helm(chart=old_chart(folder))
    wait("the old pods are counted", lambda: plane.call(
        "GET", "/apis/apps/v1/namespaces/exempt/statefulsets/kafka")["status"]["replicas"])
    exempt.helm("--reuse-values")
    exempt.expect_pods("default", 10001, seccomp=None)
    new = Namespace(plane, "openshift")
    for replicas in 3, 4:
        new.helm(replicas=replicas)
        new.expect_pods("kafka", None)


def main():
    folder = pathlib.Path(sys.argv[1]).resolve() / "control-plane"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    with ControlPlane(folder) as plane:
        plane.start()
        return run_checks([functools.wraps(check)(functools.partial(check, plane)) for check in (
            admits_the_chart, admits_the_file, takes_changes_of_values, upgrades_the_old_chart,
            leaves_the_user_to_openshift)])


if __name__ == "__main__":
    sys.exit(main())
