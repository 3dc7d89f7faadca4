// OlderRules holds the rules that a copy of the disks has inherited against those in its original's
// last backup, and tells its partitions where that backup's cut ends them. The file
// moldau.tier-inherited keeps the former over restarts. Loop 0, except for the calls of partitions.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "apis/broker_services.h"
#include "backup/rules.h"
#include "backup/shelf.h"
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
  // What the operator has to do, as clauses.
  struct Steps {
    std::set<std::string> to_go_on;      // before the topic gets the store's newer records
    std::set<std::string> to_take_over;  // before its settings apply to the store
  };

  explicit OlderRules(broker::BrokerServices& node);

  rt::Task<> start();
  void image_applied();
  void stop();
  rt::Task<> join() { co_await scope_.join(); }

  // Reads the original's last backup, and chooses its cut, for the calls below.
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
  rt::Task<Outcome<void>> read_original(Shelf* shelf);
  [[nodiscard]] config::Values needed_by(const config::Values& settings, const Topic& topic) const;
  rt::Task<objects::Result<void>> check_on_loop0(Topic topic);
  rt::Task<objects::Result<base::Offset>> end_unnoticed(Resumption log);
  rt::Task<objects::Result<base::Offset>> end_on_loop0(Resumption log);
  rt::Task<objects::Result<bool>> compare_on_loop0(Topic topic);

  broker::BrokerServices* node_;
  // At the start, or when this broker last knew that its cluster owns the store.
  broker::ImagePtr own_image_;
  config::Layers own_layers_;
  Rules inherited_;
  base::Uuid inherited_in_;  // the era as a copy; zero if the cluster was never one
  Rules original_;           // without topics if the store has no backup of an original
  Shelf::Lives lives_;       // from which original_ was read,
  base::Uuid read_in_;       // and in which era
  std::shared_ptr<const WayBack> way_back_ = std::make_shared<WayBack>();
  std::unique_ptr<Job> job_;  // for the steps of a restore that partitions ask for
  std::uint64_t looks_ = 0;
  Outcome<void> last_look_;
  std::map<base::TopicId, std::string> logged_;
  rt::Mutex noting_;
  rt::Mutex looking_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::backup
