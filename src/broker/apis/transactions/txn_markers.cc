#include "apis/transactions/txn_markers.h"

#include <map>
#include <utility>
#include <vector>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/on_partition.h"
#include "record/control.h"
#include "replication/topic_lookup.h"
#include "rt/call_all.h"
#include "rt/scope.h"

namespace moldau::broker {
namespace {

// Below the time for which the sender waits; it sends again what was not committed by then.
constexpr base::Duration kMarkerCommitTimeout = std::chrono::seconds(20);

struct MarkerItem {
  std::size_t position = 0;  // of the partition in the request, counted over all markers
  base::TopicIdPartition id;
  record::EndTxnMarker marker;
  std::int8_t transaction_version = 0;
  ProduceOutcome outcome;
};
using MarkerItems = std::vector<MarkerItem>;

rt::Task<> write_one_marker(ApiContext* shard, MarkerItem* item) {
  Partition* partition = shard->partitions().find(item->id);
  if (partition == nullptr) {
    item->outcome.error = wire::ErrorCode::kNotLeaderOrFollower;
    co_return;
  }
  if (partition->topic().view() == kOffsetsTopic) {
    GroupDriver* groups = shard->groups().find(item->id);
    item->outcome.error = wire::ErrorCode::kNotLeaderOrFollower;
    if (groups == nullptr) co_return;
    item->outcome.error =
        co_await groups->write_marker({.producer_id = item->marker.producer_id,
                                       .producer_epoch = item->marker.producer_epoch,
                                       .coordinator_epoch = item->marker.coordinator_epoch,
                                       .commit = item->marker.committed,
                                       .transaction_version = item->transaction_version});
    co_return;
  }
  ProduceWait wait(shard->loop());
  ParkedProduce parked{.wait = &wait, .outcome = &item->outcome};
  co_await partition->write_marker(item->marker, item->transaction_version,
                                   shard->loop().now() + kMarkerCommitTimeout, &parked);
  if (wait.parked > 0) co_await wait.done.wait();
}

// All at once, so that they share a commit round.
rt::Task<MarkerItems> write_markers_here(ApiContext* shard, MarkerItems items,
                                         std::optional<MarkerStamp> stamp) {
  if (stamp && !shard->replicas().brokers().marker_fence().admit(*stamp)) {
    shard->loop().mark("markers arrived after their retry");
    for (MarkerItem& item : items) item.outcome.error = wire::ErrorCode::kNotLeaderOrFollower;
    co_return std::move(items);
  }
  rt::Scope writing(shard->loop());
  for (MarkerItem& item : items) writing.spawn(write_one_marker(shard, &item));
  co_await writing.join();
  co_return std::move(items);
}

// `errors` has one for each partition of the request. Markers of one producer share a result.
wire::WriteTxnMarkersResponse markers_response(const wire::WriteTxnMarkersRequest& request,
                                               const std::vector<wire::ErrorCode>& errors) {
  wire::WriteTxnMarkersResponse response;
  std::map<base::ProducerId, std::size_t> places;
  std::size_t position = 0;
  for (const auto& marker : request.markers) {
    const auto [place, is_new] = places.try_emplace(marker.producer_id, response.markers.size());
    if (is_new) response.markers.emplace_back().producer_id = marker.producer_id;
    for (const auto& topic : marker.topics) {
      auto& result = response.markers[place->second].topics.emplace_back();
      result.name = topic.name;
      for (const base::PartitionIndex index : topic.partition_indexes) {
        auto& partition = result.partitions.emplace_back();
        partition.partition_index = index;
        partition.error_code = errors[position++];
      }
    }
  }
  return response;
}

void audit_markers(ApiContext& shard, const RequestContext& context,
                   const wire::WriteTxnMarkersRequest& request) {
  for (const auto& marker : request.markers) {
    for (const auto& topic : marker.topics) {
      shard.audit().change(
          AuditKind::kChange, context,
          std::string("asked to ") + (marker.transaction_result ? "commit" : "abort") +
              " the transaction of producer " + std::to_string(marker.producer_id.value()) +
              " in topic " + topic.name.value());
    }
  }
}

rt::Task<wire::WriteTxnMarkersResponse> write_markers(ApiContext* shard,
                                                      wire::WriteTxnMarkersRequest request,
                                                      bool allowed) {
  std::vector<wire::ErrorCode> errors;
  std::vector<MarkerItems> by_loop(shard->broker().shard_count());
  const ImagePtr image = shard->image();
  for (const auto& marker : request.markers) {
    const auto decision = wire::decision_in(marker.unknown_tags);
    for (const auto& topic : marker.topics) {
      const FoundTopic found = find_topic(*image, topic.name, {}, false);
      for (const base::PartitionIndex index : topic.partition_indexes) {
        const auto at = locate(*shard, found.topic, found.error, index);
        errors.push_back(at ? wire::ErrorCode::kNone : at.error());
        if (!allowed) errors.back() = wire::ErrorCode::kClusterAuthorizationFailed;
        if (!allowed || !at) continue;
        by_loop[at->shard->loop().index()].push_back(
            {.position = errors.size() - 1,
             .id = at->id,
             .marker = {.committed = marker.transaction_result,
                        .coordinator_epoch = marker.coordinator_epoch,
                        .producer_id = marker.producer_id,
                        .producer_epoch = marker.producer_epoch,
                        .timestamp = decision ? decision->time : base::kNoTimestamp},
             .transaction_version = marker.transaction_version,
             .outcome = {}});
      }
    }
  }
  const std::optional<MarkerStamp> stamp = wire::marker_stamp_in(request.unknown_tags);
  rt::CallAll<MarkerItems> calls(shard->loop());
  for (std::size_t i = 0; i < by_loop.size(); ++i) {
    if (by_loop[i].empty()) continue;
    ApiContext& target = shard->broker().shard(i);
    calls.add(target.loop(), write_markers_here(&target, std::move(by_loop[i]), stamp));
  }
  for (const MarkerItems& items : co_await calls) {
    for (const MarkerItem& item : items) errors[item.position] = item.outcome.error;
  }
  co_return markers_response(request, errors);
}

}  // namespace

rt::Task<std::optional<wire::WriteTxnMarkersResponse>> send_markers(
    ApiContext* shard, base::BrokerId leader, wire::WriteTxnMarkersRequest request) {
  if (leader == shard->node_id()) co_return co_await write_markers(shard, std::move(request), true);
  BrokerChannels& brokers = shard->replicas().brokers();
  request.unknown_tags.push_back(brokers.marker_fence().stamp(leader));
  auto response = co_await brokers.call<wire::WriteTxnMarkersResponse>(leader, std::move(request));
  if (response) co_return std::move(*response);
  brokers.marker_fence().give_up(leader);
  if (response.error().kind != client::ClientErrorKind::kStopped) {
    shard->peer_log().write(base::LogLevel::kWarn,
                            "cannot send transaction markers to broker {}: {}; trying again",
                            {leader.value(), response.error().message});
  }
  co_return std::nullopt;
}

[[clang::coro_wrapper]] rt::Task<wire::WriteTxnMarkersResponse> handle_write_txn_markers(
    ApiContext& shard, RequestContext context, wire::WriteTxnMarkersRequest request) {
  // An operator who aborts a hanging transaction needs Alter; brokers have ClusterAction.
  const Authorizer& authorizer = shard.authorizer();
  const bool may_act = authorizer.allows(context, Operation::kClusterAction, ResourceType::kCluster,
                                         kClusterResource);
  const bool allowed = may_act || authorizer.authorize(context, Operation::kAlter,
                                                       ResourceType::kCluster, kClusterResource);
  const bool by_coordinator = may_act && context.client_id.starts_with("broker-");
  if (allowed && !by_coordinator) audit_markers(shard, context, request);
  return write_markers(&shard, std::move(request), allowed);
}

}  // namespace moldau::broker
