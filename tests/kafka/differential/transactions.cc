// Transactions in both versions of the protocol: requests in any order, some with a stale epoch or
// a wrong id, and what coordinators, partitions and groups say afterwards.
#include <algorithm>
#include <array>
#include <string>

#include "record/builder.h"
#include "tests/kafka/differential/scripts.h"
#include "wire/fields/add_offsets_to_txn_request.h"
#include "wire/fields/add_offsets_to_txn_response.h"
#include "wire/fields/add_partitions_to_txn_request.h"
#include "wire/fields/add_partitions_to_txn_response.h"
#include "wire/fields/create_topics_request.h"
#include "wire/fields/create_topics_response.h"
#include "wire/fields/delete_groups_request.h"
#include "wire/fields/delete_groups_response.h"
#include "wire/fields/describe_producers_request.h"
#include "wire/fields/describe_producers_response.h"
#include "wire/fields/describe_transactions_request.h"
#include "wire/fields/describe_transactions_response.h"
#include "wire/fields/end_txn_request.h"
#include "wire/fields/end_txn_response.h"
#include "wire/fields/find_coordinator_request.h"
#include "wire/fields/find_coordinator_response.h"
#include "wire/fields/init_producer_id_request.h"
#include "wire/fields/init_producer_id_response.h"
#include "wire/fields/list_offsets_request.h"
#include "wire/fields/list_offsets_response.h"
#include "wire/fields/list_transactions_request.h"
#include "wire/fields/list_transactions_response.h"
#include "wire/fields/offset_fetch_request.h"
#include "wire/fields/offset_fetch_response.h"
#include "wire/fields/produce_request.h"
#include "wire/fields/produce_response.h"
#include "wire/fields/txn_offset_commit_request.h"
#include "wire/fields/txn_offset_commit_response.h"
#include "wire/fields/write_txn_markers_request.h"
#include "wire/fields/write_txn_markers_response.h"

namespace moldau::differential {
namespace {

constexpr int kTxnSteps = 60;
constexpr int kTxnLooksMax = 2000;
constexpr std::size_t kTxnPartitions = 2;
constexpr base::Milliseconds32 kTxnTimeout{900'000};
constexpr base::Timestamp kTxnRecordTime{1'700'000'000'000};

struct TxnIdentity {
  base::TransactionalId id;
  base::ProducerId producer_id = base::kNoProducerId;
  base::ProducerEpoch epoch = base::kNoProducerEpoch;
};

// A producer, as Apache Kafka's responses have left it.
struct TxnModel {
  World* world = nullptr;
  bool implicit = false;  // version 2
  Topic topic;
  base::GroupId group;
  TxnIdentity self;
  bool open = false;
  std::array<std::int32_t, kTxnPartitions> sequences{};

  void take(base::ProducerId producer_id, base::ProducerEpoch epoch) {
    if (producer_id == base::kNoProducerId) return;
    if (producer_id != self.producer_id || epoch != self.epoch) sequences = {};
    self.producer_id = producer_id;
    self.epoch = epoch;
  }

  // Mostly its own.
  [[nodiscard]] TxnIdentity draw_identity() const {
    TxnIdentity drawn = self;
    const std::uint64_t fault = world->rng.below(24);
    const auto epoch_plus = [this](int step) {
      return base::ProducerEpoch(static_cast<std::int16_t>(std::max(self.epoch.value() + step, 0)));
    };
    if (fault < 2) drawn.epoch = epoch_plus(-1);
    if (fault == 2) drawn.epoch = epoch_plus(1);
    if (fault == 3) drawn.producer_id = base::ProducerId(1 << 30);
    if (fault == 4) drawn.id = base::TransactionalId("nobody");
    return drawn;
  }

  // One that nobody has been asked for, if there is one from `lowest` to `highest`.
  [[nodiscard]] std::int16_t version(wire::ApiKey key, int lowest, int highest) const {
    for (const std::int16_t unasked : world->both.unasked(key)) {
      if (unasked >= lowest && unasked <= highest) return unasked;
    }
    return static_cast<std::int16_t>(world->rng.between(lowest, highest));
  }

  [[nodiscard]] base::PartitionIndex draw_partition() const {
    return base::PartitionIndex(static_cast<std::int32_t>(world->rng.below(kTxnPartitions)));
  }
};

// Until the coordinator has loaded and its markers are written.
rt::Task<> settle_txn(TxnModel* model) {
  wire::DescribeTransactionsRequest request;
  request.transactional_ids = {model->self.id, base::TransactionalId("nobody")};
  const auto is_busy = [](const auto& txn) {
    return txn.transaction_state.starts_with("Prepare") || wire::is_retriable(txn.error_code);
  };
  for (Side* side : {&model->world->both.kafka(), &model->world->both.moldau()}) {
    for (int looks = 0; looks < kTxnLooksMax; ++looks) {
      const auto said =
          co_await side->request<wire::DescribeTransactionsResponse>(request, std::int16_t{0});
      if (!said) break;
      model->open = std::ranges::any_of(said->transaction_states, [](const auto& txn) {
        return txn.transaction_state == "Ongoing";
      });
      if (std::ranges::none_of(said->transaction_states, is_busy)) break;
      co_await side->pause();
    }
  }
}

rt::Task<> txn_init(TxnModel* model) {
  World& world = *model->world;
  const bool known = model->self.producer_id != base::kNoProducerId;
  const std::int16_t version = model->version(wire::ApiKey::kInitProducerId, 0, 5);
  wire::InitProducerIdRequest request;
  request.transactional_id = model->self.id;
  request.transaction_timeout_ms = kTxnTimeout;
  if (known && world.rng.chance(1, 8)) {
    request.transaction_timeout_ms = base::Milliseconds32(world.pick({0, -1, 900'001}));
  } else if (known && version >= 3 && world.rng.chance(1, 2)) {
    // Apache Kafka lets a fenced producer abort its successor's open transaction; Moldau refuses.
    const TxnIdentity identity = model->open ? model->self : model->draw_identity();
    request.producer_id = identity.producer_id;
    request.producer_epoch = identity.epoch;
  }
  auto said = co_await world.both.ask<wire::InitProducerIdResponse>(request, version);
  if (said && said->error_code == wire::ErrorCode::kConcurrentTransactions) {
    co_await settle_txn(model);
    said = co_await world.both.ask<wire::InitProducerIdResponse>(request, version);
  }
  if (said) model->take(said->producer_id, said->producer_epoch);
}

rt::Task<> txn_add_partitions(TxnModel* model) {
  World& world = *model->world;
  const TxnIdentity identity = model->draw_identity();
  wire::AddPartitionsToTxnRequest::AddPartitionsToTxnTopic topic;
  topic.name = model->topic.name;
  topic.partitions = {model->draw_partition()};
  if (world.rng.chance(1, 8)) topic.partitions.emplace_back(50);
  wire::AddPartitionsToTxnRequest request;
  const std::int16_t version =
      model->version(wire::ApiKey::kAddPartitionsToTxn, model->implicit ? 4 : 0, 5);
  if (version < 4) {
    request.v3_and_below_transactional_id = identity.id;
    request.v3_and_below_producer_id = identity.producer_id;
    request.v3_and_below_producer_epoch = identity.epoch;
    request.v3_and_below_topics = {topic};
  } else {
    auto& txn = request.transactions.emplace_back();
    txn.transactional_id = identity.id;
    txn.producer_id = identity.producer_id;
    txn.producer_epoch = identity.epoch;
    txn.verify_only = !model->implicit || world.rng.chance(1, 2);
    txn.topics = {topic};
  }
  co_await world.both.ask<wire::AddPartitionsToTxnResponse>(request, version);
}

rt::Task<> txn_produce(TxnModel* model) {
  TxnIdentity identity = model->draw_identity();
  // Apache Kafka remembers a refused batch of a later epoch, and then refuses the producer's own.
  identity.epoch = std::min(identity.epoch, model->self.epoch);
  const base::PartitionIndex index = model->draw_partition();
  std::int32_t& sequence = model->sequences[static_cast<std::size_t>(index.value())];
  const bool own =
      identity.epoch == model->self.epoch && identity.producer_id == model->self.producer_id;
  record::BuilderOptions options;
  options.producer_id = identity.producer_id;
  options.producer_epoch = identity.epoch;
  options.base_sequence = base::Sequence(own ? sequence : 0);
  options.transactional = true;
  record::BatchBuilder builder(options);
  record::NewRecord record;
  record.timestamp = kTxnRecordTime;
  const auto added = builder.add(record);
  record::CodecContexts contexts;
  const auto batch = builder.finish(contexts);
  ASSERT(added.has_value() && batch.has_value());
  const std::int16_t version = model->implicit ? model->version(wire::ApiKey::kProduce, 12, 13)
                                               : model->version(wire::ApiKey::kProduce, 3, 11);
  wire::ProduceRequest request;
  request.transactional_id = identity.id;
  request.acks = -1;
  request.timeout_ms = kPatience;
  auto& topic = request.topic_data.emplace_back();
  topic.name = model->topic.name;
  topic.topic_id = model->topic.id;
  auto& partition = topic.partition_data.emplace_back();
  partition.index = index;
  partition.records = base::ByteChain(batch->flatten());
  const auto said = co_await model->world->both.ask<wire::ProduceResponse>(request, version);
  if (own && said &&
      said->responses.at(0).partition_responses.at(0).error_code == wire::ErrorCode::kNone) {
    ++sequence;
  }
}

rt::Task<> txn_send_offsets(TxnModel* model) {
  World& world = *model->world;
  if (!model->implicit && !world.rng.chance(1, 4)) {
    const TxnIdentity identity = model->draw_identity();
    wire::AddOffsetsToTxnRequest addition;
    addition.transactional_id = identity.id;
    addition.producer_id = identity.producer_id;
    addition.producer_epoch = identity.epoch;
    addition.group_id = model->group;
    co_await world.both.ask<wire::AddOffsetsToTxnResponse>(
        addition, model->version(wire::ApiKey::kAddOffsetsToTxn, 0, 4));
  }
  const TxnIdentity identity = model->draw_identity();
  wire::TxnOffsetCommitRequest request;
  request.transactional_id = identity.id;
  request.producer_id = identity.producer_id;
  request.producer_epoch = identity.epoch;
  request.group_id = model->group;
  auto& topic = request.topics.emplace_back();
  topic.name = model->topic.name;
  topic.topic_id = model->topic.id;
  auto& partition = topic.partitions.emplace_back();
  partition.partition_index =
      world.rng.chance(1, 10) ? base::PartitionIndex(50) : model->draw_partition();
  partition.committed_offset = base::Offset(world.rng.between(0, 1000));
  co_await world.both.ask<wire::TxnOffsetCommitResponse>(
      request, model->implicit ? model->version(wire::ApiKey::kTxnOffsetCommit, 5, 6)
                               : model->version(wire::ApiKey::kTxnOffsetCommit, 0, 4));
}

rt::Task<> txn_end(TxnModel* model) {
  const TxnIdentity identity = model->draw_identity();
  wire::EndTxnRequest request;
  request.transactional_id = identity.id;
  request.producer_id = identity.producer_id;
  request.producer_epoch = identity.epoch;
  request.committed = model->world->rng.chance(2, 3);
  const auto said = co_await model->world->both.ask<wire::EndTxnResponse>(
      request, model->implicit ? std::int16_t{5} : model->version(wire::ApiKey::kEndTxn, 0, 4));
  if (said) model->take(said->producer_id, said->producer_epoch);
}

// Of a producer that nobody knows, or with a stale epoch: none ends the model's transaction.
rt::Task<> txn_write_marker(TxnModel* model) {
  World& world = *model->world;
  wire::WriteTxnMarkersRequest request;
  auto& marker = request.markers.emplace_back();
  marker.producer_id = base::ProducerId(1 << 29);
  marker.producer_epoch = base::ProducerEpoch(static_cast<std::int16_t>(world.rng.below(3)));
  marker.coordinator_epoch = static_cast<std::int32_t>(world.rng.below(3));
  auto& topic = marker.topics.emplace_back();
  topic.name = model->topic.name;
  topic.partition_indexes = {base::PartitionIndex(world.pick({0, 0, 50}))};
  co_await world.both.ask<wire::WriteTxnMarkersResponse>(
      request, model->version(wire::ApiKey::kWriteTxnMarkers, 1, 2));
}

rt::Task<> txn_list(TxnModel* model) {
  World& world = *model->world;
  const std::int16_t version = model->version(wire::ApiKey::kListTransactions, 0, 2);
  wire::ListTransactionsRequest request;
  if (world.rng.chance(1, 2)) {
    request.state_filters = {world.pick<std::string>({"Ongoing", "Empty", "ongoing", "Dead", ""})};
  }
  if (world.rng.chance(1, 2)) request.producer_id_filters = {model->self.producer_id};
  if (version >= 2 && world.rng.chance(1, 2)) {
    request.transactional_id_pattern = world.pick<std::string>({".*txn.*", "txn", "", "("});
  }
  co_await world.both.ask<wire::ListTransactionsResponse>(request, version);
}

rt::Task<> txn_look(TxnModel* model) {
  Both& both = model->world->both;
  wire::DescribeTransactionsRequest described;
  described.transactional_ids = {model->self.id, base::TransactionalId("nobody")};
  co_await both.ask<wire::DescribeTransactionsResponse>(described, 0);
  wire::DescribeProducersRequest producers;
  producers.topics.emplace_back().name = model->topic.name;
  producers.topics[0].partition_indexes = {model->draw_partition()};
  co_await both.ask<wire::DescribeProducersResponse>(producers, 0);
  wire::ListOffsetsRequest ends;
  ends.replica_id = base::kNoBroker;
  ends.isolation_level = 1;
  ends.topics.emplace_back().name = model->topic.name;
  auto& end = ends.topics[0].partitions.emplace_back();
  end.partition_index = model->draw_partition();
  end.timestamp = base::Timestamp(-1);
  co_await both.ask<wire::ListOffsetsResponse>(ends, 7);
  wire::OffsetFetchRequest offsets;
  offsets.group_id = model->group;
  offsets.require_stable = model->world->rng.chance(1, 2);
  auto& asked = offsets.topics.emplace().emplace_back();
  asked.name = model->topic.name;
  asked.partition_indexes = {model->draw_partition()};
  co_await both.ask<wire::OffsetFetchResponse>(offsets, 7);
}

// Later worlds compare lists of groups byte by byte.
rt::Task<> forget_txn_group(TxnModel* model) {
  wire::InitProducerIdRequest fence;
  fence.transactional_id = model->self.id;
  fence.transaction_timeout_ms = kTxnTimeout;
  co_await model->world->both.ask<wire::InitProducerIdResponse>(fence, 5);
  co_await settle_txn(model);
  wire::DeleteGroupsRequest removal;
  removal.groups_names = {model->group};
  co_await model->world->both.ask<wire::DeleteGroupsResponse>(removal, 2);
}

rt::Task<> run_txn_model(World* world, bool implicit) {
  TxnModel model{.world = world,
                 .implicit = implicit,
                 .topic = {.name = base::TopicName(world->new_name("txn")), .id = {}},
                 .group = base::GroupId(world->new_name("txn")),
                 .self = {.id = base::TransactionalId(world->new_name("txn"))}};
  wire::CreateTopicsRequest create;
  create.timeout_ms = kPatience;
  auto& topic = create.topics.emplace_back();
  topic.name = model.topic.name;
  topic.num_partitions = static_cast<std::int32_t>(kTxnPartitions);
  topic.replication_factor = 1;
  const auto made = co_await world->both.ask<wire::CreateTopicsResponse>(create, 7);
  if (!made) co_return;
  model.topic.id = made->topics.at(0).topic_id;
  // The first question makes the coordinators' topic.
  wire::FindCoordinatorRequest find;
  find.key_type = 1;
  find.coordinator_keys = {model.self.id.value()};
  co_await world->both.kafka().request<wire::FindCoordinatorResponse>(find, std::int16_t{4});
  co_await world->both.moldau().request<wire::FindCoordinatorResponse>(find, std::int16_t{4});
  co_await world->both.settle();
  co_await settle_txn(&model);
  co_await world->both.ask<wire::FindCoordinatorResponse>(find, 4);
  co_await txn_init(&model);
  for (int step = 0; step < kTxnSteps; ++step) {
    co_await world->pick({&txn_init, &txn_add_partitions, &txn_add_partitions, &txn_produce,
                          &txn_produce, &txn_produce, &txn_send_offsets, &txn_send_offsets,
                          &txn_end, &txn_end, &txn_write_marker, &txn_list, &txn_look,
                          &txn_look})(&model);
    co_await settle_txn(&model);
  }
  co_await txn_look(&model);
  co_await forget_txn_group(&model);
}

rt::Task<> run_both_txn_versions(World* world) {
  co_await run_txn_model(world, false);
  co_await run_txn_model(world, true);
}

}  // namespace

[[clang::coro_wrapper]] rt::Task<> run_transactions(World& world) {
  return run_both_txn_versions(&world);
}

}  // namespace moldau::differential
