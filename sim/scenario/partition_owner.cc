// The two lives of a simulated consumer. Source of the first: AbstractMembershipManager.java (4.4).
#include "sim/scenario/partition_owner.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "rt/sleep.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "wire/find_coordinator_request.h"
#include "wire/find_coordinator_response.h"
#include "wire/offset_commit_request.h"
#include "wire/offset_commit_response.h"

namespace moldau::sim {
namespace {

constexpr base::Duration kOwnerPauseMax = std::chrono::milliseconds(80);
// The last version that names topics.
constexpr std::int16_t kOwnerCommitVersion = 9;

}  // namespace

PartitionOwner::PartitionOwner(Simulation& world, OwnerLedger& ledger, Problems& problems,
                               PartitionOwnerOptions options, base::Rng rng)
    : world_(&world),
      node_(&world.add_node({.name = options.machine, .loops = 1})),
      ledger_(&ledger),
      problems_(&problems),
      options_(std::move(options)),
      rng_(rng) {}

PartitionOwner::~PartitionOwner() { crash(); }

// Frames first, then what they use.
void PartitionOwner::forget() {
  scope_.reset();
  classic_.reset();
  cluster_.reset();
  held_.clear();
}

void PartitionOwner::crash() {
  if (node_->alive()) node_->crash(CrashKind::kProcess);
  forget();
}

void PartitionOwner::start(bool classic) {
  if (running()) return;
  crash();
  node_->restart();
  leaving_ = false;
  ended_ = false;
  member_id_ = options_.machine + "-" + std::to_string(++processes_);
  epoch_ = 0;
  coordinator_.reset();
  assigned_.clear();
  revoke_at_ = base::kNever;
  beat_at_ = loop().now();
  cluster_ = std::make_unique<client::Cluster>(loop(), patient_client(*world_, options_.machine));
  if (classic) classic_ = std::make_unique<client::GroupMember>(*cluster_, options_.member);
  scope_ = std::make_unique<rt::Scope>(loop());
  scope_->spawn(classic ? live_by_generations() : live_by_heartbeats());
}

void PartitionOwner::commit_taken(const Tenures& tenures, OwnerLedger::Moment sent) {
  for (const auto& [partition, tenure] : tenures) ledger_->commit_taken(partition, tenure, sent);
}

// --- the consumer protocol ---

template <class Response, class Request>
rt::Task<std::optional<Response>> PartitionOwner::ask(Request request, std::int16_t version_max) {
  if (!coordinator_) {
    wire::FindCoordinatorRequest find;
    find.coordinator_keys.push_back(options_.member.group.value());
    const auto found = co_await cluster_->call_any<wire::FindCoordinatorResponse>(
        std::move(find), cluster_->default_deadline());
    if (!found || found->coordinators.at(0).error_code != wire::ErrorCode::kNone) co_return {};
    // The channel to a broker needs its address from the metadata.
    if (!co_await cluster_->refresh(std::nullopt, cluster_->default_deadline())) co_return {};
    coordinator_ = found->coordinators.at(0).node_id;
  }
  auto response = co_await cluster_->call_broker<Response>(coordinator_.value_or(base::kNoBroker),
                                                           std::move(request), version_max);
  if (response) co_return std::move(*response);
  coordinator_.reset();
  co_return {};
}

rt::Task<> PartitionOwner::live_by_heartbeats() {
  while (!leaving_) {
    if (loop().now() >= revoke_at_) {
      std::erase_if(held_, [this](const auto& one) { return !assigned_.contains(one.first); });
      revoke_at_ = base::kNever;
      says_owned_ = true;
      beat_at_ = loop().now();
    }
    if (loop().now() >= beat_at_) co_await beat();
    co_await rt::sleep_for(loop(), up_to(rng_, kOwnerPauseMax));
    co_await commit_by_epoch();
  }
  held_.clear();
  wire::ConsumerGroupHeartbeatRequest last;
  last.group_id = options_.member.group;
  last.member_id = member_id_;
  last.instance_id = options_.member.instance_id;
  last.member_epoch = last.instance_id ? -2 : -1;
  // A coordinator that does not hear it learns by the session's end.
  static_cast<void>(co_await ask<wire::ConsumerGroupHeartbeatResponse>(std::move(last), 1));
  co_await cluster_->close();
  ended_ = true;
}

wire::ConsumerGroupHeartbeatRequest PartitionOwner::next_heartbeat() const {
  wire::ConsumerGroupHeartbeatRequest request;
  request.group_id = options_.member.group;
  request.member_id = member_id_;
  request.member_epoch = epoch_;
  request.instance_id = options_.member.instance_id;
  const bool all = says_all_ || epoch_ == 0;
  if (all) {
    request.rebalance_timeout_ms = options_.member.rebalance_timeout;
    request.server_assignor = options_.assignor;
    if (options_.by_regex) {
      request.subscribed_topic_regex = options_.member.topics.front().value() + ".*";
    } else {
      request.subscribed_topic_names = options_.member.topics;
    }
  }
  if (!all && !says_owned_) return request;
  auto& topics = request.topic_partitions.emplace();
  if (!held_.empty()) topics.emplace_back().topic_id = topic_id_;
  for (const auto& [partition, tenure] : held_) topics.back().partitions.push_back(partition);
  return request;
}

rt::Task<> PartitionOwner::beat() {
  const auto response = co_await ask<wire::ConsumerGroupHeartbeatResponse>(next_heartbeat(), 1);
  says_all_ = !response || response->error_code != wire::ErrorCode::kNone;
  if (!response) co_return;
  if (says_all_) {
    take_refusal(*response);
  } else {
    follow(*response);
  }
}

void PartitionOwner::follow(const wire::ConsumerGroupHeartbeatResponse& response) {
  epoch_ = response.member_epoch;
  beat_at_ = loop().now() + response.heartbeat_interval_ms;
  says_owned_ = false;
  if (!response.assignment) return;
  assigned_.clear();
  for (const auto& topic : response.assignment->topic_partitions) {
    topic_id_ = topic.topic_id;
    assigned_.insert(topic.partitions.begin(), topic.partitions.end());
  }
  for (const base::PartitionIndex partition : assigned_) {
    if (held_.contains(partition)) continue;
    held_.emplace(partition, ledger_->given(member_id_, partition));
    says_owned_ = true;
    beat_at_ = loop().now();
  }
  if (held_.size() > assigned_.size() && revoke_at_ == base::kNever) {
    if (!assigned_.empty()) loop().mark("partitions kept while others are given up");
    // Now and then for longer than the coordinator waits.
    const base::Duration patience = options_.member.rebalance_timeout;
    revoke_at_ = loop().now() + up_to(rng_, rng_.chance(1, 8) ? 2 * patience : patience / 2);
  }
}

void PartitionOwner::take_refusal(const wire::ConsumerGroupHeartbeatResponse& response) {
  using enum wire::ErrorCode;
  const wire::ErrorCode code = response.error_code;
  const bool is_static = options_.member.instance_id.has_value();
  if (code == kNotCoordinator || code == kCoordinatorNotAvailable) {
    coordinator_.reset();
  } else if (code == kUnreleasedInstanceId && is_static) {
    loop().mark("instance id not yet released");
  } else if (code == kFencedMemberEpoch || code == kUnknownMemberId ||
             (code == kFencedInstanceId && is_static) || (code == kGroupIdNotFound && epoch_ > 0)) {
    loop().mark("member fenced");
    held_.clear();
    assigned_.clear();
    revoke_at_ = base::kNever;
    epoch_ = 0;
  } else if (code != kCoordinatorLoadInProgress) {
    problems_->add(member_id_ + " is refused: " + std::string(wire::to_string(code)) + ", " +
                   response.error_message.value_or("without a message"));
  }
}

rt::Task<> PartitionOwner::commit_by_epoch() {
  if (held_.empty()) co_return;
  wire::OffsetCommitRequest request;
  request.group_id = options_.member.group;
  request.member_id = member_id_;
  request.group_instance_id = options_.member.instance_id;
  request.generation_id_or_member_epoch = epoch_;
  auto& topic = request.topics.emplace_back();
  topic.name = options_.member.topics.front();
  for (const auto& [partition, tenure] : held_) {
    auto& one = topic.partitions.emplace_back();
    one.partition_index = partition;
    one.committed_offset = base::Offset(++offset_);
  }
  const OwnerLedger::Moment sent = ledger_->next_moment();
  const auto response =
      co_await ask<wire::OffsetCommitResponse>(std::move(request), kOwnerCommitVersion);
  if (!response) co_return;
  const auto& results = response->topics.at(0).partitions;
  const auto is_taken = [](const auto& one) { return one.error_code == wire::ErrorCode::kNone; };
  if (std::ranges::all_of(results, is_taken)) commit_taken(held_, sent);
}

// --- the classic protocol ---

rt::Task<> PartitionOwner::live_by_generations() {
  bool well = true;
  while (well && !leaving_) {
    co_await commit_by_generation();
    if (classic_->must_join()) {
      well = co_await join();
    } else {
      co_await rt::sleep_for(loop(), up_to(rng_, kOwnerPauseMax));
    }
  }
  held_.clear();
  if (well) static_cast<void>(co_await classic_->leave());
  co_await classic_->close();
  co_await cluster_->close();
  ended_ = true;
}

rt::Task<bool> PartitionOwner::join() {
  const Tenures before = std::exchange(held_, {});
  const auto joined = co_await classic_->join();
  if (!joined) {
    const bool fenced = joined.error().code == wire::ErrorCode::kFencedInstanceId;
    if (!fenced || !options_.member.instance_id) {
      problems_->add(member_id_ + " cannot join: " + joined.error().message);
    }
    co_return false;
  }
  for (const base::TopicPartition& one : classic_->partitions()) {
    const auto kept = before.find(one.partition);
    const bool fresh = kept == before.end() || std::ranges::binary_search(classic_->added(), one);
    held_.emplace(one.partition, fresh ? ledger_->given(member_id_, one.partition) : kept->second);
  }
  co_return true;
}

rt::Task<> PartitionOwner::commit_by_generation() {
  if (held_.empty() || classic_->generation() < 0) co_return;
  std::vector<client::GroupOffset> offsets;
  offsets.reserve(held_.size());
  for (const auto& [partition, tenure] : held_) {
    offsets.push_back(
        {.partition = {.topic = options_.member.topics.front(), .partition = partition},
         .offset = base::Offset(++offset_),
         .metadata = {}});
  }
  const OwnerLedger::Moment sent = ledger_->next_moment();
  if (co_await classic_->commit(std::move(offsets))) commit_taken(held_, sent);
}

}  // namespace moldau::sim
