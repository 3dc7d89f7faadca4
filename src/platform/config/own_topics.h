// Bounds on the settings that would delete the records of an internal topic. The controller refuses
// such a setting. Brokers ignore one that a topic has stored or inherits.
// metadata/reserved_topics.h lists the topics. Pure; any loop.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "config/audit_topic.h"
#include "config/topic_config.h"
#include "config/value.h"

namespace moldau::config {

// Says which records of an internal topic must be kept, and so which cleanup and retention settings
// the topic may have.
enum class OwnRecords : std::uint8_t {
  kCompacted,   // a coordinator needs the last record of each key
  kPruned,      // a coordinator needs all records that it has not deleted itself
  kAuditTrail,  // the bounds of audit_topic.h apply
};

struct OwnTopic {
  std::string_view name;
  OwnRecords records;
  std::string_view content;  // what the topic holds, in words for error messages
};

// Returns the settings that a broker applies to an internal topic: those of `topic`, corrected so
// that the records that `records` names are kept. A coordinator's topic can only be compacted
// (kCompacted) or has unlimited retention (kPruned); it also has no link settings and, if tiered,
// no local retention limit. For kAuditTrail, see within_audit_bounds().
[[nodiscard]] TopicConfig within_bounds(OwnRecords records, TopicConfig topic);

// Adds to `values`, the settings of a new internal topic, the cleanup.policy and retention that its
// records need, unless they are set already. The topic must not inherit these from the brokers,
// because brokers of Apache Kafka do not apply within_bounds().
void add_needed_settings(OwnRecords records, Values& values);

// Returns an error if changing the topic's settings from `before` to `next` could delete records
// that must be kept, or breaks another limit on an internal topic (see OwnRecords). Only settings
// that differ from `before` are checked, so one that an older release stored blocks no other
// change.
[[nodiscard]] std::expected<void, std::string> check_own_topic(const OwnTopic& topic,
                                                               const Values& next,
                                                               const Values& before);

}  // namespace moldau::config
