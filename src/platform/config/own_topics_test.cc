#include "config/own_topics.h"

#include <gtest/gtest.h>

#include "config/layers.h"

namespace moldau::config {
namespace {

TEST(OwnTopics, RefuseOnlyChangesThatCouldEmptyThem) {
  const Values compact{{"cleanup.policy", "compact"}};
  const Values harmful{{"cleanup.policy", "delete"}, {"retention.ms", "5"}};
  const Values endless{{"cleanup.policy", "delete"}, {"retention.ms", "-1"}};
  struct Case {
    std::string_view topic;
    Values before;
    Values next;
    bool allowed = false;
  };
  const std::vector<Case> cases{
      {"__consumer_offsets", compact, harmful, false},
      {"__consumer_offsets", compact, {{"cleanup.policy", "compact,delete"}}, false},
      {"__consumer_offsets", compact, {}, false},
      {"__consumer_offsets", compact, {{"cleanup.policy", ""}}, true},
      {"__consumer_offsets", compact, {{"cleanup.policy", "compact"}, {"retention.ms", "5"}}, true},
      {"__consumer_offsets", {}, {{"remote.storage.enable", "true"}}, false},
      {"__consumer_offsets", {}, {{"segment.bytes", "2000000"}}, true},
      {"__consumer_offsets", harmful, {{"cleanup.policy", "delete"}, {"segment.ms", "9"}}, true},
      {"__consumer_offsets", harmful, compact, true},
      {"__transaction_state", compact, harmful, false},
      {"__share_group_state", endless, harmful, false},
      {"__share_group_state", endless, {{"cleanup.policy", "delete"}}, false},
      {"__share_group_state", {}, compact, false},
      {"__share_group_state", {}, {{"retention.bytes", "1000000"}}, false},
      {"__share_group_state", harmful, endless, true},
      {kAuditTopic, {}, {{"retention.ms", "5"}}, false},
  };
  for (const Case& one : cases) {
    const auto checked = check_own_topic(*find_own_topic(one.topic), one.next, one.before);
    EXPECT_EQ(checked.has_value(), one.allowed) << &one - cases.data();
  }
}

TEST(OwnTopics, PassOverWhatTheyHaveStored) {
  const auto bounded = [](OwnRecords records, const std::string& policy) {
    return within_bounds(
        records, resolve_topic(Layers(), {{"cleanup.policy", policy}, {"retention.bytes", "1"}}));
  };
  for (const std::string policy : {"delete", "compact", "compact,delete"}) {
    const TopicConfig offsets = bounded(OwnRecords::kCompacted, policy);
    EXPECT_TRUE(offsets.cleanup_compact && !offsets.cleanup_delete) << policy;
    const TopicConfig shares = bounded(OwnRecords::kPruned, policy);
    EXPECT_FALSE(shares.cleanup_compact) << policy;
    EXPECT_EQ(shares.retention_time.count(), -1);
    EXPECT_EQ(shares.retention_bytes, -1);
  }
}

}  // namespace
}  // namespace moldau::config
