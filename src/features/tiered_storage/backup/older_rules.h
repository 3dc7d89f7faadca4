// OlderRules serves a cluster that runs on a copy of another cluster's disks. It compares the rules
// (ACLs, users, retention) inherited from those disks with the rules in the original cluster's last
// backup. It also tells each partition how far to take records from the store: up to that backup's
// cut, a set of end offsets that splits no transaction. The file moldau.tier-inherited keeps the
// inherited rules over restarts. Loop 0, except for the calls from partitions.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "apis/broker_services.h"
#include "backup/backup_folder.h"
#include "backup/rules.h"
#include "backup/way_back.h"
#include "rt/scope.h"
#include "rt/sync.h"
#include "tiering/original.h"

namespace moldau::backup {

inline constexpr std::string_view kWaitsForRules =
    "a partition does not serve, because the store has newer records, and the original had "
    "stricter rules for them than these disks";

class OlderRules final : public tiering::Original {
 public:
  // The actions that the operator has to take, as clauses.
  struct Steps {
    // Actions needed before the topic gets the store's newer records.
    std::set<std::string> to_go_on;
    // Actions needed before this cluster becomes the store's owner (`--take-over`), after which the
    // topic's settings apply to the records in the store.
    std::set<std::string> to_take_over;
  };

  explicit OlderRules(broker::BrokerServices& node);

  rt::Task<> start();
  void image_applied();
  void stop();
  rt::Task<> join() { co_await scope_.join(); }

  // Reads the last backup of the cluster whose disks were copied, and chooses which of its cuts
  // (end offsets that split no transaction) the partitions continue to. The calls below use the
  // result.
  rt::Task<objects::Result<void>> look(objects::Limit limit);
  [[nodiscard]] Steps steps_for(const Topic& topic) const;
  [[nodiscard]] const Rules& inherited() const { return inherited_; }
  [[nodiscard]] std::shared_ptr<const WayBack> way_back() const { return way_back_; }

  rt::Task<objects::Result<void>> check_rules(rt::Loop* loop, Topic topic) override;
  rt::Task<objects::Result<base::Offset>> end_for(rt::Loop* loop, Resumption log) override;
  rt::Task<objects::Result<bool>> has_kept_more(rt::Loop* loop, Topic topic) override;

 private:
  [[nodiscard]] std::string path() const;
  rt::Task<> note_inherited();
  rt::Task<Outcome<void>> read_original(BackupFolder* backup_folder);
  [[nodiscard]] config::Values needed_by(const config::Values& settings, const Topic& topic) const;
  rt::Task<objects::Result<void>> check_on_loop0(Topic topic);
  rt::Task<objects::Result<base::Offset>> end_unnoticed(Resumption log);
  rt::Task<objects::Result<base::Offset>> end_on_loop0(Resumption log);
  rt::Task<objects::Result<bool>> compare_on_loop0(Topic topic);

  broker::BrokerServices* node_;
  // The metadata image from which `inherited_` is taken: the last one at which the broker knew that
  // its cluster owns the store, or else the one at its start.
  broker::ImagePtr own_image_;
  config::Layers own_layers_;
  Rules inherited_;
  // The id of the config::Era, begun when the cluster was found to run on copied disks, for which
  // `inherited_` was recorded. Zero if the cluster was never such a copy.
  base::Uuid inherited_in_;
  // The original cluster's rules. They have no topics if the store has no backup of an original.
  Rules original_;
  // The listing of backups from which `original_` was read.
  BackupFolder::Lives lives_;
  // The id of the cluster's config::Era at the time when `original_` was read.
  base::Uuid read_in_;
  std::shared_ptr<const WayBack> way_back_ = std::make_shared<WayBack>();
  // The job that runs the restore steps which partitions request.
  std::unique_ptr<Job> job_;
  std::uint64_t looks_ = 0;
  Outcome<void> last_look_;
  std::map<base::TopicId, std::string> logged_;
  rt::Mutex noting_;
  rt::Mutex looking_;
  // Declared last, because its coroutines use the members above.
  rt::Scope scope_;
};

}  // namespace moldau::backup
