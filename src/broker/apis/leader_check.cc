// LeaderCheck uses only Kafka's requests, so any broker or controller can be its witness.
#include "apis/leader_check.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/metadata_barrier.h"
#include "rt/call.h"
#include "rt/sleep.h"
#include "rt/timed_event.h"
#include "wire/offset_for_leader_epoch_request.h"
#include "wire/offset_for_leader_epoch_response.h"
#include "wire/topic_entry.h"

namespace moldau::broker {
namespace {

constexpr base::BrokerId kControllerWitness = base::kNoBroker;
constexpr base::Duration kFollowerWitnessTimeout = std::chrono::milliseconds(500);
constexpr base::Duration kControllerWitnessTimeout = kMetadataBarrierTimeout;
// Reads make a broker add at most 100 records a second to the metadata log.
constexpr base::Duration kBarrierIntervalMin = std::chrono::milliseconds(10);

}  // namespace

struct LeaderCheck::Round {
  Round(rt::Loop& loop, base::Instant deadline) : done(loop, deadline) {}

  rt::TimedEvent done;
  // With a follower.
  std::map<base::TopicPartition, base::LeaderEpoch> asked;
  std::set<base::TopicPartition> confirmed;
  // With the controller.
  bool barrier_passed = false;
};

rt::Task<bool> LeaderCheck::confirm(Partition* partition) {
  if (!partition->is_leader() || partition->replica()->may_lack_records()) co_return false;
  if (partition->replica()->is_sole()) co_return true;
  const base::LeaderEpoch epoch = partition->replica()->leader_epoch();
  const auto leads = [&] { return partition->check_read(epoch) == wire::ErrorCode::kNone; };
  bool confirmed = co_await followers_confirm(partition);
  if (!confirmed && leads()) confirmed = co_await controller_confirms(partition->id(), epoch);
  co_return confirmed&& leads();
}

rt::Task<bool> LeaderCheck::followers_confirm(Partition* partition) {
  const replica::Replica& replica = *partition->replica();
  const base::LeaderEpoch epoch = replica.leader_epoch();
  const ImagePtr image = shard_->image();
  const metadata::Partition* registration = image->partition(partition->id());
  if (registration == nullptr || registration->leader_epoch != epoch) co_return false;
  // The replica may know of a smaller ISR before the metadata names the eligible replicas.
  if (replica.under_min_isr() || !registration->eligible_leader_replicas.empty()) co_return false;
  const base::TopicPartition name{.topic = partition->topic(),
                                  .partition = partition->id().partition};
  std::vector<std::shared_ptr<Round>> rounds;
  for (const base::BrokerId member : replica.maximal_isr()) {
    if (member == shard_->node_id()) continue;
    rounds.push_back(next_round(member, kFollowerWitnessTimeout));
    base::LeaderEpoch& asked = rounds.back()->asked.try_emplace(name, epoch).first->second;
    asked = std::min(asked, epoch);
  }
  for (const std::shared_ptr<Round>& round : rounds) {
    co_await round->done.wait();
    if (!round->confirmed.contains(name)) co_return false;
  }
  co_return true;
}

rt::Task<bool> LeaderCheck::controller_confirms(base::TopicIdPartition id,
                                                base::LeaderEpoch epoch) {
  const std::shared_ptr<Round> round = next_round(kControllerWitness, kControllerWitnessTimeout);
  co_await round->done.wait();
  const ImagePtr image = shard_->image();
  const metadata::Partition* registration = image->partition(id);
  co_return round->barrier_passed&& registration != nullptr && registration->leader_epoch == epoch;
}

// Behind a request that hangs the next round times out too, and later checks then do not wait.
std::shared_ptr<LeaderCheck::Round> LeaderCheck::next_round(base::BrokerId witness,
                                                            base::Duration timeout) {
  rt::Loop& loop = shard_->loop();
  const auto [at, idle] = gathering_.try_emplace(witness);
  if (at->second == nullptr) at->second = std::make_shared<Round>(loop, loop.now() + timeout);
  if (idle) shard_->replicas().spawn(run_rounds(witness));
  return at->second;
}

rt::Task<> LeaderCheck::run_rounds(base::BrokerId witness) {
  while (const std::shared_ptr<Round> round = std::exchange(gathering_.at(witness), nullptr)) {
    if (witness == kControllerWitness) {
      co_await ask_for_commit(round.get());
    } else {
      co_await ask_follower(witness, round.get());
    }
  }
  gathering_.erase(witness);
}

// The request names the epoch after ours. UNKNOWN_LEADER_EPOCH then says that the follower has the
// replica and has not reached that epoch. For our own epoch it would give NOT_LEADER_OR_FOLLOWER,
// as does a broker that has led the partition since and has lost its replica.
rt::Task<> LeaderCheck::ask_follower(base::BrokerId follower, Round* round) {
  wire::OffsetForLeaderEpochRequest request;
  request.replica_id = shard_->node_id();
  for (const auto& [name, epoch] : round->asked) {
    auto& asked = wire::entry_of_topic(request.topics, name.topic).partitions.emplace_back();
    asked.partition = name.partition;
    asked.current_leader_epoch = base::LeaderEpoch(epoch.value() + 1);
    asked.leader_epoch = epoch;
  }
  const auto response =
      co_await shard_->replicas().brokers().call<wire::OffsetForLeaderEpochResponse>(
          follower, std::move(request));
  if (response) {
    for (const auto& topic : response->topics) {
      for (const auto& end : topic.partitions) {
        if (end.error_code != wire::ErrorCode::kUnknownLeaderEpoch) continue;
        round->confirmed.insert({.topic = topic.topic, .partition = end.partition});
      }
    }
  }
  round->done.set();
}

rt::Task<> LeaderCheck::ask_for_commit(Round* round) {
  rt::Loop& loop = shard_->loop();
  BrokerServices& broker = shard_->broker();
  round->barrier_passed = co_await rt::call(loop, broker.loop0(), pass_metadata_barrier(&broker));
  round->done.set();
  co_await rt::sleep_for(loop, kBarrierIntervalMin * static_cast<int>(broker.shard_count()));
}

}  // namespace moldau::broker
