// Who may lead a partition. status_of() says what the metadata knows of a replica, and may_lead()
// is the one rule that every election follows. Its table is "Who may lead" in
// docs/internals/elections.md. Pure; any loop.
#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string_view>

#include "base/ids.h"
#include "metadata/image.h"

namespace moldau::metadata {

// What a replica's directory id says, given the directories that its broker has registered.
enum class Place : std::uint8_t {
  kOnline,
  kWithdrawn,  // the broker has taken the replica offline, and still has its directory
  kLost,       // the directory has failed, or was replaced, wiped or restored
};

[[nodiscard]] Place place_of(const BrokerRegistration& broker, const base::DirectoryId& recorded);
// Whether the broker's replica is withdrawn or lost.
[[nodiscard]] bool is_offline(const BrokerRegistration& broker, const Partition& partition);
// Whether a replica with this id lies in the directory, online or withdrawn.
[[nodiscard]] bool lies_in(const base::DirectoryId& recorded, const base::DirectoryId& directory);

// What a replica is known to have. An election takes the first that it may, in this order.
// The numbers of both enums are those of replica_status_tag.h (frozen).
enum class Records : std::uint8_t {
  kInSync = 0,
  kEligible = 1,    // in the ELR, and the ISR is empty
  kLastLeader = 2,  // led last, and both the ISR and the ELR are empty
  kBehind = 3,
  kNew = 4,  // a reassignment adds it, so it may be empty
  kLost = 5,
};

enum class Presence : std::uint8_t {
  kActive = 0,
  kWithdrawn = 1,
  kFenced = 2,  // or shutting down, or unregistered
};

struct ReplicaStatus {
  Records records = Records::kLost;
  Presence presence = Presence::kFenced;

  friend bool operator==(const ReplicaStatus&, const ReplicaStatus&) = default;
};

// A partition's sets of replicas, as stored or as a change is about to leave them.
struct Candidates {
  std::span<const base::BrokerId> isr;
  std::span<const base::BrokerId> eligible;
  std::span<const base::BrokerId> last_known_elr;
  std::span<const base::BrokerId> adding;
};

struct Whereabouts {
  bool active = false;
  Place place = Place::kOnline;
};

[[nodiscard]] Whereabouts whereabouts_of(const Image& image, base::BrokerId broker,
                                         const base::DirectoryId& recorded);
[[nodiscard]] ReplicaStatus status_of(const Candidates& candidates, base::BrokerId broker,
                                      Whereabouts whereabouts);
[[nodiscard]] ReplicaStatus status_of(const Image& image, const Partition& partition,
                                      base::BrokerId broker);

// Each takes the replicas that those before it take.
enum class Election : std::uint8_t {
  kPreferred,   // as kOnline, and the first replica replaces a leader
  kOnline,      // what the controller does by itself
  kUnclean,     // the same with unclean.leader.election.enable
  kRequested,   // an operator's unclean election, which compares no logs
  kDesignated,  // an operator has compared the logs, and names the replica
};

enum class Mandate : std::uint8_t {
  kClean,      // the replica has all committed records
  kUnclean,    // the replica leads alone, and the others drop what it lacks
  kNominated,  // the replica becomes the only candidate, and is elected when it is online again
};

enum class NoMandate : std::uint8_t { kFenced, kLost, kWithdrawn, kNew, kBehind };

[[nodiscard]] std::expected<Mandate, NoMandate> may_lead(ReplicaStatus status, Election election);
// A clause whose subject is the replica: "is neither in sync nor eligible".
[[nodiscard]] std::string_view to_text(NoMandate reason);

}  // namespace moldau::metadata
