// CSV as people save it: each file gives the records of a clean one, or names its line and fault.
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/bytes.h"
#include "cmd/moldau/records/csv_layout.h"
#include "cmd/moldau/records/csv_likeness.h"
#include "cmd/moldau/records/csv_reader.h"

namespace moldau::cmd::csv {
namespace {

using Strings = std::vector<std::string>;
using Cases = std::vector<std::pair<std::string, std::string>>;

struct Loaded {
  Strings keys;
  Strings values;
  std::string warnings;
  std::string error;

  bool operator==(const Loaded&) const = default;
};

Loaded load_in_pieces(std::string_view text, std::size_t piece_bytes, ReaderOptions options = {}) {
  options.name = "f";
  Reader reader(std::move(options));
  Loaded loaded;
  for (bool is_last = false; !is_last;) {
    const std::string_view piece = text.substr(0, piece_bytes);
    text.remove_prefix(piece.size());
    reader.append(piece);
    is_last = piece.empty();
    if (is_last) reader.finish();
    for (;;) {
      const auto next = reader.next();
      for (const Warning& one : reader.take_warnings()) {
        loaded.warnings += one.place + ": " + one.text + "\n";
      }
      if (!next) {
        loaded.error = next.error();
        return loaded;
      }
      const std::optional<Record> record = *next;
      if (!record) break;
      if (record->key) loaded.keys.emplace_back(*record->key);
      loaded.values.emplace_back(record->value);
    }
  }
  return loaded;
}

// Also proves that a pipe, which may deliver any pieces, gives the same.
Loaded load(std::string_view text, const ReaderOptions& options = {}) {
  Loaded whole = load_in_pieces(text, text.size(), options);
  EXPECT_TRUE(whole == load_in_pieces(text, 1, options)) << text;
  return whole;
}

Strings clean_values() {
  return {R"({"id":"007","name":"Smith, Ann","sum":"1.50"})",
          R"({"id":"12345678901234567890","name":"Zoë","sum":null})"};
}

// The clean table with other separators and line ends.
std::string table_with(std::string_view separator = ",", std::string_view line_end = "\n") {
  std::string text;
  for (const char letter :
       std::string_view("id~name~sum\n007~\"Smith, Ann\"~1.50\n12345678901234567890~Zoë~\n")) {
    text += letter == '~' ? separator : letter == '\n' ? line_end : std::string_view(&letter, 1);
  }
  return text;
}

TEST(CsvReader, UsualFormsGiveTheSameRecordsWithoutAWarning) {
  const Strings texts = {
      table_with(),
      table_with(";"),
      table_with("\t"),
      table_with("|"),
      table_with(", "),
      table_with(" ; "),
      table_with(",", "\r\n"),
      table_with(",", "\r"),
      table_with(",", "\r\r\n"),
      table_with(",", ",\n"),
      table_with(";", ";;\r\n"),
      table_with(",", "\n\n   \n"),
      "\xef\xbb\xbf" + table_with(),
      std::string(100, '\n') + ";;\n" + table_with(";"),
      "sep=;\r\n" + table_with(";"),
      "\"sep=:\"\n" + table_with(":"),
      "id;name;sum\n007;Smith, Ann;1.50\n12345678901234567890;Zoë;\n",
      ",id,name,sum\n,007,\"Smith, Ann\",1.50\n,12345678901234567890,Zoë,\n",
      std::string("\"id\",\"name \",\"sum\"\n\"007\",\"Smith, Ann\",\"1.50\"\n") +
          "\"12345678901234567890\",\"Zoë\",\n"};
  for (const std::string& text : texts) {
    const Loaded loaded = load(text);
    EXPECT_EQ(loaded.values, clean_values()) << text;
    EXPECT_EQ(loaded.warnings + loaded.error, "") << text;
  }
}

TEST(CsvReader, SkipsTitlesAndRepeatedHeadersAndSaysSo) {
  const Cases cases = {
      {"Orders\n" + table_with(), "f, line 1: the text above line 2"},
      {"\nOrders,,\n,,\n" + table_with(), "f, line 2: the text above line 4"},
      {"Orders, by day;;\n" + table_with(";"), "f, line 1: the text above line 2"},
      {"\"Orders,\nby day\"\n" + table_with("\t"), "f, line 1: the text above line 3"},
      {"# Exported: today, by, Ann\n# Source: shop\n" + table_with(),
       "f, line 1: the text above line 3"},
      {table_with() + "\xef\xbb\xbfid,name,sum\nid,name,sum\n", "f, line 4: the row repeats"}};
  for (const auto& [text, warning] : cases) {
    const Loaded loaded = load(text);
    EXPECT_EQ(loaded.values, clean_values()) << text;
    EXPECT_EQ(loaded.error, "") << text;
    EXPECT_TRUE(loaded.warnings.starts_with(warning)) << text << loaded.warnings;
    EXPECT_EQ(loaded.warnings.find('\n') + 1, loaded.warnings.size()) << loaded.warnings;
  }
}

TEST(CsvReader, ValuesStayAsTheyAreWritten) {
  const Cases cases = {
      {"a,b\n\" x \",\"say \"\"hi\"\"\"\n", R"({"a":" x ","b":"say \"hi\""})"},
      {"a,b\r\n\"1\r\n2\r3\n\",5\" nail\r\n", R"({"a":"1\r\n2\r3\n","b":"5\" nail"})"},
      {"a;b\n12,5;1.234\n", R"({"a":"12,5","b":"1.234"})"},
      {"a;b;c, d\n1;2;3,5\n", R"({"a":"1","b":"2","c, d":"3,5"})"},
      {"a;b, c\n1;2\n", R"({"a":"1","b, c":"2"})"},
      {"a;\"b, c\"\n1;\"2, 3\"\n", R"({"a":"1","b, c":"2, 3"})"},
      {"#,2026,n\n# 1,\x1b\\,2\n", R"({"#":"# 1","2026":"\u001b\\","n":"2"})"},
      {"sep=;\nname\nSmith, Ann\n", R"({"name":"Smith, Ann"})"}};
  for (const auto& [text, value] : cases) {
    const Loaded loaded = load(text);
    EXPECT_EQ(loaded.values, Strings{value}) << text;
    EXPECT_EQ(loaded.warnings + loaded.error, "") << text;
  }
}

TEST(CsvReader, NamesTheLineAndTheCauseBeforeAnyRecord) {
  const Cases cases = {
      {"", "1: the input is empty"},
      {"```csv\na,b\n1,2\n```\n", "1: the table stands in a code fence"},
      {"# only a comment\n", "1: the input begins with comments"},
      {"a,b;c\n1,2;3\n", R"(1: the separator may be "," or ";")"},
      {"a,b,a\n1,2,3\n", R"(1: the header has the name "a" twice)"},
      {"a,\"b\n1,2\n", "1: the quote that opens field 2 is never closed"},
      {"Ann,5\nBob,6\n", R"(1: the header has "5", which looks like a value)"},
      {"\"a,b\"\n\"1,2\"\n", R"(1: the header is the one field "a,b")"},
      {",a\n0,x\n", R"(2: column 1 has the value "0", but no name)"},
      {"Orders, by day\na,b,c\n1,2,3\n", "2: the row has 3 fields, and the header in line 1"},
      {"a,b,c\n1,Smith, Ann,\n", "2: the row has 4 fields"},
      {"a,b\n\n1\n", "3: the row has 1 field,"},
      {"a,b\n1,\"x\\\"y\"\n", "2: text follows the closing quote of field 2"},
      {"a,b\nb,a\n", "2: the row repeats the header in another order"},
      {"x,\\N\ny,z\n", R"(1: the header has "\N", which looks like a value)"},
      {"name\nAnn\nSmith,Bob\n", "3: no row follows this line"}};
  for (const auto& [text, error] : cases) {
    const Loaded loaded = load(text);
    EXPECT_TRUE(loaded.error.starts_with("f, line " + error)) << text << loaded.error;
    EXPECT_EQ(loaded.values, Strings()) << text;
  }
}

TEST(CsvReader, AnInputThatIsCutInsideARowNeverPassesInSilence) {
  const std::string first = "a,b,c\n\"x\ny\",2,3\n";
  const std::string last = "\"Smith, Ann\",\"é\",1234";
  for (std::size_t size = 1; size < last.size(); ++size) {
    const Loaded loaded = load(first + last.substr(0, size));
    EXPECT_TRUE((loaded.warnings + loaded.error).starts_with("f, line 4: ")) << size;
    EXPECT_EQ(loaded.values.size(), loaded.error.empty() ? 2U : 1U) << size;
  }
}

TEST(CsvReader, WarnsOfRowsThatMayBeNoData) {
  const Cases cases = {{"a,b\n,km/h\nAnn,5\n", "2: the row became a record, but may hold units"},
                       {"a,b\nAnn,5\nTotal,5\n", "3: the row becomes a record, but may hold the"},
                       {"Ann\nBob\nCid\n", "1: the table has one column, and \"Ann\""}};
  for (const auto& [text, warning] : cases) {
    const Loaded loaded = load(text);
    EXPECT_TRUE(loaded.warnings.starts_with("f, line " + warning)) << text << loaded.warnings;
    EXPECT_EQ(loaded.values.size(), 2U) << text;
  }
  EXPECT_EQ(load("a,b\n").warnings, "f, line 1: no row follows the header\n");
  EXPECT_EQ(load("a,b\nAnn,n/a\nBob,5\nTotal,Paris\n").warnings, "");
}

struct ExportCase {
  Dialect dialect;
  std::string text;
  Strings values;
  std::string warning;  // how the last one begins, behind "f, line "
};

void expect_exports(const std::vector<ExportCase>& cases) {
  for (const auto& [dialect, text, values, warning] : cases) {
    const Loaded loaded = load(text, {.dialect = dialect});
    EXPECT_EQ(loaded.values, values) << text;
    EXPECT_EQ(loaded.error, "") << text;
    EXPECT_EQ(loaded.warnings.empty(), warning.empty()) << text << loaded.warnings;
    EXPECT_TRUE(warning.empty() || loaded.warnings.contains("f, line " + warning))
        << loaded.warnings;
  }
}

TEST(CsvReader, SaysWhatItTakesWhereProgramsDiffer) {
  constexpr Dialect kAny = Dialect::kUnknown;
  expect_exports({
      {kAny,
       "a,b,c\n1,\"\",\n\"\",,\n",
       {R"({"a":"1","b":"","c":null})", R"({"a":"","b":null,"c":null})"},
       ""},
      {kAny,
       "\"a\",\"b\"\n\"1\",\"\"\n",
       {R"({"a":"1","b":""})"},
       R"(2: "" is taken for the empty)"},
      {kAny, "a,b,c\n1, x , \n", {R"({"a":"1","b":"x","c":null})"}, "2: blanks at the ends"},
      {kAny, "a,b\n1,\\N\n", {R"({"a":"1","b":null})"}, R"(2: "\N" is taken for null)"},
      {kAny, "a,b\n1,NULL\n", {R"({"a":"1","b":"NULL"})"}, R"(2: "NULL" stays text)"},
      {kAny,
       "a,b\n1,x\\\\y\n",
       {R"({"a":"1","b":"x\\\\y"})"},
       R"(2: "x\\y" keeps its backslashes)"},
      {kAny, "a,b\n1,C:\\new\n", {R"({"a":"1","b":"C:\\new"})"}, ""},
      {kAny,
       "a,b\n1,\"'=1\"\n",
       {R"({"a":"1","b":"=1"})"},
       R"(2: "'=1" loses its first apostrophe)"},
      {kAny, "a,b\n1,2\n,\n", {R"({"a":"1","b":"2"})"}, "3: rows without any value are skipped"},
      {kAny, "a\n\"\"\n\n", {R"({"a":""})"}, "3: rows without any value are skipped"},
      {kAny, "a\r\r\nx\r\r\n \n", {R"({"a":"x"})"}, "2: rows without any value are skipped"},
      {kAny,
       "Name\nSmith, Ann\nJones, Bob\n",
       {R"({"Name":"Smith, Ann"})", R"({"Name":"Jones, Bob"})"},
       "1: the table has one column"},
      {kAny, "Orders\nId, Sum\n1, 2\n", {R"({"Id":"1","Sum":"2"})"}, "1: the text above line 2"},
      {kAny,
       "Ann,Paris\nBob,Rome\n",
       {R"({"Ann":"Bob","Paris":"Rome"})"},
       R"(1: "Ann", "Paris" are taken)"},
      {kAny, "name,city\nBob,Rome\n", {R"({"name":"Bob","city":"Rome"})"}, ""},
  });
  EXPECT_TRUE(load("a,b\n1,\"x\\\"y\"\n").error.contains("give --dialect mysql"));
  EXPECT_TRUE(load(",a\n0,x\n").error.contains("index=False"));
}

TEST(CsvReader, GuessesNothingInADialect) {
  using enum Dialect;
  expect_exports({
      {kPlain,
       "a,b\n \\\\ ,\\N\n,\nNULL,\"'=1\"\n",
       {R"({"a":" \\\\ ","b":"\\N"})", R"({"a":null,"b":null})", R"({"a":"NULL","b":"'=1"})"},
       ""},
      {kPlain, "a\nx;y\n\n\"\"\n", {R"({"a":"x;y"})", R"({"a":null})", R"({"a":""})"}, ""},
      {kMoldau, "\"'-a\",b\n\"''=1\",\"'x,\"\n", {R"({"-a":"'=1","b":"'x,"})"}, ""},
      {kMysql,
       "a\tb\n1\t\\N\n\"q\" \tx\r\\\ny\\\t\\\\N\\0\nNULL\t\n",
       {R"({"a":"1","b":null})", R"({"a":"\"q\" ","b":"x\r\ny\t\\N\u0000"})",
        R"({"a":"NULL","b":""})"},
       ""},
      {kMysql,
       "\"a\",\"b\"\r\n\"1\",\\N\r\n\"\",\"\\\"x\\\r\n\"\r\n",
       {R"({"a":"1","b":null})", R"({"a":"","b":"\"x\r\n"})"},
       ""},
      {kMysql, "a,b\n1,\"x\"\n", {R"({"a":"1","b":"x"})"}, R"(2: "x" loses the quotes)"},
      {kMysql, "a,b\n1,x\r\n", {R"({"a":"1","b":"x\r"})"}, R"(2: "x" keeps the CR)"},
      {kMysqlBatch,
       "a\tb\nNULL\t\"x\\n\r\n",
       {R"({"a":null,"b":"\"x\n\r"})"},
       R"(2: "NULL" is taken for null)"},
  });
}

TEST(CsvReader, SearchesNoHeaderBelowALongLine) {
  Reader reader(ReaderOptions{});
  reader.append("a\n" + std::string(kTitleBytesMax, 'x') + "\n");
  EXPECT_TRUE(reader.next().value().has_value());
}

// A key with a stray blank would be another key, and go to another partition.
TEST(CsvReader, KeepsTheBlanksOfAKeyOnlyInADialect) {
  EXPECT_EQ(load("id,n\n7 ,1\n", {.key_column = "id"}).keys, Strings{"7"});
  EXPECT_EQ(load("id,n\n7 ,1\n", {.key_column = "id", .dialect = Dialect::kPlain}).keys,
            Strings{"7 "});
}

TEST(CsvReader, TakesTheKeyFromAColumn) {
  const Loaded loaded = load(table_with(), {.key_column = "id"});
  EXPECT_EQ(loaded.keys, (Strings{"007", "12345678901234567890"}));
  EXPECT_EQ(loaded.values, clean_values());
  EXPECT_EQ(load(table_with()).keys, Strings());
  EXPECT_EQ(load(table_with(), {.key_column = "ID"}).error,
            R"(f, line 1: the header has no column "ID" for --key-column; it has "id", "name", )"
            R"("sum")");
  EXPECT_TRUE(load(table_with(), {.key_column = "sum"}).error.contains("3: the key column"));
  // The name confirms a header that is in doubt.
  EXPECT_EQ(load("id,1\na,b\n", {.key_column = "id"}).keys, Strings{"a"});
  EXPECT_EQ(load("id\na\n", {.key_column = "id"}).warnings, "");
}

TEST(CsvReader, GivesARowBeforeTheInputEnds) {
  Reader reader(ReaderOptions{});
  reader.append("a,b\n1,2\n3,");
  EXPECT_EQ(reader.next().value().value_or(Record()).value, R"({"a":"1","b":"2"})");
  EXPECT_FALSE(reader.next().value().has_value());
}

TEST(CsvReader, LimitsRowsColumnsAndTitles) {
  const std::string open = "1,\"" + std::string(kRowBytesMax - 5, 'x');
  Row row;
  EXPECT_EQ(split_row({open + "\"\n2,y\n", true}, ",", row), Split::kRow);
  EXPECT_EQ(row.bytes, kRowBytesMax);
  Reader reader(ReaderOptions{});
  reader.append("a,b\n" + open + "\n2,y\n");
  EXPECT_TRUE(reader.next().error().contains("line 2: the row has more than 8388608 bytes"));

  const std::string commas(kColumnsMax, ',');
  EXPECT_EQ(split_row({commas, true}, ",", row), Split::kTooWide);
  EXPECT_EQ(split_row(Text{commas, true}.after(1), ",", row), Split::kRow);

  std::string titles;
  for (std::size_t i = 0; i < kTitleRowsMax; ++i) titles += "title " + std::to_string(i) + "\n";
  EXPECT_EQ(load(titles + table_with(";")).values, clean_values());
  EXPECT_TRUE(load("more\n" + titles + table_with(";")).error.contains("22: the row has 3 field"));
}

struct Typed {
  Typed(serde::Format format, std::string_view text) : schema(serde::parse(format, text).value()) {}

  // What a reader of the only row's record gets, or the error.
  [[nodiscard]] std::string read(std::string_view text) const {
    const Loaded loaded = load(text, {.value = {.schema = schema.get()}});
    if (!loaded.error.empty()) return loaded.error;
    std::string json;
    const std::string payload = schema->from_json(loaded.values.at(0), "").value();
    EXPECT_TRUE(schema->to_json(base::as_bytes(payload), json));
    return loaded.warnings + json;
  }

  serde::SchemaPtr schema;
};

Typed avro_field(const std::string& type) {
  return {serde::Format::kAvro,
          R"({"type":"record","name":"R","fields":[{"name":"k","type":"string"},)"
          R"({"name":"v","type":)" +
              type + "}]}"};
}

constexpr const char* kDateType = R"({"type":"int","logicalType":"date"})";
constexpr const char* kMillisType = R"({"type":"long","logicalType":"timestamp-millis"})";
constexpr const char* kMoneyType =
    R"({"type":"bytes","logicalType":"decimal","precision":9,"scale":2})";
constexpr const char* kConnectMoneyType =
    R"(["null",{"type":"bytes","connect.name":"org.apache.kafka.connect.data.Decimal",)"
    R"("connect.parameters":{"scale":"2"}}])";
constexpr const char* kDebeziumDayType = R"({"type":"int","connect.name":"io.debezium.time.Date"})";

struct FieldCase {
  std::string type;
  std::string field;
  std::string wanted;
};

TEST(CsvSchema, AvroGivesEachFieldItsType) {
  const std::vector<FieldCase> cases = {
      {R"("string")", "007", R"("007")"},
      {R"("string")", "true", R"("true")"},
      {R"("string")", "", R"("")"},
      {R"(["null","string"])", "", "null"},
      {R"(["null","long"])", "9007199254740993", "9007199254740993"},
      {R"("int","default":4)", "", "4"},
      {R"("int")", "-12.0", "-12"},
      {R"("double")", "1.25E+01", "12.5"},
      {R"("double")", "100000000", "100000000.0"},
      {R"("boolean")", "TRUE", "true"},
      {R"("boolean")", "t", "true"},
      {R"("boolean")", "0", "false"},
      {R"(["long","boolean"])", "1", "1"},
      {R"(["null","string"])", R"("")", R"("")"},
      {R"(["null","long"])", R"("")", "null"},
      {R"("double")", "-Inf", R"("-Infinity")"},
      {kConnectMoneyType, R"("")", "null"},
      {kMillisType, "2026-01-31 12:00:00+00", R"("2026-01-31T12:00:00.000Z")"},
      {kMillisType, "2026-01-31 17:30:00.25+05:30", R"("2026-01-31T12:00:00.250Z")"},
      {kMoneyType, "12.5", "12.50"},
      {kConnectMoneyType, "12.5", R"("BOI=")"},
      {kConnectMoneyType, "1250", R"("AehI")"},
      {kConnectMoneyType, "", "null"},
      {R"("bytes")", "1250", R"("1250")"},
      {kDebeziumDayType, "2026-01-31", "20484"},
      {kDateType, "2026-01-31", R"("2026-01-31")"},
      {kMillisType, "1769860800000", R"("2026-01-31T12:00:00.000Z")"}};
  for (const auto& [type, field, wanted] : cases) {
    EXPECT_EQ(avro_field(type).read("v;k\n" + field + ";1\n"), R"({"k":"1","v":)" + wanted + "}");
  }
}

TEST(CsvSchema, DropsOnlyTheBlanksOfADialectThatTheTypeRefuses) {
  const Typed typed = avro_field(R"("long")");
  const ReaderOptions options{.dialect = Dialect::kPlain, .value = {.schema = typed.schema.get()}};
  EXPECT_EQ(load("k,v\n x , 5 \n", options).values, Strings{R"({"k":" x ","v":5})"});
}

TEST(CsvSchema, RefusesWhatTheTypeWouldChange) {
  const std::vector<FieldCase> cases = {
      {R"("double")", "12,5", "with a decimal point"},
      {kMoneyType, "1.234,50", "with a decimal point"},
      {R"("int")", "01234", "leading zeros"},
      {R"("int")", "1.000", "may separate thousands"},
      {R"("int")", "1.5", "is no int"},
      {R"("int")", "", "is empty"},
      {R"("long")", "1.23457E+15", "lacks its last digits"},
      {R"("double")", "9007199254740993", "would round it"},
      {R"("float")", "16777217", "would round it"},
      {R"("boolean")", "yes", "does not fit the schema"},
      {kDateType, "31/01/2026", "does not fit the schema"},
      {kMillisType, "infinity", "Only a string can hold"},
      {R"({"type":"int","logicalType":"time-millis"})", "12", "another unit"},
      {kConnectMoneyType, "none", "A decimal is a number"},
      {kConnectMoneyType, "0125", "leading zeros"},
      {kConnectMoneyType, "1.234", "does not fit the schema"},
      {kDebeziumDayType, "46053", "another unit"},
      {kDateType, "46053", ""},
      {kDateType, "20260131", ""},
      {kMillisType, "1769860800", ""}};
  for (const auto& [type, field, wanted] : cases) {
    const std::string error = avro_field(type).read("k;v\nx;" + field + "\n");
    EXPECT_TRUE(error.starts_with(R"(f, line 2: the column "v" )")) << field << ": " << error;
    EXPECT_TRUE(error.contains(wanted)) << field << ": " << error;
  }
  EXPECT_TRUE(avro_field(R"("int")").read("k,V\nx,1\n").contains("has no such field"));
  EXPECT_TRUE(avro_field(R"("int")").read("sep=,\nk\nx\n").contains("v: The field is missing"));
}

TEST(CsvSchema, WarnsOfAPointThatMaySeparateThousands) {
  const Typed typed = avro_field(R"("double")");
  EXPECT_TRUE(typed.read("k;v\nx;1.234\n").starts_with("f, line 2: 1.234 is read with a decimal"));
  EXPECT_EQ(typed.read("k,v\nx,1.234\n"), R"({"k":"x","v":1.234})");
  EXPECT_EQ(typed.read("k;v\n1.234;0.125\n"), R"({"k":"1.234","v":0.125})");
}

TEST(CsvSchema, SaysThatATimeWithoutAZoneIsTakenForUtc) {
  EXPECT_EQ(avro_field(kMillisType).read("k,v\nx,2026-01-31 12:00:00\n"),
            "f, line 2: 2026-01-31 12:00:00 has no zone, and the schema needs one; such times are "
            "taken for UTC\n"
            R"({"k":"x","v":"2026-01-31T12:00:00.000Z"})");
}

TEST(CsvSchema, WarnsOfARoundedIntegerOfJsonSchema) {
  const Typed typed(serde::Format::kJson,
                    R"({"properties":{"id":{"type":"integer"},"x":{"type":"number"}}})");
  EXPECT_TRUE(typed.read("id,x\n1.23457E+15,1\n").starts_with("f, line 2: 1.23457E+15 is stored"));
  EXPECT_EQ(typed.read("id,x\n12.0,1.23457E+15\n"), R"({"id":12.0,"x":1.23457E+15})");
}

TEST(CsvSchema, ProtobufTakesDatesAndTimesOfDay) {
  const Typed typed(serde::Format::kProtobuf, R"(syntax = "proto3";
      import "google/type/date.proto"; import "google/type/timeofday.proto";
      message R { google.type.Date d = 1; google.type.TimeOfDay t = 2; bool b = 3; })");
  EXPECT_EQ(typed.read("d,t,b\n2026-01-31,12:30:01.5,1\n"),
            R"({"d":{"year":2026,"month":1,"day":31},)"
            R"("t":{"hours":12,"minutes":30,"seconds":1,"nanos":500000000},"b":true})");
}

TEST(CsvSchema, AFieldDoesNotDependOnEarlierRows) {
  const Typed typed = avro_field(R"(["null","double"])");
  EXPECT_EQ(load("k,v\n1,2\n,\n,NaN\n3,\n4,5\n", {.value = {.schema = typed.schema.get()}}).values,
            (Strings{R"({"k":"1","v":2})", R"({"k":"","v":"NaN"})", R"({"k":"3","v":null})",
                     R"({"k":"4","v":5})"}));
}

TEST(CsvSchema, ProtobufTakesBothNamesOfAField) {
  const Typed typed(serde::Format::kProtobuf, R"(syntax = "proto3";
      message R { int64 order_id = 1; bool paid = 2; string zip = 3; })");
  EXPECT_EQ(typed.read("orderId,paid,zip\n9007199254740993,True,01234\n"),
            R"({"order_id":9007199254740993,"paid":true,"zip":"01234"})");
  EXPECT_TRUE(typed.read("orderId,paid\n007,true\n").contains("leading zeros"));
}

TEST(CsvSchema, JsonSchemaTakesNamesThatAreNoPlainWords) {
  const Typed typed(serde::Format::kJson, R"({"type":"object","properties":{
      "net sum":{"type":"number"},"count":{"type":"integer"},"zip":{"type":"string"}}})");
  EXPECT_EQ(typed.read("net sum,count,zip,other\n1.10,,12345,7\n"),
            R"({"net sum":1.10,"zip":"12345","other":"7"})");
  EXPECT_EQ(typed.read("Count,zip\n1,2\n"),
            R"(f, line 1: the schema spells the column "Count" as "count"; rename the column)");
}

TEST(CsvSchema, AKeyIsTheFieldOrARecordOfIt) {
  const Cases cases = {
      {R"("string")", R"("7")"},
      {R"("long")", "7"},
      {kConnectMoneyType, "7"},
      {R"({"type":"record","name":"K","fields":[{"name":"id","type":"int"}]})", R"({"id":7})"}};
  for (const auto& [schema, key] : cases) {
    const Typed typed(serde::Format::kAvro, schema);
    const ReaderOptions options{.key_column = "id", .key = {.schema = typed.schema.get()}};
    EXPECT_EQ(load("id,a\n7,b\n", options).keys, Strings{key}) << schema;
  }
}

// The number of the first line with which the input looks like CSV, or 0.
int line_that_shows_csv(Likeness::Input input, std::initializer_list<std::string_view> lines) {
  Likeness likeness(input);
  int number = 0;
  for (const std::string_view line : lines) {
    ++number;
    if (likeness.shows_in(line)) return number;
  }
  return 0;
}

TEST(CsvLikeness, ShowsInQuotesHeadersAndColumns) {
  EXPECT_EQ(line_that_shows_csv({"-", ","}, {"a,b", "c,\"d, e\""}), 2);
  EXPECT_EQ(line_that_shows_csv({"-", ";"}, {"\"a\";b"}), 1);
  EXPECT_EQ(line_that_shows_csv({"-", ","}, {"Orders", "", "id,name,sum", "1,Ann,5"}), 4);
  EXPECT_EQ(line_that_shows_csv({"-", ","}, {"id;name;sum", "1;Ann;5"}), 2);
  EXPECT_EQ(line_that_shows_csv({"-", "\t"}, {"name\tsum", "Ann\t5", "Bob\t6"}), 3);
  EXPECT_EQ(line_that_shows_csv({"-", "|"}, {"1|a|b", "2|c|d", "3|e|f"}), 3);
  EXPECT_EQ(line_that_shows_csv({"-", ";"}, {"sep=;"}), 1);
  EXPECT_EQ(line_that_shows_csv({"ORDERS.CSV", ","}, {"a,b"}), 1);
}

TEST(CsvLikeness, KeysAndValuesAreNoCsv) {
  EXPECT_EQ(line_that_shows_csv({"-", ","}, {"a,1", "b,2", "c,3"}), 0);
  EXPECT_EQ(line_that_shows_csv({"-", ","}, {"color,red", "size,5", "shape,round"}), 0);
  EXPECT_EQ(line_that_shows_csv({"-", ","}, {"a,hello, world", "b,bye, all", "c,no"}), 0);
  EXPECT_EQ(line_that_shows_csv({"a.csv", ","}, {R"("a",{"b":1,"c":2})", "d,[1,2]", "e,"}), 0);
  EXPECT_EQ(line_that_shows_csv({"-", "\t"}, {"\"a\"\t\"b\"", "\"c\"\t\"d\""}), 0);
  EXPECT_EQ(line_that_shows_csv({"a.csv", ":"}, {"k:a,b,c", "k:1,2,3", "k:4,5,6"}), 0);
}

}  // namespace
}  // namespace moldau::cmd::csv
