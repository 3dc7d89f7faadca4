#include "metadata/reserved_topics.h"

#include <string>

#include <gtest/gtest.h>

namespace moldau::metadata {
namespace {

// The initials of the uses that are refused.
std::string refused_uses(std::string_view name, std::string_view client_id, bool auditing) {
  using enum TopicUse::Kind;
  std::string refused;
  for (const auto& [kind, initial] :
       {std::pair(kWrite, 'w'), {kTrim, 't'}, {kDelete, 'd'}, {kEndTiering, 'e'}}) {
    if (check_use(*reserved_row(name), {kind, client_id, auditing})) refused += initial;
  }
  return refused;
}

TEST(ReservedTopics, BanUsesByRow) {
  for (const auto* name : {"__consumer_offsets", "__transaction_state", "__share_group_state"}) {
    EXPECT_EQ(refused_uses(name, "app", true), "wt");
    EXPECT_EQ(refused_uses(name, "__admin_client", true), "t");
    EXPECT_TRUE(is_internal_topic(name) && is_clusters_own(name));
  }
  EXPECT_EQ(reserved_row("__transaction_state")->records, config::OwnRecords::kCompacted);
  EXPECT_EQ(refused_uses(config::kAuditTopic, "__admin_client", false), "wt");
  EXPECT_EQ(refused_uses(config::kAuditTopic, "__admin_client", true), "wtde");
  EXPECT_TRUE(is_clusters_own(config::kAuditTopic) && !is_internal_topic(config::kAuditTopic));
  EXPECT_EQ(refused_uses(kSchemasTopic, "__admin_client", false), "wtd");
}

TEST(ReservedTopics, LeaveSchemasToAnotherRegistry) {
  EXPECT_FALSE(check_reserved(Image(), kSchemasTopic, {TopicUse::Kind::kWrite}));
  EXPECT_FALSE(is_clusters_own(kSchemasTopic));
}

}  // namespace
}  // namespace moldau::metadata
