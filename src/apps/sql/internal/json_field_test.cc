// The functions that read JSON: as SQLite's for plain documents, and by meaning for all others.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include "base/rng.h"
#include "sql/testing/json_operator.h"
#include "sql/testing/memory_source.h"

namespace moldau::sql::internal {
namespace {

using testing::answer;
using testing::with_values;

TEST(JsonField, AgreesWithSqlite) {
  const std::vector<std::string> documents{
      R"({"a":-12,"b":{"a":"x","c_1":[1,{"a":2}]},"a":3})",
      R"( { "b" : { } , "c" : null , "a" : 1.50e+2 } )",
      R"({"a":"q é","b":{"a":true,"c_1":false},"":[0.1,[]]})",
      R"({"a":9223372036854775808,"b":{"a":-0,"c_1":-9223372036854775808}})",
      R"([{"a":1},"x",19.99])",
      R"({"b":)" + std::string(20, '[') + std::string(20, ']') + R"(,"a":""})"};
  const std::vector<std::string> paths{"$.a",  "$.b",    "$.b.a",   "$.b.c_1",     "$.a.b",
                                       "$.c",  "$",      "$[0]",    "$[#-1]",      "$[#]",
                                       "$[9]", "$[#-9]", "$.\"a\"", "$.b.c_1[1].a"};
  constexpr std::string_view kDamage("{}[]\",: \n0-.eEutn\x01");
  testing::JsonOperator ours(true);
  testing::JsonOperator sqlites(false);
  EXPECT_SAYS(ours(documents[0], "$.b.a").value_or(""), R"(["x","x","x",["x",{"a")");
  base::Rng rng(1);
  for (std::size_t round = 0; round < 1500; ++round) {
    std::string document = documents[round % documents.size()];
    if (round >= documents.size()) {
      document.replace(rng.below(document.size()), rng.below(3), rng.below(2),
                       kDamage[rng.below(kDamage.size())]);
    }
    for (const std::string& path : paths) {
      if (!is_text(base::as_bytes(document))) continue;
      ASSERT_TRUE(testing::JsonOperator::comparable(document, path));
      const auto expected = sqlites(document, path);
      const auto found = ours(document, path);
      // Newer versions read JSON5, which we see only after they have made JSON of it.
      if (expected && !walk_json(json_text_in(document))) continue;
      ASSERT_EQ(found, expected) << document << " " << path;
    }
  }
}

TEST(JsonField, IsTheSameHoweverTheWriterEscapedIt) {
  for (
      const char* document : {
          R"({"größe":{"a/b":["😀","q\"\n"]},"n":1})",
          R"( {"gr\u00f6\u00DFe" : {"\u0061\/b": ["\ud83d\ude00", "q\u0022\u000a"]}, "\u006e": 1})",
      }) {
    auto source = with_values({document});
    const std::initializer_list<std::pair<std::string, const char*>> cases{
        {"value -> 'größe' -> 'a/b' ->> 0", "😀"},
        {"value -> 'größe'", R"({"a/b":["😀","q\"\n"]})"},
        {"json_extract(value, '$.größe.a/b[1]')", "q\"\n"},
        {R"(value ->> '$."gr\u00f6\u00dfe".a/b[#-2]')", "😀"},
        {"json_type(value, '$.größe'), json_array_length(value, '$.größe.a/b')", "object|2"},
        {"(SELECT group_concat(key) FROM json_each(t.value))", "größe,n"},
        {"(SELECT max(value) FROM json_each(t.value, '$.größe.a/b'))", "😀"},
        {"(SELECT fullkey FROM json_tree(t.value) WHERE atom = '😀')", R"($."größe"."a/b"[0])"},
        {"json_remove(value, '$.größe')", R"({"n":1})"},
        {R"(json_set(value, '$."gr\u00f6\u00dfe"', json('[ ]'), '$.n', '[]'))",
         R"({"größe":[],"n":"[]"})"},
        {R"(json_patch(value, '{"gr\u00F6ße":null}'))", R"({"n":1})"},
        {"value LIKE '%größe%', value GLOB '*a/b*', value REGEXP '😀', value LIKE '%grosse%'",
         "1|1|1|0"},
        {"regexp_extract(value, 'grö.e')", "größe"},
    };
    for (const auto& [columns, expected] : cases) {
      EXPECT_EQ(answer(source, "SELECT " + columns + " FROM t"), expected) << columns << document;
      EXPECT_EQ(source.notices, std::vector<std::string>()) << columns;
    }
  }
}

TEST(JsonField, SetsMembersAsSqliteDoes) {
  auto source = with_values({});
  const Database plain = *open_database();
  for (const char* document :
       {"{}", R"({"a":1,"a":2})", R"({ "a" : { "b" : "x\n y" } , "é" : [ 1 ] })", R"({"a":{}})",
        "[1]"}) {
    for (const char* path : {"'$.a'", "'$.a.b'", "'$.a.c.d'", "'$.é'", "'$.x y'", "'$.é[0]'", "'$'",
                             "'$.a', 1, '$.a'", "'$.n', json('{}'), '$.n.m'", "'$.n', 1, '$.m'"}) {
      for (const char* value : {"-7", "0.1", "3.0", "1e300", "1e999", "NULL", "''", R"('"\é')",
                                "char(8, 10)", "'[1]'", "json_array(1, 'a b')", "'5' -> '$'"}) {
        const std::string query =
            fmt::format("SELECT json_array(json_set('{}', {}, {}))", document, path, value);
        const Statement own = *prepare(plain.get(), query);
        ASSERT_EQ(sqlite3_step(own.get()), SQLITE_ROW) << query;
        ASSERT_EQ(answer(source, query), column_text(own.get(), 0)) << query;
      }
    }
  }
}

// As in SQLite 3.40, but for its wrong index in the path of an element.
TEST(JsonField, NumbersNodesAndPlacesTheRootOfATree) {
  auto source = with_values({R"( {"x":"[", "a":[1,{"b":2}], "c":true})"});
  const auto rows = [&](const std::string& table) {
    return answer(source,
                  "SELECT ifnull(j.key, '-'), id, ifnull(parent, '-'), fullkey, path "
                  "FROM t, " +
                      table + " j");
  };
  EXPECT_EQ(rows("json_each(t.value)"), "x|2|-|$.x|$;a|4|-|$.a|$;c|10|-|$.c|$");
  EXPECT_EQ(rows("json_each(t.value, '$.a')"), "0|5|-|$.a[0]|$.a;1|6|-|$.a[1]|$.a");
  EXPECT_EQ(rows("json_each(t.value, '$.c')"), "-|10|-|$.c|$.c");
  EXPECT_EQ(rows("json_tree(t.value, '$.a')"),
            "a|4|-|$.a|$;0|5|4|$.a[0]|$.a;1|6|4|$.a[1]|$.a;b|8|6|$.a[1].b|$.a[1]");
  EXPECT_EQ(rows("json_tree(t.value, '$.\"a\"[#-1]')"), "-|6|-|$.a[1]|$.a;b|8|6|$.a[1].b|$.a[1]");
  EXPECT_EQ(rows("json_tree(t.value, '$.c')"), "-|10|-|$.c|$");
}

TEST(JsonField, KeepsWhatIsNoCharacter) {
  auto source = with_values({R"({"a":"x\ud83d\u0041","z":"a\u0000b"})"});
  EXPECT_EQ(answer(source, "SELECT value ->> 'a', value -> 'a' FROM t"), "x\uFFFDA|\"x\\ud83dA\"");
  EXPECT_EQ(answer(source, "SELECT hex(value ->> 'z'), value ->> 'z' LIKE '%b' FROM t"),
            "610062|1");
  EXPECT_EQ(answer(source, "SELECT json_remove(value, '$.z') FROM t"), R"({"a":"x\ud83d\u0041"})");
}

TEST(JsonField, TakesAnyNameAndThenAPath) {
  auto source =
      with_values({R"({"a.b":1,"404":2,"$ref":3,"":4,"c":{"d":[5,6]},"x y":7})", "[8,9]"});
  EXPECT_EQ(answer(source,
                   "SELECT value ->> 'a.b', value ->> '404', value ->> 404, value ->> '$ref', "
                   "value ->> '', value ->> 'c.d[1]', value ->> 'x y' FROM t LIMIT 1"),
            "1|2|2|3|4|6|7");
  EXPECT_EQ(answer(source,
                   "SELECT value ->> 0, value ->> '1', value ->> -1, value ->> '[0]' "
                   "FROM t WHERE offset = 1"),
            "8|9|9|8");
  EXPECT_SAYS(answer(source, "SELECT value ->> '$.c.d[*]' FROM t"), "is no path into JSON");
}

TEST(JsonField, ReadsWhatStandsInAFrameOrIsEmpty) {
  auto source = with_values({serde::frame(9, R"({"n":1})"), "\xEF\xBB\xBF{\"n\":2}\r\n", "", "\r",
                             std::string("{\"n\":4}\0", 8), "{\"n\":8,\"s\":\"caf\xe9\"}"});
  EXPECT_EQ(answer(source,
                   "SELECT sum(value ->> 'n'), sum(json_extract(value, '$.n')), "
                   "count(json_type(value)), sum(json_valid(value)) FROM t"),
            "15|15|4|4");
  EXPECT_EQ(source.notices, std::vector<std::string>());
  EXPECT_EQ(answer(source, "SELECT count(*) FROM t, json_each(t.value)"), "5");
  EXPECT_EQ(answer(source, "SELECT json_set(value, '$.m', 2) FROM t"),
            R"({"n":1,"m":2};{"n":2,"m":2};error: the value at topic t, partition 0, offset 2 is )"
            "not JSON; WHERE json_valid(value) leaves such records out");
}

TEST(JsonField, NestsToItsLimit) {
  for (const std::size_t depth : {std::size_t{kJsonDepthMax}, std::size_t{100'000}}) {
    auto source = with_values({std::string(depth, '[') + std::string(depth, ']')});
    EXPECT_SAYS(answer(source, "SELECT count(*) FROM t, json_tree(t.value)"),
                depth == kJsonDepthMax ? "2000" : "is not JSON");
  }
}

TEST(JsonField, RefusesAJsonEachThatReadsItself) {
  auto source = with_values({R"({"a":[1,2]})"});
  for (const std::string table : {"json_each(value)", "json_tree(value -> 'a')",
                                  "json_each(value, '$.a')", "json_each(key) j"}) {
    EXPECT_SAYS(answer(source, "SELECT (SELECT count(*) FROM " + table + ") FROM t"),
                "refused: json_each or json_tree has no document");
  }
  EXPECT_EQ(answer(source,
                   "SELECT (SELECT sum(value) FROM json_each(t.value, '$.a') "
                   "WHERE key = 0 OR value = 2) FROM t"),
            "3");
}

}  // namespace
}  // namespace moldau::sql::internal
