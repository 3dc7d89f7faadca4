// BackupWriter backs up the metadata and the groups' offsets to the store. The active broker with
// the lowest id does so periodically while some topic is tiered, and `moldau tier sync` can have
// any broker do it. A writer lists the backups, then catches up with the newest metadata, and then
// writes the next number only if that is absent. So a deposed writer cannot put older metadata
// after newer. Loop 0.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "apis/broker_services.h"
#include "apis/health.h"
#include "apis/metric_family.h"
#include "backup/backup_cuts.h"
#include "backup/backup_folder.h"
#include "rt/scope.h"
#include "rt/sync.h"

namespace moldau::backup {

// Returns the newest backup that this cluster has written. The folder must have been listed. If
// there is no such backup, the result's `life` is the next unused backup generation.
rt::Task<Outcome<NewestBackup>> own_backup(broker::BrokerServices* node,
                                           BackupFolder* backup_folder);

// Returns when the backup's oldest group offsets were read, which are those of the coordinator that
// has not responded for longest. 0 means never.
[[nodiscard]] base::Timestamp offsets_time(const wire::TierBackup& backup);

class BackupWriter {
 public:
  BackupWriter(broker::BrokerServices& node, cuts::Cuts& taker);

  void image_applied();
  void stop() { scope_.stop(); }
  rt::Task<> join() { co_await scope_.join(); }

  // Writes a backup, and returns the partitions of __consumer_offsets that did not respond. The new
  // backup has their groups as they were in the previous one. With `if_changed`, nothing is written
  // if the previous backup is still current.
  rt::Task<Outcome<std::vector<std::int32_t>>> write(objects::Limit limit, bool if_changed = false);
  // Returns the result of renew_cuts() (backup_cuts.h) for the last backup that this broker has
  // written.
  [[nodiscard]] const RenewedCuts& last_cuts() const { return cuts_; }

  void check_health(broker::Health& health) const;
  [[nodiscard]] broker::MetricFamilies metrics() const;

 private:
  [[nodiscard]] bool is_due_here() const;
  rt::Task<> keep_writing();
  // Makes one attempt of write(). Returns nullopt if another writer was first.
  rt::Task<Outcome<std::optional<std::vector<std::int32_t>>>> write_once(objects::Limit limit,
                                                                         bool if_changed);

  broker::BrokerServices* node_;
  cuts::Cuts* taker_;
  RenewedCuts cuts_;
  rt::Signal changed_;
  broker::ImagePtr seen_;
  // The ids of deleted topics, newest first, for the next backup to list. They are tracked here
  // because a topic may be created and deleted between two backups, and its objects are deleted
  // only later.
  std::deque<base::TopicId> deleted_;
  bool outdated_ = false;
  bool running_ = false;
  // When the last complete backup began, or else when this broker became the writer.
  base::Timestamp written_{0};
  // When to start a new backup generation (see BackupFolder). It is set while no backup of the last
  // generation can be read.
  std::optional<base::Instant> new_life_at_;
  std::string problem_;
  std::uint64_t failures_ = 0;
  // Declared last, because its coroutine uses the members above.
  rt::Scope scope_;
};

}  // namespace moldau::backup
