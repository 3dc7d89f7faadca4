"""JSON Schema: the official test suite, and generated schemas against Python's jsonschema."""

import copy
import json
import pathlib
import random
import re

import jsonschema

from tests.serde import driver

SUITE = pathlib.Path("/usr/share/json-schema-test-suite")
DRAFTS = {
    "draft4": jsonschema.Draft4Validator,
    "draft6": jsonschema.Draft6Validator,
    "draft7": jsonschema.Draft7Validator,
}
TYPES = ["null", "boolean", "integer", "number", "string", "array", "object"]
SCALARS = [None, True, False, -1, 0, 1, 2, 3, 4, 6, 0.5, 2.5, "", "a", "b", "ab", "bcd", "é"]
NAMES = ["a", "b", "ab", "c"]


def some_value(pick, depth=0):
    shape = pick.randrange(4) if depth < 2 else 0
    if shape < 2:
        return pick.choice(SCALARS)
    if shape == 2:
        return [some_value(pick, depth + 1) for _ in range(pick.randint(0, 3))]
    return {name: some_value(pick, depth + 1) for name in pick.sample(NAMES, pick.randint(0, 3))}


def some_keywords(pick, depth):
    def inner():
        return some_schema(pick, depth + 1)

    def within():  # a $ref to the root ends only below an item or a property
        return {"$ref": "#"} if pick.random() < 0.1 else inner()

    def several(make):
        return [make() for _ in range(pick.randint(1, 3))]

    counts = [end + what for end in ("min", "max") for what in ("Length", "Items", "Properties")]
    bounds = ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"]
    makers = [
        lambda: {"type": pick.choice(TYPES)},
        lambda: {"type": pick.choice(TYPES)},
        lambda: {"type": pick.sample(TYPES, 3)},
        lambda: {"enum": pick.sample(SCALARS[3:], 3)},
        lambda: {"const": pick.choice(SCALARS)},
        lambda: {pick.choice(counts + bounds): pick.randint(0, 3)},
        lambda: {"multipleOf": pick.choice([0.5, 1, 2, 3])},
        lambda: {"pattern": pick.choice(["^a", "b", "^.$"])},
        lambda: {"required": pick.sample(NAMES, pick.randint(1, 2))},
        lambda: {"uniqueItems": True},
        lambda: {"additionalProperties": False},
        lambda: {"dependencies": {pick.choice(NAMES): [pick.choice(NAMES)]}},
    ]
    if depth < 3:
        makers += [
            lambda: {"properties": {name: within() for name in pick.sample(NAMES, 2)}},
            lambda: {"type": "object", "properties": {pick.choice(NAMES): within()}},
            lambda: {"patternProperties": {pick.choice(["^a", "b"]): within()}},
            lambda: {pick.choice(["additionalProperties", "items", "contains"]): within()},
            lambda: {"items": several(within), "additionalItems": within()},
            lambda: {pick.choice(["allOf", "anyOf", "oneOf"]): several(inner)},
            lambda: {pick.choice(["anyOf", "oneOf"]): several(inner)},
            lambda: {pick.choice(["not", "propertyNames"]): inner()},
            lambda: {"if": inner(), pick.choice(["then", "else"]): inner()},
            lambda: {"dependencies": {pick.choice(NAMES): inner()}},
        ]
    return pick.choice(makers)()


def some_schema(pick, depth=0):
    schema = {}
    for _ in range(pick.randint(1, 4 if depth == 0 else 2)):
        schema |= some_keywords(pick, depth)
    return schema


def some_closed_schema(pick, depth=0):
    """Of draft 2020-12, where unevaluatedProperties and unevaluatedItems meet other subschemas."""
    def inner():
        return some_closed_schema(pick, depth + 1)

    def leaf():
        return pick.choice([True, {}, {}, False, {"type": "integer"}, {"type": "string"}])

    makers = [
        lambda: {"properties": {name: leaf() for name in pick.sample(NAMES, 2)}},
        lambda: {"properties": {pick.choice(NAMES): leaf()}, "required": [pick.choice(NAMES)]},
        lambda: {"patternProperties": {pick.choice(["^a", "b"]): leaf()}},
        lambda: {"prefixItems": [leaf() for _ in range(pick.randint(1, 2))]},
        lambda: {pick.choice(["additionalProperties", "items", "contains"]): leaf()},
    ]
    if depth < 2:
        makers += [
            lambda: {pick.choice(["allOf", "anyOf", "oneOf"]): [inner(), inner()]},
            lambda: {pick.choice(["allOf", "anyOf"]): [inner(), inner()]},
            lambda: {"if": inner(), pick.choice(["then", "else"]): inner()},
            lambda: {"dependentSchemas": {pick.choice(NAMES): inner()}},
            lambda: {"properties": {pick.choice(NAMES): inner()}},
            lambda: {"not": inner()},
        ]
    schema = {}
    for _ in range(pick.randint(1, 3)):
        schema |= pick.choice(makers)()
    if depth == 0 or pick.random() < 0.2:
        schema |= {"unevaluatedProperties": pick.choice([False, leaf()]),
                   "unevaluatedItems": pick.choice([False, leaf()])}
    return schema


def some_pattern(pick, depth=0):
    def term():
        shape = pick.randrange(8 if depth < 2 else 5)
        repeat = pick.choice(["", "", "", "*", "+", "?", "*?", "{2}", "{0,2}", "{1,}"])
        if shape == 0:
            return pick.choice(["^", "$", r"\b"])
        if shape < 5:
            return pick.choice(["a", "b", "é", ".", r"\d", r"[^a\d]", r"\W"]) + repeat
        inner = some_pattern(pick, depth + 1)
        return [f"({inner}){repeat}", f"(?={inner})", f"(?!{inner})"][shape - 5]

    return "|".join("".join(term() for _ in range(pick.randint(1, 3)))
                    for _ in range(pick.choice([1, 1, 2])))


def subschemas(schema):
    if not isinstance(schema, dict) or "$ref" in schema:
        return
    yield schema
    for key, value in schema.items():
        table = key in ("properties", "patternProperties", "dependencies", "dependentSchemas")
        for inner in value.values() if table else value if isinstance(value, list) else [value]:
            yield from subschemas(inner)


def changed(pick, schema):
    schema = copy.deepcopy(schema)
    place = pick.choice([one for one in subschemas(schema) if one])
    key = pick.choice(list(place))
    change = pick.randrange(4)
    if change == 0 and key in ("allOf", "anyOf", "oneOf"):
        place[key].insert(0, some_schema(pick, 2))
    elif change == 1 and key in ("allOf", "anyOf", "oneOf"):
        place[pick.choice(["allOf", "anyOf", "oneOf"])] = place.pop(key)
    elif change == 2:
        del place[key]
    else:
        place |= some_keywords(pick, 1)
    return schema


class AgainstJsonSchema(driver.DriverTest):
    format = "JSON"

    def verdicts(self, schema, values, references=None):
        payloads = [json.dumps(value).encode() for value in values]
        response = self.ask(schema, payloads=payloads, references=references)
        self.assertNotIn("error", response, schema)
        errors = [one.get("error", "") for one in response["decoded"]]
        self.assertEqual([e for e in errors if "cannot check" in e or "limit" in e], [], schema)
        return [not error for error in errors]

    def test_lookaheads_match_as_in_python(self):
        for seed in range(driver.SEEDS):
            pick = random.Random(seed)
            pattern = pick.choice(["(?=)(%s)", "^(?=)(%s)$"]) % some_pattern(pick)
            texts = ["".join(pick.choices("aab1é", k=pick.randrange(6))) for _ in range(30)]
            wanted = [bool(re.search(pattern, text, re.ASCII)) for text in texts]
            self.assertEqual(self.verdicts({"pattern": pattern}, texts), wanted, (pattern, texts))

    def test_the_official_suite(self):
        # The suite's names for these files. They are given as references, and nothing is fetched.
        root = SUITE / "remotes"
        remotes = {
            f"http://localhost:1234/{path.relative_to(root)}": json.loads(path.read_text())
            for path in sorted(root.rglob("*.json"))
        }
        count = 0
        for draft, validator in DRAFTS.items():
            uri = validator.META_SCHEMA["$schema"]
            references = {**remotes, uri.rstrip("#"): validator.META_SCHEMA}
            folder = SUITE / "tests" / draft
            for path in [*sorted(folder.glob("*.json")), folder / "optional/bignum.json"]:
                for group in json.loads(path.read_text()):
                    schema, tests = group["schema"], group["tests"]
                    if isinstance(schema, dict):
                        schema = {"$schema": uri, **schema}
                    with self.subTest(draft=draft, file=path.name, group=group["description"]):
                        ours = self.verdicts(schema, [test["data"] for test in tests], references)
                        self.assertEqual(ours, [test["valid"] for test in tests])
                    count += len(tests)
        print(f"     {count} cases of json-schema-test-suite")
        self.assertGreater(count, 1000)

    def test_validation_is_that_of_jsonschema(self):
        for seed in range(driver.SEEDS):
            pick = random.Random(seed)
            schema = some_schema(pick)
            values = [some_value(pick) for _ in range(30)]
            theirs = map(jsonschema.Draft7Validator(schema).is_valid, values)
            ours = self.verdicts(schema, values)
            for value, one, other in zip(values, ours, theirs, strict=True):
                self.assertEqual(one, other, (seed, schema, value))

    def test_no_value_disproves_a_compatible_change(self):
        pick = random.Random(0)
        values = SCALARS + [some_value(pick) for _ in range(150)]
        compatible = 0
        for seed in range(2 * driver.SEEDS):
            pick = random.Random(seed)
            old = (some_schema if seed < driver.SEEDS else some_closed_schema)(pick)
            new = changed(pick, old)
            accepted = [self.verdicts(schema, values) for schema in (old, new)]
            for reader, writer in ((0, 1), (1, 0)):
                if self.ask((old, new)[reader], writer=(old, new)[writer])["differences"]:
                    continue
                compatible += 1
                cases = zip(values, accepted[writer], accepted[reader], strict=True)
                lost = [value for value, before, after in cases if before and not after]
                self.assertEqual(lost, [], (seed, reader, old, new))
        self.assertGreater(compatible, driver.SEEDS)

    def test_a_new_anchor_is_compatible(self):
        """An annotation would be left out before the comparison."""
        for seed in range(4 * driver.SEEDS):
            schema = some_schema(random.Random(seed))
            response = self.ask({**schema, "$anchor": "new"}, writer=schema)
            self.assertEqual(response["differences"], [], (seed, schema))

    def test_a_new_description_is_compatible(self):
        for seed in range(driver.SEEDS):
            schema = some_closed_schema(random.Random(seed))
            described = copy.deepcopy(schema)
            for place in list(subschemas(described)):
                place["description"] = "new"
            response = self.ask(described, writer=schema)
            self.assertEqual(response["differences"], [], (seed, schema))


if __name__ == "__main__":
    driver.main()
