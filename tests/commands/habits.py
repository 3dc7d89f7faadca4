"""Checks of input as people save and type it, and of spellings from Kafka's tools."""

import contextlib
import json
import os
import signal

from tests.commands.client import COMMAND_SECONDS_MAX, Client, expect
from tests.lib.node import Node

ALL = ("--from-beginning", "--exit")
NOON = 1_769_860_800_000  # 2026-01-31T12:00:00Z
BOM = b"\xef\xbb\xbf"


def sent(client, topic, content, *options, status=0):
    """The keys and values that a file becomes, and the warnings."""
    file = client.folder / "input"
    file.write_bytes(content)
    client.run("topic", "create", topic, "-p", "1")
    done = client.run("produce", topic, str(file), "--quiet", *options, status=status)
    records = client.lines("consume", topic, *ALL)
    return [(record["key"], record["value"]) for record in records], done.stderr


def lines_as_editors_save_them(client):
    text = "k:v\r\nü\U0001f600:\r\n"
    wanted = [("k", "v"), ("ü\U0001f600", None)]
    for name, content in (("crlf", text.encode()), ("bom", BOM + text.encode()),
                          ("utf16le", b"\xff\xfe" + text.encode("utf-16-le")),
                          ("utf16be", b"\xfe\xff" + text.encode("utf-16-be"))):
        got = sent(client, f"saved-{name}", content, "-K", ":", "--null")
        expect(got == (wanted, b""), f"{name}: {got}")
    got, _ = sent(client, "saved-cr", BOM + b"a\r\n", "--keep-cr")
    expect(got == [(None, "a\r")], f"{got}")
    got, _ = sent(client, "saved-raw", BOM + b"a\r\n", "--raw")
    expect(got == [(None, "\ufeffa\r")], f"{got}")
    expect(sent(client, "saved-empty", BOM)[0] == [], "a mark alone is a record")
    wide = client.run("produce", "saved-raw", text="a\n".encode("utf-32"), status=2)
    expect(b"UTF-32" in wide.stderr, f"{wide}")

    done = client.run("sql", text=b"-- a\rSELECT 1", status=2)
    expect(b"CR alone" in done.stderr, f"{done}")
    records, said = sent(client, "one-line", b"MSH|a\rPID|b\r")
    expect(records == [(None, "MSH|a\rPID|b\r")] and b"CR alone" in said, f"{records} {said}")
    got = sent(client, "binary", b"\x08\1\ra\n")
    expect(got == ([(None, "\x08\1\ra")], b""), f"{got}")

    # More than one piece of input, of characters that grow in UTF-8.
    lines = [f"{i}" + "€" * 999 for i in range(1200)]
    got, _ = sent(client, "saved-long", "\n".join(lines).encode("utf-16"))
    expect([value for _, value in got] == lines, f"{len(got)} records")


def key_separators(client):
    got, warnings = sent(client, "tabbed", b"k\tv\nnone\nnone\n", "-K", r"\t")
    expect(got == [("k", "v"), (None, "none"), (None, "none")], f"{got}")
    expect(warnings.count(b"\n") == 1 and b"line 2 has no key separator" in warnings, f"{warnings}")
    expect(sent(client, "backslash", b"k\\v\n", "-K", "\\")[0] == [("k", "v")], "a backslash")
    table = b'"Ann","5,1"\n"Smith, Ann",5\n"a,b",6\n'
    got, said = sent(client, "quoted", table, "-K", ",", status=1)
    expect(got == [('"Ann"', '"5,1"')] and b"line 1: the input looks like CSV" in said
           and b"line 2: -K would split the line inside quotes" in said, f"{got} {said}")
    got, _ = sent(client, "quoted-raw", table, "-K", ",", "--raw")
    expect(got[1] == ('"Smith', ' Ann",5'), f"{got}")
    got, said = sent(client, "objects", b'{tag}:1\n{"id":7}:{"n":1}\n', "-K", ":", status=1)
    expect(got == [("{tag}", "1")] and b"line 2: -K would split the line inside a JSON" in said,
           f"{got} {said}")
    got = sent(client, "object-keys", b'{"id":"{"}={"n":1}\n', "-K", "=")
    expect(got == ([('{"id":"{"}', '{"n":1}')], b""), f"{got}")
    got = sent(client, "inches", b'5" disk:{"a":1}\n', "-K", ":")
    expect(got == ([('5" disk', '{"a":1}')], b""), f"{got}")
    got = sent(client, "commas", b'a,1\nb,2\nc,{"d":3,"e":4}\n', "-K", ",")
    expect(got == ([("a", "1"), ("b", "2"), ("c", '{"d":3,"e":4}')], b""), f"{got}")


def json_lines_as_people_write_them(client):
    content = BOM + b'{"value":"a"}\r\n\r\n{"key":1,"value":{"id": 1.10}}\n \n'
    got, _ = sent(client, "loose", content, "-J")
    expect(got == [(None, "a"), ("1", '{"id": 1.10}')], f"{got}")
    got = sent(client, "deleted", b'{"key":"a","value":null}\n', "-J")
    expect(got == ([("a", None)], b""), f"{got}")
    content = b'{"value":"a"}\n{"key":"b"}\n{"value":"c"}\n'
    got, said = sent(client, "valueless", content, "-J", status=1)
    expect(got == [(None, "a")] and b'line 2: the line has no "value"' in said, f"{got} {said}")


def csv_as_spreadsheets_save_it(client):
    text = 'id;name;sum\r\n007;"Zoë; ""Z""\r\nMüller";12,5\r\n\r\n8;Ann;\r\n'
    wanted = [("007", r'{"id":"007","name":"Zoë; \"Z\"\r\nMüller","sum":"12,5"}'),
              ("8", '{"id":"8","name":"Ann","sum":null}')]
    keyed = "--csv", "--key-column", "id"
    for name, content in (("utf8", text.encode()), ("bom", BOM + b"sep=;\n" + text.encode()),
                          ("cr", text.replace("\r\n", "\r").replace("\rM", "\r\nM").encode()),
                          ("utf16", text.encode("utf-16"))):
        got = sent(client, f"csv-{name}", content, *keyed)
        expect(got == (wanted, b""), f"{name}: {got}")
    got, warnings = sent(client, "csv-title", b"Orders;;\n\n" + text.encode(), *keyed)
    expect(got == wanted and b"line 1: the text above line 3" in warnings, f"{got} {warnings}")
    for options in ("--key-column", "id"), ("--csv", "-K", ","), (*keyed, "--key", "k"):
        client.run("produce", "csv-utf8", *options, text=text.encode(), status=2)

    # More than one piece of input.
    rows = "".join(f'{i},"{"€" * 500}\n{i}"\n' for i in range(1500))
    got, _ = sent(client, "csv-long", f"id,text\n{rows}".encode(), *keyed)
    expect([(key, json.loads(value)["text"]) for key, value in got] ==
           [(str(i), f"{'€' * 500}\n{i}") for i in range(1500)], f"{len(got)} records")


def csv_with_a_wrong_row(client):
    """The rows before it are delivered, unless they are in a transaction."""
    for topic, options, wanted in (("csv-part", (), b'{"a":"1","b":"2"}\n'),
                                   ("csv-none", ("--transactional-id", "csv"), b"")):
        client.run("topic", "create", topic, "-p", "1")
        done = client.run("produce", topic, "--csv", *options, status=1,
                          text=b"a,b\n1,2\n3\n4,5\n")
        expect(b"standard input, line 3: the row has 1 field" in done.stderr, f"{done}")
        read = client.output("consume", topic, *ALL, "--isolation", "read_committed")
        expect(read == wanted, f"{topic}: {read}")


def times_as_people_write_them(client):
    client.run("topic", "create", "dated", "-p", "1", "-c", "retention.ms=-1")
    client.run("produce", "dated", "-T", "2026-01-31 11:59:59", text=b"before\n")
    client.run("produce", "dated", "-T", "2026-01-31T13:00+01:00", text=b"noon\n")
    stamps = [record["timestamp"] for record in client.lines("consume", "dated", *ALL)]
    expect(stamps == [NOON - 1000, NOON], f"{stamps}")
    read = client.output("consume", "dated", "--from", "2026-01-31T07:00:00.000-05:00", "--exit")
    expect(read == b"noon\n", f"{read}")
    client.run("topic", "create", "recent", "-p", "1")
    for ago in "-3h", "-30m":
        client.run("produce", "recent", "-T", ago, text=ago.encode())
    expect(client.output("consume", "recent", "--from", "-1h", "--exit") == b"-30m\n", "-1h")

    for place, why in (("26-01-31", "four digits"), ("2026-02-30", "no such day"),
                       (str(NOON), "write 2026-01-31T12:00:00.000Z"),
                       ("20260131", "write 2026-01-31T00:00:00.000Z")):
        for command in (("consume", "dated", "--exit", "--from"),
                        ("consume", "dated", "--from-beginning", "--until"),
                        ("topic", "trim", "dated", "--execute", "--before"),
                        ("group", "reset", "dater", "--topic", "dated", "--execute", "--to")):
            done = client.run(*command, place, status=2)
            expect(why in done.stderr.decode(), f"{command} {place}: {done.stderr}")
    client.run("produce", "dated", "-T", "31-01-26", text=b"x\n", status=2)
    for command in (("consume", "dated", "--exit", "--from"), ("produce", "dated", "-T"),
                    ("topic", "fork", "dated", "undated", "--at")):
        seconds = client.run(*command, f"@{NOON // 1000}", text=b"x\n", status=2)
        expect(f"write {NOON}".encode() in seconds.stderr, f"{seconds}")
    expect(client.output("consume", "dated", *ALL) == b"before\nnoon\n", "the records changed")
    client.run("topic", "trim", "dated", "--before", "99999999")  # no time: the end


def files_of_settings_and_offsets(client):
    bootstrap = client.environment["MOLDAU_BOOTSTRAP"]
    file = client.folder / "client.properties"
    text = (f"bootstrap.servers=PLAINTEXT://{bootstrap}\r\nsecurity.protocol=plaintext \r\n"
            "request.timeout.ms=5000 \r\n")
    elsewhere = Client(client.folder, "127.0.0.1:1")
    for encoding in "utf-8-sig", "utf-16":
        file.write_bytes(text.encode(encoding))
        elsewhere.run("topic", "list", "--profile", str(file))
        elsewhere.run("topic", "list", "--command-config", str(file))
    file.write_text("acks=all\n")
    elsewhere.run("topic", "list", "--command-config", str(file), "--bootstrap-server", bootstrap)
    client.run("topic", "list", "--command-config", str(file))
    file.write_text("security.protocol=TLS\n")
    client.run("topic", "list", "--command-config", str(file), status=2)

    client.run("produce", "sheet", text=b"a\nb\n")
    file.write_bytes(BOM + b'topic;partition;offset\r\n"sheet"; 0; 1\r\n')
    plan = client.document("group", "reset", "--group", "sheets", "--file", str(file))
    expect([(one["topic"], one["offset"]) for one in plan["offsets"]] == [("sheet", 1)], f"{plan}")


def names_stay_text(client):
    client.run("produce", "named", text=b"a\n")
    groups = os.fsdecode(b"caf\xe9"), "a\x1b[31m"
    for group in groups:
        client.run("group", "reset", group, "--topic", "named", "--to", "0", "--execute")
    client.run("quota", "set", "--client", groups[1], "produce=1MB")
    client.run("config", "set", "group", groups[1], "consumer.session.timeout.ms=1m")
    listed = json.loads(client.output("group", "list", "--json").decode())
    expect({"caf\ufffd", groups[1]} <= {group["group"] for group in listed}, f"{listed}")
    offsets = [str(folder) for folder in client.data.glob("__consumer_offsets-*")]
    for command in (("quota", "list"), ("config", "list"), ("group", "list"),
                    ("group", "describe", groups[1] + "none"), ("consume", groups[1]),
                    ("log", "dump", "--records", *offsets)):
        done = client.run(*command, status=None)
        text = (done.stdout + done.stderr).decode()
        expect("\x1b" not in text and "[31m" in text, f"{command[:2]}: {text[:500]!r}")
    client.run("quota", "remove", "--client", groups[1])
    client.run("group", "delete", *groups)


def spellings_of_kafkas_tools(client):
    expect(client.output("--version") == client.output("version"), "--version")
    expect(client.output("help") == client.output("--help"), "help")
    expect(client.output("help", "topic", "trim") == client.output("topic", "trim", "--help"),
           "help topic trim")
    client.run("topic", "create", "--topic", "left", "--topic", "right", "--partitions", "1")
    file = client.folder / "line"
    file.write_text("r\n")
    client.run("produce", "--topic", "left", text=b"l\n")
    client.run("produce", "--topic", "right", str(file))
    for topics in (("left", "right"), ("--topic", "left", "--topic", "right"), ("left,right",),
                   ("left", "right", "left", "--group", "both")):
        read = client.output("consume", *topics, *ALL, "--format", r"%t=%s\n")
        expect(sorted(read.split()) == [b"left=l", b"right=r"], f"{topics}: {read}")
    one = client.output("consume", "--topic", "left", "--from-beginning", "--max-messages", "1")
    expect(one == b"l\n", f"{one}")


def topics_that_do_not_exist(client):
    client.run("topic", "create", "invoices")
    for command in (("consume",), ("consume", "--group", "g"), ("topic", "describe"),
                    ("topic", "delete"), ("topic", "alter", "-p", "9"),
                    ("topic", "trim", "--before", "0"),
                    ("group", "reset", "g", "--to", "0", "--topic")):
        done = client.run(*command, "invoces", status=1)
        expect(b"did you mean invoices?" in done.stderr, f"{command}: {done.stderr}")
    client.run("produce", "invoces", "/nowhere/file", status=2)
    made = client.run("produce", "invoces", text=b"x\n")
    expect(b"created the topic invoces" in made.stderr and b"mean invoices?" in made.stderr,
           f"{made}")
    expect(client.output("consume", "invoces", *ALL) == b"x\n", "the record is not there")


def start_file_without_auto_creation(commands):
    node = Node(commands.folder / "strict", "server")
    file = node.data.parent / "server.properties"
    file.write_text("\n".join([
        "process.roles=broker,controller", "node.id=1", "controller.listener.names=CONTROLLER",
        f"controller.quorum.bootstrap.servers={node.controller}", "auto.create.topics.enable=false",
        *node.overrides]))
    node.command.insert(2, str(file))
    node.overrides = []
    node.start()
    client = Client(node.data.parent, node.bootstrap)
    client.run("topic", "create", "invoices")
    done = client.run("produce", "invoces", text=b"x\n", status=1)
    expect(b"did you mean invoices?" in done.stderr, f"{done}")
    node.stop()
    expect(f"clients connect to {node.bootstrap}" in node.log.read_text(), "no address in the log")


def a_reader_that_waits(client):
    client.run("produce", "idle", text=b"old\n")
    screen, terminal = os.openpty()
    with contextlib.closing(os.fdopen(screen, "rb")) as shown, client.start(
            "consume", "idle", stdout=terminal, stderr=terminal) as reader:
        os.close(terminal)
        line = shown.readline()
        expect(b"waiting for new records; --from-beginning" in line, f"{line}")
        reader.send_signal(signal.SIGINT)
        expect(reader.wait() == 0, "Ctrl-C is a failure")

    # As in `moldau consume idle --from-beginning | head -1`: nothing more is ever written.
    with client.start("consume", "idle", "--from-beginning") as reader:
        expect(reader.stdout.readline() == b"old\n", "no record")
        reader.stdout.close()
        expect(reader.wait(COMMAND_SECONDS_MAX) == 1 and reader.stderr.read() == b"", "its end")


CHECKS = (lines_as_editors_save_them, key_separators, json_lines_as_people_write_them,
          csv_as_spreadsheets_save_it, csv_with_a_wrong_row,
          times_as_people_write_them, files_of_settings_and_offsets, names_stay_text,
          spellings_of_kafkas_tools, topics_that_do_not_exist, start_file_without_auto_creation,
          a_reader_that_waits)
