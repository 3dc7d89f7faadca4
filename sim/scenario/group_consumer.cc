#include "sim/scenario/group_consumer.h"

#include <algorithm>
#include <utility>

#include "rt/sleep.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/scenario.h"
#include "sim_runtime/run_task.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;
using wire::ErrorCode;

constexpr std::uint64_t kOffsetStepMax = 5;

// The rare path that a refusal stands for; null: the answer leaves open what became of the commit.
const char* refusal_mark(const client::ClientError& error) {
  if (error.kind != client::ClientErrorKind::kBroker) return nullptr;
  switch (error.code) {
    case ErrorCode::kIllegalGeneration:
      return "commit of an old generation refused";
    case ErrorCode::kUnknownMemberId:
      return "commit of a removed member refused";
    case ErrorCode::kFencedInstanceId:
      return "commit of a fenced process refused";
    default:
      return nullptr;
  }
}

}  // namespace

GroupConsumer::GroupConsumer(const Servers& servers, GroupLedger& ledger, Problems& problems,
                             GroupConsumerOptions options, base::Rng rng)
    : servers_(&servers),
      world_(&servers.world()),
      node_(&world_->add_node({.name = options.machine, .loops = 1})),
      ledger_(&ledger),
      problems_(&problems),
      options_(std::move(options)),
      rng_(rng) {}

// Frames first, then what they use.
GroupConsumer::~GroupConsumer() {
  if (node_->alive()) node_->crash(CrashKind::kProcess);
  forget();
}

void GroupConsumer::forget() {
  scope_.reset();
  member_.reset();
  cluster_.reset();
  positions_.clear();
}

void GroupConsumer::start() {
  if (running()) return;
  if (node_->alive()) node_->crash(CrashKind::kProcess);
  forget();
  node_->restart();
  leaving_ = false;
  ended_ = false;
  rt::Loop& loop = node_->loop(0);
  cluster_ = std::make_unique<client::Cluster>(loop, patient_client(*world_, options_.machine));
  member_ = std::make_unique<client::GroupMember>(*cluster_, options_.member);
  scope_ = std::make_unique<rt::Scope>(loop);
  scope_->spawn(live());
}

void GroupConsumer::crash(CrashKind kind) {
  if (!running()) return;
  node_->crash(kind);
  forget();
}

GroupLedger::Place GroupConsumer::place() const {
  return {.member_id = member_->member_id(),
          .instance_id = options_.member.instance_id,
          .generation = member_->generation()};
}

rt::Task<> GroupConsumer::live() {
  rt::Loop& loop = node_->loop(0);
  bool well = true;
  while (well && !leaving_) {
    if (member_->must_join()) {
      if (options_.member.rebalancing == client::Rebalancing::kEager) co_await commit();
      well = co_await join();
    } else {
      co_await rt::sleep_for(loop, up_to(rng_, options_.pause_max));
      co_await commit();
    }
  }
  // A broker that is away learns by the session's end.
  if (well) static_cast<void>(co_await member_->leave());
  co_await member_->close();
  co_await cluster_->close();
  ended_ = true;
}

rt::Task<bool> GroupConsumer::join() {
  const GroupLedger::Moment asked = ledger_->next_moment();
  const auto joined = co_await member_->join();
  if (!joined) {
    const bool fenced = joined.error().code == ErrorCode::kFencedInstanceId;
    if (!fenced || !is_static()) {
      problems_->add(options_.machine + " cannot join: " + joined.error().message);
    }
    co_return false;
  }
  ledger_->assigned(place(), member_->partitions(), asked);
  const std::vector<base::TopicPartition> own = member_->partitions();
  const std::vector<base::TopicPartition> added = member_->added();
  if (!own.empty() && added.empty()) node_->loop(0).mark("partitions kept through a rebalance");
  std::erase_if(positions_, [&](const auto& one) {
    return !std::ranges::binary_search(own, one.first) ||
           std::ranges::binary_search(added, one.first);
  });
  for (const client::GroupOffset& one : co_await ask(own)) {
    if (!std::ranges::binary_search(added, one.partition)) continue;
    positions_[one.partition] = std::max(one.offset, base::Offset(0));
  }
  co_return true;
}

rt::Task<std::vector<client::GroupOffset>> GroupConsumer::ask(
    std::vector<base::TopicPartition> partitions) {
  if (partitions.empty()) co_return {};
  const GroupLedger::Moment asked = ledger_->next_moment();
  co_await servers_->await_metadata(&node_->loop(0));
  auto offsets = co_await member_->committed(std::move(partitions));
  if (!offsets) {
    problems_->add(options_.machine + " learns no offsets: " + offsets.error().message);
    co_return {};
  }
  ledger_->told(*offsets, asked);
  co_return std::move(*offsets);
}

rt::Task<> GroupConsumer::commit() {
  if (positions_.empty() || member_->generation() < 0) co_return;
  std::vector<client::GroupOffset> offsets;
  for (auto& [partition, offset] : positions_) {
    offset = offset + 1 + static_cast<std::int64_t>(rng_.below(kOffsetStepMax));
    offsets.push_back({.partition = partition, .offset = offset, .metadata = {}});
  }
  const std::size_t number = ledger_->commits(place(), offsets);
  for (client::GroupOffset& one : offsets) one.metadata = std::to_string(number);
  const auto done = co_await member_->commit(std::move(offsets));
  const char* refused = done ? nullptr : refusal_mark(done.error());
  if (refused != nullptr) node_->loop(0).mark(refused);
  ledger_->answered(number, done                 ? CommitFate::kTaken
                            : refused != nullptr ? CommitFate::kRefused
                                                 : CommitFate::kUnknown);
}

void GroupConsumer::check(std::vector<base::TopicPartition> partitions) {
  run_task(*world_, node_->loop(0), ask(std::move(partitions)), kPatience);
}

}  // namespace moldau::sim
