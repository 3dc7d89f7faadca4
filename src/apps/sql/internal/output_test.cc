// The records that the rows of a continuous query become.
#include "sql/internal/output.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "sql/internal/copied_headers.h"
#include "sql/internal/refusal_search.h"
#include "sql/testing/memory_source.h"

namespace moldau::sql::internal {
namespace {

std::string described(const Output& output) {
  const auto text = [](const std::optional<base::Bytes>& bytes) {
    return bytes ? base::as_text(*bytes) : "NULL";
  };
  std::string all;
  for (const OutputRecord& one : output.records()) {
    all += fmt::format("[{} {} {} {}", one.partition.value_or(base::PartitionIndex(-1)).value(),
                       one.record.timestamp.value(), text(one.record.key), text(one.record.value));
    for (const record::NewHeader& header : one.record.headers) {
      all += fmt::format(" {}={}", header.key, text(header.value));
    }
    all += ']';
  }
  return all;
}

// For one record with the value [1,2] in partition 3, into a topic of two partitions.
std::string made_by(const std::string& sql, bool compacted = false) {
  testing::MemorySource source;
  source.add_topic("s", 4);
  const Row row = source.add("s", 3, "k", "[1,2]", 50,
                             {{.key = "a", .value = base::as_bytes("\xff")},
                              {.key = "a", .value = base::as_bytes("")},
                              {.key = "b"}});
  const auto query = Query::prepare(source, source, sql, Query::Mode::kContinuous);
  if (!query) return query.error().message;
  auto output = Output::create(**query, {.topic = base::TopicName("out"),
                                         .partitions = 2,
                                         .batch_bytes_max = 1000,
                                         .compacted = compacted});
  if (!output) return output.error().message;
  const Result<void> added = output->add_rows_of(row);
  if (added) return described(*output);
  if (added.error().kind == ErrorKind::kQuery) return "query: " + added.error().message;
  EXPECT_EQ(added.error().kind, ErrorKind::kRecord);
  EXPECT_EQ(described(*output), "") << "a record that fails leaves no rows";
  output->add_dead_letter(row, added.error().message);
  return described(*output);
}

TEST(Output, TakesEachPartOfARecordFromItsColumn) {
  EXPECT_EQ(made_by("SELECT key, value, headers FROM s"), "[-1 50 k [1,2] a=\xff a= b=NULL]");
  EXPECT_EQ(made_by("SELECT 7 AS KEY, NULL AS value, 0 AS partition, 9 AS timestamp, "
                    "json_object('n', 1.5, 't', json('true')) AS headers FROM s"),
            "[0 9 7 NULL n=1.5 t=true]");
  EXPECT_EQ(
      made_by(R"(SELECT value, '{"\u00e9":"\ud83d","b":{"h\u0065x":"41"}}' AS headers FROM s)"),
      "[1 50 NULL [1,2] é=\uFFFD b=A]");
  EXPECT_EQ(made_by("SELECT j.value FROM s, json_each(s.value) j"), "[1 50 NULL 1][1 50 NULL 2]");
  EXPECT_EQ(made_by("SELECT value FROM s WHERE key = 'other'"), "");
}

TEST(Output, WarnsOnceWhenItMakesATombstoneOfAValue) {
  testing::MemorySource source = testing::with_values({std::nullopt, "{}", "{}"});
  const auto query = Query::prepare(source, source, "SELECT value ->> 'a' AS value FROM t",
                                    Query::Mode::kContinuous);
  auto output = Output::create(**query, {});
  const auto chunk = source.read(base::TopicName("t"), {{.end = base::Offset(3)}})->next();
  for (const Row& row : chunk->rows) EXPECT_TRUE(output->add_rows_of(row));
  ASSERT_EQ(source.notices.size(), 1U);
  EXPECT_SAYS(source.notices[0], "offset 1, which writes a tombstone");
}

TEST(Output, WarnsOnceWhenItMakesAValueOfATombstone) {
  const auto warnings = [](const std::string& value) {
    testing::MemorySource source = testing::with_values({R"({"x":1})", std::nullopt, std::nullopt});
    const auto query = Query::prepare(source, source, "SELECT key, " + value + " AS value FROM t",
                                      Query::Mode::kContinuous);
    auto output = Output::create(**query, {});
    const auto chunk = source.read(base::TopicName("t"), {{.end = base::Offset(3)}})->next();
    for (const Row& row : chunk->rows) EXPECT_TRUE(output->add_rows_of(row));
    EXPECT_LE(source.notices.size(), 1U);
    return source.notices.empty() ? "" : source.notices[0];
  };
  EXPECT_SAYS(warnings("json_object('x', value ->> 'x')"), "offset 1 is a tombstone");
  EXPECT_EQ(warnings("iif(value IS NULL, NULL, json_object('x', value ->> 'x'))"), "");
  EXPECT_EQ(warnings("json_set(value, '$.y', 2)"), "");
}

TEST(Output, WarnsAtTheEndOfAShortRunOfAPathThatRemovedNothing) {
  for (const auto& [path, warnings] : {std::pair("$.debug", 1U), std::pair("$.card.pan", 0U)}) {
    testing::MemorySource source = testing::with_values({});
    const auto query = Query::prepare(
        source, source, fmt::format("SELECT json_remove(value, '{}') AS value FROM t", path),
        Query::Mode::kContinuous);
    auto output = Output::create(**query, {});
    for (const char* value : {"{}", R"({"card":{"pan":"4000"}})"})
      EXPECT_TRUE(output->add_rows_of(source.add("t", 0, "k", value)));
    EXPECT_EQ(source.notices.size(), 0U);
    (*query)->finish();
    EXPECT_EQ(source.notices.size(), warnings) << path;
  }
}

TEST(Output, MakesNoRowOfARecordWhoseFieldAPathMisses) {
  const auto made = [](const std::string& edit) {
    testing::MemorySource source = testing::with_values({});
    const auto query = Query::prepare(source, source, "SELECT " + edit + " AS value FROM t",
                                      Query::Mode::kContinuous);
    auto output = Output::create(**query, {});
    EXPECT_TRUE(output->add_rows_of(source.add("t", 0, "k", R"({"game":"card","stake":1})")));
    const Result<void> added =
        output->add_rows_of(source.add("t", 0, "k", R"({"a":[{"Card_No" : "4000"}]})"));
    EXPECT_TRUE(added || added.error().kind == ErrorKind::kMistake) << edit;
    return output->records().size();
  };
  for (const char* edit :
       {"json_set(value, '$.card_no', '')", "json_replace(value, '$.a.cardNo', '')",
        "json_remove(value, '$.a[0].crad_no')", R"(json_set(value, '$.b."card.no"', ''))",
        "json_remove(value, '$.a[0].card_nos')", R"(json_patch(value, '{"card_no":null}'))",
        R"(json_patch(value, '{"card_no":""}'))",
        "json_patch(value, json_object('b', json_object('card_no', key)))"}) {
    EXPECT_EQ(made(edit), 1U) << edit;
  }
  for (const char* edit :
       {"json_set(value, '$.name', 1, '$.state', 1, '$.card', 1, '$.card_no_2', 1)",
        "json_remove(value, '$.card_no', '$.a[0].Card_No')", "json_insert(value, '$.card_no', 1)",
        "json_remove(json_remove(value, '$.card_no'), '$.a')", "json_set(value, '$.a[#]', 1)",
        "iif(json_type(value, '$.card_no') IS NULL, value, json_remove(value, '$.card_no'))"}) {
    EXPECT_EQ(made(edit), 2U) << edit;
  }
}

TEST(Output, KeepsASchemaHeaderWithItsBytes) {
  const auto made = [](const std::string& sql) {
    testing::MemorySource source;
    source.add_topic("s", 1);
    source.add_topic("t", 1);
    // All keys and values have the same bytes.
    source.add("t", 0, "P", "P", 0, {{.key = "__value_schema_id", .value = base::as_bytes("T")}});
    const Row row = source.add("s", 0, "P", "P", 0,
                               {{.key = "__value_schema_id", .value = base::as_bytes("S")}});
    const auto query = Query::prepare(source, source, sql, Query::Mode::kContinuous);
    EXPECT_TRUE((*query)->prepare_for({.rows = {row}}));
    auto output = Output::create(**query, {});
    EXPECT_TRUE(output->add_rows_of(row));
    return described(*output);
  };
  for (const char* sql : {"SELECT key, value FROM s", "SELECT key, value, headers FROM s",
                          "SELECT key || '' AS key, coalesce(value, 1) AS value FROM s"}) {
    EXPECT_EQ(made(sql), "[-1 0 P P __value_schema_id=S]") << sql;
  }
  EXPECT_EQ(made("SELECT value AS key, key AS value FROM s"), "[-1 0 P P __key_schema_id=S]");
  EXPECT_EQ(made("SELECT t.value, s.headers FROM s JOIN t USING (key)"),
            "[0 0 NULL P __value_schema_id=T]");
  EXPECT_EQ(made("SELECT '{}' AS value, headers FROM s"), "[0 0 NULL {}]");
  EXPECT_EQ(made("SELECT value, json_object('__value_schema_id', 'X') AS headers FROM s"),
            "[0 0 NULL P __value_schema_id=X]");
}

TEST(Output, KeepsSchemaHeadersBeyondThoseInMemory) {
  testing::MemorySource source;
  source.add_topic("s", 1);
  source.add_topic("t", 1);
  const auto add = [&](const char* topic, const std::string& text, std::string_view header) {
    return source.add(topic, 0, text, text, 0,
                      {{.key = "__value_schema_id", .value = base::as_bytes(header)}});
  };
  add("t", "a", "A");
  for (std::size_t i = 0; i < kCopiedHeadersMax; ++i) add("t", fmt::format("m{}", i), "M");
  add("t", "z", "Z");
  const Row row = add("s", "P", "S");
  const auto query =
      Query::prepare(source, source, "SELECT (SELECT min(value) FROM t) AS value, headers FROM s",
                     Query::Mode::kContinuous);
  ASSERT_TRUE(query && (*query)->prepare_for({.rows = {row}}));
  auto output = Output::create(**query, {});
  ASSERT_TRUE(output->add_rows_of(row));
  EXPECT_EQ(described(*output), "[0 0 NULL a __value_schema_id=A]");
  CopiedHeaders& copied = (*query)->copied_headers();
  EXPECT_EQ(*copied.header_of(0, kValue, base::as_bytes("z")), "Z");
  copied.begin_record();
  EXPECT_FALSE(*copied.describes_binary("Z"));
}

TEST(Output, BlamesTheQueryOnlyForWhatNoRecordCouldAvoid) {
  for (const char* columns :
       {"value, 'now' AS timestamp", "value, datetime(value ->> 0) AS timestamp",
        "value, key AS partition", "value, 9 AS partition", "value, 'a=b' AS headers",
        "'value' ->> 'a' AS value", "json_object('a') AS value",
        "json_set(value, '$[0]', key, 'b', key) AS value"}) {
    EXPECT_SAYS(made_by(fmt::format("SELECT {} FROM s", columns)), "query: ");
  }
  for (const char* columns :
       {"value, value ->> 1 AS partition", "value, coalesce(value ->> 'at', -1) AS timestamp",
        "value, CASE key WHEN 'a' THEN 0 WHEN 'b' THEN 1 ELSE 9 END AS partition",
        "value, iif(key = 'a', timestamp, 'x') AS timestamp", "value, offset + 9 AS partition",
        "value, key AS headers", "json('/' || value) AS value",
        "json_set(value, key, 1) AS value"}) {
    EXPECT_SAYS(made_by(fmt::format("SELECT {} FROM s", columns)), "moldau.error=");
  }
}

TEST(RefusalSearch, FindsAnyRecordInFewTransactions) {
  constexpr std::uint64_t kRecords = 1000;
  for (std::uint64_t bad = 0; bad < kRecords; ++bad) {
    RefusalSearch search;
    bool found = false;
    for (std::uint64_t at = 0, transactions = 0; at < kRecords; ++transactions) {
      ASSERT_LT(transactions, 25U);
      const std::uint64_t count = std::min(search.records_max(), kRecords - at);
      if (!found && bad < at + count) {
        search.refused(count);
        found = count == 1;
      } else {
        search.committed(count);
        at += count;
      }
    }
  }
}

TEST(Output, RefusesOtherColumns) {
  EXPECT_TRUE(made_by("SELECT value FROM s", true).starts_with("the query has no key"));
  EXPECT_TRUE(
      made_by("SELECT value, 1 AS stake FROM s").starts_with("the column stake is no part"));
  EXPECT_TRUE(made_by("SELECT key FROM s").contains("a column named value"));
  EXPECT_EQ(made_by("SELECT value, key AS value FROM s"), "two columns are named value");
}

TEST(Output, SetsAsideARecordWhoseRowsATopicWouldRefuse) {
  EXPECT_EQ(made_by("SELECT j.value, j.value AS partition FROM s, json_each(s.value) j"),
            "[-1 50 k [1,2] a=\xff a= b=NULL moldau.error=the column partition is no whole number "
            "from 0 to 1, at topic s, partition 3, offset 0 moldau.topic=s moldau.partition=3 "
            "moldau.offset=0]");
  EXPECT_TRUE(made_by("SELECT zeroblob(1000) AS value FROM s").contains("max.message.bytes"));
  EXPECT_TRUE(made_by("SELECT NULL AS key, value FROM s", true).contains("has no key"));
  EXPECT_TRUE(made_by("SELECT value, offset - 1 AS timestamp FROM s").contains("no whole number"));
  EXPECT_TRUE(made_by("SELECT key ->> 'a' AS value FROM s")
                  .contains("the key at topic s, partition 3, offset 0 is not JSON"));
  for (const char* headers :
       {"'oops'", "'[1]'", "'5'", R"('{"a":{"hex":"f"}}')", R"('{"a":{}}')"}) {
    EXPECT_TRUE(made_by(fmt::format("SELECT value, {} AS headers FROM s", headers))
                    .contains("no JSON object"))
        << headers;
  }
}

}  // namespace
}  // namespace moldau::sql::internal
