// Gives a partition that does not exist yet the records of another partition, inside the object
// store. This is the first step of a restore, and of a fork (a new topic with another topic's
// records). The new manifest is written last, so the step can be repeated. Loop 0.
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
  // If true, the new partition takes ownership of the old objects: its manifest names them, and the
  // old manifest is marked as taken over. If false, the objects are copied inside the store.
  bool take_over = false;
  // True if an earlier run of the restore has begun to take over these objects, and created no
  // topic that could have deleted some. A missing object then does not keep the others from being
  // restored.
  bool resumes = false;
  // True if the restore has found no old manifest, or one that says that tiered storage was turned
  // off (State::kOff), and so reports the partition as empty.
  bool was_off = false;
  // The topic's metadata::tier_switches(), a counter that rises when its tiered storage is turned
  // off. With `was_off`, a manifest with a lower value is treated like one in State::kOff.
  std::int64_t switches = 0;
  // The range of the old partition's offsets that a forked topic gets. A restore sets no `end`.
  base::Offset start{0};
  std::optional<base::Offset> end = std::nullopt;
};

// Returns the new manifest, which is empty if there is no old one. The job's progress is counted in
// bytes.
rt::Task<Outcome<tier::Manifest>> adopt(Job* job, Adoption terms);

}  // namespace moldau::backup
