// Requests about partitions: each goes to its leader.
#include <map>
#include <utility>
#include <vector>

#include "gateway/internal/split.h"
#include "gateway/internal/split_own.h"
#include "wire/delete_records_request.h"
#include "wire/delete_records_response.h"
#include "wire/describe_producers_request.h"
#include "wire/describe_producers_response.h"
#include "wire/list_offsets_request.h"
#include "wire/list_offsets_response.h"
#include "wire/offset_for_leader_epoch_request.h"
#include "wire/offset_for_leader_epoch_response.h"
#include "wire/write_txn_markers_request.h"
#include "wire/write_txn_markers_response.h"

namespace moldau::broker::gateway {
namespace {

base::PartitionIndex index_of(base::PartitionIndex index) { return index; }
base::PartitionIndex index_of(
    const wire::OffsetForLeaderEpochRequest::OffsetForLeaderPartition& partition) {
  return partition.partition;
}
base::PartitionIndex index_of(const auto& partition) { return partition.partition_index; }

template <class Topic, class Entry>
void sift_topics(std::vector<Topic>& topics, base::TopicName Topic::* name,
                 std::vector<Entry> Topic::* partitions, Sieve& sieve) {
  for (Topic& topic : topics) {
    std::erase_if(topic.*partitions, [&](const Entry& entry) {
      return sieve.drops(sieve.places().leader(topic.*name, index_of(entry)));
    });
  }
  std::erase_if(topics, [&](const Topic& topic) { return (topic.*partitions).empty(); });
}

template <class Response, auto kName>
void add_topics(Response& whole, Response& part, base::BrokerId /*node*/) {
  move_topics(whole.topics, part.topics, kName);
}

// For messages whose list `topics` holds names and partitions.
template <class Message, auto kName, auto kPartitions, class Response, auto kResponseName>
Split split_topics(const Cutting& cutting) {
  return split_by<Message>(
      cutting,
      [](Message& message, Sieve& sieve) {
        sift_topics(message.topics, kName, kPartitions, sieve);
      },
      &merge_by<Response, &add_topics<Response, kResponseName>>);
}

using Markers = wire::WriteTxnMarkersRequest;
using MarkerResults = wire::WriteTxnMarkersResponse;

void sift_markers(Markers& request, Sieve& sieve) {
  using Topic = Markers::WritableTxnMarkerTopic;
  for (auto& marker : request.markers) {
    sift_topics(marker.topics, &Topic::name, &Topic::partition_indexes, sieve);
  }
  std::erase_if(request.markers, [](const auto& marker) { return marker.topics.empty(); });
}

void add_markers(MarkerResults& whole, MarkerResults& part, base::BrokerId /*node*/) {
  using Result = MarkerResults::WritableTxnMarkerResult;
  move_items(whole.markers, part.markers);
  std::map<base::ProducerId, std::size_t> places;
  for (Result& marker : std::exchange(whole.markers, {})) {
    const auto [place, is_new] = places.try_emplace(marker.producer_id, whole.markers.size());
    if (is_new) {
      whole.markers.push_back(std::move(marker));
    } else {
      move_items(whole.markers[place->second].topics, marker.topics);
    }
  }
  for (Result& marker : whole.markers) {
    auto topics = std::exchange(marker.topics, {});
    move_topics(marker.topics, topics, &MarkerResults::WritableTxnMarkerTopicResult::name);
  }
}

Split split_markers(const Cutting& cutting) {
  return split_by<Markers>(cutting, &sift_markers, &merge_by<MarkerResults, &add_markers>);
}

}  // namespace

Splitter leader_splitter(wire::ApiKey key) {
  switch (key) {
    case wire::ApiKey::kListOffsets: {
      using Topic = wire::ListOffsetsRequest::ListOffsetsTopic;
      using Response = wire::ListOffsetsResponse;
      return &split_topics<wire::ListOffsetsRequest, &Topic::name, &Topic::partitions, Response,
                           &Response::ListOffsetsTopicResponse::name>;
    }
    case wire::ApiKey::kOffsetForLeaderEpoch: {
      using Topic = wire::OffsetForLeaderEpochRequest::OffsetForLeaderTopic;
      using Response = wire::OffsetForLeaderEpochResponse;
      return &split_topics<wire::OffsetForLeaderEpochRequest, &Topic::topic, &Topic::partitions,
                           Response, &Response::OffsetForLeaderTopicResult::topic>;
    }
    case wire::ApiKey::kDeleteRecords: {
      using Topic = wire::DeleteRecordsRequest::DeleteRecordsTopic;
      using Response = wire::DeleteRecordsResponse;
      return &split_topics<wire::DeleteRecordsRequest, &Topic::name, &Topic::partitions, Response,
                           &Response::DeleteRecordsTopicResult::name>;
    }
    case wire::ApiKey::kDescribeProducers: {
      using Topic = wire::DescribeProducersRequest::TopicRequest;
      using Response = wire::DescribeProducersResponse;
      return &split_topics<wire::DescribeProducersRequest, &Topic::name, &Topic::partition_indexes,
                           Response, &Response::TopicResponse::name>;
    }
    case wire::ApiKey::kWriteTxnMarkers:
      return &split_markers;
    case wire::ApiKey::kLookUpKeys:
      return &split_look_up_keys;
    case wire::ApiKey::kPlanFork:
      return &split_plan_fork;
    default:
      return nullptr;
  }
}

}  // namespace moldau::broker::gateway
