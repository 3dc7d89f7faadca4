// Decides which replica may lead a partition. status_of() says what the metadata knows of a
// replica, and may_lead() is the one rule that every election follows. The table "Who may lead" in
// docs/internals/elections.md lists the cases. The functions are pure, and run on any loop.
#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string_view>

#include "base/ids.h"
#include "metadata/image.h"

namespace moldau::metadata {

// The state of a replica's storage, found by comparing its directory id with the log directories
// that its broker has registered.
enum class Place : std::uint8_t {
  kOnline,
  kWithdrawn,  // The broker has taken the replica offline, and still has its directory.
  kLost,       // The directory has failed, or was replaced, wiped or restored.
};

[[nodiscard]] Place place_of(const BrokerRegistration& broker, const base::DirectoryId& recorded);
// Returns whether the broker has taken its replica of the partition offline, or has lost it.
[[nodiscard]] bool is_offline(const BrokerRegistration& broker, const Partition& partition);
// Returns whether a replica with the directory id `recorded` is in `directory`, either online or
// taken offline by its broker.
[[nodiscard]] bool lies_in(const base::DirectoryId& recorded, const base::DirectoryId& directory);

// How complete a replica's log is known to be. An election prefers the earlier values. The numbers
// of this enum and of Presence are sent in the tagged field of replica_status_tag.h, and are
// frozen.
enum class Records : std::uint8_t {
  kInSync = 0,
  kEligible = 1,    // The replica is in the ELR, and the ISR is empty.
  kLastLeader = 2,  // The replica was the last leader, and both the ISR and the ELR are empty.
  kBehind = 3,
  kNew = 4,  // A reassignment is adding the replica, so it may be empty.
  kLost = 5,
};

enum class Presence : std::uint8_t {
  kActive = 0,
  kWithdrawn = 1,
  kFenced = 2,  // The broker is fenced, shutting down, or unregistered.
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

struct ReplicaLocation {
  bool active = false;
  Place place = Place::kOnline;
};

[[nodiscard]] ReplicaLocation location_of_replica(const Image& image, base::BrokerId broker,
                                                  const base::DirectoryId& recorded);
[[nodiscard]] ReplicaStatus status_of(const Candidates& candidates, base::BrokerId broker,
                                      ReplicaLocation whereabouts);
[[nodiscard]] ReplicaStatus status_of(const Image& image, const Partition& partition,
                                      base::BrokerId broker);

// The kinds of leader election. Each kind accepts all replicas that the kinds before it accept.
enum class Election : std::uint8_t {
  kPreferred,   // This is like kOnline, but the preferred replica replaces a current leader.
  kOnline,      // The controller holds this election by itself.
  kUnclean,     // This is kOnline with unclean.leader.election.enable set.
  kRequested,   // An operator has asked for an unclean election, which compares no logs.
  kDesignated,  // An operator has compared the logs, and names the replica.
};

enum class Mandate : std::uint8_t {
  kClean,      // The replica has all committed records.
  kUnclean,    // The replica leads alone, and the others truncate the records that it lacks.
  kNominated,  // The replica becomes the only candidate, and is elected when it is online again.
};

enum class NoMandate : std::uint8_t { kFenced, kLost, kWithdrawn, kNew, kBehind };

[[nodiscard]] std::expected<Mandate, NoMandate> may_lead(ReplicaStatus status, Election election);
// Returns the reason as a clause whose subject is the replica, such as "is neither in sync nor
// eligible".
[[nodiscard]] std::string_view to_text(NoMandate reason);

}  // namespace moldau::metadata
