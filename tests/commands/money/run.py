#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Hard queries about money and time, by `moldau sql` and by DuckDB on the same records. Each must
be equal, refused or warned of. A result with a warning never counts as equal.

usage: tests/commands/money/run.py LOG_FOLDER [SEED [COUNT]]      in a Python that has DuckDB
"""

import collections
import datetime
import json
import math
import pathlib
import re
import sys
from decimal import Decimal

import duckdb

from tests.commands.client import Client, end_on_sigterm
from tests.commands.money import books
from tests.commands.money.generated import Queries
from tests.lib import ports
from tests.lib.node import Node

HERE = pathlib.Path(__file__).resolve().parent

EQUAL_SHARE_MIN = 0.8
NEEDLESS_SHARE_MAX = 0.05
QUERIES_MIN = 100
OUTCOMES = ("equal", "refused", "warned", "warned though equal", "silent")


def written_queries():
    """Each with a part of the complaint that it must get, or with ''."""
    text = re.sub(r"^--.*\n", "", (HERE / "queries.sql").read_text(encoding="utf-8"), flags=re.M)
    return [(" ".join(query.split()), complaint)
            for query, complaint in re.findall(r"([^;]+);(?:\s+-- (.*))?", text)]


def in_utc(text):
    time = datetime.datetime.fromisoformat(text)
    return time.astimezone(datetime.UTC).replace(tzinfo=None) if time.tzinfo else time


def for_moldau(query):
    query = re.sub(r"\{(.*?) ~ .*?\}", r"\1", query)
    query = re.sub(r"\b([bu]2?)\.(\w+)", r"\1.value ->> '\2'", query)
    return re.sub(r"\b([pol]2?)\.(\w+)", r"decode(\1.value) ->> '\2'", query)


def for_duckdb(query):
    query = re.sub(r"\{.*? ~ (.*?)\}", r"\1", query)
    return re.sub(r"'(\d{4}-\d\d-\d\d[^']*)'", lambda time: f"TIMESTAMP '{in_utc(time[1])}'", query)


def alike(ours, theirs):
    """Only what DuckDB itself computes as a double may differ, from its 13th digit on."""
    if isinstance(theirs, float):
        return isinstance(ours, (int, Decimal)) and math.isclose(ours, theirs, rel_tol=1e-12)
    if isinstance(theirs, datetime.date) and isinstance(ours, str):
        try:
            return in_utc(ours) == in_utc(theirs.isoformat())
        except ValueError:
            return False
    return ours == theirs


def difference(found, wanted):
    if isinstance(wanted, str):
        return f"DuckDB says {wanted}"
    for row, other in zip(found, wanted, strict=False):
        if len(row) != len(other) or not all(map(alike, row, other)):
            return f"{row}, and DuckDB has {other}"
    return f"{len(found)} rows, and DuckDB has {len(wanted)}" if len(found) != len(wanted) else ""


def by_duckdb(duck, query):
    """The rows, or the text of its refusal."""
    try:
        return duck.execute(for_duckdb(query)).fetchall()
    except duckdb.Error as error:
        return str(error).splitlines()[0]


def judge(client, query, wanted):
    """The outcome, and what led to it."""
    done = client.run("sql", "--json", "--quiet", for_moldau(query), status=None)
    said = done.stderr.decode().strip()
    if done.returncode != 0:
        refused = said and done.returncode in (1, 2)
        return "refused" if refused else "silent", f"exit {done.returncode}: {said}"
    found = [list(json.loads(line, parse_float=Decimal).values())
             for line in done.stdout.splitlines()]
    differs = difference(found, wanted)
    if "warning: " in said:
        return "warned" if differs else "warned though equal", f"{differs} {said}"
    return "silent" if differs else "equal", differs


def faults_in(client, name, cases):
    """A case is a query, DuckDB's result, and the complaint; None allows any."""
    counts = collections.Counter()
    with (client.folder / f"{name}.log").open("w", encoding="utf-8") as log:
        for query, wanted, complaint in cases:
            outcome, why = judge(client, query, wanted)
            counts[outcome] += 1
            print(f"{outcome}: {query}: {why}", file=log)
            as_noted = outcome == "equal" if complaint == "" else (complaint or "") in why
            if outcome == "silent" or not as_noted:
                yield f"{outcome}: {query}: {why}"
            elif complaint == "" and not any(any(row) for row in wanted):
                yield f"an empty result proves nothing: {query}"
    print(f"{len(cases)} {name} queries:", ", ".join(f"{counts[one]} {one}" for one in OUTCOMES))
    if counts["equal"] < EQUAL_SHARE_MIN * max(len(cases), QUERIES_MIN):
        yield f"too few of the {name} queries are equal"
    if counts["warned though equal"] > NEEDLESS_SHARE_MAX * len(cases):
        yield f"too many of the {name} queries get a needless warning"


def main(logs, seed=1, count=200):
    end_on_sigterm()
    folder = pathlib.Path(logs) / "money"
    node = Node(folder, "server", [f"moldau.registry.listener=127.0.0.1:{ports.free_ports(1)[0]}"])
    node.start()
    client = Client(folder, node.bootstrap)
    duck = duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})
    books.fill(client, duck)
    written = [(query, by_duckdb(duck, query), complaint) for query, complaint in written_queries()]
    queries = Queries(int(seed))
    drawn = [queries.query() for _ in range(int(count))]
    # DuckDB is no judge where its decimals overflow.
    generated = [(query, wanted, None) for query in drawn
                 if not isinstance(wanted := by_duckdb(duck, query), str)]
    faults = [*faults_in(client, "written", written), *faults_in(client, "random", generated)]
    passed = len(written) + len(generated) - len(faults)
    print(*(f"FAIL  {fault}" for fault in faults),
          f"{passed} passed, {len(faults)} failed, 0 skipped", sep="\n")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
