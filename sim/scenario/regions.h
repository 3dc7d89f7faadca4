// Regions is a world of three clusters that links connect, with the machine of their clients. It
// harms them: nodes crash or stop, regions are cut off from each other, clocks disagree. What
// yields false has found a problem, and the world is at its end. Called from outside the loops.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/admin.h"
#include "client/link_admin.h"
#include "sim/scenario/broker_process.h"
#include "sim/scenario/ledger.h"
#include "sim/scenario/quiet_rule.h"
#include "sim/scenario/region_names.h"
#include "sim/scenario/region_setup.h"
#include "sim/scenario/region_writer.h"
#include "sim/scenario/replica_log.h"
#include "sim/scenario/scenario.h"
#include "sim_runtime/backup.h"
#include "sim_runtime/run_task.h"

namespace moldau::sim {

class Regions {
 public:
  using Settings = RegionSettings;
  // Has the last word on the settings of the node with this host name.
  using Adjust = std::function<void(config::Properties&, const std::string& host)>;

  // `stray`: the third node of the first region stands in the last region.
  explicit Regions(const WorldOptions& options, bool stray = false);
  // With so many nodes. Of two, the first is the only controller, and one replica is enough.
  Regions(const WorldOptions& options, const std::array<std::size_t, kRegions>& nodes,
          const Adjust& adjust = {});
  Regions(const Regions&) = delete;
  Regions& operator=(const Regions&) = delete;
  ~Regions();

  [[nodiscard]] base::Rng& rng() { return rng_; }
  [[nodiscard]] Simulation& world() { return world_; }
  [[nodiscard]] rt::Loop& loop() { return clients_->loop(0); }
  [[nodiscard]] client::Cluster& cluster(std::size_t region) { return *regions_.at(region).client; }
  [[nodiscard]] client::ClusterOptions client_options(std::size_t region) const;
  [[nodiscard]] const std::vector<Node*>& machines(std::size_t region) const {
    return regions_.at(region).machines;
  }
  [[nodiscard]] BrokerProcess& process(std::size_t region, std::size_t node) const {
    return *regions_.at(region).processes.at(node);
  }
  [[nodiscard]] ClusterNodes nodes(std::size_t region) const;
  // Always false, for `return fail(...)`.
  bool fail(std::string problem);
  [[nodiscard]] bool failed() const { return !problems_.empty(); }
  void note(const std::string& text);
  template <class T>
  T run(rt::Task<T> task) {
    return run_task(world_, loop(), std::move(task));
  }
  // It checks the quiet rule first, in one of the regions that run. Seeds take them in turn.
  [[nodiscard]] WorldReport report();

  // --- Harm
  // Some troubles, each for a while; then all is healed.
  [[nodiscard]] bool disturb(int troubles);
  void cut(std::size_t a, std::size_t b);
  // Ends all cuts, starts what does not run, and waits until every replica is in sync.
  [[nodiscard]] bool heal();
  // The same, but the cuts stay.
  [[nodiscard]] bool recover();
  // Unless it is down.
  void crash(std::size_t region, std::size_t node);
  void start_all();
  // Of all its nodes at one moment. restore() leaves them down.
  [[nodiscard]] std::vector<Backup> back_up(std::size_t region) const;
  void restore(std::size_t region, const std::vector<Backup>& backups);
  [[nodiscard]] bool run_for(base::Duration time);
  // Until `missing` is empty.
  [[nodiscard]] bool await(const std::function<std::string()>& missing, const std::string& what);
  // Looked at after each trouble, while it lasts.
  void set_watch(std::function<bool()> watch) { watch_ = std::move(watch); }

  // --- An operator
  // With as many replicas as the region has nodes, unless told otherwise.
  [[nodiscard]] bool create_topic(std::size_t region, const std::string& name,
                                  std::int32_t partitions, Settings settings,
                                  std::int16_t replicas = 0);
  // The link is named after its source.
  [[nodiscard]] bool link(std::size_t into, std::size_t from, const std::string& mode,
                          const Settings& more = {});
  [[nodiscard]] bool command(std::size_t into, std::size_t from, wire::LinkCommand command);
  // Of the topic in that link; with an empty state when it is not known.
  [[nodiscard]] wire::DescribeLinksResponse::Topic status(std::size_t into, std::size_t from,
                                                          const std::string& topic);
  // Until the topic is in that state, and has no lag.
  [[nodiscard]] bool await_state(std::size_t into, std::size_t from, const std::string& topic,
                                 std::string_view state);

  // --- Clients
  RegionWriter& start_writer(std::size_t region, std::string topic, std::size_t keys = 0);
  RegionWriter& start_writer(std::size_t region, RegionWriter writer);
  [[nodiscard]] bool stop_writers();
  [[nodiscard]] const std::vector<std::unique_ptr<RegionWriter>>& writers() const {
    return writers_;
  }

  // --- Looking into the nodes
  // The newest metadata of a node that serves; null without one.
  [[nodiscard]] broker::ImagePtr image(std::size_t region) const;
  // Of the replicas on nodes that serve, the leader's first; empty while there is no leader.
  [[nodiscard]] std::vector<ReplicaLog> logs(std::size_t region, const std::string& topic,
                                             std::int32_t partition);

 private:
  struct Region {
    std::vector<Node*> machines;
    std::vector<std::unique_ptr<BrokerProcess>> processes;
    std::unique_ptr<client::Cluster> client;
  };

  void add_region(std::size_t region, std::size_t nodes, bool stray, const Adjust& adjust = {});
  void strike();
  [[nodiscard]] std::string unsettled() const;
  [[nodiscard]] bool none_has_failed();

  base::Rng rng_;
  Problems problems_;
  Simulation world_;
  Node* clients_;
  std::array<Region, kRegions> regions_;
  std::vector<std::unique_ptr<RegionWriter>> writers_;
  std::function<bool()> watch_;
  std::uint64_t crashes_ = 0;
  std::unique_ptr<rt::Scope> scope_;
};

}  // namespace moldau::sim
