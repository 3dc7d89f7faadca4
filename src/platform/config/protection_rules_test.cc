// The cases that the search leaves out: odd values, limits, and an unknown time.
#include "config/protection_rules.h"

#include <string>

#include <gtest/gtest.h>

#include "config/layers.h"

namespace moldau::config {
namespace {

Values protection_settings(std::string holds, std::string minimum = "-1",
                           std::string lock = "false") {
  return {{std::string(kHoldsKey), std::move(holds)},
          {std::string(kMinRetentionKey), std::move(minimum)},
          {std::string(kRetentionLockKey), std::move(lock)},
          {std::string(kTimestampTypeKey), "LogAppendTime"}};
}

std::string numbered_holds(std::size_t count) {
  std::string list = "h0";
  for (std::size_t i = 1; i < count; ++i) list += ",h" + std::to_string(i);
  return list;
}

TEST(ProtectionRules, OnlyPlainNamesAndLocksAreStored) {
  for (const std::string& holds :
       {std::string(), std::string("case-7,A_b.c"), std::string(kHoldNameBytesMax, 'x'),
        numbered_holds(kHoldsMax)}) {
    EXPECT_TRUE(check_topic({}, protection_settings(holds))) << holds;
  }
  for (const char* holds : {"a, b", " a", " ", "a,,b", "a,", "a,a", "a b", "\x1b[2J", "<b>"})
    EXPECT_FALSE(check_topic({}, protection_settings(holds))) << holds;
  EXPECT_FALSE(check_topic({}, protection_settings(std::string(kHoldNameBytesMax + 1, 'x'))));
  EXPECT_FALSE(check_topic({}, protection_settings(numbered_holds(kHoldsMax + 1))));
  for (const char* lock : {"true", "false", "0", "1800000000000"})
    EXPECT_TRUE(check_topic({}, protection_settings("", "1", lock))) << lock;
  for (const char* lock : {"", "yes", "TRUE", "-1", "5d", "99999999999999999999"})
    EXPECT_FALSE(check_topic({}, protection_settings("", "1", lock))) << lock;
  EXPECT_FALSE(check_topic({}, protection_settings("", "-2")));
}

TEST(ProtectionRules, WhatCannotBeReadProtectsForEver) {
  const Protection protection = protection_of(protection_settings("", "soon", "perhaps"));
  EXPECT_EQ(protection.minimum, base::Milliseconds64::max());
  EXPECT_EQ(protection.lock_end, kEndlessLock);
}

TEST(ProtectionRules, ALockNeitherEndsNorGetsAnEndWhileTheTimeIsUnknown) {
  const auto passes = [](const Values& before, const Values& after, std::int64_t earliest) {
    return !check_protection({.kind = ProtectedRequest::Kind::kConfigure,
                              .topic = "t",
                              .before = before,
                              .after = after,
                              .earliest = base::Timestamp(earliest),
                              .latest = base::Timestamp(5000)});
  };
  const Values endless = protection_settings("", "100", "true");
  const Values ended = protection_settings("", "100", "4000");
  EXPECT_TRUE(passes(ended, {}, 5000));
  EXPECT_FALSE(passes(ended, {}, 0));
  EXPECT_TRUE(passes(endless, protection_settings("", "100", "5100"), 5000));
  EXPECT_FALSE(passes(endless, protection_settings("", "100", "5099"), 5000));
  EXPECT_FALSE(passes(endless, protection_settings("", "100", "5100"), 0));
  EXPECT_FALSE(passes(endless, protection_settings("", "9223372036854775807", "5100"), 5000));
}

TEST(ProtectionRules, ACopyGainsHoldsAndTheHigherMinimumButNoLock) {
  const Values other = protection_settings("a,b", "20", "true");
  EXPECT_EQ(missing_protection(protection_settings("c,b", "10"), other),
            (Values{{std::string(kHoldsKey), "c,b,a"}, {std::string(kMinRetentionKey), "20"}}));
  EXPECT_EQ(missing_protection(protection_settings("b,a,c", "30"), other), Values());
  EXPECT_EQ(missing_protection(protection_settings(numbered_holds(kHoldsMax), "20"), other),
            Values());
}

}  // namespace
}  // namespace moldau::config
