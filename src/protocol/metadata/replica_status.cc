#include "metadata/replica_status.h"

#include <algorithm>
#include <utility>

#include "metadata/withdrawn_directory.h"

namespace moldau::metadata {
namespace {

Records records_of(const Candidates& candidates, base::BrokerId broker, Place place) {
  const auto is_in = [broker](std::span<const base::BrokerId> set) {
    return std::ranges::find(set, broker) != set.end();
  };
  if (place == Place::kLost) return Records::kLost;
  if (is_in(candidates.isr)) return Records::kInSync;
  if (candidates.isr.empty()) {
    if (is_in(candidates.eligible)) return Records::kEligible;
    const bool led_last = candidates.last_known_elr.size() == 1 && is_in(candidates.last_known_elr);
    if (led_last && candidates.eligible.empty()) return Records::kLastLeader;
  }
  const bool is_new = is_in(candidates.adding) && !is_in(candidates.eligible);
  return is_new ? Records::kNew : Records::kBehind;
}

}  // namespace

Place place_of(const BrokerRegistration& broker, const base::DirectoryId& recorded) {
  if (broker.has_online_dir(recorded)) return Place::kOnline;
  const bool has_it = std::ranges::any_of(
      broker.log_dirs, [&](const auto& directory) { return lies_in(recorded, directory); });
  return has_it ? Place::kWithdrawn : Place::kLost;
}

bool is_offline(const BrokerRegistration& broker, const Partition& partition) {
  return place_of(broker, partition.directory_of(broker.id)) != Place::kOnline;
}

bool lies_in(const base::DirectoryId& recorded, const base::DirectoryId& directory) {
  return recorded == directory || recorded == withdrawn_from(directory);
}

ReplicaLocation location_of_replica(const Image& image, base::BrokerId broker,
                                    const base::DirectoryId& recorded) {
  const BrokerRegistration* registration = image.broker(broker);
  if (registration == nullptr) return {.active = false, .place = Place::kLost};
  return {.active = registration->active(), .place = place_of(*registration, recorded)};
}

ReplicaStatus status_of(const Candidates& candidates, base::BrokerId broker,
                        ReplicaLocation whereabouts) {
  Presence presence = Presence::kActive;
  if (whereabouts.place == Place::kWithdrawn) presence = Presence::kWithdrawn;
  if (!whereabouts.active) presence = Presence::kFenced;
  return {.records = records_of(candidates, broker, whereabouts.place), .presence = presence};
}

ReplicaStatus status_of(const Image& image, const Partition& partition, base::BrokerId broker) {
  return status_of({.isr = partition.isr.span(),
                    .eligible = partition.eligible_leader_replicas.span(),
                    .last_known_elr = partition.last_known_elr.span(),
                    .adding = partition.adding_replicas.span()},
                   broker, location_of_replica(image, broker, partition.directory_of(broker)));
}

std::expected<Mandate, NoMandate> may_lead(ReplicaStatus status, Election election) {
  const auto needs = [election](Election least, Mandate mandate,
                                NoMandate reason) -> std::expected<Mandate, NoMandate> {
    if (election < least) return std::unexpected(reason);
    return mandate;
  };
  if (status.presence == Presence::kFenced) return std::unexpected(NoMandate::kFenced);
  if (status.presence == Presence::kWithdrawn) {
    return needs(Election::kRequested, Mandate::kNominated, NoMandate::kWithdrawn);
  }
  switch (status.records) {
    case Records::kInSync:
    case Records::kEligible:
      return Mandate::kClean;
    case Records::kLastLeader:
      return Mandate::kUnclean;
    case Records::kBehind:
      return needs(Election::kUnclean, Mandate::kUnclean, NoMandate::kBehind);
    case Records::kNew:
      return needs(Election::kRequested, Mandate::kUnclean, NoMandate::kNew);
    case Records::kLost:
      return needs(Election::kDesignated, Mandate::kUnclean, NoMandate::kLost);
  }
  std::unreachable();
}

std::string_view to_text(NoMandate reason) {
  switch (reason) {
    case NoMandate::kFenced:
      return "is on a broker that is fenced, stopping or unregistered";
    case NoMandate::kLost:
      return "is on an empty, restored or failed disk";
    case NoMandate::kWithdrawn:
      return "was taken offline by its broker";
    case NoMandate::kNew:
      return "is being added, and has not caught up";
    case NoMandate::kBehind:
      return "is neither in sync nor eligible";
  }
  std::unreachable();
}

}  // namespace moldau::metadata
