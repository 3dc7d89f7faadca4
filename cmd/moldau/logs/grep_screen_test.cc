// The screen never rules out a record in which the search finds something.
#include "cmd/moldau/logs/grep_screen.h"

#include <gtest/gtest.h>
#include <re2/re2.h>

#include "base/rng.h"
#include "logformat/log_line.h"

namespace moldau::cmd {
namespace {

bool grep_finds(const re2::RE2& grep, std::string_view value) {
  const auto test = [&grep](std::string_view text) {
    return re2::RE2::PartialMatch({text.data(), text.size()}, grep);
  };
  bool found = false;
  logformat::visit_log_lines(value, [&](const logformat::LogLine& line) {
    found = found || find_in_line(line, test, true).has_value();
  });
  return found;
}

TEST(GrepScreenTest, RulesOutLinesThatLackAWord) {
  for (const char* pattern : {"timeout", "^time(d )?out$|refused", "GET.*timeout", "(?i)ŽLUŤ",
                              R"("status":\s*5\d\d)", "/api/users"}) {
    EXPECT_TRUE(
        GrepScreen(re2::RE2(pattern)).rules_out(R"({"time":1,"message":"GET /api\n\tat x"})"))
        << pattern;
  }
}

TEST(GrepScreenTest, HidesNoMatch) {
  const std::vector<std::string> values{
      R"({"message":"M\u00fcller timeout"})",
      R"({"message":"Müller ŽLUŤ a\/b","app":"shop","id": [ 7 , "x y" ]})",
      R"({"app":"shop","level":"info","msg":"timeout\n\tat \"x\" a\\b"})",
      R"({"log":"{\"level\":50,\"msg\":\"M\\u00fcller\", \"id\": 7}"})",
      R"({"PRIORITY":"3","MESSAGE" : [27,116,105,109,101,111,117,116]})",
      R"({"log":"{\"PRIORITY\":\"3\",\"MESSAGE\":[116,105,109,101,111,117,116]}"})",
      R"({"resourceLogs":[{"scopeLogs":[{"logRecords":[{"severityNumber":17}]}]}]})",
      "\xff plain TIMEOUT \xe2\x84\xaa id 7"};
  const std::vector<std::string> pieces{
      "timeout", "Müller", "ü",   "ŽLUŤ", "a/b",  "shop", ":",   " ",     "\"", "id",    "7",
      "x y",     "at ",    ",",   "\\[",  "\\n",  "\\t",  ".*",  "error", "|",  "^",     "$",
      "\\\\",    "k",      "\\d", "\\b",  "[ab]", "x?",   "\\C", "(?i)",  "M",  "(a|7)+"};
  std::vector<std::string> patterns{"shop: timeout", ": Müller", R"("id":\[7,"x y"\])", "(?i)k id"};
  base::Rng rng(1);
  while (patterns.size() < 1500) {
    std::string& pattern = patterns.emplace_back();
    for (auto left = rng.below(3) + 1; left > 0; --left)
      pattern += pieces[rng.below(pieces.size())];
  }
  std::size_t ruled_out = 0;
  for (const std::string& pattern : patterns) {
    const re2::RE2 grep(pattern);
    ASSERT_TRUE(grep.ok()) << pattern;
    const GrepScreen screen(grep);
    for (const std::string& value : values) {
      if (!screen.rules_out(value)) continue;
      ++ruled_out;
      ASSERT_FALSE(grep_finds(grep, value)) << pattern << " in " << value;
    }
  }
  EXPECT_GT(ruled_out, 500U);
}

}  // namespace
}  // namespace moldau::cmd
