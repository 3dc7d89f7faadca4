// Older records of each format, as a query sees them by the latest schema.
#include "serde/reading.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "serde/internal/checks_test.h"

namespace moldau::serde {
namespace {

struct ReadingCase {
  std::string written;
  std::string latest;
  std::string value;
  std::set<std::string, std::less<>> names;
  std::string json;
  std::string warning;
};

// Each schema is `frame` with the case's text in the place of its %.
void expect_readings(Format format, const std::string& frame,
                     const std::vector<ReadingCase>& cases) {
  const auto whole = [&](const std::string& part) {
    return checks::parsed(format, std::string(frame).replace(frame.find('%'), 1, part));
  };
  for (const ReadingCase& one : cases) {
    const SchemaPtr written = whole(one.written);
    const SchemaPtr latest = whole(one.latest);
    const auto payload = written->from_json(one.value, "");
    ASSERT_EQ(checks::error_of(payload), "");
    Reading reading{.names = one.names, .texts = one.names};
    std::string out;
    EXPECT_EQ(checks::error_of(written->reader(*latest, reading)(base::as_bytes(*payload), out)),
              "");
    EXPECT_EQ(out, one.json);
    EXPECT_TRUE(
        checks::says(reading.warnings.empty() ? "" : *reading.warnings.begin(), one.warning))
        << out;
  }
}

TEST(Reading, AvroTakesAliasesAndDefaultsAndKeepsDroppedFields) {
  const auto typed = [](std::string_view type) {
    return fmt::format(R"({{"name":"a","type":{}}})", type);
  };
  const std::string a = typed(R"("long")");
  const std::string b = R"({"name":"b","type":"long","aliases":["a"]})";
  const std::string c = R"({"name":"c","type":"string","default":"x"})";
  const std::string millis = typed(R"({"type":"long","logicalType":"timestamp-millis"})");
  const std::string alike = typed(R"([{"type":"record","name":"D","fields":[]},)"
                                  R"({"type":"record","name":"W","fields":[]}])");
  const std::string named = R"({"a":{"W":{}}})";
  const std::string one = R"({"a":1})";
  const std::string two = R"({"a":1,"b":2})";
  const std::string plain = a + R"(,{"name":"b","type":"long"})";
  const std::string was_b = typed(R"("long","aliases":["b"])");
  const std::string decimal = typed(R"({"type":"bytes","logicalType":"decimal","precision":2})");
  expect_readings(
      Format::kAvro, R"({"type":"record","name":"R","fields":[%]})",
      {
          {a, c + "," + b, one, {"b", "c"}, R"({"c":"x","b":1})", ""},
          {a, b, one, {"a"}, R"({"b":1,"a":1})", "renamed the field a to b"},
          {a, b + "," + typed(R"("long","default":7)"), one, {"a"}, R"({"b":1,"a":7})", "renamed"},
          {a + "," + c, c, one, {}, R"({"c":"x","a":1})", ""},
          {plain, was_b + "," + b, two, {"a"}, R"({"a":2,"b":1})", "renamed"},
          {was_b + "," + b, was_b + "," + b, two, {"a"}, two, ""},
          {plain, was_b, two, {}, two, ""},
          {decimal, typed(R"("string")"), one, {}, one, "It was a decimal"},
          {a, "", one, {"a"}, one, "has no field a"},
          {"", a, "{}", {}, "{}", "no default"},
          {a, typed(R"(["null","double"])"), one, {}, R"({"a":1.0})", ""},
          {a, typed(R"("int")"), one, {}, one, "a: It was long, and is int"},
          {millis,
           typed(R"({"type":"long","logicalType":"timestamp-micros"})"),
           one,
           {},
           R"({"a":"1970-01-01T00:00:00.001Z"})",
           "would misread"},
          {typed(R"("bytes")"),
           typed(R"("string")"),
           R"({"a":"/w=="})",
           {},
           R"({"a":"/w=="})",
           "not UTF-8"},
          {alike, alike, named, {}, named, ""},
          {alike, alike, named, {"a", "D"}, named, ""},
          {alike, alike, named, {"a"}, R"({"a":{}})", "does not tell these apart"},
      });
}

TEST(Reading, AvroBoundsTheWorkForAllSkippedFieldsTogether) {
  const std::string head = R"({"type":"record","name":"R","fields":[)";
  const std::string tail = R"({"name":"last","type":"long"}]})";
  std::string fields;
  std::string payload;
  for (int i = 0; i < 100; ++i) {
    fields += fmt::format(R"({{"name":"f{}","type":{{"type":"array","items":"null"}}}},)", i);
    payload.append("\x80\x40") += '\0';  // 4096 items
  }
  const SchemaPtr written = checks::parsed(Format::kAvro, head + fields + tail);
  const SchemaPtr latest = checks::parsed(Format::kAvro, head + tail);
  Reading reading;
  std::string out;
  // It does not get as far as the last field, whose bytes are missing.
  const auto read = written->reader(*latest, reading)(base::as_bytes(payload), out);
  EXPECT_TRUE(checks::says(checks::error_of(read), "claims more values"));
}

TEST(Reading, ProtobufGoesByNumbers) {
  const std::string a = "int64 a = 1;";
  const std::string large = R"({"a":5000000000})";
  expect_readings(
      Format::kProtobuf, R"(syntax = "proto3"; message M { % })",
      {
          {a, "int32 b = 1; string c = 2;", large, {"b"}, R"({"b":5000000000,"c":""})", ""},
          {a, "int64 b = 1;", R"({"a":1})", {"a"}, R"({"b":1,"a":1})", "has no field a"},
          {a, "", large, {}, large, ""},
          {a, a, R"({"a":1,"@unknown":"GgNzc24="})", {}, R"({"a":1})", ""},
          {a, "int64 a = 2;", large, {}, large, "had the number 1"},
          {a, "bool a = 1;", large, {}, large, "It was integer, and is bool"},
          {a + "M m = 2;",
           "int64 b = 1; M n = 2;",
           R"({"m":{"a":1}})",
           {},
           R"({"b":0,"n":{"b":1}})",
           ""},
          {"enum E { X = 0; } E e = 1;",
           "enum E { Y = 0; } E e = 1;",
           "{}",
           {"X"},
           R"({"e":"Y"})",
           "renamed X to Y"},
      });
}

TEST(Reading, JsonSchemaFillsTheDefaultsOfNewProperties) {
  const std::string c = R"("c":{"default":"x"})";
  const auto choice = [&c](std::string_view other) {
    return fmt::format(R"("o":{{"anyOf":[{{"type":"{}"}},{{"properties":{{{}}}}}]}})", other, c);
  };
  expect_readings(
      Format::kJson, R"({"properties":{%}})",
      {
          {"", c, R"({"a":1.50})", {"c"}, R"({"a":1.50,"c":"x"})", ""},
          {"", c, R"({"c":null})", {"c"}, R"({"c":null})", ""},
          {c, c, "{}", {"c"}, "{}", ""},
          {c, "", "{}", {"c"}, "{}", "has no field c"},
          {"", R"("b":{})", "{}", {"b"}, "{}", "lacks the field b"},
          {"",
           c + R"(,"l":{"items":{"$ref":"#"}})",
           R"({"l":[{}]})",
           {},
           R"({"l":[{"c":"x"}],"c":"x"})",
           ""},
          {"", choice("null"), R"({"o":{}})", {"c"}, R"({"o":{"c":"x"}})", ""},
          {"", choice("object"), R"({"o":{}})", {"c"}, R"({"o":{}})", "depends on a choice"},
      });
}

}  // namespace
}  // namespace moldau::serde
