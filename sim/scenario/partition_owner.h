// PartitionOwner is a consumer on a machine of its own. Each of its processes speaks either the
// consumer protocol, as Java's client does, or the classic one. It commits for all partitions that
// it believes to have, also for those that it is slow to give up, and tells the group's ledger. It
// reads no records. Called from outside the loops.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/ids.h"
#include "base/rng.h"
#include "client/cluster.h"
#include "client/group_member.h"
#include "rt/scope.h"
#include "sim/scenario/owner_ledger.h"
#include "sim_runtime/node.h"
#include "sim_runtime/simulation.h"
#include "wire/consumer_group_heartbeat_request.h"
#include "wire/consumer_group_heartbeat_response.h"

namespace moldau::sim {

struct PartitionOwnerOptions {
  std::string machine;
  client::GroupMemberOptions member;  // of one topic; its session is that of classic processes
  bool by_regex = false;              // this and the next: with the consumer protocol
  std::optional<std::string> assignor;
};

class PartitionOwner {
 public:
  PartitionOwner(Simulation& world, OwnerLedger& ledger, Problems& problems,
                 PartitionOwnerOptions options, base::Rng rng);
  PartitionOwner(const PartitionOwner&) = delete;
  PartitionOwner& operator=(const PartitionOwner&) = delete;
  ~PartitionOwner();

  // A new process, unless one runs.
  void start(bool classic);
  void crash();
  void pause(base::Duration duration) { node_->pause(duration); }
  // The process gives its partitions up, leaves the group and ends.
  void leave() { leaving_ = true; }

  [[nodiscard]] bool running() const { return cluster_ != nullptr && !ended_; }
  [[nodiscard]] bool is_classic() const { return classic_ != nullptr; }
  using Tenures = std::map<base::PartitionIndex, OwnerLedger::Tenure>;
  [[nodiscard]] const Tenures& partitions() const { return held_; }

 private:
  rt::Task<> live_by_heartbeats();
  rt::Task<> beat();
  [[nodiscard]] wire::ConsumerGroupHeartbeatRequest next_heartbeat() const;
  void follow(const wire::ConsumerGroupHeartbeatResponse& response);
  void take_refusal(const wire::ConsumerGroupHeartbeatResponse& response);
  rt::Task<> commit_by_epoch();
  // One attempt, at the coordinator.
  template <class Response, class Request>
  rt::Task<std::optional<Response>> ask(Request request, std::int16_t version_max);

  rt::Task<> live_by_generations();
  rt::Task<bool> join();
  rt::Task<> commit_by_generation();

  void commit_taken(const Tenures& tenures, OwnerLedger::Moment sent);
  void forget();
  [[nodiscard]] rt::Loop& loop() const { return node_->loop(0); }

  Simulation* world_;
  Node* node_;
  OwnerLedger* ledger_;
  Problems* problems_;
  PartitionOwnerOptions options_;
  base::Rng rng_;
  std::unique_ptr<client::Cluster> cluster_;
  std::unique_ptr<client::GroupMember> classic_;
  std::unique_ptr<rt::Scope> scope_;
  Tenures held_;
  std::int64_t offset_ = 0;
  bool leaving_ = false;
  bool ended_ = false;

  // Of the consumer protocol.
  std::uint64_t processes_ = 0;
  std::string member_id_;
  std::int32_t epoch_ = 0;
  std::optional<base::BrokerId> coordinator_;
  base::TopicId topic_id_;
  std::set<base::PartitionIndex> assigned_;
  base::Instant revoke_at_ = base::kNever;  // what is held and not assigned
  base::Instant beat_at_;
  bool says_all_ = true;    // after a request that failed
  bool says_owned_ = true;  // after a change of its partitions
};

}  // namespace moldau::sim
