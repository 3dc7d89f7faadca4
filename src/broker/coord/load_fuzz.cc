// Whatever records a log holds, a coordinator that loads them either says which it cannot read or
// goes on: its groups can be listed and joined, their timers run and new records can be written.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>

#include "base/assert.h"
#include "coord/group_coordinator.h"
#include "metadata/delta.h"
#include "metadata/image.h"

namespace {

using namespace moldau;

// The next part of the input, whose length is its first byte.
base::SharedBytes take(std::span<const std::uint8_t>& input) {
  if (input.empty()) return {};
  const std::size_t size = std::min<std::size_t>(input[0], input.size() - 1);
  const auto part = base::SharedBytes::copy_of(std::as_bytes(input.subspan(1, size)));
  input = input.subspan(1 + size);
  return part;
}

void join_by_heartbeat(coord::GroupCoordinator& coordinator, const base::GroupId& group,
                       coord::Token token, const coord::Moment& moment) {
  const coord::Caller caller{
      .token = token, .version = 1, .client_id = "client", .client_host = "/::1"};
  wire::ConsumerGroupHeartbeatRequest request;
  request.group_id = group;
  request.member_id = "m";
  request.instance_id = "i";
  request.rebalance_timeout_ms = std::chrono::seconds(10);
  request.subscribed_topic_regex = "t.*";
  request.topic_partitions.emplace();
  coord::RegexMatch match{.regex = "t.*",
                          .image = std::make_shared<const metadata::Image>(),
                          .topics = std::vector{base::TopicName("t")}};
  static_cast<void>(coordinator.step(caller, request, &match, moment));
}

// With an older topology than any, so that the stored one counts.
void join_with_tasks(coord::GroupCoordinator& coordinator, const base::GroupId& group,
                     coord::Token token, const coord::Moment& moment) {
  const coord::Caller caller{
      .token = token, .version = 1, .client_id = "client", .client_host = "/::1"};
  wire::StreamsGroupHeartbeatRequest request;
  request.group_id = group;
  request.member_id = "m";
  request.rebalance_timeout_ms = std::chrono::seconds(10);
  request.topology.emplace().epoch = -1;
  request.active_tasks = request.standby_tasks = request.warmup_tasks.emplace();
  request.user_endpoint.emplace();
  coord::MissingTopics missing;
  static_cast<void>(coordinator.step(caller, request, &missing, moment));
  wire::StreamsGroupDescribeRequest describe;
  describe.group_ids = {group};
  static_cast<void>(coordinator.describe_streams_groups(describe));
}

// One topic, so that a topology can be ready.
std::shared_ptr<const metadata::Image> image_with_a_topic() {
  const metadata::Image empty;
  metadata::Delta delta(empty);
  wire::TopicRecord topic;
  topic.name = base::TopicName("t");
  topic.topic_id = base::TopicId(base::Uuid{.msb = 1, .lsb = 1});
  const bool has_topic = delta.apply({.record = topic, .version = 0}).has_value();
  wire::PartitionRecord partition;
  partition.topic_id = topic.topic_id;
  partition.partition_id = base::PartitionIndex(0);
  partition.replicas = partition.isr = {base::BrokerId(1)};
  const bool has_partition = delta.apply({.record = partition, .version = 0}).has_value();
  ASSERT(has_topic && has_partition);
  return std::make_shared<const metadata::Image>(delta.take_image());
}

void run(coord::GroupCoordinator& coordinator) {
  coord::Moment moment{.now = base::Instant{std::chrono::hours(1)}, .wall = base::Timestamp(1)};
  coordinator.set_image(image_with_a_topic());
  coordinator.activate(moment);
  coord::Token token = 1;
  for (const auto& group : coordinator.list_groups({}).groups) {
    if (group.group_type == "streams")
      join_with_tasks(coordinator, group.group_id, token++, moment);
    const coord::Caller caller{
        .token = token++, .version = 9, .client_id = "client", .client_host = "/::1"};
    wire::JoinGroupRequest join;
    join.group_id = group.group_id;
    join.session_timeout_ms = std::chrono::seconds(10);
    join.protocol_type = group.protocol_type;
    join.protocols.emplace_back();
    join.group_instance_id = "";
    static_cast<void>(coordinator.step(caller, join, moment));
    if (group.group_id.view().size() % 2 == 0)
      join_by_heartbeat(coordinator, group.group_id, token++, moment);
  }
  for (int i = 0; i < 20 && coordinator.wake_at() != base::kNever; ++i) {
    moment.now = std::max(moment.now, coordinator.wake_at());
    const coord::Output output = coordinator.step(coord::Tick{}, moment);
    if (output.append) {
      static_cast<void>(coordinator.committed(output.append->batch, moment));
    }
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::span<const std::uint8_t> input(data, size);
  coord::GroupCoordinator coordinator({}, base::Rng(1));
  while (!input.empty()) {
    coord::LoadedRecord loaded{.record = {.key = take(input), .value = {}}};
    const base::SharedBytes value = take(input);
    if (!value.empty()) loaded.record.value = value;
    const auto replayed = coordinator.replay(loaded);
    if (!replayed) {
      ASSERT(!replayed.error().empty());
    }
  }
  run(coordinator);
  return 0;
}
