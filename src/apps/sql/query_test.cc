// Queries over topics in memory: their rows, what they fetch, and what they say when they fail.
#include "sql/query.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/rng.h"
#include "sql/testing/memory_source.h"

namespace moldau::sql {
namespace {

using testing::answer;
using testing::MemorySource;
using testing::rows_of;

// Ten records in each of two partitions, a second apart.
void add_bets(MemorySource& source) {
  source.add_topic("bets", 2);
  for (int i = 0; i < 20; ++i) {
    source.add("bets", i % 2, fmt::format("p{}", i % 4), fmt::format(R"({{"stake":{}}})", i),
               1000 * i);
  }
}

TEST(Query, ShowsEachPartOfARecord) {
  MemorySource source;
  source.add_topic("t", 2);
  const std::string binary("\xff\0", 2);
  source.add("t", 1, "k", "žluť", 77,
             {{.key = "a\"", .value = base::as_bytes("x\ny")},
              {.key = "b", .value = base::as_bytes(binary)},
              {.key = "c"}});
  source.add("t", 1, std::nullopt, "");
  source.add("t", 1, std::string("a long key with a \0 in it", 25), "\xc3");
  EXPECT_EQ(answer(source, "SELECT * FROM t LIMIT 1"),
            R"(1|0|77|k|žluť|{"a\"":"x\u000ay","b":{"hex":"ff00"},"c":null})");
  EXPECT_EQ(answer(source, "SELECT typeof(key), typeof(value), length(key) FROM t"),
            "text|text|1;null|text|NULL;blob|blob|25");
  EXPECT_EQ(answer(source, "SELECT headers ->> '$.b.hex' FROM t"), "ff00;NULL;NULL");
}

TEST(Query, AggregatesFieldsOfJson) {
  MemorySource source;
  add_bets(source);
  EXPECT_EQ(answer(source, "SELECT key, sum(value ->> '$.stake') FROM bets GROUP BY 1"),
            "p0|40;p1|45;p2|50;p3|55");
  EXPECT_EQ(answer(source, "SELECT min(value), max(key) FROM BETS"), R"({"stake":0}|p3)");
}

TEST(Query, FetchesOnlyWhatItsConditionsAllow) {
  MemorySource source;
  add_bets(source);
  source.tolerant = true;
  const std::initializer_list<std::tuple<const char*, const char*, std::size_t>> cases{
      {"partition = 1", "10", 10},
      {"partition = 2", "0", 0},
      {"offset >= 8", "4", 4},
      {"offset > 7.5 AND partition < 1", "2", 2},
      {"offset < 2", "4", 4},
      {"offset BETWEEN 3 AND '4'", "4", 4},
      {"offset IN (1, 9) AND partition = 0", "2", 2},
      {"offset = 1.5", "0", 0},
      {"offset = NULL", "0", 0},
      {"offset < 9223372036854775807 AND offset > -1e30", "20", 20},
      {"offset < 'a'", "20", 20},
      {"timestamp >= 15000", "5", 5},
      {"timestamp > 19000", "0", 0},
      {"(partition = 0 AND offset < 3) OR (partition = 0 AND offset = 1) OR offset = 9", "5", 20},
  };
  for (const auto& [condition, count, fetched] : cases) {
    EXPECT_EQ(answer(source, fmt::format("SELECT count(*) FROM bets WHERE {}", condition)), count)
        << condition;
    EXPECT_LE(source.fetched, fetched) << condition;
  }
  EXPECT_EQ(answer(source, "SELECT offset FROM bets LIMIT 2"), "0;1");
  EXPECT_EQ(source.fetched, 3U);
}

TEST(Query, FindsRecordsWhoseTimesAreOutOfOrder) {
  MemorySource source;
  source.add_topic("t", 1);
  for (const int time : {10, 90, 20, 50, 30}) source.add("t", 0, "k", "v", time);
  EXPECT_EQ(answer(source, "SELECT timestamp FROM t WHERE timestamp BETWEEN 20 AND 30"), "20;30");
  EXPECT_SAYS(answer(source, "SELECT 1 FROM t WHERE timestamp > '2026-01-31'"), "unixepoch(");
}

TEST(Query, EndsWhereTheTopicsEndedAtItsStart) {
  for (const bool indexed : {false, true}) {
    MemorySource source;
    source.add_topic("t", 1, indexed);
    source.add("t", 0, "k", "old");
    const auto query =
        Query::prepare(source, source,
                       "SELECT value FROM t UNION ALL SELECT value FROM t WHERE key = "
                       "'k' UNION ALL SELECT value FROM latest.t WHERE key = 'k'",
                       Query::Mode::kOnce);
    ASSERT_TRUE(query);
    source.add("t", 0, "k", "new");
    EXPECT_EQ(rows_of(**query), "old;old;old");
  }
}

TEST(Query, TakesAKeyFromTheIndexWithoutAScan) {
  MemorySource source;
  source.add_topic("t", 2, true);
  for (int i = 0; i < 50; ++i) source.add("t", 0, std::to_string(i % 25), std::to_string(i));
  EXPECT_EQ(answer(source, "SELECT value FROM t WHERE key = 7"), "7;32");
  EXPECT_EQ(source.fetched, 0U);
  EXPECT_EQ(answer(source, "SELECT value FROM latest.t WHERE key IN ('7', '8', 'x')"), "32;33");
  EXPECT_EQ(source.fetched, 0U);
}

// SQLite's own tables are the reference for scans, lookups and copies alike.
TEST(Query, GivesTheSameRowsWhicheverWayItReads) {
  for (std::uint64_t seed = 0; seed < 6; ++seed) {
    base::Rng rng(seed);
    MemorySource source;
    source.add_topic("t", 3, seed % 2 == 0);
    std::string rows;
    for (int i = 0; i < 120; ++i) {
      const std::string key = fmt::format("k{}", rng.below(seed < 2 ? 3 : 30));
      const bool deleted = rng.below(5) == 0;
      const Row& row =
          source.add("t", static_cast<int>(rng.below(3)), key,
                     deleted ? std::nullopt : std::optional(std::to_string(i)), rng.between(1, 20));
      rows += fmt::format("{}({},{},{},'{}',{})", i == 0 ? "" : ",", row.partition.value(),
                          row.record.offset.value(), row.record.timestamp.value(), key,
                          deleted ? "NULL" : fmt::format("'{}'", i));
    }
    const std::string model =
        "WITH m(partition, offset, timestamp, key, value) AS (VALUES " + rows +
        "), tops AS (SELECT partition, max(offset) AS offset, timestamp, key, value FROM m GROUP "
        "BY "
        "key, partition), ranked AS (SELECT *, row_number() OVER (PARTITION BY key ORDER BY "
        "timestamp DESC, partition DESC) AS n FROM tops), l AS (SELECT * FROM ranked WHERE n = 1 "
        "AND value NOTNULL) ";
    for (const char* form : {
             "SELECT value FROM {1} ORDER BY 1",
             "SELECT value FROM {1} WHERE offset < 30 AND partition = 1 ORDER BY 1",
             "SELECT value FROM {1} WHERE key = 'k1'",
             "SELECT value FROM {0} WHERE key IN ('k1', 'k2') ORDER BY 1",
             "SELECT value FROM {0} WHERE key = 'K1' COLLATE NOCASE ORDER BY 1",
             "SELECT value FROM {0} WHERE key = 'k0' OR offset = 4 OR timestamp > 18 ORDER BY 1",
             "SELECT a.value, b.value FROM {0} a LEFT JOIN {1} b ON b.key = a.key ORDER BY 1, 2",
             "SELECT a.value, b.value FROM {1} a FULL JOIN {0} b ON b.offset = a.offset ORDER BY "
             "1, 2",
             "SELECT count(*), sum(a.value * b.value) FROM {0} a JOIN {0} b USING (key)",
             "SELECT sum(a.value * b.value) FROM {0} a JOIN {0} b ON b.partition = a.partition AND "
             "b.offset = a.offset + 1",
             "SELECT count(*) FROM {0} a, {1} b WHERE a.value + 1 = b.value + 0",
         }) {
      const std::string expected =
          answer(source, model + fmt::format(fmt::runtime(form), "m", "l"));
      ASSERT_FALSE(expected.starts_with("refused")) << expected;
      EXPECT_EQ(answer(source, fmt::format(fmt::runtime(form), "t", "latest.t")), expected)
          << form << ", seed " << seed;
    }
  }
}

TEST(Query, DoesNotFetchATableOnceForEachRowOfAJoin) {
  MemorySource source;
  source.add_topic("big", 1);
  source.add_topic("small", 1);
  for (int i = 0; i < 3000; ++i) source.add("big", 0, std::nullopt, std::to_string(i % 100));
  for (int i = 0; i < 100; ++i) source.add("small", 0, std::to_string(i), "1");
  EXPECT_EQ(answer(source, "SELECT sum(s.value) FROM big b JOIN small s ON s.key = b.value + 0"),
            "3000");
  EXPECT_LT(source.fetched, 5000U);
  EXPECT_TRUE(source.notices.empty());
}

TEST(Query, NamesTheRecordThatIsNotJson) {
  MemorySource source;
  add_bets(source);
  source.add("bets", 1, "p1", "oops");
  source.add("bets", 1, "p1", "{}");
  for (const char* sql : {
           "SELECT sum(value ->> 'stake') FROM bets",
           "SELECT key, sum(value ->> 'stake') FROM bets GROUP BY key",
           "SELECT value ->> 'stake' FROM (SELECT value FROM bets ORDER BY key LIMIT 99)",
           "SELECT count(*) FROM bets b, json_each(b.value)",
           "SELECT count(b.value ->> 'stake') FROM bets a JOIN bets b ON a.key = b.key",
       }) {
    EXPECT_SAYS(answer(source, sql), "the value at topic bets, partition 1, offset 10 is not JSON");
  }
  EXPECT_EQ(answer(source, "SELECT sum(value ->> 'stake') FROM bets WHERE json_valid(value)"),
            "190");
  EXPECT_SAYS(answer(source, "SELECT zeroblob(offset << 40) FROM bets"),
              "string or blob too big, at topic bets, partition 0, offset 1");
}

TEST(Query, SaysWhatIsWrongWithItsText) {
  MemorySource source;
  add_bets(source);
  for (const char* name : {"my-topic", "eu.orders", "Twin", "twin", "order"})
    source.add_topic(name, 1);
  source.add("Twin", 0, "k", "upper");
  EXPECT_SAYS(answer(source, "SELECT * FROM bet"), "did you mean bets?");
  EXPECT_SAYS(answer(source, "SELECT * FROM latest.bet"), "there is no topic bet,");
  EXPECT_SAYS(answer(source, "SELECT * FROM my-topic"), R"(in quotes: "my-topic")");
  EXPECT_SAYS(answer(source, "SELECT * FROM eu.orders"), R"(in quotes: "eu.orders")");
  EXPECT_SAYS(answer(source, "SELECT * FROM order"), R"(in quotes: "order")");
  EXPECT_EQ(answer(source, R"(SELECT count(*) FROM "my-topic", latest."eu.orders")"), "0");
  EXPECT_SAYS(answer(source, "SELECT stake FROM bets"), "value ->> '$.name'");
  EXPECT_EQ(answer(source, "SELECT value FROM Twin"), "upper");
  EXPECT_SAYS(answer(source, "SELECT * FROM Twin, twin"), "ignores case");
  EXPECT_SAYS(answer(source, "DELETE FROM bets"), "--into writes");
  for (const char* sql : {"DROP TABLE bets", "CREATE TABLE x(a)", "ATTACH ':memory:' AS x"}) {
    EXPECT_SAYS(answer(source, sql), "only queries");
  }
  EXPECT_SAYS(answer(source, "SELECT 1; SELECT 2"), "one query");
  EXPECT_EQ(answer(source, "SELECT 1; -- the end"), "1");
}

TEST(Query, RefusesOtherDialectsWithAHint) {
  MemorySource source;
  add_bets(source);
  const std::initializer_list<std::pair<const char*, const char*>> cases{
      {"DATE '2026-03-31'", "without its type"},
      {"key >= DATE '2026-03-31' - INTERVAL '7 days'", "without its type"},
      {"date(key) + INTERVAL 1 DAY", "datetime(x, '-7 days')"},
      {"extract(hour FROM timestamp)", "strftime('%H', x)"},
      {"date_part('hour', timestamp)", "strftime('%H', x)"},
      {"key::int", "CAST(x AS"},
      {"key ILIKE 'a'", "write LIKE"},
      {"greatest(1, 2)", "max(a, b)"},
      {"timestamp 'at', stake", "a topic has the columns"},
      {"TOP 5 key", "the dialect is SQLite's"},
  };
  for (const auto& [columns, hint] : cases) {
    const std::string text = answer(source, fmt::format("SELECT {} FROM bets", columns));
    EXPECT_TRUE(text.starts_with("refused") && text.contains(hint)) << columns << ": " << text;
  }
}

TEST(Query, EndsWhenCancelledOrWhenTheClusterFails) {
  MemorySource source;
  add_bets(source);
  source.checks_left = 5;
  EXPECT_SAYS(answer(source,
                     "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "
                     "SELECT count(*) FROM n"),
              "cancelled");
  source.checks_left = 2;
  EXPECT_SAYS(answer(source, "SELECT count(*) FROM bets"), "cancelled");
  source.checks_left = 100;
  source.read_failure = Error{.kind = ErrorKind::kTransient, .message = "no leader"};
  EXPECT_EQ(answer(source, "SELECT count(*) FROM bets"), "error: no leader");
}

TEST(TakeStatement, PassesOverSemicolonsInTextAndComments) {
  std::string text = "SELECT ';' /* ; */ -- ;\n; SELECT ';";
  EXPECT_EQ(take_statement(text), "SELECT ';' /* ; */ -- ;\n;");
  EXPECT_EQ(take_statement(text), std::nullopt);
  EXPECT_EQ(text, " SELECT ';");
}

// --- Continuous queries -------------------------------------------------------------------------

std::string refusal_of(const std::string& sql) {
  MemorySource source;
  source.add_topic("s", 1);
  source.add_topic("t", 1);
  const auto query = Query::prepare(source, source, sql, Query::Mode::kContinuous);
  if (!query) return query.error().message;
  return (*query)->stream().value() == "s" ? "" : "another stream";
}

TEST(ContinuousQuery, IsRefusedWhenItNeedsStateAcrossRecords) {
  for (const char* sql : {
           "SELECT count(*) FROM s",
           "SELECT count(*) FROM s HAVING count(*) > 5",
           "SELECT key, max(value) FROM s GROUP BY key",
           "SELECT value FROM s ORDER BY timestamp",
           "SELECT DISTINCT value FROM s",
           "SELECT value FROM s LIMIT 5",
           "SELECT value FROM s LIMIT -1 OFFSET 5",
           "SELECT * FROM (SELECT value FROM s LIMIT 5)",
           "SELECT * FROM (SELECT DISTINCT value FROM s)",
           "SELECT s.value FROM s JOIN t ON t.key = s.key LIMIT 1",
           "SELECT lag(value) OVER () FROM s",
           "SELECT row_number() OVER () FROM s",
           "SELECT a.value FROM s a JOIN s b ON a.key = b.key",
           "SELECT value FROM s WHERE offset = (SELECT max(offset) FROM s)",
           "WITH c AS (SELECT * FROM s) SELECT (SELECT count(*) FROM c) FROM c",
           "SELECT (SELECT count(*) FROM s)",
           "SELECT value FROM s UNION SELECT value FROM t",
           "SELECT value FROM s UNION ALL SELECT value FROM t",
           "SELECT s.value FROM s RIGHT JOIN t ON t.key = s.key",
           "SELECT s.value FROM s FULL JOIN t ON t.key = s.key",
       }) {
    EXPECT_TRUE(refusal_of(sql).contains("state across records")) << sql << ": " << refusal_of(sql);
  }
  EXPECT_SAYS(refusal_of("SELECT 1"), "from a topic");
  EXPECT_SAYS(refusal_of("SELECT value FROM latest.s"), "without latest");
}

TEST(ContinuousQuery, MayDoAnythingWithinOneRecord) {
  for (const char* sql : {
           "SELECT max(offset, 1), 'group by' FROM s WHERE key IN ('a', 'b', 'c');",
           "SELECT s.value FROM s LEFT JOIN t ON t.key = s.key JOIN t u ON u.key = t.value",
           "SELECT s.value FROM s JOIN latest.s l ON l.key = s.value",
           "SELECT value FROM s WHERE timestamp < 5 OR timestamp > 9 OR timestamp IN (6, 7)",
           "SELECT j.value FROM s, json_each(s.value) j",
           "SELECT (SELECT sum(DISTINCT value) FROM json_each(s.value)) FROM s",
           "SELECT (SELECT value FROM t ORDER BY key LIMIT 1) FROM s",
           "SELECT value FROM s WHERE NOT EXISTS (SELECT 1 FROM t WHERE t.key = s.key)",
           "SELECT value FROM s WHERE key NOT IN (SELECT key FROM t)",
           "SELECT s.value FROM s JOIN t ON t.key = s.key OR t.key = s.value",
           "WITH c AS (SELECT key, value ->> 'a' AS a FROM s) SELECT a FROM c JOIN t USING (key)",
       }) {
    EXPECT_EQ(refusal_of(sql), "") << sql;
  }
}

TEST(ContinuousQuery, JoinsEachRecordWithTheTableAsItIsThen) {
  for (const bool indexed : {false, true}) {
    MemorySource source;
    source.add_topic("s", 1);
    source.add_topic("t", 1, indexed);
    source.add("t", 0, "k", "first");
    source.add("t", 0, "k", "second");
    const auto query = Query::prepare(source, source,
                                      "SELECT s.value, t.value FROM s LEFT JOIN t ON t.key = s.key",
                                      Query::Mode::kContinuous);
    ASSERT_TRUE(query);
    const auto joined = [&](const char* value) {
      const Chunk chunk{.rows = {source.add("s", 0, "k", value)}};
      EXPECT_TRUE((*query)->prepare_for(chunk));
      (*query)->begin(chunk.rows[0]);
      return rows_of(**query);
    };
    EXPECT_EQ(joined("a"), "a|second");
    source.add("t", 0, "k", "third");
    EXPECT_EQ(joined("b"), "b|third");
    source.add("t", 0, "k", std::nullopt);
    EXPECT_EQ(joined("c"), "c|NULL");
    EXPECT_EQ(source.fetched, indexed ? 0U : 4U);
  }
}

// The stream "s" joined with the table "t", which has the keys a to f with the value "old".
class TableThatLoses : public ::testing::TestWithParam<bool> {
 protected:
  TableThatLoses() : table_(&source_.add_topic("t", 1, GetParam())) {
    source_.add_topic("s", 1);
    fill("old");
    query_ = *Query::prepare(source_, source_, "SELECT t.value FROM s LEFT JOIN t ON t.key = s.key",
                             Query::Mode::kContinuous);
  }

  void fill(const char* value) {
    for (const char* key : {"a", "b", "c", "d", "e", "f"}) source_.add("t", 0, key, value);
  }
  // It ends where it did.
  void replace_all() {
    table_->partitions[0].clear();
    ++table_->truncations;
    fill("new");
  }
  std::string joined(const char* key) {
    const Chunk chunk{.rows = {source_.add("s", 0, key, "v")}};
    if (const auto prepared = query_->prepare_for(chunk); !prepared)
      return prepared.error().message;
    query_->begin(chunk.rows[0]);
    return rows_of(*query_);
  }

  MemorySource source_;
  MemorySource::Topic* table_;
  std::unique_ptr<Query> query_;
};

TEST_P(TableThatLoses, ItsTailIsReadAfresh) {
  EXPECT_EQ(joined("a"), "old");
  EXPECT_EQ(joined("a"), "old");
  replace_all();
  EXPECT_EQ(joined("a"), "new");
}

TEST_P(TableThatLoses, ItsTailWhileItIsCopiedMixesNoHistories) {
  source_.after_chunk = [this] { replace_all(); };
  EXPECT_EQ(joined("a"), GetParam() ? "old" : "new") << "the index needs no copy";
}

TEST_P(TableThatLoses, ItsStartForgetsThoseKeys) {
  EXPECT_EQ(joined("b"), "old");
  EXPECT_EQ(joined("b"), "old");
  const std::size_t fetched = source_.fetched;
  table_->starts = {base::Offset(2)};
  EXPECT_EQ(joined("b"), "NULL");
  EXPECT_EQ(joined("c"), "old");
  EXPECT_EQ(source_.fetched, fetched);
}

TEST_P(TableThatLoses, RecordsIsNotJoinedUntilItIsWhole) {
  EXPECT_EQ(joined("a"), "old");
  table_->whole = false;
  EXPECT_EQ(joined("a"), "it is not whole");
  EXPECT_FALSE(Query::prepare(source_, source_, "SELECT * FROM latest.t", Query::Mode::kOnce));
}

TEST_P(TableThatLoses, ItsTailFailsAQueryThatRunsOnce) {
  const auto once = Query::prepare(source_, source_, "SELECT value FROM t", Query::Mode::kOnce);
  ASSERT_TRUE(once);
  source_.after_chunk = [this] { replace_all(); };
  EXPECT_SAYS(rows_of(**once), "error: topic t was truncated while it was read");
}

INSTANTIATE_TEST_SUITE_P(Indexed, TableThatLoses, ::testing::Bool());

TEST(ContinuousQuery, SeesALookupTableChangeBehindAnOpenTransaction) {
  MemorySource source;
  source.add_topic("s", 1);
  source.add_topic("t", 1, true);
  source.held_ends = Offsets(1);
  const auto query = Query::prepare(source, source, "SELECT t.value FROM s JOIN t ON t.key = s.key",
                                    Query::Mode::kContinuous);
  ASSERT_TRUE(query);
  for (const char* value : {"first", "second", "third"}) {
    source.add("t", 0, "k", value);
    const Chunk chunk{.rows = {source.add("s", 0, "k", "v")}};
    ASSERT_TRUE((*query)->prepare_for(chunk));
    (*query)->begin(chunk.rows[0]);
    EXPECT_EQ(rows_of(**query), value);
  }
}

TEST(ContinuousQuery, DoesNotDropEachRecordForATimeWrittenAsText) {
  MemorySource source;
  source.add_topic("s", 1);
  const Row row = source.add("s", 0, "k", "v");
  for (const auto& [time, told] : {std::pair("date('now')", "unixepoch("), std::pair("5", "v")}) {
    const auto query = Query::prepare(source, source,
                                      fmt::format("SELECT value FROM s WHERE timestamp > {}", time),
                                      Query::Mode::kContinuous);
    ASSERT_TRUE(query);
    (*query)->begin(row);
    EXPECT_SAYS(rows_of(**query), told);
  }
}

TEST(ContinuousQuery, AsksTheIndexForTheKeysOfAChunkTogether) {
  MemorySource source;
  source.add_topic("s", 1);
  source.add_topic("t", 1, true);
  for (int i = 0; i < 200; ++i) source.add("t", 0, std::to_string(i), std::to_string(-i));
  const auto query = Query::prepare(
      source, source, "SELECT t.value FROM s JOIN t ON t.key = s.value", Query::Mode::kContinuous);
  ASSERT_TRUE(query);
  for (const int first : {0, 100}) {
    Chunk chunk;
    for (int i = first; i < first + 100; ++i) {
      chunk.rows.push_back(source.add("s", 0, "k", std::to_string(i)));
    }
    source.lookups = 0;
    ASSERT_TRUE((*query)->prepare_for(chunk));
    for (const Row& row : chunk.rows) {
      (*query)->begin(row);
      EXPECT_EQ(rows_of(**query), std::to_string(-row.record.offset.value()));
    }
  }
  EXPECT_EQ(source.lookups, 1U);
}

}  // namespace
}  // namespace moldau::sql
