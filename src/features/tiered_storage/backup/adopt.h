// Gives a partition that does not exist yet the records of another partition, inside the store.
// This is the first step of a restore and of a fork. The new manifest is written last, so the step
// can be repeated. Loop 0.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "backup/job.h"
#include "base/ids.h"
#include "tier/manifest.h"

namespace moldau::backup {

struct Adoption {
  // The key prefixes of the old partition and of the new one.
  std::string from;
  std::string to;
  // The name of the new topic.
  base::TopicName topic;
  std::int32_t partitions = 0;
  // If true, the old manifest is marked as taken over, and the new one names the old objects. If
  // false, the objects are copied inside the store.
  bool take_over = false;
  // True if an earlier run has begun this take-over, and created no topic that could have deleted
  // objects. A missing object then does not keep the others from being restored.
  bool resumes = false;
  // True if the old manifest was seen as State::kOff, so that the restore reports the partition as
  // empty.
  bool was_off = false;
  // The topic's metadata::tier_switches(). A manifest with a lower number counts as off, too.
  std::int64_t switches = 0;
  // The offset range that a fork takes. A restore sets no `end`.
  base::Offset start{0};
  std::optional<base::Offset> end = std::nullopt;
};

// Returns the new manifest, which is empty if there is no old one. The job's progress is counted in
// bytes.
rt::Task<Outcome<tier::Manifest>> adopt(Job* job, Adoption terms);

}  // namespace moldau::backup
