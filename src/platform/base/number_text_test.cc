#include "base/number_text.h"

#include <gtest/gtest.h>

namespace moldau::base {
namespace {

TEST(NumberText, ParsesOnlyAWholeTextInItsRange) {
  EXPECT_EQ(parse_integer("-9223372036854775808"), INT64_MIN);
  EXPECT_EQ(parse_integer<int>("007", 7, 7), 7);
  EXPECT_FALSE(parse_integer<int>("6", 7, 9));
  EXPECT_FALSE(parse_integer<int>("10", 7, 9));
  EXPECT_FALSE(parse_integer<unsigned>("-1"));
  for (const char* text : {"", "-", "+1", " 1", "1 ", "1.0", "9223372036854775808"}) {
    EXPECT_FALSE(parse_integer(text)) << text;
  }
}

TEST(NumberText, TakesAnIntegerOrLeavesTheText) {
  std::string_view text = "300.5";
  EXPECT_FALSE(take_integer<std::uint8_t>(text));
  EXPECT_EQ(take_integer(text), 300);
  EXPECT_FALSE(take_integer(text));
  EXPECT_EQ(text, ".5");
}

}  // namespace
}  // namespace moldau::base
