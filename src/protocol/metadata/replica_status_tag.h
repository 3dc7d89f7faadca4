// A tagged field of our own in DescribeLogDirs responses, beside the log end of wire/log_end.h. It
// tells `moldau cluster elect` why no replica of a partition leads. Pure; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "metadata/replica_status.h"
#include "wire/tag_content.h"

namespace moldau::metadata {

// Frozen, as is the content.
inline constexpr std::uint32_t kReplicaStatusTag = 19'811;

using ReplicaStatuses = std::map<base::BrokerId, ReplicaStatus>;

[[nodiscard]] inline wire::UnknownTag replica_status_tag(const Image& image,
                                                         const Partition& partition) {
  wire::Writer out;
  for (const base::BrokerId broker : partition.replicas) {
    const ReplicaStatus status = status_of(image, partition, broker);
    out.i32(broker.value());
    out.i8(static_cast<std::int8_t>(status.records));
    out.i8(static_cast<std::int8_t>(status.presence));
  }
  return wire::finish_tag(kReplicaStatusTag, out);
}

// Without the replicas whose status only a later release knows.
[[nodiscard]] inline ReplicaStatuses replica_statuses_in(const wire::UnknownTags& tags) {
  constexpr std::size_t kEntryBytes = 6;
  const base::SharedBytes content = wire::tag_content(tags, kReplicaStatusTag);
  wire::Reader in(content);
  ReplicaStatuses statuses;
  while (in.remaining() >= kEntryBytes) {
    const base::BrokerId broker(in.i32());
    const ReplicaStatus status{.records = static_cast<Records>(in.i8()),
                               .presence = static_cast<Presence>(in.i8())};
    if (status.records > Records::kLost || status.presence > Presence::kFenced) continue;
    statuses[broker] = status;
  }
  return statuses;
}

}  // namespace moldau::metadata
