// Groups of the consumer protocol: members that join, hand partitions over, come back and leave,
// now and then with a wrong epoch or id, and a classic group that changes its protocol and back.
// Several members ask for the range assignor: which partitions the uniform one moves is its own
// affair.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "tests/kafka/differential/group_model.h"
#include "tests/kafka/differential/scripts.h"
#include "wire/consumer_protocol_assignment.h"
#include "wire/consumer_protocol_subscription.h"
#include "wire/fields/consumer_group_describe_request.h"
#include "wire/fields/consumer_group_describe_response.h"
#include "wire/fields/consumer_group_heartbeat_request.h"
#include "wire/fields/consumer_group_heartbeat_response.h"
#include "wire/fields/create_topics_request.h"
#include "wire/fields/create_topics_response.h"
#include "wire/fields/delete_groups_request.h"
#include "wire/fields/delete_groups_response.h"
#include "wire/fields/describe_groups_request.h"
#include "wire/fields/describe_groups_response.h"
#include "wire/fields/heartbeat_request.h"
#include "wire/fields/heartbeat_response.h"
#include "wire/fields/join_group_request.h"
#include "wire/fields/join_group_response.h"
#include "wire/fields/leave_group_request.h"
#include "wire/fields/leave_group_response.h"
#include "wire/fields/list_groups_request.h"
#include "wire/fields/list_groups_response.h"
#include "wire/fields/sync_group_request.h"
#include "wire/fields/sync_group_response.h"

namespace moldau::differential {
namespace {

using Pulse = wire::ConsumerGroupHeartbeatRequest;
using PulseResponse = wire::ConsumerGroupHeartbeatResponse;

constexpr base::Milliseconds32 kConsumerPatience{300'000};
constexpr int kConsumerSteps = 60;
constexpr std::size_t kConsumersMax = 3;
constexpr int kConsumedPartitions = 5;

struct Consumer {
  std::string id;
  std::optional<std::string> instance;
  std::int32_t epoch = 0;
  std::vector<base::PartitionIndex> owned;
};

struct Consumers {
  base::GroupId id;
  Topic topic;
  std::vector<Consumer> members;
};

Pulse pulse_of(const Consumers& group, const Consumer& member) {
  Pulse request;
  request.group_id = group.id;
  request.member_id = member.id;
  request.member_epoch = member.epoch;
  request.instance_id = member.instance;
  auto& topics = request.topic_partitions.emplace();
  if (member.epoch == 0) {
    request.rebalance_timeout_ms = kConsumerPatience;
    request.subscribed_topic_names = {{group.topic.name}};
    request.server_assignor = "range";
  } else if (!member.owned.empty()) {
    topics.push_back({.topic_id = group.topic.id, .partitions = member.owned, .unknown_tags = {}});
  }
  return request;
}

// The member, if there is one, does as it is told.
rt::Task<> send_pulse(World* world, Pulse request, Consumer* member) {
  std::int16_t version = world->both.draw_version<Pulse>(world->rng);
  if (request.subscribed_topic_regex || request.member_id.empty()) version = 1;
  const auto response = co_await world->both.ask<PulseResponse>(std::move(request), version);
  if (member == nullptr || !response || response->error_code != wire::ErrorCode::kNone) co_return;
  member->epoch = response->member_epoch;
  const auto& assignment = response->assignment;
  if (!assignment) co_return;
  member->owned.clear();
  for (const auto& topic : assignment->topic_partitions) member->owned = topic.partitions;
}

// Refused, whatever the group is like.
Pulse wrong_pulse(World& world, const Consumers& group) {
  Pulse request = pulse_of(group, {.id = "stranger", .instance = {}, .epoch = 0, .owned = {}});
  switch (world.rng.below(10)) {
    case 0:
      request.member_id.clear();
      break;
    case 1:
      request.group_id = base::GroupId(world.pick<std::string>({"", " "}));
      break;
    case 2:
      request.member_epoch = world.pick({-3, -2, -1, 1});
      break;
    case 3:
      request.rebalance_timeout_ms = base::Milliseconds32(-1);
      break;
    case 4:
      request.topic_partitions.reset();
      break;
    case 5:
      request.subscribed_topic_names.reset();
      break;
    case 6:
      request.server_assignor = "sticky";
      break;
    case 7:
      (world.rng.chance(1, 2) ? request.instance_id : request.rack_id) = "";
      break;
    case 8:
      request.subscribed_topic_regex = "[";
      break;
    default:
      request.instance_id = "unknown-instance";
      request.member_epoch = world.pick({-2, -1, 1});
  }
  return request;
}

rt::Task<> look_at_consumers(World* world, base::GroupId group) {
  wire::ConsumerGroupDescribeRequest request;
  request.group_ids = {group};
  if (world->rng.chance(1, 3)) request.group_ids.emplace_back("nobody's");
  if (world->rng.chance(1, 6)) request.group_ids.emplace_back("");
  request.include_authorized_operations = world->rng.chance(1, 2);
  Both& both = world->both;
  co_await both.ask<wire::ConsumerGroupDescribeResponse>(
      request, both.draw_version<wire::ConsumerGroupDescribeRequest>(world->rng));
  wire::DescribeGroupsRequest classic;
  classic.groups = {group};
  co_await both.ask<wire::DescribeGroupsResponse>(
      classic, both.draw_version<wire::DescribeGroupsRequest>(world->rng));
  wire::ListGroupsRequest list;
  list.types_filter = {"consumer"};
  if (world->rng.chance(1, 3)) list.states_filter = {"reconciling"};
  co_await both.ask<wire::ListGroupsResponse>(list, std::int16_t{5});
}

rt::Task<> delete_consumers(World* world, base::GroupId group) {
  wire::DeleteGroupsRequest request;
  request.groups_names = {std::move(group)};
  co_await world->both.ask<wire::DeleteGroupsResponse>(
      request, world->both.draw_version<wire::DeleteGroupsRequest>(world->rng));
}

rt::Task<> add_consumer(World* world, Consumers* group) {
  Consumer& member = group->members.emplace_back();
  member.id = world->new_name("member-");
  if (world->rng.chance(1, 3)) member.instance = world->new_name("instance-");
  Pulse request = pulse_of(*group, member);
  if (world->rng.chance(1, 3)) request.rack_id = "rack";
  co_await send_pulse(world, std::move(request), &member);
}

// A static member's next process; it comes too early at first.
rt::Task<> restart_consumer(World* world, const Consumers* group, Consumer* member) {
  const Pulse of_old = pulse_of(*group, *member);
  *member = {
      .id = world->new_name("member-"), .instance = member->instance, .epoch = 0, .owned = {}};
  co_await send_pulse(world, pulse_of(*group, *member), nullptr);
  Pulse away = of_old;
  away.member_epoch = -2;
  co_await send_pulse(world, away, nullptr);
  co_await look_at_consumers(world, group->id);
  co_await send_pulse(world, pulse_of(*group, *member), member);
  co_await send_pulse(world, of_old, nullptr);
}

rt::Task<> remove_consumer(World* world, Consumers* group, std::size_t index) {
  Pulse request = pulse_of(*group, group->members[index]);
  request.member_epoch = -1;
  group->members.erase(group->members.begin() + static_cast<std::ptrdiff_t>(index));
  co_await send_pulse(world, std::move(request), nullptr);
}

rt::Task<> consumer_step(World* world, Consumers* group) {
  const std::uint64_t what = world->rng.below(16);
  if (group->members.empty() || (what < 2 && group->members.size() < kConsumersMax)) {
    co_return co_await add_consumer(world, group);
  }
  const std::size_t index = world->rng.below(group->members.size());
  Consumer& member = group->members[index];
  Pulse request = pulse_of(*group, member);
  if (what == 2) co_return co_await remove_consumer(world, group, index);
  if (what == 3 && member.instance) co_return co_await restart_consumer(world, group, &member);
  if (what == 4) co_return co_await look_at_consumers(world, group->id);
  if (what == 5 || what == 6)
    co_return co_await send_pulse(world, wrong_pulse(*world, *group), nullptr);
  if (what == 7) {
    const Group as_classic{.id = group->id, .members = {}, .generation = member.epoch};
    const Member same{.id = member.id, .instance = member.instance};
    co_return co_await use_offsets(*world, as_classic, same);
  }
  if (what == 8) request.member_epoch += world->pick({1, 1'000});
  if (what == 9) request.topic_partitions.reset();
  co_await send_pulse(world, std::move(request), &member);
}

template <class Message>
base::SharedBytes embedded(const Message& message) {
  wire::Writer out;
  out.i16(0);
  encode(message, 0, out);
  const auto written = out.finish();
  return written ? written->flatten() : base::SharedBytes();
}

// An eager member joins and syncs. As the leader of a classic group it takes all partitions.
rt::Task<> join_eagerly(World* world, const Consumers* group, Consumer* member) {
  wire::JoinGroupRequest join;
  join.group_id = group->id;
  join.session_timeout_ms = kConsumerPatience;
  join.rebalance_timeout_ms = kConsumerPatience;
  join.member_id = member->id;
  join.protocol_type = "consumer";
  wire::ConsumerProtocolSubscription subscription;
  subscription.topics = {group->topic.name};
  join.protocols.push_back(
      {.name = "range", .metadata = embedded(subscription), .unknown_tags = {}});
  const auto joined = co_await world->both.ask<wire::JoinGroupResponse>(join, std::int16_t{9});
  if (!joined) co_return;
  member->id = joined->member_id;
  member->epoch = joined->generation_id;
  if (joined->error_code != wire::ErrorCode::kNone) co_return;
  wire::SyncGroupRequest sync;
  sync.group_id = group->id;
  sync.generation_id = member->epoch;
  sync.member_id = member->id;
  sync.protocol_type = "consumer";
  sync.protocol_name = "range";
  if (joined->leader == member->id) {
    wire::ConsumerProtocolAssignment all;
    auto& topic = all.assigned_partitions.emplace_back();
    topic.topic = group->topic.name;
    for (int i = 0; i < kConsumedPartitions; ++i) topic.partitions.emplace_back(i);
    sync.assignments.push_back(
        {.member_id = member->id, .assignment = embedded(all), .unknown_tags = {}});
  }
  co_await world->both.ask<wire::SyncGroupResponse>(sync, std::int16_t{5});
}

rt::Task<> beat_eagerly(World* world, const Consumers* group, Consumer* member) {
  wire::HeartbeatRequest request;
  request.group_id = group->id;
  request.member_id = member->id;
  request.generation_id = member->epoch;
  const auto response = co_await world->both.ask<wire::HeartbeatResponse>(request, std::int16_t{4});
  if (response && response->error_code != wire::ErrorCode::kNone) {
    co_await join_eagerly(world, group, member);
  }
  co_await look_at_consumers(world, group->id);
}

rt::Task<> migrate(World* world, Consumers* group) {
  Consumer classic;
  co_await join_eagerly(world, group, &classic);  // for its id
  co_await join_eagerly(world, group, &classic);
  co_await add_consumer(world, group);
  co_await look_at_consumers(world, group->id);
  for (int round = 0; round < 2; ++round) {
    co_await beat_eagerly(world, group, &classic);
    co_await send_pulse(world, pulse_of(*group, group->members[0]), group->members.data());
  }
  co_await remove_consumer(world, group, 0);
  co_await beat_eagerly(world, group, &classic);
  wire::LeaveGroupRequest leave;
  leave.group_id = group->id;
  leave.members.emplace_back().member_id = classic.id;
  co_await world->both.ask<wire::LeaveGroupResponse>(leave, std::int16_t{5});
}

rt::Task<> run_consumers(World* world) {
  wire::CreateTopicsRequest create;
  auto& topic = create.topics.emplace_back();
  topic.name = base::TopicName(world->new_name("consumed-"));
  topic.num_partitions = kConsumedPartitions;
  topic.replication_factor = 1;
  create.timeout_ms = kPatience;
  const auto made = co_await world->both.ask<wire::CreateTopicsResponse>(create, std::int16_t{7});
  co_await world->both.settle();
  if (!made || made->topics.empty()) co_return;
  Consumers group{.id = base::GroupId(world->new_name("consumers-")),
                  .topic = {.name = topic.name, .id = made->topics[0].topic_id},
                  .members = {}};
  co_await send_pulse(world, wrong_pulse(*world, group), nullptr);
  for (int step = 0; step < kConsumerSteps; ++step) co_await consumer_step(world, &group);
  co_await delete_consumers(world, group.id);
  while (!group.members.empty()) co_await remove_consumer(world, &group, 0);
  co_await look_at_consumers(world, group.id);
  co_await migrate(world, &group);
  co_await delete_consumers(world, group.id);
  co_await look_at_consumers(world, group.id);
}

}  // namespace

[[clang::coro_wrapper]] rt::Task<> run_consumer_groups(World& world) {
  return run_consumers(&world);
}

}  // namespace moldau::differential
