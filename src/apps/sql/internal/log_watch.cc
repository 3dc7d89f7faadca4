// ListOffsets for the edges; and only after a change of an epoch, OffsetForLeaderEpoch and
// LookUpKeys.
#include "sql/internal/log_watch.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/result.h"
#include "rt/scope.h"
#include "wire/look_up_keys_request.h"
#include "wire/look_up_keys_response.h"
#include "wire/offset_for_leader_epoch_request.h"
#include "wire/offset_for_leader_epoch_response.h"

namespace moldau::sql::internal {
namespace {

using client::ClientResult;
using ByLeader = std::map<base::BrokerId, std::vector<base::PartitionIndex>>;

std::size_t slot_of(base::PartitionIndex partition) {
  return static_cast<std::size_t>(partition.value());
}

std::unexpected<client::ClientError> refused_at(const client::TopicInfo& topic, std::size_t slot,
                                                wire::ErrorCode code) {
  return client::fail(code, "topic " + topic.name.value() + ", partition " + std::to_string(slot) +
                                ": " + wire::to_string(code));
}

ClientResult<ByLeader> by_leader(const client::TopicInfo& topic) {
  ByLeader led;
  for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
    const base::BrokerId leader = topic.partitions[i].leader;
    if (leader == base::kNoBroker)
      return refused_at(topic, i, wire::ErrorCode::kLeaderNotAvailable);
    led[leader].emplace_back(static_cast<std::int32_t>(i));
  }
  return led;
}

}  // namespace

rt::Task<ClientResult<Extent>> LogWatch::look(client::TopicInfo topic) {
  for (;;) {
    Extent extent = CO_TRY(co_await measure(&topic));
    if (whole_) co_return extent;
    // Those ends may be from before it was whole, so it is measured again.
    CO_TRY(co_await check_whole(&topic));
    whole_ = true;
  }
}

rt::Task<ClientResult<Extent>> LogWatch::measure(const client::TopicInfo* topic) {
  ClientResult<ListedOffsets> starts;
  ClientResult<ListedOffsets> listed;
  rt::Scope calls(cluster_->loop());
  calls.spawn(list(topic, wire::kEarliestTimestamp, &starts));
  calls.spawn(list(topic, wire::kLatestTimestamp, &listed));
  calls.spawn(refresh(topic->name));
  co_await calls.join();
  ListedOffsets ends = CO_TRY(std::move(listed));
  if (!starts) co_return std::unexpected(starts.error());
  if (CO_TRY(co_await was_truncated(topic, &ends))) {
    ++truncations_;
    whole_ = false;
  }
  Extent extent{.truncations = truncations_};
  for (std::size_t i = 0; i < ends.size(); ++i) {
    whole_ = whole_ && i < ends_.size() && ends[i].leader_epoch == ends_[i].leader_epoch;
    extent.starts.push_back((*starts)[i].offset);
    extent.ends.push_back(ends[i].offset);
  }
  // A broker that is behind may not know the newest partitions.
  for (std::size_t i = ends.size(); i < ends_.size(); ++i) ends.push_back(ends_[i]);
  ends_ = std::move(ends);
  co_return extent;
}

rt::Task<> LogWatch::list(const client::TopicInfo* topic, base::Timestamp edge,
                          ClientResult<ListedOffsets>* into) {
  *into = co_await offsets_at(topic, edge);
}

rt::Task<ClientResult<LogWatch::ListedOffsets>> LogWatch::offsets_at(const client::TopicInfo* topic,
                                                                     base::Timestamp edge) {
  ListedOffsets found(topic->partitions.size());
  const ByLeader leaders = CO_TRY(by_leader(*topic));
  for (const auto& [leader, partitions] : leaders) {
    client::OffsetQueries queries;
    for (const base::PartitionIndex partition : partitions) {
      queries.push_back({.partition = {topic->name, partition},
                         .timestamp = edge,
                         .leader_epoch = topic->partitions[slot_of(partition)].leader_epoch});
    }
    const auto listed =
        CO_TRY(co_await client::list_offsets(cluster_, leader, std::move(queries), true));
    for (const auto& [id, offset] : listed) {
      const std::size_t slot = slot_of(id.partition);
      if (!offset) co_return refused_at(*topic, slot, offset.error().code);
      if (slot < found.size()) found[slot] = *offset;
    }
  }
  for (std::size_t i = 0; i < found.size(); ++i) {
    if (found[i].offset >= base::Offset(0)) continue;
    co_return refused_at(*topic, i, wire::ErrorCode::kOffsetNotAvailable);
  }
  co_return found;
}

// ListOffsets goes by the name, so only Metadata shows that the topic is another one now.
rt::Task<> LogWatch::refresh(base::TopicName topic) {
  std::vector<base::TopicName> names{topic};
  if (!co_await cluster_->refresh(std::move(names), cluster_->default_deadline())) {
    cluster_->mark_stale(topic);
  }
}

rt::Task<ClientResult<bool>> LogWatch::was_truncated(const client::TopicInfo* topic,
                                                     const ListedOffsets* ends) {
  std::map<base::BrokerId, wire::OffsetForLeaderEpochRequest> requests;
  for (std::size_t i = 0; i < std::min(ends_.size(), ends->size()); ++i) {
    const client::ListedOffset& before = ends_[i];
    if ((*ends)[i].offset < before.offset) co_return true;
    if ((*ends)[i].leader_epoch == before.leader_epoch ||
        before.leader_epoch == base::kNoLeaderEpoch || before.offset == base::Offset(0)) {
      continue;
    }
    wire::OffsetForLeaderEpochRequest& request = requests[topic->partitions[i].leader];
    if (request.topics.empty()) request.topics.push_back({.topic = topic->name});
    request.topics[0].partitions.push_back(
        {.partition = base::PartitionIndex(static_cast<std::int32_t>(i)),
         .current_leader_epoch = topic->partitions[i].leader_epoch,
         .leader_epoch = before.leader_epoch});
  }
  for (auto& [leader, request] : requests) {
    // Kafka's id for tools. A consumer would be told of terms, and not of this very log.
    request.replica_id = base::BrokerId(-2);
    const auto response = CO_TRY(co_await cluster_->call_broker<wire::OffsetForLeaderEpochResponse>(
        leader, std::move(request)));
    for (const auto& told : response.topics) {
      for (const auto& said : told.partitions) {
        const std::size_t slot = slot_of(said.partition);
        if (said.error_code != wire::ErrorCode::kNone) {
          co_return refused_at(*topic, slot, said.error_code);
        }
        // Also -1, from a leader whose log has never come as far as that epoch.
        if (slot < ends_.size() && said.end_offset < ends_[slot].offset) co_return true;
      }
    }
  }
  co_return false;
}

// A lookup without keys needs only Read, and a leader refuses it while the topic is not whole,
// whether that has a key index or not.
rt::Task<ClientResult<void>> LogWatch::check_whole(const client::TopicInfo* topic) {
  const ByLeader leaders = CO_TRY(by_leader(*topic));
  for (const auto& [leader, partitions] : leaders) {
    wire::LookUpKeysRequest request;
    request.topic = topic->name;
    for (const base::PartitionIndex partition : partitions) {
      request.partitions.push_back({.partition_index = partition});
    }
    const auto response =
        co_await cluster_->call_broker<wire::LookUpKeysResponse>(leader, std::move(request));
    if (!response && response.error().kind == client::ClientErrorKind::kUnsupported) continue;
    if (!response) co_return std::unexpected(response.error());
    for (const auto& said : response->partitions) {
      if (!wire::is_retriable(said.error_code)) continue;
      co_return client::fail(said.error_code,
                             "topic " + topic->name.value() + ": " +
                                 said.error_message.value_or(wire::to_string(said.error_code)));
    }
  }
  co_return {};
}

}  // namespace moldau::sql::internal
