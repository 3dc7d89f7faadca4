// Gives a partition that does not exist yet the records of another, inside the store: the first
// step of a restore and of a fork. The new manifest is written last, so the step can be repeated.
// Loop 0.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "backup/job.h"
#include "base/ids.h"
#include "tier/manifest.h"

namespace moldau::backup {

struct Adoption {
  std::string from;  // prefixes
  std::string to;
  base::TopicName topic;  // the new one
  std::int32_t partitions = 0;
  // The old manifest is marked, and the new one names its objects. Else the store copies them.
  bool take_over = false;
  // An earlier run has begun that take-over, and no topic has come of it that could have deleted
  // objects. So one that is lost does not keep the others from being restored.
  bool resumes = false;
  // The old manifest was seen as State::kOff, and the restore names the partition as empty.
  bool was_off = false;
  std::int64_t switches = 0;  // a manifest that has seen fewer counts as off, too
  // Of a fork.
  base::Offset start{0};
  std::optional<base::Offset> end = std::nullopt;
};

// Yields the new manifest, which is empty where there is no old one. The job's steps are bytes.
rt::Task<Outcome<tier::Manifest>> adopt(Job* job, Adoption terms);

}  // namespace moldau::backup
