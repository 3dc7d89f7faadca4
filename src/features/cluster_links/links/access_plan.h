// Decides which ACLs, quotas and users a link changes in this cluster. For each item it compares
// three versions: the source's, the one that the link's ledger last recorded for the source, and
// the local one. So a link passes on the source's changes, and never undoes a local change. The
// code does no I/O and runs on any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "link_state/linked_topic.h"
#include "links/access_ledger.h"
#include "links/link_spec.h"

namespace moldau::links {

inline constexpr std::size_t kConflictsNamedMax = 50;

// The order in which changes are applied. It ensures that no intermediate state allows an action
// that both the old and the new rules forbid.
enum class AccessStage : std::uint8_t {
  // Updates only the link's record of the source's items (access_ledger.h), and changes no ACL,
  // quota or user.
  kLedger,
  // Deletes users, or changes their passwords.
  kOldUsers,
  kNewDenials,
  kQuotas,
  kNewPermissions,
  kOldPermissions,
  kOldDenials,
  kNewUsers,
};

// Reports whether the steps of `stage` must be postponed after a step of the stage `failed` has
// failed.
[[nodiscard]] bool waits_for(AccessStage stage, AccessStage failed);

struct AccessStep {
  AccessStage stage = AccessStage::kLedger;
  metadata::AccessKind kind = metadata::AccessKind::kAcls;
  AccessId id = 0;
  // The item's ledger entry after the step; std::nullopt removes the entry.
  std::optional<LedgerEntry> entry;
  // The encoded local item before and after the step. An empty string means that it does not exist.
  std::string before;
  std::string after;
};

struct AccessSituation {
  metadata::AccessKind kind = metadata::AccessKind::kAcls;
  const AccessSet* source = nullptr;
  const AccessSet* here = nullptr;
  Ledger ledger;
  // The items that the source has copied from this cluster, by a link in the other direction.
  Ledger taken;
  // The users that this cluster's own configuration names. The link never changes them.
  std::set<AccessId> reserved;
  // True if this cluster was set up from scratch under the id of an earlier cluster, so that the
  // items in `taken` were copied from that earlier cluster.
  bool anew = false;
  // If false, the plan updates only `ledger`, and changes no local ACL, quota or user.
  bool follows = true;
  // True if the source's metadata was rolled back, so that its differences do not count as changes.
  bool gone_back = false;
  // The item versions of the source that the link does not copy, because the source had them when
  // its metadata was found rolled back. This is AccessPlan::outdated of the previous plan.
  Ledger outdated = {};
  // If this cluster was restored from another cluster's tiered storage, the items that the source
  // had copied from that cluster. Otherwise it is std::nullopt.
  std::optional<Ledger> inherited = std::nullopt;
  // If true, local items that equal the source's are recorded as copied by the link.
  bool adopts = false;
  // The items that deleted links had copied from this source.
  Ledger formerly = {};
};

struct AccessPlan {
  // The steps to take, sorted by item id.
  std::vector<AccessStep> steps;
  // The number of items that are copies of the source's once the steps are taken.
  std::size_t copied = 0;
  std::size_t conflict_count = 0;
  // One sentence for each of the first kConflictsNamedMax conflicts.
  std::vector<std::string> conflicts;
  // The same for those by which this cluster allows what the source no longer does.
  std::vector<std::string> revoked;
  // The items that differ because the source was rolled back. Their local versions stay until
  // either cluster changes them. The caller must store this before it takes the steps.
  Ledger outdated;
};

[[nodiscard]] AccessPlan plan_access(const AccessSituation& situation);

// Reports whether this cluster has copies of the source's users that are not recorded as copied, as
// happens after a link was deleted. Users show this better than ACLs or quotas do, because a user's
// salt is random and only a copy has the same bytes.
[[nodiscard]] bool has_unknown_copies(const AccessSituation& of_users);

// Returns a change that applies all of the steps atomically. `ledger` holds the link's ledger.*
// settings. The controller accepts the change only if the link still has the same source, and the
// ledger.* settings that the steps rewrite are still as in `ledger`.
[[nodiscard]] Change access_change(const LinkSpec& link, const config::Values& ledger,
                                   std::string_view source_cluster_id,
                                   std::span<const AccessStep> steps);

// Returns a change that stores the link settings in `past`, which hold positions in the source's
// metadata log (access_mark.h) and AccessPlan::outdated. An empty value removes its setting. The
// controller accepts the change under the same conditions as that of access_change().
[[nodiscard]] Change past_change(const LinkSpec& link, const config::Values& ledger,
                                 std::string_view source_cluster_id, const config::Values& past);

}  // namespace moldau::links
