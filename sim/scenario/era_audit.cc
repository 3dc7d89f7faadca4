#include "sim/scenario/era_audit.h"

#include <algorithm>
#include <chrono>
#include <optional>

#include <fmt/core.h>

#include "base/number_text.h"
#include "client/tier_admin.h"
#include "config/link_settings.h"
#include "tier/names.h"

namespace moldau::sim {
namespace {

class EraAudit {
 public:
  EraAudit(EraWorld& world, EraOperator& person, const RecordSet& known, const RecordSet& unmarked)
      : world_(&world),
        person_(&person),
        site_(world.twins().front()),
        known_(&known),
        unmarked_(&unmarked) {}

  bool run() {
    EraLedger& ledger = world_->ledger();
    missing_ = ledger.owed() - site_->history.held - site_->set_aside();
    missing_ = missing_ - (world_->read(*site_, false).records() & *unmarked_);
    const std::int32_t own_life = find_places();
    if (!(site_->history.owns_store ? restore_own(own_life) : replace_copy())) return false;
    // A restore may name further places.
    for (std::size_t next = 0; next < places_.size() && !missing_.empty(); ++next) {
      const RestoreFlags place = places_[next];
      const std::size_t before = missing_.size();
      if (!restore(place)) return false;
      if (missing_.size() == before) continue;
      world_->mark(tier::is_rescue_folder(place.from) ? "restored from the rescue folder"
                                                      : "restored from an earlier life");
    }
    if (missing_.empty()) return site_->history.owns_store ? follow_removal() : remove_cluster();
    return world_->fail(fmt::format("neither served nor restored: {}; the first is in{}",
                                    ledger.text_of(missing_),
                                    world_->places_of(*missing_.begin())));
  }

 private:
  void add_place(const RestoreFlags& place) {
    if (std::ranges::count(places_, place) == 0) places_.push_back(place);
  }

  void add_named_places(const wire::ManageTierResponse& response, const RestoreFlags& given) {
    for (const auto& finding : response.findings) {
      const auto removed = words_behind(finding.text, "`moldau tier remove ");
      if (!removed.empty()) to_remove_ = removed.front();
      RestoreFlags place = given;
      const auto from = words_behind(finding.text, "--from ");
      const auto life = words_behind(finding.text, "--life ");
      const auto topic = words_behind(finding.text, "--topic ");
      if (!from.empty()) place = {.from = from.front()};
      if (!topic.empty()) place.topic = topic.front();
      if (!life.empty()) {
        place.life = static_cast<std::int32_t>(base::parse_integer(life.front()).value_or(-1));
      }
      if (place != given) add_place(place);
    }
  }

  // Yields the owner's life.
  std::int32_t find_places() {
    using enum wire::TierCommand;
    const RestoreFlags own{.from = world_->cluster_id()};
    add_named_places(person_->run(*site_, client::tier_request(kStatus)), own);
    const auto listed = person_->run(*site_, client::tier_request(kListClusters));
    std::int32_t own_life = -1;
    for (const auto& backup : listed.backups) {
      if (backup.cluster_id != own.from) continue;
      if (backup.own) own_life = backup.life;
      last_life_ = std::max(last_life_, backup.life);
      if (!backup.own) add_place({.from = own.from, .life = backup.life});
    }
    add_named_places(person_->run(*site_, client::tier_request(kCheck)), own);
    return own_life;
  }

  std::optional<EraRestore> restore(const RestoreFlags& place, const RecordSet* known = nullptr) {
    std::optional<EraRestore> restored = person_->restore(place, known);
    if (!restored) return restored;
    add_named_places(restored->response, place);
    missing_ = missing_ - restored->served.records() - (restored->with_aborted & *unmarked_);
    return restored;
  }

  // The advice is to restore the folder first.
  bool follow_removal() {
    if (to_remove_.empty()) return true;
    const std::optional<EraRestore> restored = person_->restore({.from = to_remove_});
    if (!restored) return false;
    const RecordSet before = world_->kept() & world_->ledger().owed();
    if (!person_->remove(*site_, to_remove_)) return false;
    const RecordSet lost = before - world_->kept() - restored->with_aborted;
    return lost.empty() ||
           world_->fail("the advised removal destroys " + world_->ledger().text_of(lost));
  }

  // A mirror would bring what the copy serves.
  bool replace_copy() {
    world_->mark("older disks replaced by a restore");
    add_place({.from = tier::rescue_folder(world_->cluster_id())});
    return restore({.from = world_->cluster_id(), .life = last_life_}, known_).has_value();
  }

  bool remove_cluster() {
    world_->discard(*site_);
    EraSite& heir = world_->add_stranger("heir", &world_->store());
    return world_->start(heir) && world_->run_for(std::chrono::seconds(1)) &&
           person_->remove(heir, world_->cluster_id());
  }

  // What `moldau tier check` and `sync` have promised.
  bool restore_own(std::int32_t life) {
    const EraLedger& ledger = world_->ledger();
    const History& history = site_->history;
    const RecordSet tiered = world_->tiered_at(*site_);
    // Without a tiered topic a cluster writes no backup.
    if (life < 0 && tiered.empty()) return true;
    const std::optional<EraRestore> restored =
        restore({.from = world_->cluster_id(), .life = life}, known_);
    if (!restored) return false;
    const RecordSet lacking =
        (history.held & tiered & ledger.owed()) - restored->served.records() - history.in_gaps;
    std::string wrong = alarms_of(restored->response) + restored->served.obstacle +
                        ledger.wrongly_served(restored->served, history.deleted, history.replaced);
    if (!lacking.empty()) wrong += " it lacks " + ledger.text_of(lacking);
    return wrong.empty() || world_->fail("a restore after a good check: " + wrong);
  }

  EraWorld* world_;
  EraOperator* person_;
  EraSite* site_;
  const RecordSet* known_;
  const RecordSet* unmarked_;
  RecordSet missing_;
  std::int32_t last_life_ = -1;
  std::string to_remove_;  // a folder
  std::vector<RestoreFlags> places_;
};

}  // namespace

bool audit_eras(EraWorld& world, EraOperator& person, const RecordSet& known,
                const RecordSet& unmarked) {
  return EraAudit(world, person, known, unmarked).run();
}

}  // namespace moldau::sim
