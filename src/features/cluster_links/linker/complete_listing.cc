#include "linker/complete_listing.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "linker/share_offsets.h"
#include "replication/topic_lookup.h"
#include "rt/call_all.h"
#include "wire/metadata_request.h"

namespace moldau::linker {
namespace {

using CoordinatorSeats =
    std::map<base::PartitionIndex, std::pair<base::BrokerId, base::LeaderEpoch>>;

std::unexpected<client::ClientError> coordinator_away() {
  return client::fail(wire::ErrorCode::kCoordinatorNotAvailable,
                      "a group coordinator is down or moving");
}

// Only a broker's word about itself counts: it lists by its own metadata.
rt::Task<client::ClientResult<CoordinatorSeats>> coordinator_seats(client::Cluster* cluster) {
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.topics.emplace().push_back({.name = base::TopicName(std::string(broker::kOffsetsTopic))});
  const std::vector<client::BrokerInfo> brokers = cluster->brokers();
  rt::CallAll<client::ClientResult<wire::MetadataResponse>> calls(cluster->loop());
  for (const client::BrokerInfo& one : brokers) {
    calls.add(cluster->loop(), cluster->call_broker<wire::MetadataResponse>(one.id, request));
  }
  auto responses = co_await calls;
  CoordinatorSeats seats;
  std::size_t partitions = 0;
  for (std::size_t i = 0; i < brokers.size(); ++i) {
    const wire::MetadataResponse told = CO_TRY(std::move(responses[i]));
    for (const auto& topic : told.topics) {
      partitions = std::max(partitions, topic.partitions.size());
      for (const auto& one : topic.partitions) {
        if (one.leader_id != brokers[i].id) continue;
        if (!seats.try_emplace(one.partition_index, one.leader_id, one.leader_epoch).second) {
          co_return coordinator_away();
        }
      }
    }
  }
  if (seats.size() < partitions) co_return coordinator_away();
  co_return seats;
}

}  // namespace

GroupListing complete_listing(client::Cluster* cluster, GroupListing listing) {
  CO_TRY(co_await cluster->refresh(std::nullopt, cluster->default_deadline()));
  const CoordinatorSeats before = CO_TRY(co_await coordinator_seats(cluster));
  Coordinators groups = CO_TRY(co_await std::move(listing));
  const CoordinatorSeats after = CO_TRY(co_await coordinator_seats(cluster));
  if (before != after) co_return coordinator_away();
  co_return groups;
}

rt::Task<std::optional<links::LowestOffsets>> lowest_offsets(client::Cluster* cluster) {
  const auto listed = co_await complete_listing(cluster, list_consumer_groups(cluster, nullptr));
  const ReadOffsets read = co_await read_offsets(cluster, listed, OffsetReading::kCommitted);
  auto sharing = co_await complete_listing(cluster, list_share_groups(cluster));
  if (!read.check() || !sharing) co_return std::nullopt;
  const auto shares = co_await read_share_groups(cluster, std::move(*sharing));
  if (!shares) co_return std::nullopt;
  links::LowestOffsets lowest;
  const auto add = [&](const base::TopicPartition& id, const auto& one) {
    auto& known = lowest.try_emplace(id, one).first->second;
    known = std::min(known, one);
  };
  for (const auto& [group, offsets] : read.offsets) {
    for (const auto& [id, at] : offsets) add(id, std::pair(at.committed.offset, group));
  }
  for (const auto& [group, positions] : *shares) {
    if (positions.error != wire::ErrorCode::kNone) co_return std::nullopt;
    for (const auto& [topic, partitions] : positions.topics) {
      for (const auto& [index, at] : partitions) {
        if (at.start >= base::Offset(0)) add({topic, index}, std::pair(at.start, group));
      }
    }
  }
  co_return lowest;
}

bool lacks_coordinator(const metadata::Image& image) {
  const metadata::Topic* topic = image.topic(broker::kOffsetsTopic);
  if (topic == nullptr) return false;
  for (const auto& [index, partition] : topic->partitions) {
    if (!partition.has_leader()) return true;
  }
  return false;
}

}  // namespace moldau::linker
