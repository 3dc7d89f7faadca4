// The functions of text, time and statistics.
#include <gtest/gtest.h>

#include "sql/internal/statistics.h"
#include "sql/testing/memory_source.h"

namespace moldau::sql::internal {
namespace {

using testing::answer;
using Expectations = std::initializer_list<std::pair<std::string, const char*>>;

// With its warnings. The topic t has the values 1, 2, 3, 10 and a tombstone.
std::string selected(const std::string& columns) {
  auto source = testing::with_values({"3", "1", std::nullopt, "10", "2"});
  std::string text = answer(source, "SELECT " + columns);
  for (const std::string& notice : source.notices) text += " " + notice;
  return text;
}

void expect_results(Expectations cases) {
  for (const auto& [columns, result] : cases) EXPECT_EQ(selected(columns), result) << columns;
}

void expect_complaints(Expectations cases) {
  for (const auto& [columns, part] : cases) EXPECT_SAYS(selected(columns), part);
}

TEST(Functions, SearchText) {
  expect_results({
      {"x'636166e920726566756e64' LIKE '%refund%', x'00ff6162' GLOB '*ab', x'ff61' REGEXP 'a$'",
       "1|1|1"},
      {"'a%' LIKE 'a!%' ESCAPE '!', 'ab' LIKE 'a!%' ESCAPE '!', 'a%' LIKE 'aé%' ESCAPE 'é'",
       "1|0|1"},
      {"NULL LIKE 'a', 12 LIKE '1_', 'é' LIKE '_', 'ab' NOT REGEXP '^b', NULL REGEXP 'a'",
       "NULL|1|1|1|NULL"},
      {"'a[*?]' LIKE '_[*?%'", "1"},
      {"instr('žluť', 'u'), instr(x'c5be75', x'75'), instr('a', 'b'), instr('', '')", "3|3|0|1"},
      {R"(regexp_extract('a=12;', '(\w)=(?<n>\d+)', 2), regexp_extract('a', 'b'))", "12|NULL"},
      {R"(regexp_replace('a1b22', '(\d+)', '<\1>'), regexp_replace('aAb', 'a', '', 'gi'))",
       "a<1>b22|b"},
      {"regexp_replace('éaab', 'a*', '-', 'g'), regexp_replace('', '^', 'x')", "-é-b-|x"},
      {"concat('a', NULL, 1.5), concat_ws('-', NULL, '', 2), concat_ws(NULL, 1)", "a1.5|-2|NULL"},
      {"lower('ŽLUŤ@[Z'), upper('žluť`{z'), lower(1)", "žluť@[z|ŽLUŤ`{Z|1"},
  });
  expect_complaints({
      {"'Won' LIKE 'w_n'", "1 warning: LIKE 'w_n' has matched only because it ignores case"},
      {"'a' REGEXP '('", "error: '(' is no regular expression of RE2: missing )"},
      {"'a' REGEXP printf('%.40000c', 'a')", "more than 32767 bytes"},
      {"regexp_extract('a', '(a)', 2)", "no group with the number '2'"},
      {R"(regexp_replace('a', 'a', '\1'))", "has a backslash"},
      {"regexp_replace('a', 'a', '', 'x')", "the flags"},
      {"'a' LIKE 'a' ESCAPE 'ab'", "single character"},
      {R"(instr('{"a":"\u00e9"}', 'é'))", "0 warning: instr() misses"},
  });
}

TEST(Functions, TakeMillisecondsForDates) {
  expect_results({
      {"date(1769860801500), datetime(1769860801000, 'unixepoch'), time('1769860801000', '+1 "
       "hour')",
       "2026-01-31|2026-01-31 12:00:01|13:00:01"},
      {"strftime('%H %f', 1769860801500), unixepoch(1769860801500)", "12 01.500|1769860801"},
      {"date(1769860801, 'unixepoch'), date(2461072.0), date(NULL), date() = date('now')",
       "2026-01-31|2026-01-31|NULL|1"},
      {"time_bucket('5 minutes', 1769861399999), time_bucket('5m', '2026-01-31T12:10:00Z')",
       "2026-01-31 12:05:00|2026-01-31 12:10:00"},
      {"date_trunc('week', 1769860801500), time_bucket('quarter', '1999-12-31')",
       "2026-01-26 00:00:00|1999-10-01 00:00:00"},
      {"time_bucket(250, 1769860801499), time_bucket('1 DAY', 0), time_bucket('1h', NULL)",
       "2026-01-31 12:00:01.250|1970-01-01 00:00:00|NULL"},
      {"date_trunc('month', julianday('2026-01-31 12:30'))", "2026-01-01 00:00:00"},
  });
  expect_complaints({
      {"datetime(1769860801500), unixepoch(1769860801500)",
       "2026-01-31 12:00:01|1769860801 warning: "},
      {"date(1769860801)", "error: date('1769860801') is NULL; seconds since 1970 need"},
      {"date('31.1.2026')", "is NULL; SQLite does not know"},
      {"datetime('now', '-1 hr')", "is NULL"},
      {"time_bucket('1h', 1769860801)", "multiply seconds by 1000"},
      {"time_bucket('1 DAY', -1)", "1969-12-31 00:00:00 warning: time_bucket() takes '-1' for"},
      {"date_trunc('month', 20484)", "for days since 1970"},
      {"date(1769860801500000)", "is NULL; a number of that size may count microseconds"},
      {"date_trunc('day', 1769860801500000)", "may count microseconds"},
      {"strftime('%Y%%Q-%Q', 0)", "has no '%Q'"},
      {"time_bucket('0 minutes', 1)", "is no width"},
      {"time_bucket(1769860801500, '1h')", "is no width"},
      {"time_bucket('1h', 'noon')", "error: a bucket needs"},
      {"time_bucket('1h', 1e300)", "error: a bucket needs"},
  });
}

TEST(Functions, CutFractionsOff) {
  for (const std::string time :
       {"'2026-03-31T23:59:59.999999Z'", "'2026-03-31T18:59:59.9995-05:00'",
        "'2026-04-01T01:59:59.9999+0200'", "'2026-04-01T01:59:59.9999+02:00[Europe/Prague]'",
        "1775001599999.9", "'1775001599999.999999'"}) {
    expect_results({{"unixepoch(" + time + ")", "1775001599"},
                    {"date_trunc('month', " + time + ")", "2026-03-01 00:00:00"}});
    expect_complaints({{"datetime(" + time + ", '+0 days')", "2026-03-31 23:59:59 warning: "},
                       {"strftime('%f', " + time + ")", "59.999 warning: "},
                       {"julianday(" + time + ")", "finer than a millisecond"}});
  }
  expect_results({
      {"date(1775001599.9999, 'unixepoch'), date(-0.0001, 'auto')", "2026-03-31|1969-12-31"},
      {"strftime('%f', 1.001, 'unixepoch'), strftime('%f', '12:00:01.001000+01:00')",
       "01.001|01.001"},
  });
  expect_complaints({{"date('2026-04-01', '-0.000001 seconds')", "finer than a millisecond"}});
}

TEST(Functions, AddMonthsWithoutRunningOver) {
  expect_results({
      {"date('2026-01-31', '+1 month'), date('2024-03-31', '-1 MONTHS')", "2026-02-28|2024-02-29"},
      {"date('2024-02-29', '1 year'), date('2026-01-31', '+2 months')", "2025-02-28|2026-03-31"},
      {"datetime(1769860801000, '+1 month', '+1 month')", "2026-03-28 12:00:01"},
      {"date('2026-02-01T01:00+02:00', '+1 month'), date('2026-02-01', '-1 day', '+3 months')",
       "2026-02-28|2026-04-30"},
  });
}

TEST(Functions, TakeEarlyMillisecondsAndSayWhatTheyGuess) {
  expect_results({
      {"date(0), date(157766400000), date(-315619200001)", "1970-01-01|1975-01-01|1959-12-31"},
      {"date(2461072, 'julianday'), date(julianday('2026-01-31') + 1), time(0.75)",
       "2026-01-31|2026-02-01|06:00:00"},
  });
  expect_complaints({
      {"date(20260131)", "1970-01-01 warning: date() takes '20260131' for milliseconds"},
      {"date(2461072)", "2026-01-31 warning: date() takes '2461072' for a Julian day"},
      {"date(157766400000, 'unixepoch')", "for seconds"},
      {"date('2026-02-30')", "has no day"},
      {"date_trunc('month', '2026-04-31')", "has no day"},
      {"date(0, 'Europe/Prague')", "named zone"},
      {"date('2026-01-31 12:00 CET')", "named zone"},
  });
}

TEST(Functions, WriteDatesAsSqliteDoes) {
  // A modifier that changes nothing leads to SQLite's own function.
  EXPECT_EQ(selected("sum(datetime(s, 'unixepoch') = datetime(s, 'unixepoch', '+0 days') AND "
                     "strftime('%H.%M %Y%m%d', s * 1000 + 999) = strftime('%H.%M %Y%m%d', s, "
                     "'unixepoch', '+0 days') AND date(s, 'unixepoch') || ' ' || time(s, "
                     "'unixepoch') = datetime(s * 1000)) FROM (WITH RECURSIVE n(s) AS (SELECT "
                     "300000000 UNION ALL SELECT s + 9876543 FROM n LIMIT 2000) SELECT s FROM n)"),
            "2000");
}

TEST(Functions, ComputeStatistics) {
  expect_results({
      {"median(value), percentile(value, 100), percentile_cont(value, 0.25) FROM t",
       "2.5|10.0|1.75"},
      {"percentile_disc(value, 0.5), percentile_disc(value, 0), percentile_disc(value, 0.51) FROM "
       "t",
       "2|1|3"},
      {"var_pop(value), round(variance(value), 4), round(stddev(value), 4) FROM t",
       "12.5|16.6667|4.0825"},
      {"var_pop(value + 1e12) FROM t", "12.5"},
      {"median(value), stddev(value), stddev_pop(value) FROM t WHERE offset = 0", "3.0|NULL|0.0"},
      {"median(value), variance(value) FROM t WHERE offset = 2", "NULL|NULL"},
      {"median(value) OVER w, var_pop(value) OVER w FROM t WINDOW w AS (ORDER BY offset ROWS 1 "
       "PRECEDING)",
       "3.0|0.0;2.0|1.0;1.0|0.0;10.0|0.0;6.0|16.0"},
  });
  expect_complaints({
      {"median('n/a')", "error: median() takes numbers, not 'n/a'"},
      {"percentile_cont(value, 95) FROM t", "one number from 0 to 1"},
      {"percentile(value, offset) FROM t", "one number from 0 to 100"},
      {"percentile(value, 0.95) FROM t", "warning: percentile() counts from 0 to 100"},
      {"percentile_cont(0.5) WITHIN GROUP (ORDER BY value) FROM t", "is written percentile_cont("},
  });
}

TEST(Functions, HoldNoMoreNumbersThanTheirLimit) {
  testing::MemorySource observer;
  Functions functions(observer);
  const Database database = *open_database();
  ASSERT_TRUE(functions.open(database.get()) && install_statistics(functions, 4));
  const std::string sql = "SELECT median(value) FROM json_each('[1,2,3,4,5,6]')";
  EXPECT_TRUE(execute(database.get(), sql + " GROUP BY value % 2"));
  EXPECT_SAYS(execute(database.get(), sql).error().message, "may hold 4 numbers at once");
}

}  // namespace
}  // namespace moldau::sql::internal
