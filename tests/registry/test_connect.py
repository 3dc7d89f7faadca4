"""Schemas as Confluent's converters write them for a table, before and after ALTER TABLE."""

import json

from tests.registry.registries import (
    consume, expect_equal, expect_in, framed, put, register, registry_cluster,
)

DECIMAL = "org.apache.kafka.connect.data.Decimal"
MONTHS = """SELECT date(date_trunc('month', decode(value) ->> 'booked')) AS month,
                   sum(decode(value) ->> 'amount') AS amount FROM t GROUP BY 1 ORDER BY 1"""


def expect_months(cluster):
    done = cluster.run("sql", "--json", MONTHS)
    expect_equal([json.loads(line) for line in done.stdout.splitlines()],
                 [{"month": "2026-01-01", "amount": 12.5}, {"month": "2026-02-01", "amount": 0.25}])
    expect_equal(done.stderr, "")


def test_avro_follows_altered_columns(folder):
    def table(kind, time, scale):
        amount = {"type": "bytes", "logicalType": "decimal", "precision": 64, "scale": scale,
                  "connect.name": DECIMAL, "connect.parameters": {"scale": str(scale)}}
        booked = {"type": kind, "connect.name": f"io.debezium.time.{time}"}
        return {"type": "record", "name": "Value", "fields": [
            {"name": name, "type": ["null", column], "default": None}
            for name, column in (("booked", booked), ("amount", amount))]}

    with registry_cluster(folder) as cluster:
        register(cluster[1], "t-value", table("int", "Date", 2))
        cluster.run("produce", "t", "--schema", "t-value", text='{"booked":20484,"amount":12.5}')
        register(cluster[1], "t-value", table("long", "Timestamp", 4))
        register(cluster[1], "t-value", table("long", "MicroTimestamp", 127))
        cluster.run("produce", "t", "--schema", "t-value",
                    text='{"booked":"2026-02-01T00:00:00","amount":0.25}')
        expect_months(cluster)
        later = "SELECT decode(value) ->> 'booked' + 1 FROM t"
        expect_in("stored in different units", cluster.run("sql", later, status=1).stderr)
        lines = consume(cluster, "t", "--decode", "--json").stdout
        expect_equal([json.loads(line)["value"]["booked"] for line in lines.splitlines()],
                     [20484, 20485 * 86_400_000_000])
        cluster.run("produce", "copy", "--json-lines", "--schema", "t-value", text=lines)
        expect_equal(consume(cluster, "copy", "--decode").stdout,
                     consume(cluster, "t", "--decode").stdout)


def test_a_query_that_computes_with_the_stored_count_keeps_its_result(folder):
    booked, paid = "decode(value) ->> 'booked'", "decode(value) ->> 'paid'"
    results = {
        f"SELECT {booked} AS x FROM t": 20484,
        f"SELECT typeof({booked}) || ({booked}) AS x FROM t": "integer20484",
        f"SELECT {booked} AS x FROM t WHERE {booked} = '2026-01-31'": 20484,
        f"SELECT count(*) AS x FROM t WHERE {booked} = decode(value) ->> 'plain'": 1,
        f"SELECT date({booked}, '+1 day') AS x FROM t": "2026-02-01",
        f"SELECT strftime('%Y', {booked}) + 1 AS x FROM t": 2027,
        f"SELECT date({booked} * 86400, 'unixepoch') AS x FROM t": "2026-01-31",
        f"SELECT date(86400 * ({booked}), 'unixepoch') AS x FROM t": "2026-01-31",
        f"SELECT max({booked}) - 20000 AS x FROM t": 484,
        f"SELECT count(*) AS x FROM t WHERE {booked} = 20484": 1,
        f"SELECT count(*) AS x FROM t WHERE {booked} > 20000": 1,
        f"SELECT count(*) AS x FROM t WHERE {booked} > 20484": 0,
        f"SELECT day + 1 AS x FROM (SELECT {booked} AS day FROM t)": 20485,
        "SELECT json_extract(decode(value), '$.booked') + 1 AS x FROM t": 20485,
        f"SELECT datetime({paid} / 1000, 'unixepoch') AS x FROM t": "2001-09-09 01:46:40",
        f"SELECT count(*) AS x FROM t WHERE {paid} > timestamp": 0,
    }
    with registry_cluster(folder) as cluster:
        register(cluster[1], "t-value", {"type": "record", "name": "Value", "fields": [
            {"name": "booked", "type": {"type": "int", "connect.name": "io.debezium.time.Date"}},
            {"name": "paid",
             "type": {"type": "long", "connect.name": "io.debezium.time.Timestamp"}},
            {"name": "plain", "type": "int"}]})
        cluster.run("produce", "t", "--schema", "t-value",
                    text='{"booked":20484,"paid":1000000000000,"plain":20484}')
        for query, result in results.items():
            done = cluster.run("sql", "--json", query)
            expect_equal((query, json.loads(done.stdout)["x"], done.stderr), (query, result, ""))


def test_json_schema_follows_altered_columns(folder):
    def table(booked, scale):
        amount = {"type": "number", "title": DECIMAL, "connect.type": "bytes",
                  "connect.parameters": {"scale": str(scale)}}
        return {"type": "object", "properties": {"booked": booked, "amount": amount}}

    date = {"type": "integer", "title": "io.debezium.time.Date", "connect.type": "int32"}
    with registry_cluster(folder) as cluster:
        old = register(cluster[1], "t-value", table(date, 2), "JSON")
        new = register(cluster[1], "t-value", table({"oneOf": [{"type": "null"}, date]}, 3), "JSON")
        put(cluster, "t", framed(old, b'{"booked":20484,"amount":"BOI="}'),
            framed(new, b'{"booked":20485,"amount":"APo="}'))
        expect_months(cluster)


def test_protobuf_has_dates_as_messages(folder):
    table = """syntax = "proto3";
        import "google/type/date.proto"; import "confluent/type/decimal.proto";
        message Value { google.type.Date booked = 1; confluent.type.Decimal amount = 2; }"""
    rows = [{"booked": {"year": 2026, "month": month, "day": 1}, "amount": amount}
            for month, amount in ((1, 12.5), (2, 0.25))]
    with registry_cluster(folder) as cluster:
        register(cluster[1], "t-value", table, "PROTOBUF")
        cluster.run("produce", "t", "--schema", "t-value", text="\n".join(map(json.dumps, rows)))
        expect_months(cluster)
        printed = consume(cluster, "t", "--decode").stdout
        expect_equal([json.loads(line) for line in printed.splitlines()], rows)
