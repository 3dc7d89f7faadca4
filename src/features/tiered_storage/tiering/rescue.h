// Records that a manifest is about to give up may be the only copy of acknowledged ones. They
// become a topic of their own in the cluster's rescue folder, which no broker deletes, and which a
// restore takes for another cluster. The loop of the Tier.
#pragma once

#include <string>
#include <vector>

#include "storage/log.h"
#include "tiering/orphans.h"
#include "tiering/tier.h"

namespace moldau::tiering {

// Neither retention nor compaction may take what comes back. A residency rule stays.
void use_rescue_settings(tier::Manifest& manifest);

// Copies the objects with the offsets from `from` on, which lies in the manifest, and yields that
// topic's name. A repeated call goes on where the last one ended. Absent objects are left out.
[[nodiscard]] rt::Task<Result<base::TopicName>> rescue(Tier* tier, base::TopicIdPartition id,
                                                       tier::Manifest manifest, base::Offset from,
                                                       rt::StopToken token);

// The same for what orphans have behind the manifest's end, unless the log has it too.
[[nodiscard]] rt::Task<Result<void>> rescue_last_uploads(Tier* tier, base::TopicIdPartition id,
                                                         storage::Log* log, tier::Manifest manifest,
                                                         rt::StopToken token);

// Sets the records of one partition's orphans aside, each once. Those that follow each other become
// one topic. A repeated run finds what an earlier one has made, and what rescue() has. After an
// error it is of no use.
class OrphanRescue {
 public:
  struct Terms {
    rt::Loop* loop = nullptr;
    objects::Store* store = nullptr;
    objects::Limit limit;
    std::string cluster_id;
    base::PartitionIndex partition{0};
    const tier::Manifest* source = nullptr;  // for the topic's name and settings
  };
  explicit OrphanRescue(Terms terms) : terms_(std::move(terms)) {}

  // In the order of their keys. One of its batches has the offset.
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
