"""Random queries over the tables of books.py. Each has one right order of rows."""

import random

# By alias: the table, its exact numbers, its times and its texts.
TABLES = {"b": ("bets", ["stake", "odds", "cents", "bonus"], ["placed"], ["player", "status"]),
          "p": ("payments", ["amount", "fee", "coins"], ["booked", "sent"], ["player", "kind"]),
          "o": ("payouts", ["amount", "bet"], ["paid"], ["player", "state"]),
          "l": ("ledger", ["amount", "points"], [], ["player", "currency"])}
NUMBERS = ["0.1", "0.30", "2.55", "19.99", "1.5", "5", "100", "1.000000000000000002"]
TIMES = ["'2026-04-01T00:00:00Z'", "'2026-04-01T02:00:00+02:00'", "'2026-04-01 00:00:00'",
         "'2026-03-31T23:59:59.999999Z'", "'2026-03-31T19:00:00.4-05:00'", "'2026-04-01'"]
SIGNS = ["=", "<>", "<", "<=", ">", ">="]


class Queries:
    def __init__(self, seed):
        self.pick = random.Random(seed).choice

    def field(self, alias, kind):
        return f"{alias}.{self.pick(TABLES[alias][kind])}"

    def number(self, alias, depth=2):
        if depth == 0 or self.pick([True, False, False]):
            return self.field(alias, 1)
        a, b = self.number(alias, depth - 1), self.number(alias, depth - 1)
        short = self.pick(NUMBERS[:-1])
        return self.pick([
            f"({a} + {b})", f"({a} - {b})", f"({a} - {short})", f"({a} * {short})",
            f"({a} % {short})", f"abs({a})", f"(-({a}))", f"round({a}, 1)", f"floor({a} + 0.0)",
            f"coalesce({a}, 0)", f"nullif({a}, {short})", f"CAST({a} AS DECIMAL(18, 1))",
            f"CASE WHEN {self.condition(alias, 0)} THEN {a} ELSE {b} END"])

    def ordered(self, alias):
        if TABLES[alias][2] and self.pick([True, False, False]):
            return self.field(alias, 2)
        return self.number(alias)

    def condition(self, alias, depth=1):
        a, sign = self.number(alias, depth), self.pick(SIGNS)
        choices = [f"{a} {sign} {self.pick(NUMBERS)}", f"{a} {sign} {self.number(alias, depth)}",
                   f"{a} BETWEEN 0.3 AND {self.pick(NUMBERS[2:])}",
                   f"{a} {self.pick(['IN', 'NOT IN'])} (0.2, 4.35, {self.pick(NUMBERS)})",
                   f"{alias}.player {sign} 'bob'"]
        if TABLES[alias][2]:
            choices += [f"{self.field(alias, 2)} {sign} {self.pick(TIMES)}"] * 3
        if depth > 0:
            choices.append(f"({self.condition(alias, 0)} {self.pick(['OR', 'AND NOT'])} "
                           f"{self.condition(alias, 0)})")
        return self.pick(choices)

    def aggregate(self, alias):
        number, ordered = self.number(alias), self.ordered(alias)
        return self.pick([f"sum({number})", f"sum(DISTINCT {number})", f"min({ordered})",
                          f"max({ordered})", f"count(DISTINCT {ordered})",
                          f"sum({number}) FILTER (WHERE {self.condition(alias)})"])

    def group(self, alias):
        choices = [self.field(alias, 3), self.ordered(alias)]
        if TABLES[alias][2]:
            unit = self.pick(["second", "hour", "day", "week", "month", "quarter"])
            choices.append(f"date_trunc('{unit}', {self.field(alias, 2)})")
        return self.pick(choices)

    def query(self):
        a = self.pick("bbppol")
        z = self.pick([alias for alias in TABLES if alias != a])
        table, other = f"{TABLES[a][0]} {a}", f"{TABLES[z][0]} {z}"
        rows = f"FROM {table} WHERE {self.condition(a)}"
        order = self.pick(["", " DESC", " NULLS LAST", " DESC NULLS FIRST"])
        kind = self.pick([1, 2]) if "l" not in (a, z) else 1
        return self.pick([
            f"SELECT count(*), {self.aggregate(a)}, {self.aggregate(a)} {rows}",
            f"SELECT {self.group(a)}, {self.aggregate(a)} {rows} GROUP BY 1 ORDER BY 1{order}",
            f"SELECT {a}.id, {self.number(a)} {rows} ORDER BY {self.ordered(a)}{order}, 1 LIMIT 20",
            f"SELECT sum({self.number(a)}) OVER (PARTITION BY {self.group(a)} ORDER BY "
            f"{self.ordered(a)}{order}) {rows} ORDER BY {a}.id",
            f"SELECT count(*), {self.aggregate(z)} FROM {table} {self.pick(['', 'LEFT '])}JOIN "
            f"{other} ON {self.field(a, kind)} = {self.field(z, kind)} WHERE {self.condition(a)}",
            f"WITH t AS {self.pick(['', 'MATERIALIZED '])}(SELECT {self.number(a)} AS x, "
            f"{self.ordered(a)} AS y {rows}) SELECT sum(x), max(y), count(DISTINCT y) FROM t",
            f"SELECT {self.field(a, kind)} {rows} {self.pick(['UNION', 'EXCEPT', 'INTERSECT'])} "
            f"SELECT {self.field(z, kind)} FROM {other} ORDER BY 1{order}"])
