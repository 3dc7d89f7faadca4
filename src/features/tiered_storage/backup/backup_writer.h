// BackupWriter puts the metadata and the groups' offsets into the store. The serving broker with
// the lowest id does so by itself while some topic is tiered; `moldau tier sync` has any broker do
// it. A writer lists the backups, then learns the newest metadata, and then writes the next number
// only if that is absent: so a deposed writer cannot put older metadata behind newer. Loop 0.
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
#include "backup/shelf.h"
#include "rt/scope.h"
#include "rt/sync.h"

namespace moldau::backup {

// The newest backup that this cluster has written, of a shelf that was listed. Without one, its
// life is the first that is free.
rt::Task<Outcome<NewestBackup>> own_backup(broker::BrokerServices* node, Shelf* shelf);

// When the offsets of the coordinator that has been silent longest were read; 0 for never.
[[nodiscard]] base::Timestamp offsets_time(const wire::TierBackup& backup);

class BackupWriter {
 public:
  BackupWriter(broker::BrokerServices& node, cuts::Cuts& taker);

  void image_applied();
  void stop() { scope_.stop(); }
  rt::Task<> join() { co_await scope_.join(); }

  // Yields the partitions of __consumer_offsets that did not respond. Their groups are in the new
  // backup as they were in the last. With `if_changed`, a backup that is still current stays.
  rt::Task<Outcome<std::vector<std::int32_t>>> write(objects::Limit limit, bool if_changed = false);
  // Of the last backup that this broker has written.
  [[nodiscard]] const RenewedCuts& last_cuts() const { return cuts_; }

  void check_health(broker::Health& health) const;
  [[nodiscard]] broker::MetricFamilies metrics() const;

 private:
  [[nodiscard]] bool is_due_here() const;
  rt::Task<> keep_writing();
  // Nothing when another writer was first.
  rt::Task<Outcome<std::optional<std::vector<std::int32_t>>>> write_once(objects::Limit limit,
                                                                         bool if_changed);

  broker::BrokerServices* node_;
  cuts::Cuts* taker_;
  RenewedCuts cuts_;
  rt::Signal changed_;
  broker::ImagePtr seen_;
  // Newest first. A topic may come and go between two backups, and its objects go only later.
  std::deque<base::TopicId> deleted_;
  bool outdated_ = false;
  bool running_ = false;
  base::Timestamp written_{0};  // when the last whole backup began, or this broker's turn
  std::optional<base::Instant> new_life_at_;  // while no backup of the last life can be read
  std::string problem_;
  std::uint64_t failures_ = 0;
  rt::Scope scope_;  // last: its frame uses the members above
};

}  // namespace moldau::backup
