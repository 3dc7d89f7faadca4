// Which ACLs, quotas and users a link changes. It compares three things for each item: what the
// source has, what the source had when the ledger was written, and what is here. So a link passes
// on changes, and never undoes one that was made here. Pure; any thread.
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

// In this order no moment allows what neither the old nor the new rules allow.
enum class AccessStage : std::uint8_t {
  kLedger,    // no item changes
  kOldUsers,  // deleted, or with a new password
  kNewDenials,
  kQuotas,
  kNewPermissions,
  kOldPermissions,
  kOldDenials,
  kNewUsers,
};

// Whether a step of `stage` has to wait while one of `failed` cannot be taken.
[[nodiscard]] bool waits_for(AccessStage stage, AccessStage failed);

struct AccessStep {
  AccessStage stage = AccessStage::kLedger;
  metadata::AccessKind kind = metadata::AccessKind::kAcls;
  AccessId id = 0;
  std::optional<LedgerEntry> entry;  // afterwards
  std::string before;                // the item's bytes; empty: there is none
  std::string after;
};

struct AccessSituation {
  metadata::AccessKind kind = metadata::AccessKind::kAcls;
  const AccessSet* source = nullptr;
  const AccessSet* here = nullptr;
  Ledger ledger;
  Ledger taken;                 // what the source has copied from this cluster
  std::set<AccessId> reserved;  // users whom this cluster's own settings name
  bool anew = false;            // `taken` is from an earlier cluster with this one's id
  bool follows = true;          // else only the ledger changes
  bool gone_back = false;       // the source has, so its differences are no changes
  Ledger outdated = {};         // as of the last plan
  // Only if this cluster was restored from the store of another: what the source had copied from
  // that one.
  std::optional<Ledger> inherited = std::nullopt;
  bool adopts = false;  // the items that equal the source's count as copied
};

struct AccessPlan {
  std::vector<AccessStep> steps;  // by id
  std::size_t copied = 0;         // when the steps are taken
  std::size_t conflict_count = 0;
  std::vector<std::string> conflicts;  // sentences about the first ones
  // Left as they are here, until either cluster changes them. To be stored before the steps.
  Ledger outdated;
};

[[nodiscard]] AccessPlan plan_access(const AccessSituation& situation);

// Whether this cluster has copies of the source's items that no ledger knows, as after its link was
// deleted. A user shows that: its salt is random, so only a copy has the same bytes.
[[nodiscard]] bool has_unknown_copies(const AccessSituation& of_users);

// Takes all of the steps or none. It holds only while the link has its source and this ledger.
[[nodiscard]] Change access_change(const LinkSpec& link, const config::Values& ledger,
                                   std::string_view source_cluster_id,
                                   std::span<const AccessStep> steps);

// Stores marks and outdated items, on the same conditions. An empty value removes its setting.
[[nodiscard]] Change past_change(const LinkSpec& link, const config::Values& ledger,
                                 std::string_view source_cluster_id, const config::Values& past);

}  // namespace moldau::links
