#include "config/protection.h"

#include <algorithm>
#include <set>

#include "base/number_text.h"
#include "base/text.h"
#include "config/internal/known_values.h"
#include "config/link_settings.h"

namespace moldau::config {

Protection protection_of(const Values& topic) {
  Protection protection;
  protection.holds = split_list(text_at(topic, kHoldsKey));
  std::set<std::string> seen;
  std::erase_if(protection.holds,
                [&](const std::string& name) { return name.empty() || !seen.insert(name).second; });
  if (const auto text = topic.find(kMinRetentionKey); text != topic.end()) {
    const auto value = internal::known_value(Scope::kTopic, kMinRetentionKey, text->second);
    const auto* ms = value ? std::get_if<std::int64_t>(&*value) : nullptr;
    protection.minimum = ms == nullptr ? base::Milliseconds64::max() : base::Milliseconds64(*ms);
  }
  if (const auto lock = base::trim(text_at(topic, kRetentionLockKey));
      !lock.empty() && lock != "false") {
    protection.lock_end = base::Timestamp(base::parse_integer(lock).value_or(INT64_MAX));
  }
  return protection;
}

}  // namespace moldau::config
