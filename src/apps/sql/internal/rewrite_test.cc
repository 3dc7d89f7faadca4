// Rewritten queries are exact or warn, and mean what SQLite means where SQLite is exact.
#include "sql/internal/rewrite.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/rng.h"
#include "sql/internal/comparisons.h"
#include "sql/internal/database.h"
#include "sql/internal/tokens.h"
#include "sql/testing/memory_source.h"

namespace moldau::sql::internal {
namespace {

using QueriesAndRows = std::initializer_list<std::pair<std::string, const char*>>;

// The rows, and then the warnings. The table v has the fields of t as columns.
std::string from_ledger(const std::string& sql) {
  auto source = testing::with_values({
      R"({"a":0.10,"c":1.000000000000000002,"id":9223372036854775807,"ok":true,"l":[1.50,"x"],)"
      R"("at":"2026-03-30T01:00:00+02:00","s":"19.99"})",
      R"({"a":0.20,"c":1.000000000000000001,"id":9223372036854775806,"ok":false,)"
      R"("at":"2026-03-29T19:00:00.400-05:00","s":"0.01"})",
      R"({"a":-0.30,"c":1,"id":9223372036854775805,"at":"2026-03-29 23:00:00.000"})",
  });
  std::string columns = "offset AS n";
  for (const char* name : {"a", "c", "id", "ok", "l", "at", "s"}) {
    columns += fmt::format(", value ->> '{0}' AS {0}", name);
  }
  std::array<std::string, 2> said;
  for (std::size_t i = 0; i < said.size(); ++i) {
    said[i] = testing::answer(source,
                              fmt::format("WITH v AS {} MATERIALIZED (SELECT {} FROM t) SELECT {}",
                                          i == 0 ? "" : "NOT", columns, sql));
    for (const std::string& notice : source.notices) said[i] += " " + notice;
  }
  EXPECT_EQ(said[0], said[1]) << sql;
  return said[0];
}

void expect_exactly(QueriesAndRows cases) {
  for (const auto& [sql, rows] : cases) EXPECT_EQ(from_ledger(sql), rows) << sql;
}

TEST(Rewrite, KeepsWhatIsOnlyCopied) {
  expect_exactly({
      {"a, c, ok, l, s FROM v ORDER BY c DESC LIMIT 1",
       R"(0.10|1.000000000000000002|true|[1.50,"x"]|19.99)"},
      {"json_array(a, c, ok, l, s) FROM v LIMIT 1",
       R"([0.10,1.000000000000000002,true,[1.50,"x"],"19.99"])"},
      {"json_object('a', value ->> 'a', 'l', value ->> 'l') FROM t LIMIT 1",
       R"({"a":0.10,"l":[1.50,"x"]})"},
      {"json_set('{}', '$.a', a, '$.b', ok), json_insert('[]', '$[0]', a) FROM v LIMIT 1",
       R"({"a":0.10,"b":true}|[0.10])"},
      {"json_group_array(coalesce(ok, false)), group_concat(a) FROM v",
       "[true,false,false]|0.10,0.20,-0.30"},
      {"json_array(json_group_array(DISTINCT x)), group_concat(DISTINCT x) FROM (SELECT j.value AS "
       "x FROM "
       "json_each('[1.50,1.5,\"1.5\",2.00,2,null,[3]]') j)",
       R"([[1.50,"1.5",2.00,null,[3]]]|1.50,1.5,2.00,[3])"},
      {"json_group_array(DISTINCT a), group_concat(DISTINCT a) FROM v WHERE n > 9", "[]|NULL"},
      {"json_array(lag(a) OVER (ORDER BY n)) FROM v", "[null];[0.10];[0.20]"},
      {"json_array(j.value) FROM v, json_each(l) j", R"([1.50];["x"])"},
      {"json_array(j) FROM (SELECT value -> 'l' AS j FROM t ORDER BY offset LIMIT 1)",
       R"([[1.50,"x"]])"},
      {"'' || c, CAST(a AS TEXT), typeof(a), typeof(ok) FROM v LIMIT 1",
       "1.000000000000000002|0.10|real|integer"},
      {"'[1E+999]' ->> 0, '[-0]' ->> 0, '[18446744073709551615]' ->> 0",
       "1E+999|-0|18446744073709551615"},
      {"hex(x) FROM (SELECT DISTINCT x'ff6931' || '' AS x)", "FF6931"},
  });
}

TEST(Rewrite, ComputesDecimalsExactly) {
  expect_exactly({
      {"sum(a), sum(c), sum(s), total(c), avg(c) FROM v",
       "0.00|3.000000000000000003|20.00|3.000000000000000003|1.000000000000000001"},
      {"c * c, c - 1, -a, abs(a - 1), a / 8, CAST(s * 100 AS INTEGER) FROM v LIMIT 1",
       "1.000000000000000004000000000000000004|0.000000000000000002|-0.10|0.90|0.0125|1999"},
      {"2.55 % 1, -2.55 % 1, mod(7, 2), 0.1 + .2 = 3e-1, 1.0 / 3",
       "0.55|-0.55|1.0|1|0.3333333333333333"},
      {"round(1.005, 2), round(-2.5), round(1250, -2), floor(-0.1), trunc(-1.9)",
       "1.01|-3.0|1300.0|-1.0|-1.0"},
      {"ceil(c), round(a / 3, 20), CAST(a / -6 AS DECIMAL(9, 3)) FROM v LIMIT 1",
       "2.0|0.03333333333333333333|-0.017"},
      {"CAST(3.825 AS DECIMAL(10, 2)), CAST('7.5' AS NUMERIC(10, 2))", "3.83|7.50"},
      {"printf('%s %% %.1f', a, a + 0.05) FROM v LIMIT 1", "0.10 % 0.2"},
      {"sum(a) OVER (ORDER BY n ROWS 1 PRECEDING) FROM v", "0.10;0.30;-0.10"},
      {"(a * 2) || ' EUR', CAST(a * a AS TEXT), round(a * a * 10, 3), mod(a, 1), a / 1 FROM v "
       "LIMIT 1",
       "0.20 EUR|0.0100|0.100|0.10|0.1"},
      {"median(a), percentile_disc(a, 1), round(avg(a), 3) FROM v", "0.10|0.20|0.000"},
      {"round(a / 3 * 100, 2), round(100 * (a / 3 / 7 - 1), 2), floor(a / 3 * 30) FROM v LIMIT 1",
       "3.33|-99.52|1.0"},
      {"CAST(7 AS DECIMAL) / 2, 7 / CAST(2 AS DECIMAL(9, 0))", "3.5|3.5"},
      {"sum(a * ok), avg(c * ok), sum(id * 2), sum(n / 100.0) FROM v",
       "0.10|0.500000000000000001|55340232221128654836|0.03"},
      {"avg(a * a), max(a / 3), round(avg(0.3 / (a + 1.4)), 3), round(stddev(a), 3) FROM v",
       "0.04666666666666667|0.06666666666666667|0.22|0.265"},
      {"sqrt(4), sqrt(NULL), pow(2, NULL)", "2.0|NULL|NULL"},
      {"sum(CAST(a AS REAL)), round(avg(a * a), 3) FROM v", "0.0|0.047"},
      {"sum(id), max(id) + 1, percentile_disc(id, 0.5) FROM v",
       "27670116110564327418|9223372036854775808|9223372036854775806"},
      {"median(c) OVER (ORDER BY n ROWS 1 PRECEDING) FROM v",
       "1.000000000000000002;1.0000000000000000015;1.0000000000000000005"},
  });
}

TEST(Rewrite, ComparesDecimalsExactly) {
  expect_exactly({
      {"n FROM v ORDER BY c", "2;1;0"},
      {"n FROM v ORDER BY -c", "0;1;2"},
      {"count(DISTINCT c), min(c), max(c), sum(c > 1), sum(c = n) FROM v",
       "3|1|1.000000000000000002|2|0"},
      {"n FROM v WHERE c IN (1, 1.000000000000000002)", "0;2"},
      {"n FROM v WHERE c BETWEEN 1 AND 1.000000000000000001", "1;2"},
      {"count(*) FROM v GROUP BY c", "1;1;1"},
      {"count(*) FROM (SELECT a FROM v UNION VALUES (0.1), (1), (1.0))", "4"},
      {"count(*) FROM v JOIN (SELECT n AS c FROM v) USING (c)", "1"},
      {"x.offset FROM t x JOIN t y ON x.value ->> 'a' + 0.4 = y.value ->> 'a'", "2"},
  });
}

// A number with an exponent takes the long way.
TEST(Rewrite, ComputesAndOrdersShortAndLongDecimalsAlike) {
  base::Rng rng(1);
  const auto number = [&] {
    std::string text = std::to_string(1 + rng.below(std::uint64_t{1} << rng.below(40))) + ".";
    if (rng.below(4) == 0) text = "0.";
    for (std::uint64_t i = rng.below(10) + 1; i > 0; --i) text += "00159"[rng.below(5)];
    return rng.below(2) == 0 ? text : "-" + text;
  };
  auto source = testing::with_values({});
  for (int i = 0; i < 1000; ++i) {
    const std::string a = number();
    const std::string b = number();
    source.add("t", 0, "k",
               fmt::format("[{0},{1},{0}e0,{1}e0,{0}e{2},{1}e{2}]", a, b, rng.between(-60, 60)));
  }
  const auto rows = [&](const char* columns, int at) {
    return testing::answer(
        source, fmt::format("SELECT {} FROM (SELECT value ->> {} AS a, value ->> {} AS b FROM t)",
                            columns, at, at + 1));
  };
  for (const char* columns :
       {"a + b", "a - b", "a * b", "a / b", "a / 12.5", "a % b", "round(a, 2)", "round(a / b, 2)",
        "floor(a / b)", "round(a / b * 100, 2)", "a / 100", "a / 0.1", "sum(a * b)",
        "CAST(a AS REAL)", "abs(a)", "sum(a)"}) {
    EXPECT_TRUE(rows(columns, 0) == rows(columns, 2)) << columns;
  }
  EXPECT_EQ(rows("sum((a < b) = (a - b < 0) AND (a * b / b = a OR b = 0))", 4), "1000");
}

TEST(Rewrite, ComparesInstants) {
  expect_exactly({
      {"n FROM v ORDER BY at, n", "0;2;1"},
      {"max(at), count(DISTINCT at) FROM v", "2026-03-29T19:00:00.400-05:00|2"},
      {"n FROM v WHERE at > '2026-03-30T00:00:00Z' AND at >= '2026-03-30'", "1"},
      {"n FROM v WHERE at IN ('2026-03-29T23:00Z', 'never')", "0;2"},
      {"n FROM v WHERE at BETWEEN '2026-03' AND datetime('2026-03-29 23:00')", "0;2"},
      {"count(*) FROM v x JOIN v y USING (at)", "5"},
      {"count(*) FROM t x JOIN t y ON x.value ->> 'at' = y.value ->> 'at'", "5"},
      {"count(*) FROM v WHERE at IN (SELECT at FROM v WHERE n = 2)", "2"},
      {"count(*) OVER (w RANGE 3600 PRECEDING), count(*) OVER (w RANGE 3601 PRECEDING) FROM v "
       "WINDOW w AS (ORDER BY at) ORDER BY n",
       "2|2;1|3;2|2"},
      {"'2026-01-01T00:30+0100' = '2025-12-31T23:30Z[UTC]', '2026-01-01' = '2026-01-01 00:00'",
       "1|1"},
  });
}

TEST(Rewrite, KeepsKeysApartThatSpellOneInstant) {
  auto source = testing::with_values({});
  for (const char* key : {"2026-01-31", "2026-01-31 00:00"}) source.add("t", 0, key, "{}");
  EXPECT_EQ(testing::answer(source,
                            "SELECT count(DISTINCT lower(key)), count(DISTINCT coalesce(key, '')), "
                            "sum(trim(key) = '2026-01-31') FROM t"),
            "2|2|1");
  source.tolerant = true;
  for (const char* text : {"key || ''", "'' || key", "key || max(value ->> 'no' IS NULL, '')",
                           "concat('', key)", "substr(key, 1)", "replace(key, 'x', '')",
                           "printf('%s', key)", "nullif(key, '')", "regexp_extract(key, '.*')"}) {
    EXPECT_EQ(testing::answer(
                  source, fmt::format("SELECT count(DISTINCT {0}), sum({0} = '2026-01-31'), "
                                      "(SELECT count(*) FROM (SELECT DISTINCT {0} FROM t)) FROM t",
                                      text)),
              "2|1|2")
        << text;
  }
  EXPECT_SAYS(from_ledger("1 FROM t, v WHERE coalesce(key, '2026-03') || '-29T23:00Z' = at"),
              "counts as text here");
  EXPECT_EQ(from_ledger("n FROM v WHERE date(at) || 'T23:00Z' = at"), "0;2");
}

TEST(Rewrite, KeepsTheOrderOfTextsThatBeginWithATime) {
  for (const char* separator : {" ", "T"}) {
    auto source = testing::with_values({});
    for (const char* time : {"00:00:00 a", "12", "12#a", "12:30", "12:30#a", "12:30:05",
                             "12:30:05 ERROR", "12:30:05.5", "12:30:05.5 a", "23:59", "24:00"}) {
      source.add("t", 0, "k", fmt::format("2026-01-31{}{}", separator, time));
    }
    EXPECT_EQ(testing::answer(
                  source, "SELECT sum((a.value < b.value) = (a.offset < b.offset)) FROM t a, t b"),
              "121");
  }
}

TEST(Rewrite, KeepsIndexesAndLookups) {
  const std::string sums = "(SELECT id, sum(a) AS s FROM v GROUP BY id) x";
  const std::string counts = "(SELECT count(*) AS id, max(n) AS s FROM v GROUP BY a) y";
  auto source = testing::with_values({"{}"});
  for (const auto& [tables, part] : QueriesAndRows{
           {"v LEFT JOIN " + sums + " ON x.id = n % 10", "SEARCH x USING AUTOMATIC"},
           {"t LEFT JOIN " + sums + " ON x.id = +key", "SEARCH x USING AUTOMATIC"},
           {counts + " LEFT JOIN " + sums + " USING (id)", "SEARCH x USING AUTOMATIC"},
           {sums + " LEFT JOIN " + counts + " USING (id)", "SEARCH y USING AUTOMATIC"},
           {"v LEFT JOIN " + sums + " ON x.id = v.id COLLATE NOCASE", "SEARCH x USING AUTOMATIC"},
           {"v LEFT JOIN " + sums + " ON x.id = v.id COLLATE RTRIM", "SEARCH x USING AUTOMATIC"},
           {"t LEFT JOIN " + sums + " ON x.id = 'p' || key", "SEARCH x USING AUTOMATIC"},
           {"t WHERE key = lower(nullif('A', ''))", "3="},
           {"(SELECT key FROM t UNION ALL SELECT NULL FROM t) WHERE key = 'a'", "3="},
       }) {
    EXPECT_SAYS(testing::answer(source,
                                "EXPLAIN QUERY PLAN WITH v(n, id, a) AS (SELECT offset, "
                                "value ->> 'id', value ->> 'a' FROM t) SELECT * FROM " +
                                    tables),
                part);
  }
}

TEST(Rewrite, JoinsByTheCollationThatTheQueryNames) {
  auto source = testing::with_values({R"("a")", R"("a  ")", R"("A")", R"("")", R"(" ")", "1",
                                      R"("1 ")", R"("2026-01-31")", R"("2026-01-31 ")",
                                      R"("2026-01-31Tx")", R"("2026-01-31tx")"});
  const std::string join =
      "SELECT count(f) FROM t LEFT JOIN (SELECT value ->> '$' AS f FROM t GROUP BY 1) ON f = "
      "(value ->> '$') COLLATE ";
  EXPECT_EQ(testing::answer(source, join + "RTRIM"), "17");
  EXPECT_EQ(testing::answer(source, join + "NOCASE"), "15");
  EXPECT_EQ(testing::answer(source, join + "BINARY"), "11");
}

TEST(Rewrite, ComputesALongChainExactly) {
  std::string sum = "a";
  for (int i = 1; i < 200; ++i) sum += " + a";
  EXPECT_EQ(from_ledger(sum + " FROM v"), "20.00;40.00;-60.00");
}

TEST(Rewrite, ReadsTheTextThatSqliteReads) {
  auto source = testing::with_values({});
  EXPECT_EQ(testing::answer(source, "\xef\xbb\xbfSELECT 0.1 + 0.2"), "0.3");
  EXPECT_EQ(testing::answer(source, "SELECT :select, 1"), "NULL|1");
}

TEST(Rewrite, ReadsAllRowsOfASubqueryInTwoBrackets) {
  auto source = testing::with_values({"1", "2"});
  EXPECT_EQ(
      testing::answer(source, "SELECT count(*) FROM t WHERE value IN ((SELECT value FROM t))"),
      "2");
  EXPECT_EQ(source.notices, std::vector<std::string>());
}

TEST(Rewrite, ChecksAQueryThatItCannotRewrite) {
  auto source = testing::with_values({"1", "2"});
  const std::string from = "count(*) FROM t a JOIN (t b JOIN t c ON 1) ON 1";
  EXPECT_SAYS(testing::answer(source, "SELECT a.key, " + from),
              "refused: a.key is neither grouped");
  EXPECT_EQ(testing::answer(source, "SELECT " + from), "8");
  ASSERT_EQ(source.notices.size(), 1U);
  EXPECT_SAYS(source.notices[0], "a join in brackets");
}

TEST(Rewrite, LimitsWhatItRepeats) {
  std::string sql = "SELECT '" + std::string(kRewriteWorkBytesMax / 1000, 'a') + "' IN (1";
  for (int i = 0; i < 1000; ++i) sql += ", 1";
  Comparisons comparisons;
  EXPECT_FALSE(rewrite_query(*syntax::parse_query(sql += ")"), {}, comparisons));
}

TEST(Rewrite, WarnsOfOrRejectsAllElse) {
  for (const auto& [sql, part] : QueriesAndRows{
           {"sqrt(a)", "goes into sqrt() as a double"},
           {"stddev(id)", "goes into stddev()"},
           {"ln(n)", "where it has no value"},
           {"pow(-8, 0.5)", "where it has no value"},
           {"ln(s)", "goes into ln()"},
           {"CAST(c AS REAL)", "loses digits"},
           {"exp(at)", "as text, not as a time"},
           {"id / 3.0", "has more digits than a double holds"},
           {"avg(id + a + n * n)", "has more digits than a double holds"},
           {"a * pi()", "is computed with a double"},
           {"a / 0", "division by zero"},
           {"a & 1", "is cut off to an integer"},
           {"CAST(id + 1 AS INTEGER)", "does not fit an integer"},
           {"CAST(s AS INTEGER)", "is cut off"},
           {"CAST(s AS DECIMAL(3, 2))", "more digits than the DECIMAL"},
           {"printf('%.18f', c)", "more digits than a double"},
           {"max(c COLLATE NOCASE)", "more digits than a double"},
           {"a * 1e300 * 1e300", "over 400 digits"},
           {"max(a, ok)", "are NULL if one argument is"},
           {"floor(a) < '5'", "compared with text"},
           {"median(a) < '5'", "compared with text"},
           {"datetime(at, '+1 hour')", "drops the fraction of its second"},
           {"time('2026-01-31', '+0.5 seconds')", "drops the fraction of its second"},
           {"round(7 / 2 * c, 1)", "3.0 warning: / drops the fraction"},
           {"at + 1", "is a time"},
           {"substr(at, 1, 10)", "in its own zone"},
           {"at < '2026-03-30 01:00 CET'", "is compared as text"},
           {"count(*) OVER (ORDER BY a RANGE 1 PRECEDING)", "a RANGE"},
           {"(SELECT count(*) FROM sqlite_master)", "cannot be made exact"},
       }) {
    EXPECT_SAYS(from_ledger(sql + " FROM v"), part);
  }
}

// --- Beside SQLite, on values for which it is exact ----------------------------------------------

// A double has no scale, so SQLite prints 0.50 as 0.5.
std::string without_scales(const std::string& rows) {
  std::string text;
  for (const char one : rows + ";") {
    const std::size_t point = text.find_last_not_of("0123456789");
    const bool ends_fraction = one == ';' && point != text.npos && text[point] == '.';
    while (ends_fraction && text.size() > point + 2 && text.ends_with('0')) text.pop_back();
    text += one;
  }
  return text;
}

class BesideSqlite {
 public:
  BesideSqlite() : plain_(*open_database()) {
    source_.tolerant = true;
    source_.add_topic("t", 1);
    std::string sql = "CREATE TABLE t(offset INTEGER, key TEXT, value TEXT);";
    int offset = 0;
    for (const char* field : {"2", "-1.5", "null", "\"b\"", "10", "0.25", "\"B\"", "\"2\""}) {
      const std::string key = std::to_string(offset % 3);
      const std::string value = fmt::format(R"({{"f":{},"l":[1,{}]}})", field, offset);
      source_.add("t", 0, key, value);
      sql += fmt::format("INSERT INTO t VALUES ({}, '{}', '{}');", offset++, key, value);
    }
    EXPECT_TRUE(execute(plain_.get(), sql));
  }

  // False if SQLite refuses it.
  bool compare(const std::string& query) {
    const std::string sql =
        "WITH v(n, k, f) AS (SELECT offset, key, value ->> 'f' FROM t) " + query;
    const Result<Statement> own = prepare(plain_.get(), sql);
    if (!own) return false;
    std::string rows;
    for (const char* before = ""; sqlite3_step(own->get()) == SQLITE_ROW; before = ";") {
      for (int i = 0; i < sqlite3_column_count(own->get()); ++i) {
        const bool null = sqlite3_column_type(own->get(), i) == SQLITE_NULL;
        rows.append(i > 0 ? "|" : before).append(null ? "NULL" : column_text(own->get(), i));
      }
    }
    EXPECT_EQ(without_scales(testing::answer(source_, sql)), rows + ";") << query;
    for (const std::string& notice : source_.notices)
      EXPECT_FALSE(notice.contains("made exact")) << query << notice;
    return true;
  }

 private:
  testing::MemorySource source_;
  Database plain_;
};

constexpr std::array kShapesOfQueries{
    "SELECT *, v.* FROM v ORDER BY 3 DESC NULLS FIRST LIMIT 1 + 4 OFFSET 1;",
    "SELECT f n, n AS 'f' FROM v WHERE n > 1 ORDER BY n",
    "SELECT n + 1 AS m FROM v WHERE m * 2 > 6 AND EXISTS (SELECT 1 FROM t WHERE offset = m)",
    "SELECT 5 c, k, count(*) AS `a``b` FROM v GROUP BY c, (2) HAVING [a`b] > 2 ORDER BY 1, 2",
    "SELECT \"n + 1\", \"f:1\" FROM (SELECT n + 1, n AS f, f FROM v)",
    "SELECT * FROM v NATURAL JOIN (SELECT value ->> 'f' AS n FROM t) ORDER BY 1",
    "SELECT * FROM v FULL JOIN (SELECT n * 2 AS n, 1 FROM v) USING (n) ORDER BY n",
    "SELECT n, v.n FROM v RIGHT OUTER JOIN (SELECT 9 AS n UNION SELECT 1) w USING (n) ORDER BY 1",
    "SELECT f FROM v UNION SELECT n FROM v EXCEPT SELECT k FROM v ORDER BY f DESC",
    "SELECT lower(k) FROM v UNION ALL SELECT NULL ORDER BY lower(k)",
    "SELECT DISTINCT f COLLATE NOCASE FROM v ORDER BY 1",
    "SELECT f FROM v ORDER BY 1 COLLATE NOCASE, n",
    "SELECT n FROM v WHERE (n, f) IN (VALUES (0, 2), (1, -1.5)) OR (k, f) > (SELECT '2', 1)",
    ", a AS (SELECT * FROM b), b AS (SELECT f FROM v) SELECT n FROM v WHERE n IN a",
    ", r(i, s) AS (VALUES (1, 'a') UNION SELECT i + 0.5, s || i FROM r WHERE i < 3) SELECT * FROM "
    "r",
    "SELECT main.t.key, j.key, j.value, atom FROM t, json_each(t.value, '$.l') j WHERE j.value > 5",
    "SELECT n FROM v WHERE f IN (SELECT 'b' COLLATE NOCASE)",
    "SELECT n IS NOT DISTINCT FROM NOT f IN (2), n IS NOT NOT f FROM v",
    "SELECT -n AS m, k, 0x2 FROM v GROUP BY 1, 2, 3 ORDER BY 0x2, - -1, -m",
    "SELECT * FROM (SELECT NULL AS k UNION SELECT k FROM v) ORDER BY 1",
    "SELECT n, c FROM v LEFT JOIN (SELECT f AS g, min(n) AS c FROM v GROUP BY 1) ON g = f COLLATE "
    "NOCASE ORDER BY 1, 2",
    "SELECT n, max(f) FROM v GROUP BY k",
    "SELECT count(*) over, max(key) filter FROM t NOT INDEXED LIMIT 0, 1",
    "SELECT n FROM v WHERE n NOT IN () AND n IN (0, 1, (SELECT 3)) ORDER BY (1) DESC",
    "SELECT (SELECT max(f) FROM v WHERE n < o.n) m FROM v o ORDER BY m, n",
    "SELECT sum(n) FILTER (WHERE f) OVER w, lead(f, 2, 0.5) OVER w FROM v WINDOW p AS (PARTITION "
    "BY k), w AS (p ORDER BY f) ORDER BY n",
    "SELECT group_concat(DISTINCT f), json_group_array(DISTINCT f), 0x10 << 1, - -1, 1e3 FROM v",
};

TEST(Rewrite, ResolvesNamesAsSqliteDoes) {
  BesideSqlite both;
  for (const char* query : kShapesOfQueries) EXPECT_TRUE(both.compare(query)) << query;
}

// Mostly without brackets, to try the precedence.
std::string random_expression(base::Rng& rng, int depth) {
  constexpr std::array kLeaves{"n", "k", "f", "f", "2", "0", "0.5", "'b'", "'2'", "NULL"};
  constexpr std::array kShapes{"# + #",
                               "# - #",
                               "# * #",
                               "- #",
                               "+ #",
                               "NOT #",
                               "# AND #",
                               "# OR #",
                               "# = #",
                               "# <> #",
                               "# < #",
                               "# >= #",
                               "# IS #",
                               "# IS NOT DISTINCT FROM #",
                               "# NOT NULL",
                               "# IS TRUE",
                               "# & #",
                               "(#)",
                               "(k || f)",
                               "# IN (#, #)",
                               "# NOT IN (SELECT # FROM v)",
                               "# BETWEEN # AND #",
                               "# NOT BETWEEN # AND #",
                               "f LIKE #",
                               "coalesce(#, #)",
                               "nullif(#, #)",
                               "iif(#, #, #)",
                               "CASE # WHEN # THEN # WHEN # THEN # END",
                               "CASE WHEN # THEN # ELSE # END",
                               "CAST(# AS INTEGER)",
                               "CAST(# AS REAL)",
                               "CAST(# AS TEXT)",
                               "abs(#)",
                               "round(#)",
                               "max(#, #)",
                               "(SELECT #)"};
  if (depth == 0 || rng.below(5) == 0) return kLeaves[rng.below(kLeaves.size())];
  std::string text;
  for (const char one : std::string_view(kShapes[rng.below(kShapes.size())])) {
    text += one == '#' ? random_expression(rng, depth - 1) : std::string(1, one);
  }
  return text;
}

TEST(Rewrite, ComputesGeneratedExpressionsAsSqliteDoes) {
  // --gtest_repeat with --gtest_shuffle goes on to other seeds.
  const int seed = GTEST_FLAG_GET(shuffle) ? ::testing::UnitTest::GetInstance()->random_seed() : 0;
  base::Rng rng(static_cast<std::uint64_t>(seed));
  BesideSqlite both;
  int compared = 0;
  for (int i = 0; i < 1000; ++i)
    compared += both.compare("SELECT " + random_expression(rng, 3) + " FROM v");
  EXPECT_GT(compared, 900);
}

TEST(Rewrite, EndsOnDamagedQueries) {
  base::Rng rng(1);
  const std::array topics{base::TopicName("t")};
  const auto any_query = [&] {
    return tokens_of(kShapesOfQueries[rng.below(kShapesOfQueries.size())]);
  };
  int understood = 0;
  for (int round = 0; round < 5000; ++round) {
    std::string sql = "WITH v(n, k, f) AS (SELECT 1, 'a', 0.5)";
    const std::vector<Token> others = any_query();
    for (const Token& token : any_query()) {
      sql.append(" ").append(rng.below(20) == 0 ? others[rng.below(others.size())].text
                                                : token.text);
    }
    const Result<syntax::Tree> tree = syntax::parse_query(sql);
    Comparisons comparisons;
    understood += tree && rewrite_query(*tree, topics, comparisons);
  }
  EXPECT_GT(understood, 500);
  for (const char* part : {"(", "1 + ", "* FROM ("}) {
    std::string sql = "SELECT ";
    for (int i = 0; i < 100'000; ++i) sql += part;
    EXPECT_FALSE(syntax::parse_query(sql + "1").has_value()) << part;
  }
}

}  // namespace
}  // namespace moldau::sql::internal
