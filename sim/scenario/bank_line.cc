// Between the bank's requests and Kafka's.
#include "sim/scenario/bank_line.h"

#include <algorithm>
#include <optional>
#include <set>

#include "base/assert.h"
#include "base/result.h"
#include "record/builder.h"
#include "record/control.h"
#include "record/reader.h"
#include "sim/scenario/patient_client.h"
#include "wire/add_offsets_to_txn_request.h"
#include "wire/add_offsets_to_txn_response.h"
#include "wire/add_partitions_to_txn_request.h"
#include "wire/add_partitions_to_txn_response.h"
#include "wire/describe_producers_request.h"
#include "wire/describe_producers_response.h"
#include "wire/end_txn_request.h"
#include "wire/end_txn_response.h"
#include "wire/fetch_request.h"
#include "wire/fetch_response.h"
#include "wire/find_coordinator_request.h"
#include "wire/find_coordinator_response.h"
#include "wire/init_producer_id_request.h"
#include "wire/init_producer_id_response.h"
#include "wire/offset_fetch_request.h"
#include "wire/offset_fetch_response.h"
#include "wire/produce_request.h"
#include "wire/produce_response.h"
#include "wire/txn_offset_commit_request.h"
#include "wire/txn_offset_commit_response.h"
#include "wire/write_txn_markers_request.h"
#include "wire/write_txn_markers_response.h"

namespace moldau::sim {
namespace {

constexpr std::int8_t kGroupKey = 0;
constexpr std::int8_t kTransactionKey = 1;
constexpr wire::ErrorCode kNoResponse = wire::ErrorCode::kNetworkException;

// The last versions that name topics, or that belong to version 1 of the transaction protocol.
constexpr std::int16_t kLastFetchByName = 12;
constexpr std::int16_t kLastOffsetFetchOfOneGroup = 7;
constexpr std::int16_t kLastAddByProducer = 3;
constexpr std::int16_t kLastProduceOfVersion1 = 11;
constexpr std::int16_t kLastEndOfVersion1 = 4;  // of TxnOffsetCommit too

std::int16_t api_version_for(const BankRequest& request, std::int16_t last_of_version_1) {
  return static_cast<std::int16_t>(last_of_version_1 + request.version - 1);
}

bool take_postings(const record::BatchView& batch, base::PartitionIndex account,
                   record::CodecContexts& codecs, std::vector<Posting>& postings) {
  auto reader = record::RecordReader::open(batch, codecs);
  record::RecordView view;
  while (reader && reader->next(view).value_or(false)) {
    postings.push_back({.account = account,
                        .offset = view.offset,
                        .value = std::string(base::as_text(view.value.value_or(base::Bytes()))),
                        .epoch = batch.header().partition_leader_epoch});
  }
  return reader.has_value();
}

client::ClusterOptions bank_client(const Simulation& world, std::string name) {
  client::ClusterOptions options = patient_client(world, std::move(name));
  // A request waits for several commits in a row, and at times for the markers before them.
  options.channel.request_timeout = std::chrono::seconds(1);
  return options;
}

}  // namespace

std::optional<Statement> statement_of(wire::FetchResponse::PartitionData data, base::Offset from,
                                      record::CodecContexts& codecs) {
  Statement statement{
      .next = from, .last_stable = data.last_stable_offset, .high_watermark = data.high_watermark};
  if (!data.records) return statement;
  std::multimap<base::Offset, base::ProducerId> aborts;
  if (data.aborted_transactions) {
    for (const auto& each : *data.aborted_transactions) {
      aborts.emplace(each.first_offset, each.producer_id);
    }
  }
  std::set<base::ProducerId> aborted;
  record::BatchIterator batches(data.records->flatten());
  while (const auto batch = batches.next().value_or(std::nullopt)) {
    const record::BatchHeader& header = batch->header();
    while (!aborts.empty() && aborts.begin()->first <= header.last_offset()) {
      aborted.insert(aborts.extract(aborts.begin()).mapped());
    }
    if (header.attributes.control()) {
      const auto marker = record::read_end_txn(header, batch->body()).value_or(std::nullopt);
      if (marker && !marker->committed) aborted.erase(header.producer_id);
    } else if (!aborted.contains(header.producer_id) &&
               !take_postings(*batch, data.partition_index, codecs, statement.postings)) {
      return std::nullopt;
    }
    statement.next = header.next_offset();
    statement.last_epoch = header.partition_leader_epoch;
  }
  return statement;
}

BankLine::BankLine(rt::Loop& loop, const Simulation& world, std::string name)
    : cluster_(loop, bank_client(world, std::move(name))) {}

std::unexpected<wire::ErrorCode> BankLine::failed(wire::ErrorCode error) {
  const bool in_passing = error == wire::ErrorCode::kConcurrentTransactions ||
                          error == wire::ErrorCode::kUnstableOffsetCommit;
  if (wire::is_retriable(error) && !in_passing) {
    coordinators_.clear();
    cluster_.mark_stale(topic_);
  }
  return std::unexpected(error);
}

rt::Task<BankLine::Or<base::BrokerId>> BankLine::coordinator(Key key) {
  if (const auto known = coordinators_.find(key); known != coordinators_.end())
    co_return known->second;
  // The cluster learns the brokers' addresses with the topic.
  CO_TRY(co_await leader(base::PartitionIndex(0)));
  wire::FindCoordinatorRequest request{.key_type = key.first, .coordinator_keys = {key.second}};
  const auto found = co_await cluster_.call_any<wire::FindCoordinatorResponse>(
      std::move(request), cluster_.default_deadline());
  if (!found) co_return failed(wire::ErrorCode::kCoordinatorNotAvailable);
  const auto& only = found->coordinators.at(0);
  if (only.error_code != wire::ErrorCode::kNone) co_return failed(only.error_code);
  co_return coordinators_[key] = only.node_id;
}

// It may be base::kNoBroker, which no request reaches.
rt::Task<BankLine::Or<base::BrokerId>> BankLine::leader(base::PartitionIndex account) {
  const auto topic = co_await cluster_.topic(topic_);
  if (!topic) co_return failed(wire::ErrorCode::kLeaderNotAvailable);
  co_return topic->partitions.at(static_cast<std::size_t>(account.value())).leader;
}

rt::Task<BankResponse> BankLine::send(BankRequest request) {
  Or<base::BrokerId> broker;
  if (request.kind == BankRequest::Kind::kPost) {
    broker = co_await leader(request.account);
  } else {
    Key key(request.kind == BankRequest::Kind::kOffset ? kGroupKey : kTransactionKey,
            request.teller);
    broker = co_await coordinator(std::move(key));
  }
  if (!broker) co_return BankResponse{.error = broker.error()};
  const BankResponse response = co_await send_to(*broker, &request);
  static_cast<void>(failed(response.error));
  co_return response;
}

rt::Task<BankResponse> BankLine::send_to(base::BrokerId broker, const BankRequest* request) {
  using enum BankRequest::Kind;
  if (request->kind == kPost) co_return co_await post(broker, request);
  if (request->kind == kOffset) co_return co_await commit_offset(broker, request);
  const base::TransactionalId id(request->teller);
  const auto [producer, epoch] = request->producer;
  if (request->kind == kInit) {
    wire::InitProducerIdRequest init{.transactional_id = id,
                                     .transaction_timeout_ms = request->timeout,
                                     .producer_id = producer,
                                     .producer_epoch = epoch};
    const auto told =
        co_await cluster_.call_broker<wire::InitProducerIdResponse>(broker, std::move(init));
    if (!told) co_return {};
    co_return {.error = told->error_code, .producer = {told->producer_id, told->producer_epoch}};
  }
  if (request->kind == kAddAccount) {
    wire::AddPartitionsToTxnRequest add{.v3_and_below_transactional_id = id,
                                        .v3_and_below_producer_id = producer,
                                        .v3_and_below_producer_epoch = epoch};
    add.v3_and_below_topics.push_back({.name = topic_, .partitions = {request->account}});
    const auto told = co_await cluster_.call_broker<wire::AddPartitionsToTxnResponse>(
        broker, std::move(add), kLastAddByProducer);
    if (!told) co_return {};
    const auto& topic = told->results_by_topic_v3_and_below.at(0);
    co_return {.error = topic.results_by_partition.at(0).partition_error_code};
  }
  if (request->kind == kAddOffsets) {
    wire::AddOffsetsToTxnRequest add{.transactional_id = id,
                                     .producer_id = producer,
                                     .producer_epoch = epoch,
                                     .group_id = base::GroupId(request->teller)};
    const auto told =
        co_await cluster_.call_broker<wire::AddOffsetsToTxnResponse>(broker, std::move(add));
    co_return {.error = told ? told->error_code : kNoResponse};
  }
  wire::EndTxnRequest end{.transactional_id = id,
                          .producer_id = producer,
                          .producer_epoch = epoch,
                          .committed = request->kind == kCommit};
  const auto told = co_await cluster_.call_broker<wire::EndTxnResponse>(
      broker, std::move(end), api_version_for(*request, kLastEndOfVersion1));
  if (!told) co_return {};
  co_return {.error = told->error_code, .producer = {told->producer_id, told->producer_epoch}};
}

rt::Task<BankResponse> BankLine::post(base::BrokerId broker, const BankRequest* request) {
  record::BatchBuilder builder({.compression = {.codec = request->codec, .level = {}},
                                .producer_id = request->producer.id,
                                .producer_epoch = request->producer.epoch,
                                .base_sequence = request->sequence,
                                .transactional = true});
  const auto added = builder.add(
      {.timestamp = cluster_.loop().wall_now(), .value = base::as_bytes(request->value)});
  const auto batch = builder.finish(codecs_);
  ASSERT(added.has_value() && batch.has_value());
  wire::ProduceRequest produce{.transactional_id = base::TransactionalId(request->teller),
                               .acks = -1,
                               .timeout_ms = std::chrono::seconds(2)};
  produce.topic_data.push_back({.name = topic_});
  auto& data = produce.topic_data.front().partition_data.emplace_back();
  data.index = request->account;
  batch->append_to(data.records.emplace());
  const auto told = co_await cluster_.call_broker<wire::ProduceResponse>(
      broker, std::move(produce), api_version_for(*request, kLastProduceOfVersion1));
  co_return {.error =
                 told ? told->responses.at(0).partition_responses.at(0).error_code : kNoResponse};
}

rt::Task<BankResponse> BankLine::commit_offset(base::BrokerId broker, const BankRequest* request) {
  wire::TxnOffsetCommitRequest commit{.transactional_id = base::TransactionalId(request->teller),
                                      .group_id = base::GroupId(request->teller),
                                      .producer_id = request->producer.id,
                                      .producer_epoch = request->producer.epoch};
  commit.topics.push_back({.name = topic_});
  commit.topics.front().partitions.emplace_back().committed_offset = request->offset;
  const auto told = co_await cluster_.call_broker<wire::TxnOffsetCommitResponse>(
      broker, std::move(commit), api_version_for(*request, kLastEndOfVersion1));
  co_return {.error = told ? told->topics.at(0).partitions.at(0).error_code : kNoResponse};
}

rt::Task<BankLine::Or<Statement>> BankLine::fetch(base::PartitionIndex account, base::Offset from,
                                                  std::int32_t bytes_max) {
  const base::BrokerId broker = CO_TRY(co_await leader(account));
  wire::FetchRequest request{.isolation_level = 1};
  request.topics.push_back({.topic = topic_});
  request.topics.front().partitions.push_back(
      {.partition = account, .fetch_offset = from, .partition_max_bytes = bytes_max});
  auto told = co_await cluster_.call_broker<wire::FetchResponse>(broker, std::move(request),
                                                                 kLastFetchByName);
  if (!told || told->responses.empty()) co_return failed(kNoResponse);
  auto& data = told->responses.front().partitions.at(0);
  // A leader that is deposed and does not know it has a shorter log.
  if (data.error_code == wire::ErrorCode::kOffsetOutOfRange) {
    co_return failed(wire::ErrorCode::kOffsetNotAvailable);
  }
  if (data.error_code != wire::ErrorCode::kNone) co_return failed(data.error_code);
  std::optional<Statement> statement = statement_of(std::move(data), from, codecs_);
  if (!statement) co_return failed(wire::ErrorCode::kInvalidRecord);
  co_return std::move(*statement);
}

rt::Task<BankLine::Or<std::int64_t>> BankLine::offset_of(std::string group) {
  Key key(kGroupKey, group);
  const base::BrokerId broker = CO_TRY(co_await coordinator(std::move(key)));
  wire::OffsetFetchRequest request{.group_id = base::GroupId(group), .require_stable = true};
  request.topics.emplace().push_back(
      {.name = topic_, .partition_indexes = {base::PartitionIndex(0)}});
  const auto told = co_await cluster_.call_broker<wire::OffsetFetchResponse>(
      broker, std::move(request), kLastOffsetFetchOfOneGroup);
  if (!told) co_return failed(kNoResponse);
  if (told->error_code != wire::ErrorCode::kNone) co_return failed(told->error_code);
  const auto& only = told->topics.at(0).partitions.at(0);
  if (only.error_code != wire::ErrorCode::kNone) co_return failed(only.error_code);
  co_return only.committed_offset.value();
}

rt::Task<BankLine::Or<std::size_t>> BankLine::abort_open(base::PartitionIndex account) {
  const base::BrokerId broker = CO_TRY(co_await leader(account));
  wire::DescribeProducersRequest describe;
  describe.topics.push_back({.name = topic_, .partition_indexes = {account}});
  const auto described =
      co_await cluster_.call_broker<wire::DescribeProducersResponse>(broker, std::move(describe));
  if (!described) co_return failed(kNoResponse);
  wire::WriteTxnMarkersRequest abort;
  for (const auto& producer : described->topics.at(0).partitions.at(0).active_producers) {
    if (producer.current_txn_start_offset == base::kNoOffset) continue;
    auto& marker = abort.markers.emplace_back();
    marker.producer_id = producer.producer_id;
    marker.producer_epoch = base::ProducerEpoch(static_cast<std::int16_t>(producer.producer_epoch));
    marker.coordinator_epoch = std::max(producer.coordinator_epoch, 0);
    marker.topics.push_back({.name = topic_, .partition_indexes = {account}});
  }
  const std::size_t open = abort.markers.size();
  if (!co_await cluster_.call_broker<wire::WriteTxnMarkersResponse>(broker, std::move(abort))) {
    co_return failed(kNoResponse);
  }
  co_return open;
}

}  // namespace moldau::sim
