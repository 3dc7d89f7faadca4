// The short cut of ->> gives what SQLite's own operator gives, for good and for damaged documents.
#include <gtest/gtest.h>

#include "base/rng.h"
#include "sql/testing/json_operator.h"

namespace moldau::sql::internal {
namespace {

TEST(JsonField, AgreesWithSqlite) {
  const std::vector<std::string> documents{
      R"({"a":-12,"b":{"a":"x","c_1":[1,{"a":2}]},"a":3})",
      R"( { "b" : { } , "c" : null , "a" : 1.50e+2 } )",
      R"({"a":"q\"\u00e9\n","b":{"a":true,"c_1":false}})",
      R"({"\u0061":1,"a":9223372036854775808,"b":{"a":-0,"c_1":"é"}})",
      R"([{"a":1}])",
      R"({"b":)" + std::string(70, '[') + std::string(70, ']') + R"(,"a":""})"};
  const std::vector<std::string> paths{"a",     "$.a", "b",      "$.b.a",       "$.b.c_1",
                                       "$.a.b", "b.a", "$.c",    "$",           "$.",
                                       "",      "0",   "$.b..a", "$.b.c_1[1].a"};
  constexpr std::string_view kDamage("{}[]\",:\\ \n0-.eEutn\x01\0", 20);
  testing::JsonOperator ours(true);
  testing::JsonOperator sqlites(false);
  EXPECT_EQ(ours(documents[0], "$.b.a"), R"('x' ["x"])");
  EXPECT_EQ(ours("{", "a"), "malformed JSON");
  base::Rng rng(1);
  for (std::size_t round = 0; round < 3000; ++round) {
    std::string document = documents[round % documents.size()];
    if (round >= documents.size()) {
      document.replace(rng.below(document.size()), rng.below(3), rng.below(2),
                       kDamage[rng.below(kDamage.size())]);
    }
    for (const std::string& path : paths) {
      ASSERT_EQ(ours(document, path), sqlites(document, path)) << document << " ->> " << path;
    }
  }
}

}  // namespace
}  // namespace moldau::sql::internal
