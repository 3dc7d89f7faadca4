// Saves records that a manifest is about to drop, since they may be the only copy of acknowledged
// ones. They become a topic of their own in the object store's folder CLUSTER-ID.rescued, the
// rescue folder. No broker deletes that folder, and a restore treats it like the folder of another
// cluster. Runs on the loop of the Tier.
#pragma once

#include <string>
#include <vector>

#include "storage/log.h"
#include "tiering/orphans.h"
#include "tiering/tier.h"

namespace moldau::tiering {

// Gives the manifest the settings of a rescued topic, under which neither retention nor compaction
// deletes a record. A residency rule is kept.
void use_rescue_settings(tier::Manifest& manifest);

// Copies the objects with the offsets from `from` on to the rescue folder, and returns the name of
// the topic there. `from` must lie in the manifest. A repeated call continues where the last one
// ended. Absent objects are left out.
[[nodiscard]] rt::Task<Result<base::TopicName>> rescue(Tier* tier, base::TopicIdPartition id,
                                                       tier::Manifest manifest, base::Offset from,
                                                       rt::StopToken token);

// Returns whether a topic of the rescue folder has its name from `topic`.
[[nodiscard]] bool is_rescued_from(const base::TopicName& rescued, const base::TopicName& topic);

// Rescues the records beyond the manifest's end that are in orphans (objects that no manifest
// names), unless the log has them too.
[[nodiscard]] rt::Task<Result<void>> rescue_last_uploads(Tier* tier, base::TopicIdPartition id,
                                                         storage::Log* log, tier::Manifest manifest,
                                                         rt::StopToken token);

// Copies the records of one partition's orphans to the rescue folder, each record once. Consecutive
// orphans become one topic. A repeated run finds what an earlier run or rescue() has copied. After
// an error, this object is unusable.
class OrphanRescue {
 public:
  struct Terms {
    rt::Loop* loop = nullptr;
    objects::Store* store = nullptr;
    objects::Limit limit;
    std::string cluster_id;
    base::PartitionIndex partition{0};
    // The manifest that supplies the topic's name and settings.
    const tier::Manifest* source = nullptr;
  };
  explicit OrphanRescue(Terms terms) : terms_(std::move(terms)) {}

  // Rescues the orphan's records from `from` on. One of its batches must hold that offset. Add
  // orphans in the order of their keys.
  [[nodiscard]] rt::Task<Result<void>> add(const Orphan* orphan, base::Offset from);

 private:
  struct Range {
    Archive archive;
    Stored stored;
  };

  rt::Task<Result<void>> add_unbroken(const Orphan* orphan, base::Offset from);
  rt::Task<Result<void>> append(Range* range, const Orphan* orphan, base::Offset from) const;

  Terms terms_;
  std::vector<Range> ranges_;
};

}  // namespace moldau::tiering
