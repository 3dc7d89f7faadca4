#include "linker/share_offsets.h"

#include <utility>
#include <vector>

#include "base/result.h"
#include "rt/call_all.h"
#include "wire/alter_share_group_offsets_request.h"
#include "wire/alter_share_group_offsets_response.h"
#include "wire/describe_share_group_offsets_request.h"
#include "wire/describe_share_group_offsets_response.h"
#include "wire/list_groups_request.h"
#include "wire/list_groups_response.h"
#include "wire/share_tags.h"
#include "wire/topic_entry.h"

namespace moldau::linker {
namespace {

rt::Task<client::ClientResult<void>> list_share_groups_at(client::Cluster* cluster,
                                                          base::BrokerId broker,
                                                          Coordinators* groups) {
  const auto channel = CO_TRY(co_await cluster->channel(broker));
  if (!channel->common_version(wire::ApiKey::kDescribeShareGroupOffsets, 0, 1)) co_return {};
  wire::ListGroupsRequest request;
  request.types_filter = {"share"};
  const auto told = CO_TRY(co_await channel->call<wire::ListGroupsResponse>(std::move(request)));
  if (told.error_code != wire::ErrorCode::kNone) {
    co_return client::fail(
        client::ClientErrorKind::kBroker,
        "broker " + std::to_string(broker.value()) + ": " + wire::to_string(told.error_code));
  }
  for (const auto& group : told.groups) (*groups)[group.group_id] = broker;
  co_return {};
}

void take_share_positions(const wire::DescribeShareGroupOffsetsResponse& told,
                          ShareGroups& groups) {
  for (const auto& group : told.groups) {
    SharePositions& positions = groups[group.group_id];
    if (group.error_code != wire::ErrorCode::kGroupIdNotFound) positions.error = group.error_code;
    for (const auto& topic : group.topics) {
      for (const auto& one : topic.partitions) {
        // With a start offset, the error is only about the lag.
        if (one.error_code != wire::ErrorCode::kNone && one.start_offset < base::Offset(0)) {
          positions.topic_errors[topic.topic_name] = one.error_code;
        }
        positions.topics[topic.topic_name][one.partition_index] = {one.start_offset, one.lag};
      }
    }
  }
}

rt::Task<client::ClientResult<void>> cap_share_groups(
    client::Cluster* own, const links::EndsByTopic* ends,
    std::map<base::TopicName, std::string>* problems) {
  CO_TRY(co_await own->refresh(std::nullopt, own->default_deadline()));
  const Coordinators listed = CO_TRY(co_await list_share_groups(own));
  ShareGroups groups = CO_TRY(co_await read_share_groups(own, listed));
  for (const auto& [group, coordinator] : listed) {
    SharePositions& positions = groups[group];
    for (const auto& [topic, offsets] : *ends) {
      ShareStarts starts;
      for (const auto& [partition, position] : positions.topics[topic]) {
        const base::Offset end =
            links::offset_at(offsets, static_cast<std::size_t>(partition.value()));
        if (end >= base::Offset(0) && position.start > end)
          starts[{.topic = topic, .partition = partition}] = end;
      }
      wire::ErrorCode error = positions.error;
      if (!starts.empty())
        error = co_await set_share_starts(own, group, coordinator, std::move(starts));
      if (positions.topic_errors.contains(topic)) error = positions.topic_errors.at(topic);
      if (error != wire::ErrorCode::kNone) (*problems)[topic] = group_error_text(group, error);
    }
  }
  co_return {};
}

}  // namespace

rt::Task<client::ClientResult<Coordinators>> list_share_groups(client::Cluster* cluster) {
  Coordinators groups;
  const std::vector<client::BrokerInfo> brokers = cluster->brokers();
  rt::CallAll<client::ClientResult<void>> calls(cluster->loop());
  for (const client::BrokerInfo& broker : brokers) {
    calls.add(cluster->loop(), list_share_groups_at(cluster, broker.id, &groups));
  }
  for (client::ClientResult<void>& listed : co_await calls) CO_TRY(std::move(listed));
  co_return groups;
}

rt::Task<client::ClientResult<ShareGroups>> read_share_groups(client::Cluster* cluster,
                                                              Coordinators groups) {
  std::map<base::BrokerId, wire::DescribeShareGroupOffsetsRequest> requests;
  for (const auto& [group, coordinator] : groups) {
    auto& asked = requests[coordinator].groups.emplace_back();
    asked.group_id = group;
    asked.topics.reset();
    asked.unknown_tags.push_back({.tag = wire::kAllShareStartsTag, .bytes = {}});
  }
  rt::CallAll<client::ClientResult<wire::DescribeShareGroupOffsetsResponse>> calls(cluster->loop());
  for (auto& [coordinator, request] : requests) {
    calls.add(cluster->loop(), cluster->call_broker<wire::DescribeShareGroupOffsetsResponse>(
                                   coordinator, std::move(request)));
  }
  ShareGroups found;
  for (const auto& told : co_await calls) {
    if (!told) co_return std::unexpected(told.error());
    take_share_positions(*told, found);
  }
  co_return found;
}

rt::Task<wire::ErrorCode> set_share_starts(client::Cluster* own, base::GroupId group,
                                           base::BrokerId coordinator, ShareStarts starts) {
  wire::AlterShareGroupOffsetsRequest request;
  request.group_id = std::move(group);
  request.unknown_tags = wire::copied_offset_tags(true);
  for (const auto& [id, start] : starts) {
    wire::entry_of_topic(request.topics, id.topic)
        .partitions.push_back({.partition_index = id.partition, .start_offset = start});
  }
  const auto told = co_await own->call_broker<wire::AlterShareGroupOffsetsResponse>(
      coordinator, std::move(request));
  if (!told) co_return wire::ErrorCode::kCoordinatorNotAvailable;
  for (const auto& topic : told->responses) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != wire::ErrorCode::kNone) co_return partition.error_code;
    }
  }
  co_return told->error_code;
}

rt::Task<std::map<base::TopicName, std::string>> cap_share_starts(client::Cluster* own,
                                                                  links::EndsByTopic ends) {
  std::map<base::TopicName, std::string> problems;
  const auto capped = co_await cap_share_groups(own, &ends, &problems);
  if (capped) co_return problems;
  for (const auto& [topic, offsets] : ends) problems[topic] = capped.error().message;
  co_return problems;
}

}  // namespace moldau::linker
