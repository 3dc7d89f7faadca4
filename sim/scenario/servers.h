// Servers is the machines of a world that run Moldau: one, or a cluster of three to five with
// three replicas of each partition and two in sync. It starts and ends their
// processes, and tells what only somebody who sees into all of them knows: who leads, and whether
// the cluster has settled. Called from outside the loops, but for await_metadata().
#pragma once

#include <cstddef>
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
#include "sim/runtime/node.h"
#include "sim/runtime/simulation.h"
#include "sim/scenario/broker_process.h"

namespace moldau::sim {

inline constexpr std::size_t kReplicationFactor = 3;

// Where clients reach the servers of this world.
[[nodiscard]] std::vector<rt::Endpoint> bootstrap_of(const Simulation& world);

// Servers are numbered from 0, their node ids from 1.
[[nodiscard]] base::BrokerId id_of_server(std::size_t server);
[[nodiscard]] std::size_t server_of(base::BrokerId id);

struct ServersOptions {
  config::Properties properties;  // of a sole server; those of a cluster follow from them
  std::size_t count = 1;
  std::size_t loops = 2;  // of each
  // The first server founds the quorum, and the other voters join it by themselves.
  bool dynamic_quorum = false;
  bool one_address = false;  // they have a routed listener too, which names the balancer
};

class Servers {
 public:
  Servers(Simulation& world, const ServersOptions& options, base::Rng& rng);

  [[nodiscard]] Simulation& world() const { return *world_; }
  [[nodiscard]] std::size_t size() const { return machines_.size(); }
  [[nodiscard]] bool is_cluster() const { return size() > 1; }
  // The first so many servers are the voters; the others are brokers only.
  [[nodiscard]] std::size_t voters() const { return voters_; }
  [[nodiscard]] bool has_dynamic_quorum() const { return dynamic_quorum_; }
  [[nodiscard]] const std::vector<Node*>& machines() const { return machines_; }
  [[nodiscard]] Node& machine(std::size_t server) const { return *machines_[server]; }
  [[nodiscard]] BrokerProcess& process(std::size_t server) const { return *processes_[server]; }

  // Begins to start one that does not run.
  void start(std::size_t server);
  void crash(std::size_t server, CrashKind kind);
  // A controlled shutdown, to its end.
  void stop(std::size_t server);
  // Of one that does not run: it gets a new disk.
  void empty_disk(std::size_t server);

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

 private:
  void format_as_member(std::size_t server, bool founds);
  [[nodiscard]] bool is_voter_everywhere(std::size_t server) const;
  [[nodiscard]] base::Offset committed() const;
  [[nodiscard]] bool all_have(base::Offset end) const;

  Simulation* world_;
  bool dynamic_quorum_;
  std::size_t voters_ = 1;
  std::vector<Node*> machines_;
  std::vector<std::unique_ptr<BrokerProcess>> processes_;
  base::Offset committed_before_{0};  // as processes knew it that have ended
};

}  // namespace moldau::sim
