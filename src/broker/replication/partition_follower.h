// PartitionFollower is a follower's side of replication: it joins the ReplicaFetcher of its leader,
// and appends what that fetches. It is a member of its Partition in every role, and used on that
// partition's loop only.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "base/ids.h"
#include "metadata/image.h"
#include "record/validate.h"
#include "replication/partition_part.h"
#include "rt/task.h"
#include "storage/log_store.h"

namespace moldau::broker {

class ReplicaFetcher;
class ReplicationThrottle;

class PartitionFollower : private PartitionPart {
 public:
  using PartitionPart::PartitionPart;

  // Notes whether the replica is in the ISR, and whether a reassignment is adding it.
  void note_registration(const metadata::Partition& registration);
  // Removes the partition from its present ReplicaFetcher. If the replica is now a follower and has
  // a leader, adds the partition to the fetcher for that leader.
  void change_fetcher();
  // Returns null while the replica follows no leader.
  [[nodiscard]] ReplicaFetcher* fetcher() const { return fetcher_; }

  // Returns when the log is loaded and all of it is durable.
  rt::Task<storage::Result<void>> prepare_to_follow();
  // Appends batches that were fetched from the leader. The elements of `batches` are moved from.
  [[nodiscard]] storage::Result<void> append_fetched(std::span<record::StoredBatch> batches);
  void set_leader_high_watermark(base::Offset offset);
  // Returns how many offsets lie between the log's end and the high watermark of the leader's last
  // response. Nothing before the first one.
  [[nodiscard]] std::optional<std::int64_t> lag() const;
  // Returns the throttle for fetched records that begin at this offset, or null if none applies.
  [[nodiscard]] ReplicationThrottle* throttle_from(base::Offset from) const;
  // Reports whether a throttle applies to the next fetch.
  [[nodiscard]] bool is_throttled() const;

  // Reports whether the metadata has this replica in the ISR.
  [[nodiscard]] bool in_isr() const { return in_isr_; }
  // Reports whether consumers may read here although another replica leads.
  [[nodiscard]] bool serves_consumers() const;

 private:
  // Reports whether moldau.balance.rate applies. Once it does, it does until the move ends.
  [[nodiscard]] bool is_paced() const;

  ReplicaFetcher* fetcher_ = nullptr;
  // The leader's high watermark when this replica, which is being added, began to copy.
  base::Offset copy_end_ = base::kNoOffset;
  base::Offset leader_high_watermark_ = base::kNoOffset;
  bool being_added_ = false;  // a reassignment is adding this replica
  bool paced_ = false;
  bool in_isr_ = false;
};

}  // namespace moldau::broker
