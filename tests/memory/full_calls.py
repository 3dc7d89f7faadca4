"""Each route of openapi.json and of the registry's table, with its query or its body filled."""

import base64
import dataclasses
import functools
import gzip
import json
import re

from tests.lib.harness import ROOT, expect
from tests.memory.full_requests import REAL
from tests.memory.scales import MIB, PASSWORD, status_of

# HTTP has one charge for all: 20 MiB for bodies and their records, and two documents at a time.
BYTES_MAX = 56 * MIB
QUERY_BYTES = 15_000
# Just below the limits of values and of bytes.
CONSOLE_BODY_BYTES = (100_000, 1_000_000, 2_600_000)
REGISTRY_BODY_BYTES = (190_000, 2_600_000)
REGISTRY_QUERY = ("subject", "key", "value", "subjectPrefix")
REGISTRY_BODY = {"schema": '"string"'}
SCHEMA_LISTS = (("references",), ("metadata", "notes"), ("ruleSet", "domainRules"))
SAMPLES = {"string": REAL, "integer": 1, "boolean": False, "array": [], "object": {}}


@dataclasses.dataclass
class Call:
    door: str
    method: str
    target: str
    body: str | None = None
    compressed: bytes | None = None  # sent in place of the body

    def __str__(self):
        body = self.body or ""
        return f"{self.method} {self.target[:80]} with {len(body)} bytes {body[:80]}"

    def send(self, scales, user):
        login = base64.b64encode(f"{user}:{PASSWORD}".encode()).decode()
        headers = {"Content-Type": "application/json", "Authorization": f"Basic {login}"}
        if self.compressed:
            headers["Content-Encoding"] = "gzip"
        return status_of(scales.cluster.folder, scales.doors[self.door], self.method, self.target,
                         self.compressed or self.body, headers)


@functools.cache
def fillers(size):
    def repeated(item):
        return "[" + ",".join([item] * (size // (len(item) + 1))) + "]"

    named = json.dumps({"name": REAL, "key": REAL, "subject": REAL, "version": 1})
    return (repeated("[" * 20 + "0" + "]" * 20), repeated('"read"'), repeated(named),
            "{" + ",".join(f'"{number:05x}":""' for number in range(size // 11)) + "}")


def bodies(valid, places, sizes):
    for first, *others in places:
        inner = functools.reduce(lambda value, name: {name: value}, reversed(others), "@")
        around = json.dumps(valid | {first: inner})
        for size in sizes:
            yield from (around.replace('"@"', filler) for filler in fillers(size))


def queries(names):
    for name in names:
        count = QUERY_BYTES // (len(name) + 10)
        yield "?" + "&".join(f"{name}=n{number}%3D1" for number in range(count))[:QUERY_BYTES]
        yield "?" + "&".join([f"{name}={'/v1/topics' if name == 'view' else REAL}"] * count)


def console_calls():
    document = json.loads((ROOT / "src/apps/web/openapi.json").read_text())

    def resolved(part):
        steps = part.get("$ref", "").split("/")[1:]
        return functools.reduce(dict.get, steps, document) if steps else part

    for template, methods in document["paths"].items():
        path = re.sub(r"{\w+}", REAL, template)
        for method, route in methods.items():
            call = functools.partial(Call, "http", method.upper())
            names = [each["name"] for each in map(resolved, route.get("parameters", ()))
                     if each["in"] == "query" and each["name"] != "confirm"]
            body = route.get("requestBody")
            yield from (call(path + query, body and "{}") for query in ("", *queries(names)))
            if not body:
                continue
            schema = resolved(body["content"]["application/json"]["schema"])
            types = {name: str(each.get("type"))
                     for name, each in schema.get("properties", {}).items()}
            valid = {name: SAMPLES.get(types[name], REAL) for name in schema.get("required", ())}
            places = [(name,) for name, kind in types.items() if kind in ("array", "object")]
            # With large batches in all partitions, a crowd of histograms would read 100 GB.
            target = path + "?partition=0" * ("partition" in names)
            for each in bodies(valid, places or [("resourceLogs",)], CONSOLE_BODY_BYTES):
                yield call(target, each)


def registry_calls():
    table = (ROOT / "src/features/schemas/registry/call.cc").read_text()
    routes = re.findall(r'{"([A-Z]+)", "([^"]*)", Route::', table)
    expect(routes, "the registry's table of routes has moved")
    yield Call("registry", "POST", f"/subjects/{REAL}/versions", json.dumps(REGISTRY_BODY))
    for method, template in sorted(routes, key=lambda route: route[0] == "DELETE"):
        path = "/" + re.sub("[VIG]", "1", template).replace("S", REAL)
        if method in ("POST", "PUT"):
            places = SCHEMA_LISTS if "subjects" in path else [("defaultMetadata", "notes")]
            for body in bodies(REGISTRY_BODY, places, REGISTRY_BODY_BYTES):
                yield Call("registry", method, path, body)
        else:
            yield from (Call("registry", method, path + query) for query in queries(REGISTRY_QUERY))


def calls():
    yield from registry_calls()
    yield from console_calls()


def compressed_calls():
    """Each filled body; and for each route one that unpacks to more than the node has."""
    endless, routes = gzip.compress(b" " * (300 * MIB)), set()
    for call in calls():
        if len(call.body or "") < QUERY_BYTES:
            continue
        yield dataclasses.replace(call, compressed=gzip.compress(call.body.encode(), 1))
        if (call.method, call.target) not in routes:
            routes.add((call.method, call.target))
            yield dataclasses.replace(call, body="300 MiB of spaces", compressed=endless)
