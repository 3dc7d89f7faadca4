// decode() finds the schema of each key and value, wherever the query calls it.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include "sql/testing/memory_source.h"

namespace moldau::sql::internal {
namespace {

using testing::answer;

// The header has a GUID that ends with this byte.
const Row& add_with_guid(testing::MemorySource& source, const std::string& topic,
                         const std::string& payload, char guid) {
  const std::string header = '\1' + std::string(15, '\0') + guid;
  return source.add(topic, 0, "k", payload, 1,
                    {{.key = serde::kValueSchemaHeader, .value = base::as_bytes(header)}});
}

TEST(Decoding, GivesJsonAndPassesOtherBytes) {
  auto source = testing::with_values({"plain", std::nullopt, "\xff"});
  source.add("t", 0, serde::frame(1, "k"), serde::frame(2, "v"));
  EXPECT_EQ(answer(source, "SELECT typeof(decode(value)), decode(value) IS value FROM t"),
            "text|1;null|1;blob|1;text|0");
  EXPECT_EQ(answer(source,
                   "SELECT decode(key) ->> 'text', json_array(decode(value)) FROM t "
                   "WHERE offset = 3"),
            R"(k|[{"schema":"id 2","text":"v"}])");
  EXPECT_EQ(source.notices, std::vector<std::string>());
}

TEST(Decoding, FindsTheHeaderBehindSortsSubqueriesAndJoins) {
  testing::MemorySource source;
  source.add_topic("a", 1);
  source.add_topic("b", 1);
  for (int i = 0; i < 200; ++i) add_with_guid(source, "a", fmt::format("a{}", i), i % 2 ? 1 : 2);
  for (int i = 0; i < 200; ++i) add_with_guid(source, "b", fmt::format("a{}", i + 150), 3);
  for (const char* from : {"a", "a GROUP BY key", "(SELECT * FROM a ORDER BY value LIMIT 999)"}) {
    EXPECT_EQ(answer(source, fmt::format("SELECT sum(decode(value) ->> 'schema' LIKE 'GUID%1') "
                                         "FROM {}",
                                         from)),
              "100")
        << from;
  }
  const std::string join =
      "FROM a JOIN b ON decode(a.value) ->> 'text' = decode(b.value) ->> 'text'";
  EXPECT_EQ(answer(source, "SELECT count(*), sum(decode(b.value) ->> 'schema' LIKE '%3') " + join),
            "50|50");
  EXPECT_SAYS(answer(source, "SELECT max(decode(b.value)) " + join + " GROUP BY a.key"),
              "cannot tell them apart");
}

TEST(Decoding, BlamesTheRecordOnlyIfItDoesNotFit) {
  auto source = testing::with_values({serde::frame(2, "v"), serde::frame(2, "bad")});
  EXPECT_EQ(answer(source, "SELECT count(decode(value) ->> 'text') FROM t GROUP BY key"),
            "error: cannot decode the value at topic t, partition 0, offset 1: it does not fit");
  const auto query = Query::prepare(source, source, "SELECT decode(value) ->> 'text' FROM t",
                                    Query::Mode::kContinuous);
  (*query)->begin(add_with_guid(source, "t", "good", 1));
  EXPECT_EQ(testing::rows_of(**query), "good");
  (*query)->begin(add_with_guid(source, "t", "bad", 1));
  EXPECT_EQ((*query)->step().error().kind, ErrorKind::kRecord);
  source.decode_failure = Error{.kind = ErrorKind::kTransient};
  (*query)->begin(add_with_guid(source, "t", "other", 1));
  EXPECT_EQ((*query)->step().error().kind, ErrorKind::kTransient);
}

TEST(Decoding, IsSuggestedForBytesThatNameASchema) {
  auto source = testing::with_values({serde::frame(7, "\2a")});
  EXPECT_SAYS(answer(source, "SELECT value ->> 'a' FROM t"), "the id 7, and decode(value) gives");
  EXPECT_EQ(answer(source, "SELECT count(*) FROM t WHERE json_valid(value)"), "0");
  ASSERT_EQ(source.notices.size(), 1U);
  EXPECT_SAYS(source.notices[0], "decode(value)");
  source = testing::with_values({});
  add_with_guid(source, "t", "\2a", 1);
  answer(source, "SELECT value FROM t");
  ASSERT_EQ(source.notices.size(), 1U);
  EXPECT_SAYS(source.notices[0], "the schema with the GUID");
}

TEST(Decoding, LatestFailsForKeysOfSeveralSchemas) {
  const auto sum = [](int second_id, const std::string& payload, const char* table) {
    auto source = testing::with_values({});
    source.add("t", 0, serde::frame(1, payload), "100");
    source.add("t", 0, serde::frame(second_id, payload), "30");
    return answer(source, fmt::format("SELECT sum(value) FROM {}", table));
  };
  EXPECT_SAYS(sum(2, "7", "latest.t"), "error: the keys of topic t name the schemas with the id 1");
  EXPECT_SAYS(sum(2, "777", "latest.t"), "may count once for each schema");
  EXPECT_EQ(sum(1, "7", "latest.t"), "30");
  EXPECT_EQ(sum(2, "7", "t"), "130");
  EXPECT_EQ(sum(2, "num", "latest.t"), "130") << "Java longs name no schema";
}

TEST(Decoding, LatestWorksOnceTheKeysOfTheOlderSchemaAreDeleted) {
  auto source = testing::with_values({});
  const std::string query = "SELECT sum(value) FROM latest.t";
  source.add("t", 0, serde::frame(1, "7"), "100");
  source.add("t", 0, serde::frame(2, "7"), std::nullopt);
  EXPECT_SAYS(answer(source, query), "error: ");
  source.add("t", 0, serde::frame(2, "7"), "30");
  source.add("t", 0, serde::frame(1, "7"), std::nullopt);
  EXPECT_EQ(answer(source, query), "30");
}

TEST(Decoding, WarnsOfEightBytesThatMayBeAJavaLong) {
  const auto warnings = [](const std::string& key, const std::string& condition) {
    auto source = testing::with_values({});
    source.add("t", 0, key, "1");
    source.add("t", 0, key, "2");
    EXPECT_EQ(answer(source, "SELECT count(*) FROM t WHERE " + condition), "0");
    EXPECT_LE(source.notices.size(), 1U);
    return source.notices.empty() ? "" : source.notices[0];
  };
  const std::string key = serde::frame(7, "num");
  EXPECT_SAYS(warnings(key, "key LIKE 'num'"), "is a Java long, or names the schema with the id 7");
  EXPECT_SAYS(warnings(key, "decode(key) LIKE 'num'"), "takes x'00000000076e756d' for a Java long");
  // No schema has the id 0.
  EXPECT_EQ(warnings(serde::frame(0, "num"), "key LIKE 'num'"), "");
  EXPECT_EQ(warnings(serde::frame(0, "num"), "decode(key) LIKE 'num'"), "");
}

}  // namespace
}  // namespace moldau::sql::internal
