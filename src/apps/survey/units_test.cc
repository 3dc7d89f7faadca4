#include "survey/units.h"

#include <gtest/gtest.h>

namespace moldau::survey {
namespace {

TEST(Units, TimesAndSizesBecomeTheNumbersThatKafkaTakes) {
  EXPECT_EQ(plain_value("retention.ms", "7d"), "604800000");
  EXPECT_EQ(plain_value("log.roll.ms", "90s"), "90000");
  EXPECT_EQ(plain_value("segment.bytes", "1GiB"), "1073741824");
  EXPECT_EQ(plain_value("producer_byte_rate", "10MB"), "10000000");
}

TEST(Units, WhatIsNoNumberWithAKnownUnitStaysAsItIs) {
  EXPECT_EQ(plain_value("retention.ms", "-1"), "-1");
  EXPECT_EQ(plain_value("retention.ms", "7 days"), "7 days");
  EXPECT_EQ(plain_value("retention.ms", "1GiB"), "1GiB");
  EXPECT_EQ(plain_value("retention.ms", "99999999999999d"), "99999999999999d");
  EXPECT_EQ(plain_value("cleanup.policy", "7d"), "7d");
}

TEST(Units, NumbersOfWholeUnitsAreSpoken) {
  EXPECT_EQ(explained_value("retention.ms", "604800000"), "604800000 (7d)");
  EXPECT_EQ(explained_value("segment.bytes", "268435456"), "268435456 (256MiB)");
  EXPECT_EQ(explained_value("flush.ms", "9223372036854775807"), "9223372036854775807 (no limit)");
  EXPECT_EQ(explained_value("retention.ms", "123456"), "123456");
  EXPECT_EQ(explained_value("retention.ms", "-1"), "-1");
  EXPECT_EQ(explained_value("num.partitions", "60000"), "60000");
}

}  // namespace
}  // namespace moldau::survey
