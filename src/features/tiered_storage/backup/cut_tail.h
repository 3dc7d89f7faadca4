// Ends a partition that a restore has adopted before its first commit marker beyond the cut. The
// committed records that it loses so become plain records of a topic in the rescue folder first.
// Each step can be repeated until the partition has a leader. Loop 0.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "backup/job.h"
#include "backup/old_cluster.h"

namespace moldau::backup {

struct TailTerms {
  const OldCluster* old = nullptr;
  const StoredTopic* topic = nullptr;
  std::size_t partition = 0;
  std::string prefix;  // of the adopted manifest
};

struct CutPartition {
  tier::Manifest manifest;
  std::int64_t records_aside = 0;
  std::string obstacle;  // a clause: why it keeps commits beyond the cut
};

// Only if the old cluster has a cut.
rt::Task<Outcome<CutPartition>> end_at_cut(Job* job, TailTerms terms, tier::Manifest adopted);

// Where end_at_cut() would end the partition, but not below `from`. It changes nothing.
rt::Task<objects::Result<base::Offset>> find_end_at_cut(Job* job, TailTerms terms,
                                                        tier::Manifest manifest, base::Offset from);
// Gives the topic in the rescue folder the partitions that it lacks. Only if it has any.
rt::Task<Outcome<void>> complete_tails(Job* job, TailTerms terms);
[[nodiscard]] std::string tails_name(const OldTopic& topic, base::Timestamp cut_time);

}  // namespace moldau::backup
