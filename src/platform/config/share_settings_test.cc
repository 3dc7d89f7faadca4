#include "config/share_settings.h"

#include <chrono>

#include <gtest/gtest.h>

namespace moldau::config {
namespace {

TEST(ShareSettings, AGroupHasTheBrokersValuesUnlessItHasItsOwn) {
  Layers broker;
  broker.file = {{"group.share.delivery.count.limit", "3"}};
  broker.dynamic_default = {{"errors.deadletterqueue.auto.create.topics.enable", "true"}};
  const ShareGroupSettings plain = resolve_share_group(broker, {});
  EXPECT_EQ(plain.delivery_count_limit, 3);
  EXPECT_EQ(plain.lock_duration, std::chrono::seconds(30));
  EXPECT_EQ(plain.offset_reset.kind, ShareOffsetReset::Kind::kLatest);
  EXPECT_EQ(plain.dead_letter_prefix, "dlq.");
  EXPECT_TRUE(plain.dead_letter_creates_topics && plain.renews && !plain.read_committed);

  const ShareGroupSettings own =
      resolve_share_group(broker, {{"share.delivery.count.limit", "20"},
                                   {"share.record.lock.duration.ms", "1000"},
                                   {"share.partition.max.record.locks", "many"},
                                   {"share.isolation.level", "read_committed"},
                                   {"share.renew.acknowledge.enable", "false"},
                                   {"errors.deadletterqueue.topic.name", "dlq.a"}});
  EXPECT_EQ(own.delivery_count_limit, 10);
  EXPECT_EQ(own.lock_duration, std::chrono::seconds(15));
  EXPECT_EQ(own.record_locks_max, 2'000);
  EXPECT_EQ(own.dead_letter_topic, "dlq.a");
  EXPECT_TRUE(own.read_committed && !own.renews);
}

TEST(ShareSettings, RecordsWaitOnlyInAGroupThatSaysSo) {
  const ShareGroupSettings plain = resolve_share_group({}, {{"moldau.share.delay.ms", "-1"}});
  EXPECT_EQ(plain.backoff.count(), 0);
  EXPECT_EQ(plain.backoff_max, std::chrono::minutes(5));
  EXPECT_EQ(resolve_share_group({}, {{"moldau.share.backoff.ms", "1800000"}}).backoff_max,
            std::chrono::minutes(30));
  EXPECT_FALSE(plain.orders_by_key || plain.delay);

  const ShareGroupSettings own = resolve_share_group({}, {{"moldau.share.backoff.ms", "2000"},
                                                          {"moldau.share.backoff.max.ms", "9000"},
                                                          {"moldau.share.order", "key"},
                                                          {"moldau.share.delay.ms", "0"}});
  EXPECT_EQ(own.backoff, std::chrono::seconds(2));
  EXPECT_EQ(own.backoff_max, std::chrono::seconds(9));
  EXPECT_TRUE(own.orders_by_key);
  EXPECT_EQ(own.delay, base::Milliseconds64(0));
}

TEST(ShareSettings, AGroupMayBeginSomeTimeAgo) {
  const auto reset = [](const std::string& text) {
    return resolve_share_group({}, {{"share.auto.offset.reset", text}}).offset_reset;
  };
  EXPECT_EQ(reset("earliest").kind, ShareOffsetReset::Kind::kEarliest);
  EXPECT_EQ(reset("by_duration:P1DT2H3M4.5S").kind, ShareOffsetReset::Kind::kByDuration);
  EXPECT_EQ(reset("by_duration:P1DT2H3M4.5S").duration.count(), 93'784'500);
  EXPECT_EQ(reset("by_duration:P99999999999999999D").duration, std::chrono::days(365'000));
}

}  // namespace
}  // namespace moldau::config
