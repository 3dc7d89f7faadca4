#include "links/protection_plan.h"

#include <algorithm>
#include <array>
#include <string>

#include "config/protection_rules.h"

namespace moldau::links {
namespace {

struct NotedKey {
  std::string_view of_source;
  std::string_view note;  // frozen
};
constexpr std::array<NotedKey, 2> kNotedKeys = {
    {{config::kHoldsKey, "moldau.link.holds"}, {config::kMinRetentionKey, "moldau.link.min.ms"}}};

}  // namespace

void raise_protection(Change& change, const config::Values& own, const config::Values& theirs) {
  for (const auto& [key, value] : config::missing_protection(own, theirs)) {
    set(change, key, value);
    if (change.topic_id.is_zero()) continue;
    // An operator may have raised it further since, or have locked the minimum.
    expect_setting(change, key, config::text_at(own, key));
    if (key == config::kMinRetentionKey) {
      expect_setting(change, config::kRetentionLockKey,
                     config::text_at(own, config::kRetentionLockKey));
    }
  }
}

void note_source_protection(Change& change, const config::Values& mirror,
                            const config::Values& source) {
  const config::Values told = config::missing_protection({}, source);
  for (const NotedKey& key : kNotedKeys) {
    const std::string_view value = config::text_at(told, key.of_source);
    if (value == config::text_at(mirror, key.note)) continue;
    set(change, key.note, value.empty() ? std::nullopt : std::optional(value));
  }
}

config::Protection noted_source_protection(const config::Values& mirror) {
  config::Values source;
  for (const NotedKey& key : kNotedKeys) {
    if (const auto note = mirror.find(key.note); note != mirror.end())
      source[std::string(key.of_source)] = note->second;
  }
  return config::protection_of(source);
}

bool concerns_protection(std::string_view key) {
  return config::is_protection_key(key) || std::ranges::count(kNotedKeys, key, &NotedKey::note) > 0;
}

void inherit_protection(Change& creation, const config::Values& origin) {
  raise_protection(creation, {}, origin);
  if (!config::protection_of(origin).lock_end) return;
  // The controller takes no lock without one of the two rules for timestamps.
  for (const std::string_view key :
       {config::kRetentionLockKey, config::kTimestampTypeKey, config::kBackdatingKey}) {
    if (origin.contains(key)) set(creation, key, config::text_at(origin, key));
  }
}

}  // namespace moldau::links
