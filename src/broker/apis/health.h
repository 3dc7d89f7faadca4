// Health lists what a node does not serve, and what is at risk. /readyz, the metrics and
// `moldau check` all show this one list. Plain values; any loop.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/limit_use.h"
#include "base/time.h"
#include "rt/credential_report.h"

namespace moldau::broker {

// The most serious first.
enum class HealthKind : std::uint8_t {
  kNoQuorumLeader,
  kDirectoryOffline,
  kDiskStalled,
  kDiskFull,
  kPartitionNotServed,
  kPartitionReadOnly,
  kPartitionOffline,
  kUnderMinIsr,
  kUnreachable,
  kCoordinatorFailed,
  kLimitReached,
  kGroupMisplaced,
  kRegistryFailed,
  kDeadLettersWaiting,
  kShareWaitingLimit,
  kTierStore,
  kTierLag,
  kTierBackup,
  kClockWrong,
  kRecordsDropped,
  kCleanupSuspended,
  kSettingUnreadable,
  kUnderReplicated,
  kVoterBehind,
  kCertificateExpired,
  kCertificateExpiring,
  kCertificateNotReloaded,
  kCredentialExpired,
  kCredentialExpiring,
  kCredentialNotRenewed,
  kRecordsUnconfirmed,
  kDeletionOwed,
  kClientMetricsLost,
};

struct HealthKindInfo {
  HealthKind kind;
  std::string_view name;   // a label of the metrics and a rule of `moldau check` (frozen)
  std::string_view one;    // follows "1"
  std::string_view many;   // follows any other count
  bool is_problem = true;  // otherwise only `moldau check` tells of it
};

inline constexpr auto kHealthKinds = std::to_array<HealthKindInfo>({
    {HealthKind::kNoQuorumLeader, "no-quorum-leader", "metadata quorum has no leader",
     "metadata quorums have no leader"},
    {HealthKind::kDirectoryOffline, "directory-offline", "data directory is offline",
     "data directories are offline"},
    {HealthKind::kDiskStalled, "disk-stalled", "data directory has a disk that hangs",
     "data directories have disks that hang"},
    {HealthKind::kDiskFull, "disk-full", "data directory is full", "data directories are full"},
    {HealthKind::kPartitionNotServed, "partition-not-served", "partition is not served",
     "partitions are not served"},
    {HealthKind::kPartitionReadOnly, "partition-read-only", "partition accepts no records",
     "partitions accept no records"},
    {HealthKind::kPartitionOffline, "partition-offline", "partition has no leader",
     "partitions have no leader"},
    {HealthKind::kUnderMinIsr, "under-min-isr", "partition is below min.insync.replicas",
     "partitions are below min.insync.replicas"},
    {HealthKind::kUnreachable, "unreachable",
     "partition was handed over because other brokers cannot reach this one",
     "partitions were handed over because other brokers cannot reach this one"},
    {HealthKind::kCoordinatorFailed, "coordinator-failed", "group coordinator cannot load",
     "group coordinators cannot load"},
    {HealthKind::kLimitReached, "limit-reached", "limit has refused a client",
     "limits have refused clients"},
    {HealthKind::kGroupMisplaced, "group-misplaced",
     "group has offsets that its coordinator does not see",
     "groups have offsets that their coordinators do not see"},
    {HealthKind::kRegistryFailed, "registry-failed", "schema registry takes no schemas",
     "schema registries take no schemas"},
    {HealthKind::kDeadLettersWaiting, "dead-letters-waiting",
     "share partition cannot write its dead letters",
     "share partitions cannot write their dead letters"},
    {HealthKind::kShareWaitingLimit, "share-waiting-limit",
     "share partition is at its limit of waiting records",
     "share partitions are at their limit of waiting records"},
    {HealthKind::kTierStore, "tier-store", "use of tiered storage fails",
     "uses of tiered storage fail"},
    {HealthKind::kTierLag, "tier-lag", "partition is behind with its copy in tiered storage",
     "partitions are behind with their copies in tiered storage"},
    {HealthKind::kTierBackup, "tier-backup", "backup of the metadata is missing or old",
     "backups of the metadata are missing or old"},
    {HealthKind::kClockWrong, "clock-wrong", "node doubts its clock", "nodes doubt their clocks"},
    {HealthKind::kRecordsDropped, "records-dropped",
     "file holds committed records that a replica has dropped",
     "files hold committed records that replicas have dropped"},
    {HealthKind::kCleanupSuspended, "cleanup-suspended",
     "topic has retention and compaction suspended",
     "topics have retention and compaction suspended"},
    {HealthKind::kSettingUnreadable, "setting-unreadable", "stored broker setting cannot be read",
     "stored broker settings cannot be read"},
    {HealthKind::kUnderReplicated, "under-replicated", "partition is under-replicated",
     "partitions are under-replicated"},
    {HealthKind::kVoterBehind, "voter-behind", "voter of the metadata quorum is behind",
     "voters of the metadata quorum are behind"},
    {HealthKind::kCertificateExpired, "certificate-expired", "certificate has expired",
     "certificates have expired"},
    {HealthKind::kCertificateExpiring, "certificate-expiring", "certificate expires within 30 days",
     "certificates expire within 30 days"},
    {HealthKind::kCertificateNotReloaded, "certificate-not-reloaded",
     "set of TLS stores cannot be reloaded", "sets of TLS stores cannot be reloaded"},
    {HealthKind::kCredentialExpired, "credential-expired", "credential has expired",
     "credentials have expired"},
    {HealthKind::kCredentialExpiring, "credential-expiring",
     "credential that nothing renews expires within 30 days",
     "credentials that nothing renews expire within 30 days"},
    {HealthKind::kCredentialNotRenewed, "credential-not-renewed", "credential cannot be renewed",
     "credentials cannot be renewed"},
    {HealthKind::kRecordsUnconfirmed, "records-unconfirmed",
     "file holds records that a replica has dropped for a new leader",
     "files hold records that replicas have dropped for new leaders", false},
    {HealthKind::kDeletionOwed, "deletion-owed", "place may still hold deleted records",
     "places may still hold deleted records", false},
    {HealthKind::kClientMetricsLost, "client-metrics-lost",
     "topic or subscription misses client metrics", "topics or subscriptions miss client metrics",
     false},
});

inline constexpr std::size_t kHealthExamplesMax = 3;

struct HealthFinding {
  std::size_t count = 0;
  std::vector<std::string> examples;  // partitions, topics, directories: the first few
  std::string cause;                  // of the first; may be empty

  friend bool operator==(const HealthFinding&, const HealthFinding&) = default;
};

// What the pools of a node or an edge report.
struct LimitUses {
  std::vector<base::LimitUse> of_node;
  std::vector<std::vector<base::LimitUse>> of_loops;
};

// A refusal is a problem for so long: several scrapes, and the pause of a client that retries.
inline constexpr std::chrono::minutes kRefusalNotice{5};

class Health {
 public:
  void add(HealthKind kind, std::string_view example, std::string_view cause = {});
  void add_refusals(const LimitUses& limits, base::Instant now);
  void add_credentials(const rt::CredentialReports& reports, base::Timestamp now);
  void merge(const Health& other);

  [[nodiscard]] const HealthFinding& of(HealthKind kind) const {
    return findings_.at(static_cast<std::size_t>(kind));
  }
  // "2 partitions are not served (orders-0, orders-3): cannot open ...". One line of valid UTF-8;
  // empty when there is no such finding.
  [[nodiscard]] std::string sentence(HealthKind kind) const;

  // The form in which it travels to `moldau check`: a line for each finding, with its name, count,
  // cause and examples between tabs. decode() passes over what it does not know.
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static Health decode(std::string_view text);

  friend bool operator==(const Health&, const Health&) = default;

 private:
  std::array<HealthFinding, kHealthKinds.size()> findings_;
};

}  // namespace moldau::broker
