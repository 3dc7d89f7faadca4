// A tagged field of our own in DescribeLogDirs responses, beside the log end of wire/log_end.h. It
// tells `moldau cluster elect` why no replica of a partition leads. Pure; any loop.
#pragma once

#include <map>
#include <utility>

#include "metadata/replica_status.h"
#include "wire/admin_tags.h"

namespace moldau::metadata {

using ReplicaStatuses = std::map<base::BrokerId, ReplicaStatus>;

[[nodiscard]] inline wire::UnknownTag replica_status_tag(const Image& image,
                                                         const Partition& partition) {
  wire::ReplicaStatusBody body;
  for (const base::BrokerId broker : partition.replicas) {
    const ReplicaStatus status = status_of(image, partition, broker);
    body.replicas.push_back({.broker = broker,
                             .records = std::to_underlying(status.records),
                             .presence = std::to_underlying(status.presence)});
  }
  return wire::replica_status_body_tag(body);
}

// Returns the status of each replica from `tags`. It leaves out a replica whose status has a value
// that only a later release knows.
[[nodiscard]] inline ReplicaStatuses replica_statuses_in(const wire::UnknownTags& tags) {
  const auto body = wire::replica_status_body_in(tags);
  if (!body) return {};
  ReplicaStatuses statuses;
  for (const auto& [broker, records, presence] : body->replicas) {
    const ReplicaStatus status{.records = static_cast<Records>(records),
                               .presence = static_cast<Presence>(presence)};
    if (status.records > Records::kLost || status.presence > Presence::kFenced) continue;
    statuses[broker] = status;
  }
  return statuses;
}

}  // namespace moldau::metadata
