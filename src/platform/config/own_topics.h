// The settings that would empty a topic that the cluster keeps for itself. The controller refuses
// such a setting. Brokers pass over one that a topic has stored or inherits. The topics are listed
// in metadata/reserved_topics.h. Pure; any loop.
#pragma once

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
};

// The settings that a broker goes by.
[[nodiscard]] TopicConfig within_bounds(OwnRecords records, TopicConfig topic);

// Adds what a new topic must not inherit from brokers: those of Kafka and of older releases have no
// bounds.
void add_needed_settings(OwnRecords records, Values& values);

// Only what differs from `before` is checked, so an older release's setting blocks no other change.
[[nodiscard]] std::expected<void, std::string> check_own_topic(const OwnTopic& topic,
                                                               const Values& next,
                                                               const Values& before);

}  // namespace moldau::config
