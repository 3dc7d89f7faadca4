// Searches, on the spellings that writers of JSON choose.
#include "logformat/search.h"

#include <gtest/gtest.h>

namespace moldau::logformat {
namespace {

using namespace std::string_literals;

TEST(TextSearchTest, FindsJsonByItsMeaning) {
  const std::vector<std::string> spellings{
      R"({"name":"Müller <a/b> 😀","say":"\"hi\"","n":[1,2]})",
      R"({"n\u0061me": "M\u00fcller \u003ca\/b\u003E \ud83d\ude00",
          "say": "\"hi\"", "n": [1, 2]})",
      "{\n  \"name\" : \"Müller <a/b> 😀\",\n  \"say\" : \"\\u0022hi\\\"\",\n  \"n\" : [ 1, 2 ]\n}",
      R"({"message":"{\"name\": \"M\\u00fcller <a\\/b> 😀\",)"
      R"(\"say\":\"\\\"hi\\\"\",\"n\": [1, 2]}"})",
      "\0\0\0\0\""s + R"({"name": "M\u00fcller <a\/b> 😀","say":"\"hi\"","n":[1, 2]})"};
  for (const std::string& json : spellings) {
    for (const char* wanted : {"müller", R"(M\u00FCller)", "<A/b> 😀", R"("name":"Müller <)",
                               R"(name": "M)", R"("hi")", "[1,2]", "[1, 2]"}) {
      EXPECT_TRUE(TextSearch(wanted).is_in(json)) << wanted << " in " << json;
    }
    for (const char* absent : {"muller", "Müller<", R"("name":"hi)", "[2,1]"}) {
      EXPECT_FALSE(TextSearch(absent).is_in(json)) << absent << " in " << json;
    }
  }
}

TEST(TextSearchTest, StillFindsTheBytesAndKeepsSpacesOfText) {
  EXPECT_TRUE(TextSearch("u00fc").is_in(R"({"a":"\u00fc"})"));
  EXPECT_TRUE(TextSearch(R"(C:\new)").is_in(R"({"a":"C:\\new"})"));
  EXPECT_TRUE(TextSearch("ü").is_in(R"(INFO got {"a":"\u00fc"} today)"));
  EXPECT_FALSE(TextSearch("a:b").is_in(R"({"x":"a: b"})"));
  EXPECT_FALSE(TextSearch("a: b").is_in(R"({"x":"a:b"})"));
  EXPECT_FALSE(TextSearch("a:b").is_in(R"(a: b "c")"));
}

TEST(TextSearchTest, IgnoresTheCaseOfAllLetters) {
  EXPECT_TRUE(TextSearch("müller (a.)").is_in("Frau MÜLLER (A.)"));
  EXPECT_TRUE(TextSearch("ОШИБКА").is_in("\xff ошибка"));
  EXPECT_TRUE(TextSearch("müller").is_in(R"({"a":"M\u00dcLLER"})"));
  EXPECT_TRUE(TextSearch("A\xfc").is_in("a\xfc"));
  EXPECT_FALSE(TextSearch("müller (a.)").is_in("MÜLLER ab"));
}

TEST(WholeMatchTest, OnlyJsonHasOtherSpellings) {
  using enum WholeMatch::Stars;
  EXPECT_TRUE(WholeMatch(R"({"id":"ü"})", kAreStars).matches(R"({ "id": "\u00fc" })"));
  EXPECT_TRUE(WholeMatch(R"({"id": "\u00fc"})", kAreStars).matches(R"({"id":"ü"})"));
  EXPECT_TRUE(WholeMatch("*ü*", kStandForAnything).matches(R"("\u00fc")"));
  EXPECT_FALSE(WholeMatch("*ü*", kAreStars).matches(R"("\u00fc")"));
  EXPECT_FALSE(WholeMatch("ü", kAreStars).matches(R"(\u00fc)"));
  EXPECT_FALSE(WholeMatch(R"({"id":1})", kAreStars).matches(R"({"id":10})"));
}

}  // namespace
}  // namespace moldau::logformat
