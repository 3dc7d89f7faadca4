#include "config/unused_settings.h"

#include <gtest/gtest.h>

namespace moldau::config {
namespace {

std::string changed(const Values& from, const Values& to) {
  Layers before;
  before.file = from;
  Layers after = before;
  after.dynamic_broker = to;
  const auto valid = check_unused_settings(before, after);
  return valid ? "ok" : valid.error();
}

TEST(UnusedSettings, PoolsBecomeHalfOrDoubleAtMost) {
  const std::string failed = "Dynamic thread count update validation failed for ";
  EXPECT_EQ(changed({}, {{"num.io.threads", "16"}, {"num.network.threads", "1"}}), "ok");
  EXPECT_EQ(changed({}, {{"num.io.threads", "17"}}),
            failed +
                "num.io.threads=17, value should not be greater than double the current "
                "value 8");
  EXPECT_EQ(changed({{"background.threads", "9"}}, {{"background.threads", "3"}}),
            failed + "background.threads=3, value should be at least half the current value 9");
  EXPECT_EQ(changed({{"background.threads", "9"}}, {{"background.threads", "4"}}), "ok");
}

TEST(UnusedSettings, ATieredLogKeepsAPartOnTheDisk) {
  EXPECT_EQ(changed({}, {{"log.local.retention.ms", "5"}, {"log.remote.copy.lag.ms", "5"}}), "ok");
  EXPECT_EQ(changed({{"log.retention.ms", "10"}}, {{"log.local.retention.ms", "11"}}),
            "Invalid value 11 for configuration log.local.retention.ms: Value must not be more "
            "than log.retention.ms property value: 10");
  EXPECT_EQ(changed({{"log.retention.bytes", "10"}}, {{"log.local.retention.bytes", "-1"}}),
            "Invalid value -1 for configuration log.local.retention.bytes: Value must not be -1 as "
            "log.retention.bytes value is set as 10.");
  EXPECT_EQ(changed({{"log.retention.bytes", "10"}}, {{"log.remote.copy.lag.bytes", "11"}}),
            "Invalid value 11 for configuration log.remote.copy.lag.bytes: Value must not exceed "
            "log.local.retention.bytes (effective value: 10)");
}

// A file may say anything about what has no effect: other changes are not held up by it.
TEST(UnusedSettings, OnlyWhatChangesIsJudged) {
  EXPECT_EQ(changed({{"log.retention.ms", "10"}, {"log.local.retention.ms", "11"}},
                    {{"message.max.bytes", "5"}}),
            "ok");
}

}  // namespace
}  // namespace moldau::config
