// Filters as people type them: each gives its records, an error or a warning.
#include "logformat/field_filter.h"

#include <gtest/gtest.h>

namespace moldau::logformat {
namespace {

// A digit for each record, and then the warnings; or the error.
std::string filtered(std::string_view text, const std::vector<std::string>& records) {
  FieldFilter filter;
  if (const auto added = filter.add(text); !added) return "error: " + added.error();
  std::string result;
  for (const std::string& json : records) result += filter.passes(json) ? '1' : '0';
  for (const FieldFinding& finding : filter.findings("line")) result += finding.warning;
  return result;
}

std::string filtered_values(std::string_view text, std::vector<std::string> values) {
  for (std::string& value : values) value = R"({"a":)" + value + "}";
  return filtered(text, values);
}

std::string filtered_bets(std::string_view text) {
  return filtered(text, {R"({"status":"won","stake":500,"who":"O'Brien","us state":"OR"})",
                         R"({"status":"void","stake":5,"who":"salt and pepper","error":1})",
                         R"({"status":"lost","stake":50,"who":"x=1 or y=2","id":"YQ=="})"});
}

TEST(FieldFilterTest, NamesValuesAndNumbers) {
  const std::string json = R"({"user":{"n\u0061me":"M\u00fcller","id":9007199254740993},
    "a.b":1.0,"legs":[{"odds":2},{"odds":"7.5"}],"none":null,"ok":true,"x":NaN,"cut":"\ud83d",
    "attributes":{"http.status":503},"message":"@cee: {\"order\":{\"id\":7}}"})";
  for (const char* text :
       {"user.name=Müller", "$.user.name == \"M*\"", "user.id=9007199254740993", "a.b=1", "user",
        "user.id>9007199254740992", "legs.odds=2", "legs[1].odds>7", "legs.0.odds<=2", "ok=true",
        "http.status>=500", "attributes.http.status=5*", "order.id=7", "message.order.id=7",
        "none=null", "user.name!=Meier", "missing!=1"}) {
    EXPECT_EQ(filtered(text, {json})[0], '1') << text;
  }
  for (const char* text :
       {"name", "user.name=müller", "user.id=9007199254740992", "none", "a=1", "legs[0].odds>2",
        "legs.odds!=2", "user=*Müller*", "x<1", "x>=1", "us"}) {
    EXPECT_EQ(filtered(text, {json})[0], '0') << text;
  }
  EXPECT_EQ(filtered("a=1", {R"({"a":1,)"})[0], '0');
}

TEST(FieldFilterTest, JoinsTestsAndReadsQuotes) {
  for (const auto& [text, passing] : std::vector<std::pair<const char*, const char*>>{
           {"status=won AND stake>100", "100"},
           {"status=won or status=void", "110"},
           {"status = 'won' || \"status\" == \"lost\"", "101"},
           {"status=void OR stake>1 && stake>100", "110"},
           {"stake>1 and stake>100 or status=void or status=x", "110"},
           {"status<>won", "011"},
           {"stake>1 and error", "010"},
           {"error or id", "011"},
           {"who=O'Brien or who=O'Neil", "100"},
           {"who='O''Brien'", "100"},
           {"who=salt and pepper and stake=5", "010"},
           {"who == 'x=1 or y=2'", "001"},
           {"us state = OR or stake=5", "110"},
           {"id=YQ== and stake=50", "001"},
           {"status=open", "000"},
           {"status='won or void'", "000"}}) {
    EXPECT_EQ(filtered_bets(text), passing) << text;
  }
}

TEST(FieldFilterTest, EachConditionMustHold) {
  FieldFilter filter;
  ASSERT_TRUE(filter.add("a=1 or a=2") && filter.add("b=1 or b=2"));
  EXPECT_TRUE(filter.passes(R"({"a":1,"b":2})"));
  EXPECT_FALSE(filter.passes(R"({"a":1,"b":3})"));
  EXPECT_FALSE(filter.passes(R"({"a":3,"b":2})"));
}

TEST(FieldFilterTest, ANameThatLooksLikeSyntaxNeedsQuotes) {
  const std::string json = R"({"!BADKEY":7,"not found":2,"logged in":true,"(ms) total":9})";
  for (const char* text : {"'!BADKEY'", "\"not found\"=2", "'logged in'", "'(ms) total'>8"}) {
    EXPECT_EQ(filtered(text, {json, "{}"}), "10") << text;
  }
  for (const char* text : {"!a", "not found", "(ms) total>8", "NOT a=1", "not(a=1)", "where a=1",
                           "a IN(1,2)", "a is null", "a like 'x%'", "\"a\":1"}) {
    const std::string said = filtered_bets(text);
    EXPECT_TRUE(said.starts_with("error: ") && said.contains("put it in quotes")) << said;
  }
}

TEST(FieldFilterTest, RefusesWhatItCannotRead) {
  for (const char* text :
       {"", "=1", "a>b", "a>nan", "a>1,000", "1<a<5", "a>1 and", "a>1 and <5", "a>1 b>2",
        "a=1 and (b=1 or b=2)", "a between 1 and 5", "a>2026-02-30", "a>01/02/2026"}) {
    EXPECT_TRUE(filtered_bets(text).starts_with("error: ")) << text;
  }
}

TEST(FieldFilterTest, WarnsOfWhatNoRecordBearsOut) {
  for (const char* text : {"stauts=won", "Status!=won", "status:won", "stake<0 and stak>1"}) {
    EXPECT_TRUE(filtered_bets(text).contains("has the field")) << text;
  }
  for (const char* text : {"status=won or void", "status=won stake>1", "status!=won,void",
                           "stake=>5", "status='won", "status=“won”", "status=w%", "status=won;"}) {
    EXPECT_TRUE(filtered_bets(text).contains("was read as one text")) << text;
  }
  EXPECT_EQ(filtered("a=1", {}), "");
  EXPECT_EQ(filtered_values("a>1", {"2", "\"2,5\"", "null"}),
            "100`a>1` cannot judge a line whose field is `\"2,5\"`; that is not a number");
  EXPECT_EQ(filtered_values("a=true", {"true", "false"}), "10");
  EXPECT_TRUE(filtered_values("a!=True", {"true"}).contains("write =true"));
  EXPECT_TRUE(filtered_values("a=1.1", {"\"1.10\""}).contains("cannot judge"));
  EXPECT_TRUE(filtered_values("a=2026-03-01", {"\"2026-03-01T10:00Z\""}).contains("whole day"));
}

TEST(FieldFilterTest, ComparesAllDigits) {
  const std::vector<std::string> rising{"-Infinity",
                                        "-1e400",
                                        "-9007199254740993",
                                        "-9007199254740992.0",
                                        "-0.01",
                                        "0",
                                        "1e-400",
                                        "1.000000000000000001",
                                        "1.000000000000000002",
                                        "9.5",
                                        "10",
                                        "9.007199254740992e15",
                                        "9007199254740993",
                                        "1e400"};
  for (std::size_t i = 0; i < rising.size(); ++i) {
    const std::size_t above = rising.size() - i - 1;
    EXPECT_EQ(filtered_values("a>" + rising[i], rising),
              std::string(i + 1, '0').append(above, '1'));
    EXPECT_EQ(filtered_values("a=" + rising[i], rising),
              std::string(i, '0') + "1" + std::string(above, '0'));
  }
  EXPECT_EQ(filtered_values("a=12.5 or a=0", {"12.50", "1.25E+1", "-0.0", "125"}), "1110");
}

TEST(FieldFilterTest, ComparesTimesAsInstants) {
  const std::vector<std::string> times{R"("2026-03-01T00:59:59.9999999+01:00")",
                                       R"("2026-03-01T01:00+01:00[Europe/Prague]")",
                                       "1772323200000",
                                       R"("2026-03-01 00:00:00.000000001")",
                                       "1772323200000000001",
                                       R"("2026-03-02")"};
  EXPECT_EQ(filtered_values("a>=2026-03-01", times), "011111");
  EXPECT_EQ(filtered_values("a>'2026-03-01 00:00' and a<2026-03-02", times), "000110");
  EXPECT_EQ(filtered_values("a=2026-02-28T19:00:00.0-0500", times), "011000");
  for (const std::string time :
       {"2026-03-01Z", "2026-03-01 01:00  +01 ", "2026-02-28T23:59:60Z[UTC][u-ca=iso8601]"}) {
    EXPECT_EQ(filtered_values("a>='" + time + "'", times), "011111") << time;
  }
  EXPECT_TRUE(filtered_values("a>'2026-03-01T00:00:1 2Z'", times).starts_with("error: "));
}

}  // namespace
}  // namespace moldau::logformat
