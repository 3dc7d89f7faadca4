// The topic of the audit trail, and the bounds on its settings that keep the trail working. The
// controller refuses a setting outside the bounds. Brokers apply the bounds whatever the topic has
// stored or inherits. Pure; any loop.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "config/topic_config.h"
#include "config/value.h"

namespace moldau::config {

// Clients can read the audit topic like any other, but cannot produce to it.
inline constexpr std::string_view kAuditTopic = "__moldau_audit";
inline constexpr std::string_view kAuditPartitionsWarning =
    "the audit trail uses only partition 0 of __moldau_audit, so further partitions stay empty";

// This file in a data directory has a line for each loss of data that a command accepted while the
// node was stopped. The node's next start adds them to the audit trail. The name is frozen.
inline constexpr std::string_view kAuditNotesFile = "moldau.audit-notes";

// Returns the settings with which the audit topic is created.
[[nodiscard]] Values audit_topic_settings();

// Returns the settings nearest to `topic` under which the audit topic accepts every entry, and
// keeps it long enough to be read.
[[nodiscard]] TopicConfig within_audit_bounds(TopicConfig topic);

// Returns an error if a setting in `next` is outside the bounds. Only settings that differ from
// `before` are checked, so one that an older release stored blocks no other change.
[[nodiscard]] std::expected<void, std::string> check_audit_topic(const Values& next,
                                                                 const Values& before);

}  // namespace moldau::config
