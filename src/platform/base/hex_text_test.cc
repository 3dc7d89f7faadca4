#include "base/hex_text.h"

#include <gtest/gtest.h>

namespace moldau::base {
namespace {

TEST(HexText, TakesOnlyWholePairsOfDigits) {
  EXPECT_EQ(bytes_of_hex("00fF41"), std::string("\0\xff\x41", 3));
  EXPECT_EQ(bytes_of_hex(""), "");
  for (const char* text : {"4", "414", "4g", "-1", "0x41"})
    EXPECT_FALSE(bytes_of_hex(text)) << text;
}

TEST(HexText, DecodesEachEscapeOnce) {
  EXPECT_EQ(percent_decode("a+%2541%2f").text, "a+%41/");
  EXPECT_EQ(percent_decode("a+%2B", Plus::kIsSpace).text, "a +");
  EXPECT_TRUE(percent_decode("%00%41").well_formed);
}

TEST(HexText, KeepsAndReportsAStrayPercentSign) {
  for (const char* text : {"%", "a%4", "%4g", "%-1"}) {
    EXPECT_EQ(percent_decode(text).text, text);
    EXPECT_FALSE(percent_decode(text).well_formed) << text;
  }
  EXPECT_EQ(percent_decode("%%41").text, "%A");
  EXPECT_FALSE(percent_decode("%%41").well_formed);
}

}  // namespace
}  // namespace moldau::base
