"""Kubernetes without machines: etcd, kube-apiserver and the controller of StatefulSets, on
loopback. Pods are admitted or refused as in any cluster, and never run.
"""

import contextlib
import json
import os
import pathlib
import ssl
import subprocess
import time
import urllib.error
import urllib.request

from tests.lib.authority import Authority
from tests.lib.harness import POLL_SECONDS, WAIT_SECONDS_MAX, Failure, expect
from tests.packages.containers import ports


def wait(what, probe):
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while True:
        try:
            if last := probe():
                return last
        except (OSError, Failure) as error:
            last = error
        expect(time.monotonic() < deadline, f"not in time: {what}; last: {last}")
        time.sleep(POLL_SECONDS)


class ControlPlane(contextlib.ExitStack):
    def __init__(self, folder):
        super().__init__()
        self.folder, self.config = folder, folder / "kubeconfig"
        self.port, self.etcd_port, self.peer_port = ports.free_ports(3)
        self.url = f"https://127.0.0.1:{self.port}"
        self.authority = Authority(folder)
        admin = str(self.authority.issue("admin", "/O=system:masters/CN=admin"))
        self.tls = ssl.create_default_context(cafile=self.authority.pem)
        self.tls.load_cert_chain(admin)
        self.config.touch(0o600)
        self.config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "clusters": [{"name": "test", "cluster": {
                "server": self.url, "certificate-authority": str(self.authority.pem)}}],
            "users": [{"name": "test",
                       "user": {"client-certificate": admin, "client-key": admin}}]}))
        # No variable of the caller may lead a program to a real cluster.
        self.environment = {"HOME": str(folder), "KUBECONFIG": str(self.config)}

    def launch(self, program, **flags):
        words = [f"--{name.replace('_', '-')}={value}" for name, value in flags.items()]
        with (self.folder / f"{program.name}.log").open("w") as log:
            process = self.enter_context(subprocess.Popen([program, *words], stdout=log, stderr=log,
                                                          env=self.environment))
        self.callback(process.kill)

    def start(self):
        etcd, peer = (f"http://127.0.0.1:{port}" for port in (self.etcd_port, self.peer_port))
        self.launch(pathlib.Path(os.environ["MOLDAU_ETCD"]), data_dir=self.folder / "etcd",
                    listen_client_urls=etcd, advertise_client_urls=etcd, listen_peer_urls=peer,
                    initial_advertise_peer_urls=peer, initial_cluster=f"default={peer}")
        server = pathlib.Path(os.environ["MOLDAU_KUBE_APISERVER"])
        own = self.authority.issue("server", rsa=True)
        self.launch(server, etcd_servers=etcd, bind_address="127.0.0.1", secure_port=self.port,
                    advertise_address="127.0.0.1", endpoint_reconciler_type="none",
                    tls_cert_file=own, tls_private_key_file=own, client_ca_file=self.authority.pem,
                    authorization_mode="RBAC", service_cluster_ip_range="192.0.2.0/24",
                    service_account_issuer=self.url, service_account_key_file=own,
                    service_account_signing_key_file=own)
        wait("the API server", lambda: self.call("GET", "/api/v1/namespaces/default"))
        self.launch(server.with_name("kube-controller-manager"), kubeconfig=self.config,
                    controllers="statefulset,serviceaccount", leader_elect="false", secure_port=0)

    def call(self, method, path, body=None):
        kind = "merge-patch+json" if method == "PATCH" else "json"
        request = urllib.request.Request(self.url + path, body and json.dumps(body).encode(),
                                         {"Content-Type": f"application/{kind}"}, method=method)
        try:
            with urllib.request.urlopen(request, timeout=60, context=self.tls) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            raise Failure(f"{method} {path}: {error.read().decode()}") from error
