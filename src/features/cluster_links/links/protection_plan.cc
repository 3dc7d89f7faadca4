#include "links/protection_plan.h"

#include "config/protection_rules.h"

namespace moldau::links {

void raise_protection(Change& change, const config::Values& own, const config::Values& theirs) {
  for (const auto& [key, value] : config::missing_protection(own, theirs)) {
    set(change, key, value);
    // An operator may have raised it further since.
    if (!change.topic_id.is_zero()) expect_setting(change, key, config::text_at(own, key));
  }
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
