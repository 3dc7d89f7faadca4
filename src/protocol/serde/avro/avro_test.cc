#include <fmt/core.h>
#include <gtest/gtest.h>

#include "serde/internal/checks_test.h"

namespace moldau::serde::avro {
namespace {

using checks::error_of;
using checks::says;
using checks::times;
using checks::verdict;
using namespace std::string_view_literals;

SchemaPtr schema(std::string_view text, std::vector<Reference> references = {}) {
  return checks::parsed(Format::kAvro, text, std::move(references));
}

std::string record(std::string_view fields, std::string_view name = "R") {
  return fmt::format(R"({{"type":"record","name":"{}","fields":[{}]}})", name, fields);
}

std::string with_field(std::string_view type) {
  return record(fmt::format(R"({{"name":"a","type":{}}})", type));
}

// What comes back, or the error.
std::string round_trip(std::string_view type, std::string_view text) {
  const SchemaPtr parsed = schema(type);
  const auto payload = parsed->from_json(text, "");
  std::string out;
  return payload ? error_of(parsed->to_json(base::as_bytes(*payload), out)) + out
                 : error_of(payload);
}

TEST(Avro, PrintsASchemaAsJavaDoes) {
  EXPECT_EQ(schema("\xef\xbb\xbf{\"type\": \"string\"}\r\n")->text(TextForm::kCanonical),
            "\"string\"");
  const SchemaPtr bet = schema(R"({"z":1, "aliases":["x.Old","A"], "b":{"y":1,"x":2}, /* note */
    "fields":[{"default":1.50, "own":true, "type":{"type":"double"}, "name":"a",
               "order":"ascending"},
              {"name":"b", "doc":"d", "type":{"symbols":["A"],"type":"enum","name":"x.E"}},
              {"name":"c", "type":["null","x.E"], "default":null}],
    "name":"x.Bet", "type":"record"})");
  const std::string head =
      R"({"type":"record","name":"Bet","namespace":"x","fields":[)"
      R"({"name":"a","type":"double","default":1.5,"own":true},)"
      R"({"name":"b","type":{"type":"enum","name":"E","symbols":["A"]},"doc":"d"},)"
      R"({"name":"c","type":["null","E"],"default":null}],)";
  EXPECT_EQ(bet->text(TextForm::kCanonical),
            head + R"("z":1,"b":{"y":1,"x":2},"aliases":["Old","A"]})");
  EXPECT_EQ(bet->text(TextForm::kNormalized),
            head + R"("b":{"x":2,"y":1},"z":1,"aliases":["A","Old"]})");
  EXPECT_EQ(bet->record_name({}), "x.Bet");
}

TEST(Avro, RefusesAMalformedSchemaAndSaysWhere) {
  const std::pair<std::string, std::string_view> cases[] = {
      {"", "not JSON"},
      {"{\n\"type\": }", "line 2"},
      {"\"int\" 1", "not JSON"},
      {"\xff\xfe{", "UTF-16"},
      {with_field(R"("integer")"), "a: The type \"integer\" is unknown"},
      {with_field(R"("array")"), "needs an object"},
      {with_field(R"(["int","int"])"), "a: The union has int twice"},
      {with_field(R"(["int",["long"]])"), "cannot hold a union"},
      {with_field(record("")), "defined twice"},
      {record(R"({"name":"a","type":"int"},{"name":"a","type":"int"})"), "field a twice"},
      {record(R"({"name":"a-b","type":"int"})"), "is no name"},
      {record("", times(600, "n.") + "R"), "more than 512 bytes"},
      {R"({"type":"fixed","name":"F","size":-1})", "size of F"},
      {R"({"type":"enum","name":"E","symbols":["A"],"default":"B"})", "no symbol"},
      {times(101, R"({"type":"array","items":)") + "\"int\"" + times(101, "}"), "more than 100"},
      {times(100'000, "["), "levels of JSON"},
  };
  for (const auto& [text, part] : cases)
    EXPECT_TRUE(says(error_of(parse(Format::kAvro, text)), part));
}

TEST(Avro, UsesTheTypesOfReferencesByName) {
  const SchemaPtr inner = schema(R"({"type":"enum","name":"x.E","symbols":["A","B"]})");
  const SchemaPtr middle = schema(with_field(R"("x.E")"), {{"x.E", inner}});
  const SchemaPtr outer = schema(R"(["R", "x.E"])", {{"R", middle}});
  EXPECT_EQ(outer->text(TextForm::kCanonical), R"(["R","x.E"])");
  EXPECT_EQ(outer->from_json(R"({"a":"B"})", ""), "\0\2"sv);
  EXPECT_EQ(outer->record_name(base::as_bytes("\0\2"sv)), "R");
  EXPECT_EQ(outer->record_name(base::as_bytes("\2\2")), "x.E");
}

TEST(Avro, NamesTheFieldThatIsIncompatible) {
  const auto decimal = [](int precision, int scale) {
    return fmt::format(R"({{"type":"bytes","logicalType":"decimal","precision":{},"scale":{}}})",
                       precision, scale);
  };
  const auto time = [](std::string_view name, std::string_view type = "long") {
    return fmt::format(R"({{"type":"{}","logicalType":"{}"}})", type, name);
  };
  const auto legs = [](std::string_view type) {
    return fmt::format(R"(["null",{{"type":"array","items":{}}}])", with_field(type));
  };
  const std::tuple<std::string, std::string, std::string_view> cases[] = {
      {legs("\"long\""), legs("\"int\""), ""},
      {legs("\"int\""), legs("\"long\""), "[].a: The reader's int cannot read the writer's long."},
      {with_field("\"int\""), record(""), "a: The writer lacks this field"},
      {with_field(R"(["int","null"],"default":null)"), record(""), ""},
      {with_field(R"("int","default":"1")"), record(""), "the reader's default is no int"},
      {record("", "S"), record(""), "alias"},
      {decimal(9, 2), decimal(8, 2), ""},
      {decimal(9, 3), decimal(9, 2), "decimal(9, 3) cannot read"},
      {time("timestamp-micros"), time("timestamp-millis"), "timestamp-micros would misread"},
      {time("time-micros"), time("timestamp-micros"), "would misread"},
      {time("timestamp-millis"), time("date", "int"), "misread the writer's date"},
      {time("local-timestamp-millis"), time("timestamp-millis"), ""},
      {time("timestamp-millis"), "\"long\"", ""},
      {"\"long\"", time("date", "int"), ""},
  };
  for (const auto& [reader, writer, part] : cases) {
    EXPECT_TRUE(says(verdict(schema(reader), schema(writer)), part)) << reader;
  }
}

TEST(Avro, ComparesSharedTypesOnce) {
  const auto doubling = [](std::string_view leaf) {
    std::string text = record(fmt::format(R"({{"name":"a","type":"{}"}})", leaf), "T0");
    for (int i = 1; i < 90; ++i) {
      text = record(
          fmt::format(R"({{"name":"a","type":{}}},{{"name":"b","type":"T{}"}})", text, i - 1),
          fmt::format("T{}", i));
    }
    return schema(text);
  };
  EXPECT_EQ(verdict(doubling("long"), doubling("int")), "");
  EXPECT_TRUE(says(verdict(doubling("int"), doubling("long")), "int cannot read"));
  EXPECT_TRUE(says(error_of(doubling("null")->validate({})), "more values than the limit"));
}

TEST(Avro, RefusesBytesThatDoNotFit) {
  const std::string nulls = R"({"type":"array","items":"null"})";
  const std::string ints = R"({"type":"array","items":"int"})";
  const std::string list = with_field(R"(["null","R"])");
  const std::tuple<std::string, std::string, std::string_view> cases[] = {
      {with_field(ints), std::string("\4\2\x80\x80\x80\x80\x10\0"sv),
       "a[1]: 2147483648 does not fit"},
      {ints, std::string("\3\4\2\2\0"sv), ""},
      {ints, std::string("\3\2\2\2\0"sv), "bytes it claims"},
      {nulls, times(8, "\x80") + std::string("\x20\0"sv), "more values than the limit"},
      {nulls, times(9, "\xff") + std::string("\1\0\0"sv), "more values than the limit"},
      {"\"long\"", times(9, "\xff") + "\2", "more than 64 bits"},
      {"\"string\"", "\1", "The length is -1"},
      {"\"string\"",
       "\x14"
       "12345678\xc3(",
       "not UTF-8"},
      {"\"boolean\"", "\2", "0 or 1"},
      {"\"int\"", "\2\2", "left after"},
      {R"({"type":"map","values":["null"]})", "\2\6k y\2", "[\"k y\"]: The index is 1"},
      {list, times(99, "\2") + '\0', ""},
      {list, times(100'000, "\2"), "more than 100 deep"},
  };
  for (const auto& [type, payload, part] : cases) {
    EXPECT_TRUE(says(error_of(schema(type)->validate(base::as_bytes(payload))), part)) << type;
    std::string out = "kept";
    EXPECT_TRUE(says(error_of(schema(type)->to_json(base::as_bytes(payload), out)), part));
    EXPECT_EQ(out == "kept", !part.empty());
  }
}

TEST(Avro, PlainBytesHaveNoLength) {
  EXPECT_EQ(schema("\"bytes\"")->from_json("\"YWJj\"", ""), "abc");
  EXPECT_EQ(round_trip("\"bytes\"", "\"YWJj\""), "\"YWJj\"");
}

TEST(Avro, ReadsJsonExactlyOrRefusesIt) {
  const std::string_view money =
      R"({"type":"bytes","logicalType":"decimal","precision":24,"scale":2})";
  const std::string_view time = R"({"type":"long","logicalType":"timestamp-millis"})";
  const std::string_view span = R"({"type":"fixed","name":"D","size":12,"logicalType":"duration"})";
  const std::string defaults = record(R"({"name":"a","type":"bytes","default":"\u00ff"},)"
                                      R"({"name":"b","type":["null","int"],"default":null})");
  const std::string one_int = with_field("\"int\"");
  const std::tuple<std::string_view, std::string_view, std::string_view> cases[] = {
      {money, "-1234567890123456789012.3", "-1234567890123456789012.30"},
      {money, "\"1e-2\"", "0.01"},
      {money, "0.001", "does not fit 24 digits"},
      {money, "1e999999999", "does not fit 24 digits"},
      {time, "\"1970-01-01T00:59:59.999+01:00\"", "\"1969-12-31T23:59:59.999Z\""},
      {time, "1000", "\"1970-01-01T00:00:01.000Z\""},
      {time, "-9223372036854775808", "-9223372036854775808"},
      {time, "\"2025-02-29T00:00:00Z\"", "Write it like"},
      {time, "\"2025-02-28T00:00:00.0001Z\"", "Write it like"},
      {span, R"({"days":2,"months":1,"milliseconds":3})",
       R"({"months":1,"days":2,"milliseconds":3})"},
      {"\"float\"", "0.1", "0.1"},
      {"\"float\"", "1e39", "is no float"},
      {"\"double\"", "\"-Infinity\"", "\"-Infinity\""},
      {"\"double\"", "\"NaN\"", "\"NaN\""},
      {"\"int\"", "1.5", "is no int"},
      {R"(["double","long"])", "9007199254740993", "9007199254740993"},
      {R"(["float","double"])", "0.123456789012", "0.123456789012"},
      {R"(["null","string"])", R"({"string":"a"})", "\"a\""},
      {R"(["string",{"type":"map","values":"string"}])", R"({"string":"a"})", R"({"string":"a"})"},
      {defaults, "{}", R"({"a":"/w==","b":null})"},
      {defaults, R"({"c":1})", "c: The record R has no such field."},
      {one_int, "{}", "a: The field is missing"},
  };
  for (const auto& [type, text, expected] : cases) {
    const std::string got = round_trip(type, text);
    EXPECT_TRUE(got.ends_with('.') ? says(got, expected)
                                   : testing::AssertionResult(got == expected))
        << text << " became " << got;
  }
}

TEST(Avro, RefusesAnInputWithATimeInAnotherUnit) {
  const std::string_view date = R"({"type":"int","logicalType":"date"})";
  const std::string_view millis = R"(["null",{"type":"long","logicalType":"timestamp-millis"}])";
  const std::string_view micros =
      R"({"type":"long","connect.name":"io.debezium.time.MicroTimestamp"})";
  const std::tuple<std::string_view, std::string_view, std::string_view> cases[] = {
      {date, "20260131", "a: The type counts days since 1970, so 20260131 would be a day"},
      {date, "1769860800", "after the year 9999"},
      {millis, "1769860800", R"(would be "1970-01-21T11:37:40.800Z")"},
      {millis, "20260131", "counts milliseconds"},
      {millis, "1769860800000000", "after the year 9999"},
      {micros, "1769860800000", "counts microseconds"},
      {date, "20484", ""},
      {date, "2932896", ""},
      {date, "2147483647", ""},
      {micros, "9223372036825200000", ""},
      {millis, "0", ""},
      {millis, "-86400000000", ""},
      {millis, "1769860800000", ""},
      {millis, "253402300799999", ""},
      {millis, R"("1970-01-21T11:37:40.800Z")", ""},
      {micros, "1769860800000000", ""},
      {R"("long")", "1769860800", ""},
      {R"({"type":"int","logicalType":"time-millis"})", "20260131", ""},
  };
  for (const auto& [type, value, part] : cases) {
    const SchemaPtr parsed = schema(with_field(type));
    const std::string text = fmt::format(R"({{"a":{}}})", value);
    const auto stored = parsed->from_json(text, "");
    ASSERT_TRUE(stored) << value;
    const auto input = parsed->from_input(text, "");
    ASSERT_EQ(input.has_value(), part.empty()) << value;
    EXPECT_TRUE(input ? *input == *stored : input.error().text().contains(part)) << value;
  }
}

TEST(Avro, NamesABranchOnlyWhereItsValueDoesNotTell) {
  const auto two = [](std::string_view type) {
    return "[" + with_field(R"("long","default":0)") + "," +
           record(fmt::format(R"({{"name":"a","type":"{}","default":0}})", type), "S") + "]";
  };
  const std::string with_map = R"(["string","bytes",{"type":"map","values":"string"}])";
  const std::pair<std::string, std::string_view> kept[] = {
      {two("long"), R"({"R":{"a":1}})"},   {two("long"), R"({"S":{"a":1}})"},
      {two("double"), R"({"a":1})"},       {two("double"), R"({"a":1.0})"},
      {R"(["int","long"])", "1"},          {R"(["int","long"])", R"({"long":1})"},
      {R"(["int","long"])", "5000000000"}, {with_map, R"("YWJj")"},
      {with_map, R"({"bytes":"YWJj"})"},   {with_map, R"({"map":{"bytes":"YWJj"}})"},
  };
  for (const auto& [type, text] : kept) EXPECT_EQ(round_trip(type, text), text);
  for (const char* text : {R"({"a":1})", "{}"}) {
    EXPECT_TRUE(says(round_trip(two("long"), text), "fits both the record R and the record S"));
  }
}

TEST(Avro, HasOneIdentityWhereverATypeIsDefined) {
  const std::string kind = R"({"type":"enum","name":"E","symbols":["A"]})";
  const auto identity = [](std::string_view a, std::string_view b,
                           std::vector<Reference> references = {}) {
    const std::string fields =
        fmt::format(R"({{"name":"a","type":{}}},{{"name":"b","type":{}}})", a, b);
    return schema(record(fields), std::move(references))->text(TextForm::kIdentity);
  };
  const std::string_view name = R"("E")";
  const std::string plain = identity(kind, name);
  EXPECT_EQ(identity(name, kind), plain);
  EXPECT_EQ(identity(kind, kind), plain);
  EXPECT_EQ(identity(name, name, {{"E", schema(kind)}}), plain);
  EXPECT_NE(identity(name, name, {{"E", schema(R"({"type":"enum","name":"E","symbols":["B"]})")}}),
            plain);
  EXPECT_NE(identity(kind, R"("E","doc":"d")"), plain);
  const std::string hundred = identity(kind, R"("double","default":100)");
  EXPECT_EQ(identity(kind, R"("double","default":1e2)"), hundred);
  EXPECT_NE(identity(kind, R"("double","default":10)"), hundred);
  EXPECT_NE(identity(kind, R"("double","default":-0.0)"),
            identity(kind, R"("double","default":0)"));
  const std::string decimal = R"({"type":"bytes","logicalType":"decimal","precision":9,"scale":)";
  EXPECT_NE(identity(kind, decimal + "2.0}"), identity(kind, decimal + "2}"));
}

TEST(Avro, ParsesABrokenLogicalTypeAndNamesIt) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {R"({"type":"bytes","logicalType":"decimal","precision":"10"})", "a: A decimal needs"},
      {R"({"type":"bytes","logicalType":"decimal","precision":2,"scale":3})", "from 0 to 2"},
      {R"({"type":"fixed","name":"F","size":1,"logicalType":"decimal","precision":3})",
       "must hold"},
      {R"({"type":"int","logicalType":"timestamp-millis"})", "needs the type long"},
      {R"({"type":"long","logicalType":"timestamp_millis"})", "as timestamp-millis"},
      {R"({"type":"bytes","logicaltype":"decimal","precision":4})", "as logicalType"},
      {R"("bytes","logicalType":"decimal","precision":4)", "no effect on a field"},
      {R"("long","logicalType":"timestamp-millis")", "no effect on a field"},
      {R"(["null","int"],"logicalType":"date")", "no effect on a field"},
      {R"({"type":"long","logical_type":"timestamp-micros"})", "as logicalType"},
      {R"({"type":"int","logicalType":"date"},"logicalType":"date")", ""},
      {R"("string","logicalType":"date")", ""},
      {R"({"type":"string","logicalType":"varchar"})", ""},
      {R"({"type":"string","logicalType":"uuid"})", ""},
  };
  for (const auto& [type, part] : cases) {
    const std::vector<Error> flaws = schema(with_field(type))->unchecked();
    EXPECT_TRUE(says(flaws.empty() ? "" : flaws[0].text(), part));
  }
}

TEST(Avro, KeepsNamesakesApart) {
  const std::string bare = R"({"type":"fixed","name":"R","namespace":"","size":1})";
  const std::string field = R"({"name":"a","type":)" + bare + "}";
  const std::string aliased = R"({"type":"record","name":"S","namespace":"x","fields":[)" + field +
                              R"(],"aliases":[".R"]})";
  EXPECT_EQ(schema(aliased)->text(TextForm::kCanonical), aliased);
  EXPECT_EQ(schema(record(field + R"(,{"name":"b","type":".R"})", "x.R"))->unchecked().size(), 1U);
  EXPECT_EQ(schema(record(""), {{"R", schema(bare)}})->unchecked().size(), 1U);
  EXPECT_EQ(schema(bare, {{"R", schema(bare)}})->unchecked().size(), 0U);
}

TEST(Avro, StopsTryingTheBranchesOfUnions) {
  const std::string inner = record(R"({"name":"a","type":["R","S"]})", "S");
  const std::string text = times(80, R"({"a":)") + "1" + times(80, "}");
  EXPECT_TRUE(says(round_trip(with_field("[\"R\"," + inner + "]"), text), "too many steps"));
}

}  // namespace
}  // namespace moldau::serde::avro
