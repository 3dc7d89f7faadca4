#include "base/digits.h"

#include <gtest/gtest.h>

namespace moldau::base {
namespace {

TEST(DigitsTest, ReadsTheNumberAtTheStart) {
  EXPECT_TRUE(Digits::of(" +.5e1 ").complete);
  for (const char* text : {"", ".", "-", "1e", "1e+", "0x1", "1 2"}) {
    EXPECT_FALSE(Digits::of(text).complete) << text;
  }
  EXPECT_EQ(Digits::of("-12.9 EUR").truncated(), -12);
  EXPECT_EQ(places_of("1.500e1"), 2);
}

// The identities of schemas hold these parts.
TEST(DigitsTest, AValueHasOneForm) {
  EXPECT_EQ(Decimal::parse("-0.0e7"), Decimal());
  EXPECT_EQ(Decimal::parse("-10.050"), (Decimal{true, "1005", -2}));
  EXPECT_EQ(Decimal::parse("0.012E5"), (Decimal{false, "12", 2}));
  EXPECT_EQ(Decimal::parse("10e99999999999999999999"), (Decimal{false, "1", 1'099'511'627'777}));
}

TEST(DigitsTest, AnIntegerIsWholeAndHas64Bits) {
  EXPECT_EQ(Decimal::parse("-9223372036854775808.0").as_integer(), INT64_MIN);
  for (const char* text : {"9223372036854775808", "2e19", "1.5"}) {
    EXPECT_FALSE(Decimal::parse(text).as_integer()) << text;
  }
}

}  // namespace
}  // namespace moldau::base
