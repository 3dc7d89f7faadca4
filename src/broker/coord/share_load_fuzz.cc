// Whatever records __share_group_state holds, a coordinator that loads them either says which it
// cannot read or goes on: what it writes then can be loaded, and its ranges never overlap.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/assert.h"
#include "coord/internal/share_state_record.h"
#include "coord/share_coordinator.h"
#include "metadata/delta.h"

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

coord::SharePartitionKey known_key() {
  return {.group = base::GroupId("g"),
          .topic = base::TopicId(base::Uuid{.msb = 1, .lsb = 1}),
          .partition = base::PartitionIndex(0)};
}

std::shared_ptr<const metadata::Image> image_with_key() {
  wire::TopicRecord topic;
  topic.name = base::TopicName("t");
  topic.topic_id = known_key().topic;
  wire::PartitionRecord partition;
  partition.topic_id = topic.topic_id;
  partition.partition_id = known_key().partition;
  partition.replicas = partition.isr = {base::BrokerId(1)};
  const metadata::Image empty;
  metadata::Delta delta(empty);
  const bool applied = delta.apply({.record = topic, .version = 0}).has_value() &&
                       delta.apply({.record = partition, .version = 0}).has_value();
  ASSERT(applied);
  return std::make_shared<const metadata::Image>(delta.take_image());
}

void commit(coord::ShareCoordinator& coordinator, const coord::ShareOutput& output) {
  if (!output.append) return;
  for (const coord::RecordBytes& record : output.append->records) {
    ASSERT(coord::decode_share_state(record).has_value());
  }
  for (const coord::ShareAnswer& answer : coordinator.committed(output.append->batch).answers) {
    base::Offset last = base::kNoOffset;
    for (const coord::StateBatch& batch : answer.result.state.batches) {
      ASSERT(batch.is_range() && batch.first > last);
      last = batch.last;
    }
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const auto kImage = image_with_key();
  std::span<const std::uint8_t> input(data, size);
  coord::ShareCoordinator coordinator({.updates_per_snapshot = 1});
  base::Offset end(0);
  while (!input.empty()) {
    coord::LoadedRecord loaded{.record = {.key = take(input), .value = {}}, .offset = end};
    // Chance does not find the key of a partition that exists.
    if (const std::size_t kind = loaded.record.key.size(); kind < 2) {
      loaded.record.key =
          coord::encode_share_state({.kind = static_cast<coord::ShareStateRecord::Kind>(kind),
                                     .key = known_key(),
                                     .state = {}})
              .key;
    }
    if (const base::SharedBytes value = take(input); !value.empty()) loaded.record.value = value;
    if (const auto replayed = coordinator.replay(loaded); !replayed) {
      ASSERT(!replayed.error().empty());
    }
    end = end + 1;
  }
  coord::ShareMoment moment{.time = {.now = base::Instant{}, .wall = base::Timestamp(1)},
                            .committed_end = end};
  coordinator.activate(moment.time);
  coordinator.set_image(kImage, moment.time);
  coord::ShareStateCall read{.key = known_key(), .state = {}};
  read.state.leader_epoch = base::LeaderEpoch(INT32_MAX);
  for (coord::Token token = 1; token < 6; ++token) {
    commit(coordinator, coordinator.step(token, read, moment));
    moment.time.now = std::max(moment.time.now, coordinator.wake_at());
    commit(coordinator, coordinator.step(coord::Tick{}, moment));
  }
  return 0;
}
