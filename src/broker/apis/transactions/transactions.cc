// InitProducerId with a transactional id, AddPartitionsToTxn, AddOffsetsToTxn and EndTxn.
#include "apis/transactions/transactions.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/may.h"
#include "apis/transactions/must_abort.h"
#include "apis/transactions/txn_verifier.h"
#include "coordinator/transaction_host.h"
#include "coordinator/transaction_partition.h"
#include "rt/call_all.h"

namespace moldau::broker {
namespace {

using wire::ErrorCode;
using TxnToAdd = wire::AddPartitionsToTxnRequest::AddPartitionsToTxnTransaction;
using TxnAdded = wire::AddPartitionsToTxnResponse::AddPartitionsToTxnResult;

// The first versions that know kProducerFenced.
constexpr std::int16_t kInitKnowsFencedVersion = 4;
constexpr std::int16_t kOthersKnowFencedVersion = 2;
// AddPartitionsToTxn comes from brokers from here on.
constexpr std::int16_t kAddByBrokerVersion = 4;
// EndTxn is that of version 2 of the transaction protocol from here on.
constexpr std::int16_t kEndBumpsEpochVersion = 5;
// librdkafka speaks AddOffsetsToTxn and EndTxn below this version. It asks for a new producer id
// when its abort gets UNKNOWN_PRODUCER_ID, and not when AddOffsetsToTxn does. Java does the
// opposite.
constexpr std::int16_t kAbortMustSucceedVersion = 2;
// Of one request, served at the same time.
constexpr std::size_t kAddsAtOnceMax = 1'000;

ErrorCode fencing_error_for(ErrorCode error, bool knows_fenced) {
  return error == ErrorCode::kProducerFenced && !knows_fenced ? ErrorCode::kInvalidProducerEpoch
                                                              : error;
}

// On the coordinator's loop. A deposed coordinator lacks its successor's transactions. It would end
// a healthy producer with a fatal error, or take a commit for the repeat of an earlier one and
// acknowledge it. A verification that succeeds is not confirmed: each transaction would pay for it.
rt::Task<txn::Reply> serve_as_leader(Located place, txn::Request request) {
  const bool verifies = std::holds_alternative<txn::Verify>(request.body);
  txn::Reply reply = co_await place.shard->transactions().serve(place.id, std::move(request));
  const bool verified = verifies && reply.error == ErrorCode::kNone && reply.missing.empty();
  if (reply.written || verified || wire::is_retriable(reply.error)) co_return reply;
  if (Partition* partition = place.shard->partitions().find_awake(place.id)) {
    const Partition::Use use(*partition);
    if (co_await place.shard->leader_check().confirm(partition)) co_return reply;
  }
  co_return txn::Reply{.error = ErrorCode::kNotCoordinator};
}

rt::Task<txn::Reply> ask_transactions(ApiContext* shard, txn::Request request) {
  const ErrorCode invalid = txn::check_request(shard->transactions().settings(), request);
  if (invalid != ErrorCode::kNone) co_return txn::Reply{.error = invalid};
  const auto place = locate_transaction_coordinator(*shard, request.id);
  if (!place) co_return txn::Reply{.error = place.error()};
  co_return co_await rt::call(shard->loop(), place->shard->loop(),
                              serve_as_leader(*place, std::move(request)));
}

// `error_of(topic, partition)` gives the error of each partition of the request.
template <class ErrorOf>
TxnAdded txn_added(const TxnToAdd& asked, const ErrorOf& error_of) {
  TxnAdded added;
  added.transactional_id = asked.transactional_id;
  for (const auto& topic : asked.topics) {
    auto& results = added.topic_results.emplace_back();
    results.name = topic.name;
    for (const base::PartitionIndex index : topic.partitions) {
      auto& result = results.results_by_partition.emplace_back();
      result.partition_index = index;
      result.partition_error_code = error_of(topic.name, index);
    }
  }
  return added;
}

// `forbidden`: topics that the client may not write to.
rt::Task<TxnAdded> add_to_transaction(ApiContext* shard, TxnToAdd asked, std::int16_t version,
                                      std::set<base::TopicName> forbidden) {
  const ImagePtr image = shard->image();
  const auto fault_of = [&](const base::TopicName& name, base::PartitionIndex index) {
    if (forbidden.contains(name)) return ErrorCode::kTopicAuthorizationFailed;
    const metadata::Topic* topic = image->topic(name.view());
    const bool exists = topic != nullptr && topic->partitions.find(index) != nullptr;
    return exists ? ErrorCode::kOperationNotAttempted : ErrorCode::kUnknownTopicOrPartition;
  };
  txn::Partitions partitions;
  for (const auto& topic : asked.topics) {
    for (const base::PartitionIndex index : topic.partitions) {
      if (fault_of(topic.name, index) != ErrorCode::kOperationNotAttempted) {
        co_return txn_added(asked, fault_of);
      }
      partitions.insert({.topic = topic.name, .partition = index});
    }
  }
  const txn::Producer producer{.id = asked.producer_id, .epoch = asked.producer_epoch};
  txn::Request request{.id = asked.transactional_id, .body = {}};
  if (asked.verify_only) {
    request.body = txn::Verify{.producer = producer, .partitions = std::move(partitions)};
  } else {
    const bool implicit = version >= kAddByBrokerVersion;
    request.body = txn::Add{.producer = producer,
                            .partitions = std::move(partitions),
                            .version = implicit ? txn::kEpochBumpVersion : std::int16_t{0}};
  }
  const txn::Reply reply = co_await ask_transactions(shard, std::move(request));
  const ErrorCode error = fencing_error_for(reply.error, version >= kOthersKnowFencedVersion);
  co_return txn_added(asked, [&](const base::TopicName& name, base::PartitionIndex index) {
    const bool missing =
        !reply.missing.empty() && reply.missing.contains({.topic = name, .partition = index});
    return missing ? ErrorCode::kTransactionAbortable : error;
  });
}

base::TopicPartition offsets_partition_of(const ApiContext& shard, const base::GroupId& group) {
  const ImagePtr image = shard.image();
  const metadata::Topic* topic = image->topic(kOffsetsTopic);
  const std::int32_t count = topic == nullptr ? shard.broker().config().offsets.topic_partitions
                                              : static_cast<std::int32_t>(topic->partitions.size());
  return {.topic = base::TopicName(std::string(kOffsetsTopic)),
          .partition = coord::partition_of_group(group, count)};
}

}  // namespace

std::expected<Located, ErrorCode> locate_transaction_coordinator(ApiContext& asking,
                                                                 const base::TransactionalId& id) {
  const ImagePtr image = asking.image();
  const metadata::Topic* topic = image->topic(kTransactionsTopic);
  if (topic == nullptr) return std::unexpected(ErrorCode::kNotCoordinator);
  const auto place =
      locate(asking, topic, ErrorCode::kNotCoordinator, partition_of_transaction(*topic, id));
  if (!place) return std::unexpected(ErrorCode::kNotCoordinator);
  return *place;
}

rt::Task<wire::InitProducerIdResponse> init_transactional_producer(
    ApiContext* shard, RequestContext context, base::TransactionalId id,
    wire::InitProducerIdRequest request) {
  wire::InitProducerIdResponse response;
  response.producer_epoch = base::kNoProducerEpoch;
  if (!may(*shard, context, Operation::kWrite, id)) {
    response.error_code = ErrorCode::kTransactionalIdAuthorizationFailed;
    co_return response;
  }
  const bool has_id = request.producer_id != base::kNoProducerId;
  if (has_id != (request.producer_epoch != base::kNoProducerEpoch)) {
    response.error_code = ErrorCode::kInvalidRequest;
    co_return response;
  }
  txn::Init init{.timeout = request.transaction_timeout_ms, .current = {}};
  if (has_id) init.current = {.id = request.producer_id, .epoch = request.producer_epoch};
  txn::Request asked{.id = std::move(id), .body = init};
  const txn::Reply reply = co_await ask_transactions(shard, std::move(asked));
  response.error_code =
      fencing_error_for(reply.error, context.api_version >= kInitKnowsFencedVersion);
  response.producer_id = reply.producer.id;
  response.producer_epoch = reply.producer.epoch;
  co_return response;
}

rt::Task<wire::AddPartitionsToTxnResponse> add_partitions_for_broker(
    ApiContext* shard, wire::AddPartitionsToTxnRequest request) {
  wire::AddPartitionsToTxnResponse response;
  for (std::size_t begin = 0; begin < request.transactions.size(); begin += kAddsAtOnceMax) {
    rt::CallAll<TxnAdded> calls(shard->loop());
    const std::size_t end = std::min(begin + kAddsAtOnceMax, request.transactions.size());
    for (std::size_t i = begin; i < end; ++i) {
      calls.add(shard->loop(), add_to_transaction(shard, std::move(request.transactions[i]),
                                                  kAddByBrokerVersion, {}));
    }
    auto results = co_await calls;
    for (TxnAdded& added : results) response.results_by_transaction.push_back(std::move(added));
  }
  co_return response;
}

rt::Task<wire::AddPartitionsToTxnResponse> handle_add_partitions_to_txn(
    ApiContext* shard, RequestContext context, wire::AddPartitionsToTxnRequest request) {
  wire::AddPartitionsToTxnResponse response;
  if (context.api_version >= kAddByBrokerVersion) {
    if (shard->authorizer().authorize(context, Operation::kClusterAction, ResourceType::kCluster,
                                      kClusterResource)) {
      co_return co_await add_partitions_for_broker(shard, std::move(request));
    }
    response.error_code = ErrorCode::kClusterAuthorizationFailed;
    co_return response;
  }
  TxnToAdd asked{.transactional_id = std::move(request.v3_and_below_transactional_id),
                 .producer_id = request.v3_and_below_producer_id,
                 .producer_epoch = request.v3_and_below_producer_epoch,
                 .topics = std::move(request.v3_and_below_topics)};
  if (!may(*shard, context, Operation::kWrite, asked.transactional_id)) {
    response.results_by_topic_v3_and_below =
        txn_added(asked, [](const auto&, auto) {
          return ErrorCode::kTransactionalIdAuthorizationFailed;
        }).topic_results;
    co_return response;
  }
  std::set<base::TopicName> forbidden;
  for (const auto& topic : asked.topics) {
    if (is_internal_topic(topic.name.view()) ||
        !may(*shard, context, Operation::kWrite, topic.name)) {
      forbidden.insert(topic.name);
    }
  }
  TxnAdded added = co_await add_to_transaction(shard, std::move(asked), context.api_version,
                                               std::move(forbidden));
  response.results_by_topic_v3_and_below = std::move(added.topic_results);
  co_return response;
}

rt::Task<wire::AddOffsetsToTxnResponse> handle_add_offsets_to_txn(
    ApiContext* shard, RequestContext context, wire::AddOffsetsToTxnRequest request) {
  wire::AddOffsetsToTxnResponse response;
  if (!may(*shard, context, Operation::kWrite, request.transactional_id)) {
    response.error_code = ErrorCode::kTransactionalIdAuthorizationFailed;
  } else if (!may(*shard, context, Operation::kRead, request.group_id)) {
    response.error_code = ErrorCode::kGroupAuthorizationFailed;
  } else {
    txn::Request add{
        .id = std::move(request.transactional_id),
        .body = txn::Add{.producer = {.id = request.producer_id, .epoch = request.producer_epoch},
                         .partitions = {offsets_partition_of(*shard, request.group_id)}}};
    const txn::Reply reply = co_await ask_transactions(shard, std::move(add));
    response.error_code =
        fencing_error_for(reply.error, context.api_version >= kOthersKnowFencedVersion);
    // The verification of the offsets then fails, and the producer sends its abort.
    const bool later =
        context.api_version < kAbortMustSucceedVersion && shard->txn_verifier().enabled();
    response.error_code = abort_error_for(context, response.error_code,
                                          later ? ErrorCode::kNone : ErrorCode::kUnknownProducerId);
  }
  co_return response;
}

rt::Task<wire::EndTxnResponse> handle_end_txn(ApiContext* shard, RequestContext context,
                                              wire::EndTxnRequest request) {
  wire::EndTxnResponse response;
  if (!may(*shard, context, Operation::kWrite, request.transactional_id)) {
    response.error_code = ErrorCode::kTransactionalIdAuthorizationFailed;
    co_return response;
  }
  const bool bumps = context.api_version >= kEndBumpsEpochVersion;
  txn::Request end{
      .id = std::move(request.transactional_id),
      .body = txn::End{.producer = {.id = request.producer_id, .epoch = request.producer_epoch},
                       .commit = request.committed,
                       .version = bumps ? txn::kEpochBumpVersion : std::int16_t{0}}};
  const txn::Reply reply = co_await ask_transactions(shard, std::move(end));
  response.error_code =
      fencing_error_for(reply.error, context.api_version >= kOthersKnowFencedVersion);
  ErrorCode abortable = bumps ? ErrorCode::kTransactionAbortable : ErrorCode::kUnknownProducerId;
  if (!request.committed && context.api_version >= kAbortMustSucceedVersion)
    abortable = ErrorCode::kNone;
  response.error_code = abort_error_for(context, response.error_code, abortable);
  // Kafka Streams assumes no outcome when it is fenced.
  if (reply.in_doubt) response.error_code = abort_error_for(context, txn::kMustAbort, reply.error);
  response.producer_id = reply.producer.id;
  response.producer_epoch = reply.producer.epoch;
  co_return response;
}

}  // namespace moldau::broker
