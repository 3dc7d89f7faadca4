"""Clusters with a schema registry, and calls of its REST API."""

import base64
import contextlib
import http.client
import json
import subprocess
import sys
import urllib.parse

from tests.lib import ports
from tests.lib.harness import ROOT, WAIT_SECONDS_MAX, Cluster, expect

CONTENT_TYPE = "application/vnd.schemaregistry.v1+json"


def with_registry(cluster):
    """Gives each broker a port, `registry`, of a cluster that has not started."""
    for node in cluster:
        if "broker" in node.roles:
            node.registry = ports.free_ports(1)[0]
            node.settings["moldau.registry.listener"] = f"127.0.0.1:{node.registry}"
    return cluster


def registry_cluster(folder, nodes=1, settings=None):
    return with_registry(Cluster(folder, nodes, settings))


def url_of(*nodes):
    return ",".join(f"http://127.0.0.1:{node.registry}" for node in nodes)


def exchange(node, method, target, body=None, headers=None, tls=None):
    """The response and its body. A body that is neither bytes nor text is sent as JSON."""
    if body is not None and not isinstance(body, (bytes, str)):
        body = json.dumps(body)
    address = {"host": "127.0.0.1", "port": node.registry, "timeout": WAIT_SECONDS_MAX}
    connection = (http.client.HTTPSConnection(**address, context=tls) if tls
                  else http.client.HTTPConnection(**address))
    with contextlib.closing(connection):
        connection.request(method, target, body, {"Content-Type": CONTENT_TYPE} | (headers or {}))
        response = connection.getresponse()
        return response, response.read()


def call(node, method, target, body=None, headers=None, tls=None):
    """The status, and the JSON of the response."""
    response, text = exchange(node, method, target, body, headers, tls)
    return response.status, json.loads(text) if text else None


def ok(node, method, target, body=None, **options):
    """The JSON of a response that must tell of success."""
    status, document = call(node, method, target, body, **options)
    expect(status == 200, f"{method} {target}: {status} {document}")
    return document


def subject_path(subject):
    return "/subjects/" + urllib.parse.quote(subject, safe="")


def register(node, subject, schema, schema_type="AVRO", references=()):
    """The schema's id. `schema` is its text, or what JSON makes it of."""
    text = schema if isinstance(schema, str) else json.dumps(schema)
    body = {"schema": text, "schemaType": schema_type, "references": list(references)}
    return ok(node, "POST", subject_path(subject) + "/versions", body)["id"]


def framed(schema_id, payload):
    return b"\0" + schema_id.to_bytes(4, "big") + payload


def client_python():
    """A Python that has confluent-kafka with its three serializers, and protoc."""
    return subprocess.run([ROOT / "tests/registry/clients/python.sh"], check=True,
                          stdout=subprocess.PIPE, stderr=sys.stderr, text=True).stdout.strip()


def put(cluster, topic, *records):
    """Each record is a value, or a key and a value, as bytes."""
    def line(record):
        parts = zip(("key", "value"), record if isinstance(record, tuple) else (None, record),
                    strict=True)
        return json.dumps({f"{name}_base64": None if part is None
                           else base64.b64encode(part).decode() for name, part in parts}) + "\n"

    cluster.run("produce", topic, "--json-lines", text="".join(map(line, records)))


def consume(cluster, topic, *options, status=0):
    return cluster.run("consume", topic, "--from", "beginning", "--exit", *options, status=status)


def decoded(cluster, topic, *options):
    """The records of `consume --decode --json`."""
    printed = consume(cluster, topic, "--decode", "--json", *options).stdout
    return [json.loads(line) for line in printed.split("\n") if line]


def expect_equal(got, wanted):
    expect(got == wanted, f"got {got!r}, not {wanted!r}")


def expect_in(part, whole):
    expect(part in whole, f"{part!r} is not in {whole!r}")
