// TxnSession: the requests of a transactional producer to its coordinator and to those of groups.
#include "client/internal/txn_session.h"

#include <algorithm>
#include <utility>

#include "client/attempts.h"
#include "client/internal/refusal.h"
#include "wire/add_offsets_to_txn_request.h"
#include "wire/add_offsets_to_txn_response.h"
#include "wire/add_partitions_to_txn_request.h"
#include "wire/add_partitions_to_txn_response.h"
#include "wire/end_txn_request.h"
#include "wire/end_txn_response.h"
#include "wire/init_producer_id_request.h"
#include "wire/init_producer_id_response.h"
#include "wire/offset_fetch_request.h"
#include "wire/offset_fetch_response.h"
#include "wire/topic_entry.h"
#include "wire/txn_offset_commit_request.h"
#include "wire/txn_offset_commit_response.h"

namespace moldau::client::internal {
namespace {

// Later versions of AddPartitionsToTxn are for brokers.
constexpr std::int16_t kAddPartitionsVersionMax = 3;
// From the next version on, EndTxn and TxnOffsetCommit speak version 2 of the protocol.
constexpr std::int16_t kExplicitVersionMax = 4;
// The newest that name topics, and that ask for one group.
constexpr std::int16_t kTxnOffsetsByNameVersion = 5;
constexpr std::int16_t kStableOffsetsVersion = 7;
// The markers of the transaction before take a few milliseconds.
constexpr base::Duration kFirstTxnPause = std::chrono::milliseconds(2);

template <class Response>
wire::ErrorCode txn_error_of(const Response& response) {
  return response.error_code;
}

wire::ErrorCode txn_error_of(const wire::AddPartitionsToTxnResponse& response) {
  wire::ErrorCode found = wire::ErrorCode::kNone;
  for (const auto& topic : response.results_by_topic_v3_and_below) {
    for (const auto& partition : topic.results_by_partition) {
      if (partition.partition_error_code == wire::ErrorCode::kNone) continue;
      found = partition.partition_error_code;
      // That one only points to the error of another partition.
      if (found != wire::ErrorCode::kOperationNotAttempted) return found;
    }
  }
  return found;
}

template <class Topics>
wire::ErrorCode txn_error_in(const Topics& topics) {
  for (const auto& topic : topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != wire::ErrorCode::kNone) return partition.error_code;
    }
  }
  return wire::ErrorCode::kNone;
}

wire::ErrorCode txn_error_of(const wire::TxnOffsetCommitResponse& response) {
  return txn_error_in(response.topics);
}

wire::ErrorCode txn_error_of(const wire::OffsetFetchResponse& response) {
  return response.error_code != wire::ErrorCode::kNone ? response.error_code
                                                       : txn_error_in(response.topics);
}

ClientError txn_refusal(const base::TransactionalId& id, wire::ErrorCode code) {
  ClientError error = refusal("transactional id " + id.value(), code);
  if (code == wire::ErrorCode::kProducerFenced || code == wire::ErrorCode::kInvalidProducerEpoch) {
    error.message += ": another producer has taken the id, or the transaction has timed out";
  } else if (code == wire::ErrorCode::kInvalidTransactionTimeout) {
    error.message += ": the timeout must not exceed the brokers' transaction.max.timeout.ms";
  }
  return error;
}

}  // namespace

TxnSession::TxnSession(Cluster& cluster, TransactionOptions options)
    : cluster_(&cluster),
      options_(std::move(options)),
      coordinator_(cluster, options_.id, cluster.options().channel.request_timeout) {}

// `repeated` is set once an attempt has failed in a way that leaves its effect open.
template <class Response, class Request>
rt::Task<ClientResult<Response>> TxnSession::ask(CoordinatorLink* link, Request request,
                                                 std::int16_t version_max, bool* repeated) {
  Attempts attempts(*cluster_, cluster_->default_deadline(),
                    Backoff(kFirstTxnPause, cluster_->options().backoff_max));
  while (!stopped_) {
    auto response = co_await link->call<Response>(request, version_max);
    const wire::ErrorCode code = response ? txn_error_of(*response) : wire::ErrorCode::kNone;
    if (response && code == wire::ErrorCode::kNone) co_return response;
    const ClientError error =
        attempts.track(response ? txn_refusal(options_.id, code) : response.error());
    const bool again =
        Cluster::worth_retrying(error) || code == wire::ErrorCode::kConcurrentTransactions;
    const bool effect_open = again || !response || code == wire::ErrorCode::kUnknownServerError;
    if (effect_open && repeated != nullptr) *repeated = true;
    if (code == wire::ErrorCode::kNotCoordinator ||
        code == wire::ErrorCode::kCoordinatorNotAvailable) {
      link->forget();
    }
    if (!again || !co_await attempts.pause()) co_return std::unexpected(error);
  }
  co_return std::unexpected(Cluster::stopped());
}

void TxnSession::forget_transaction() {
  partitions_.clear();
  groups_.clear();
  doomed_by_.reset();
  started_ = false;
  aborted_ = false;
  in_doubt_ = false;
}

rt::Task<TxnSession::Result> TxnSession::next_epoch(base::ProducerId known_id,
                                                    base::ProducerEpoch known_epoch) {
  wire::InitProducerIdRequest request;
  request.transactional_id = options_.id;
  request.transaction_timeout_ms = options_.timeout;
  request.producer_id = known_id;
  request.producer_epoch = known_epoch;
  const auto response = CO_TRY(co_await ask<wire::InitProducerIdResponse>(
      &coordinator_, std::move(request), wire::InitProducerIdRequest::kStableVersion));
  producer_id_ = response.producer_id;
  epoch_ = response.producer_epoch;
  forget_transaction();
  co_return {};
}

rt::Task<TxnSession::Result> TxnSession::init() {
  CO_TRY(co_await cluster_->refresh(std::nullopt, cluster_->default_deadline()));
  const auto channel = CO_TRY(co_await cluster_->any_channel());
  implicit_ = options_.version_max >= 2 &&
              std::ranges::any_of(channel->api_versions().finalized_features, [](const auto& one) {
                return one.name == "transaction.version" && one.max_version_level >= 2;
              });
  co_return co_await next_epoch(base::kNoProducerId, base::kNoProducerEpoch);
}

rt::Task<TxnSession::Result> TxnSession::add(std::vector<base::TopicPartition> partitions) {
  wire::AddPartitionsToTxnRequest request;
  request.v3_and_below_transactional_id = options_.id;
  request.v3_and_below_producer_id = producer_id_;
  request.v3_and_below_producer_epoch = epoch_;
  std::ranges::sort(partitions);
  auto& topics = request.v3_and_below_topics;
  for (const base::TopicPartition& one : partitions) {
    wire::entry_of_topic(topics, one.topic).partitions.push_back(one.partition);
  }
  start();
  CO_TRY(co_await ask<wire::AddPartitionsToTxnResponse>(&coordinator_, std::move(request),
                                                        kAddPartitionsVersionMax));
  partitions_.insert(partitions.begin(), partitions.end());
  co_return {};
}

CoordinatorLink* TxnSession::link_to(const base::GroupId& group) {
  std::unique_ptr<CoordinatorLink>& link = group_links_[group];
  if (link == nullptr) {
    link = std::make_unique<CoordinatorLink>(*cluster_, group,
                                             cluster_->options().channel.request_timeout);
  }
  return link.get();
}

rt::Task<TxnSession::Result> TxnSession::send_offsets(GroupPlace place,
                                                      std::vector<GroupOffset> offsets) {
  if (offsets.empty()) co_return {};
  start();
  if (!implicit_ && !groups_.contains(place.group)) {
    wire::AddOffsetsToTxnRequest addition;
    addition.transactional_id = options_.id;
    addition.producer_id = producer_id_;
    addition.producer_epoch = epoch_;
    addition.group_id = place.group;
    CO_TRY(co_await ask<wire::AddOffsetsToTxnResponse>(&coordinator_, std::move(addition),
                                                       kExplicitVersionMax));
    groups_.insert(place.group);
  }
  wire::TxnOffsetCommitRequest request;
  request.transactional_id = options_.id;
  request.producer_id = producer_id_;
  request.producer_epoch = epoch_;
  request.group_id = place.group;
  request.generation_id_or_member_epoch = place.generation;
  request.member_id = place.member_id;
  request.group_instance_id = place.instance_id;
  std::ranges::sort(offsets, {}, &GroupOffset::partition);
  for (GroupOffset& one : offsets) {
    auto& partition =
        wire::entry_of_topic(request.topics, one.partition.topic).partitions.emplace_back();
    partition.partition_index = one.partition.partition;
    partition.committed_offset = one.offset;
    partition.committed_metadata = std::move(one.metadata);
  }
  CO_TRY(co_await ask<wire::TxnOffsetCommitResponse>(
      link_to(place.group), std::move(request),
      implicit_ ? kTxnOffsetsByNameVersion : kExplicitVersionMax));
  co_return {};
}

rt::Task<ClientResult<std::vector<GroupOffset>>> TxnSession::committed(
    base::GroupId group, std::vector<base::TopicPartition> partitions) {
  wire::OffsetFetchRequest request;
  request.group_id = group;
  // By name: a request for all offsets does not wait for the first commit of a partition.
  auto& topics = request.topics.emplace();
  std::ranges::sort(partitions);
  for (const base::TopicPartition& one : partitions) {
    wire::entry_of_topic(topics, one.topic).partition_indexes.push_back(one.partition);
  }
  request.require_stable = true;
  const auto response = CO_TRY(co_await ask<wire::OffsetFetchResponse>(
      link_to(group), std::move(request), kStableOffsetsVersion));
  std::vector<GroupOffset> offsets;
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      offsets.push_back({.partition = {.topic = topic.name, .partition = partition.partition_index},
                         .offset = partition.committed_offset,
                         .metadata = partition.metadata.value_or("")});
    }
  }
  std::ranges::sort(offsets, {}, &GroupOffset::partition);
  co_return offsets;
}

rt::Task<TxnSession::Result> TxnSession::end(bool commit, bool* repeated) {
  wire::EndTxnRequest request;
  request.transactional_id = options_.id;
  request.producer_id = producer_id_;
  request.producer_epoch = epoch_;
  request.committed = commit;
  const auto response = CO_TRY(co_await ask<wire::EndTxnResponse>(
      &coordinator_, std::move(request),
      implicit_ ? wire::EndTxnRequest::kStableVersion : kExplicitVersionMax, repeated));
  if (response.producer_id != base::kNoProducerId) {
    producer_id_ = response.producer_id;
    epoch_ = response.producer_epoch;
  }
  co_return {};
}

rt::Task<TxnSession::Result> TxnSession::commit() {
  if (started_) {
    const Result ended = co_await end(true, &in_doubt_);
    if (!ended && denies_commit(ended.error())) in_doubt_ = false;
    if (!ended) co_return ended;
  }
  forget_transaction();
  co_return {};
}

rt::Task<TxnSession::Result> TxnSession::abort() {
  if (started_ && !aborted_) {
    const Result ended = co_await end(false, nullptr);
    // In version 1 that is the response when no partition has reached the coordinator.
    const bool nothing_open =
        !ended && !implicit_ && ended.error().code == wire::ErrorCode::kInvalidTxnState;
    if (!ended && !nothing_open) co_return ended;
    aborted_ = true;
  }
  // Under the same epoch, dropped batches would leave gaps in the sequences, and a batch that is
  // still on its way could slip into the next transaction.
  if (started_ && !implicit_) co_return co_await next_epoch(producer_id_, epoch_);
  forget_transaction();
  co_return {};
}

void TxnSession::stop() {
  stopped_ = true;
  coordinator_.stop();
  for (const auto& [group, link] : group_links_) link->stop();
}

rt::Task<> TxnSession::close() {
  stop();
  co_await coordinator_.close();
  for (const auto& [group, link] : group_links_) co_await link->close();
}

}  // namespace moldau::client::internal
