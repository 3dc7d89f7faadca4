"""The records of a bookmaker, as topics and as typed tables of DuckDB. Both get them from the same
Python values, so DuckDB sees nothing that Moldau has decoded."""

import csv
import datetime
import json
import random
from decimal import Decimal

APRIL = datetime.datetime(2026, 4, 1)
PLAYERS = ["ann", "Ann", "bob", "cyril", "dana", "émile", "žofie", "gus"]
COLUMNS = {
    "bets": "id BIGINT, player TEXT, stake DECIMAL(18,2), odds DECIMAL(9,3), cents BIGINT, "
            "bonus DECIMAL(18,2), status TEXT, live BOOLEAN, legs BIGINT, price TEXT, "
            "placed TIMESTAMP",
    "users": "name TEXT, country TEXT, cap DECIMAL(18,2), born BIGINT, grade DOUBLE",
    "payments": "id BIGINT, player TEXT, amount DECIMAL(18,2), fee DECIMAL(18,4), "
                "coins DECIMAL(38,18), kind TEXT, booked TIMESTAMP, sent TIMESTAMP, due DATE, "
                "risk DOUBLE",
    "payouts": "id BIGINT, bet BIGINT, player TEXT, amount DECIMAL(18,2), serial UBIGINT, "
               "state TEXT, paid TIMESTAMP",
    "ledger": "id BIGINT, player TEXT, amount DECIMAL(18,2), currency TEXT, points BIGINT"}
PAYOUT = """syntax = "proto3";
import "google/protobuf/timestamp.proto";
import "confluent/type/decimal.proto";
message Payout {
  enum State { OPEN = 0; PAID = 1; }
  int64 id = 1; int64 bet = 2; string player = 3; confluent.type.Decimal amount = 4;
  uint64 serial = 5; State state = 6; google.protobuf.Timestamp paid = 7;
}
"""


def decimal(precision, scale):
    return {"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": scale}


def avro(name, *more, **types):
    fields = [{"name": field, "type": kind} for field, kind in types.items()]
    return json.dumps({"type": "record", "name": name, "fields": [*fields, *more]})


PAYMENT = avro("Payment", id="long", player="string", amount=decimal(18, 2),
               fee=["null", decimal(18, 4)], coins=decimal(38, 18),
               kind={"type": "enum", "name": "Kind", "symbols": ["card", "cash", "wire"]},
               booked={"type": "long", "logicalType": "timestamp-micros"},
               sent={"type": "long", "logicalType": "timestamp-millis"},
               due={"type": "int", "logicalType": "date"}, risk="double")
OLD_ENTRY = avro("Entry", id="int", player="string", sum=decimal(18, 2))
ENTRY = avro("Entry", {"name": "amount", "type": decimal(18, 2), "aliases": ["sum"]},
             {"name": "currency", "type": "string", "default": "EUR"},
             {"name": "points", "type": "long", "default": 1}, id="long", player="string")


def scaled(digits, places):
    return Decimal(f"{digits}e-{places}")


def money(chance):
    return scaled(chance.choice([10, 20, 30, 255, 435, 500, 1999, chance.randrange(1, 10**5)]), 2)


def moment(chance):
    """Most are within a few seconds or hours of the end of March."""
    micros = chance.choice([-1, 0, 400_000, chance.randrange(-2 * 10**6, 2 * 10**6),
                            chance.randrange(-30_000, 30_000) * 10**6,
                            chance.randrange(-6 * 10**12, 10**12)])
    return APRIL + datetime.timedelta(microseconds=micros)


def bet(chance, number):
    stake = money(chance)
    return {"id": number, "player": chance.choice(PLAYERS), "stake": stake,
            "odds": scaled(chance.choice([1100, 1500, 2675, chance.randrange(1001, 9000)]), 3),
            "cents": int(stake * 100), "bonus": chance.choice([None, money(chance)]),
            "status": chance.choice(["won", "lost", "open", "Won"]), "live": chance.random() < 0.3,
            "legs": chance.randrange(4), "price": str(money(chance)), "placed": moment(chance)}


def payment(chance, number):
    sent = moment(chance)
    fields = {"id": 2**53 + number, "player": chance.choice(PLAYERS),
              "amount": money(chance) * chance.choice([1, 1, -1]),
              "fee": chance.choice([None, scaled(chance.randrange(1, 400) * 50, 4)]),
              "coins": scaled(chance.choice([1, 1, -1, 12]) * 10**18 + chance.randrange(6), 18),
              "kind": chance.choice(["card", "cash", "wire"]), "booked": moment(chance),
              "sent": sent.replace(microsecond=sent.microsecond // 1000 * 1000),
              "due": datetime.date(2024, 1, 28) + datetime.timedelta(chance.randrange(35)),
              "risk": chance.random()}
    # An account that is balanced, and one that no double holds.
    special = [("even", 10), ("even", 20), ("even", -30), ("whale", 1234567890123456),
               ("whale", 9007199254740993), ("whale", 9007199254740992)]
    if number < len(special):
        fields.update(player=special[number][0], amount=scaled(special[number][1], 2))
    return fields


def payout(chance, number):
    return {"id": 2**62 + number, "bet": chance.randrange(200), "player": chance.choice(PLAYERS),
            "amount": money(chance), "serial": 2**64 - 1 - number,
            "state": chance.choice(["OPEN", "PAID"]), "paid": moment(chance)}


def json_of(value, minutes_east):
    if isinstance(value, Decimal):
        return f"{value:f}"
    if isinstance(value, datetime.datetime):
        zone = datetime.timezone(datetime.timedelta(minutes=minutes_east))
        zoned = value.replace(tzinfo=datetime.UTC).astimezone(zone)
        return json.dumps(zoned.isoformat().replace("+00:00", "Z"))
    return json.dumps(value, default=str)


def produce(client, topic, rows, schema=None):
    options = []
    if schema:
        file = client.folder / ("schema.avsc" if schema.startswith("{") else "schema.proto")
        file.write_text(schema, encoding="utf-8")
        client.run("schema", "add", f"{topic}-value", str(file))
        options = ["--schema", f"{topic}-value"]
    lines = ""
    for number, row in enumerate(rows):
        zone = 0 if schema else [0, 120, -300, 330][number % 4]
        members = (f'"{name}":{json_of(value, zone)}' for name, value in row.items()
                   if schema or value is not None or number % 2)
        lines += "{" + ",".join(members) + "}\n"
    client.run("produce", topic, *options, text=lines.encode())


def fill(client, duck):
    chance = random.Random(1)
    tables = {
        "bets": [bet(chance, i) for i in range(200)],
        "users": [{"name": name, "country": ["CZ", "DE", None][i % 3], "cap": money(chance),
                   "born": [0, -315_619_200_001, 157_766_400_000, 946_684_799_999][i % 4],
                   "grade": [0.1 + 0.2, 0.3, 1e15 + 2, 7.0][i % 4]}
                  for i, name in enumerate(PLAYERS[1:] + ["idle"])],
        "payments": [payment(chance, i) for i in range(150)],
        "payouts": [payout(chance, i) for i in range(60)],
        "ledger": [{"id": i, "player": chance.choice(PLAYERS), "amount": money(chance),
                    "currency": "EUR" if i < 40 else "CZK", "points": 1 if i < 30 else i}
                   for i in range(60)]}
    for topic, rows in tables.items():
        client.run("topic", "create", topic, "-p", "1")
        file = client.folder / f"{topic}.csv"
        with file.open("w", encoding="utf-8", newline="") as out:
            csv.writer(out).writerows(row.values() for row in rows)
        duck.execute(f"CREATE TABLE {topic}({COLUMNS[topic]})")
        duck.execute(f"COPY {topic} FROM '{file}' (HEADER false, AUTO_DETECT false)")
    for topic, schema in (("bets", None), ("users", None), ("payments", PAYMENT),
                          ("payouts", PAYOUT)):
        produce(client, topic, tables[topic], schema)
    produce(client, "ledger", [{"id": row["id"], "player": row["player"], "sum": row["amount"]}
                               for row in tables["ledger"][:30]], OLD_ENTRY)
    produce(client, "ledger", tables["ledger"][30:], ENTRY)
