"""One table goes through a program's CSV and `produce --csv`, and comes back with equal values."""

import datetime
import decimal
import json

from tests.exports import databases
from tests.lib.harness import expect, thorough
from tests.registry.registries import (
    consume, expect_equal, expect_in, put, register, registry_cluster,
)

NAMES = ["id", "note", "paid", "amount", "ratio", "placed", "day"]
NOTES = ["Ann", "", None, " both ends ", " ", 'a,b;c|d\t"e"', "one\r\ntwo\nthree\rfour", "Zoë €",
         "\\N", "C:\\new\\\\", "=1+1", "'=1,1", '"quoted"', "NULL"]
VALUES = [(True, "12345678901234567890.123456789012345678", 1e15, "2026-01-31 12:00:00.25",
           "2026-01-31"),
          (False, "-0.10", 1.5e-07, "1850-01-01 00:00:00", "0001-01-01"),
          (None,) * 5]
ROWS = [*((i, note, *VALUES[i % len(VALUES)]) for i, note in enumerate(NOTES)), (None,) * 7]

AVRO = {"type": "record", "name": "Row", "fields": [
    {"name": name, "type": ["null", kind]} for name, kind in zip(NAMES, [
        "long", "string", "boolean",
        {"type": "bytes", "logicalType": "decimal", "precision": 40, "scale": 18}, "double",
        {"type": "long", "logicalType": "timestamp-micros"},
        {"type": "int", "logicalType": "date"}], strict=True)]}
PROTOBUF = """syntax = "proto3"; import "google/protobuf/timestamp.proto";
    import "google/type/date.proto"; import "confluent/type/decimal.proto";
    message Row { optional int64 id = 1; optional string note = 2; optional bool paid = 3;
      confluent.type.Decimal amount = 4; optional double ratio = 5;
      google.protobuf.Timestamp placed = 6; google.type.Date day = 7; }"""
JSON_SCHEMA = {"type": "object", "properties": {
    name: {"type": [kind, "null"]} for name, kind in zip(NAMES, [
        "integer", "string", "boolean", "number", "number", "string", "string"], strict=True)}}
SCHEMAS = {"AVRO": AVRO, "PROTOBUF": PROTOBUF, "JSON": JSON_SCHEMA}


def instant(text):
    time = datetime.datetime.fromisoformat(text)
    return time if time.tzinfo else time.replace(tzinfo=datetime.UTC)


def meaning(row):
    """The values of a row, whether they are text or typed."""
    def truth(value):
        return {"t": True, "1": True, "true": True, "f": False, "0": False, "false": False,
                True: True, False: False}[value]

    def day(value):
        return datetime.date(**value).isoformat() if isinstance(value, dict) else value

    readers = int, str, truth, decimal.Decimal, float, instant, day
    return [None if value is None else read(value)
            for read, value in zip(readers, row, strict=True)]


def inserts(text_literal):
    def literal(value):
        if isinstance(value, str):
            return text_literal(value)
        return "NULL" if value is None else str(value)

    return "".join(f"INSERT INTO t VALUES ({', '.join(map(literal, row))});\n" for row in ROWS)


class Loader:
    def __init__(self, cluster, folder):
        self.cluster, self.folder, self.loads = cluster, folder, 0
        for kind, schema in SCHEMAS.items():
            register(cluster[1], kind, schema, kind)

    def load(self, export, *options):
        """The records, and the warnings."""
        self.loads += 1
        topic = f"t{self.loads}"
        path = self.folder / f"{topic}.csv"
        path.write_bytes(export)
        self.cluster.create_topic(topic, 1)
        said = self.cluster.run("produce", topic, path, "--csv", *options).stderr
        lines = consume(self.cluster, topic, "--decode").stdout.split("\n")[:-1]
        return ([json.loads(line, parse_float=decimal.Decimal) for line in lines],
                [line for line in said.splitlines() if "warning" in line])

    def expect_table(self, export, dialect, rows=ROWS, warnings=()):
        """Loads it in each format. Without the dialect, the command names a line in doubt."""
        wanted = list(map(meaning, rows))
        for kind in None, *SCHEMAS:
            records, said = self.load(export, "--dialect", dialect,
                                      *(["--schema", kind] if kind else []))
            expect_equal((kind, [meaning(map(one.get, NAMES)) for one in records]), (kind, wanted))
            expect_equal([line for line in said if not any(one in line for one in warnings)], [])
            types = {type(one.get("paid")) for one in records} - {type(None)}
            expect_equal(types, {bool if kind else str})
        path = self.folder / f"t{self.loads}.csv"
        expect_in(".csv, line ", self.cluster.run("produce", "guessed", path, "--csv",
                                                  status=None).stderr)

    def expect_notes(self, export, *options):
        expect_equal(self.load(export, *options)[0], [{"note": row[1]} for row in ROWS])


def test_sql_prints_what_produce_loads(folder):
    with registry_cluster(folder) as cluster:
        loader = Loader(cluster, folder)
        cluster.create_topic("source", 1)
        put(cluster, "source", *(json.dumps(dict(zip(NAMES, row, strict=True))).encode()
                                 for row in ROWS))

        def export(*names):
            query = ", ".join(f"value ->> '{name}' AS {name}" for name in names)
            return databases.output_of(cluster.binary, "sql", "--bootstrap", cluster.bootstrap,
                                       "--csv", f"SELECT {query} FROM source")

        loader.expect_table(export(*NAMES), "moldau", warnings=["has no zone"])
        loader.expect_notes(export("note"), "--dialect", "moldau")


@thorough
def test_postgresql(folder):
    with registry_cluster(folder) as cluster, databases.postgresql(folder) as psql:
        loader = Loader(cluster, folder)
        psql("SET timezone = UTC; CREATE TABLE t (id bigint, note text, paid boolean, "
             "amount numeric, ratio float8, placed timestamptz, day date);\n"
             + inserts(lambda text: f"convert_from('\\x{text.encode().hex()}', 'UTF8')"
                       if text in NOTES else f"'{text}'"))
        for zone, more in ("UTC", ""), ("Asia/Kolkata", ", FORCE_QUOTE *"):
            loader.expect_table(
                psql(f"SET timezone = '{zone}'; COPY t TO STDOUT (FORMAT csv, HEADER{more})"),
                "postgresql")
        loader.expect_notes(psql("COPY (SELECT note FROM t) TO STDOUT CSV HEADER"),
                            "--dialect", "postgresql")
        # psql prints the empty string as it prints null.
        loader.expect_table(psql("SELECT * FROM t", "--csv"), "postgresql",
                            [(row[0], row[1] or None, *row[2:]) for row in ROWS])

        endless = psql("COPY (SELECT 1 AS id, 'infinity'::timestamptz AS placed, "
                       "'-Infinity'::float8 AS ratio) TO STDOUT CSV HEADER")
        expect_equal(loader.load(endless),
                     ([{"id": "1", "placed": "infinity", "ratio": "-Infinity"}], []))
        said = cluster.run("produce", "endless", "--csv", "--schema", "PROTOBUF",
                           text=endless.decode(), status=2).stderr
        expect("line 2" in said and "an infinite time" in said, said)


@thorough
def test_mysql(folder):
    with registry_cluster(folder) as cluster, databases.mysql(folder) as (mysql, home):
        loader = Loader(cluster, folder)
        mysql("CREATE TABLE t (id bigint, note text, paid boolean, amount decimal(40, 18), "
              "ratio double, placed datetime(6), day date);\n"
              + inserts(lambda text: f"CONVERT(x'{text.encode().hex()}' USING utf8mb4)"))
        header = ", ".join(f"'{name}'" for name in NAMES)
        for number, form in enumerate([
                "", "FIELDS TERMINATED BY ',' OPTIONALLY ENCLOSED BY '\"'",
                "FIELDS TERMINATED BY ';' ENCLOSED BY '\"' LINES TERMINATED BY '\\r\\n'"]):
            mysql(f"SELECT {header} UNION ALL SELECT * FROM t "
                  f"INTO OUTFILE '{home}/{number}' {form}")
            loader.expect_table((home / str(number)).read_bytes(), "mysql",
                                warnings=["has no zone"])
        # The client prints the text NULL as it prints null.
        loader.expect_table(mysql("SELECT * FROM t"), "mysql-batch",
                            [[None if value == "NULL" else value for value in row] for row in ROWS],
                            ["has no zone", "is taken for null"])

        mysql(f"SELECT * FROM t INTO OUTFILE '{home}/nameless'")
        said = cluster.run("produce", "nameless", home / "nameless", "--csv", "--dialect", "mysql",
                           status=2).stderr
        expect_in("put a row of column names above the data", said)


@thorough
def test_sqlite(folder):
    table = (f"CREATE TABLE t ({', '.join(NAMES)});\n"
             + inserts(lambda text: f"CAST(x'{text.encode().hex()}' AS TEXT)"))

    def export(query):
        return databases.output_of("sqlite3", "-csv", "-header", text=f"{table}{query};")

    with registry_cluster(folder) as cluster:
        loader = Loader(cluster, folder)
        loader.expect_table(export("SELECT * FROM t"), "sqlite", warnings=["has no zone"])
        loader.expect_notes(export("SELECT note FROM t"), "--dialect", "sqlite")
