// Streams groups: topologies that are wrong or lack topics, a lone member with many tasks, and two
// members with one task and its standby. Which of several tasks moves is the assignor's own affair.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/kafka/differential/group_model.h"
#include "tests/kafka/differential/scripts.h"
#include "wire/fields/create_topics_request.h"
#include "wire/fields/create_topics_response.h"
#include "wire/fields/delete_groups_request.h"
#include "wire/fields/delete_groups_response.h"
#include "wire/fields/list_groups_request.h"
#include "wire/fields/list_groups_response.h"
#include "wire/fields/streams_group_describe_request.h"
#include "wire/fields/streams_group_describe_response.h"
#include "wire/fields/streams_group_heartbeat_request.h"
#include "wire/fields/streams_group_heartbeat_response.h"
#include "wire/fields/streams_group_topology_description_update_request.h"
#include "wire/fields/streams_group_topology_description_update_response.h"

namespace moldau::differential {
namespace {

using TaskBeat = wire::StreamsGroupHeartbeatRequest;
using TaskBeatResponse = wire::StreamsGroupHeartbeatResponse;

constexpr int kStreamsSteps = 40;

struct StreamThread {
  std::string id;
  std::string process;
  std::optional<std::string> instance;
  std::int32_t epoch = 0;
  std::int32_t endpoints_epoch = 0;
  std::vector<TaskBeat::TaskIds> active;
  std::vector<TaskBeat::TaskIds> standby;
};

struct Application {
  base::GroupId id;
  TaskBeat::Topology topology;
  std::vector<StreamThread> threads;
};

TaskBeat task_beat_of(const Application& application, const StreamThread& thread) {
  TaskBeat request;
  request.group_id = application.id;
  request.member_id = thread.id;
  request.member_epoch = thread.epoch;
  request.endpoint_information_epoch = thread.endpoints_epoch;
  request.instance_id = thread.instance;
  request.active_tasks = thread.active;
  request.standby_tasks = thread.standby;
  request.warmup_tasks.emplace();
  if (thread.epoch != 0) return request;
  request.rebalance_timeout_ms = base::Milliseconds32(300'000);
  request.process_id = thread.process;
  request.topology = application.topology;
  return request;
}

// The thread, if there is one, does as it is told.
rt::Task<> send_task_beat(World* world, TaskBeat request, StreamThread* thread) {
  const std::int16_t version = world->both.draw_version<TaskBeat>(world->rng);
  const auto response = co_await world->both.ask<TaskBeatResponse>(std::move(request), version);
  if (thread == nullptr || !response || response->error_code != wire::ErrorCode::kNone) co_return;
  thread->epoch = response->member_epoch;
  thread->endpoints_epoch = response->endpoint_information_epoch;
  const auto own = [](const auto& told, std::vector<TaskBeat::TaskIds>& owned) {
    if (!told) return;
    owned.clear();
    for (const auto& list : *told) owned.push_back({list.subtopology_id, list.partitions, {}});
  };
  own(response->active_tasks, thread->active);
  own(response->standby_tasks, thread->standby);
}

rt::Task<base::TopicName> make_streams_topic(World* world, int partitions) {
  wire::CreateTopicsRequest create;
  const base::TopicName name(world->new_name("streamed-"));
  create.topics.push_back({.name = name, .num_partitions = partitions, .replication_factor = 1});
  create.timeout_ms = kPatience;
  co_await world->both.ask<wire::CreateTopicsResponse>(create, std::int16_t{7});
  co_await world->both.settle();
  co_return name;
}

rt::Task<> look_at_application(World* world, base::GroupId group) {
  Both& both = world->both;
  wire::StreamsGroupDescribeRequest request;
  request.group_ids = {std::move(group)};
  if (world->rng.chance(1, 3)) request.group_ids.emplace_back("nobody's");
  if (world->rng.chance(1, 6)) request.group_ids.emplace_back("");
  request.include_authorized_operations = world->rng.chance(1, 2);
  const std::int16_t version = both.draw_version<wire::StreamsGroupDescribeRequest>(world->rng);
  request.include_topology_description = version >= 1 && world->rng.chance(1, 2);
  co_await both.ask<wire::StreamsGroupDescribeResponse>(request, version);
  wire::ListGroupsRequest list;
  list.types_filter = {"streams"};
  if (world->rng.chance(1, 3)) list.states_filter = {"not_ready", "reconciling"};
  co_await both.ask<wire::ListGroupsResponse>(list, std::int16_t{5});
}

rt::Task<> remove_thread(World* world, Application* application, std::size_t index) {
  TaskBeat request = task_beat_of(*application, application->threads[index]);
  request.member_epoch = -1;
  request.topology.reset();
  request.shutdown_application = world->rng.chance(1, 4);
  application->threads.erase(application->threads.begin() + static_cast<std::ptrdiff_t>(index));
  co_await send_task_beat(world, std::move(request), nullptr);
}

rt::Task<> end_application(World* world, Application* application) {
  wire::DeleteGroupsRequest request;
  request.groups_names = {application->id};
  for (int round = 0; round < 2; ++round) {
    co_await look_at_application(world, application->id);
    co_await world->both.ask<wire::DeleteGroupsResponse>(request, std::int16_t{2});
    while (!application->threads.empty()) co_await remove_thread(world, application, 0);
  }
}

// Refused, whatever the group is like.
TaskBeat wrong_task_beat(World& world, const Application& application) {
  TaskBeat request = task_beat_of(application, {.id = "stranger", .process = "strange"});
  TaskBeat::Topology topology = application.topology;
  TaskBeat::Subtopology& part = topology.subtopologies.back();
  const std::uint64_t fault = world.rng.below(12);
  if (fault == 0) request.member_id = " ";
  if (fault == 1) request.group_id = base::GroupId("");
  if (fault == 2) request.member_epoch = world.pick({-3, -2, -1, 1});
  if (fault == 3) request.rebalance_timeout_ms = base::Milliseconds32(-1);
  if (fault == 4) (world.rng.chance(1, 2) ? request.active_tasks : request.warmup_tasks).reset();
  if (fault == 5) (world.rng.chance(1, 2) ? request.instance_id : request.rack_id) = "";
  if (fault == 6) part.source_topic_regex = {"a.*"};
  if (fault == 7)
    part.source_topics.emplace_back(world.pick<std::string>({"a b", "__consumer_offsets"}));
  if (fault == 8)
    part.state_changelog_topics.push_back({.name = base::TopicName("c"), .partitions = 2});
  if (fault == 9) part.repartition_source_topics.push_back({.name = base::TopicName("unwritten")});
  request.topology = topology;
  if (fault >= 10) request.topology.reset();
  if (fault == 11) request.member_epoch = world.pick({-1, 1});
  return request;
}

// A static member's next process; it comes too early at first.
rt::Task<> restart_thread(World* world, const Application* application, StreamThread* thread) {
  const TaskBeat of_old = task_beat_of(*application, *thread);
  *thread = {
      .id = world->new_name("thread-"), .process = thread->process, .instance = thread->instance};
  co_await send_task_beat(world, task_beat_of(*application, *thread), nullptr);
  TaskBeat away = of_old;
  away.member_epoch = -2;
  co_await send_task_beat(world, away, nullptr);
  co_await look_at_application(world, application->id);
  co_await send_task_beat(world, task_beat_of(*application, *thread), thread);
  co_await send_task_beat(world, of_old, nullptr);
}

rt::Task<> streams_step(World* world, Application* application) {
  std::vector<StreamThread>& threads = application->threads;
  const std::uint64_t what = world->rng.below(14);
  // A second member comes only while the first runs the task, which is then not up to chance.
  if (threads.empty() || (what < 4 && threads.size() == 1 && !threads[0].active.empty())) {
    StreamThread& thread = threads.emplace_back();
    thread.id = world->new_name("thread-");
    thread.process = world->new_name("process-");
    if (world->rng.chance(1, 3)) thread.instance = world->new_name("instance-");
    co_return co_await send_task_beat(world, task_beat_of(*application, thread), &thread);
  }
  const std::size_t index = world->rng.below(threads.size());
  StreamThread& thread = threads[index];
  TaskBeat request = task_beat_of(*application, thread);
  if (what == 4) co_return co_await remove_thread(world, application, index);
  if (what == 5 && thread.instance) co_return co_await restart_thread(world, application, &thread);
  if (what == 6) co_return co_await look_at_application(world, application->id);
  if (what == 7 || what == 8) {
    co_return co_await send_task_beat(world, wrong_task_beat(*world, *application), nullptr);
  }
  if (what == 9) {
    const Group group{.id = application->id, .members = {}, .generation = thread.epoch};
    const Member member{.id = thread.id, .instance = thread.instance};
    co_return co_await use_offsets(*world, group, member);
  }
  if (what == 10) request.member_epoch += world->pick({1, 1'000});
  if (what == 11)
    request.active_tasks = {
        {{world->pick<std::string>({"0", "9"}), {base::PartitionIndex(7)}, {}}}};
  if (what == 12) request.task_offsets = {{{"0", base::PartitionIndex(0), base::Offset(5), {}}}};
  co_await send_task_beat(world, std::move(request), &thread);
}

rt::Task<> run_pair(World* world) {
  Application application{.id = base::GroupId(world->new_name("application-"))};
  auto& part = application.topology.subtopologies.emplace_back();
  part.subtopology_id = "0";
  part.source_topics = {co_await make_streams_topic(world, 1)};
  part.state_changelog_topics.push_back({.name = co_await make_streams_topic(world, 1)});
  co_await send_task_beat(world, wrong_task_beat(*world, application), nullptr);
  for (int step = 0; step < kStreamsSteps; ++step) co_await streams_step(world, &application);
  co_await end_application(world, &application);
}

// It repartitions one topic and joins it with another; one thing may be wrong with the topics.
rt::Task<> run_lone_member(World* world, std::uint64_t fault) {
  Application application{.id = base::GroupId(world->new_name("application-"))};
  const base::TopicName repartitioned = co_await make_streams_topic(world, fault == 1 ? 4 : 2);
  TaskBeat::Subtopology reading{.subtopology_id = "0", .repartition_sink_topics = {repartitioned}};
  reading.source_topics = {co_await make_streams_topic(world, 3)};
  if (fault == 2) reading.source_topics.emplace_back("missing");
  TaskBeat::Subtopology joining{.subtopology_id = "1"};
  joining.source_topics = {co_await make_streams_topic(world, 2)};
  joining.repartition_source_topics = {{.name = repartitioned, .partitions = fault == 3 ? 5 : 0}};
  joining.copartition_groups = {{.source_topics = {0}, .repartition_source_topics = {0}}};
  application.topology.subtopologies = {reading, joining};
  StreamThread& thread = application.threads.emplace_back();
  thread.id = thread.process = world->new_name("thread-");
  TaskBeat request = task_beat_of(application, thread);
  request.client_tags = {{{.key = "zone", .value = "1"}}};
  if (fault == 0) request.user_endpoint = {.host = "somewhere", .port = 80};
  co_await send_task_beat(world, std::move(request), &thread);
  co_await send_task_beat(world, task_beat_of(application, thread), &thread);
  wire::StreamsGroupTopologyDescriptionUpdateRequest update;
  update.group_id = application.id;
  update.member_id = thread.id;
  co_await world->both.ask<wire::StreamsGroupTopologyDescriptionUpdateResponse>(update,
                                                                                std::int16_t{0});
  co_await end_application(world, &application);
}

rt::Task<> run_applications(World* world) {
  co_await run_lone_member(world, 0);
  co_await run_lone_member(world, 1 + world->rng.below(3));
  co_await run_pair(world);
}

}  // namespace

[[clang::coro_wrapper]] rt::Task<> run_streams_groups(World& world) {
  return run_applications(&world);
}

}  // namespace moldau::differential
