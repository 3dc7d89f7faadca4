// Derives from the newest metadata image the conditions under which a leader commits records. That
// image may be ahead of the registration (leader, ISR, epochs) that the partition is given. Pure;
// any loop.
#pragma once

#include <string>
#include <vector>

#include "metadata/rack_rules.h"
#include "replica/replica.h"
#include "replication/uncounted_replicas.h"

namespace moldau::broker {

// Reports whether `image` has a later leader epoch for the partition than `epoch`. The leader of
// `epoch` must then not take min.insync.replicas from the image: if that was lowered for the next
// leader, the old ISR would commit records that the next leader lacks.
[[nodiscard]] inline bool epoch_has_ended(const metadata::Image& image,
                                          const base::TopicIdPartition& id,
                                          base::LeaderEpoch epoch) {
  const metadata::Partition* newest = image.partition(id);
  return newest != nullptr && newest->leader_epoch > epoch;
}

// Returns the rack of each replica, or an empty list if `minimum` does not require several racks or
// regions for a commit. A replica that is in the ISR of `registration` but no longer in that of
// `image` is left out, because its broker may have returned in another rack.
[[nodiscard]] inline std::vector<replica::BrokerRack> racks_for_commits(
    const metadata::Image& image, const base::TopicIdPartition& id,
    const metadata::Partition& registration, const metadata::Minimum& minimum) {
  std::vector<replica::BrokerRack> racks;
  const metadata::Partition* newest = minimum.has_rack_rule() ? image.partition(id) : nullptr;
  if (newest == nullptr) return racks;
  for (const base::BrokerId broker : registration.replicas) {
    if (registration.isr.contains(broker) && !newest->isr.contains(broker)) continue;
    racks.push_back({.id = broker, .rack = std::string(metadata::racks_in(image)(broker))});
  }
  return racks;
}

// Converts the partition's metadata into the input of replica::Replica.
[[nodiscard]] inline replica::Registration registration_for_core(
    const metadata::Image& image, const base::TopicIdPartition& id,
    const metadata::Partition& registration, const metadata::Minimum& minimum,
    base::BrokerId self) {
  return {.leader = registration.leader,
          .leader_epoch = registration.leader_epoch,
          .partition_epoch = registration.partition_epoch,
          .replicas = registration.replicas.to_vector(),
          .isr = registration.isr.to_vector(),
          .uncounted_replicas = uncounted_replicas(registration, minimum.by_replicas),
          .eligible = registration.eligible_leader_replicas.contains(self),
          .minimum = minimum,
          .racks = racks_for_commits(image, id, registration, minimum)};
}

}  // namespace moldau::broker
