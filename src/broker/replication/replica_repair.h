// ReplicaRepair handles a replica whose log has lost records or takes no appends. The replica
// withdraws: it reports its directory as offline, so that the controller takes the leadership and
// the ISR membership from it. It then gets the lost records from other replicas, by the steps of
// replica/repair.h, and takes a role again. Used on the partition's loop only.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "metadata/image.h"
#include "record/validate.h"
#include "replication/partition_part.h"
#include "rt/task.h"
#include "storage/log_store.h"

namespace moldau::broker {

class ReplicaRepair : private PartitionPart {
 public:
  using PartitionPart::PartitionPart;

  // Reports whether the replica has withdrawn (reported itself offline in order to be repaired),
  // and is not repaired yet.
  [[nodiscard]] bool withdrawn() const;
  // Reports whether the controller can be told that this one replica is offline.
  [[nodiscard]] bool may_withdraw() const;
  // Reports the replica as offline, stops leading or following, and starts the repair. `cause` goes
  // into the warning that is logged.
  void withdraw(std::string_view cause);
  // Calls withdraw() and returns true if the log has lost records, and so must not take the role of
  // leader or follower that `registration` gives it.
  [[nodiscard]] bool withdraws_for_loss(const metadata::Partition& registration);
  // Calls withdraw() after a disk error, if the ISR can take acks=all without this replica.
  void append_failed(const storage::Error& error);
  // `spare`: the ISR is large enough for acks=all without this replica.
  void set_isr_has_spare(bool spare) { isr_has_spare_ = spare; }
  // Calls withdraw() if the log reports lost records, and then calls seek_wanted().
  void check_for_loss(storage::Log& checked);

  // Reports whether the replica may lead without its lost records: no other replica is known to
  // have them, or unclean elections are allowed.
  [[nodiscard]] bool leads_with_loss() const { return leads_with_loss_; }
  // Clears leads_with_loss(). Call it when the log no longer lacks records after it has been
  // compared with tiered storage.
  void loss_ended() { leads_with_loss_ = false; }

  // Finds the placeholders among the fetched `batches`: control batches that stand for records that
  // the leader has lost. It adds their offsets to storage::Log::wanted(), so that seek_wanted()
  // asks the other replicas for those records.
  void want_lost_records(std::span<const record::StoredBatch> batches);
  // Starts a task that asks the other replicas for the lost records in storage::Log::wanted(), if
  // there are any. The replica keeps serving meanwhile.
  void seek_wanted();

 private:
  struct Repair;
  struct Seeking;

  // replica_repair.cc
  static rt::Task<> repair_of(ReplicaManager* replicas, base::TopicIdPartition id);
  rt::Task<> repair();
  // Waits until the metadata shows the replica as offline, and returns the partition's metadata.
  // Returns nullopt if the partition stops first.
  rt::Task<std::optional<metadata::Partition>> wait_until_offline();
  // Takes one step of the repair. Returns true when the replica may take a role again.
  rt::Task<bool> repair_loss(metadata::Partition registration, Repair* repair);
  // Returns false when the log cannot list its holes (ranges of lost offsets) at present.
  rt::Task<bool> look_for_holes(Repair* repair);
  rt::Task<> fill_from_others(Repair* repair);
  // Fills the holes with the leader's records, or else truncates the log so that it fetches them.
  rt::Task<> repair_from_leader(base::BrokerId leader, Repair* repair);
  rt::Task<> repeat_return_for_kafka();
  static rt::Task<> settle_loss_of(ReplicaManager* replicas, base::TopicIdPartition id);
  [[nodiscard]] std::vector<base::BrokerId> other_replicas() const;

  // replica_repair_holes.cc
  static rt::Task<> seek_wanted_of(ReplicaManager* replicas, base::TopicIdPartition id);
  rt::Task<> seek_once(Seeking* seeking);

  // An offline directory id that the metadata must show for this replica before the repair
  // truncates the log. Reporting it makes an ISR expansion fail that may be in flight for the
  // replica. It is set only if the replica was following, and already offline, when it withdrew.
  std::optional<base::DirectoryId> fence_directory_;
  bool leads_with_loss_ = false;
  bool isr_has_spare_ = false;
  bool seeking_ = false;  // seek_wanted_of() is running
};

}  // namespace moldau::broker
