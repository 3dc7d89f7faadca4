#include "base/json_escapes.h"

#include <gtest/gtest.h>

namespace moldau::base {
namespace {

TEST(JsonEscapes, AreResolvedOrLeftAsTheyAre) {
  const std::initializer_list<std::pair<std::string_view, std::string_view>> cases{
      {R"(gr\u00f6\u00DFe \u0041\u20ac)", "größe A€"},
      {R"(\"\\\/\b\f\n\r\t)", "\"\\/\b\f\n\r\t"},
      {R"(\ud83d\ude00)", "😀"},
      {R"(\ud83d\u0041 \ude00 \ud83d)", "\uFFFDA \uFFFD \uFFFD"},
      {R"(\\u0041)", R"(\u0041)"},
      {R"(\x \u12g4 \u-123 \u12 \)", R"(\x \u12g4 \u-123 \u12 \)"},
      {R"(\u0000)", std::string_view("\0", 1)},
  };
  for (const auto& [text, meaning] : cases) {
    std::string out = ">";
    append_json_unescaped(out, text);
    EXPECT_EQ(out, ">" + std::string(meaning)) << text;
  }
}

}  // namespace
}  // namespace moldau::base
