"""Generated Avro schemas: our verdicts against Apache Avro's, and our bytes against fastavro's."""

import base64
import copy
import datetime
import decimal
import io
import itertools
import json
import math
import random
import struct
import uuid

import avro.compatibility
import avro.schema
import fastavro

from tests.serde import driver, java

PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)


def kind(schema):
    if isinstance(schema, list):
        return "union"
    return schema if isinstance(schema, str) else schema["type"]


class Generator:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.numbers = itertools.count()
        self.named = {}

    def schema(self, depth=0):
        pick = self.random
        nested = ["record", "record", "array", "map", "union", "union"] if depth < 4 else []
        leaves = ["primitive"] * 4 + ["enum", "fixed", "again"] if depth > 0 else []
        choice = pick.choice(nested + leaves)
        if choice == "again" and self.named:
            return pick.choice(list(self.named))
        if choice in ("primitive", "again"):
            return pick.choice(PRIMITIVES)
        if choice in ("array", "map"):
            key = "items" if choice == "array" else "values"
            return {"type": choice, key: self.schema(depth + 1)}
        if choice == "union":
            return self.union(depth)
        name = f"{pick.choice(['a', 'a.b'])}.T{next(self.numbers)}"
        schema = {"type": choice, "name": name}
        if choice == "enum":
            schema["symbols"] = pick.sample("ABCDE", pick.randint(1, 4))
        elif choice == "fixed":
            schema["size"] = pick.randint(1, 5)
        else:
            schema["fields"] = [self.field(depth) for _ in range(pick.randint(1, 4))]
            if pick.random() < 0.2:
                schema["fields"].append({"name": "next", "type": ["null", name]})
        self.named[name] = schema
        return schema

    def field(self, depth):
        return {"name": f"f{next(self.numbers)}", "type": self.schema(depth + 1)}

    def union(self, depth):
        branches = {}
        for _ in range(self.random.randint(1, 4)):
            before = dict(self.named)
            branch = self.schema(depth + 1)
            label = branch.get("name", kind(branch)) if isinstance(branch, dict) else kind(branch)
            if label == "union" or label in branches:
                self.named = before
            else:
                branches[label] = branch
        return list(branches.values()) or ["null"]

    def value(self, schema, depth=0):
        """As fastavro takes it, and as plain JSON."""
        pick = self.random
        schema = self.named.get(schema, schema) if isinstance(schema, str) else schema
        match kind(schema):
            case "union":
                branch = schema[0] if depth > 6 else pick.choice(schema)
                label = branch if isinstance(branch, str) else branch.get("name", branch["type"])
                datum, plain = self.value(branch, depth + 1)
                return (label, datum), plain
            case "record":
                pairs = {f["name"]: self.value(f["type"], depth + 1) for f in schema["fields"]}
            case "map":
                keys = pick.sample(["k", "é", 'a"b'], pick.randint(0, 2))
                pairs = {key: self.value(schema["values"], depth + 1) for key in keys}
            case "array":
                items = [self.value(schema["items"], depth + 1) for _ in range(pick.randint(0, 2))]
                return [item[0] for item in items], [item[1] for item in items]
            case "bytes" | "fixed":
                data = pick.randbytes(pick.randint(0, 9) if schema == "bytes" else schema["size"])
                return data, base64.b64encode(data).decode()
            case _:
                return (self.scalar(schema),) * 2
        return {k: v[0] for k, v in pairs.items()}, {k: v[1] for k, v in pairs.items()}

    def scalar(self, schema):
        pick = self.random
        if kind(schema) == "enum":
            return pick.choice(schema["symbols"])
        return {
            "null": None,
            "boolean": pick.random() < 0.5,
            "int": pick.randrange(-(2**31), 2**31) >> pick.randrange(32),
            "long": pick.randrange(-(2**63), 2**63) >> pick.randrange(64),
            "float": pick.randint(-999, 999) / 8,
            "double": struct.unpack("d", struct.pack("Q", pick.getrandbits(62)))[0],
            "string": "".join(pick.choices('ab \n"\\é€😀', k=pick.randint(0, 12))),
        }[schema]

    def changed(self, schema):
        """A copy with one change, which may not be a valid schema."""
        pick = self.random
        root = [copy.deepcopy(schema)]
        holder, key = pick.choice(list(places(root, 0)))
        old = holder[key]
        if kind(old) == "record":
            self.change_record(old)
        elif kind(old) == "enum":
            old["symbols"] = pick.sample("ABCDE", pick.randint(2, 5))
            if pick.random() < 0.3:
                old["default"] = old["symbols"][0]
        elif kind(old) == "fixed":
            old["size"] = pick.randint(1, 5)
        elif kind(old) == "union":
            holder[key] = pick.choice([old[::-1], old[:-1] or "null", [*old, "double"], old[0]])
        else:
            holder[key] = pick.choice([*PRIMITIVES, ["null", old], [old]])
        return root[0]

    def change_record(self, record):
        field = self.random.choice(record["fields"])
        change = self.random.randrange(6)
        if change == 0 and len(record["fields"]) > 1:
            record["fields"].remove(field)
        elif change in (1, 2):
            default = {"default": 1} if change == 1 else {}
            record["fields"].append({"name": f"f{next(self.numbers)}", "type": "int", **default})
        else:
            renamed = field if change == 3 else record
            if change < 5:
                renamed["aliases"] = [renamed["name"]]
            renamed["name"] += "x"


class Lookalikes(Generator):
    """Few names and values, so that the branches of unions look alike."""

    def field(self, depth):
        name = self.random.choice(["x", "x", "x", "long", "bytes", "map"])
        return {"name": name, "type": self.schema(depth + 1)}

    def schema(self, depth=0):
        pick = self.random
        name = f"T{next(self.numbers)}"
        choice = pick.randrange(10) if depth < 4 else 9
        if depth == 0 or choice < 2:
            branches = [self.schema(depth + 1) for _ in range(pick.randint(2, 6))]
            return list({one.get("name", one["type"]): one for one in branches
                         if kind(one) != "union"}.values()) or ["null"]
        if choice < 4:
            fields = [self.field(depth) for _ in range(pick.choice([0, 1, 1, 1, 2]))]
            return {"type": "record", "name": name,
                    "fields": list({field["name"]: field for field in fields}.values())}
        if choice == 4:
            holder, key = pick.choice([("map", "values")] * 3 + [("array", "items")])
            return {"type": holder, key: self.schema(depth + 1)}
        exact = {"logicalType": "decimal", "precision": 28, "scale": pick.choice([0, 1, 18])}
        fixed = {"type": "fixed", "name": name, "size": 12}
        return pick.choice([
            *({"type": one} for one in PRIMITIVES * 2), {"type": "bytes", **exact}, fixed | exact,
            fixed | {"size": 3}, fixed | {"logicalType": "duration"},
            fixed | {"size": 16, "logicalType": "uuid"},
            {"type": "enum", "name": name, "symbols": ["AAAA", "NaN"]},
            {"type": "int", "logicalType": pick.choice(["date", "time-millis"])},
            {"type": "long", "logicalType": pick.choice(
                ["time-micros", "timestamp-millis", "timestamp-nanos", "local-timestamp-micros"])}])

    def value(self, schema, depth=0):
        """Only as fastavro takes it, and without logical types."""
        pick = self.random
        if kind(schema) == "map":
            keys = pick.sample(["x", "long", "bytes", "map", "double"], pick.choice([0, 1, 1, 2]))
            return {key: self.value(schema["values"])[0] for key in keys}, None
        if kind(schema) not in ("bytes", "fixed"):
            return super().value(schema)
        if "precision" not in schema:
            return pick.choice([bytes, pick.randbytes])(schema.get("size", 3)), None
        number = pick.choice([0, 15, -15, 10**28 - 1, pick.randrange(10**28)])
        size = schema.get("size", number.bit_length() // 8 + 1)
        return number.to_bytes(size, "big", signed=True), None

    def scalar(self, schema):
        reals = [0.0, -0.0, 1.5, 0.1, 1e16, 1e-45, 5e-324, math.nan, math.inf, -math.inf]
        edges = {"int": [0, 15, -(2**31)], "long": [0, 15, 2**53 + 1, 2**63 - 1, -(2**63)],
                 "float": reals, "double": reals, "string": ["AAAA", "NaN", "1970-01-01", "15"]}
        usual = super().scalar(schema if kind(schema) == "enum" else kind(schema))
        return self.random.choice([usual, *edges.get(kind(schema), [])])


def odd_schemas():
    """Spellings that the generators do not make."""
    def record(*types, **field):
        fields = [{"name": f"f{i}", "type": one, **field} for i, one in enumerate(types)]
        return {"type": "record", "name": "a.R", "fields": fields}

    enum = {"type": "enum", "name": "E", "symbols": ["A"], "default": "A", "doc": 'ß😀\u2028"\0'}
    bare = enum | {"namespace": ""}
    yield from (record(enum, enum), record("E", enum), record(["null", "a.E"], enum),
                record(bare, "E"), record(bare, "E", enum, "E"), record({"type": "a.R"}),
                record(bare) | {"aliases": ["b.S", "S", "S"]},
                record(enum | {"name": "map"}, "a.map"), record() | {"type": "error"},
                record("int", order="DESCENDING", aliases=["b", "a"], own={"b": [1.0], "a": None}),
                record({"type": "string", "avro.java.string": "String", "doc": "d", "size": 1}),
                record("bytes", default="\xff\0"), record("long", default=2**63 - 1))
    for default in 1, 1e6, 1e-7, 1e22, 2e23, -0.0, 0.1, "1.5", "NaN":
        yield record("double", "float", default=default)


def holds(ours, theirs, bare=False):
    """Whether our JSON has their value. It may name branches, and unless `bare` has more fields."""
    if isinstance(ours, dict) and len(ours) == 1:
        ((name, inner),) = ours.items()
        if name in (*PRIMITIVES, "map") or "." in name:
            return holds(inner, theirs, bare)
    if isinstance(theirs, dict):
        return (ours.keys() == theirs.keys() or not bare) and all(
            holds(ours[key], value, bare) for key, value in theirs.items())
    if isinstance(theirs, list):
        return all(holds(*pair, bare) for pair in zip(ours, theirs, strict=True))
    return ours == (base64.b64encode(theirs).decode() if isinstance(theirs, bytes) else theirs)


def promotes_within(schema):
    """fastavro reads by the first branch that can, and Java by that of the same type."""
    return kind(schema) == "union" and any(
        sum(one in family for one in schema) > 1
        for family in (("bytes", "string"), ("int", "long", "float", "double")))


def places(holder, key):
    yield holder, key
    schema = holder[key]
    if isinstance(schema, list):
        for index in range(len(schema)):
            yield from places(schema, index)
    elif isinstance(schema, dict):
        for field in schema.get("fields", []):
            yield from places(field, "type")
        for inner in ("items", "values"):
            if inner in schema:
                yield from places(schema, inner)


def written(schema, datum):
    out = io.BytesIO()
    fastavro.schemaless_writer(out, schema, datum)
    return out.getvalue()


class AgainstAvro(driver.DriverTest):
    format = "AVRO"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.judge = cls.enterClassContext(java.Judge())

    def test_verdicts_are_those_of_apache_avro(self):
        verdicts = []
        for seed in range(2 * driver.SEEDS):
            generator = Generator(seed)
            old = generator.schema()
            new = generator.changed(old)
            try:
                parsed = [avro.schema.parse(json.dumps(schema)) for schema in (old, new)]
            except avro.errors.AvroException:
                # Unlike Python's parser, Java's takes a type before its definition.
                self.assertEqual("error" in self.ask(new),
                                 "error" in self.judge.avro(json.dumps(new)), (seed, new))
                continue
            for reader, writer in ((0, 1), (1, 0)):
                checker = avro.compatibility.ReaderWriterCompatibilityChecker()
                theirs = checker.get_compatibility(parsed[reader], parsed[writer])
                ours = self.ask((old, new)[reader], writer=(old, new)[writer])
                verdicts.append(theirs.compatibility.name == "compatible")
                self.assertEqual(ours["differences"] == [], verdicts[-1], (seed, old, new, ours))
        self.assertGreater(min(verdicts.count(True), verdicts.count(False)), driver.SEEDS / 2)

    def test_canonical_text_is_the_same_schema(self):
        form = fastavro.schema.to_parsing_canonical_form
        for seed in range(driver.SEEDS):
            schema = Generator(seed).schema()
            text = self.ask(schema)["text"]
            self.assertEqual(form(json.loads(text)), form(schema), seed)
            self.assertEqual(self.ask(json.loads(text))["text"], text, seed)

    def test_records_are_those_of_fastavro(self):
        for seed in range(driver.SEEDS):
            generator = Generator(seed)
            schema = generator.schema()
            datum, plain = generator.value(schema)
            payload = written(schema, datum)
            cuts = [payload[:size] for size in range(len(payload))][-20:]
            whole, *wrong = self.ask(schema, payloads=[payload, payload + b"\0", *cuts])["decoded"]
            self.assertTrue(holds(json.loads(whole["json"]), plain, bare=True), (seed, schema))
            self.assertTrue(all("error" in one for one in wrong), seed)
            (encoded,) = self.ask(schema, values=[whole["json"]])["encoded"]
            self.assertEqual(base64.b64decode(encoded["payload"]), payload, (seed, schema))

    def test_a_decoded_record_is_encoded_as_fastavro_wrote_it(self):
        for seed in range(2 * driver.SEEDS):
            generator = Lookalikes(seed)
            schema = generator.schema()
            raw = fastavro.parse_schema(json.loads(json.dumps(schema).replace("logicalType", "x")))
            payloads = [written(raw, generator.value(schema)[0]) for _ in range(20)]
            texts = [one["json"] for one in self.ask(schema, payloads=payloads)["decoded"]]
            encoded = self.ask(schema, values=texts)["encoded"]
            for payload, text, ours in zip(payloads, texts, encoded, strict=True):
                self.assertEqual(ours, {"payload": base64.b64encode(payload).decode()},
                                 (seed, schema, text))

    def test_older_records_are_read_as_fastavro_reads_them(self):
        compared = 0
        for seed in range(driver.SEEDS):
            generator = Generator(seed)
            old = generator.schema()
            if any(promotes_within(holder[key]) for holder, key in places([old], 0)):
                continue
            new = copy.deepcopy(old)
            for holder, key in list(places([new], 0)):
                if kind(holder[key]) == "record":
                    generator.change_record(holder[key])
                    generator.random.shuffle(holder[key]["fields"])
            payload = written(old, generator.value(old)[0])
            ours = self.ask(new, writer=old, payloads=[payload])
            if ours.get("differences") == []:
                # Our text defines each type before its use, as fastavro demands.
                theirs = fastavro.schemaless_reader(io.BytesIO(payload), old,
                                                    json.loads(ours["text"]))
                self.assertTrue(holds(json.loads(ours["read"][0]), theirs), (seed, ours, theirs))
                compared += new != old
        self.assertGreater(compared, driver.SEEDS / 20)

    def test_java_reads_each_text_as_the_schema_that_was_given(self):
        generated = [make(seed).schema() for seed in range(driver.SEEDS // 2)
                     for make in (Generator, Lookalikes)]
        money = {"a.M": {"type": "fixed", "name": "a.M", "size": 1}}
        for schema in [*odd_schemas(), ["null", "a.M"], *generated]:
            with self.subTest(schema):
                ours = self.ask(schema, references=money)
                given, stored, normalized = (
                    self.judge.avro(text, map(json.dumps, money.values()))
                    for text in (json.dumps(schema), ours["text"], ours["normalized"]))
                self.assertNotIn("error", stored)
                self.assertEqual(stored, given)
                for theirs in stored, normalized:
                    found = self.ask(json.loads(theirs["text"]))
                    self.assertEqual(found["identity"], ours["identity"])

    def test_logical_types_are_those_of_fastavro(self):
        decimal.getcontext().prec = 80
        for seed in range(driver.SEEDS):
            pick = random.Random(seed)
            scale = pick.randint(0, 30)
            number = decimal.Decimal(pick.randint(-(10**40), 10**40) >> pick.randrange(140))
            number = number.scaleb(-scale)
            time = EPOCH + datetime.timedelta(microseconds=pick.randint(-6 * 10**16, 2 * 10**17))
            local = time.replace(tzinfo=None)
            stamp = local.isoformat(timespec="microseconds")
            name = uuid.UUID(int=pick.getrandbits(128))
            exact = {"logicalType": "decimal", "precision": 45, "scale": scale}
            cases = [
                ({"type": "bytes", **exact}, number, f"{number:f}"),
                ({"type": "fixed", "name": "D", "size": 20, **exact}, number, f"{number:f}"),
                ({"type": "int", "logicalType": "date"}, time.date(), f'"{stamp[:10]}"'),
                ({"type": "long", "logicalType": "time-micros"}, time.time(), f'"{stamp[11:]}"'),
                ({"type": "long", "logicalType": "timestamp-micros"}, time, f'"{stamp}Z"'),
                ({"type": "long", "logicalType": "local-timestamp-micros"}, local, f'"{stamp}"'),
                ({"type": "string", "logicalType": "uuid"}, name, f'"{name}"'),
            ]
            for items, datum, text in cases:
                schema = {"type": "array", "items": items}
                ours = self.ask(schema, payloads=[written(schema, [datum])], values=[f"[{text}]"])
                self.assertEqual(ours["decoded"], [{"json": f"[{text}]"}], seed)
                encoded = io.BytesIO(base64.b64decode(ours["encoded"][0]["payload"]))
                self.assertEqual(fastavro.schemaless_reader(encoded, schema), [datum], seed)


if __name__ == "__main__":
    driver.main()
