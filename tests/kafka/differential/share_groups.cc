// Share groups without their records: a share coordinator's state under writes that overlap, and a
// group whose members come and go, and whose offsets are read, set and deleted.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "tests/kafka/differential/scripts.h"
#include "wire/fields/alter_share_group_offsets_request.h"
#include "wire/fields/alter_share_group_offsets_response.h"
#include "wire/fields/create_topics_request.h"
#include "wire/fields/create_topics_response.h"
#include "wire/fields/delete_groups_request.h"
#include "wire/fields/delete_groups_response.h"
#include "wire/fields/delete_share_group_offsets_request.h"
#include "wire/fields/delete_share_group_offsets_response.h"
#include "wire/fields/delete_share_group_state_request.h"
#include "wire/fields/delete_share_group_state_response.h"
#include "wire/fields/describe_share_group_offsets_request.h"
#include "wire/fields/describe_share_group_offsets_response.h"
#include "wire/fields/find_coordinator_request.h"
#include "wire/fields/find_coordinator_response.h"
#include "wire/fields/initialize_share_group_state_request.h"
#include "wire/fields/initialize_share_group_state_response.h"
#include "wire/fields/read_share_group_state_request.h"
#include "wire/fields/read_share_group_state_response.h"
#include "wire/fields/read_share_group_state_summary_request.h"
#include "wire/fields/read_share_group_state_summary_response.h"
#include "wire/fields/share_group_describe_request.h"
#include "wire/fields/share_group_describe_response.h"
#include "wire/fields/share_group_heartbeat_request.h"
#include "wire/fields/share_group_heartbeat_response.h"
#include "wire/fields/write_share_group_state_request.h"
#include "wire/fields/write_share_group_state_response.h"

namespace moldau::differential {
namespace {

using ShareBeat = wire::ShareGroupHeartbeatRequest;

constexpr int kStateSteps = 80;
constexpr int kShareLooksMax = 20'000;

struct Queue {
  base::GroupId group;
  Topic topic;
  int partitions = 0;
};

rt::Task<Queue> make_queue(World* world, int partitions) {
  Queue queue{.group = base::GroupId(world->new_name("queue")),
              .topic = {.name = base::TopicName(world->new_name("queued")), .id = {}},
              .partitions = partitions};
  wire::CreateTopicsRequest request;
  request.timeout_ms = kPatience;
  auto& topic = request.topics.emplace_back();
  topic.name = queue.topic.name;
  topic.num_partitions = partitions;
  topic.replication_factor = 1;
  const auto made = co_await world->both.ask<wire::CreateTopicsResponse>(request, 7);
  if (made) queue.topic.id = made->topics.at(0).topic_id;
  co_await world->both.settle();
  co_return queue;
}

// Asks each broker, without a comparison, until its response is as wanted.
template <class Response, class Request, class Wanted>
rt::Task<> await_both(World* world, Request request, std::int16_t version, Wanted wanted) {
  for (Side* side : {&world->both.kafka(), &world->both.moldau()}) {
    for (int looks = 0; looks < kShareLooksMax; ++looks) {
      const auto response = co_await side->request<Response>(request, version);
      if (!response || wanted(*response)) break;
      co_await side->pause();
    }
  }
}

template <class Request>
Request about_state(const Queue& queue, int partition) {
  Request request;
  request.group_id = queue.group;
  request.topics.emplace_back().topic_id = queue.topic.id;
  request.topics.back().partitions.emplace_back().partition = base::PartitionIndex(partition);
  return request;
}

rt::Task<> await_share_coordinators(World* world, Queue queue) {
  wire::FindCoordinatorRequest find;
  find.key_type = 2;
  find.coordinator_keys = {"a:b:" + kUnknownId.to_string() + ":0"};
  co_await await_both<wire::FindCoordinatorResponse>(world, find, 6, [](const auto& response) {
    return response.coordinators.at(0).error_code == wire::ErrorCode::kNone;
  });
  find.coordinator_keys.insert(find.coordinator_keys.end(), {"g", "g:id:0", ""});
  co_await world->both.ask<wire::FindCoordinatorResponse>(find, 6);
  // So many keys meet each partition of __share_group_state.
  for (int partition = 0; partition < 30; ++partition) {
    co_await await_both<wire::ReadShareGroupStateSummaryResponse>(
        world, about_state<wire::ReadShareGroupStateSummaryRequest>(queue, partition), 1,
        [](const auto& response) {
          const wire::ErrorCode error = response.results.at(0).partitions.at(0).error_code;
          return error == wire::ErrorCode::kNone ||
                 error == wire::ErrorCode::kUnknownTopicOrPartition;
        });
  }
}

// The epochs that a leader has.
struct Epochs {
  std::int32_t state = 2;
  std::int32_t leader = 1;
};

wire::WriteShareGroupStateRequest draw_state_write(World& world, const Queue& queue, int partition,
                                                   const Epochs& epochs, std::int64_t near) {
  auto request = about_state<wire::WriteShareGroupStateRequest>(queue, partition);
  auto& state = request.topics.back().partitions.back();
  const auto below = [&](std::uint64_t end) { return static_cast<int>(world.rng.below(end)); };
  state.state_epoch = world.rng.chance(1, 8) ? world.pick({1, -1}) : epochs.state;
  state.leader_epoch =
      base::LeaderEpoch(world.rng.chance(1, 8) ? world.pick({0, -1}) : epochs.leader);
  state.start_offset = base::Offset(world.rng.chance(1, 5) ? -1 : near + below(5));
  state.delivery_complete_count = below(9);
  for (int i = below(4); i > 0; --i) {
    auto& batch = state.state_batches.emplace_back();
    batch.first_offset = base::Offset(near + below(30));
    batch.last_offset = batch.first_offset + below(10);
    batch.delivery_state = static_cast<std::int8_t>(world.pick({0, 2, 3, 4}));
    batch.delivery_count = static_cast<std::int16_t>(below(3));
  }
  return request;
}

rt::Task<> run_share_state(World* world, Queue queue) {
  Both& both = world->both;
  Epochs epochs;
  for (int step = 0; step < kStateSteps; ++step) {
    const int partition = world->rng.chance(1, 8) ? world->pick({-1, 1, 9}) : 0;
    const std::uint64_t what = step == 2 ? 0 : world->rng.below(20);
    if (what == 0) {
      auto request =
          about_state<wire::InitializeShareGroupStateRequest>(queue, step == 2 ? 0 : partition);
      request.topics.back().partitions.back().state_epoch =
          partition == 0 || step == 2 ? ++epochs.state : -1;
      request.topics.back().partitions.back().start_offset = base::Offset(world->pick({-1, 0, 7}));
      co_await both.ask<wire::InitializeShareGroupStateResponse>(request, 0);
      // In a leader epoch that it knows, Apache Kafka goes on showing the 0 of the reset.
      ++epochs.leader;
    } else if (what < 11) {
      co_await both.ask<wire::WriteShareGroupStateResponse>(
          draw_state_write(*world, queue, partition, epochs, step / 2),
          static_cast<std::int16_t>(world->rng.below(2)));
    } else if (what < 16) {
      auto request = about_state<wire::ReadShareGroupStateRequest>(queue, partition);
      request.topics.back().partitions.back().leader_epoch =
          base::LeaderEpoch(world->rng.chance(1, 6) ? world->pick({0, -1}) : epochs.leader);
      co_await both.ask<wire::ReadShareGroupStateResponse>(request, 0);
    } else {
      co_await both.ask<wire::ReadShareGroupStateSummaryResponse>(
          about_state<wire::ReadShareGroupStateSummaryRequest>(queue, partition),
          static_cast<std::int16_t>(step % 2));
    }
  }
  for (const int partition : {0, 0, 1, 9, -1}) {
    co_await both.ask<wire::DeleteShareGroupStateResponse>(
        about_state<wire::DeleteShareGroupStateRequest>(queue, partition), 0);
  }
  co_await both.ask<wire::ReadShareGroupStateResponse>(
      about_state<wire::ReadShareGroupStateRequest>(queue, 0), 0);
  co_await both.ask<wire::ReadShareGroupStateResponse>(wire::ReadShareGroupStateRequest(), 0);
}

ShareBeat share_beat(const Queue& queue, std::string member, std::int32_t epoch) {
  ShareBeat request;
  request.group_id = queue.group;
  request.member_id = std::move(member);
  request.member_epoch = epoch;
  if (epoch == 0) request.subscribed_topic_names = {{queue.topic.name}};
  return request;
}

// The member's epoch afterwards.
rt::Task<std::int32_t> send_share_beat(World* world, ShareBeat request) {
  const auto response = co_await world->both.ask<wire::ShareGroupHeartbeatResponse>(request, 1);
  co_return response ? response->member_epoch : 0;
}

wire::DescribeShareGroupOffsetsRequest all_offsets_of(const Queue& queue) {
  wire::DescribeShareGroupOffsetsRequest request;
  request.groups.emplace_back().group_id = queue.group;
  request.groups.back().topics.reset();
  return request;
}

rt::Task<> describe_queue(World* world, Queue queue) {
  wire::ShareGroupDescribeRequest describe;
  describe.group_ids = {queue.group, base::GroupId("no such queue"), base::GroupId()};
  describe.include_authorized_operations = world->rng.chance(1, 2);
  co_await world->both.ask<wire::ShareGroupDescribeResponse>(describe, 1);
}

rt::Task<> describe_queue_offsets(World* world, Queue queue) {
  wire::DescribeShareGroupOffsetsRequest request = all_offsets_of(queue);
  co_await world->both.ask<wire::DescribeShareGroupOffsetsResponse>(request, 1);
  auto& topics = request.groups.back().topics.emplace();
  for (const base::TopicName& name : {queue.topic.name, base::TopicName("no-such-topic")}) {
    topics.emplace_back().topic_name = name;
    // About a partition that is not there, Apache Kafka asks itself for 15 s.
    topics.back().partitions = {base::PartitionIndex(0)};
  }
  for (const int version : {0, 1}) {
    co_await world->both.ask<wire::DescribeShareGroupOffsetsResponse>(
        request, static_cast<std::int16_t>(version));
  }
}

rt::Task<> alter_queue_offsets(World* world, Queue queue) {
  wire::AlterShareGroupOffsetsRequest request;
  request.group_id = queue.group;
  for (const base::TopicName& name : {queue.topic.name, base::TopicName("no-such-topic")}) {
    request.topics.emplace_back().topic_name = name;
    for (const int partition : {0, 9}) {
      request.topics.back().partitions.emplace_back().partition_index =
          base::PartitionIndex(partition);
    }
  }
  co_await world->both.ask<wire::AlterShareGroupOffsetsResponse>(request, 0);
}

rt::Task<> delete_queue_offsets(World* world, Queue queue) {
  wire::DeleteShareGroupOffsetsRequest request;
  request.group_id = queue.group;
  request.topics.emplace_back().topic_name = queue.topic.name;
  request.topics.emplace_back().topic_name = base::TopicName("no-such-topic");
  co_await world->both.ask<wire::DeleteShareGroupOffsetsResponse>(request, 0);
}

rt::Task<> delete_queue(World* world, Queue queue) {
  wire::DeleteGroupsRequest request;
  request.groups_names = {queue.group};
  co_await world->both.ask<wire::DeleteGroupsResponse>(request, 2);
}

rt::Task<> await_queue_state(World* world, Queue queue) {
  co_await await_both<wire::DescribeShareGroupOffsetsResponse>(
      world, all_offsets_of(queue), 1,
      [](const auto& response) { return !response.groups.at(0).topics.empty(); });
}

rt::Task<> run_share_members(World* world, Queue queue) {
  co_await send_share_beat(world, share_beat(queue, "a", 1));
  std::int32_t epoch = co_await send_share_beat(world, share_beat(queue, "a", 0));
  co_await await_queue_state(world, queue);
  for (int i = 0; i < 2; ++i) {
    epoch = co_await send_share_beat(world, share_beat(queue, "a", epoch));
  }
  std::vector<ShareBeat> wrong{share_beat(queue, "", 0),
                               share_beat(queue, "b", 1),
                               share_beat(queue, "b", -1),
                               share_beat(queue, "a", -2),
                               share_beat(queue, "a", epoch + 1),
                               share_beat(queue, "a", 1),
                               share_beat(queue, std::string(37, 'b'), 0),
                               share_beat(queue, "b", 0)};
  wrong.back().subscribed_topic_names.reset();
  for (const ShareBeat& request : wrong) co_await send_share_beat(world, request);
  // Which of several partitions a second member gets is the assignor's affair.
  if (queue.partitions == 1) {
    co_await send_share_beat(world, share_beat(queue, "b", 0));
    co_await send_share_beat(world, share_beat(queue, "a", epoch));
    co_await describe_queue(world, queue);
    co_await send_share_beat(world, share_beat(queue, "b", -1));
  }
  for (const auto step : {&describe_queue, &describe_queue_offsets, &alter_queue_offsets,
                          &delete_queue_offsets, &delete_queue}) {
    co_await step(world, queue);
  }
  co_await send_share_beat(world, share_beat(queue, "a", -1));
  for (const auto step :
       {&describe_queue, &alter_queue_offsets, &describe_queue_offsets, &delete_queue_offsets,
        &delete_queue_offsets, &describe_queue_offsets, &delete_queue, &describe_queue,
        &delete_queue_offsets, &alter_queue_offsets, &await_queue_state, &describe_queue_offsets,
        &delete_queue, &describe_queue_offsets}) {
    co_await step(world, queue);
  }
}

}  // namespace

rt::Task<> run_share_groups(World* world) {
  const Queue stored = co_await make_queue(world, 2);
  co_await await_share_coordinators(world, stored);
  co_await run_share_state(world, stored);
  for (const int partitions : {1, 3}) {
    co_await run_share_members(world, co_await make_queue(world, partitions));
  }
}

}  // namespace moldau::differential
