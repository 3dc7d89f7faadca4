// Searches and tests of fields, on the spellings that writers of JSON choose.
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

TEST(FieldTestTest, NamesValuesAndNumbers) {
  const std::string json = R"({"user":{"n\u0061me":"M\u00fcller","id":9007199254740993},
    "a.b":1.0,"legs":[{"odds":2},{"odds":"7.5"}],"none":null,"ok":true,"x":NaN,"cut":"\ud83d",
    "attributes":{"http.status":503},"message":"@cee: {\"order\":{\"id\":7}}"})";
  for (const char* text :
       {"user.name=Müller", "$.user.name == \"M*\"", "user.id=9007199254740993", "a.b=1", "user",
        "user.id>9007199254740992", "legs.odds=2", "legs[1].odds>7", "legs.0.odds<=2", "ok=true",
        "http.status>=500", "attributes.http.status=5*", "order.id=7", "message.order.id=7",
        "none=null", "user.name!=Meier", "missing!=1"}) {
    EXPECT_TRUE(FieldTest::parse(text)->passes(json)) << text;
  }
  for (const char* text :
       {"name", "user.name=müller", "user.id=9007199254740992", "none", "a=1", "legs[0].odds>2",
        "legs.odds!=2", "user=*Müller*", "x<1", "x>=1", "us"}) {
    EXPECT_FALSE(FieldTest::parse(text)->passes(json)) << text;
  }
  EXPECT_FALSE(FieldTest::parse("a=1")->passes(R"({"a":1,)"));
  EXPECT_FALSE(FieldTest::parse("=1"));
  EXPECT_FALSE(FieldTest::parse("a>b"));
}

}  // namespace
}  // namespace moldau::logformat
