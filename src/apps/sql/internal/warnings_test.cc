// A query that knows its result to be wrong fails, one that may mislead gets a warning, and their
// right forms get neither.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include "sql/testing/memory_source.h"

namespace moldau::sql::internal {
namespace {

std::string warnings_of(const std::string& sql) {
  testing::MemorySource source;
  source.add_topic("t", 1);
  source.add("t", 0, "9",
             R"({"n":5,"r":2.5,"s":"9","mixed":7,"name":"ann","ok":true,"ms":1769860801500,)"
             R"("sec":1769860801,"zip":"11000","big":18446744073709551615,"twice":1,"twice":2})",
             1769860801500);
  source.add("t", 0, "10",
             R"({"n":8,"r":0.5,"s":"10","mixed":"7","name":"n/a","zip":"60200","tags":["a"],)"
             R"("iso":"2026-01-31T08:00:00Z","sql":"2026-01-31 08:00:00","us":1769860801500000,)"
             R"("local":"2026-01-31T08:00:00.5-05:00"})",
             1769860802500);
  source.add_topic("bare", 1);
  for (const char* value : {"9", "10"}) source.add("bare", 0, "k", value);
  const std::string rows = testing::answer(source, sql);
  std::string all = rows.contains("error: ") || rows.starts_with("refused") ? rows : "";
  for (const std::string& notice : source.notices) all += notice + "\n";
  return all;
}

void expect_warnings(std::initializer_list<std::pair<const char*, const char*>> cases) {
  for (const auto& [sql, part] : cases) {
    const std::string said = warnings_of(sql);
    EXPECT_TRUE(said.starts_with("warning: ") && said.contains(part)) << sql << ": " << said;
  }
}

bool fails(const std::string& said) {
  return said.contains("error: ") || said.starts_with("refused");
}

void expect_mistakes(std::initializer_list<std::pair<const char*, const char*>> cases) {
  for (const auto& [sql, part] : cases) {
    const std::string said = warnings_of(sql);
    EXPECT_TRUE(fails(said) && said.contains(part)) << sql << ": " << said;
  }
}

TEST(Mistakes, FailTheQuery) {
  expect_mistakes({
      {R"(SELECT sum("amount") FROM t)", R"("amount" is no column)"},
      {"SELECT 1 FROM t WHERE timestamp > unixepoch() - 3600", "looks like seconds"},
      {"SELECT 1 FROM t WHERE timestamp BETWEEN 1769860000 AND 1769869999", "looks like seconds"},
      {"SELECT 1 FROM t WHERE timestamp > strftime('%s', 'now') - 60", "looks like seconds"},
      {"SELECT 1 FROM t WHERE timestamp < 1769860801500000", "microseconds"},
      {"SELECT unixepoch() - max(timestamp) FROM t", "looks like seconds"},
      {"SELECT sum(timestamp > '2026-01-31') FROM t", "unixepoch(...) * 1000"},
      {"SELECT iif(timestamp < date('now'), 1, 2) FROM t GROUP BY key", "unixepoch(...) * 1000"},
      {"SELECT 1 FROM t WHERE value ->> 'ms' > unixepoch()", "'ms' looks like milliseconds"},
      {"SELECT date('now') - date(timestamp) FROM t", "is a time"},
      {"SELECT 1 FROM t WHERE value ->> 'iso' >= '2026-1-31'", "with times as text"},
      {"SELECT 1 FROM t WHERE value ->> 'sql' < '2026-01-31 7:00'", "with times as text"},
      {"SELECT json_array(date(timestamp)) ->> '$[0]' < 'now' FROM t", "with times as text"},
      {"SELECT 1 FROM t WHERE date(timestamp) = '31.01.2026'", "with times as text"},
      {"SELECT sum(value) FROM t", "value ->> 'name'"},
      {"SELECT max(value) FROM bare", "CAST(value AS DECIMAL) orders"},
      {"SELECT 1 FROM t WHERE value > 9", "CAST(value AS DECIMAL)"},
      {"SELECT 1 FROM t WHERE key = x'61'", "equals no blob"},
      {"SELECT 1 FROM t WHERE value ->> 's' > 100", "'s' holds text"},
      {"SELECT 1 FROM t WHERE json_extract(value, '$.s') IN (9, 10, 11)", "'$.s') holds text"},
      {"SELECT 1 FROM t WHERE coalesce(value ->> 's', 0) = 9", "0) holds text"},
      {"SELECT 1 FROM t WHERE value ->> 'n' = '5'", "'n' holds numbers"},
      {"SELECT 1 FROM t WHERE value ->> 'ms' > '2026-01-01'", "'ms' holds numbers"},
      {"SELECT 1 FROM t WHERE value ->> 'ok' = 'true'", "leave out the quotes"},
      {"SELECT 1 FROM t WHERE value -> 'name' = 'ann'", "->> gives the string"},
      {"SELECT 1 FROM t WHERE value -> 'n' > 6", "->> gives the string"},
      {"SELECT max(value -> 'n') FROM t", "->> gives the string"},
      {"SELECT sum(value -> 's') FROM t", "->> gives the string"},
      {"SELECT 1 FROM t WHERE value ->> 'tags' = 'a'", "holds arrays"},
      {"SELECT 1 FROM t a JOIN t b ON a.value ->> 'n' = b.value ->> 's'", "'n' holds numbers"},
      {"SELECT max(value ->> 's') FROM t GROUP BY partition + 1", "'10' comes before '9'"},
      {"SELECT key FROM t ORDER BY value ->> 's' DESC LIMIT 1", "'10' comes before '9'"},
      {"SELECT count(*) FROM t GROUP BY value ->> 'mixed'", "with and without quotes"},
      {"WITH m AS MATERIALIZED (SELECT value ->> 's' AS s FROM t) SELECT s < 5 FROM m",
       "holds text"},
      {"SELECT avg(value ->> 'name') FROM t", "text that is no number"},
  });
}

TEST(Warnings, AreGivenForWhatMisleads) {
  expect_warnings({
      {"SELECT value ->> 'nmae' FROM t", "has the field 'nmae'"},
      {"SELECT value ->> 'twice' FROM t", "more than once"},
      {"SELECT timestamp - value ->> 'sec' FROM t", "'sec' looks like seconds"},
      {"SELECT 1 FROM t WHERE time(value ->> 'local') > '13:00:00'", "fraction of its second"},
      {"SELECT 1 FROM t, json_each(t.value, '$.legs')", "has the field '$.legs'"},
      {"SELECT json_array_length(value, '$.legs') FROM t", "has the field '$.legs'"},
      {"SELECT json_remove(value, '$.n', '$.pan') FROM t", "has the field '$.pan'"},
      {"SELECT json_replace(value, '$.n', '$.x', '$.pan', 0) FROM t", "has the field '$.pan'"},
      {"SELECT json_extract(value, '$.n', '$.pan') FROM t", "has the field '$.pan'"},
      {R"(SELECT json_patch(value, '{"a":{"pan":null}}') FROM t)", "has the field '$.a.pan'"},
      {"SELECT key FROM t ORDER BY value ->> 's'", "'10' comes before '9'"},
  });
}

TEST(Mistakes, FailTheQueryWhereOtherDialectsRefuse) {
  expect_mistakes({
      {"SELECT value ->> 'name' AS key, count(*) FROM t GROUP BY key", "the table's column"},
      {"SELECT key FROM t GROUP BY key HAVING count(*) > '0'", "compared with text"},
      {"SELECT 1 FROM t WHERE substr(key, 1, 1) = 9", "compared with text"},
      {"SELECT 1 FROM t WHERE value ->> 'n' IN ('5', 6, 7)", "'n' holds numbers"},
      {"SELECT lag(value ->> 's') OVER (ORDER BY offset) > 5 FROM t", ") holds text"},
      {"SELECT 1 FROM t, json_each(t.value, '$.tags') j WHERE j.value > 5", "holds text"},
      {"SELECT key, count(*) FROM t", "key is neither grouped"},
      {"SELECT * FROM t GROUP BY partition", "neither grouped"},
      {"SELECT value ->> 'r', count(*) FROM t GROUP BY partition", "'r' is neither"},
      {"SELECT key, min(offset), max(offset) FROM t", "neither grouped"},
      {"SELECT 1 FROM t GROUP BY partition HAVING offset > 0", "neither grouped"},
      {"SELECT 1 FROM t GROUP BY partition ORDER BY timestamp", "neither grouped"},
      {"SELECT sum(offset) OVER () FROM t GROUP BY partition", "neither grouped"},
      {"SELECT a.key FROM t a, latest.t b GROUP BY b.key", "neither grouped"},
      {"SELECT 1, (SELECT value FROM bare WHERE key = 'k')", "has found several"},
      {"SELECT key || offset + 1 FROM t", "|| before arithmetic"},
      {"SELECT CAST(key AS STRING) FROM t", "no type STRING"},
      {"SELECT 1 FROM t WHERE value ->> 'name'", "stands for a condition"},
      {"SELECT json_set(value, '$.Name', '') FROM t", "field 'name' would be copied"},
      {"SELECT json_set(value, '$.user.zip', '') FROM t", "field 'zip' would be copied"},
      {"SELECT json_set(value, '$.mixde', '') FROM t", "field 'mixed' would be copied"},
  });
}

TEST(Mistakes, FailTheQueryForWhatNobodyMeans) {
  expect_mistakes({
      {"SELECT 1 FROM t WHERE value ->> 'ok' = NULL", "write IS NULL"},
      {"SELECT 1 FROM t WHERE NULL != key", "write IS NULL"},
      {"SELECT 1 FROM t WHERE 6 < value ->> 'n' <= 7", "a < x AND x < b"},
      {"SELECT 1 FROM t WHERE value ->> 'name' = 'bob' OR 'ann'", "x IN (a, b)"},
      {"SELECT 1 FROM t WHERE value ->> 'n' = 5 OR 6", "x IN (a, b)"},
      {"SELECT 1 FROM t WHERE timestamp > 2026-06-01", "a date has quotes"},
      {"SELECT strftime('YYYY-MM', timestamp), count(*) FROM t GROUP BY 1", "has no %"},
      {"SELECT sum('n') FROM t", "value ->> 'n'"},
      {"SELECT key FROM t ORDER BY 'n' DESC LIMIT 1", "value ->> 'n'"},
      {"SELECT count(*) FROM t GROUP BY 'name'", "value ->> 'name'"},
  });
  for (const char* sql : {
           "SELECT 1 FROM t WHERE 1 AND key IS NOT NULL AND 1 OR 0 OR TRUE AND false",
           "SELECT (offset < 1) < (offset < 2), offset < 1 = offset < 2, 2026 - 10 - 11 FROM t",
           "SELECT 'all', count('x'), sum('1') FROM t GROUP BY 'all' ORDER BY 'all'",
           "SELECT row_number() OVER (ORDER BY 'x') FROM t",
       }) {
    EXPECT_EQ(warnings_of(sql), "") << sql;
  }
}

TEST(Mistakes, FailTheQueryForAFieldInAnotherSpelling) {
  const auto said_of = [](const std::string& columns) {
    testing::MemorySource source = testing::with_values(
        {R"({"user_id":1,"card":{"number":"4111"},"old":2})", R"({"user_id":2,"Old":3})"});
    return testing::answer(source, "SELECT " + columns + " FROM t");
  };
  for (const auto& [columns, part] : {
           std::pair("sum(value ->> 'userId')", "some have 'user_id'"),
           std::pair("max(json_extract(value, '$.Card.number'))", "some have 'card.number'"),
           std::pair("max(value ->> 'card_number')", "some have 'card.number'"),
           std::pair("json_remove(value, '$.cardNumber')", "'card.number' would be copied"),
           std::pair("json_replace(value, '$.card_number', '')", "'card.number' would be copied"),
       }) {
    const std::string said = said_of(columns);
    EXPECT_TRUE(fails(said) && said.contains(part)) << columns << ": " << said;
  }
  for (const char* columns : {
           "sum(value ->> 'Old')",
           "count(value ->> 'userId')",
           "value ->> 'userId' IS NULL",
           "value ->> 'userId', value ->> 'user_id'",
           "value ->> 'number', value ->> 'id'",
           "json_remove(value, '$.card_number', '$.card.number')",
           "json_set(value, '$.card_number', 1)",
       }) {
    EXPECT_FALSE(fails(said_of(columns))) << columns << ": " << said_of(columns);
  }
}

TEST(Warnings, AreGivenWhereOtherDialectsDiffer) {
  expect_warnings({
      {"SELECT sum(value ->> 'n') / count(*) FROM t", "drops the fraction"},
      {"SELECT value ->> 's' / 2 FROM t", "drops the fraction"},
      {"SELECT 101 * sum(CASE WHEN key = '9' THEN 1 ELSE 0 END) / count(*) FROM t", "fraction"},
      {"SELECT count(*) FILTER (WHERE key = '9') / count(*) FROM t GROUP BY partition", "fraction"},
      {"SELECT sum(value ->> 'n') OVER () / count(*) OVER () FROM t", "drops the fraction"},
      {"SELECT sum(value ->> 'sec') / 100 FROM t", "drops the fraction"},
      {"SELECT (max(timestamp) - min(timestamp)) / 60000 FROM t", "drops the fraction"},
      {"SELECT key FROM t ORDER BY value ->> 'ms' LIMIT 1", "NULLS LAST"},
      {"SELECT rank() OVER (ORDER BY value ->> 'ms' ASC) FROM t", "NULLS LAST"},
      {"SELECT key FROM t UNION SELECT NULL ORDER BY 1", "NULLS LAST"},
      {"SELECT key || (value ->> 'ok') FROM t", "true or false"},
      {"SELECT 1 FROM t WHERE value ->> 'r' = CAST(key AS TEXT)", "compared as text"},
      {"SELECT coalesce(value ->> 'n', 0.0) / 2 FROM t", "drops the fraction"},
      {"SELECT unixepoch(value ->> 'local') * 1000 FROM t", "fraction of its second"},
      {"SELECT julianday(value ->> 'iso') - julianday('2026-01-01') FROM t", "is a double"},
      {"SELECT 1 UNION SELECT 2 INTERSECT SELECT 2", "before an INTERSECT"},
  });
}

TEST(Warnings, NameTheLimitOfTheParser) {
  EXPECT_EQ(warnings_of("SELECT " + std::string(20, '(') + "1" + std::string(20, ')')), "");
  // The parser's stack grows since SQLite 3.46.
  const std::string said =
      warnings_of("SELECT " + std::string(95, '(') + "1" + std::string(95, ')'));
  EXPECT_EQ(said.contains("overflow"), said.contains("about 90 brackets")) << said;
}

TEST(Warnings, AreNotGivenForWhatIsRight) {
  for (const char* sql : {
           R"(SELECT "key", value ->> 'ok', json_type(value, '$.none') FROM "t")",
           "SELECT json_remove(value, '$.tags'), json_replace(value, '$.ok', '$.x') FROM t",
           R"(SELECT json_set(value, '$.new', 1), json_patch(value, '{"n":null,"a":1}') FROM t)",
           "SELECT json_set(value, '$.name', '', '$.mixed_2', 1, '$.tags', 1) FROM t",
           "SELECT value -> 'big', value -> 'name' = '\"ann\"' FROM t",
           "SELECT 1 FROM t WHERE timestamp > (unixepoch() - 3600) * 1000",
           "SELECT 1 FROM t WHERE timestamp / 1000 > unixepoch() - 3600 AND timestamp > 0",
           "SELECT 1 FROM t WHERE timestamp > unixepoch() * 1000 - 604800000",
           "SELECT timestamp - 604800000, timestamp - value ->> 'ms', timestamp / 60000 FROM t",
           "SELECT (max(timestamp) - min(timestamp)) / 1000 FROM t",
           "SELECT date(timestamp / 1000, 'unixepoch'), date(value ->> 'ms' / 1000, 'unixepoch') "
           "FROM t",
           "SELECT 1 FROM t WHERE CAST(value ->> 's' AS REAL) > 9 AND value ->> 'n' > 4",
           "SELECT 1 FROM t WHERE value ->> 's' = '9' OR value ->> 'name' > 'b' OR key = 7",
           "SELECT 1 FROM t WHERE key = x'00ff' OR key = value ->> 'n' OR value ->> 'ok' = true",
           "SELECT sum(value ->> 's'), max(value ->> 'zip') FROM t GROUP BY value ->> 's'",
           "SELECT sum(value ->> 'r') / count(*), 1.0 * sum(value ->> 'n') / count(*) FROM t",
           "SELECT sum(CASE WHEN key = 'a' THEN 1.0 ELSE 0 END) / count(*) FROM t",
           "SELECT value ->> 'n' / 5 * 5, CAST(value ->> 'n' / 2 AS INTEGER) FROM t",
           "SELECT date_trunc('day', value ->> 'us' / 1001), trunc(value ->> 'n' / 2) FROM t",
           "SELECT offset / 10, value ->> 'n' * 2 / 2 FROM t",
           "SELECT key FROM t ORDER BY value ->> 'ms' NULLS FIRST, value ->> 'us' DESC",
           "SELECT key FROM t WHERE value ->> 'ms' > 0 ORDER BY value ->> 'ms'",
           "SELECT value ->> 'name' AS key, count(*) FROM t GROUP BY 1 ORDER BY key",
           "SELECT sum(key), max(value), max(CAST(key AS INTEGER)) FROM t",
           "SELECT n AS key FROM (SELECT value ->> 'n' AS n FROM t) GROUP BY key",
           "SELECT key, max(offset) FROM t GROUP BY partition ORDER BY max(offset)",
           "SELECT upper(t.key) k, count(*) * 2 n FROM t GROUP BY (KEY) HAVING n > 0 ORDER BY k",
           "SELECT key || 'x' AS k, CAST(count(*) AS DOUBLE PRECISION) FROM t GROUP BY k",
           "SELECT key, max(offset, 1), count(*) FILTER (WHERE true) OVER w FROM t WINDOW w AS ()",
           "SELECT sum(count(*)) OVER (PARTITION BY key) FROM t GROUP BY key COLLATE NOCASE",
           "SELECT key, (SELECT count(*) + t.offset FROM bare) FROM t",
           "SELECT b.value, count(*) FROM t a JOIN latest.t b ON a.key = b.key GROUP BY b.key",
           "SELECT (SELECT value FROM latest.bare WHERE key = 'k') FROM t, (SELECT key FROM t)",
           "SELECT key || (value ->> 'n'), value ->> 'n' || 'x', offset - value ->> 'n' FROM t",
           "SELECT '[' || key || ']' ->> 0, -(value ->> 'n') FROM t",
           "SELECT unixepoch() - unixepoch(value ->> 'local') FROM t",
           "SELECT count(*) OVER (ORDER BY value ->> 'iso' DESC RANGE 60 PRECEDING) FROM t",
           "SELECT count(*) OVER (ORDER BY timestamp RANGE 604800000 PRECEDING) FROM t",
           "SELECT count(*) OVER (ORDER BY value ->> 'n' DESC RANGE 1 PRECEDING) FROM t",
           "EXPLAIN QUERY PLAN SELECT key AS key FROM t GROUP BY key",
       }) {
    EXPECT_EQ(warnings_of(sql), "") << sql;
  }
}

TEST(Warnings, RefuseAnOperatorThatTakesTheDocumentOfAField) {
  for (const std::string column : {"value ->> 'n' || '/' || value ->> 's'", "key || t.value -> 'n'",
                                   "key || decode(value) ->> 'n'", "iif(1, -value ->> 'n', 0)",
                                   "key || lower(value) ->> 'n'"}) {
    const std::string said = warnings_of("SELECT " + column + " FROM t");
    EXPECT_TRUE(said.starts_with("refused") && said.contains("parentheses")) << column << said;
  }
}

TEST(Warnings, AreGivenForTimesInUnlikeForms) {
  const std::initializer_list<std::pair<const char*, const char*>> cases{
      {"value ->> 'iso' = '2026-01-31'", "a bare date"},
      {"datetime(value ->> 'local') > '2026-01-31 13:00:00'", "fraction of its second"},
      {"unixepoch(value ->> 'local') - unixepoch(value ->> 'iso') > 5", "fraction of its second"},
      {"1 ORDER BY unixepoch(value ->> 'local')", "fraction of its second"},
      {"strftime('%H', timestamp) = 8", "CAST(strftime(...) AS INTEGER)"},
      {"strftime('%H', timestamp) IN (8, 9, 10)", "CAST(strftime(...) AS INTEGER)"},
      {"strftime('%s', value ->> 'iso') > 1769864000", "CAST(strftime(...) AS INTEGER)"},
      {"value ->> 'sec' > strftime('%s', 'now')", "write unixepoch"},
      {"value ->> 'us' > timestamp", "microseconds or nanoseconds"},
      {"CAST(timestamp AS date) IS NULL", "no type date"},
  };
  for (const auto& [condition, part] : cases) {
    const std::string said = warnings_of(std::string("SELECT 1 FROM t WHERE ") + condition);
    const bool guesses = std::string_view(part).contains("fraction");
    EXPECT_TRUE(fails(said) != guesses && said.contains(part)) << condition << ": " << said;
  }
  for (const char* condition : {
           "value ->> 'iso' >= '2026-01-31T12:00:00Z' OR value ->> 'iso' >= '2026-01-31'",
           "value ->> 'iso' > strftime('%Y-%m-%dT%H:%M:%SZ', 'now')",
           "value ->> 'sql' > datetime('now') OR value ->> 'local' > '2026-01-31T09:00'",
           "unixepoch(date_trunc('second', value ->> 'local')) > unixepoch(value ->> 'iso')",
           "datetime(value ->> 'local') >= datetime('2026-01-31T09:00:00Z')",
           "date_trunc('day', timestamp) >= '2026-01-31' OR date(timestamp) = '2026-01-31'",
           "strftime('%H', timestamp) = '08' OR CAST(strftime('%H', timestamp) AS INTEGER) = 8",
           "strftime('%s', 'now') - 60 > value ->> 'sec'",
           "CAST(strftime('%s', timestamp) AS INTEGER) > 1769864000",
           "CAST((SELECT 1 AS date) AS TEXT) = '1'",
       }) {
    EXPECT_EQ(warnings_of(std::string("SELECT 1 FROM t WHERE ") + condition), "") << condition;
  }
}

TEST(Warnings, AreGivenWhereverTheFractionOfASecondIsDropped) {
  const auto said_of = [](const std::string& columns) {
    return warnings_of("SELECT " + columns + " FROM (SELECT *, value ->> 'local' AS at FROM t)");
  };
  for (const char* columns :
       {"datetime(at)", "time(at)", "DISTINCT unixepoch(at)", "strftime('%s', at)",
        "json_object('at', datetime(at, 'localtime'))", "count(DISTINCT datetime(trim(at)))",
        "datetime(value ->> 'ms')", "datetime(1.5, 'unixepoch')", "datetime(julianday(at) + 1)",
        "time('12:00:00.000001')", "datetime(at) < '2026-01-31 13:00:00.2'",
        "datetime(at) < datetime(at)", "at BETWEEN '2026-01-31' AND datetime(at)"}) {
    EXPECT_SAYS(said_of(columns) + columns, "drops the fraction of its second");
  }
  for (const char* columns :
       {"datetime(value ->> 'iso'), time('12:00:00.000'), unixepoch(1769860801000)",
        "datetime(timestamp), datetime('now'), time(), unixepoch(at)",
        "'2026-01-31' < datetime(at), at BETWEEN at AND datetime(at, '+1 hour')",
        "date(at), date(datetime(at)), strftime('%H:%M:%S', at)",
        "datetime(at, 'start of day'), datetime(date_trunc('second', at))",
        "(unixepoch(at)) >= unixepoch() - 60 * 60, '2026-01-31' <= datetime(at)"}) {
    EXPECT_EQ(said_of(columns), "") << columns;
  }
  EXPECT_SAYS(warnings_of("SELECT unixepoch(value ->> 'local') FROM t ORDER BY 1"), "fraction");
  EXPECT_EQ(warnings_of("SELECT datetime(max(timestamp)) FROM t"), "");
}

// Each form compares {0} with {1}, within a query over t.
constexpr std::array kFormsOfEquality{
    "{0} = {1} FROM t",
    "{1} <> {0} FROM t",
    "{0} IS {1} FROM t",
    "{0} IS DISTINCT FROM {1} FROM t",
    "{0} IN ({1}, {1}) FROM t",
    "{0} NOT IN (NULL, {1}, {1}) FROM t",
    "{0} IN (SELECT {1} FROM t) FROM t",
    "{0} IN (VALUES ({1}), ({1})) FROM t",
    "(1, {0}) = (1, {1}) FROM t",
    "(1, {0}) IN (SELECT 1, {1} FROM t) FROM t",
    "CASE {0} WHEN NULL THEN 1 WHEN {1} THEN 2 END FROM t",
    "nullif({0}, {1}) FROM t",
    "coalesce({0}, NULL) = (SELECT {1} FROM t LIMIT 1) FROM t",
    "{0} AS x FROM t WHERE x = {1}",
    "{0} AS x FROM t WHERE EXISTS (SELECT 1 WHERE x = {1})",
    "1 FROM (SELECT {0} AS x FROM t GROUP BY 1) JOIN (SELECT {1} AS x FROM t GROUP BY 1) USING (x)",
    "1 FROM (SELECT NULL AS x UNION ALL SELECT {0} FROM t), (SELECT {1} AS y FROM t) WHERE x = y",
    "count(*) FILTER (WHERE {0} = {1}) FROM t",
};
constexpr std::array kFormsOfOrder{
    "{0} < {1} FROM t",
    "{1} >= {0} FROM t",
    "{0} BETWEEN {1} AND {1} FROM t",
    "{0} NOT BETWEEN NULL AND {1} FROM t",
    "max(coalesce({0}, {0}), {1}) FROM t WHERE offset = 0",
    "(1, {0}) < (1, {1}) FROM t",
    "1 FROM (SELECT DISTINCT {0} AS x FROM t), (SELECT {1} AS y FROM t) WHERE x > y",
};

struct Mismatch {
  const char* left;
  const char* wrong;
  const char* right;
  const char* part;
};

void expect_in_each_form(std::span<const char* const> forms, std::initializer_list<Mismatch> all) {
  for (const char* form : forms) {
    for (const Mismatch& one : all) {
      const auto query = [&](const char* other) {
        return "SELECT " + fmt::format(fmt::runtime(form), one.left, other);
      };
      expect_mistakes({{query(one.wrong).c_str(), one.part}});
      EXPECT_EQ(warnings_of(query(one.right)), "") << query(one.right);
    }
  }
}

TEST(Mistakes, AreFoundInEachFormOfAComparison) {
  const std::initializer_list<Mismatch> always{
      {"(value ->> 'zip')", "11000", "'11000'", "compared with text"},
      {"(value ->> 'n')", "'5'", "5", "leave out the quotes"},
      {"strftime('%w', timestamp)", "6", "'6'", "CAST(strftime"},
      {"strftime('%m', timestamp)", "'1'", "'01'", " as text"},
      {"time(timestamp)", "'9:00'", "'09:00:00'", "each digit of a time"},
      {"strftime('%Y-%m', timestamp)", "'2026-1'", "'2026-01'", "each digit of a time"},
      {"date(timestamp)", "'20260131'", "'2026-01-31'", "with times as text"},
      {"date(timestamp)", "20260131", "'2026-01-31'", "compared with text"},
      {"(value -> 'name')", "'ann'", "'\"ann\"'", "->> gives the string"},
      {"timestamp", "1769860801", "1769860801000", "looks like seconds"},
  };
  expect_in_each_form(kFormsOfEquality, always);
  expect_in_each_form(kFormsOfOrder, always);
  expect_in_each_form(kFormsOfEquality,
                      {{"(value ->> 'ok')", "'true'", "true", "true or false"},
                       {"(value ->> 'n')", "'2026-01-31'", "'n/a'", "compared with text"},
                       {"time(timestamp)", "'12:00'", "'12:00:01'", "each digit of a time"}});
  expect_in_each_form(kFormsOfOrder, {{"time(timestamp)", "'9am'", "'09:00'", "each digit"},
                                      {"(value ->> 'zip')", "'9'", "'20000'", "before '9'"}});
}

TEST(Mistakes, AreFoundAmongRows) {
  expect_mistakes({
      {"SELECT DISTINCT value ->> 'mixed' FROM t", "with and without quotes"},
      {"SELECT count(DISTINCT value ->> 'mixed') FROM t", "with and without quotes"},
      {"SELECT count(*) OVER (PARTITION BY value ->> 'mixed') FROM t", "with and without quotes"},
      {"SELECT key FROM t EXCEPT SELECT value ->> 'n' FROM t", "with and without quotes"},
      {"SELECT value ->> 's' FROM t INTERSECT SELECT 9", "with and without quotes"},
      {"SELECT rank() OVER (ORDER BY value ->> 's') FROM t", "before '9'"},
      {R"(SELECT max(value) FROM json_each('["9:30","10:00"]'))", "each digit of a time"},
  });
}

TEST(Warnings, AreGivenForRowsThatAreComparedWithEachOther) {
  expect_warnings({
      {"SELECT value ->> 's' FROM t UNION ALL SELECT '1' ORDER BY 1", "before '9'"},
  });
  EXPECT_EQ(warnings_of("SELECT value ->> 's' FROM t UNION ALL SELECT 9"), "");
  EXPECT_EQ(warnings_of("SELECT 'all' UNION SELECT offset FROM t ORDER BY 1"), "");
}

// The index gives the comparison no pair of rows.
TEST(Mistakes, AreFoundInAJoinThatMatchesNothing) {
  testing::MemorySource source;
  source.add_topic("t", 1);
  for (int i = 0; i < 2000; ++i)
    source.add("t", 0, "k", R"({"name":"ann","at":"2026-01-31T08:00:00Z","day":"2026-01-31"})");
  for (const auto& [condition, part] :
       {std::pair("a.value -> 'name' = b.value ->> 'name'", "->> gives the string"),
        std::pair("a.value ->> 'name' = b.value -> 'name'", "->> gives the string"),
        std::pair("a.value ->> 'day' = b.value ->> 'at'", "a bare date")}) {
    const std::string rows =
        testing::answer(source, fmt::format("SELECT count(*) FROM t a JOIN t b ON {}", condition));
    EXPECT_TRUE(rows.starts_with("error: ") && rows.contains(part)) << condition << ": " << rows;
  }
}

TEST(Warnings, AreGivenOnceWhileAContinuousQueryRuns) {
  testing::MemorySource source = testing::with_values({});
  const auto query =
      Query::prepare(source, source, "SELECT value ->> 'none' FROM t WHERE value ->> 'n' > 1",
                     Query::Mode::kContinuous);
  const auto warnings_after = [&](int count, const char* value) {
    for (int i = 0; i < count; ++i) {
      (*query)->begin(source.add("t", 0, "k", value));
      testing::rows_of(**query);
    }
    return source.notices.size();
  };
  EXPECT_EQ(warnings_after(5, R"({"n":2})"), 0U);
  EXPECT_EQ(warnings_after(2000, R"({"n":2})"), 1U);
}

TEST(Mistakes, FailOnlyTheRecordThatHasThem) {
  testing::MemorySource source = testing::with_values({});
  const auto query =
      Query::prepare(source, source, "SELECT value ->> 'm' * 2 FROM t WHERE value ->> 'n' > 1",
                     Query::Mode::kContinuous);
  const auto kind_for = [&](const char* value) {
    (*query)->begin(source.add("t", 0, "k", value));
    const Result<bool> stepped = (*query)->step();
    return stepped ? std::nullopt : std::optional(stepped.error().kind);
  };
  EXPECT_EQ(kind_for(R"({"n":"0","m":1})"), ErrorKind::kRecord);
  EXPECT_EQ(kind_for(R"({"n":2,"m":1})"), std::nullopt);
  EXPECT_EQ(kind_for(R"({"n":2,"m":"1,5"})"), ErrorKind::kRecord);
  EXPECT_EQ(kind_for(R"({"n":2,"m":1})"), std::nullopt);
  (*query)->suspect_query(true);
  EXPECT_EQ(kind_for(R"({"n":"0","m":1})"), ErrorKind::kMistake);
}

}  // namespace
}  // namespace moldau::sql::internal
