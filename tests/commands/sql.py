#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""`moldau sql` against a live node: results, the prompt, and enrichment while processes die.

usage: tests/commands/sql.py LOG_FOLDER [NAME...]     with NAMEs, only the checks that contain one
"""

import base64
import codecs
import collections
import contextlib
import csv
import functools
import io
import json
import os
import pathlib
import re
import select
import signal
import subprocess
import sys
import time
import urllib.request
import uuid

from tests.commands import acls
from tests.commands.client import COMMAND_SECONDS_MAX, Client, end_on_sigterm, expect, run_checks
from tests.lib import ports
from tests.lib.node import Node
from tests.lib.polling import wait_for

WAIT_SECONDS_MAX = 90
ENDLESS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "
FOR_EVER = "-c", "retention.ms=-1"
WHOLE_LOG = "-f", "beginning", "-e", "--isolation", "read_uncommitted"


def rows(client, query):
    return [tuple(row.values()) for row in client.lines("sql", query)]


def put(client, topic, records, *options):
    """Each record has the members of `consume --json`."""
    client.run("produce", topic, "--json-lines", *options,
               text="".join(json.dumps(record) + "\n" for record in records).encode())


def committed(client, topic):
    """By another command than the one that is tested."""
    return client.lines("consume", topic, "--from", "beginning", "--exit", "--isolation",
                        "read_committed")


until = functools.partial(wait_for, seconds=WAIT_SECONDS_MAX)


def until_count(client, topic, count):
    until(f"{count} records in {topic}",
          lambda: rows(client, f'SELECT count(*) FROM "{topic}"')[0][0] >= count)


def stop(process):
    process.send_signal(signal.SIGTERM)
    _, said = process.communicate(timeout=COMMAND_SECONDS_MAX)
    expect(process.returncode == 0, f"exit {process.returncode}: {said}")
    return said


def sql_queries(client):
    client.run("topic", "create", "bets", "-p", "3", *FOR_EVER)
    bets = [{"partition": i % 3, "timestamp": 1000 * i + 1, "key": f"p{i % 7}",
             "value": json.dumps({"stake": i}), "headers": {"n": str(i)}} for i in range(9000)]
    put(client, "bets", bets[:5000], "-z", "zstd")
    put(client, "bets", bets[5000:])
    sums = collections.Counter()
    for i in range(9000):
        sums[f"p{i % 7}"] += i
    found = rows(client, "SELECT key, sum(value ->> '$.stake') FROM bets GROUP BY key")
    expect(found == sorted(sums.items()), f"{found}")
    found = rows(client, "SELECT * FROM bets WHERE partition = 2 AND offset = 100")
    expect(found == [(2, 100, 302001, "p1", '{"stake": 302}', '{"n":"302"}')], f"{found}")
    found = rows(client, "SELECT count(*) FROM bets WHERE timestamp BETWEEN 4000000 AND 4010000")
    expect(found == [(10,)], f"{found}")
    client.run("topic", "trim", "bets", "--before", "1000", "--execute")
    expect(rows(client, "SELECT min(offset), count(*) FROM bets") == [(1000, 6000)], "trimmed")

    put(client, "bets", [{"partition": 1, "key": "=cmd()", "value": "a,\"b\"\n\x1b[2J"}])
    failed = client.run("sql", "SELECT sum(value ->> 'stake') FROM bets", status=1)
    expect(b"topic bets, partition 1, offset 3000 is not JSON" in failed.stderr, f"{failed}")
    odd = "SELECT key, value, -1 AS n FROM bets WHERE offset = 3000"
    cells = list(csv.reader(io.StringIO(client.output("sql", "--csv", odd).decode())))
    expect(cells == [["key", "value", "n"], ["'=cmd()", "a,\"b\"\n\x1b[2J", "-1"]], f"{cells}")
    for form in ((), ("--csv",), ("--json",)):
        expect(b"\x1b[2J" not in client.shown("sql", *form, odd), f"{form}: a terminal obeys it")
    script = codecs.BOM_UTF8 + b"-- two\r\nSELECT 1 AS a;\r\nSELECT ';' AS b\r\n"
    expect(client.output("sql", "--csv", text=script) == b'a\n1\nb\n";"\n', "a saved file")


def sql_reads_only_what_is_committed(client):
    client.run("topic", "create", "paid", "-p", "1")
    count = "SELECT group_concat(value) FROM paid"
    client.run("produce", "paid", "--transactional-id", "payer", text=b"a\n")
    until("the commit shows", lambda: rows(client, count) == [("a",)])
    with client.start("produce", "paid", "--transactional-id", "payer",
                      stdin=subprocess.PIPE) as producer:
        producer.stdin.write(b"aborted\n")
        producer.stdin.flush()
        until("the open record is in the log",
              lambda: b"aborted" in client.output("consume", "paid", *WHOLE_LOG))
        client.run("produce", "paid", text=b"b\n")
        expect(rows(client, count) == [("a",)], "it reads beyond an open transaction")
    client.run("produce", "paid", "--transactional-id", "payer", text=b"c\n")
    until("all but the aborted record shows", lambda: rows(client, count) == [("a,b,c",)])


def fetched_bytes(client):
    with urllib.request.urlopen(f"http://127.0.0.1:{client.node.http}/metrics") as page:
        return sum(float(line.split()[-1]) for line in page
                   if line.startswith(b"moldau_fetched_bytes_total"))


def sql_fetches_no_more_than_it_must(client):
    client.run("topic", "create", "wide", "-p", "2", "-c", "moldau.lookup=true")
    put(client, "wide", ({"partition": i % 2, "timestamp": i + 1, "key": f"k{i % 3999}",
                          "value": f"{i:2000}"} for i in range(8000)))

    def cost(query, expected):
        before = fetched_bytes(client)
        found = rows(client, query)
        expect(found == expected, f"{query}: {found}")
        return fetched_bytes(client) - before

    whole = cost("SELECT count(*) FROM wide", [(8000,)])
    expect(whole > 16e6, f"{whole} bytes for all")
    for condition, count, share in (("partition = 1", 4000, 0.6), ("offset >= 3900", 200, 0.1),
                                    ("offset < 10", 20, 0.2), ("timestamp > 7900", 100, 0.1)):
        some = cost(f"SELECT count(*) FROM wide WHERE {condition}", [(count,)])
        expect(some < share * whole, f"{condition}: {some} bytes of {whole}")
    versions = "SELECT value + 0 FROM {} WHERE key{} = 'k1' ORDER BY 1"
    for table, expected in (("wide", [(1,), (4000,), (7999,)]), ("latest.wide", [(7999,)])):
        expect(cost(versions.format(table, ""), expected) == 0, f"{table}: the index is not used")
        expect(cost(versions.format(table, " || ''"), expected) > 0, f"{table}: no scan")


def sql_mistakes(client):
    client.run("topic", "create", "in", "source", "-p", "1")
    into = ("--into", "never", "--group", "g")
    for arguments, told in (
            (("SELECT * FROM sorce",), "did you mean source?"),
            (("SELECT * FROM in",), 'in quotes: "in"'),
            (("DROP TABLE source",), "only queries"),
            (("--from", "end", "SELECT 1"), "--from is for"),
            (("--into", "never", "SELECT value FROM source"), "--group"),
            (("--follow", *into, "SELECT count(*) AS value FROM source"), "using/applications.md"),
            ((*into, "SELECT value AS stake FROM source"), "json_object"),
            (("--into", "source", "--group", "g", "SELECT value FROM source"), "another topic"),
            ((), "there is no query")):
        done = client.run("sql", *arguments, status=2)
        expect(told in done.stderr.decode() and not done.stdout, f"{arguments}: {done}")
    client.run("topic", "describe", "never", status=1)
    with open("/dev/full", "wb") as full, client.start("sql", "SELECT 1", stdout=full) as query:
        expect(b"No space" in query.stderr.read() and query.wait() == 1, "a full disk is not told")
    with client.start("sql", "--csv", ENDLESS + "SELECT i FROM n") as query:
        query.stdout.readline()
        query.stdout.close()
        expect(query.stderr.read() == b"" and query.wait() == 1, "it outlives its reader")


def spelled(query):
    """@name stands for that field of the value, and @t.name for that of the table t."""
    return re.sub(r"@(\w+\.)?(\w+)", r"(\1value ->> '\2')", query)


SALES = (
    ("ann", {"id": 1, "type": "bet", "cents": "90", "n": 90, "code": 200, "odd": 7, "live": "true",
             "at": "2026-01-31T10:30:00Z", "tags": ["a"], "price": "1,200", "sec": 1769860801}),
    ("bob", {"id": 2, "type": "bet", "cents": "700", "n": 700, "code": "404", "odd": "7",
             "at": "2026-02-01T22:00:00Z", "note": "n/a", "until": "9999-12-31"}),
    ("ann", {"id": 3, "type": "gift", "cents": "20", "n": "20", "code": "none", "note": 5,
             "at": "2026-02-02T23:00:00Z", "until": "2026-03-01T08:00:00Z", "day": "31.1.2026"}),
)
WRONG = (
    ("SELECT count(*) FROM sales WHERE @cents > 500", "holds text"),
    ("SELECT @id FROM sales WHERE @n > 50", "holds text"),
    ("SELECT @id FROM sales WHERE @cents > '500'", "before '9'"),
    ("SELECT @id FROM sales WHERE @cents BETWEEN 1 AND 100", "holds text"),
    ("SELECT @id FROM sales WHERE @cents NOT IN (700, 20)", "holds text"),
    ("SELECT @id FROM sales WHERE @code = 404", "holds text"),
    ("SELECT @id FROM sales WHERE @id = '9'", "leave out the quotes"),
    ("SELECT CASE @id WHEN '3' THEN 'x' END FROM sales", "leave out the quotes"),
    ("SELECT @id FROM sales WHERE @id IN (SELECT @cents FROM sales)", "holds text"),
    ("SELECT count(*) FROM sales a JOIN sales b ON @a.id = @b.cents", "holds text"),
    ("SELECT @id FROM sales EXCEPT SELECT key FROM numbered", "without quotes"),
    ("SELECT value -> 'type' FROM sales INTERSECT SELECT 'bet'", "->> gives"),
    ("SELECT count(*) FROM sales GROUP BY @odd", "without quotes"),
    ("SELECT max(@cents) FROM sales", "before '9'"),
    ("SELECT @id FROM sales ORDER BY @cents DESC", "before '9'"),
    ("SELECT key FROM numbered WHERE value > 9", "CAST(value AS DECIMAL)"),
    ("SELECT @id FROM sales WHERE value -> 'type' = 'bet'", "->> gives"),
    ("SELECT @id FROM sales WHERE @tags = 'a'", "holds arrays"),
    ("SELECT @id FROM sales WHERE @live", "stands for a condition"),
    ("SELECT @id FROM sales WHERE timestamp > unixepoch() - 3600", "looks like seconds"),
    ("SELECT @id FROM sales WHERE timestamp > @sec", "looks like seconds"),
    ("SELECT @id FROM sales WHERE @at = '2026-01-31'", "only its midnight"),
    ("SELECT @id FROM sales WHERE @at >= '2026-2-1'", "with times as text"),
    ("SELECT @id FROM sales WHERE strftime('%w', @at) IN (0, 6)", "CAST(strftime"),
    ("SELECT @id FROM sales WHERE time(@at) BETWEEN '9:00' AND '17:00'", "each digit"),
    ("SELECT * FROM (SELECT strftime('%m', @at) AS m FROM sales) WHERE m = '1'", "each digit"),
    ("SELECT date(@sec) FROM sales", "need 'unixepoch'"),
    ("SELECT date(@day) FROM sales", "is NULL"),
    ("SELECT date(@at, 'Europe/Prague') FROM sales", "named zone"),
    ("SELECT time_bucket('1h', @sec) FROM sales", "multiply seconds"),
    ("SELECT CAST(@at AS DATE) FROM sales", "no type DATE"),
    ("SELECT sum(@price) FROM sales", "no number"),
    ("SELECT avg(@note) FROM sales", "no number"),
    ("SELECT 'leg ' || @id + 1 FROM sales", "|| before arithmetic"),
    ('SELECT sum("cents") FROM sales', "is no column"),
    ("SELECT key FROM sales WHERE \"type\" = 'bet'", "is no column"),
    ("SELECT @type AS key, count(*) FROM sales GROUP BY key", "the table's column"),
    ("SELECT key, sum(@id) FROM sales", "neither grouped"),
    ("SELECT key, @type, sum(@id) FROM sales GROUP BY 1", "neither grouped"),
    ("SELECT (SELECT @id FROM sales WHERE key = s.key) FROM sales s", "has found several"),
    ("SELECT json_remove(value, '$.sale.cents') FROM sales", "would be copied"),
)
# Over mixed and optional fields. The last column says whether a warning may come.
RIGHT = (
    ("SELECT count(*) FROM sales WHERE CAST(@cents AS DECIMAL) > 500", "1", False),
    ("SELECT @id FROM sales WHERE @type = 'bet' AND @n > 100", "2", False),
    ("SELECT @id FROM sales WHERE @n > 100 AND @id < 9 AND @type IN ('bet')", "2", False),
    ("SELECT n FROM (SELECT @type AS t, @n AS n FROM sales) WHERE n > 99 AND t <> 'gift'",
     "700", False),
    ("SELECT count(*) FROM sales a JOIN sales b ON @a.id * 90 = @b.n AND @b.type = 'bet'",
     "1", True),
    ("WITH s AS MATERIALIZED (SELECT @type AS t, @n AS n FROM sales) "
     "SELECT max(n) FROM s WHERE t = 'bet' AND n > 5", "700", False),
    ("SELECT @id FROM sales WHERE typeof(@n) = 'integer' AND @n < 100 OR @n = '20'", "1 3", True),
    ("SELECT @id FROM sales WHERE @code = 200", "1", True),
    ("SELECT @id FROM sales WHERE @code = '404'", "2", True),
    ("SELECT @id FROM sales WHERE @note = 5 OR @code = 'none'", "3", False),
    ("SELECT @id FROM sales WHERE @odd IN (7, '7')", "1 2", False),
    ("SELECT @id FROM sales WHERE @odd = 7 OR @odd = '7'", "1 2", False),
    ("SELECT count(*) FROM sales a JOIN sales b ON @a.code = @b.code", "3", True),
    ("SELECT count(DISTINCT @code) FROM sales", "3", True),
    ("SELECT @cents FROM sales ORDER BY 1", "20 700 90", True),
    ("SELECT max(CAST(@cents AS TEXT)), sum(@cents), sum(@note) FROM sales", "90,810,5", True),
    ("SELECT @id FROM sales WHERE @until = '9999-12-31'", "2", True),
    ("SELECT count(*) FROM sales WHERE timestamp < 9999999999999999", "3", True),
    ("SELECT count(date(nullif(@note, 5))) FROM sales", "0", True),
    ("SELECT @id FROM sales WHERE @day NOTNULL AND date(@day) IS NULL", "3", True),
    ("SELECT count(*) FROM sales WHERE key = \"ann\" AND @none IS NULL", "2", True),
    ("SELECT @id FROM sales WHERE (key, @id) IN (('ann', 1), ('bob', 2))", "1 2", False),
    ("SELECT i FROM (SELECT @id AS i, offset AS o FROM sales) WHERE i IN (3, o)", "3", False),
    ("SELECT key, max(@id) FROM sales", "ann,3", False),
    ("SELECT upper(key), count(*) FROM sales GROUP BY lower(key)", "ANN,2 BOB,1", False),
    ("SELECT key, @id FROM sales GROUP BY key HAVING count(*) = 1", "bob,2", False),
    ("SELECT 1 WHERE EXISTS (SELECT * FROM sales GROUP BY key HAVING count(*) > 1)", "1", False),
    ("SELECT (SELECT count(*) + i FROM sales) FROM (SELECT @id AS i FROM sales)", "4 5 6", False),
    ("SELECT (SELECT @id FROM sales WHERE key = 'bob'), (SELECT key FROM sales WHERE @id <> 2), "
     "(SELECT key FROM sales WHERE 0), (SELECT value FROM numbered WHERE key = 1) = 9",
     "2,ann,,1", False),
    ("SELECT (SELECT @id FROM latest.sales WHERE key = s.key) FROM sales s", "3 2 3", False),
)


def sql_fails_if_it_knows_its_result_to_be_wrong(client):
    client.run("topic", "create", "sales", "numbered", "-p", "1")
    put(client, "sales", ({"key": key, "value": json.dumps(value)} for key, value in SALES))
    put(client, "numbered", [{"key": "1", "value": "9"}, {"key": "2", "value": "10"}])
    faults = []
    for query, words in WRONG:
        done = client.run("sql", spelled(query), status=None)
        if done.returncode != 1 or done.stdout or words not in done.stderr.decode():
            faults.append(f"{query}: {done.returncode} {done.stdout} {done.stderr}")
    for query, wanted, may_warn in RIGHT:
        done = client.run("sql", "--csv", spelled(query), status=None)
        found = " ".join(done.stdout.decode().splitlines()[1:])
        if done.returncode != 0 or found != wanted or (done.stderr and not may_warn):
            faults.append(f"{query}: {done.returncode} {found} {done.stderr}")
    expect(not faults, "\n".join(faults))


def values_in(client, topic):
    """Also those of aborted transactions."""
    return [record["value"] for record in client.lines("consume", topic, *WHOLE_LOG)]


def sql_commits_nothing_from_a_mistake_on(client):
    client.run("topic", "create", "amounts", "large", "unread", "-p", "1")
    client.run("produce", "amounts", text=b'{"n":600}\n{"n":5}\n{"n":"90"}\n{"n":700}\n')
    query = spelled("SELECT @n AS value FROM amounts WHERE @n > 500")
    command = "sql", "--into", "large", "--group", "large"
    for _ in range(2):
        said = client.run(*command, query, status=1).stderr
        expect(b"offset 2: " in said and values_in(client, "large") == ["600"], f"{said}")
    client.run(*command, "--dead-letter", "unread", query)
    expect(values_in(client, "large") == ["600", "700"], "a stray record stops a sound query")
    # These are wrong for each record, so no record is set aside for them.
    for condition in "@n > '500'", "timestamp > unixepoch()", "strftime('%w', timestamp) = 1":
        client.run("sql", "--into", "large", "--group", "wrong", "--dead-letter", "unread",
                   spelled(f"SELECT value FROM amounts WHERE {condition}"), status=1)
    expect(values_in(client, "unread") == ['{"n":"90"}'], "the record is blamed for the query")
    said = client.run("sql", "--into", "large", "--group", "dead", "--dead-letter", "unread",
                      "SELECT value, value -> 'n' AS timestamp FROM amounts", status=1).stderr
    expect(b"nothing but dead letters" in said, f"{said}")


def sql_copies_no_field_that_a_mask_misses(client):
    client.run("topic", "create", "cards", "public", "masked", "unmasked", "-p", "1")
    client.run("produce", "cards", text=b'{"id":1}\n' * 1500 + b'{"payment":{"card":"4000"}}\n')

    def copy(topic, group, edit, status):
        client.run("sql", "--into", topic, "--group", group, "--dead-letter", "unmasked",
                   f"SELECT {edit} AS value FROM cards", status=status)

    for edit in ("json_set(value, '$.card', '*')", "json_replace(value, '$.payment.Card', '*')",
                 "json_remove(value, '$.payment.crad')", """json_patch(value, '{"card":"*"}')""",
                 "json_patch(value, json_object('card', NULL))"):
        copy("public", "public", edit, 1)
    copy("masked", "masked", "json_set(json_remove(value, '$.card', '$.payment.card', '$.debug'), "
         "'$.country', 'CZ')", 0)
    found = [values_in(client, topic) for topic in ("public", "masked", "unmasked")]
    expect([len(values) for values in found] == [1500, 1501, 0] and "4000" not in str(found),
           f"{[values[-1:] for values in found]}")

    client.run("topic", "create", "moved-cards", "moved-public", "-p", "1")
    client.run("produce", "moved-cards", text=b'{"card":"4000"}\n{"payment":{"card":"4000"}}\n')
    client.run("sql", "--into", "moved-public", "--group", "moved-public",
               "SELECT json_remove(value, '$.card') AS value FROM \"moved-cards\"", status=1)
    expect("4000" not in str(values_in(client, "moved-public")), "a field that moved was copied")


def sql_writes_no_record_that_expires_at_once(client):
    client.run("topic", "create", "archive", "-p", "1", *FOR_EVER)
    client.run("topic", "create", "recent", "-p", "1", "-c", "retention.ms=3600000")
    put(client, "archive", [{"value": "new"}, {"value": "old", "timestamp": 1000}])
    command = "sql", "--into", "recent", "--group", "recent", "SELECT value FROM archive"
    said = client.run(*command, status=1).stderr
    expect(b"retention.ms=-1" in said and values_in(client, "recent") == ["new"], f"{said}")
    client.run("config", "set", "topic", "recent", "retention.ms=-1")
    until("the query goes on", lambda: client.run(*command, status=None).returncode == 0)
    expect(values_in(client, "recent") == ["new", "old"], "the old record is passed")


def sql_reads_a_document_that_an_operator_makes(client):
    pieces = """(SELECT '{"n":' AS head, '7}' AS tail, 5 AS number)"""
    for document, path, wanted in ("head || tail", "n", 7), ("-number", "$", -5):
        done = client.run("sql", "--json", f"SELECT ({document}) ->> '{path}' AS n FROM {pieces}")
        expect(json.loads(done.stdout) == {"n": wanted} and b"parentheses" not in done.stderr,
               f"{done}")
        done = client.run("sql", f"SELECT {document} ->> '{path}' FROM {pieces}", status=2)
        expect(b"parentheses" in done.stderr, f"{done}")
    client.run("topic", "create", "pieces", "-p", "1")
    client.run("produce", "pieces", text=b'{"a":"x","n":1}\n')
    mistake = "SELECT v ->> 'a' || v ->> 'n' FROM (SELECT value AS v FROM pieces)"
    done = client.run("sql", mistake, status=2)
    expect(b"parentheses" in done.stderr, f"{done}")


def sql_prompt(client):
    client.run("topic", "create", "listed", "-p", "1")
    screen, terminal = os.openpty()

    def sees(text):
        seen = b""
        while text not in seen:
            expect(select.select([screen], [], [], WAIT_SECONDS_MAX)[0], f"no {text} in {seen}")
            seen += os.read(screen, 1)

    with client.start("sql", stdin=terminal, stdout=terminal, stderr=terminal) as prompt:
        sees(b"sql> ")
        for typed, told in ((b".tables", b"listed"), (b"SELECT 6 *", b"...> "), (b"7;", b"42"),
                            (b"SELEKT;", b"syntax error")):
            os.write(screen, typed + b"\n")
            sees(told)
        for _ in range(2):
            os.write(screen, ENDLESS.encode() + b"SELECT count(*) FROM n;\n")
            sees(b" records, ")
            prompt.send_signal(signal.SIGINT)
            sees(b"cancelled")
            sees(b"sql> ")
        os.write(screen, b"SELECT count(*) + 99 AS n FROM listed;\n")
        sees(b"99\r\nsql> ")
        os.write(screen, b"\x04")
        expect(prompt.wait(WAIT_SECONDS_MAX) == 0, "Ctrl-D")
    os.close(screen)
    os.close(terminal)


def sql_follows(client):
    client.run("topic", "create", "ticks", "-p", "1")
    client.run("produce", "ticks", text=b"1\n2\n3\n")
    with client.start("sql", "--follow", "--from", "-1", "--csv",
                      "SELECT value * 10 AS n FROM ticks WHERE value <> 4") as query:
        expect([query.stdout.readline() for _ in range(2)] == [b"n\n", b"30\n"], "the last one")
        client.run("produce", "ticks", text=b"4\n5\n")
        expect(query.stdout.readline() == b"50\n", "the new one")
        stop(query)


def sql_follows_partitions_that_are_added(client):
    client.run("topic", "create", "growing", "-p", "1")
    client.run("produce", "growing", text=b"a\n")
    with client.start("sql", "--follow", "--from", "beginning", "--csv",
                      "SELECT partition, offset, value FROM growing") as query:
        def next_rows(count):
            return sorted(query.stdout.readline().decode().strip() for _ in range(count))

        expect(next_rows(2) == ["0,0,a", "partition,offset,value"], "the first record")
        # These records are there before the query can learn of their partitions.
        query.send_signal(signal.SIGSTOP)
        client.run("topic", "alter", "growing", "-p", "3")
        put(client, "growing", ({"partition": n, "value": text} for n, text in enumerate("bcd")))
        query.send_signal(signal.SIGCONT)
        found = next_rows(3)
        expect(found == ["0,1,b", "1,0,c", "2,0,d"], f"{found}")
        put(client, "growing", ({"partition": n, "value": text} for n, text in enumerate("efg")))
        found = next_rows(3)
        expect(found == ["0,2,e", "1,1,f", "2,1,g"], f"{found}")
        stop(query)


def enrich_with(client, name, *table_options):
    """A table that changes, a record that fails, and runs that each go on after the one before."""
    orders, users, out, dead = (f"{name}_{part}" for part in ("orders", "users", "out", "dead"))
    client.run("topic", "create", users, "-p", "2", *table_options)
    for topic in orders, out, dead:
        client.run("topic", "create", topic, "-p", "1", *FOR_EVER)
    command = ("sql", "--into", out, "--group", name,
               f"SELECT u.key, json_array(o.value ->> 'n', u.value) AS value, o.headers "
               f"FROM {orders} o JOIN {users} u ON u.key = o.value ->> 'user'")

    def order(*numbers):
        put(client, orders, ({"value": json.dumps({"n": n, "user": n % 50}), "timestamp": n + 1,
                              "headers": {"h": "x"}} for n in numbers))

    def results():
        return [json.loads(record["value"]) for record in committed(client, out)]

    put(client, users, ({"key": str(n), "value": age} for age in ("old", "a") for n in range(50)))
    order(*range(5000))
    client.run("produce", orders, "-k", "bad", text=b"oops\n")
    order(5000)
    expected = [[n, "a"] for n in range(5000)]
    for _ in range(2):
        said = client.run(*command, status=1).stderr
        expect(b"offset 5000 is not JSON; --dead-letter" in said, f"{said}")
        expect(results() == expected, "what came before the record is not committed")
    first = committed(client, out)[0]
    expect((first["key"], first["timestamp"], first["headers"])
           == ("0", 1, [{"name": "h", "value": "x"}]), f"{first}")
    with client.start(*command, "--dead-letter", dead, "--follow") as process:
        until_count(client, out, 5001)
        put(client, users, [{"key": "1", "value": "b"}, {"key": "2", "value": None}])
        order(5001, 5002, 5003)
        until_count(client, out, 5003)
        said = stop(process)
    expect(b"5 records read, 3 written, 1 set aside" in said, f"{said}")
    expect(b"0 records read" in client.run(*command).stderr, "it began anew")
    expect(results() == [*expected, [5000, "a"], [5001, "b"], [5003, "a"]], f"{results()[4999:]}")
    letter, = committed(client, dead)
    about = {header["name"]: header["value"] for header in letter["headers"]}
    expect((letter["key"], letter["value"], about["moldau.offset"]) == ("bad", "oops", "5000"),
           f"{letter}")


def sql_enriches(client):
    enrich_with(client, "copied")


def sql_enriches_by_the_index(client):
    enrich_with(client, "indexed", "-c", "moldau.lookup=true")


def sql_begins_where_it_is_told(client):
    client.run("topic", "create", "late", "later", "-p", "1", "-c", "max.message.bytes=2000")
    command = ("sql", "--into", "later", "--group", "late", "--from", "end", "--dead-letter",
               "too-large", "SELECT value || value AS value FROM late")
    client.run("produce", "late", text=b"old\n")
    client.run(*command)
    client.run("produce", "late", text=b"deleted\nx\n" + b"y" * 1500 + b"\n")
    client.run("topic", "trim", "late", "--before", "2", "--execute")
    said = client.run(*command).stderr
    expect(b"offsets 1 to 1 were deleted" in said and b"max.message.bytes" in said, f"{said}")
    expect([record["value"] for record in committed(client, "later")] == ["xx"], "--from again")
    client.run("topic", "alter", "late", "-p", "2")
    until("the new partition shows",
          lambda: client.run("produce", "late", "-J", text=b'{"partition":1,"value":"z"}\n',
                             status=None).returncode == 0)
    client.run(*command)
    expect([record["value"] for record in committed(client, "later")] == ["xx", "zz"],
           "--from passes the records of a new partition")


def sql_sets_aside_what_the_broker_refuses(client):
    client.run("topic", "create", "timed", "timely", "untimely", "-p", "3",
               "-c", "message.timestamp.after.max.ms=3600000")
    put(client, "timed", ({"partition": n % 3, "value": str(n)} for n in range(90)))
    client.run("sql", "--into", "timely", "--group", "timer", "--dead-letter", "untimely",
               "SELECT value, timestamp + iif(value IN ('7', '50'), 86400000, 0) AS timestamp "
               "FROM timed")
    for topic, wanted in ("untimely", {7, 50}), ("timely", set(range(90)) - {7, 50}):
        found = sorted(int(record["value"]) for record in committed(client, topic))
        expect(found == sorted(wanted), f"{topic}: {found}")


def sql_gets_past_a_dead_letter_that_is_too_large(client):
    client.run("topic", "create", "mixed", "sound", "-p", "1")
    client.run("topic", "create", "narrow", "-p", "1", "-c", "max.message.bytes=2000")
    # The third record fits by itself, but not with the headers that a dead letter gets.
    values = ('{"n": 1}', "x" * 5000, "y" * 1880, "oops", '{"n": 2}')
    put(client, "mixed", ({"key": "k", "value": value, "headers": {"h": "x"}} for value in values))
    command = ("sql", "--into", "sound", "--group", "sifter", "--dead-letter", "narrow",
               "SELECT value ->> 'n' AS value FROM mixed")
    said = client.run(*command).stderr
    expect(b"5 records read, 2 written, 3 set aside" in said, f"{said}")
    expect(b"0 records read" in client.run(*command).stderr, "it began anew")
    found = [record["value"] for record in committed(client, "sound")]
    expect(found == ["1", "2"], f"{found}")
    letters = []
    for letter in committed(client, "narrow"):
        about = {header["name"]: header["value"] for header in letter["headers"]}
        expect("is not JSON" in about.pop("moldau.error"), f"{letter}")
        letters.append((letter["key"], letter["value"], about))
    place = {"moldau.topic": "mixed", "moldau.partition": "0"}
    expect(letters == [(None, None, {**place, "moldau.offset": "1", "moldau.omitted": "true"}),
                       (None, None, {**place, "moldau.offset": "2", "moldau.omitted": "true"}),
                       ("k", "oops", {**place, "moldau.offset": "3", "h": "x"})], f"{letters}")


def sql_exactly_once(client):
    """Processes are killed and frozen with transactions open, and so is the node."""
    client.run("topic", "create", "numbers", "doubles", "-p", "4")
    command = ("sql", "--follow", "--into", "doubles", "--group", "doubler", "--session-ms", "2000",
               "SELECT partition, value * 2 AS value FROM numbers")
    total = 0

    def feed():
        nonlocal total
        put(client, "numbers", ({"partition": n % 4, "value": str(n)}
                                for n in range(total, total + 400)))
        total += 400

    def until_sharing(count):
        def sharing():
            done = client.run("group", "describe", "doubler", "--json", status=None)
            members = json.loads(done.stdout)[0]["members"] if done.returncode == 0 else []
            return len(members) == count and all(member["partitions"] for member in members)
        until(f"{count} members have partitions", sharing)

    def with_open_transaction(process):
        """Leaves it stopped, with records in the log that it has not committed."""
        def caught():
            process.send_signal(signal.SIGCONT)
            feed()
            time.sleep(0.2)
            process.send_signal(signal.SIGSTOP)
            time.sleep(0.3)  # The other process commits meanwhile.
            return any(one["state"] == "Ongoing" for one in client.document("txn", "list"))
        until("a transaction is open", caught)

    with contextlib.ExitStack() as stack:
        def start(*options):
            return stack.enter_context(client.start(*command, *options))

        steady, victim = start(), start("--commit-ms", "10000")
        until_sharing(2)
        with_open_transaction(victim)
        victim.kill()
        until_count(client, "doubles", total)
        aborted = len(client.lines("consume", "doubles", *WHOLE_LOG)) - total
        expect(aborted > 0, "the killed process had left nothing to abort")

        zombie = start("--commit-ms", "10000")
        until_sharing(2)
        with_open_transaction(zombie)
        feed()
        until_count(client, "doubles", total)
        zombie.send_signal(signal.SIGCONT)
        until_sharing(2)

        feed()
        client.node.kill()
        client.node.start()
        feed()
        until_sharing(2)
        stop(zombie)
        feed()
        until_count(client, "doubles", total)
        stop(steady)
    found = collections.defaultdict(list)
    for record in committed(client, "doubles"):
        found[record["partition"]].append(int(record["value"]))
    for partition in range(4):
        expect(found[partition] == [2 * n for n in range(partition, total, 4)],
               f"partition {partition} has {len(found[partition])} records of {total // 4}")


def sql_obeys_acls(commands):
    node, client = acls.guarded(commands, "acls", "group.initial.rebalance.delay.ms=0")
    client.run("topic", "create", "open", "secret", "fixed", "-p", "1", "-c", "moldau.lookup=true")
    for topic in "open", "secret":
        client.run("produce", topic, "-k", "k", text=b"v\n")
    client.run("acl", "allow", "ANONYMOUS", "describe", "topic:secret", "topic:fixed")
    for arguments in (("SELECT value FROM secret",), ("SELECT value FROM secret WHERE key = 'k'",),
                      ("--into", "fixed", "--group", "g", "SELECT value FROM open"),
                      ("--into", "out", "--group", "g", "--dead-letter", "dead",
                       "SELECT s.value FROM open JOIN secret s USING (key)")):
        done = client.run("sql", *arguments, status=1)
        expect(b"TOPIC_AUTHORIZATION_FAILED" in done.stderr and not done.stdout, f"{done}")
    expect(committed(client, "dead") == [], "a refusal is taken for the record's fault")
    node.stop()


def sql_decodes(client):
    """The records are on the node of all checks, which has no registry; another node has one."""
    url = f"http://127.0.0.1:{ports.free_ports(4)[3]}"
    folder = client.folder / "registry"
    node = Node(folder, "server", [f"moldau.registry.listener={url.removeprefix('http://')}",
                                   "group.initial.rebalance.delay.ms=0"])
    node.start()
    own = Client(folder, node.bootstrap)
    schema = folder / "bet.avsc"
    schema.write_text(json.dumps({"type": "record", "name": "Bet", "fields": [
        {"name": "who", "type": "string"}, {"name": "stake", "type": "int"}]}))
    own.run("schema", "add", "avro-value", str(schema))
    with urllib.request.urlopen(f"{url}/subjects/avro-value/versions/1") as response:
        stored = json.load(response)
    frame = b"\0" + stored["id"].to_bytes(4, "big")
    guid = {"name": "__value_schema_id",
            "value_base64": base64.b64encode(b"\1" + uuid.UUID(stored["guid"]).bytes).decode()}
    values = ((frame + b"\6ann\12", []), (b"\6bob\16", [guid]), (b"\6ann\2", [guid]),
              (b'{"who":"eve","stake":9}', []), (frame + b"\6a", []), (b"\0\0\0\1\0\2", []))
    decoded = "SELECT decode(value) ->> 'who' AS who, sum(decode(value) ->> 'stake') FROM avro "
    for reader, options in ((own, ()), (client, ("--registry", url))):
        reader.run("topic", "create", "avro", "-p", "1")
        put(reader, "avro", ({"value_base64": base64.b64encode(value).decode(), "headers": headers}
                             for value, headers in values))
        found = reader.output("sql", "--csv", *options, decoded + "WHERE offset < 4 GROUP BY who")
        expect(found.splitlines()[1:] == [b"ann,6", b"bob,7", b"eve,9"], f"{options}: {found}")
        said = reader.run("sql", *options, decoded + "GROUP BY key", status=1).stderr
        expect(b"offset 4: the bytes do not fit" in said, f"{said}")
    said = client.run("sql", "SELECT value ->> 'who' FROM avro", status=1).stderr
    expect(b"decode(value) gives it as JSON" in said, f"{said}")
    into = ("sql", "--into", "plain", "-g", "plain", "--dead-letter", "unfit",
            "SELECT decode(value) AS value FROM avro")
    client.run(*into, status=1)
    expect(committed(client, "unfit") == [], "a missing registry is taken for the record's fault")
    client.run(*into, "--registry", url)
    until_count(client, "plain", 4)
    found = [json.loads(record["value"])["stake"] for record in committed(client, "plain")]
    expect(found == [5, 7, 1, 9], f"{found}")
    until_count(client, "unfit", 2)
    found = rows(client, "SELECT headers ->> 'moldau.offset' FROM unfit")
    expect(found == [("4",), ("5",)], f"{found}")
    node.stop()


KAFKA_TOO = (sql_queries, sql_reads_only_what_is_committed, sql_follows, sql_enriches,
             sql_sets_aside_what_the_broker_refuses)
CHECKS = (*KAFKA_TOO, sql_fetches_no_more_than_it_must, sql_mistakes, sql_prompt,
          sql_fails_if_it_knows_its_result_to_be_wrong, sql_commits_nothing_from_a_mistake_on,
          sql_copies_no_field_that_a_mask_misses, sql_writes_no_record_that_expires_at_once,
          sql_reads_a_document_that_an_operator_makes,
          sql_follows_partitions_that_are_added, sql_enriches_by_the_index,
          sql_begins_where_it_is_told, sql_gets_past_a_dead_letter_that_is_too_large,
          sql_exactly_once, sql_obeys_acls, sql_decodes)


def main():
    end_on_sigterm()
    folder = pathlib.Path(sys.argv[1]) / "sql"
    # The records' times are small numbers, which retention would take for old.
    node = Node(folder, "server", ["group.initial.rebalance.delay.ms=0", "log.retention.ms=-1",
                                   "group.min.session.timeout.ms=1000"])
    node.start()
    client = Client(folder, node.bootstrap)
    client.node = node
    return run_checks(CHECKS, client, sys.argv[2:])


if __name__ == "__main__":
    sys.exit(main())
