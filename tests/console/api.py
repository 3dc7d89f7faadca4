"""The console's API for tests. Requests and responses are held against the node's openapi.json."""

import base64
import contextlib
import http.client
import json
import re
import ssl
import urllib.parse

import jsonschema

from tests.lib.harness import WAIT_SECONDS_MAX, expect

# (method, path) of openapi.json that have had a response with status 200.
seen = set()


def segment(name):
    return urllib.parse.quote(name, safe="")


class Api:
    def __init__(self, port, authority=None, login=None):
        self.port, self.headers = port, {}
        self.tls = authority and ssl.create_default_context(cafile=authority)
        self.origin = f"{'https' if authority else 'http'}://127.0.0.1:{port}"
        if login:
            self.headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
        self.description = json.loads(self.raw("GET", "/v1/openapi.json")[2])

    def connect(self):
        if self.tls:
            return http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls,
                                               timeout=WAIT_SECONDS_MAX)
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=WAIT_SECONDS_MAX)

    def raw(self, method, target, body=None, **headers):
        """Status, headers and body. In the names of headers, _ stands for -."""
        named = {name.replace("_", "-"): value for name, value in headers.items()}
        with contextlib.closing(self.connect()) as connection:
            connection.request(method, target, body, self.headers | named)
            response = connection.getresponse()
            return response.status, response.headers, response.read()

    def check(self, method, target, status, document, body=None):
        path, _, query = target.partition("?")
        pattern = next(pattern for pattern in self.description["paths"]
                       if re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", pattern), path))
        operation = self.description["paths"][pattern][method.lower()]
        components = self.description["components"]

        def validate(value, part):
            schema = part["content"]["application/json"]["schema"]
            jsonschema.Draft202012Validator(schema | {"components": components}).validate(value)

        if status != 200:
            validate(document, components["responses"]["Refusal"])
            return
        validate(document, operation["responses"]["200"])
        if body is not None:
            validate(body, operation["requestBody"])
        names = {one.get("name") or one["$ref"].rpartition("/")[2]
                 for one in operation.get("parameters", [])}
        unknown = set(urllib.parse.parse_qs(query, keep_blank_values=True)) - names
        expect(not unknown, f"openapi.json lacks the parameters {unknown} of {pattern}")
        seen.add((method, pattern))

    def call(self, method, path, body=None, status=200, **query):
        """The document. status=None takes any."""
        target = path + (f"?{urllib.parse.urlencode(query)}" if query else "")
        got, _, text = self.raw(method, target, None if body is None else json.dumps(body),
                                Content_Type="application/json")
        expect(status in (None, got), f"{method} {target}: {got}, not {status}: {text[:500]}")
        document = json.loads(text.decode())
        self.check(method, target, got, document, body)
        return document

    def get(self, path, **query):
        return self.call("GET", path, **query)

    def names(self, path, **query):
        return [item["name"] for item in self.get(path, **query)["items"]]

    def all_records(self, topic, **query):
        records, cursor = [], {}
        while True:
            page = self.get(f"/v1/topics/{topic}/records", **query, **cursor)
            expect(not page["not_seen"], page["not_seen"])
            records += page["items"]
            if page["next"] is None:
                return records
            cursor = {"cursor": page["next"]}

    @contextlib.contextmanager
    def events(self, *views):
        """An iterator of (view, status, document), which ends with the stream."""
        def read(response):
            for line in response:
                if line.startswith(b"data: "):
                    event = json.loads(line[6:].decode())
                    self.check("GET", views[event["view"]], event["status"], event["body"])
                    yield event["view"], event["status"], event["body"]

        with contextlib.closing(self.connect()) as connection:
            query = urllib.parse.urlencode([("view", view) for view in views])
            connection.request("GET", f"/v1/events?{query}", headers=self.headers)
            with connection.getresponse() as response:
                expect(response.headers["Content-Type"] == "text/event-stream", response.status)
                seen.add(("GET", "/v1/events"))
                yield read(response)
