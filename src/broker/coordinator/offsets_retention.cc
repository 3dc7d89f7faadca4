#include "coordinator/offsets_retention.h"

#include <algorithm>
#include <cstdint>

#include "config/protection_rules.h"

namespace moldau::broker {

base::Milliseconds64 retention_of_records(const config::TopicConfig& topic) {
  const base::Milliseconds64 time = config::protect(topic).retention_time;
  const bool expires = topic.cleanup_delete && topic.unreadable_key.empty() && time.count() >= 0;
  return expires ? time : base::Milliseconds64::max();
}

base::Milliseconds64 affordable_retention(base::Milliseconds64 shortest, double fill) {
  if (fill <= 0.5) return base::Milliseconds64::max();
  // It halves with each further 64th, and so reaches `shortest` before an alert fires.
  const auto doublings = static_cast<int>(std::max(0.0, 41 - (fill * 64)));
  return shortest * (std::int64_t{1} << doublings);
}

}  // namespace moldau::broker
