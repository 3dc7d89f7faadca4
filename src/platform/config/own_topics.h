// The topics that the cluster keeps for itself, and the settings that would empty them. The
// controller refuses such a setting. Brokers pass over one that a topic has stored or inherits.
// Pure; any loop.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "config/audit_topic.h"
#include "config/topic_config.h"
#include "config/value.h"

namespace moldau::config {

enum class OwnRecords : std::uint8_t {
  kCompacted,   // a coordinator needs the last record of each key
  kPruned,      // a coordinator needs all records that it has not deleted itself
  kAuditTrail,  // audit_topic.h
};

struct OwnTopic {
  std::string_view name;
  OwnRecords records;
  std::string_view content;  // for messages

  // Its coordinators find their state by the number of its partitions.
  [[nodiscard]] constexpr bool has_coordinators() const {
    return records != OwnRecords::kAuditTrail;
  }
};

inline constexpr std::array kOwnTopics{
    OwnTopic{"__consumer_offsets", OwnRecords::kCompacted, "groups and committed offsets"},
    OwnTopic{"__transaction_state", OwnRecords::kCompacted, "the state of transactions"},
    OwnTopic{"__share_group_state", OwnRecords::kPruned, "the state of share groups"},
    OwnTopic{kAuditTopic, OwnRecords::kAuditTrail, "the audit trail"},
};

// Null for a topic of the users.
[[nodiscard]] constexpr const OwnTopic* find_own_topic(std::string_view name) {
  const auto* found = std::ranges::find(kOwnTopics, name, &OwnTopic::name);
  return found == kOwnTopics.end() ? nullptr : found;
}

// The settings that a broker goes by.
[[nodiscard]] TopicConfig within_bounds(OwnRecords records, TopicConfig topic);

// Adds what a new topic must not inherit from brokers: those of Kafka and of older releases have no
// bounds.
void add_needed_settings(const OwnTopic& topic, Values& values);

// Only what differs from `before` is checked, so an older release's setting blocks no other change.
[[nodiscard]] std::expected<void, std::string> check_own_topic(const OwnTopic& topic,
                                                               const Values& next,
                                                               const Values& before);

}  // namespace moldau::config
