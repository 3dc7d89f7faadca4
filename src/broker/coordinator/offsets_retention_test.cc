#include "coordinator/offsets_retention.h"

#include <chrono>

#include <gtest/gtest.h>

#include "config/layers.h"

namespace moldau::broker {
namespace {

using std::chrono::days;

constexpr base::Milliseconds64 kUnbounded = base::Milliseconds64::max();

base::Milliseconds64 retention_with(const config::Values& settings) {
  return retention_of_records(config::resolve_topic({}, settings));
}

TEST(OffsetsRetention, FollowsTheTopic) {
  EXPECT_EQ(retention_with({}), days(7));
  EXPECT_EQ(retention_with({{"retention.ms", "2592000000"}}), days(30));
  EXPECT_EQ(retention_with({{"retention.ms", "-1"}}), kUnbounded);
  EXPECT_EQ(retention_with({{"cleanup.policy", "compact"}}), kUnbounded);
  EXPECT_EQ(retention_with({{"cleanup.policy", "compact,delete"}}), days(7));
  EXPECT_EQ(retention_with({{"retention.ms", "soon"}}), kUnbounded);
  EXPECT_EQ(retention_with({{"remote.storage.enable", "true"}, {"local.retention.ms", "1000"}}),
            days(7));
}

TEST(OffsetsRetention, OutlastsAProtection) {
  config::TopicConfig topic;
  topic.protection.minimum = days(90);
  EXPECT_EQ(retention_of_records(topic), days(90));
}

TEST(OffsetsRetention, ShrinksAsTheMemoryFills) {
  EXPECT_EQ(affordable_retention(days(7), 0.5), kUnbounded);
  EXPECT_EQ(affordable_retention(days(7), 0.501), days(7 * 256));
  EXPECT_EQ(affordable_retention(days(7), 0.6), days(28));
  EXPECT_EQ(affordable_retention(days(7), 0.626), days(7));
  EXPECT_EQ(affordable_retention(days(7), 3), days(7));
}

}  // namespace
}  // namespace moldau::broker
