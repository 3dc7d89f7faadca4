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

  // Reports whether the replica has withdrawn, and is not repaired yet.
  [[nodiscard]] bool withdrawn() const;
  // Reports whether the controller can be told that this one replica is offline.
  [[nodiscard]] bool may_withdraw() const;
  // Gives up the replica's role and starts the repair. `cause` goes into the warning.
  void withdraw(std::string_view cause);
  // Withdraws and returns true if the log has lost records, and so must not take this role.
  [[nodiscard]] bool withdraws_for_loss(const metadata::Partition& registration);
  // Withdraws after a disk error, if the ISR can take acks=all without this replica.
  void append_failed(const storage::Error& error);
  // `spare`: the ISR is large enough for acks=all without this replica.
  void set_isr_has_spare(bool spare) { isr_has_spare_ = spare; }
  // Withdraws if the log reports lost records, and then calls seek_wanted().
  void check_for_loss(storage::Log& checked);

  // Reports whether the replica may lead without its lost records: no other replica is known to
  // have them, or unclean elections are allowed.
  [[nodiscard]] bool leads_with_loss() const { return leads_with_loss_; }
  // To be called when a check of tiered storage leaves the log without a loss.
  void loss_ended() { leads_with_loss_ = false; }

  // Notes in the log where fetched batches are only placeholders for records that the leader lost.
  void want_lost_records(std::span<const record::StoredBatch> batches);
  // Starts asking the other replicas for the records that the log lacks while it serves, if any.
  void seek_wanted();

 private:
  struct Repair;
  struct Seeking;

  // replica_repair.cc
  static rt::Task<> repair_of(ReplicaManager* replicas, base::TopicIdPartition id);
  rt::Task<> repair();
  // Returns the registration that shows the replica as offline; nothing if the partition stops.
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

  // Set if the replica was an offline follower when it withdrew. The metadata must show this
  // directory before a truncation, so that an ISR expansion in flight fails.
  std::optional<base::DirectoryId> fence_directory_;
  bool leads_with_loss_ = false;
  bool isr_has_spare_ = false;
  bool seeking_ = false;  // seek_wanted_of() is running
};

}  // namespace moldau::broker
