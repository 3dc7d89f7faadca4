// What big groups cost: a rebalance of 1,000 members, their heartbeats, commits and fetches of
// 10,000 offsets, and loading it all again. Prints one line each.
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <string>
#include <variant>
#include <vector>

#include "base/assert.h"
#include "coord/group_coordinator.h"
#include "metadata/delta.h"

namespace moldau::coord {
namespace {

constexpr int kMembers = 1'000;
constexpr int kOffsets = 10'000;
const base::GroupId kGroup("group");

template <class Work>
void measure(const char* what, Work work) {
  const auto start = std::chrono::steady_clock::now();
  work();
  const std::chrono::duration<double, std::milli> took = std::chrono::steady_clock::now() - start;
  std::printf("%-44s %10.2f ms\n", what, took.count());
}

class Bench {
 public:
  Bench() {
    wire::TopicRecord topic;
    topic.name = base::TopicName("topic");
    topic.topic_id = base::TopicId(base::Uuid{.msb = 1, .lsb = 1});
    const metadata::Image empty;
    metadata::Delta delta(empty);
    const bool applied = delta.apply({.record = topic, .version = 0}).has_value();
    ASSERT(applied);
    coordinator_.set_image(std::make_shared<const metadata::Image>(delta.take_image()));
    coordinator_.activate(moment_);
  }

  void run() {
    measure("1,000 members join", [&] {
      for (int i = 0; i < kMembers; ++i) join();
      while (joined_.size() < kMembers) tick();
    });
    measure("and sync", [&] { sync(); });
    measure("1,000 heartbeats", [&] { beat(); });
    measure("commit 10,000 offsets", [&] { commit(); });
    measure("fetch 10,000 offsets", [&] { fetch(); });
    measure("1,000 commits of one offset", [&] {
      for (int i = 0; i < 1'000; ++i) commit(1);
    });
    measure("load it all again", [&] { load(); });
  }

 private:
  Caller caller() {
    return {.token = next_token_++, .version = 3, .client_id = "client", .client_host = "/::1"};
  }
  void take(Output output) {
    for (const Answer& answer : output.answers) {
      if (const auto* joined = std::get_if<wire::JoinGroupResponse>(&answer.response)) {
        joined_.push_back(*joined);
      }
    }
    if (!output.append) return;
    for (const RecordBytes& record : output.append->records) log_.push_back(record);
    take(coordinator_.committed(output.append->batch, moment_));
  }
  void tick() {
    moment_.now = coordinator_.wake_at();
    take(coordinator_.step(Tick{}, moment_));
  }
  void join() {
    wire::JoinGroupRequest request;
    request.group_id = kGroup;
    request.session_timeout_ms = std::chrono::minutes(1);
    request.rebalance_timeout_ms = std::chrono::minutes(1);
    request.protocol_type = "consumer";
    request.protocols.emplace_back().name = "range";
    take(coordinator_.step(caller(), request, moment_));
  }
  void sync() {
    wire::SyncGroupRequest request;
    request.group_id = kGroup;
    request.generation_id = joined_[0].generation_id;
    for (const auto& member : joined_) {
      request.assignments.emplace_back().member_id = member.member_id;
    }
    for (const auto& member : joined_) {
      request.member_id = member.member_id;
      take(coordinator_.step(caller(), request, moment_));
      if (member.member_id == member.leader) request.assignments.clear();
    }
  }
  void beat() {
    wire::HeartbeatRequest request;
    request.group_id = kGroup;
    request.generation_id = joined_[0].generation_id;
    for (const auto& member : joined_) {
      request.member_id = member.member_id;
      take(coordinator_.step(caller(), request, moment_));
    }
  }
  void commit(int offsets = kOffsets) {
    wire::OffsetCommitRequest request;
    request.group_id = kGroup;
    request.generation_id_or_member_epoch = joined_[0].generation_id;
    request.member_id = joined_[0].member_id;
    auto& topic = request.topics.emplace_back();
    topic.name = base::TopicName("topic");
    for (int i = 0; i < offsets; ++i) {
      topic.partitions.emplace_back().partition_index = base::PartitionIndex(i);
    }
    take(coordinator_.step(caller(), request, moment_));
  }
  void fetch() {
    OffsetFetchRequestGroup request;
    request.group_id = kGroup;
    request.topics.reset();
    take(coordinator_.step(caller(), request, false, moment_));
  }
  void load() {
    GroupCoordinator next({}, base::Rng(2));
    for (const RecordBytes& record : log_) {
      if (!next.replay({.record = record})) std::printf("a record cannot be read\n");
    }
    next.activate(moment_);
  }

  GroupCoordinator coordinator_{{}, base::Rng(1)};
  Moment moment_{.now = base::Instant{std::chrono::hours(1)}, .wall = base::Timestamp(0)};
  Token next_token_ = 1;
  std::vector<wire::JoinGroupResponse> joined_;
  std::vector<RecordBytes> log_;
};

}  // namespace
}  // namespace moldau::coord

int main() {
  moldau::coord::Bench().run();
  return 0;
}
