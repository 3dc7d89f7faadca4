"""Checks that a file which is no text is refused, and that a second run stores no record twice."""

import gzip
import json
import os

from tests.commands.client import COMMAND_SECONDS_MAX, expect
from tests.commands.habits import ALL

TO_UTF8 = b"iconv -f WINDOWS-1252 -t UTF-8"
ROWS = 30_000  # of more than one piece of input


def saved(client, name, content):
    file = client.folder / name
    file.write_bytes(content)
    return str(file)


def values_of(client, topic):
    records = client.lines("consume", topic, *ALL, "--isolation", "read_committed")
    return [record["value"] for record in records]


def produce_from(client, path, *arguments, offset=0):
    """With the file as standard input: the exit code and the errors."""
    with open(path, "rb", buffering=0) as file:
        file.seek(offset, os.SEEK_SET)
        with client.start("produce", *arguments, stdin=file) as command:
            errors = command.communicate(timeout=COMMAND_SECONDS_MAX)[1]
            return command.returncode, errors


def a_file_is_refused_before_its_first_record(client):
    client.run("topic", "create", "whole", "-p", "1")
    table = "id,price\r\n" + "".join(f"{i},{'x' * 40}\r\n" for i in range(ROWS)) + "last,5 €\r\n"
    wide = table.encode("utf-16")
    good = saved(client, "good", b"id,price\n1,2\n")
    for options, content, causes in (
            (["--csv"], table.encode("cp1252"), (b"UTF-8 in line 30002;", TO_UTF8, b"CSV UTF-8")),
            (["--csv"], table.encode("utf-16-le"), (b"zero byte in line 1,", b"-f UTF-16LE")),
            (["--csv"], table.encode("utf-16-be"), (b"zero byte in line 1,", b"-f UTF-16BE")),
            (["--csv"], table.encode("utf-32"), (b"-f UTF-32",)),
            (["--csv"], b"PK\3\4\x14\0\6\0", (b"workbook",)),
            (["--csv"], wide[:-1], (b"UTF-16, but line 30002 has",)),
            ([], table.encode("utf-32"), (b"-f UTF-32", b"--raw")),
            ([], wide + b"\0\xdca\0", (b"UTF-16, but line 30003 has", b"--raw")),
            ([], gzip.compress(b"a\n", mtime=0), (b"compressed with gzip",)),
            (["--csv"], gzip.compress(b"a\n", mtime=0), (b"compressed with gzip",)),
            (["-J", "--raw"], b'{"value":"a"}\n{"value":"\x80"}\n', (b"line 2;", TO_UTF8)),
            (["-J"], '{"value":"a"}\n{"value":"€"}\n'.encode("cp1252"), (b"line 2;", TO_UTF8))):
        bad = saved(client, "bad", content)
        before = [] if "-J" in options else [good]
        done = client.run("produce", "whole", *before, bad, *options, status=2)
        status, errors = produce_from(client, bad, "whole", *options)
        expect(bad.encode() in done.stderr and status == 2 and b"standard input" in errors, errors)
        for cause in *causes, b"no record was sent":
            expect(cause in done.stderr and cause in errors, f"{cause}: {done.stderr} {errors}")
    expect(values_of(client, "whole") == [], "records of a refused file are stored")

    # The check leaves standard input where it began.
    converted = saved(client, "converted", b"\xff\n" + table.encode())
    done = produce_from(client, converted, "whole", "--csv", "--quiet", offset=2)
    values = values_of(client, "whole")
    expect(done == (0, b"") and len(values) == ROWS + 1, f"{done}: {len(values)} records")
    expect(json.loads(values[-1])["price"] == "5 €", values[-1])


def a_pipe_says_where_to_go_on(client):
    table = "id,price\n1,a\n2,b\n3,c\n4,5 €\n5,e\n".encode("cp1252")
    for topic, options, count, said in (
            ("piped", (), 3, b"3 records were sent, the last from standard input, line 4:"),
            ("piped-txn", ("--transactional-id", "piped", "--commit-every", "2"), 2,
             b"2 records were committed, the last from standard input, line 3:")):
        client.run("topic", "create", topic, "-p", "1")
        done = client.run("produce", topic, "--csv", *options, text=table, status=1)
        expect(b"UTF-8 in line 5;" in done.stderr and said in done.stderr, f"{done}")
        header, *rows = table.decode("cp1252").splitlines(keepends=True)
        client.run("produce", topic, "--csv", text="".join([header, *rows[count:]]).encode())
        ids = [json.loads(value)["id"] for value in values_of(client, topic)]
        expect(ids == list("12345"), f"{topic}: {ids}")

    client.run("topic", "create", "piped-wide", "-p", "1")
    done = client.run("produce", "piped-wide", text="a\nbc".encode("utf-16")[:-1], status=1)
    expect(b"1 record was sent" in done.stderr, f"{done}")
    expect(values_of(client, "piped-wide") == ["a"], "a part of a line is stored")


def plain_lines_are_bytes(client):
    for n, (content, options) in enumerate(((b"5 \x80\nZo\xeb\0\n", ()), (b"a\0\n", ("--raw",)))):
        client.run("topic", "create", f"bytes-{n}", "-p", "1")
        done = client.run("produce", f"bytes-{n}", saved(client, "bytes", content), "-q", *options)
        expect(done.stderr == b"", f"{done}")
        expect(client.output("consume", f"bytes-{n}", *ALL) == content, f"{content} has changed")
    client.run("topic", "create", "bytes-wide", "-p", "1")
    for encoding in "utf-16-le", "utf-16-be", "utf-32-le":
        content = "a\r\nb\r\n".encode(encoding)
        files = saved(client, "good", b"good\n"), saved(client, "wide", content)
        for words, text in (files, b""), ((), content):
            done = client.run("produce", "bytes-wide", *words, text=text, status=2)
            expect(b"zero byte in line 1" in done.stderr and b"--raw" in done.stderr, f"{done}")
    expect(values_of(client, "bytes-wide") == [], "a refused input has left records")


def other_text_is_not_guessed(client):
    for encoding, cause in ("cp1252", TO_UTF8), ("utf-16-le", b"iconv -f UTF-16LE"):
        content = "SELECT '5 €'\n".encode(encoding)
        file = saved(client, "text", content)
        for command in (("sql",), ("user", "set", "guessed"), ("schema", "add", "guessed", file),
                        ("group", "reset", "guessed", "--file", file),
                        ("topic", "list", "--sasl-user", "a", "--sasl-password-file", file)):
            done = client.run(*command, text=content, status=2)
            expect(b"in line 1" in done.stderr and cause in done.stderr, f"{done}")
    answer = client.output("sql", "--json", text="SELECT '5 €' AS a".encode("utf-16"))
    expect(json.loads(answer) == {"a": "5 €"}, f"{answer}")
    properties = saved(client, "latin.properties", "# Zoë\nacks=all\n".encode("latin-1"))
    client.run("topic", "list", "--command-config", properties)


CHECKS = (a_file_is_refused_before_its_first_record, a_pipe_says_where_to_go_on,
          plain_lines_are_bytes, other_text_is_not_guessed)
