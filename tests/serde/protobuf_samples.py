"""Seeded .proto files, and records of their messages."""

import itertools
import math

from google.protobuf.descriptor import FieldDescriptor as Field

KEYS = ["int32", "int64", "uint32", "uint64", "sint32", "sint64", "fixed32", "fixed64", "sfixed32",
        "sfixed64", "bool", "string"]
KNOWN = ["Timestamp", "Duration", "Value", "Struct", "ListValue", "Int64Value", "DoubleValue",
         "BytesValue", "Any"]
TYPES = [*KEYS, "float", "double", "bytes", "Kind", "M0", "confluent.type.Decimal",
         *(f"google.protobuf.{name}" for name in KNOWN)]
DECIMAL = """syntax = "proto3"; package confluent.type;
message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }"""
IMPORTS = ["confluent/type/decimal", *(f"google/protobuf/{name}" for name in (
    "any", "descriptor", "duration", "struct", "timestamp", "wrappers"))]
DEFINITIONS = """
enum Kind { NONE = 0; SOME = 1 [deprecated = true]; LESS = -1; reserved -9 to -5; }
message Rule { repeated string tags = 1; repeated double bounds = 2; repeated Rule more = 3;
               optional Kind kind = 4; map<string, int64> limits = 5; }
extend google.protobuf.FieldOptions {
  optional float most = 50001; optional string note = 50002; optional Rule rule = 50003; }
service Shop { rpc Call(stream M0) returns (Rule) { option deprecated = true; } }"""
STRINGS = ['"Straße"', r'"\303\251 \\303"', r'''"it's \"1e+5\"\n\t// x"''', '"😀"', '""', r'"\001"']
NUMBERS = ["1000000.0", "1e+30", "-2.5e-7", "0.1", "16777216", "0x10"]
DEFAULTS = {"string": STRINGS, "double": [*NUMBERS, "-inf"], "float": NUMBERS, "Kind": ["LESS"],
            "sint64": ["-5"], "uint64": ["18446744073709551615"], "bool": ["true"]}
INTEGERS = {Field.CPPTYPE_INT32: (-2**31, 2**31), Field.CPPTYPE_UINT32: (0, 2**32),
            Field.CPPTYPE_INT64: (-2**63, 2**63), Field.CPPTYPE_UINT64: (0, 2**64)}
# Field 999 as a number, a string and a group.
UNKNOWN = [b"\xb8\x3e\x07", b"\xba\x3e\x01x", b"\xbb\x3e\x08\x01\xbc\x3e"]


def some_field(rng, proto2, label, number):
    kind = rng.choice(rng.choice([TYPES, TYPES, list(DEFAULTS)]))
    text, bound = rng.choice(STRINGS), rng.choice(NUMBERS[:-1])
    options = [option for option in (
        f"(most) = {rng.choice(NUMBERS)}", f"(note) = {text}", f'json_name = "ü{number}"',
        f"(rule) = {{ tags: [{text}, 'b'] bounds: [{bound}, inf] more <kind: LESS> more {{}} "
        f"limits {{ key: {text} value: -1 }} }}") if rng.random() < .1]
    if proto2 and label in ("optional", "") and kind in DEFAULTS:
        options.append(f"default = {rng.choice(DEFAULTS[kind])}")
    head = f"map<{rng.choice(KEYS)}, {kind}>" if label == "map" else f"{label} {kind}"
    return f"{head} f{number} = {number}" + (f" [{', '.join(options)}];" if options else ";")


def some_message(rng, proto2, name, depth):
    numbers = itertools.count(1)
    parts = [some_field(rng, proto2, label, next(numbers)) for label in rng.choices(
        ["optional", "repeated", "map", "optional" if proto2 else ""], k=rng.randrange(6))]
    if rng.random() < .3:
        members = " ".join(some_field(rng, proto2, "", next(numbers)) for _ in range(2))
        parts.append(f"oneof choice {{ {members} }}")
    if proto2 and rng.random() < .3:
        parts.append("repeated group Item = 50 { optional sint32 n = 1; }")
    if proto2 and rng.random() < .2:
        parts.append(f"extensions 100 to 110; extend {name} {{ optional int32 more = 100; }}")
    parts += [some_message(rng, proto2, f"{name}N{i}", depth + 1)
              for i in range(rng.randrange(4 - depth) if depth < 2 else 0)]
    rng.shuffle(parts)
    return f"message {name} {{\n" + "\n".join(parts) + "\nreserved 60, 70 to 80; }"


def some_file(rng):
    proto2 = rng.random() < .4
    return "\n".join([f'syntax = "proto{2 if proto2 else 3}"; package shop.v1;',
                      *(f'import "{name}.proto";' for name in IMPORTS),
                      *(some_message(rng, proto2, f"M{i}", 0) for i in range(2)), DEFINITIONS])


def some_scalar(rng, field):
    if field.containing_type.name in ("Timestamp", "Duration", "Decimal") and rng.random() < .9:
        return rng.choice({"seconds": [-62135596800, 253402300799, -1, 0, 1_800_000_000],
                           "nanos": [1, 999_999_999, 5000], "scale": [2, 18, -1], "precision": [9],
                           "value": [b"\0", b"\0\1", b"\xff\x80", rng.randbytes(12)]}[field.name])
    if field.cpp_type in INTEGERS:
        low, high = INTEGERS[field.cpp_type]
        return rng.choice([0, low, high - 1, rng.randrange(low, high)])
    if field.enum_type:
        return rng.choice(field.enum_type.values).number
    return rng.choice({
        Field.TYPE_BOOL: [False, True], Field.TYPE_BYTES: [b"", rng.randbytes(5)],
        Field.TYPE_STRING: ["", "NaN", "@unknown", 'ß"\\\0\n😀'],
    }.get(field.type, [0.0, -0.0, math.nan, -math.inf, 5e-324, 1e-45, 1e22, rng.random()]))


def fill(rng, message, depth=0):
    message.SetInParent()
    for field in message.DESCRIPTOR.fields:
        if rng.random() < .3 or (field.message_type and depth > 2):
            continue
        held, inner = getattr(message, field.name), field.message_type
        for _ in range(rng.randrange(3) if field.is_repeated else 1):
            if inner and inner.GetOptions().map_entry:
                key = some_scalar(rng, inner.fields[0])
                if inner.fields[1].message_type:
                    fill(rng, held[key], depth + 1)
                else:
                    held[key] = some_scalar(rng, inner.fields[1])
            elif inner:
                fill(rng, held.add() if field.is_repeated else held, depth + 1)
            elif field.is_repeated:
                held.append(some_scalar(rng, field))
            else:
                setattr(message, field.name, some_scalar(rng, field))
    if rng.random() < .05:
        message.MergeFromString(rng.choice(UNKNOWN))
    return message
