#include "sim/scenario/eras.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include <fmt/core.h>

#include "config/protection.h"
#include "metadata/era_of.h"
#include "sim/scenario/era_audit.h"
#include "sim/scenario/era_load.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/quiet_rule.h"
#include "tier/names.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

// Within this time a broker looks at the store again, and acts on what it finds.
constexpr base::Duration kEraNoticeTime = 4s;

// One of so many seeds has drills, jobs, a hold, and added partitions.
constexpr std::uint64_t kEraDrillEvery = 3;

// From the note in the journal to the removal of the files.
constexpr base::Duration kEraFreeingTime = 100ms;

struct DisksCopy {
  EraSite::Disks disks;
  History history;
  config::Era era;
  // Left to the store in that moment: the journal may say so, and a start removes their files.
  RecordSet being_freed = {};
};

struct StoreCopy {
  Bucket::Objects objects;
  History synced;
};

class EraScript {
 public:
  explicit EraScript(const WorldOptions& options)
      : world_(options),
        nodes_(options.nodes > 1 ? options.nodes : one_of<std::size_t>(rng(), {1, 1, 1, 3})),
        has_drills_(options.seed % kEraDrillEvery == 0) {}

  WorldReport run() {
    bool well = begin();
    if (well && rng().chance(1, 4)) well = everyday();
    for (std::uint64_t left = 1 + rng().below(3); well && left > 0 && world_.owner() != nullptr;
         --left) {
      well = round();
    }
    static_cast<void>(well && (world_.owner() != nullptr ? end() : end_without_owner()));
    return world_.report();
  }

 private:
  base::Rng& rng() { return world_.rng(); }
  EraLedger& ledger() { return world_.ledger(); }
  EraSite& any_twin() { return *world_.twins()[rng().below(world_.twins().size())]; }

  bool begin() {
    EraSite& original = world_.add_twin(nodes_);
    original.history.owns_store = true;
    const auto no_mark = [this] { return world_.stored_era() ? "" : "it has no mark"; };
    return world_.start(original) && world_.await(no_mark, "the store is not used") &&
           load_.begin(original) && (!has_drills_ || load_.begin_billing(original));
  }

  // Restarts, crashes and outages of the store need no operator.
  bool everyday() {
    world_.mark("only everyday faults");
    EraSite& site = *world_.owner();
    if (!work(6) || !restart(site) || !work(6)) return false;
    site.crash(power_or_process(rng()));
    ++world_.crashes;
    if (!world_.start(site) || !set_store_away(false) || !person_.make_safe(site)) return false;
    if (metadata::doubt_of(*site.image()) != metadata::kNoDoubt) {
      return world_.fail("everyday faults have caused a hold");
    }
    for (const auto& [key, object] : world_.store().objects()) {
      if (!key.starts_with(tier::rescue_folder(world_.cluster_id()))) continue;
      return world_.fail("everyday faults have set records aside in " + key);
    }
    return true;
  }

  bool round() {
    if (!work(3)) return false;
    const bool store_first = rng().chance(1, 2);
    if (store_first) copy_store();
    if (!work(2) || !copy_disks() || !work(2)) return false;
    if (!store_first) copy_store();
    if (!work(5) || !world_.run_for(up_to(rng(), 6s))) return false;
    if (has_drills_ && !change_and_drill()) return false;
    if (rng().chance(1, 3) && !tear_in_store()) return false;
    if (!world_.verify_all()) return false;
    world_.stuck_folder.clear();
    // As the disks of a quorum that has lost its last commits, these lack only steps.
    if (rng().chance(1, 3) &&
        !(set_store_away(false) && copy_disks() && person_.make_safe(*world_.owner()))) {
      return false;
    }
    held_by_owner_ = world_.owner()->history.held;
    known_to_owner_ = world_.owner()->history.held + world_.owner()->history.deleted;
    using Fault = bool (EraScript::*)();
    const auto fault =
        one_of<Fault>(rng(), {&EraScript::copy_beside, &EraScript::copy_after,
                              &EraScript::cluster_goes_back, &EraScript::store_goes_back});
    return (this->*fault)() && look_again() && work(6) && choose_owner();
  }

  // The copy of the disks lacks these changes.
  bool change_and_drill() {
    EraSite& site = *world_.owner();
    if (!set_store_away(false) || !load_.add_partition(site) || !load_.tier_a_topic(site) ||
        !load_.purge_input(site) || !world_.run_for(up_to(rng(), 3s))) {
      return false;
    }
    if (rng().chance(1, 2) &&
        !person_.set(site, kEraInvoices, {{std::string(config::kHoldsKey), "case"}})) {
      return false;
    }
    if (rng().chance(1, 2)) stop_uploads(site, kEraInvoices);
    if (!load_.bill(site) || !world_.run_for(6s)) return false;
    return rng().chance(1, 2) || (person_.drill(site) && person_.sync(site).has_value());
  }

  void stop_uploads(const EraSite& site, const std::string& topic) {
    world_.stuck_folder = tier::partition_prefix(
        world_.cluster_id(), {site.image()->topic(topic)->id, base::PartitionIndex(0)});
    world_.note("the store takes no records in " + world_.stuck_folder);
  }

  // The store gets transactions without their records in one partition.
  bool tear_in_store() {
    EraSite& site = *world_.owner();
    const std::vector<std::string> topics = site.topics();
    if (topics.empty()) return true;
    stop_uploads(site, topics[rng().below(topics.size())]);
    for (int count = 0; count < 3; ++count) {
      if (!load_.transact(site, nullptr)) return false;
    }
    return world_.run_for(6s);
  }

  bool end() {
    // Compaction removes what is aborted.
    for (const std::size_t number : unmarked_ - world_.owner()->history.held) {
      if (ledger().at(number).compactable) ledger().release({number});
    }
    EraSite& owner = *world_.owner();
    return person_.make_safe(owner) && load_.end(owner) && discard_copies() &&
           person_.make_safe(owner) && audit_eras(world_, person_, owner.history.held, unmarked_) &&
           is_quiet(owner);
  }

  // The owner is lost, and its copy is behind the store.
  bool end_without_owner() {
    const History& copy = world_.twins().front()->history;
    for (const std::size_t number : unmarked_ - copy.held) {
      if (ledger().at(number).compactable) ledger().release({number});
    }
    ledger().release(copy.given_up - world_.in_store());
    return audit_eras(world_, person_, held_by_owner_, unmarked_);
  }

  bool is_quiet(const EraSite& site) {
    ClusterNodes nodes;
    for (std::size_t i = 0; i < site.shape().nodes; ++i) nodes.push_back(&site.process(i));
    const std::string broken = broken_quiet_rule(nodes, site.client_options().bootstrap);
    return broken.empty() || world_.fail(broken);
  }

  // --- Between the faults

  bool work(std::uint64_t steps_max) {
    for (std::uint64_t left = rng().below(steps_max + 1); left > 0; --left) {
      if (rng().chance(1, 8) && !set_store_away(!world_.store_is_away)) return false;
      EraSite& site = any_twin();
      if (!load_.step(site)) return false;
      if (!world_.run_for(up_to(rng(), one_of<base::Duration>(rng(), {50ms, 2s})))) return false;
      if (rng().chance(1, 12) && !restart(site)) return false;
      const bool may_sync = site.history.owns_store && !world_.store_is_away;
      if (may_sync && rng().chance(1, 8) && !person_.make_safe(site)) return false;
    }
    return true;
  }

  // A log may have gone on from the store, and aborted a transaction. Its operator's trims
  // and settings concern those records too.
  bool look_again() {
    if (!world_.verify_all()) return false;
    if (world_.store_is_away) return true;
    for (EraSite* site : world_.twins()) {
      const RecordSet unseen = (unmarked_ & ledger().owed() & world_.in_store()) -
                               site->history.held - site->history.undecided;
      if (!unseen.empty()) site->history.undecided += unseen & world_.read(*site, false).records();
    }
    return true;
  }

  bool set_store_away(bool away) {
    if (std::exchange(world_.store_is_away, away) == away) return true;
    world_.note(away ? "the store is away" : "the store is back");
    return away || (world_.run_for(kEraNoticeTime) && look_again());
  }

  bool restart(EraSite& site) {
    world_.note(site.name() + " restarts");
    BrokerProcess& process = site.process(rng().below(nodes_));
    if (rng().chance(1, 3)) {
      process.stop();
    } else {
      process.crash(power_or_process(rng()));
      ++world_.crashes;
    }
    return world_.start(site) && world_.verify_all();
  }

  bool choose_owner() {
    if (!set_store_away(false)) return false;
    EraSite& site = any_twin();
    if (site.history.owns_store) return true;
    if (world_.twins().size() > 1) world_.mark("take-over from a running owner");
    return world_.verify_all() && person_.take_over(site) && world_.verify_all() &&
           has_whole_transactions(site);
  }

  // Those that began after the last loss of the store.
  bool has_whole_transactions(const EraSite& site) {
    RecordSet expected = world_.tiered_at(site);
    expected.erase(expected.begin(), expected.lower_bound(person_.may_be_torn_below));
    const Served served = world_.read(site);
    if (!site.history.owns_store || expected.empty() || !served.obstacle.empty()) return true;
    world_.mark("transactions whole after a take-over");
    const std::string broken = ledger().torn(served.records(), expected);
    return broken.empty() || world_.fail(site.name() + ": " + broken);
  }

  bool discard_copies() {
    for (EraSite* site : std::vector(world_.twins())) {
      if (site->history.owns_store) continue;
      if (!world_.store_is_away && !world_.verify(*site)) return false;
      // A take-over may have ended its uploads before a transaction's marker.
      for (const std::size_t number : site->history.held - ledger().ever_synced) {
        if (ledger().at(number).transaction && !world_.owner()->history.held.contains(number)) {
          unmarked_.insert(number);
        }
      }
      world_.destroy([&] { world_.discard(*site); });
    }
    return true;
  }

  // --- Copies

  void copy_store() {
    world_.note(fmt::format("copy {} of the store is made", stores_.size()));
    stores_.push_back({world_.store().objects(), ledger().synced});
  }

  bool copy_disks() {
    EraSite& site = *world_.owner();
    const std::size_t number = disks_.size();
    const config::Era era = metadata::era_of(*site.image()).value_or(config::Era());
    const auto copy = [&] {
      world_.note(fmt::format("copy {} of the disks is made at {}", number, site.name()));
      const auto now = site.process(0).running() ? metadata::era_of(*site.image()) : std::nullopt;
      disks_.push_back({site.back_up(), site.history, now.value_or(era)});
      const RecordSet in_both = site.in_logs() & ledger().ever_stored;
      world_.simulation().after(kEraFreeingTime, [this, &site, number, in_both] {
        disks_[number].being_freed = in_both - site.in_logs();
      });
    };
    const auto in_transaction = [&](const RecordSet& open) {
      site.history.undecided += open;
      world_.simulation().after(base::Duration(0), copy);
    };
    const std::uint64_t way = rng().below(4);
    if (way == 0 && !load_.transact(site, in_transaction)) return false;
    if (way == 1 && nodes_ == 1) site.process(0).stop();
    if (disks_.size() == number) copy();
    return world_.start(site);
  }

  // Mostly the newest.
  std::size_t any_copy(std::size_t count) {
    return rng().chance(2, 3) ? count - 1 : rng().below(count);
  }

  // --- Faults

  // A transaction counts as whole in the store only from the next sync on.
  void note_unmarked_records(const History& surviving) {
    for (const std::size_t number : ledger().owed() - ledger().synced.held - surviving.held) {
      if (ledger().at(number).transaction) unmarked_.insert(number);
    }
  }

  void allow_holes() {
    person_.may_have_holes = true;
    person_.may_be_torn_below = ledger().size();
  }

  const DisksCopy& put_disks_into(EraSite& site) {
    const std::size_t number = any_copy(disks_.size());
    world_.note(fmt::format("{} gets copy {} of the disks", site.name(), number));
    const DisksCopy& copy = disks_[number];
    site.restore(copy.disks);
    site.history = copy.history;
    site.history.owns_store = false;
    site.history.brought = site.in_files({""});
    note_unmarked_records(site.history);
    only_in_freed_files_ = copy.being_freed - world_.in_store();
    // They have left records to the store that were given up since. An owner with another history
    // has no log start that could tell them so.
    const RecordSet gone = site.history.held - world_.kept() - ledger().owed();
    if (!(gone - known_to_owner_).empty()) allow_holes();
    return copy;
  }

  void put_store_back() {
    const std::size_t number = any_copy(stores_.size());
    world_.note(fmt::format("the store goes back to its copy {}", number));
    world_.mark("store goes back");
    world_.store().objects() = stores_[number].objects;
    ledger().synced = stores_[number].synced;
    allow_holes();
    note_unmarked_records({});
  }

  bool start_copy(EraSite& site) {
    if (!(rng().chance(3, 4) || set_store_away(true)) || !world_.start(site)) return false;
    const RecordSet freed = only_in_freed_files_ - world_.kept();
    if (!freed.empty()) world_.note("the start ends the freeing of " + ledger().text_of(freed));
    ledger().release(freed);
    return world_.run_for(kEraNoticeTime);
  }

  bool copy_beside() {
    world_.mark("copy beside the original");
    if (!discard_copies()) return false;
    EraSite& site = world_.add_twin(nodes_);
    put_disks_into(site);
    return start_copy(site);
  }

  bool copy_after() {
    world_.mark("copy after the original");
    return replace_owner(false);
  }

  bool cluster_goes_back() {
    world_.mark("cluster goes back");
    return replace_owner(true);
  }

  bool replace_owner(bool same_machines) {
    if (!discard_copies()) return false;
    EraSite* site = world_.owner();
    site->crash(CrashKind::kProcess);
    config::Era own;
    world_.destroy([&] {
      if (!same_machines) {
        world_.discard(*site);
        site = &world_.add_twin(nodes_);
      }
      if (rng().chance(1, 5)) put_store_back();
      own = put_disks_into(*site).era;
    });
    // The disks may have one step that was not applied yet.
    const config::Era stored = world_.stored_era().value_or(config::Era());
    const bool close = stored.id == own.id && stored.step == own.step + 1;
    if (!close && config::compare_eras(stored, own) == config::EraOrder::kParted)
      return start_copy(*site);
    // Without a later step in the store, only the manifests tell this from a restart or a move.
    world_.mark("copy without a witness");
    // One of several brokers that have not moved cannot speak for the others.
    if (nodes_ > 1 && same_machines) person_.may_be_torn_below = ledger().size();
    site->history.owns_store = true;
    return start_copy(*site) && set_store_away(false) && person_.take_over(*site) &&
           world_.verify_all() && has_whole_transactions(*site);
  }

  // No broker can be between its look at an object and the removal of its own copy.
  bool store_goes_back() {
    if (!set_store_away(true) || !world_.run_for(300ms)) return false;
    world_.destroy([this] { put_store_back(); });
    return set_store_away(false);
  }

  EraWorld world_;
  std::size_t nodes_;
  bool has_drills_;
  EraOperator person_{world_};
  EraLoad load_{world_, person_};
  std::vector<DisksCopy> disks_;
  std::vector<StoreCopy> stores_;
  RecordSet unmarked_;
  RecordSet held_by_owner_;        // before the last fault
  RecordSet known_to_owner_;       // before the last fault
  RecordSet only_in_freed_files_;  // of the disks that were last put in
};

}  // namespace

WorldReport run_eras(const WorldOptions& options) { return EraScript(options).run(); }

}  // namespace moldau::sim
