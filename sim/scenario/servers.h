// Servers is the machines of a world that run Moldau: one, or a cluster of three to five brokers
// as its ClusterSetup says. It starts and ends their
// processes, and tells what only somebody who sees into all of them knows: who leads, and whether
// the cluster has settled. Called from outside the loops, but for await_metadata().
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"
#include "config/broker_config.h"
#include "metadata/image.h"
#include "rt/loop.h"
#include "rt/net.h"
#include "rt/task.h"
#include "sim/scenario/broker_process.h"
#include "sim/scenario/cluster_setup.h"
#include "sim_runtime/backup.h"
#include "sim_runtime/node.h"
#include "sim_runtime/simulation.h"

namespace moldau::sim {

// Where clients reach the servers of this world.
[[nodiscard]] std::vector<rt::Endpoint> bootstrap_of(const Simulation& world);

// A broker that is fenced, or a partition that is not whole; empty when there is none.
[[nodiscard]] std::string unsettled_in(const metadata::Image& image, std::size_t brokers);

// A process whose machine was replaced while it ran. It has the node id of its replacement.
struct FormerServer {
  std::size_t server = 0;
  Node* machine = nullptr;
  std::unique_ptr<BrokerProcess> process;
  base::BrokerEpoch epoch = base::kNoBrokerEpoch;  // of its registration at that time
};

class Servers {
 public:
  Servers(Simulation& world, const ServersOptions& options, base::Rng& rng);

  [[nodiscard]] Simulation& world() const { return *world_; }
  [[nodiscard]] std::size_t size() const { return machines_.size(); }
  [[nodiscard]] bool is_cluster() const { return size() > 1; }
  [[nodiscard]] const ClusterSetup& setup() const { return setup_; }
  // The first so many servers are brokers; the others are controllers only.
  [[nodiscard]] std::size_t brokers() const { return setup_.brokers; }
  [[nodiscard]] const std::vector<Node*>& machines() const { return machines_; }
  [[nodiscard]] Node& machine(std::size_t server) const { return *machines_[server]; }
  [[nodiscard]] BrokerProcess& process(std::size_t server) const { return *processes_[server]; }

  // Begins to start one that does not run.
  void start(std::size_t server);
  void crash(std::size_t server, CrashKind kind);
  // A controlled shutdown, to its end.
  void stop(std::size_t server);
  // Of one that does not run: it gets new disks.
  void empty_disk(std::size_t server);
  // The same for the first of several, which has the metadata log.
  void empty_metadata_disk(std::size_t server);
  // Of each of its disks; the server may run.
  [[nodiscard]] std::vector<Backup> back_up(std::size_t server) const;
  // Of one that does not run: its disks go back to that moment.
  void restore(std::size_t server, const std::vector<Backup>& backups);
  // What the manual tells an operator to do then, if it is a voter.
  void mark_restored(std::size_t server);
  // While none runs: all get new disks, and will found a cluster with this id.
  void found_anew(std::string cluster_id);
  [[nodiscard]] const std::string& cluster_id() const { return cluster_id_; }
  // Before they start.
  void use_stores(const objects::Stores::Opener& opener);
  // Of a broker that serves: a new machine with empty disks takes its place, under the same host
  // name or a new one, and is not started yet. The old process goes on as a former server.
  void replace_machine(std::size_t server, bool same_host);
  // One more broker, as ClusterSetup::add_broker() sets it. It is not started yet.
  void add_broker(const std::string& rack);
  // Those whose process still runs.
  [[nodiscard]] const std::vector<FormerServer>& former() const { return former_; }
  // Ends the former processes for which `ends` is true.
  void end_former(const std::function<bool(const FormerServer&)>& ends);
  // Of a stopped server: the files in the directory of this name, on whichever disk.
  [[nodiscard]] std::vector<std::string> files(std::size_t server,
                                               const std::string& directory) const;

  [[nodiscard]] bool all_serve() const;
  // The newest that any server has; null while none serves.
  [[nodiscard]] std::shared_ptr<const metadata::Image> newest_image() const;
  // The leader of the newest quorum epoch that any server knows of.
  [[nodiscard]] std::optional<std::size_t> controller() const;
  // Why the cluster is not whole; empty when all serve, and all agree that the voters are
  // complete, and that each partition has a leader and every replica in sync.
  [[nodiscard]] std::string unsettled() const;

  // Brokers follow the metadata log each at its own pace, and one that has not heard of a change
  // may rightly answer as before it. This waits until every server that serves has all that was
  // committed by now: then no response is older than this call.
  [[nodiscard]] rt::Task<> await_metadata(rt::Loop* loop) const;

  // Until a follower objects, such a leader tells consumers an old end offset.
  bool older_copy_may_lead = false;

 private:
  void log_setup() const;
  // A machine and a process like those of `model`, with the settings of `server`.
  [[nodiscard]] std::unique_ptr<BrokerProcess> new_process(std::size_t server, std::size_t model,
                                                           std::string name);
  void format_as_member(std::size_t server, bool founds, bool new_metadata_log = false);
  [[nodiscard]] bool is_voter_everywhere(std::size_t server) const;
  [[nodiscard]] base::Offset committed() const;
  [[nodiscard]] bool all_have(base::Offset end) const;

  Simulation* world_;
  ClusterSetup setup_;
  std::string cluster_id_;
  std::vector<Node*> machines_;
  std::vector<std::unique_ptr<BrokerProcess>> processes_;
  std::vector<FormerServer> former_;
  objects::Stores::Opener stores_;
  base::Offset committed_before_{0};  // as processes knew it that have ended
};

}  // namespace moldau::sim
