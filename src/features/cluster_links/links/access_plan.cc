#include "links/access_plan.h"

#include <algorithm>
#include <map>
#include <utility>

#include "config/link_settings.h"

namespace moldau::links {
namespace {

using metadata::AccessKind;

// One item, as each side has it.
struct Versions {
  AccessPrint source = kNoItem;
  AccessPrint here = kNoItem;
  std::optional<LedgerEntry> noted;
  std::optional<AccessPrint> taken;
  bool remembered = false;  // the source has noted a copy from here, if only an outdated one
  std::uint8_t turn = 0;    // that a copy gets now
  bool reserved = false;

  [[nodiscard]] bool was_copied() const { return noted && noted->copied; }
  [[nodiscard]] bool is_news() const { return !noted || noted->print != source; }
};

struct AccessVerdict {
  std::optional<LedgerEntry> entry;
  bool replaces = false;
  std::string_view conflict;
};

// That the source lacks an item is worth an entry only while its own link remembers the item.
std::optional<LedgerEntry> entry_for(const Versions& item, bool copied) {
  if (item.source == kNoItem && !item.remembered) return std::nullopt;
  if (!copied) return LedgerEntry{.print = item.source};
  return LedgerEntry{.print = item.source, .copied = true, .turn = item.turn};
}

// Whether the source has changed the item, and this cluster has not.
bool passes_on(const Versions& item) {
  if (item.reserved || !item.is_news()) return false;
  return item.here == item.taken.value_or(kNoItem) ||
         (item.noted && item.noted->copied && item.here == item.noted->print);
}

AccessVerdict judge_conflict(const Versions& item) {
  if (item.source == kNoItem) {
    return {.entry = item.remembered ? LedgerEntry() : LedgerEntry{.print = item.here},
            .conflict =
                "is gone at the source, and stays because it was made or changed here, or copied "
                "by a deleted link"};
  }
  const bool copied = item.was_copied() && !item.is_news();
  std::string_view conflict = "differs from the source's, and stays as it was made here";
  if (item.here == kNoItem) conflict = "was removed here, and the source still has it";
  if (item.reserved) conflict = "is not copied, because this cluster's own settings name that user";
  return {.entry = entry_for(item, copied), .conflict = conflict};
}

AccessVerdict judge_item(const Versions& item, bool follows) {
  if (item.here == item.source) return {.entry = entry_for(item, item.was_copied())};
  // The source has only what it copied from here, and has not seen the newest change yet.
  if (item.taken == item.source) {
    return {.entry = item.was_copied() ? item.noted : entry_for(item, false)};
  }
  if (!passes_on(item)) return judge_conflict(item);
  if (follows) return {.entry = entry_for(item, true), .replaces = true};
  // What was removed here must not return later for a change that a former source has now.
  if (item.here == kNoItem && item.noted) return judge_conflict(item);
  return {.entry = item.noted};
}

const AccessSet::Item& item_at(const AccessSet& set [[clang::lifetimebound]], AccessId id) {
  static const AccessSet::Item kAbsent;
  const auto found = set.items.find(id);
  return found == set.items.end() ? kAbsent : found->second;
}

std::optional<metadata::Acl> acl_in(std::string_view bytes) {
  std::optional<metadata::AccessItem> item = metadata::decode_item(bytes);
  if (!item || kind_of(*item) != AccessKind::kAcls) return std::nullopt;
  return std::get<metadata::Acl>(std::move(*item));
}

bool is_permission(const std::optional<metadata::Acl>& acl) {
  return acl && acl->entry.permission == metadata::AclPermission::kAllow;
}

AccessStage stage_of(const AccessStep& step) {
  const bool adds = step.before.empty();
  if (step.kind == AccessKind::kQuotas) return AccessStage::kQuotas;
  if (step.kind == AccessKind::kUsers) {
    return adds ? AccessStage::kNewUsers : AccessStage::kOldUsers;
  }
  if (is_permission(acl_in(adds ? step.after : step.before))) {
    return adds ? AccessStage::kNewPermissions : AccessStage::kOldPermissions;
  }
  return adds ? AccessStage::kNewDenials : AccessStage::kOldDenials;
}

bool covers_target(const metadata::AclTarget& wide, const metadata::AclTarget& narrow) {
  if (wide.pattern == metadata::AclPattern::kPrefixed) return narrow.name.starts_with(wide.name);
  return wide.name == narrow.name || wide.name == metadata::kAclWildcard;
}

// It looks at neither hosts nor operations: a denial that stays in vain harms less.
bool may_overlap(const metadata::Acl& a, const metadata::Acl& b) {
  return a.target.type == b.target.type &&
         (covers_target(a.target, b.target) || covers_target(b.target, a.target)) &&
         (a.entry.principal == b.entry.principal || a.entry.principal == metadata::kAclEveryone ||
          b.entry.principal == metadata::kAclEveryone);
}

void add_conflict(AccessPlan& plan, std::string_view bytes, std::string_view conflict,
                  bool is_revoked = false) {
  const bool is_named = ++plan.conflict_count <= kConflictsNamedMax;
  is_revoked = is_revoked && plan.revoked.size() < kConflictsNamedMax;
  if (!is_named && !is_revoked) return;
  const std::optional<metadata::AccessItem> item = metadata::decode_item(bytes);
  const std::string text =
      (item ? metadata::item_text(*item) : "an item") + " " + std::string(conflict);
  if (is_named) plan.conflicts.push_back(text);
  if (is_revoked) plan.revoked.push_back(text);
}

// `kept`: the permissions that the source has revoked, and that stay here.
void keep_denials(AccessPlan& plan, const std::vector<metadata::Acl>& kept) {
  std::erase_if(plan.steps, [&](const AccessStep& step) {
    if (step.stage != AccessStage::kOldDenials) return false;
    const std::optional<metadata::Acl> denial = acl_in(step.before);
    const auto limits = [&](const metadata::Acl& acl) { return may_overlap(acl, *denial); };
    if (!denial || std::ranges::none_of(kept, limits)) return false;
    add_conflict(plan, step.before,
                 "is gone at the source, and stays while it limits a permission that stays");
    return true;
  });
}

std::optional<LedgerEntry> entry_at(const Ledger& ledger, AccessId id) {
  const auto found = ledger.find(id);
  return found == ledger.end() ? std::nullopt : std::optional(found->second);
}

std::uint8_t turn_after(const LedgerEntry& entry) {
  return static_cast<std::uint8_t>((entry.turn + 1) % kLedgerTurns);
}

Versions versions_of(const AccessSituation& situation, AccessId id) {
  const std::optional<LedgerEntry> noted = entry_at(situation.ledger, id);
  const bool inherits = situation.inherited && situation.taken.empty();
  const std::optional<LedgerEntry> taken =
      entry_at(inherits ? *situation.inherited : situation.taken, id);
  Versions item{.source = item_at(*situation.source, id).print,
                .here = item_at(*situation.here, id).print,
                .noted = noted,
                .remembered = taken.has_value(),
                .turn = noted.value_or(LedgerEntry()).turn,
                .reserved = situation.reserved.contains(id)};
  const bool copied = noted && noted->copied;
  if (!taken || (copied && noted->turn == turn_after(*taken))) return item;
  // The backup may be older than the source's copy, so a difference is no change that was made
  // here.
  if (inherits && item.here != taken->print) return item;
  item.taken = taken->print;
  item.turn = turn_after(*taken);
  // What the source has taken over from here since is this cluster's own from now on.
  if (copied) item.noted = LedgerEntry{.print = taken->print};
  // This cluster has never had it, so its absence is no revocation.
  if (situation.anew && item.here == kNoItem) {
    item.taken = kNoItem;
    item.noted.reset();
  }
  return item;
}

bool is_unknown_copy(const AccessSituation& situation, AccessId id, const Versions& item) {
  return item.here != kNoItem && item.here == item.source && !item.reserved && !item.was_copied() &&
         !situation.taken.contains(id);
}

bool is_former_copy(const AccessSituation& situation, AccessId id) {
  const std::optional<LedgerEntry> former = entry_at(situation.formerly, id);
  return former && former->print == item_at(*situation.here, id).print;
}

// Of an item in conflict. A user whom each cluster has given a password of its own is no such case.
bool allows_more(const AccessSituation& situation, AccessId id) {
  const std::string& theirs = item_at(*situation.source, id).bytes;
  const std::string& ours = item_at(*situation.here, id).bytes;
  if (situation.kind == AccessKind::kQuotas || situation.reserved.contains(id)) return false;
  if (situation.kind == AccessKind::kUsers) return theirs.empty() || is_former_copy(situation, id);
  return ours.empty() ? !is_permission(acl_in(theirs)) : is_permission(acl_in(ours));
}

// A denial is taken in any case: the permissions that the source gives later rely on it.
bool is_outdated(const AccessSituation& situation, AccessId id, const Versions& item) {
  if (item.here == item.source) return false;
  const std::optional<LedgerEntry> known = entry_at(situation.outdated, id);
  if (known && known->print == item.source) return true;
  if (!situation.gone_back || !judge_item(item, situation.follows).replaces) return false;
  const std::optional<metadata::Acl> acl = acl_in(item_at(*situation.source, id).bytes);
  return !acl || is_permission(acl);
}

}  // namespace

bool waits_for(AccessStage stage, AccessStage failed) {
  const bool protects =
      failed == AccessStage::kNewDenials || failed == AccessStage::kOldPermissions;
  const bool grants = stage == AccessStage::kNewPermissions || stage == AccessStage::kOldDenials ||
                      stage == AccessStage::kNewUsers;
  return protects && grants && stage > failed;
}

AccessPlan plan_access(const AccessSituation& situation) {
  std::set<AccessId> ids;
  for (const auto& [id, item] : situation.source->items) ids.insert(id);
  for (const auto& [id, entry] : situation.ledger) ids.insert(id);
  for (const auto& [id, entry] : situation.taken) ids.insert(id);
  for (const auto& [id, entry] : situation.formerly) {
    if (situation.follows && is_former_copy(situation, id)) ids.insert(id);
  }
  AccessPlan plan;
  if (situation.inherited) {
    for (const auto& [id, item] : situation.here->items) {
      if (situation.taken.empty() && situation.inherited->contains(id)) ids.insert(id);
      if (ids.contains(id) || situation.reserved.contains(id)) continue;
      add_conflict(plan, item.bytes,
                   "is not at the source, and may have been revoked since the backup from which "
                   "this cluster was restored",
                   allows_more(situation, id));
    }
  }
  std::vector<metadata::Acl> kept;
  for (const AccessId id : ids) {
    const Versions item = versions_of(situation, id);
    AccessVerdict verdict = judge_item(item, situation.follows);
    const bool was_copied =
        situation.follows && is_former_copy(situation, id) && situation.formerly.at(id).copied;
    if ((situation.adopts || was_copied) && is_unknown_copy(situation, id, item))
      verdict.entry = entry_for(item, true);
    if (is_outdated(situation, id, item)) {
      plan.outdated[id].print = item.source;
      verdict = {.entry = entry_at(situation.ledger, id),
                 .conflict = "differs since the source has gone back, and is not changed here"};
    }
    const std::string& theirs = item_at(*situation.source, id).bytes;
    const std::string& ours = item_at(*situation.here, id).bytes;
    if (!verdict.conflict.empty()) {
      add_conflict(plan, ours.empty() ? theirs : ours, verdict.conflict,
                   allows_more(situation, id));
      if (const auto acl = acl_in(ours); acl && is_permission(acl)) kept.push_back(*acl);
    } else if (verdict.entry && verdict.entry->copied && item.source != kNoItem) {
      ++plan.copied;
    }
    if (!verdict.replaces && verdict.entry == entry_at(situation.ledger, id)) continue;
    AccessStep& step = plan.steps.emplace_back(
        AccessStep{.kind = situation.kind, .id = id, .entry = verdict.entry});
    if (!verdict.replaces) continue;
    step.before = ours;
    step.after = theirs;
    step.stage = stage_of(step);
  }
  keep_denials(plan, kept);
  return plan;
}

bool has_unknown_copies(const AccessSituation& of_users) {
  return std::ranges::any_of(of_users.here->items, [&](const auto& user) {
    return is_unknown_copy(of_users, user.first, versions_of(of_users, user.first));
  });
}

Change access_change(const LinkSpec& link, const config::Values& ledger,
                     std::string_view source_cluster_id, std::span<const AccessStep> steps) {
  namespace names = wire::link_setting;
  Change change;
  change.of_link = true;
  change.name = link.name;
  for (const std::string_view key : {names::kId, names::kSource, names::kCopy, names::kPaused}) {
    expect_setting(change, key, link.get(key));
  }
  if (config::text_at(ledger, kLedgerSourceSetting) != source_cluster_id) {
    set(change, kLedgerSourceSetting, source_cluster_id);
  }
  std::map<std::string, Ledger> pages;
  for (const AccessStep& step : steps) {
    const auto [page, is_new] = pages.try_emplace(ledger_page(step.kind, step.id));
    if (is_new) page->second = page_entries(config::text_at(ledger, page->first));
    page->second.erase(step.id);
    if (step.entry) page->second.emplace(step.id, *step.entry);
    if (step.stage == AccessStage::kLedger) continue;
    change.access.push_back({.before = base::SharedBytes::copy_of(step.before),
                             .after = base::SharedBytes::copy_of(step.after)});
  }
  for (const auto& [name, entries] : pages) {
    expect_setting(change, name, config::text_at(ledger, name));
    set(change, name, entries.empty() ? std::nullopt : std::optional(page_value(entries)));
  }
  return change;
}

Change past_change(const LinkSpec& link, const config::Values& ledger,
                   std::string_view source_cluster_id, const config::Values& past) {
  Change change = access_change(link, ledger, source_cluster_id, {});
  for (const auto& [name, value] : past) {
    expect_setting(change, name, config::text_at(ledger, name));
    set(change, name, value.empty() ? std::nullopt : std::optional<std::string_view>(value));
  }
  return change;
}

}  // namespace moldau::links
