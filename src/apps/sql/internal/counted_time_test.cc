// The times of Connect and Debezium are their stored counts, except where only a time makes sense.
#include "sql/internal/counted_time.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "sql/testing/memory_source.h"

namespace moldau::sql::internal {
namespace {

using CountedCases = std::initializer_list<std::pair<std::string, std::string>>;

constexpr std::string_view kConnectSchema =
    R"({"type":"struct","fields":[{"type":"int32","name":"io.debezium.time.Date","field":"day"},)"
    R"({"type":"int64","name":"io.debezium.time.Timestamp","field":"ms"},)"
    R"({"type":"int64","name":"io.debezium.time.MicroTimestamp","field":"us"},)"
    R"({"type":"int64","name":"io.debezium.time.MicroTime","field":"clock"},)"
    R"({"type":"array","items":{"name":"io.debezium.time.Date"},"field":"days"},)"
    R"({"type":"bytes","name":"org.apache.kafka.connect.data.Decimal",)"
    R"("parameters":{"scale":"2"},"field":"price"}]})";

// 31 January 2026 at noon; and the next day, with PostgreSQL's infinity.
constexpr std::array<std::string_view, 2> kConnectPayloads{
    R"({"day":20484,"ms":1769860800000,"us":1769860800000000,"clock":43200000000,"n":20484,)"
    R"("iso":"2026-01-31","days":[20484],"price":"nQ==","s":"\"1E-000000000"})",
    R"({"day":20485,"ms":1769947200000,"us":9223372036825200000,"clock":1000000,"n":7,)"
    R"("iso":"2026-03-01","days":[],"price":"BOI=","s":""})"};

// The rows, and then the warnings. In the query, @a stands for the field a of the payload.
std::string connect_answer(std::string query) {
  for (std::size_t at = query.find('@'); at != query.npos; at = query.find('@')) {
    const std::size_t size = query.find_first_not_of("abcdefghijklmnopqrstuvwxyz", at + 1) - at;
    query.replace(
        at, size,
        fmt::format("(decode(value) ->> '$.payload.{}')", query.substr(at + 1, size - 1)));
  }
  auto source = testing::with_values({});
  for (const std::string_view payload : kConnectPayloads) {
    source.add("t", 0, "k",
               fmt::format(R"({{"schema":{},"payload":{}}})", kConnectSchema, payload));
  }
  std::string all = testing::answer(source, query);
  for (const std::string& notice : source.notices) all += "\n" + notice;
  return all;
}

void expect_connect_answers(CountedCases cases) {
  for (const auto& [query, rows] : cases) EXPECT_EQ(connect_answer(query), rows) << query;
}

TEST(CountedTime, IsItsCountWhereverThatIsRight) {
  expect_connect_answers({
      {"SELECT @day, @day + 30 FROM t", "20484|20514;20485|20515"},
      {"SELECT typeof(@day), length(@day), @day || '' FROM t", "integer|5|20484;integer|5|20485"},
      {"SELECT e.type FROM t, json_each(decode(t.value), '$.payload.days') e", "integer"},
      {"SELECT CAST(@ms AS TEXT), printf('%d %s', @day, @day), quote(@day) FROM t LIMIT 1",
       "1769860800000|20484 20484|20484"},
      {"SELECT @day = 20484, @day = @n, @day > @n, @day IN (1, 2, 20485) FROM t",
       "1|1|0|0;0|0|1|1"},
      {"SELECT min(@day), max(@day), sum(@day), group_concat(DISTINCT @day) FROM t",
       "20484|20485|40969|20484,20485"},
      {"SELECT @day, count(*) FROM t GROUP BY 1 ORDER BY 1 DESC", "20485|1;20484|1"},
      {"SELECT @day FROM t UNION SELECT 20484", "20484;20485"},
      {"SELECT coalesce(@day, 0), date(@day * 86400, 'unixepoch') FROM t LIMIT 1",
       "20484|2026-01-31"},
      {"SELECT datetime(@ms), datetime(@ms, 'unixepoch'), @ms FROM t LIMIT 1",
       "2026-01-31 12:00:00|2026-01-31 12:00:00|1769860800000"},
      {"SELECT count(*) OVER (ORDER BY @day RANGE 1 PRECEDING) FROM t", "1;2"},
      {"SELECT json_object('d', @day), decode(value) -> '$.payload.day', "
       "json_type(decode(value), '$.payload.day') FROM t LIMIT 1",
       R"({"d":20484}|20484|integer)"},
      {"SELECT x.d FROM (SELECT @day AS d FROM t) x JOIN (SELECT @n AS n FROM t) y ON d = n",
       "20484"},
  });
}

TEST(CountedTime, IsATimeInFunctionsOfDatesAndBesideOtherTimes) {
  expect_connect_answers({
      {"SELECT @day, date(@day), date(@day, '+1 day'), strftime('%Y', @day) FROM t LIMIT 1",
       "20484|2026-01-31|2026-02-01|2026"},
      {"SELECT datetime(@us), date_trunc('month', @day), time(@clock), julianday(@day) FROM t "
       "LIMIT 1",
       "2026-01-31 12:00:00|2026-01-01 00:00:00|12:00:00|2461071.5"},
      {"SELECT @day = '2026-01-31', '2026-02' <= @day, @day < date('2026-02-01') FROM t",
       "1|0|1;0|1|0"},
      {"SELECT @day BETWEEN '2026-02-01' AND '2026-02-28', "
       "@day IN ('2026-01-01', '2026-01-31', '2027-01-01') FROM t",
       "0|1;1|0"},
      {"SELECT CASE @day WHEN '2026-01-31' THEN 'a' WHEN 20485 THEN 'b' END FROM t", "a;b"},
      {"SELECT @day LIKE '2026-01%', @ms GLOB '2026-02-01T12*' FROM t", "1|0;0|1"},
      {"SELECT @clock = '12:00:00', @clock < '09:00' FROM t", "1|0;0|1"},
      {"SELECT @day = @iso, @day < @iso, @ms = @us, @day < @ms FROM t", "1|0|1|1;0|1|0|1"},
      {"SELECT date(max(@day)), date(min(coalesce(NULL, @day))) FROM t", "2026-02-01|2026-01-31"},
      {"SELECT date(decode(value) -> 'payload' ->> 'day') FROM t", "2026-01-31;2026-02-01"},
      {"WITH d AS MATERIALIZED (SELECT decode(value) -> 'payload' AS v FROM t) "
       "SELECT date(x), x FROM (SELECT v ->> 'day' AS x FROM d ORDER BY 1 DESC LIMIT 1)",
       "2026-02-01|20485"},
      {"SELECT date(e.value), e.value FROM t, json_each(decode(t.value), '$.payload.days') e",
       "2026-01-31|20484"},
  });
}

TEST(CountedTime, HasItsDigitsCutAndSearchedWithAWarning) {
  EXPECT_SAYS(connect_answer("SELECT substr(@day, 1, 3), @day LIKE '%84' FROM t"),
              "204|1;204|0\nwarning: '20484' is the stored count of a time");
  EXPECT_EQ(connect_answer("SELECT substr(CAST(@day AS TEXT), 1, 3) FROM t"), "204;204");
}

TEST(CountedTime, KnowsInfinity) {
  expect_connect_answers({
      {"SELECT max(@us) FROM t", "9223372036825200000"},
      {"SELECT offset FROM t ORDER BY @us DESC", "1;0"},
      {"SELECT @us > datetime('9999-01-01'), @us = 'infinity' FROM t", "0|0;1|1"},
  });
}

TEST(CountedTime, ShowsNoMark) {
  const std::string payload(kConnectPayloads[0]);
  for (const char* shown :
       {"decode(value) -> 'payload'", "decode(value) ->> 'payload'",
        "json_set(decode(value), '$.x', 1) -> 'payload'", "(decode(value) || '') -> 'payload'",
        "group_concat(DISTINCT decode(value) ->> 'payload')",
        "(SELECT decode(value) -> 'payload')"}) {
    EXPECT_EQ(connect_answer(fmt::format("SELECT {} FROM t WHERE @day = 20484", shown)), payload);
  }
  EXPECT_TRUE(
      connect_answer("SELECT decode(value) FROM t WHERE @day = 20484").ends_with(payload + "}"));
  // This one cannot be rewritten.
  EXPECT_TRUE(connect_answer("SELECT typeof(@day) FROM (t JOIN (SELECT 1)) LIMIT 1")
                  .starts_with("integer\nwarning: this query runs with decimals as doubles"));
}

TEST(CountedTime, MakesNoDocumentDifferFromItsText) {
  expect_connect_answers({
      {"SELECT json_set(decode(value), '$.payload.n', @n) = decode(value), date(@day) FROM t",
       "1|2026-01-31;1|2026-02-01"},
      {"SELECT decode(value) = value, decode(value) IN (SELECT value || '' FROM t), @day FROM t",
       "1|1|20484;1|1|20485"},
  });
}

// Each of 60 days, around the one whose count gets a fifth digit, is a row of three topics: t has
// its counted times, "texts" has it as text, and "counts" as a plain number. That many rows make a
// join use the index of a local copy.
testing::MemorySource calendars(bool indexed) {
  auto source = testing::with_values({});
  source.add_topic("texts", 1, indexed);
  source.add_topic("counts", 1, indexed);
  for (std::int64_t i = 0; i < 60; ++i) {
    const std::int64_t day = 9970 + i;
    const std::int64_t ms = day * 86'400'000 + i % 2 * 1500;
    const std::string date = text_of_count(day, serde::CountOf::kDays);
    source.add("t", 0, std::to_string(i),
               fmt::format(R"({{"schema":{},"payload":{{"day":{},"ms":{},"us":{},"clock":{}}}}})",
                           kConnectSchema, day, ms, ms * 1000, i * 60'000'000));
    source.add("texts", 0, date,
               fmt::format(R"({{"day":"{0}","ms":"{0} 01:00:{1}+01:00","clock":"00:{2:02}"}})",
                           date, i % 2 == 0 ? "00" : "01.5", i));
    source.add("counts", 0, std::to_string(day), fmt::format(R"({{"day":{},"ms":{}}})", day, ms));
  }
  for (const char* topic : {"texts", "counts"}) {
    for (const char* key : {"", "-", "other"}) source.add(topic, 0, key, "{}");
  }
  return source;
}

std::string counted(std::string_view table, std::string_view field) {
  return fmt::format("decode({}.value) ->> '$.payload.{}'", table, field);
}

struct CountedJoin {
  std::string table;  // it is called b
  std::string left;   // of t, which is called a
  std::string right;
  std::string matches = "60";
};

std::vector<CountedJoin> counted_joins() {
  const std::string day = counted("a", "day");
  return {
      {"texts", day, "b.value ->> 'day'"},
      {"texts", day, "date(b.value ->> 'day')"},
      {"texts", counted("a", "us"), "b.value ->> 'ms'"},
      {"texts", counted("a", "ms"), "b.value ->> 'day'", "30"},
      {"texts", counted("a", "clock"), "b.value ->> 'clock'"},
      {"texts", day, "b.key"},
      {"texts", day, "substr(b.key, 1, 10)"},
      {"latest.texts", day, "b.key"},
      {"counts", day, "b.key"},
      {"counts", day, "b.value ->> 'day'"},
      {"counts", counted("a", "ms"), "b.value ->> 'ms'"},
      // A plain number has no unit.
      {"counts", counted("a", "us"), "b.value ->> 'ms'", "0"},
      {"t", counted("a", "ms"), counted("b", "us")},
      {"t", day, counted("b", "us"), "30"},
      {"t", day, counted("b", "day")},
  };
}

TEST(CountedTime, FindsItsMatchesInAJoinThroughAnIndex) {
  for (const bool indexed : {false, true}) {
    auto source = calendars(indexed);
    for (const auto& [table, left, right, matches] : counted_joins()) {
      // A time of day beside a bare date is a mistake.
      source.tolerant = matches == "30";
      for (const char* form : {
               "SELECT count(b.value) FROM t a LEFT JOIN {0} b ON {1} = {2}",
               "SELECT count(a.value) FROM {0} b LEFT JOIN t a ON {2} = {1}",
               "SELECT count(*) FROM t a WHERE EXISTS (SELECT 1 FROM {0} b WHERE {2} = {1})",
               "SELECT count(*) FROM t a WHERE {1} IN (SELECT {2} FROM {0} b)",
               "SELECT count(*) FROM {0} b WHERE {2} IN (SELECT {1} FROM t a)",
               "SELECT count(*) FROM (SELECT {1} x FROM t a) JOIN (SELECT {2} x FROM {0} b) "
               "USING (x)",
               "SELECT count(*) FROM t a JOIN (SELECT {2} x FROM {0} b GROUP BY 1) ON x = {1}",
           }) {
        const std::string query = fmt::format(fmt::runtime(form), table, left, right);
        EXPECT_EQ(testing::answer(source, query), matches) << query;
        if (matches == "60") EXPECT_EQ(source.notices, std::vector<std::string>()) << query;
      }
      // The plan has a probe (~) or a key (3=).
      const std::string plan = testing::answer(
          source,
          fmt::format("EXPLAIN QUERY PLAN SELECT b.value FROM t a LEFT JOIN {} b ON {} = {}", table,
                      left, right));
      EXPECT_SAYS(plan, right == "b.key" ? "3=" : "~");
    }
  }
}

TEST(CountedTime, FindsItsMatchesInAContinuousJoin) {
  for (const bool indexed : {false, true}) {
    for (const auto& [table, left, right, matches] : counted_joins()) {
      auto source = calendars(indexed);
      source.tolerant = matches == "30";
      source.add_topic("s", 1);
      const std::string sql =
          fmt::format("SELECT 1 FROM s a JOIN {} b ON {} = {}", table, left, right);
      const auto query = Query::prepare(source, source, sql, Query::Mode::kContinuous);
      ASSERT_TRUE(query) << sql;
      std::size_t found = 0;
      for (int i = 0; i < 60; ++i) {
        const std::string value =
            testing::answer(source, fmt::format("SELECT value FROM t WHERE offset = {}", i));
        const Chunk chunk{.rows = {source.add("s", 0, "k", value)}};
        ASSERT_TRUE((*query)->prepare_for(chunk));
        (*query)->begin(chunk.rows[0]);
        found += testing::rows_of(**query) == "1" ? 1U : 0U;
      }
      EXPECT_EQ(std::to_string(found), matches) << sql;
    }
  }
}

TEST(CountedTime, IsOrderedAmongTextsThatAreCutFromKeys) {
  auto source = calendars(false);
  EXPECT_EQ(testing::answer(source, "SELECT count(*) FROM t a, texts b WHERE b.offset = 9 AND " +
                                        counted("a", "day") + " <= substr(b.key, 1, 10)"),
            "10");
  EXPECT_EQ(source.notices, std::vector<std::string>());
}

TEST(CountedTime, IsACountAndATimeInOneJoin) {
  auto source = calendars(false);
  EXPECT_EQ(testing::answer(source, fmt::format("SELECT count(b.value) FROM t a LEFT JOIN counts b "
                                                "ON {0} = b.value ->> 'day' AND "
                                                "{0} = date(b.value ->> 'ms')",
                                                counted("a", "day"))),
            "60");
}

TEST(CountedTime, IsSortedByItsInstantInAnyUnit) {
  auto source = testing::with_values({});
  // September, February, September again, and a microsecond later.
  for (const auto& [unit, count] :
       {std::pair("Timestamp", "1790000000000"), std::pair("MicroTimestamp", "1770000000000000"),
        std::pair("NanoTimestamp", "1790000000000000000"),
        std::pair("MicroTimestamp", "1790000000000001")}) {
    source.add("t", 0, "k",
               fmt::format(R"({{"schema":{{"type":"struct","fields":[{{"type":"int64","name":)"
                           R"("io.debezium.time.{}","field":"due"}}]}},"payload":{{"due":{}}}}})",
                           unit, count));
  }
  const auto rows = [&](const char* query) {
    return testing::answer(source, fmt::format(fmt::runtime(query), counted("t", "due")));
  };
  EXPECT_EQ(rows("SELECT offset FROM t ORDER BY {} DESC, 1"), "3;0;2;1");
  EXPECT_EQ(rows("SELECT n FROM (SELECT offset AS n, {} AS due FROM t) ORDER BY due, n"),
            "1;0;2;3");
  EXPECT_EQ(rows("SELECT count(DISTINCT {0}), date(min({0})) FROM t"), "3|2026-02-02");
  EXPECT_EQ(rows("SELECT count(*) FROM t GROUP BY {}"), "1;2;1");
  EXPECT_EQ(rows("SELECT count(*) FROM t WHERE {0} > '2026-06-01' AND {0} > 0"), "3");
  for (const char* wrong : {"SELECT count(*) FROM t WHERE {} > 1780000000000",
                            "SELECT max({} / 1000) FROM t", "SELECT avg({}) FROM t"}) {
    EXPECT_SAYS(rows(wrong), "in different units, so their counts");
  }
  EXPECT_SAYS(connect_answer("SELECT @us - @ms FROM t"), "are stored in different units");
}

TEST(ConnectJson, HasItsDecimalsThroughDecodeAndWarnsWithoutIt) {
  EXPECT_EQ(connect_answer("SELECT max(@price), sum(@price) FROM t"), "12.50|11.51");
  EXPECT_SAYS(connect_answer("SELECT max(value -> 'payload' ->> 'price') FROM t"),
              "take it from decode(value)");
  EXPECT_EQ(connect_answer("SELECT max(value ->> '$.payload.day') FROM t"), "20485");
}

}  // namespace
}  // namespace moldau::sql::internal
