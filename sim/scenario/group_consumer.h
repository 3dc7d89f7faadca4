// GroupConsumer is a consumer on a machine of its own that takes part in a group: it joins, goes on
// from the group's offsets, commits, also while the group rebalances, and tells the group's ledger
// what it did and heard. It reads no records: its offsets just grow. Its machine crashes, stands
// still and comes back as the scenario wants. Called from outside the loops.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"
#include "client/cluster.h"
#include "client/group_member.h"
#include "rt/scope.h"
#include "sim/scenario/group_ledger.h"
#include "sim/scenario/ledger.h"
#include "sim/scenario/servers.h"
#include "sim_runtime/node.h"
#include "sim_runtime/simulation.h"

namespace moldau::sim {

struct GroupConsumerOptions {
  std::string machine;
  client::GroupMemberOptions member;
  base::Duration pause_max = std::chrono::milliseconds(50);  // between two commits
};

class GroupConsumer {
 public:
  GroupConsumer(const Servers& servers, GroupLedger& ledger, Problems& problems,
                GroupConsumerOptions options, base::Rng rng);
  GroupConsumer(const GroupConsumer&) = delete;
  GroupConsumer& operator=(const GroupConsumer&) = delete;
  ~GroupConsumer();

  // A new process, unless one runs.
  void start();
  void crash(CrashKind kind);
  void pause(base::Duration duration) { node_->pause(duration); }
  // The process commits, leaves the group and ends.
  void leave() { leaving_ = true; }

  [[nodiscard]] bool running() const { return member_ != nullptr && !ended_; }
  [[nodiscard]] bool is_static() const { return options_.member.instance_id.has_value(); }
  // Of a running one.
  [[nodiscard]] const client::GroupMember& member() const { return *member_; }
  // Asks for these offsets and lets the ledger check them.
  void check(std::vector<base::TopicPartition> partitions);

 private:
  rt::Task<> live();
  rt::Task<bool> join();
  rt::Task<> commit();
  rt::Task<std::vector<client::GroupOffset>> ask(std::vector<base::TopicPartition> partitions);
  [[nodiscard]] GroupLedger::Place place() const;
  void forget();

  const Servers* servers_;
  Simulation* world_;
  Node* node_;
  GroupLedger* ledger_;
  Problems* problems_;
  GroupConsumerOptions options_;
  base::Rng rng_;
  std::unique_ptr<client::Cluster> cluster_;
  std::unique_ptr<client::GroupMember> member_;
  std::unique_ptr<rt::Scope> scope_;
  std::map<base::TopicPartition, base::Offset> positions_;
  bool leaving_ = false;
  bool ended_ = false;
};

}  // namespace moldau::sim
