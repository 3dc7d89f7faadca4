// ClusterWorld is what the scenarios of a cluster have in common. Producers and readers are at work
// from its beginning; then a script does its harm; then all is healed, and the cluster has to come
// back: every replica in sync, new records acknowledged, none lost or repeated, the same on all
// replicas, and all of that again after a power loss of all nodes. Called from outside the loops.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "metadata/image.h"
#include "sim/scenario/bank.h"
#include "sim/scenario/scenario.h"
#include "sim/scenario/trial.h"
#include "sim/scenario/workload.h"

namespace moldau::sim {

inline constexpr std::uint64_t kClusterBatchesMin = 300;

inline constexpr std::uint64_t kClusterReserveBytes = std::uint64_t{1} << 20;  // of each disk

// What a script needs of the cluster; all else is drawn.
struct ClusterShape {
  int replica_lag_ms = 0;  // 0: drawn
  bool dynamic_quorum = false;
  bool sole_controller = false;  // as in ServersOptions
  bool light_load =
      false;  // for a long script: fewer records, which followers fetch in small parts
  std::optional<BankHabits> bank;  // with transactions beside the other load
  bool table = false;  // the script brings transactions and a compacted topic of its own
  std::vector<std::pair<std::string, std::string>> more = {};  // settings of all servers
  base::Duration passing_stays{0};                             // as in WorkloadOptions
  void (*change_workload)(WorkloadOptions&, base::Rng&) = nullptr;
  std::vector<std::string> racks = {};  // as in ServersOptions
};

class ClusterWorld {
 public:
  // False when the world has a problem.
  using Script = bool (*)(ClusterWorld& world);

  // With fewer nodes in the options than a cluster has, the seed draws their number.
  explicit ClusterWorld(const WorldOptions& options, const ClusterShape& shape = {});
  [[nodiscard]] WorldReport run(Script script);
  // The epilogue runs when the clients have ended, and the cluster has kept its promises.
  [[nodiscard]] WorldReport run_then(const std::function<bool()>& script,
                                     const std::function<void()>& epilogue);

  [[nodiscard]] base::Rng& rng() { return rng_; }
  [[nodiscard]] Trial& trial() { return trial_; }
  [[nodiscard]] Servers& servers() { return trial_.servers(); }
  [[nodiscard]] Node& clients() { return clients_; }
  // Only in a world whose shape has one.
  [[nodiscard]] Bank& bank() { return *bank_; }
  // A machine for what an operator does.
  [[nodiscard]] Node& operator_machine() { return operator_; }

  // Of the topic that is written to and keeps all.
  [[nodiscard]] base::TopicPartition any_partition();
  // As the newest metadata has it; some server serves.
  [[nodiscard]] metadata::Partition registration(const base::TopicPartition& partition);
  // The leader of some partition or of the quorum, or any server.
  [[nodiscard]] std::size_t any_leader();

  // A line in the world's log.
  void note(const std::string& text);
  void crash(std::size_t server, CrashKind kind);
  // Of a server that has ended: until it is fenced, and the other voters have gone on without it.
  [[nodiscard]] bool await_absence(std::size_t server);
  // Of a server that has ended, while the others can keep a quorum.
  [[nodiscard]] bool replace_disk(std::size_t server);
  // Of a server that has ended: the last or any of the files in `directory` with that suffix.
  void damage(std::size_t server, const std::string& directory, std::string_view suffix, bool last);
  // So much time passes for the servers in one step. The clients only set their wall clocks, or
  // they would give up.
  void skip_time(base::Duration duration);
  // For a part of the world that has no clock, and whose delays would grow by each skip.
  void before_each_skip(std::function<void()> step) { before_skip_ = std::move(step); }
  // Between these servers and the others, in both directions; clients reach all.
  void isolate(const std::vector<std::size_t>& side);
  // Ends all cuts, starts those that do not run, and waits until they serve; without faults, until
  // the cluster has settled and takes records.
  [[nodiscard]] bool heal(base::Duration limit = kProgressLimit);
  // For up to so long, while clients work.
  [[nodiscard]] bool run_up_to(base::Duration longest);
  // Until the producers have got some more batches acknowledged, and the tellers commits.
  [[nodiscard]] bool progress(base::Duration limit = kProgressLimit);
  // For an epilogue: a few more batches to each topic; all records against the ledgers.
  void write_to_all() { workload_->write_to_all(); }
  [[nodiscard]] bool verify();

 private:
  [[nodiscard]] bool begin();
  [[nodiscard]] bool end();

  base::Rng rng_;
  Trial trial_;
  Node& clients_;
  Node& operator_;
  std::unique_ptr<Workload> workload_;
  std::unique_ptr<Bank> bank_;
  std::uint64_t crashes_ = 0;
  std::function<void()> before_skip_;
};

}  // namespace moldau::sim
