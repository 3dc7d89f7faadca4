#include "config/own_topics.h"

#include <gtest/gtest.h>

#include "config/layers.h"

namespace moldau::config {
namespace {

TEST(OwnTopics, RefuseOnlyChangesThatCouldEmptyThem) {
  const Values compact{{"cleanup.policy", "compact"}};
  const Values harmful{{"cleanup.policy", "delete"}, {"retention.ms", "5"}};
  const Values endless{{"cleanup.policy", "delete"}, {"retention.ms", "-1"}};
  using enum OwnRecords;
  struct Case {
    OwnRecords records;
    Values before;
    Values next;
    bool allowed = false;
  };
  const std::vector<Case> cases{
      {kCompacted, compact, harmful, false},
      {kCompacted, compact, {{"cleanup.policy", "compact,delete"}}, false},
      {kCompacted, compact, {}, false},
      {kCompacted, compact, {{"cleanup.policy", ""}}, true},
      {kCompacted, compact, {{"cleanup.policy", "compact"}, {"retention.ms", "5"}}, true},
      {kCompacted, {}, {{"remote.storage.enable", "true"}}, false},
      {kCompacted, {}, {{"segment.bytes", "2000000"}}, true},
      {kCompacted, harmful, {{"cleanup.policy", "delete"}, {"segment.ms", "9"}}, true},
      {kCompacted, harmful, compact, true},
      {kPruned, endless, harmful, false},
      {kPruned, endless, {{"cleanup.policy", "delete"}}, false},
      {kPruned, {}, compact, false},
      {kPruned, {}, {{"retention.bytes", "1000000"}}, false},
      {kPruned, harmful, endless, true},
      {kAuditTrail, {}, {{"retention.ms", "5"}}, false},
  };
  for (const Case& one : cases) {
    const auto checked = check_own_topic({"t", one.records, ""}, one.next, one.before);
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
