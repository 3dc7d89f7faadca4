#include "linker/epoch_ends.h"

#include <algorithm>
#include <vector>

#include "base/number_text.h"
#include "wire/offset_for_leader_epoch_response.h"

namespace moldau::linker {

rt::Task<EpochEnds> ask_epoch_ends(client::Cluster* cluster, base::BrokerId leader,
                                   wire::OffsetForLeaderEpochRequest request) {
  EpochEnds ends;
  const auto told =
      co_await cluster->call_broker<wire::OffsetForLeaderEpochResponse>(leader, request);
  if (told) {
    for (const auto& topic : told->topics) {
      for (const auto& one : topic.partitions) {
        if (one.error_code != wire::ErrorCode::kNone && wire::is_retriable(one.error_code))
          continue;
        ends[{topic.topic, one.partition}] =
            one.error_code == wire::ErrorCode::kNone ? one.end_offset : base::kNoOffset;
      }
    }
  } else if (told.error().kind == client::ClientErrorKind::kUnsupported) {
    for (const auto& topic : request.topics) {
      for (const auto& one : topic.partitions) ends[{topic.topic, one.partition}] = base::kNoOffset;
    }
  }
  co_return ends;
}

rt::Task<links::Offsets> ask_fork_point(client::Cluster* cluster, const links::SourceTopic* topic) {
  const std::int64_t first_own =
      base::parse_integer(config::text_at(topic->linked, links::kForkEpochKey)).value_or(0);
  // In a later term the source would tell where that term began.
  if (first_own <= 0 || first_own > INT32_MAX || topic->state.history.restored ||
      !topic->state.history.term.empty()) {
    co_return links::Offsets();
  }
  const std::vector<base::TopicName> names = {topic->name};
  if (!co_await cluster->refresh(names, cluster->default_deadline())) co_return links::Offsets();
  const client::TopicInfo* info = cluster->cached_topic(topic->name);
  if (info == nullptr || info->id != topic->id) co_return links::Offsets();
  std::map<base::BrokerId, wire::OffsetForLeaderEpochRequest> requests;
  std::int32_t count = 0;
  for (const client::PartitionInfo& partition : info->partitions) {
    if (partition.leader == base::kNoBroker) co_return links::Offsets();
    auto& topics = requests[partition.leader].topics;
    if (topics.empty()) topics.emplace_back().topic = topic->name;
    topics.back().partitions.push_back(
        {.partition = base::PartitionIndex(count++),
         .current_leader_epoch = partition.leader_epoch,
         .leader_epoch = base::LeaderEpoch(static_cast<std::int32_t>(first_own - 1))});
  }
  EpochEnds ends;
  for (auto& [leader, request] : requests) {
    request.replica_id = base::kNoBroker;
    ends.merge(co_await ask_epoch_ends(cluster, leader, std::move(request)));
  }
  links::Offsets points;
  for (const auto& [partition, end] : ends) {
    if (end != base::Offset(INT64_MAX)) points.push_back(std::max(end, base::Offset(0)));
  }
  const bool usable = std::ssize(points) == count && links::can_store(points);
  co_return usable ? points : links::Offsets();
}

}  // namespace moldau::linker
