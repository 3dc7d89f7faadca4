// Whatever records a log holds, a coordinator that loads them either says which it cannot read or
// goes on: its groups can be listed and joined, their timers run and new records can be written.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>

#include "base/assert.h"
#include "coord/group_coordinator.h"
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

void run(coord::GroupCoordinator& coordinator) {
  coord::Moment moment{.now = base::Instant{std::chrono::hours(1)}, .wall = base::Timestamp(0)};
  coordinator.activate(moment);
  coord::Token token = 1;
  for (const auto& group : coordinator.list_groups({}).groups) {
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
