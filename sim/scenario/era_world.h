// EraWorld has clusters that share a store, their clients, and the ledger of their records. It sees
// to it that only the store's owner changes it. What yields false has found a problem, and the
// world is at its end. Called from outside the loops.
#pragma once

#include <functional>
#include <list>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "config/era.h"
#include "sim/scenario/era_site.h"
#include "sim/scenario/ledger.h"
#include "sim/scenario/scenario.h"
#include "sim_runtime/run_task.h"

namespace moldau::sim {

// The topic that a link brings from a cluster without a tier.
inline constexpr const char* kEraMirror = "mirrored";
inline constexpr const char* kEraLink = "source";

class EraWorld {
 public:
  explicit EraWorld(const WorldOptions& options);

  [[nodiscard]] base::Rng& rng() { return simulation_.rng(); }
  [[nodiscard]] Simulation& simulation() { return simulation_; }
  [[nodiscard]] Bucket& store() { return store_; }
  [[nodiscard]] EraLedger& ledger() { return ledger_; }
  [[nodiscard]] const std::string& cluster_id() const { return cluster_id_; }
  [[nodiscard]] std::optional<config::Era> stored_era();
  void note(const std::string& text);
  void mark(std::string_view name) { clients_->loop(0).mark(name); }
  // Always false, for `return fail(...)`.
  bool fail(std::string problem);
  [[nodiscard]] WorldReport report() const;

  // The original, or machines for a copy of it. No two of these reach each other.
  EraSite& add_twin(std::size_t nodes);
  // One node with a cluster id of its own.
  EraSite& add_stranger(const std::string& name, Bucket* store);
  [[nodiscard]] const std::vector<EraSite*>& twins() const { return twins_; }
  [[nodiscard]] EraSite* owner() const;
  // With its disks.
  void discard(EraSite& site);
  [[nodiscard]] bool start(EraSite& site);

  [[nodiscard]] bool run_for(base::Duration time);
  // Until `missing` is empty.
  [[nodiscard]] bool await(const std::function<std::string()>& missing, const std::string& what);
  // Runs the errand with a new client of the site.
  template <class T, class... Params>
  T ask(const EraSite& site, rt::Task<T> (*errand)(client::Cluster*, Params...),
        std::type_identity_t<Params>... params) {
    client::Cluster cluster(clients_->loop(0), site.client_options());
    auto result = run_task(simulation_, cluster.loop(), errand(&cluster, std::move(params)...));
    run_task(simulation_, cluster.loop(), cluster.close());
    return result;
  }

  // All records of the topics that the site has as tiered.
  [[nodiscard]] RecordSet tiered_at(const EraSite& site) const;
  [[nodiscard]] Served read(const EraSite& site, bool read_committed = true);
  // Reads all topics of a twin, and holds them against the ledger.
  [[nodiscard]] bool verify(EraSite& site, Served* into = nullptr);
  [[nodiscard]] bool verify_all();
  // The records of which the fault takes the last copy are owed no more.
  void destroy(const std::function<void()>& fault);
  [[nodiscard]] RecordSet in_object(const std::string& key);
  [[nodiscard]] RecordSet in_store();
  // There, or on the disks of a twin.
  [[nodiscard]] RecordSet kept();
  // Which files and objects have the record.
  [[nodiscard]] std::string places_of(std::size_t number);

  bool store_is_away = false;
  std::string stuck_folder;            // uploads of records fail there
  const EraSite* contender = nullptr;  // it is taking over, and may write beside the owner
  std::string changed_by_contender;    // the last such key
  const EraSite* asker = nullptr;      // it may ask the owner for a step
  std::uint64_t crashes = 0;

 private:
  void check_writer(const rt::Loop& loop, const std::string& key);

  Problems problems_;
  Simulation simulation_;
  Node* clients_;
  Bucket store_;
  std::string cluster_id_;
  EraLedger ledger_;
  RecordSet left_to_copies_;  // a fault took them from the store, and no log of the owner had them
  std::list<EraSite> sites_;
  std::vector<EraSite*> twins_;  // that are not discarded
};

}  // namespace moldau::sim
