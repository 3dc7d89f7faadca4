// Truncates a restored partition before its first commit marker beyond the cut, the end offsets
// that split no transaction. The committed records that it loses, its tail, are first copied as
// non-transactional records to a topic in the store's rescue folder, CLUSTER-ID.rescued. Each step
// can be repeated until the partition has a leader. Loop 0.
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
  // A clause that says why the partition could not be truncated, and so keeps commits beyond the
  // cut. Empty if nothing prevented the truncation.
  std::string obstacle;
};

// Truncates `adopted`, the restored partition's manifest, at the cut (end offsets that split no
// transaction). It first saves the committed records that this removes. OldCluster::cut must be
// set.
rt::Task<Outcome<CutPartition>> end_at_cut(Job* job, TailTerms terms, tier::Manifest adopted);

// Names it as a loss if the partition has transactions and the cut does not cover it. It changes
// nothing, so TailTerms::prefix may be the old cluster's.
rt::Task<> check_cut_covers(Job* job, TailTerms terms, tier::Manifest manifest);

// Adds empty partitions to the topic in CLUSTER-ID.rescued that keeps the records which
// end_at_cut() has removed, so that this topic lacks no partition. Call it only if some partition
// has such records.
rt::Task<Outcome<void>> complete_tails(Job* job, TailTerms terms);
[[nodiscard]] std::string tails_name(const OldTopic& topic, base::Timestamp cut_time);

}  // namespace moldau::backup
