"""moldau schema, --decode and produce --schema, against our registry and against another."""

import base64
import contextlib
import http.server
import json
import socket
import threading
import types

from tests.lib.harness import Cluster, expect
from tests.registry.registries import (
    call, consume, decoded, expect_equal, expect_in, framed, put, register, registry_cluster,
    url_of,
)

WHO = {"name": "who", "type": "string"}


def bet(*fields):
    return json.dumps({"type": "record", "name": "Bet", "fields": fields}, indent=1)


def test_json_for_a_schema_is_checked_before_the_first_record(folder):
    with registry_cluster(folder) as cluster:
        cluster.run("topic", "create", "prices", "--partitions", 1)
        cluster.run("schema", "add", "prices-value", "-", text='"string"')
        good, bad = folder / "good.json", folder / "bad.json"
        good.write_text('"5 €"\n', encoding="utf-16")
        bad.write_text('"5 €"\n', encoding="cp1252")
        produce = "produce", "prices", "--schema", "prices-value"
        for inputs in (good, bad), ("--file", good, "--file", bad):
            done = cluster.run(*produce, *inputs, status=2)
            expect_in("bad.json is not UTF-8 in line 1", done.stderr)
        cluster.run(*produce, "--file", good)
        read = cluster.run("consume", "prices", "--from-beginning", "--exit", "--decode")
        expect_equal(read.stdout, '"5 €"\n')


def test_the_life_of_a_subject(folder):
    with registry_cluster(folder) as cluster:
        for subject, where in ("a/b", []), ("c d", ["--registry", url_of(cluster[1]) + "/"]):
            def schema(command, *rest, subject=subject, where=where, **options):
                done = cluster.run("schema", command, subject, *rest, *where, **options)
                return done.stdout + done.stderr

            # As Windows PowerShell saves it.
            (folder / "bet.json").write_text(bet(WHO), encoding="utf-16", newline="\r\n")
            expect_in("as version 1, with the id 1", schema("add", folder / "bet.json"))
            expect_in("as version 1, with the id 1", schema("add", "-", text=bet(WHO)))
            expect_equal(json.loads(schema("get")), json.loads(bet(WHO)))
            wider = bet(WHO, {"name": "stake", "type": "long"})
            expect_in("stake", schema("check", "-", text=wider, status=1))
            expect_in("stake", schema("add", "-", text=wider, status=1))
            expect_equal(schema("compatibility"), "BACKWARD (the default of all subjects)\n")
            expect_equal(schema("compatibility", "--set", "forward"), "FORWARD\n")
            expect_equal(schema("check", "-", text=wider), "compatible\n")
            expect_equal(schema("mode", "--set", "readonly"), "READONLY\n")
            schema("add", "-", text=wider, status=1)
            expect_in("READWRITE", schema("mode", "--unset"))
            expect_equal(json.loads(schema("add", "-", "--json", text=wider))["version"], 2)
            expect_equal(schema("list").split()[4:], ["1", "1", "AVRO", "-", "2", "2", "AVRO", "-"])
            expect_in("without --permanent first", schema("delete", "--permanent", status=1))
            expect_in("deleted version 2 ", schema("delete", "--version", 2))
            expect_in("stake", schema("get", "--version", 2, "--deleted"))
            schema("delete")
            schema("get", status=1)
        expect_equal(cluster.query("schema", "list", "--deleted"), ["a/b", "c d"])
        cluster.run("schema", "delete", "a/b", "--permanent")
        cluster.run("schema", "mode", "moved", "--set", "import")
        cluster.run("schema", "add", "moved", "-", "--id", 500, "--version", 7, text='"int"')
        expect_equal(cluster.run("schema", "get", "--id", 500).stdout, '"int"\n')
        cluster.run("schema", "add", "money", "-", text='syntax = "proto3"; message Money {}')
        cluster.run("schema", "add", "user", "-", "--reference", "m.proto=money:1",
                    text='syntax = "proto3"; import "m.proto"; message User { Money has = 1; }')
        expect_in("PROTOBUF  m.proto=money:1", cluster.run("schema", "list", "user").stdout)
        cluster.run("schema", "add", "cr", "-", text='{ // a note\r"type": "object"}')
        for words, text, *wrong in (
                ("--type", '{"type": "string"}', "add", "s", "-"), ("empty", "", "add", "s", "-"),
                ("line 2", '{"type": "object",\n}', "add", "s", "-"),
                ("NAME=SUBJECT:VERSION", '"int"', "add", "s", "-", "--reference", "a=b"),
                ("empty", "", "compatibility", "", "--set", "none"), ("--id", "", "get")):
            expect_in(words, cluster.run("schema", *wrong, text=text, status=2).stderr)


def test_a_name_beyond_kafkas_strings_is_the_callers_mistake(folder):
    with registry_cluster(folder) as cluster:
        name = "a" * 40_000
        console = types.SimpleNamespace(registry=cluster[1].http)
        expect_equal(call(console, "GET", "/v1/topics/" + name)[0], 400)
        body = {"schema": '"int"', "references": [{"name": "n", "subject": name, "version": 1}]}
        _, refusal = call(cluster[1], "POST", "/subjects/s/versions", body)
        expect_in("16384 bytes", refusal["message"])


def test_rows_of_csv_take_the_types_of_a_schema(folder):
    with registry_cluster(folder) as cluster:
        register(cluster[1], "t-value", bet({"name": "id", "type": "long"}, WHO,
                                            {"name": "stake", "type": ["null", "double"]}))
        register(cluster[1], "t-key", '"long"')
        cluster.create_topic("t", 1)
        rows = "who;id;stake\n007;9007199254740993;2.5\nann;2;\nbob;3;2,5\n"
        said = cluster.run("produce", "t", "--csv", "--key-column", "id", "--schema", "t-value",
                           "--key-schema", "t-key", text=rows, status=1).stderr
        expect_in('line 4: the column "stake" has "2,5"', said)
        expect_equal([(each["key"], each["value"]) for each in decoded(cluster, "t")],
                     [(9007199254740993, {"id": 9007199254740993, "who": "007", "stake": 2.5}),
                      (2, {"id": 2, "who": "ann", "stake": None})])


def test_records_are_encoded_and_decoded(folder):
    with registry_cluster(folder) as cluster:
        number = register(cluster[1], "t-value", bet(WHO))
        register(cluster[1], "t-key", '"string"')
        cluster.create_topic("t", 1, "--config", "moldau.lookup=true")
        both = "--schema", "t-value", "--key-schema", "t-key"
        lines = '"a"|{"who":"ann"}\r\n"b"|\n"c"|{"who":"\\u009b"}\n"d"|{"who":7}\n"e"|{"who":""}\n'
        said = cluster.run("produce", "t", *both, "-K", "|", "--null", text=lines, status=1).stderr
        expect("line 4" in said and "who" in said, said)

        raw = consume(cluster, "t", "--count", 1)
        expect_equal(raw.stdout, framed(number, b"\x06ann\n").decode())
        expect_in("--decode", raw.stderr)
        expect_equal(consume(cluster, "t").stderr.count("\n"), 1)
        expect_equal(consume(cluster, "t", "--format", "%o").stderr, "")
        expect_equal(consume(cluster, "t", "--decode", "--keys", "--key", '"a"').stdout,
                     '"a"\t{"who":"ann"}\n')
        saved = consume(cluster, "t", "--decode", "--json").stdout
        expect("\x9b" not in saved, "a terminal would obey the record")
        expect_equal([(each["key"], each["value"]) for each in decoded(cluster, "t")],
                     [("a", {"who": "ann"}), ("b", None), ("c", {"who": "\x9b"})])

        expect_in("--key-schema", cluster.run("produce", "u", "-J", text=saved, status=2).stderr)
        cluster.run("produce", "u", "-J", *both, text=saved)
        expect_equal(*(consume(cluster, topic, "--keys").stdout for topic in "tu"))
        (folder / "one").write_text('{\n"who": "bob"\n}', encoding="utf-8-sig")
        cluster.run("produce", "t", *both, "--file", folder / "one", "--key", '"a"')
        get = "get", "t", '"a"', "--key-schema", "t-key"
        expect_equal(cluster.run(*get, "--decode").stdout, '{"who":"bob"}\n')
        expect_in("--decode", cluster.run(*get).stderr)
        expect_in("nobody", cluster.run("produce", "v", "--schema", "nobody", status=1).stderr)
        expect("v" not in cluster.run("topic", "list").stdout.split(), "a topic was created")

        # Java's longs seem to name no id, the id 1, and one that is unknown.
        longs = [value.to_bytes(8, "big") for value in (5, (1 << 24) + 5, 1_700_000_000_000)]
        put(cluster, "odd", *((key, b"plain") for key in longs), framed(99, b"x"),
            framed(number, b"\x7f"), framed(number, b"\x02z"))
        done = consume(cluster, "odd", "--decode", "--json", status=1)
        records = [json.loads(line) for line in done.stdout.split("\n")[:-1]]
        expect_equal([each["value"] for each in records],
                     [*["plain"] * 3, "\0\0\0\0cx", "\0\0\0\0\x01\x7f", {"who": "z"}])
        unknown, unfit, _ = done.stderr.splitlines()
        expect("offset 3" in unknown and "no schema with the id 99" in unknown, unknown)
        expect("offset 4" in unfit and "do not fit" in unfit, unfit)


@contextlib.contextmanager
def other_registry(responses):
    """Yields its URL, and a list of each call's method, path and login."""
    calls = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            calls.append((self.command, self.path, self.headers["Authorization"]))
            status, body = responses.get(self.path, (404, "<html>"))
            self.send_response(status)
            self.end_headers()
            self.wfile.write(body.encode())

        def do_DELETE(self):
            self.do_GET()

        def log_message(self, *_):
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/base", calls
        finally:
            server.shutdown()


def test_another_registry_and_none(folder):
    responses = {"/base/schemas/ids/1": (200, json.dumps({"schema": '"string"'})),
                 "/base/subjects/s": (503, "")}
    with Cluster(folder, 1) as cluster, other_registry(responses) as (url, calls):
        put(cluster, "t", b"plain", framed(1, b"\x02a"), framed(1, b"\x02b"))
        # A group does not pass a record that it could not decode.
        for nowhere, words in (([], "moldau.registry.listener"),
                               (["--registry", url + "/wrong"], "HTTP status 404")):
            done = consume(cluster, "t", "--decode", "--group", "g", *nowhere, status=1)
            expect(words in done.stderr and "offset 1" in done.stderr, done.stderr)
        calls.clear()
        (folder / "secret").write_text("s3cret\r\n")
        basic = ["--registry-user", "ann", "--registry-password-file", folder / "secret"]
        done = consume(cluster, "t", "--decode", "--group", "g", "--registry", url, *basic)
        expect_equal(done.stdout, '"a"\n"b"\n')
        cluster.run("schema", "delete", "s", "--registry", url, "--registry-token-file",
                    folder / "secret", status=1)
        expect_equal(calls, [
            ("GET", "/base/schemas/ids/1", "Basic " + base64.b64encode(b"ann:s3cret").decode()),
            ("DELETE", "/base/subjects/s", "Bearer s3cret")])
        said = cluster.run("schema", "list", "--registry", url.replace("//", "//ann:s3cret@"),
                           status=2).stderr
        expect("--registry-user" in said and "s3cret" not in said, said)
        with socket.socket() as deaf:
            deaf.bind(("127.0.0.1", 0))
            closed = f"http://127.0.0.1:{deaf.getsockname()[1]}"
            expect_in("cannot reach",
                      cluster.run("schema", "list", "--registry", closed, status=1).stderr)
