#include "survey/protection_text.h"

#include "base/iso_text.h"
#include "base/text.h"
#include "survey/units.h"

namespace moldau::survey {

std::string protection_text(const config::Protection& protection, base::Timestamp now) {
  std::string text;
  const auto add = [&text](const std::string& part) { base::append_listed(text, part, "; "); };
  if (protection.is_held()) add("held by " + base::join(protection.holds) + " until released");
  if (protection.minimum.count() == 0) add("no deletion and no trim");
  if (protection.minimum.count() > 0) {
    const std::string ms = std::to_string(protection.minimum.count());
    const std::string spoken = spoken_value(config::kMinRetentionKey, ms);
    add("each record stays at least " + (spoken.empty() ? ms + " ms" : spoken));
  }
  if (protection.minimum.count() < 0) return text;
  if (!protection.lock_end) {
    add("not locked");
  } else if (protection.lock_end == config::kEndlessLock) {
    add("locked without an end");
  } else {
    add((protection.is_locked(now) ? "locked until " : "the lock ended at ") +
        base::iso_text(*protection.lock_end));
  }
  return text;
}

}  // namespace moldau::survey
