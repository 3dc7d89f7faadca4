#include "sim/scenario/era_world.h"

#include <algorithm>
#include <chrono>

#include <fmt/core.h>

#include "metadata/era_of.h"
#include "sim/scenario/era_clients.h"
#include "sim/scenario/plan.h"
#include "tier/manifest.h"
#include "tier/names.h"
#include "tier/owner_record.h"

namespace moldau::sim {

using namespace std::chrono_literals;

namespace {

base::Offset start_of_manifest_beside(Bucket& store, const std::string& key) {
  const auto found = store.objects().find(tier::manifest_key(key.substr(0, key.rfind('/') + 1)));
  if (found == store.objects().end()) return base::Offset(0);
  return tier::decode<tier::Manifest>(found->second.bytes.span()).value_or(tier::Manifest()).start;
}

// A broker that writes a step into the mark has ended the doubt first, as the owner of its era.
bool only_asks_for_step(const EraSite& site, const rt::Loop& loop) {
  for (std::size_t i = 0; i < site.shape().nodes; ++i) {
    if (!site.machines()[i]->alive() || &site.machines()[i]->loop(0) != &loop) continue;
    const broker::ImagePtr image = site.process(i).broker().image();
    return metadata::doubt_of(*image) == metadata::kOpenDoubt ||
           metadata::era_of(*image).value_or(config::Era()).is_copy;
  }
  return false;
}

}  // namespace

EraWorld::EraWorld(const WorldOptions& options)
    : simulation_({.seed = options.seed,
                   .scheduling = {.steps_max = options.steps_max},
                   .on_log = options.on_log}),
      clients_(&simulation_.add_node({.name = "clients", .loops = 1})),
      store_(simulation_),
      cluster_id_(base::Uuid::random(rng()).to_string()) {
  store_.if_match_creates = rng().chance(1, 2);
  store_.latency_max = one_of<base::Duration>(rng(), {1ms, 15ms});
  store_.choose_fault = [this](const rt::Loop& loop, BucketCall call, const std::string& key) {
    if (store_is_away) return BucketFault::kFail;
    if (call <= BucketCall::kRemove) check_writer(loop, key);
    const bool stuck = call < BucketCall::kRemove && !stuck_folder.empty() &&
                       key.starts_with(stuck_folder) && key.ends_with(tier::kBatchesSuffix);
    return stuck ? BucketFault::kFail : BucketFault::kNone;
  };
  store_.changed = [this](const std::string& key) {
    if (!key.ends_with(tier::kBatchesSuffix)) return;
    const RecordSet records = in_object(key);
    ledger_.ever_stored += records;
    note(key + " has " + ledger_.text_of(records));
  };
}

void EraWorld::check_writer(const rt::Loop& loop, const std::string& key) {
  if (!key.starts_with(cluster_id_) || !problems_.empty()) return;
  for (const EraSite& site : sites_) {
    if (!site.has(loop) || site.history.owns_store) continue;
    if (key.starts_with(tier::eras_prefix(cluster_id_)) &&
        (&site == asker || only_asks_for_step(site, loop))) {
      continue;
    }
    if (&site == contender) {
      changed_by_contender = key;
      continue;
    }
    // A restore gathers the orphans there.
    if (site.shape().cluster_id != cluster_id_ && key.starts_with(tier::rescue_folder(cluster_id_)))
      continue;
    fail(site.name() + " does not own the store, and changes " + key);
  }
}

void EraWorld::note(const std::string& text) {
  const Simulation::Outside outside(simulation_);
  LOG_INFO(clients_->loop(0).log(), "sim", "{text}", text);
}

bool EraWorld::fail(std::string problem) {
  note(problem);
  problems_.add(std::move(problem));
  return false;
}

WorldReport EraWorld::report() const {
  return report_of(simulation_, problems_, ledger_.acknowledged(), crashes);
}

// --- Clusters

EraSite& EraWorld::add_twin(std::size_t nodes) {
  const std::string name = sites_.empty() ? "original" : fmt::format("copy{}", sites_.size());
  EraSite& site =
      sites_.emplace_back(simulation_, EraSite::Shape{name, cluster_id_, nodes, &store_}, rng());
  for (const EraSite* twin : twins_) {
    for (const Node* theirs : twin->machines()) {
      for (const Node* own : site.machines()) simulation_.cut(*own, *theirs);
    }
  }
  twins_.push_back(&site);
  return site;
}

EraSite& EraWorld::add_stranger(const std::string& name, Bucket* store) {
  const EraSite::Shape shape{.name = name + std::to_string(sites_.size()),
                             .cluster_id = base::Uuid::random(rng()).to_string(),
                             .store = store};
  return sites_.emplace_back(simulation_, shape, rng());
}

EraSite* EraWorld::owner() const {
  const auto found =
      std::ranges::find_if(twins_, [](const EraSite* one) { return one->history.owns_store; });
  return found == twins_.end() ? nullptr : *found;
}

void EraWorld::discard(EraSite& site) {
  note(site.name() + " is gone, with its disks");
  site.crash(CrashKind::kProcess);
  std::erase(twins_, &site);
}

bool EraWorld::start(EraSite& site) {
  site.start();
  return await([&site] { return site.unsettled(); }, site.name() + " does not start");
}

bool EraWorld::run_for(base::Duration time) {
  simulation_.run_for(time);
  for (const EraSite& site : sites_) {
    if (!site.failure().empty()) return fail("the broker " + site.name() + " " + site.failure());
  }
  return problems_.empty();
}

bool EraWorld::await(const std::function<std::string()>& missing, const std::string& what) {
  const base::Instant deadline = simulation_.now() + 1min;
  for (std::string now = missing(); !now.empty(); now = missing()) {
    if (simulation_.now() >= deadline) return fail(what + ": " + now);
    if (!run_for(200ms)) return false;
  }
  return problems_.empty();
}

std::optional<config::Era> EraWorld::stored_era() {
  const std::string prefix = tier::eras_prefix(cluster_id_);
  for (const auto& [key, object] : store_.objects()) {
    if (!key.starts_with(prefix)) continue;
    const auto stored = tier::decode<tier::OwnerRecord>(object.bytes.span());
    if (stored) return config::Era::parse(stored->era);
  }
  return std::nullopt;
}

// --- Records

RecordSet EraWorld::tiered_at(const EraSite& site) const {
  RecordSet tiered;
  for (const std::string& topic : site.topics()) {
    if (site.setting(topic, "remote.storage.enable") == "true") tiered += ledger_.of_topic(topic);
  }
  return tiered;
}

Served EraWorld::read(const EraSite& site, bool read_committed) {
  Served served;
  for (const std::string& topic : site.topics()) {
    const RecordSet before = served.records();
    const auto done = ask(site, &read_era_records, topic, read_committed, &served);
    if (!done) served.obstacle = done.error().message;
    note(site.name() + " serves in " + topic + " " + ledger_.text_of(served.records() - before));
  }
  if (!served.obstacle.empty()) note(site.name() + " does not serve " + served.obstacle);
  return served;
}

bool EraWorld::verify(EraSite& site, Served* into) {
  Served served = read(site);
  // A copy may have had the last copy of a record, and deleted it as its operator asked.
  RecordSet accounted = kept();
  for (const EraSite* twin : twins_) accounted += twin->history.given_up & left_to_copies_;
  const std::string broken = ledger_.observe(site.history, served, accounted);
  if (into != nullptr) *into = std::move(served);
  return broken.empty() ? problems_.empty() : fail(site.name() + ": " + broken);
}

bool EraWorld::verify_all() {
  return store_is_away ||
         std::ranges::all_of(twins_, [this](EraSite* one) { return verify(*one); });
}

RecordSet EraWorld::in_object(const std::string& key) {
  const auto found = store_.objects().find(key);
  if (found == store_.objects().end() || !key.starts_with(cluster_id_)) return {};
  return records_in(found->second.bytes.text());
}

RecordSet EraWorld::in_store() {
  RecordSet found;
  for (const auto& [key, object] : store_.objects()) found += in_object(key);
  return found;
}

RecordSet EraWorld::kept() {
  RecordSet found;
  for (const auto& [key, object] : store_.objects()) {
    RecordSet records = in_object(key);
    if (key.starts_with(tier::rescue_folder(cluster_id_))) {
      // An object is copied whole, also if only its last records are set aside.
      const base::Offset start = start_of_manifest_beside(store_, key);
      std::erase_if(records, [&](std::size_t number) {
        return ledger_.at(number).offset != base::kNoOffset && ledger_.at(number).offset < start;
      });
    }
    found += records;
  }
  for (const EraSite* site : twins_)
    found += site->in_logs() + site->in_files({".log.swap"}) + site->set_aside();
  return found;
}

void EraWorld::destroy(const std::function<void()>& fault) {
  // A copy may have deleted the last copy itself, as its operator asked.
  const auto given_up = [this] {
    RecordSet found;
    for (const EraSite* site : twins_) found += site->history.given_up;
    return found;
  };
  const RecordSet kept_before = kept();
  const RecordSet given_up_before = given_up();
  const RecordSet stored_before = in_store();
  fault();
  left_to_copies_ +=
      stored_before - in_store() - (owner() != nullptr ? owner()->in_logs() : RecordSet());
  // A copy aborts the transactions that were open on its disks, so their bytes save no record.
  RecordSet aborted;
  for (const EraSite* site : twins_) aborted += site->history.undecided & left_to_copies_;
  for (const EraSite* site : twins_) aborted = aborted - (site->history.held & site->in_logs());
  const RecordSet destroyed =
      (kept_before + (given_up_before - given_up()) - (kept() - (aborted - in_store()))) &
      ledger_.owed();
  note("the fault destroys " + ledger_.text_of(destroyed));
  ledger_.release(destroyed);
}

std::string EraWorld::places_of(std::size_t number) {
  std::string places;
  for (const auto& [key, object] : store_.objects()) {
    if (in_object(key).contains(number)) places += " " + key;
  }
  for (const EraSite* site : twins_) {
    if (site->in_logs().contains(number)) places += " a segment of " + site->name();
  }
  return places.empty() ? " no file or object" : places;
}

}  // namespace moldau::sim
