// Whatever narrows a pass, a query has the rows that it has over SQLite's own tables.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/rng.h"
#include "sql/internal/database.h"
#include "sql/testing/memory_source.h"

namespace moldau::sql::internal {
namespace {

using testing::answer;
using Choices = std::initializer_list<const char*>;

// The topics a and b, and plain tables with the same rows.
class TwoWorlds {
 public:
  explicit TwoWorlds(std::uint64_t seed) : rng_(seed), plain_(*open_database()) {
    source_.tolerant = true;
    run_plain("ATTACH ':memory:' AS latest");
    // Those of SQLite 3.40 lose rows under COLLATE RTRIM.
    run_plain("PRAGMA automatic_index = OFF");
    for (const char* topic : {"a", "b"}) {
      source_.add_topic(topic, 2, rng_.below(2) == 0);
      for (const char* schema : {"main", "latest"}) {
        run_plain(
            fmt::format("CREATE TABLE {}.{}(partition INTEGER, offset INTEGER, timestamp "
                        "INTEGER, key TEXT, value TEXT)",
                        schema, topic));
      }
      for (int i = 0; i < 24; ++i) add(topic);
      run_plain(fmt::format(
          "INSERT INTO latest.{0} SELECT partition, offset, timestamp, key, value FROM (SELECT *, "
          "row_number() OVER (PARTITION BY key ORDER BY timestamp DESC, partition DESC) AS n FROM "
          "(SELECT partition, max(offset) AS offset, timestamp, key, value FROM main.{0} GROUP BY "
          "key, partition)) WHERE n = 1 AND value NOTNULL AND key NOTNULL",
          topic));
    }
  }

  void compare_one() {
    const std::string sql = query();
    const std::string expected = run_plain(sql);
    const std::string found = answer(source_, sql);
    if (expected.empty() || found.contains("is compared with text")) return;
    ASSERT_EQ(found, expected) << sql;
    if (!found.starts_with("0|")) ++with_rows;
  }

  int with_rows = 0;

 private:
  std::string pick(Choices choices) { return choices.begin()[rng_.below(choices.size())]; }

  void add(const char* topic) {
    std::optional<std::string> key =
        pick({"7", "007", "7.0", " 7", "7e0", "1", "2", "1.5", "abc", "Abc", "abc ", "", "\xff"});
    if (rng_.below(12) == 0) key.reset();
    std::optional<std::string> value = fmt::format(
        R"({{"f":{},"g":{}}})",
        pick({"7", "7.0", "\"7\"", "\"007\"", "1", "1.5", "true", "null", "\"abc\"", "\"Abc\""}),
        rng_.below(3));
    if (rng_.below(8) == 0) value.reset();
    const Row& row =
        source_.add(topic, static_cast<int>(rng_.below(2)), key, value, rng_.between(0, 8));
    const auto literal = [](const std::optional<std::string>& text) {
      return !text ? "NULL" : *text == "\xff" ? "x'ff'" : "'" + *text + "'";
    };
    run_plain(fmt::format("INSERT INTO main.{} VALUES ({}, {}, {}, {}, {})", topic,
                          row.partition.value(), row.record.offset.value(),
                          row.record.timestamp.value(), literal(key), literal(value)));
  }

  // The first row; empty after an error.
  std::string run_plain(const std::string& sql) {
    const Result<Statement> statement = prepare(plain_.get(), sql);
    if (!statement) return "plain: " + statement.error().message;
    std::string text;
    if (sqlite3_step(statement->get()) != SQLITE_ROW) return text;
    for (int i = 0; i < sqlite3_column_count(statement->get()); ++i) {
      text.append(i > 0 ? "|" : "").append(column_text(statement->get(), i));
    }
    return text;
  }

  std::string constant() {
    return pick({"7",
                 "7.0",
                 "'7'",
                 "'007'",
                 "1",
                 "1.5",
                 "'1.5'",
                 "-1",
                 "2.0",
                 "'abc'",
                 "'ABC'",
                 "''",
                 "NULL",
                 "x'ff'",
                 "x'37'",
                 "1e30",
                 "9223372036854775807",
                 "CAST('7' AS INTEGER)",
                 "CAST(7 AS TEXT)",
                 "CAST(1.5 AS REAL)"});
  }

  std::string of(const std::string& table) {
    return fmt::format(
        fmt::runtime(pick({"{0}.key", "{0}.key", "{0}.key", "{0}.offset", "{0}.partition",
                           "{0}.timestamp", "{0}.value", "{0}.value ->> 'f'", "{0}.value ->> 'f'",
                           "json_extract({0}.value, '$.g')", "CAST({0}.value ->> 'f' AS INTEGER)",
                           "CAST({0}.value ->> 'f' AS TEXT)", "lower({0}.key)", "+{0}.key",
                           "{0}.offset + 1", "coalesce({0}.value ->> 'f', 1)"})),
        table);
  }

  std::string collation() {
    return rng_.below(12) == 0 ? pick({" COLLATE NOCASE", " COLLATE RTRIM"}) : "";
  }
  std::string table() { return pick({"", "", "latest."}) + pick({"a", "b"}); }
  std::string sign() { return pick({" = ", " = ", " = ", " = ", " < ", " >= ", " IS ", " <> "}); }

  std::string condition(const std::string& name) {
    switch (rng_.below(9)) {
      case 0:
        return of(name) + pick({" IN (", " NOT IN ("}) + constant() + ", " + constant() + ", " +
               constant() + ")";
      case 1:
        return of(name) + collation() + " IN (SELECT " + of("s") + collation() + " FROM " +
               table() + " s)";
      case 2:
        return "(" + of(name) + ", " + of(name) + ") IN (SELECT " + of("s") + collation() + ", " +
               of("s") + " FROM " + table() + " s)";
      case 3:
        return of(name) + " IN (SELECT j.value FROM json_each('[7, \"7\", 1.0, \"abc\"]') j)";
      case 4:
        return pick({"", "NOT "}) + "EXISTS (SELECT 1 FROM " + table() + " s WHERE " +
               link("s", name) + ")";
      case 5:
        return "(" + condition(name) + pick({" OR ", " AND "}) + condition(name) + ")";
      case 6:
        return of(name) + " BETWEEN " + constant() + " AND " + constant();
      default:
        return of(name) + sign() + constant() + collation();
    }
  }

  std::string link(const std::string& left, const std::string& right) {
    const std::string one = of(left) + sign() + of(right) + collation();
    if (rng_.below(4) > 0) return one;
    return one + pick({" AND ", " AND ", " OR ", " AND NOT ", " AND 1 BETWEEN 0 AND "}) +
           of(right) + " = " + of(left);
  }

  std::string query() {
    const auto join = [&] {
      return pick({" JOIN ", " JOIN ", " LEFT JOIN ", " CROSS JOIN ", " FULL JOIN "});
    };
    const auto source = [&] {
      const std::uint64_t form = rng_.below(8);
      if (form > 1) return table();
      return "(SELECT partition, offset, timestamp, " +
             (form == 0 ? "key" : pick({"value ->> 'f'", "offset"}) + " AS key") + ", value FROM " +
             table() + ")";
    };
    const std::uint64_t tables = rng_.below(8);
    std::string sql = tables < 3 ? "SELECT count(*), total(x.offset * 3 + x.partition) FROM "
                                 : "SELECT count(*), total(x.offset), total(y.offset) FROM ";
    sql += source() + " x";
    if (tables >= 3) sql += join() + source() + " y ON " + link("x", "y");
    if (tables == 7) {
      sql += join() + table() + " z ON " + link("z", "y") + " AND " + link("y", "x");
    }
    if (tables < 3 || rng_.below(3) == 0) sql += " WHERE " + condition(tables < 5 ? "x" : "y");
    return sql;
  }

  base::Rng rng_;
  testing::MemorySource source_;
  Database plain_;
};

TEST(VirtualTable, GivesTheRowsOfAPlainTableForGeneratedQueries) {
  // --gtest_repeat with --gtest_shuffle goes on to other seeds.
  const int shuffled =
      GTEST_FLAG_GET(shuffle) ? ::testing::UnitTest::GetInstance()->random_seed() : 0;
  for (std::uint64_t i = 0; i < 10; ++i) {
    const std::uint64_t seed = static_cast<std::uint64_t>(shuffled) * 10 + i;
    SCOPED_TRACE(seed);
    TwoWorlds worlds(seed);
    for (int round = 0; round < 100; ++round) worlds.compare_one();
    EXPECT_GT(worlds.with_rows, 30);
  }
}

TEST(VirtualTable, FindsARowInAListBehindARightJoin) {
  auto source = testing::with_values({"7", "8"});
  EXPECT_EQ(answer(source,
                   "SELECT y.value FROM t x RIGHT JOIN t y ON x.value = y.value || 'x' "
                   "WHERE (y.value, y.partition) IN (SELECT value, partition FROM t)"),
            "7;8");
}

// SQLite's work, in which the Observer is asked every 20,000 instructions.
std::int64_t work_for(testing::MemorySource& source, const std::string& sql, const char* rows) {
  const std::int64_t before = source.checks_left;
  EXPECT_EQ(answer(source, sql), rows) << sql;
  return before - source.checks_left - static_cast<std::int64_t>(source.fetched / 3);
}

TEST(VirtualTable, JoinsOnAFieldWithoutComparingAllPairs) {
  testing::MemorySource source;
  source.add_topic("o", 1);
  source.add_topic("c", 1);
  const auto value = [](int i) { return fmt::format(R"({{"id":{0},"m":"u{0}","all":1}})", i); };
  for (int i = 0; i < 2000; ++i) source.add("o", 0, std::nullopt, value(i));
  for (int i = 0; i < 1000; ++i) source.add("c", 0, fmt::format("{:05}", i), value(i));
  const std::string both =
      "WITH x AS (SELECT value ->> 'm' AS m FROM o), y AS (SELECT value ->> "
      "'m' AS m FROM c) ";
  for (const std::string& sql : std::initializer_list<std::string>{
           "SELECT count(*) FROM o JOIN c ON c.value ->> 'm' = o.value ->> 'm'",
           "SELECT count(*) FROM c, o WHERE lower(json_extract(c.value, '$.m')) == o.value->>'m';",
           "SELECT count(p.key) FROM o LEFT JOIN latest.c p ON (o.value ->> 'id' = p.value ->> "
           "'id')",
           "SELECT count(*) FROM o JOIN c ON c.value ->> 'all' = o.value ->> 'all' AND c.value = "
           "o.value",
           "SELECT count(*) FROM o WHERE EXISTS (SELECT 1 FROM c WHERE value ->> 'm' = o.value ->> "
           "'m')",
           "SELECT count(*) FROM o JOIN c ON c.key = CAST(o.value ->> 'id' AS INTEGER)",
           "SELECT count(*) FROM o a JOIN o b ON a.value ->> 'id' = b.value ->> 'id' + 1000",
           both + "SELECT count(*) FROM x JOIN y USING (m)",
           both + "SELECT count(y.m) FROM o LEFT JOIN y ON y.m = o.value ->> 'm'",
           both + "SELECT count(*) FROM x JOIN c ON x.m = c.value ->> 'm'",
           both + "SELECT sum((SELECT count(*) FROM y WHERE y.m = x.m)) FROM x",
       }) {
    EXPECT_LT(work_for(source, sql, "1000"), 100) << sql;
  }
  source.add("c", 0, "k", "oops");
  const std::string join = "SELECT count(*) FROM o JOIN c ON ";
  const std::string equal = "c.value ->> 'm' = o.value ->> 'm'";
  EXPECT_EQ(answer(source, join + "json_valid(c.value) AND " + equal), "1000");
  EXPECT_SAYS(answer(source, join + equal), "topic c, partition 0, offset 1000 is not JSON");
}

TEST(VirtualTable, KeepsTheIndexOfAFieldUpToDateInAContinuousQuery) {
  testing::MemorySource source;
  source.add_topic("s", 1);
  source.add_topic("t", 1, true);
  const auto query =
      Query::prepare(source, source, "SELECT t.key FROM s JOIN t ON t.value ->> 'm' = s.value",
                     Query::Mode::kContinuous);
  const auto joined = [&](const char* value) {
    const Chunk chunk{.rows = {source.add("s", 0, "k", value)}};
    EXPECT_TRUE((*query)->prepare_for(chunk));
    (*query)->begin(chunk.rows[0]);
    return testing::rows_of(**query);
  };
  source.add("t", 0, "ann", R"({"m":"x"})");
  EXPECT_EQ(joined("x"), "ann");
  source.add("t", 0, "ann", R"({"m":"y"})");
  source.add("t", 0, "bob", R"({"m":"x"})");
  EXPECT_EQ(joined("x"), "bob");
  EXPECT_EQ(joined("y"), "ann");
}

}  // namespace
}  // namespace moldau::sql::internal
