"""POST /v1/topics/{topic}/records and /v1/logs on one node."""

import base64
import gzip
import json
import socket
import subprocess
import time

from tests.intake.senders import (
    NDJSON, entries, expect_refusal, opentelemetry_python, post, records,
)
from tests.lib.harness import WAIT_SECONDS_MAX, Cluster, expect, guards

RECORDS = "/v1/topics/t/records"
EXPORTER = """
import logging, sys
from opentelemetry.logs import SeverityNumber
from opentelemetry.exporter.otlp.proto.http import Compression
from opentelemetry.exporter.otlp.proto.http.log_exporter import OTLPLogExporter
from opentelemetry.sdk.logs import LoggerProvider
from opentelemetry.sdk.logs.export import BatchLogRecordProcessor
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider

provider = LoggerProvider(Resource({"service.name": "shop", "host.name": "web-1", "zone": 3}))
provider.add_log_record_processor(BatchLogRecordProcessor(
    OTLPLogExporter(endpoint=sys.argv[1], compression=Compression.Gzip, timeout=100)))
logger = provider.get_logger("cart", "1.2")
with TracerProvider().get_tracer("t").start_as_current_span("s") as span:
    print(f"{span.get_span_context().trace_id:032x}")
    logger.emit(timestamp=1_700_000_000_123_456_789, severity_number=SeverityNumber.WARN,
                body="grüß", event_name="paid", attributes={"n": -5, "f": 0.25, "l": [True]})
logger.emit(severity_number=SeverityNumber.FATAL, body={"a": [1, "b"], "raw": b"\\xff"})
provider.shutdown()
"""


def curl(node, *arguments):
    return subprocess.run(["curl", "-sS", "--noproxy", "*", *map(str, arguments),
                           f"http://localhost:{node.http}{RECORDS}?partition=1"], check=True,
                          capture_output=True, text=True, timeout=WAIT_SECONDS_MAX).stdout


@guards("access")
def test_an_image_of_another_site_gets_no_key(folder):
    with Cluster(folder, 1) as cluster:
        status = subprocess.run(
            ["curl", "-sS", "--noproxy", "*", "-o", folder / "body", "-w", "%{http_code}",
             "-H", "Sec-Fetch-Site: cross-site",
             f"http://localhost:{cluster[1].http}/v1/topics/t/keys/a"],
            check=True, capture_output=True, text=True, timeout=WAIT_SECONDS_MAX).stdout
        expect(status == "403", status)


@guards("crash")
def test_records_are_durable_when_their_offsets_come(folder):
    with Cluster(folder, 1) as cluster:
        node = cluster[1]
        cluster.create_topic("t", 3)
        lines = [f'{{"n": {n},  "text": "ü{"x" * 200}"}}' for n in range(6000)]
        (folder / "lines").write_text("\ufeff" + "\r\n".join(lines) + "\r\n\r\n")
        (folder / "lines.gz").write_bytes(gzip.compress((folder / "lines").read_bytes()))
        kind = ["-H", f"Content-Type: {NDJSON}"]
        for turn, more in enumerate((["--data-binary", f"@{folder}/lines"],
                                     ["--data-binary", f"@{folder}/lines.gz",
                                      "-H", "Content-Encoding: gzip",
                                      "-H", "Transfer-Encoding: chunked"])):
            offsets = list(range(turn * 6000, turn * 6000 + 6000))
            expect(json.loads(curl(node, *kind, *more)) ==
                   {"topic": "t", "partition": 1, "offsets": offsets}, "other offsets")
        expect("--data-binary" in curl(node, "-d", "a"), "curl's default type is taken")
        expect(node.metric('moldau_intake_records_total{source="http"}') == 12000, "not counted")
        node.kill()
        cluster.start()
        expect([each["value"] for each in records(cluster, "t")] == lines * 2, "other values")


def test_options_and_refusals(folder):
    settings = {"moldau.http.body.bytes": 100_000, "auto.create.topics.enable": "false"}
    with Cluster(folder, 1, settings) as cluster:
        node = cluster[1]
        cluster.create_topic("t", 5, "--config", "max.message.bytes=2000")
        for target, body, more, status, words in (
                (RECORDS, b'1\n\n{"a":\n2\n', {}, 400, "Line 3 is not JSON"),
                (RECORDS, b"1\n" + b"2" * 2000, {}, 413, "Line 2 has 2000 bytes"),
                (RECORDS + "?odd=refuse", b"1\nx", {}, 400, "The option odd=keep stores"),
                (RECORDS + "?odd=drop", b"1", {}, 400, "keep or refuse"),
                (RECORDS + "?odd=keep", b"x\n" * 40_000, {}, 413, "the odd lines have more"),
                (RECORDS, b"1\n" * 2_000_000, {}, 413, "moldau.http.body.bytes"),
                (RECORDS, gzip.compress(b"1\n" * 2_000_000), {"Content-Encoding": "gzip"}, 413,
                 "moldau.http.body.bytes"),
                (RECORDS, "1\n".encode("utf-16"), {}, 400, "UTF-16"),
                (RECORDS, b"", {}, 400, "no record"),
                (RECORDS + "?partition=5", b"1", {}, 400, "0 to 4"),
                (RECORDS + "?keys=a", b"1", {}, 400, "keys is unknown"),
                (RECORDS + "?key=" + "k" * 1500, b"1\n" * 1000, {}, 413, "key and headers"),
                (RECORDS, b"1", {"Origin": "http://other.example"}, 403, "other sites"),
                (RECORDS, b"1", {"Host": "other.example"}, 403, "localhost"),
                ("/v1/topics/none/records", b"1", {}, 404, "moldau topic create none"),
                ("/v1/topics/a%20b/records", b"1", {}, 400, "INVALID_TOPIC")):
            expect_refusal(post(node, target, body, headers=more), status, words)
        log = b'{"resourceLogs":[{"scopeLogs":[{"logRecords":[{}]}]}]}'
        expect_refusal(post(node, "/v1/logs", log, "application/json"), 503, "topic create logs")
        expect(records(cluster, "t") == [], "a refused body has written something")

        _, binary = post(node, RECORDS + "?key=a%20b&header=h=1=2&header=g=", b"\xff\n\0",
                         "application/octet-stream")
        cluster.run("produce", "t", "--json-lines", text='{"key": "a b", "value": "by Kafka"}\n')
        first, second = records(cluster, "t")
        expect(
            first["partition"] == second["partition"] == binary["partition"], "another partitioner"
        )
        expect(
            base64.b64decode(first["value_base64"]) == b"\xff\n\0" and first["key"] == "a b", first
        )
        expect(
            [list(each.values()) for each in first["headers"]] == [["h", "1=2"], ["g", ""]], first
        )
        status, many = post(node, RECORDS, b"a line\n" * 5000, "text/plain")
        expect(status == 200 and len(many["offsets"]) == 5000, "batches are over the topic's limit")
        cluster.create_topic("table", 1, "--config", "cleanup.policy=compact")
        expect_refusal(post(node, "/v1/topics/table/records", b"1"), 400, "0 of 1 records")
        expect(post(node, "/v1/topics/table/records?key=k", b"1")[0] == 200, "a refusal lasts")


def test_an_odd_line_loses_no_batch(folder):
    with Cluster(folder, 1) as cluster:
        node = cluster[1]
        cluster.create_topic("t", 1, "--config", "max.message.bytes=2000")
        long = json.dumps({"message": "žluťoučký " * 900}, ensure_ascii=False)
        lines = [b'{"n":1}', b'{"msg":"cut', b'{"msg":"caf\xe9"}', long.encode(), b'{"n":2}']
        status, response = post(node, RECORDS + "?odd=keep&key=k&header=a=b", b"\n".join(lines))
        expect(status == 200 and response["odd_lines"] == 3, response)
        expect(response["first_odd"].startswith("Line 2 is not JSON"), response)
        values = [json.loads(each["value"]) for each in records(cluster, "t")]
        expect(response["offsets"] == list(range(len(values))), response)
        first, cut, latin, *parts, last = values
        expect((first, cut["message"], last) == ({"n": 1}, '{"msg":"cut', {"n": 2}), values)
        expect(base64.b64decode(latin["attributes"]["raw_base64"]) == lines[2], latin)
        expect("".join(each["message"] for each in parts) == long, parts)
        expect(node.metric("moldau_intake_odd_lines_total") == 3, "not counted")
        found = cluster.run("logs", "t", "--field", "unparsed").stdout
        expect(found.count("\n") == len(values) - 2, found)
        expect("odd_lines" not in post(node, RECORDS + "?odd=keep", b"1")[1], "none is odd")


def test_overload_gives_429_and_a_quota_holds(folder):
    with Cluster(folder, 1, {"moldau.http.queued.bytes": 1_000_000}) as cluster:
        node = cluster[1]
        body = b"x" * 300_000
        expect(post(node, RECORDS, body, "text/plain")[0] == 200, "the topic is not created")

        def is_refused():
            """If the two overlap otherwise, it is the slow request that is refused."""
            with socket.create_connection(("127.0.0.1", node.http)) as slow:
                slow.sendall(f"POST {RECORDS} HTTP/1.1\r\nContent-Type: text/plain\r\n"
                             "Content-Length: 2000000\r\n\r\n".encode() + b"x" * 900_000)
                return any(post(node, RECORDS, body, "text/plain")[0] == 429 for _ in range(3))

        cluster.wait("429", is_refused)
        cluster.wait("200", lambda: post(node, RECORDS, body, "text/plain")[0] == 200)
        cluster.run("quota", "set", "--client", "moldau-intake", "producer_byte_rate=100000")
        cluster.wait("a pause", lambda: post(node, RECORDS, body, "text/plain")[0] == 200 and
                     'moldau_throttled_requests_total{api="Produce"}' in node.get("/metrics")[1] and
                     node.metric('moldau_throttled_requests_total{api="Produce"}') > 0)


def test_opentelemetry(folder):
    python = opentelemetry_python()
    with Cluster(folder, 1, {"moldau.otlp.topic": "otel"}) as cluster:
        node = cluster[1]
        done = subprocess.run([python, "-c", EXPORTER, f"http://127.0.0.1:{node.http}/v1/logs"],
                              capture_output=True, text=True, timeout=WAIT_SECONDS_MAX, check=False,
                              env={"NO_PROXY": "127.0.0.1"})
        expect(done.returncode == 0, done.stderr)
        first, second = entries(cluster, 2, "otel")
        del first["attributes"]["span_id"]
        expect(first == {
            "time": "2023-11-14T22:13:20.123456Z", "host": "web-1", "app": "shop",
            "severity": "warning", "message": "grüß", "attributes": {
                "source": "127.0.0.1", "trace_id": done.stdout.strip(), "event.name": "paid",
                "otel.scope.name": "cart", "otel.scope.version": "1.2", "f": 0.25, "l": [True],
                "n": -5, "zone": 3}}, first)
        expect(
            json.loads(second["message"]) == {"a": [1, "b"], "raw": "/w=="}
            and second["severity"] == "critical"
            and second["time"] > time.strftime("%Y-%m-%dT%H:%M", time.gmtime(time.time() - 600)),
            second,
        )

        logs = [{"body": {"stringValue": text}} for text in ("small", "x" * 1_100_000)]
        status, response = post(node, "/v1/logs", json.dumps(
            {"resourceLogs": [{"scopeLogs": [{"logRecords": logs}]}]}), "application/json")
        expect(status == 200 and response["partialSuccess"]["rejectedLogRecords"] == "1", response)
        expect(entries(cluster, 3, "otel")[2]["message"] == "small", "the small one is lost")
        status, response = post(node, "/v1/logs", b'{"resourceLogs": 1}', "application/json")
        expect(status == 400 and "resourceLogs is no array" in response["message"], response)


def test_a_topic_that_is_deleted_under_a_sender_comes_back(folder):
    with Cluster(folder, 1) as cluster:
        expect(post(cluster[1], RECORDS, "1")[0] == 200, "the first record")
        cluster.run("topic", "delete", "t")
        response = post(cluster[1], RECORDS, "2")
        expect(response[0] == 200, response)
