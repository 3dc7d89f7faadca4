// Offsets in transactions: TxnOffsetCommit of each version, inside a transaction and outside, by a
// member of a group and by strangers, and what OffsetFetch says before and after the marker.
#include <string>

#include "tests/kafka/differential/scripts.h"
#include "wire/fields/add_offsets_to_txn_request.h"
#include "wire/fields/add_offsets_to_txn_response.h"
#include "wire/fields/consumer_group_heartbeat_request.h"
#include "wire/fields/consumer_group_heartbeat_response.h"
#include "wire/fields/create_topics_request.h"
#include "wire/fields/create_topics_response.h"
#include "wire/fields/describe_transactions_request.h"
#include "wire/fields/describe_transactions_response.h"
#include "wire/fields/end_txn_request.h"
#include "wire/fields/end_txn_response.h"
#include "wire/fields/find_coordinator_request.h"
#include "wire/fields/find_coordinator_response.h"
#include "wire/fields/init_producer_id_request.h"
#include "wire/fields/init_producer_id_response.h"
#include "wire/fields/offset_fetch_request.h"
#include "wire/fields/offset_fetch_response.h"
#include "wire/fields/txn_offset_commit_request.h"
#include "wire/fields/txn_offset_commit_response.h"

namespace moldau::differential {
namespace {

using Staging = wire::TxnOffsetCommitRequest;

// From here on TxnOffsetCommit adds its partition itself, and EndTxn raises the epoch.
constexpr std::int16_t kSecondProtocolVersion = 5;
constexpr int kStagingLooksMax = 20'000;
constexpr int kOddStagings = 4;

struct Stager {
  base::TransactionalId id;
  base::ProducerId producer_id{-1};
  base::ProducerEpoch producer_epoch{-1};
  base::GroupId group;
  std::int32_t member_epoch = -1;  // of the member "stager"
  Topic topic;
};

template <class Request>
Request request_of(const Stager& stager) {
  Request request;
  request.transactional_id = stager.id;
  request.producer_id = stager.producer_id;
  request.producer_epoch = stager.producer_epoch;
  if constexpr (requires { request.group_id; }) request.group_id = stager.group;
  return request;
}

// Until the id's coordinator is loaded, and has written the markers of its last transaction.
rt::Task<> wait_for_stager(Side* side, base::TransactionalId id) {
  wire::FindCoordinatorRequest find;
  find.key_type = 1;
  find.coordinator_keys = {id.value()};
  co_await side->request<wire::FindCoordinatorResponse>(find, std::int16_t{4});
  wire::DescribeTransactionsRequest request;
  request.transactional_ids = {std::move(id)};
  for (int look = 0; look < kStagingLooksMax; ++look) {
    const auto seen =
        co_await side->request<wire::DescribeTransactionsResponse>(request, std::int16_t{0});
    if (!seen || seen->transaction_states.empty()) co_return;
    const auto& state = seen->transaction_states[0];
    if (!wire::is_retriable(state.error_code) && !state.transaction_state.starts_with("Prepare")) {
      co_return;
    }
    co_await side->pause();
  }
}

rt::Task<> wait_for_stagers(World* world, const Stager* stager) {
  co_await wait_for_stager(&world->both.kafka(), stager->id);
  co_await wait_for_stager(&world->both.moldau(), stager->id);
}

Staging staging_of(World& world, const Stager& stager) {
  auto request = request_of<Staging>(stager);
  request.member_id = "stager";
  request.generation_id_or_member_epoch = stager.member_epoch;
  auto& topic = request.topics.emplace_back();
  topic.name = stager.topic.name;
  topic.topic_id = stager.topic.id;
  auto& partition = topic.partitions.emplace_back();
  partition.committed_offset = base::Offset(static_cast<std::int64_t>(world.rng.below(1'000)));
  partition.committed_leader_epoch = base::LeaderEpoch(world.pick({-1, 0}));
  partition.committed_metadata = world.pick<std::string>({"", "a word"});
  return request;
}

Staging odd_staging(World& world, const Stager& stager) {
  Staging request = staging_of(world, stager);
  auto& topic = request.topics[0];
  switch (world.rng.below(8)) {
    case 0:
      request.member_id = "stranger";
      break;
    case 1:
      request.generation_id_or_member_epoch += world.pick({-1, 1});
      break;
    case 2:
      request.group_id = base::GroupId("");
      break;
    case 3:
      topic.name = base::TopicName("nowhere");
      topic.topic_id = base::TopicId(kUnknownId);
      break;
    case 4:
      topic.partitions.emplace_back().partition_index = base::PartitionIndex(50);
      break;
    case 5:
      topic.partitions[0].committed_metadata = std::string(4097, 'm');
      break;
    case 6:
      request.producer_id = base::ProducerId(std::int64_t{1} << 40);
      break;
    default:
      request.member_id.clear();
      request.generation_id_or_member_epoch = -1;
  }
  return request;
}

rt::Task<> fetch_staged(World* world, const Stager* stager) {
  for (const bool stable : {false, true}) {
    wire::OffsetFetchRequest request;
    request.require_stable = stable;
    auto& group = request.groups.emplace_back();
    group.group_id = stager->group;
    auto& topic = group.topics.emplace().emplace_back();
    topic.name = stager->topic.name;
    topic.partition_indexes.emplace_back(0);
    if (world->rng.chance(1, 3)) group.topics.reset();
    co_await world->both.ask<wire::OffsetFetchResponse>(request, std::int16_t{9});
  }
}

rt::Task<> stage_once(World* world, Stager* stager, std::int16_t version) {
  Both& both = world->both;
  const bool adds_itself = version >= kSecondProtocolVersion;
  if (!adds_itself) {
    co_await both.ask<wire::TxnOffsetCommitResponse>(staging_of(*world, *stager), version);
    co_await both.ask<wire::AddOffsetsToTxnResponse>(
        request_of<wire::AddOffsetsToTxnRequest>(*stager),
        both.draw_version<wire::AddOffsetsToTxnRequest>(world->rng));
  }
  co_await both.ask<wire::TxnOffsetCommitResponse>(staging_of(*world, *stager), version);
  for (int i = 0; i < kOddStagings; ++i) {
    co_await both.ask<wire::TxnOffsetCommitResponse>(odd_staging(*world, *stager), version);
  }
  co_await fetch_staged(world, stager);
  auto end = request_of<wire::EndTxnRequest>(*stager);
  end.committed = world->rng.chance(2, 3);
  const auto ended = co_await both.ask<wire::EndTxnResponse>(
      end, adds_itself ? kSecondProtocolVersion : std::int16_t{4});
  co_await wait_for_stagers(world, stager);
  if (adds_itself && ended) {
    // Too late: its epoch is over.
    co_await both.ask<wire::TxnOffsetCommitResponse>(staging_of(*world, *stager), version);
    stager->producer_epoch = ended->producer_epoch;
  }
  co_await fetch_staged(world, stager);
}

rt::Task<> run_stager(World* world) {
  Both& both = world->both;
  wire::CreateTopicsRequest create;
  auto& topic = create.topics.emplace_back();
  topic.name = base::TopicName(world->new_name("staged-"));
  topic.num_partitions = 1;
  topic.replication_factor = 1;
  create.timeout_ms = kPatience;
  const auto made = co_await both.ask<wire::CreateTopicsResponse>(create, std::int16_t{7});
  co_await both.settle();
  if (!made || made->topics.empty()) co_return;
  Stager stager{.id = base::TransactionalId(world->new_name("stager-")),
                .group = base::GroupId(world->new_name("stagers-")),
                .topic = {.name = topic.name, .id = made->topics[0].topic_id}};
  co_await wait_for_stagers(world, &stager);
  wire::InitProducerIdRequest init;
  init.transactional_id = stager.id;
  init.transaction_timeout_ms = base::Milliseconds32(60'000);
  const auto begun = co_await both.ask<wire::InitProducerIdResponse>(init, std::int16_t{4});
  wire::ConsumerGroupHeartbeatRequest pulse;
  pulse.group_id = stager.group;
  pulse.member_id = "stager";
  pulse.rebalance_timeout_ms = kPatience;
  pulse.subscribed_topic_names = {{topic.name}};
  pulse.topic_partitions.emplace();
  const auto joined =
      co_await both.ask<wire::ConsumerGroupHeartbeatResponse>(pulse, std::int16_t{1});
  if (!begun || !joined) co_return;
  stager.producer_id = begun->producer_id;
  stager.producer_epoch = begun->producer_epoch;
  stager.member_epoch = joined->member_epoch;
  for (std::int16_t version = 0; version <= Staging::kStableVersion; ++version) {
    co_await stage_once(world, &stager, version);
  }
  // Else its session would end at a moment of each broker's own.
  pulse.member_epoch = -1;
  co_await both.ask<wire::ConsumerGroupHeartbeatResponse>(pulse, std::int16_t{1});
}

}  // namespace

[[clang::coro_wrapper]] rt::Task<> run_staged_offsets(World& world) { return run_stager(&world); }

}  // namespace moldau::differential
