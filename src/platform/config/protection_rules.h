// The two halves of a topic's protection: a clamp of the settings by which brokers remove records,
// and the rules for requests. Each half is a table, so that protection_search_test.cc can take out
// one row after the other. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/time.h"
#include "config/protection.h"
#include "config/topic_config.h"
#include "config/value.h"

namespace moldau::config {

inline constexpr std::size_t kHoldsMax = 100;  // of one topic
inline constexpr std::size_t kHoldNameBytesMax = 100;
// How far a record's timestamp may lie in the past when a locked topic takes it.
inline constexpr base::Milliseconds64 kLockedBackdatingMax{86'400'000};
// One of the two keeps a producer's clock from defeating a lock.
inline constexpr std::string_view kTimestampTypeKey = "message.timestamp.type";
inline constexpr std::string_view kBackdatingKey = "message.timestamp.before.max.ms";

[[nodiscard]] std::span<const ProtectionClamp> protection_clamps();

// Returns the settings that a broker applies: under them neither retention, nor compaction, nor the
// tier removes a protected record. resolve_topic() leaves this out, since backups store its result.
[[nodiscard]] ProtectedConfig protect(
    TopicConfig topic, std::span<const ProtectionClamp> clamps = protection_clamps());

// What somebody asks for. The settings are those that are set on the topic itself.
struct ProtectedRequest {
  enum class Kind : std::uint8_t { kConfigure, kDelete, kTrim };

  Kind kind;
  std::string_view topic;
  const Values& before;   // empty for a new topic
  const Values& after;    // of kConfigure; otherwise as `before`
  bool releases = false;  // the request changes the holds by SUBTRACT
  // A link creates the topic for the records of another one, whose notice has begun earlier.
  bool inherits = false;
  // The bounds of the cluster's time. The earlier one is 0 while that time is unknown.
  base::Timestamp earliest{0};
  base::Timestamp latest{0};
};

// A rule returns why it refuses the request. Each such text names a key of the protection.
using ProtectionRule = std::optional<std::string> (*)(const ProtectedRequest& request);
[[nodiscard]] std::span<const ProtectionRule> protection_rules();

// Returns the first refusal. Its error code is POLICY_VIOLATION.
[[nodiscard]] std::optional<std::string> check_protection(
    const ProtectedRequest& request, std::span<const ProtectionRule> rules = protection_rules());

// Checks what the table of keys cannot: the names of the holds, and the form of the lock.
[[nodiscard]] std::expected<void, std::string> check_protection_values(const Values& topic);
[[nodiscard]] std::expected<void, std::string> check_hold_name(std::string_view name);

// Returns the settings that give a topic with the settings `own` all holds and at least the minimum
// of a topic with the settings `other`. It is empty if nothing is missing, and never has a lock.
[[nodiscard]] Values missing_protection(const Values& own, const Values& other);

}  // namespace moldau::config
