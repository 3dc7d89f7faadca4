// The spellings of JSON strings.
#include "base/json_text.h"

#include <gtest/gtest.h>

namespace moldau::base {
namespace {

// At every position of the eight bytes that are tested together.
void expect_json(const std::string& bytes, JsonEscapes escapes, const std::string& expected) {
  const std::string after(9, 'z');
  for (std::string before; before.size() < 9; before += 'a') {
    std::string out;
    append_json_string(out, before + bytes + after, escapes);
    EXPECT_EQ(out, '"' + before + expected + after + '"');
  }
}

TEST(JsonText, EscapesWhatJsonDemands) {
  expect_json("\"\\\n\r\t\x1f", JsonEscapes::kNeeded, R"(\"\\\n\r\t\u001f)");
  expect_json("\x7f\xc2\x9f\xe2\x82\xac", JsonEscapes::kNeeded, "\x7f\xc2\x9f\xe2\x82\xac");
}

TEST(JsonText, EscapesMoreOnRequest) {
  expect_json("\"\\\n\t\x7f", JsonEscapes::kNeededAsNumbers, "\\\"\\\\\\u000a\\u0009\x7f");
  expect_json("\n\x7f\u061c\u2028\u2014", JsonEscapes::kAllControls,
              "\\n\\u007f\\u061c\\u2028\u2014");
  expect_json("\xc2\x80\xc2\x9f\xc2\xa0", JsonEscapes::kAllControls, "\\u0080\\u009f\xc2\xa0");
}

TEST(JsonText, ReportsAReplacement) {
  std::string out;
  EXPECT_FALSE(append_json_string(out, "\xc2"));
  EXPECT_EQ(out, "\"\xef\xbf\xbd\"");
  EXPECT_TRUE(append_json_string(out, "\xc2\x80"));
}

}  // namespace
}  // namespace moldau::base
