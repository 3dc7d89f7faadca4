// ConsumersTest with members of a streams group that do as they are told. Their application counts
// the topic t: subtopology 0 writes the repartition topic r, and subtopology 1 reads it and keeps
// its state in the changelog c. Only *_test.cc files include this.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/text.h"
#include "coord/internal/consumer_fixture.h"
#include "coord/internal/streams_record.h"

namespace moldau::coord {

using TasksAsked = wire::StreamsGroupHeartbeatRequest;
using TasksHeard = wire::StreamsGroupHeartbeatResponse;

inline TasksAsked::Topology counting_topology() {
  TasksAsked::Topology topology;
  topology.subtopologies.resize(2);
  auto& reading = topology.subtopologies[0];
  reading.subtopology_id = "0";
  reading.source_topics = {TopicName("t")};
  reading.repartition_sink_topics = {TopicName("r")};
  auto& counting = topology.subtopologies[1];
  counting.subtopology_id = "1";
  counting.repartition_source_topics.emplace_back().name = TopicName("r");
  auto& changelog = counting.state_changelog_topics.emplace_back();
  changelog.name = TopicName("c");
  changelog.topic_configs.push_back({.key = "cleanup.policy", .value = "compact"});
  return topology;
}

// "0_1 1_1 s1_0": active copies, then standbys.
inline std::string shown(const TaskCopies& copies) {
  return base::join(copies, " ", [](const TaskCopy& copy) {
    return (copy.role == TaskRole::kActive ? "" : "s") + *copy.task.subtopology + "_" +
           std::to_string(copy.task.partition.value());
  });
}

class StreamsTest : public ConsumersTest {
 protected:
  struct Thread {
    std::int32_t epoch = 0;
    std::int32_t endpoints_epoch = 0;
    TaskCopies owned;
    std::optional<std::string> instance_id;
  };

  StreamsTest() {
    settings_.streams.assignment_interval = base::Milliseconds32(0);
    settings_.streams.initial_delay = base::Milliseconds32(0);
    start();
  }
  void add_internal_topics() {
    add_topic("r", 2, 6);
    add_topic("c", 3, 6);
  }

  // A member's process is the first letter of its id.
  TasksAsked asking(const std::string& id) {
    const Thread& thread = threads_[id];
    TasksAsked request;
    request.group_id = GroupId("g");
    request.member_id = id;
    request.member_epoch = thread.epoch;
    request.instance_id = thread.instance_id;
    request.endpoint_information_epoch = thread.endpoints_epoch;
    list_copies(thread.owned, TaskRole::kActive, request.active_tasks.emplace());
    list_copies(thread.owned, TaskRole::kStandby, request.standby_tasks.emplace());
    request.warmup_tasks.emplace();
    if (thread.epoch != 0) return request;
    request.rebalance_timeout_ms = base::Milliseconds32(20'000);
    request.topology = topology_;
    request.process_id = id.substr(0, 1);
    return request;
  }
  Token send_asking(const TasksAsked& request, std::int16_t version = 1) {
    const Caller from = caller(version);
    missing_.clear();
    take(coordinator_->step(from, request, &missing_, moment()));
    return from.token;
  }
  // The member does not hear the response.
  TasksHeard lost(const TasksAsked& request) { return answer<TasksHeard>(send_asking(request)); }
  void obey(const std::string& id, const TasksHeard& response) {
    if (response.error_code != ErrorCode::kNone) return;
    Thread& thread = threads_[id];
    thread.epoch = response.member_epoch;
    thread.endpoints_epoch = response.endpoint_information_epoch;
    if (!response.active_tasks || !response.standby_tasks) return;
    thread.owned.clear();
    add_copies(thread.owned, TaskRole::kActive, *response.active_tasks);
    add_copies(thread.owned, TaskRole::kStandby, *response.standby_tasks);
    normalize(thread.owned);
  }
  TasksHeard tell(const TasksAsked& request) {
    TasksHeard response = lost(request);
    obey(request.member_id, response);
    return response;
  }
  TasksHeard ask(const std::string& id) { return tell(asking(id)); }
  TasksHeard stop(const std::string& id, std::int32_t epoch = -1) {
    TasksAsked request = asking(id);
    request.member_epoch = epoch;
    request.topology.reset();
    threads_.erase(id);
    return lost(request);
  }
  // Enough heartbeats for each to have its target.
  void converge(const std::vector<std::string>& ids) {
    for (int round = 0; round < 5; ++round) {
      for (const std::string& id : ids) EXPECT_EQ(ask(id).error_code, ErrorCode::kNone) << id;
    }
  }

  std::string tasks(const std::string& id) { return shown(threads_[id].owned); }
  static std::string statuses(const TasksHeard& response) {
    std::string text;
    for (const auto& status : response.status.value_or(std::vector<TasksHeard::Status>())) {
      base::append_listed(text, std::to_string(status.status_code) + " " + status.status_detail,
                          " | ");
    }
    return text;
  }
  wire::StreamsGroupDescribeResponse::DescribedGroup application() {
    wire::StreamsGroupDescribeRequest request;
    request.group_ids = {GroupId("g")};
    return coordinator_->describe_streams_groups(request).groups.at(0);
  }

  TasksAsked::Topology topology_ = counting_topology();
  std::map<std::string, Thread> threads_;
  MissingTopics missing_;  // after the last heartbeat
};

}  // namespace moldau::coord
