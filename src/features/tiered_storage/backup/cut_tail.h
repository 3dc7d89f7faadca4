// Truncates a restored partition before its first commit marker beyond the cut, the end offsets
// that split no transaction. The committed records that it loses, its tail, are first copied to a
// topic in the rescue folder, as non-transactional records. Each step can be repeated until the
// partition has a leader. Loop 0.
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
  // The key prefix of the restored partition's manifest.
  std::string prefix;
};

struct CutPartition {
  tier::Manifest manifest;
  std::int64_t records_aside = 0;
  // A clause that says why the partition keeps commits beyond the cut. Empty if nothing is in the
  // way.
  std::string obstacle;
};

// Truncates the new manifest at the cut, and saves its tail. The old cluster must have a cut.
rt::Task<Outcome<CutPartition>> end_at_cut(Job* job, TailTerms terms, tier::Manifest adopted);

// Returns the offset at which end_at_cut() would end the partition, but no less than `from`. It
// changes nothing.
rt::Task<objects::Result<base::Offset>> find_end_at_cut(Job* job, TailTerms terms,
                                                        tier::Manifest manifest, base::Offset from);
// Adds empty partitions to the tails' topic in the rescue folder, so that it lacks none. Call it
// only if some partition has a tail.
rt::Task<Outcome<void>> complete_tails(Job* job, TailTerms terms);
[[nodiscard]] std::string tails_name(const OldTopic& topic, base::Timestamp cut_time);

}  // namespace moldau::backup
