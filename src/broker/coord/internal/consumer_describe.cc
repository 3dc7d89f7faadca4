// ConsumerGroupDescribe: the members of a consumer group, what they have and what they shall have.
#include <utility>

#include "coord/internal/consumer_requests.h"
#include "coord/internal/consumer_step.h"
#include "coord/internal/shard.h"

namespace moldau::coord {
namespace {

using ConsumersDescribed = wire::ConsumerGroupDescribeResponse;

// So that a message fits a string of the wire.
constexpr std::size_t kQuotedIdBytesMax = 1'000;

// Without topics that were deleted.
ConsumersDescribed::Assignment named_assignment(const Places& places,
                                                const metadata::Image& image) {
  ConsumersDescribed::Assignment assignment;
  list_places(places, assignment.topic_partitions);
  std::erase_if(assignment.topic_partitions,
                [&](const auto& topic) { return image.topic(topic.topic_id) == nullptr; });
  for (auto& topic : assignment.topic_partitions) {
    topic.topic_name = image.topic(topic.topic_id)->name;
  }
  return assignment;
}

void describe_consumers(const Shard& shard, const ConsumerGroup& group,
                        ConsumersDescribed::DescribedGroup& described) {
  described.group_state = to_string(group.state());
  described.group_epoch = group.epoch();
  described.assignment_epoch = group.target_epoch();
  described.assignor_name = assignor_of(shard, group);
  described.members.reserve(group.members().size());
  for (const auto& [id, member] : group.members()) {
    const Subscription& subscription = member.subscription();
    auto& one = described.members.emplace_back();
    one.member_id = id;
    one.instance_id = subscription.instance_id;
    one.rack_id = subscription.rack_id;
    one.member_epoch = member.current().epoch;
    one.client_id = subscription.client_id;
    one.client_host = subscription.client_host;
    one.subscribed_topic_names = subscription.subscribed_topic_names;
    one.subscribed_topic_regex = subscription.subscribed_topic_regex;
    // What it is to give up is still its own.
    Places held = places_of(member.current().assigned);
    for (const Holding& holding : member.current().revoking) held.push_back(holding.place);
    normalize(held);
    one.assignment = named_assignment(held, *shard.image);
    one.target_assignment = named_assignment(member.target(), *shard.image);
    one.member_type = member.classic() == nullptr ? 1 : 0;
  }
}

}  // namespace

wire::ConsumerGroupDescribeResponse describe_consumer_groups(
    const Shard& shard, const wire::ConsumerGroupDescribeRequest& request) {
  ConsumersDescribed response;
  for (const base::GroupId& id : request.group_ids) {
    auto& described = response.groups.emplace_back();
    described.group_id = id;
    const GroupEntry* entry = shard.durable.entry(id);
    const bool exists = entry != nullptr && entry->shown() != nullptr;
    if (!exists || entry->shown()->type != GroupType::kConsumer) {
      described.error_code = wire::ErrorCode::kGroupIdNotFound;
      described.error_message = "Group " + id.value().substr(0, kQuotedIdBytesMax) +
                                (exists ? " is not a consumer group." : " not found.");
      continue;
    }
    describe_consumers(shard, entry->consumer_state(), described);
    const LiveConsumerGroup* soft = shard.consumers.find(id);
    if (soft == nullptr || !wire::asks_for_last_rebalance(request.unknown_tags)) continue;
    if (const auto& last = soft->last_rebalance) described.unknown_tags.push_back(to_tag(*last));
  }
  return response;
}

}  // namespace moldau::coord
