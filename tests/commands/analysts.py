#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Queries as analysts write them, by `moldau sql` and by DuckDB over the same records. Each must
give DuckDB's rows without a warning; one that means something else in SQLite must warn or fail.

usage: tests/commands/analysts.py LOG_FOLDER      in a Python that has DuckDB
"""

import json
import math
import pathlib
import random
import re
import sys

import duckdb

from tests.commands.client import Client, end_on_sigterm
from tests.lib.node import Node

START_MS = 1_769_817_600_000  # 2026-01-31

# DuckDB's ->> gives text and binds loosely. So {o.total} is a field in the dialect of each, and
# these are its types there.
TYPES = {"id": "BIGINT", "customer": "BIGINT", "total": "DOUBLE", "ms": "BIGINT",
         "größe": "BIGINT", "paid": "BOOLEAN", "404": "BIGINT", "$.items[0].qty": "BIGINT",
         "at": "BIGINT"}
WHEN = "epoch_ms(timestamp)"

# One text for both, or ours and DuckDB's.
SAME = [
    "SELECT count(*), count(DISTINCT key), min(o.offset), max(timestamp) FROM orders o",
    "SELECT {o.status}, count(*), sum({o.total}) FROM orders o GROUP BY 1 ORDER BY 1",
    "SELECT {o.$.address.city} AS city, avg(CAST({o.total} AS DOUBLE)) FROM orders o "
    "GROUP BY city ORDER BY city",
    "SELECT count(*) FROM orders o WHERE {o.$.address.city} = 'Plzeň'",
    "SELECT sum({o.größe}), sum({o.404}) FROM orders o",
    "SELECT {o.service.name}, count(*) FROM orders o GROUP BY 1 ORDER BY 1",
    "SELECT headers ->> 'trace.kind', count(*) FROM orders GROUP BY 1 ORDER BY 1",
    "SELECT count({o.coupon}), sum(CASE WHEN {o.coupon} IS NULL THEN 1 END) FROM orders o",
    "SELECT coalesce({o.coupon}, 'none'), count(*) FROM orders o GROUP BY 1 ORDER BY 1",
    "SELECT {o.id}, {o.total} FROM orders o ORDER BY 2 DESC, 1 LIMIT 5",
    "SELECT count(*) FROM orders o WHERE {o.total} = 19.99 OR {o.total} BETWEEN 100 AND 150.5",
    "SELECT count(*) FROM orders o WHERE {o.paid} AND {o.status} NOT IN ('new', 'lost', 'x')",
    "SELECT 100.0 * count(*) FILTER (WHERE {o.paid} = true) / count(*) FROM orders o",
    "SELECT key, count(*) AS n FROM orders GROUP BY key HAVING n > 25 ORDER BY n, key",
    "SELECT median({o.ms}), median({o.total}) FROM orders o",
    "SELECT var_pop({o.total}) FROM orders o",
    "SELECT {o.status}, stddev({o.ms}), var_pop(CAST({o.total} AS DOUBLE)) FROM orders o "
    "GROUP BY 1 ORDER BY 1",
    "SELECT variance({o.at}), stddev_pop({o.ms}) FROM orders o",
    ("SELECT percentile_cont({o.ms}, 0.95), percentile({o.ms}, 99.9) FROM orders o",
     "SELECT quantile_cont({o.ms}, 0.95), quantile_cont({o.ms}, 0.999) FROM orders o"),
    ("SELECT key, percentile_disc({o.ms}, 0.9) FROM orders o GROUP BY 1 ORDER BY 1",
     "SELECT key, quantile_disc({o.ms}, 0.9) FROM orders o GROUP BY 1 ORDER BY 1"),
    "SELECT median({o.ms}) OVER (ORDER BY {o.id} ROWS 9 PRECEDING) FROM orders o ORDER BY {o.id}",
    "SELECT {o.id}, sum({o.total}) OVER (PARTITION BY key ORDER BY {o.id}) FROM orders o "
    "ORDER BY 1",
    "SELECT max(gap) FROM (SELECT timestamp - lag(timestamp) OVER (PARTITION BY key ORDER BY "
    "timestamp) AS gap FROM orders)",
    ("SELECT date(timestamp), count(*) FROM orders GROUP BY 1 ORDER BY 1",
     f"SELECT CAST({WHEN} AS DATE), count(*) FROM orders GROUP BY 1 ORDER BY 1"),
    ("SELECT strftime('%H', {o.at}), count(*) FROM orders o GROUP BY 1 ORDER BY 1",
     "SELECT strftime(epoch_ms({o.at}), '%H'), count(*) FROM orders o GROUP BY 1 ORDER BY 1"),
    ("SELECT time_bucket('7 hours', timestamp), count(*) FROM orders GROUP BY 1 ORDER BY 1",
     f"SELECT time_bucket(INTERVAL '7 hours', {WHEN}), count(*) FROM orders GROUP BY 1 ORDER BY 1"),
    ("SELECT date_trunc('week', timestamp), date_trunc('month', timestamp), count(*) FROM orders "
     "GROUP BY 1, 2 ORDER BY 1, 2",
     f"SELECT date_trunc('week', {WHEN}), date_trunc('month', {WHEN}), count(*) FROM orders "
     "GROUP BY 1, 2 ORDER BY 1, 2"),
    ("SELECT count(*) FROM orders WHERE timestamp >= unixepoch('2026-02-02') * 1000",
     f"SELECT count(*) FROM orders WHERE {WHEN} >= '2026-02-02'"),
    "SELECT {o.ms} - {o.ms} % 100 AS bucket, count(*) FROM orders o GROUP BY 1 ORDER BY 1",
    "SELECT upper({o.$.address.city}), lower({o.$.address.city}) FROM orders o GROUP BY 1, 2 "
    "ORDER BY 1",
    "SELECT concat({o.status}, '/', {o.coupon}), concat_ws('-', key, {o.coupon}) FROM orders o "
    "ORDER BY {o.id}",
    "SELECT count(*) FROM orders o WHERE {o.note} LIKE '%😀%'",
    ("SELECT count(*) FROM orders WHERE value LIKE '%Plzeň%'",
     "SELECT count(*) FROM orders o WHERE {o.$.address.city} = 'Plzeň'"),
    (r"SELECT count(*) FROM orders o WHERE {o.note} REGEXP '^code \d+5 '",
     r"SELECT count(*) FROM orders o WHERE regexp_matches({o.note}, '^code \d+5 ')"),
    "SELECT regexp_extract({c.email}, '@(.+)$', 1), count(*) FROM customers c GROUP BY 1 "
    "ORDER BY 1",
    r"SELECT regexp_replace({o.note}, '\d', '#', 'g'), regexp_replace({o.note}, '(\d)', '<\1>') "
    "FROM orders o ORDER BY {o.id}",
    "SELECT sum(json_array_length(value, '$.items')), sum({o.$.items[0].qty}) FROM orders o",
    "SELECT i.value ->> 'sku', sum(CAST(i.value ->> 'qty' AS INTEGER)) FROM orders o, "
    "json_each(o.value, '$.items') i GROUP BY 1 ORDER BY 1",
    "SELECT sum(CAST({o.cents} AS INTEGER)), max(CAST({o.cents} AS INTEGER)) FROM orders o",
    "SELECT {c.tier}, sum({o.total}) FROM orders o JOIN customers c ON {c.email} = {o.email} "
    "GROUP BY 1 ORDER BY 1",
    "SELECT count(*) FROM orders o JOIN customers c ON CAST(c.key AS INTEGER) = {o.customer}",
    "SELECT count(*), count(c.key) FROM orders o LEFT JOIN customers c ON c.key = "
    "CAST({o.customer} AS INTEGER)",
    "SELECT c.key FROM customers c WHERE NOT EXISTS (SELECT 1 FROM orders o WHERE {o.email} = "
    "{c.email}) ORDER BY 1",
    "WITH spent AS (SELECT {o.email} AS email, sum({o.total}) AS total FROM orders o GROUP BY 1), "
    "people AS (SELECT {c.email} AS email, {c.tier} AS tier FROM customers c) "
    "SELECT tier, max(total) FROM spent JOIN people USING (email) GROUP BY 1 ORDER BY 1",
    ("SELECT key, {o.status} FROM latest.orders o ORDER BY 1",
     "SELECT key, arg_max({o.status}, timestamp) FROM orders o GROUP BY 1 ORDER BY 1"),
]

WARNED = [
    ("SELECT sum({o.ms}) / count(*) FROM orders o", "drops the fraction"),
    ("SELECT sum({o.totl}) FROM orders o", "has the field 'totl'"),
]
REFUSED = [
    ("SELECT max({o.cents}) FROM orders o", "holds numbers as text"),
    ("SELECT count(*) FROM orders o WHERE {o.cents} > 500", "holds text"),
    ("SELECT count(*) FROM orders o WHERE {o.customer} = '7'", "holds numbers"),
    ("SELECT count(*) FROM orders WHERE timestamp > unixepoch('2026-02-02')", "milliseconds"),
    ('SELECT sum("total") FROM orders', "is no column"),
]


def order(chance, number):
    customer = chance.randrange(45)
    fields = {
        "id": number, "customer": customer, "email": f"u{customer}@{'éb'[customer % 2]}.example",
        "status": chance.choice(["new", "sent", "lost"]), "paid": chance.random() < 0.7,
        "total": chance.choice([19.99, 20, round(chance.uniform(1, 300), 2)]),
        "cents": str(chance.randrange(2000)), "ms": int(chance.expovariate(1 / 200)),
        "at": START_MS + chance.randrange(10**9), "größe": number % 5, "404": number % 3,
        "service.name": chance.choice(["shop", "app/ios"]),
        "note": f"code {chance.randrange(200)} " + chance.choice(["😀", 'said "no"\n', ""]),
        "address": {"city": chance.choice(["Plzeň", "Köln", "Oslo"])},
        "items": [{"sku": chance.choice("aßç"), "qty": chance.randrange(1, 5)}
                  for _ in range(chance.randrange(4))]}
    if chance.random() < 0.4:
        fields["coupon"] = chance.choice(["SPRING", None])
    # As Python, JavaScript and PHP write it.
    value = json.dumps(fields, ensure_ascii=number % 3 != 1, indent=1 if number % 7 == 0 else None)
    return {"key": f"c{customer}", "timestamp": START_MS + number * 400_009,
            "value": value.replace("/", "\\/") if number % 3 == 2 else value,
            "headers": {"trace.kind": chance.choice("xy")}}


def fill(client, duck):
    chance = random.Random(1)
    customers = [{"key": f"{i:04}", "timestamp": START_MS, "headers": {}, "value": json.dumps(
        {"email": f"u{i}@{'éb'[i % 2]}.example", "tier": "abc"[i % 3]})} for i in range(5, 50)]
    for topic, records in (("orders", [order(chance, i) for i in range(1000)]),
                           ("customers", customers)):
        client.run("topic", "create", topic, "-p", "1", "-c", "retention.ms=-1")
        client.run("produce", topic, "--json-lines",
                   text="".join(json.dumps(record) + "\n" for record in records).encode())
        duck.execute(f'CREATE TABLE {topic}("offset" BIGINT, timestamp BIGINT, key TEXT, '
                     "value JSON, headers JSON)")
        file = client.folder / f"{topic}.json"
        file.write_text("".join(
            json.dumps({**record, "offset": offset, "headers": json.dumps(record["headers"])})
            + "\n" for offset, record in enumerate(records)), encoding="utf-8")
        duck.execute(f'INSERT INTO {topic} SELECT "offset", timestamp, key, value, headers '
                     "FROM read_ndjson(?)", [str(file)])


def spelled(query, for_duckdb):
    def field(match):
        text = f"{match[1]}.value ->> '{match[2]}'"
        return f"CAST({text} AS {TYPES.get(match[2], 'TEXT')})" if for_duckdb else text
    return re.sub(r"\{(\w)\.([^}]+)\}", field, query)


def alike(ours, theirs):
    if isinstance(ours, (int, float)) and theirs is not None and not isinstance(theirs, str):
        return math.isclose(ours, theirs, rel_tol=1e-9 if isinstance(ours, float) else 0)
    return ours == (None if theirs is None else str(theirs))


def fault_of(client, duck, query):
    ours, theirs = query if isinstance(query, tuple) else (query, query)
    done = client.run("sql", "--json", spelled(ours, False), status=None)
    if done.stderr or done.returncode != 0:
        return f"it says {done.stderr.decode()}"
    found = [list(json.loads(line).values()) for line in done.stdout.splitlines()]
    wanted = duck.execute(spelled(theirs, True)).fetchall()
    if len(found) != len(wanted) or not any(any(row) for row in wanted):
        return f"{len(found)} rows, and DuckDB has {wanted[:3]} of {len(wanted)}"
    for row, other in zip(found, wanted, strict=True):
        if len(row) != len(other) or not all(map(alike, row, other)):
            return f"{row}, and DuckDB has {other}"
    return None


def main():
    end_on_sigterm()
    folder = pathlib.Path(sys.argv[1]) / "analysts"
    node = Node(folder, "server")
    node.start()
    client = Client(folder, node.bootstrap)
    duck = duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})
    fill(client, duck)
    faults = [(query, fault_of(client, duck, query)) for query in SAME]
    for cases, status in (WARNED, 0), (REFUSED, 1):
        for query, words in cases:
            said = client.run("sql", spelled(query, False), status=status).stderr.decode()
            faults.append((query, None if words in said else f"it says {said!r}"))
    client.environment["TZ"] = "Europe/Nowhere"
    query = "SELECT date(0, 'localtime')"
    said = client.run("sql", query, status=1).stderr.decode()
    faults.append((query, None if "TZ is unknown" in said else f"it says {said!r}"))
    failed = [f"FAIL  {query}: {fault}" for query, fault in faults if fault]
    print(*failed, f"{len(faults) - len(failed)} passed, {len(failed)} failed, 0 skipped", sep="\n")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
