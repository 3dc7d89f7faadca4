// The lookups of AclSet, and Kafka's rules for a decision.
#include "metadata/acl_set.h"

#include <algorithm>
#include <initializer_list>

namespace moldau::metadata {
namespace {

// Who may read may also describe; who may not read may still describe.
bool acl_covers(const AclEntry& entry, AclOperation asked) {
  using enum AclOperation;
  const AclOperation given = entry.operation;
  if (given == kAll || given == asked) return true;
  if (entry.permission != AclPermission::kAllow) return false;
  if (asked == kDescribeConfigs) return given == kAlterConfigs;
  return asked == kDescribe &&
         (given == kRead || given == kWrite || given == kDelete || given == kAlter);
}

bool acl_denies(const AclEntry* entry) {
  return entry != nullptr && entry->permission != AclPermission::kAllow;
}

}  // namespace

std::string AclDecision::why() const {
  switch (ground) {
    case Ground::kSuperUser:
      return "the principal is in super.users";
    case Ground::kRule:
      return "the rule: " + to_text(Acl{.target = *target, .entry = *entry});
    case Ground::kNoRule:
      return "none of the resource's ACLs allows it";
    case Ground::kNoAcls:
      break;
  }
  return std::string("the resource has no ACL, and allow.everyone.if.no.acl.found is ") +
         (allowed ? "true" : "false");
}

void AclSet::add(const Acl& acl, const base::Uuid& id) {
  if (!targets_.contains(acl.target)) targets_.set(acl.target, {});
  Entries* entries = targets_.edit(acl.target);
  if (!entries->contains(acl.entry)) entries->set(acl.entry, {});
  entries->edit(acl.entry)->push_back(id);
}

void AclSet::remove(const Acl& acl, const base::Uuid& id) {
  if (!contains(acl)) return;
  Entries* entries = targets_.edit(acl.target);
  Ids* ids = entries->edit(acl.entry);
  std::erase(*ids, id);
  if (ids->empty()) entries->erase(acl.entry);
  if (entries->empty()) targets_.erase(acl.target);
}

bool AclSet::contains(const Acl& acl) const {
  const Entries* entries = targets_.find(acl.target);
  return entries != nullptr && entries->contains(acl.entry);
}

template <class VisitTarget>
void AclSet::for_targets_of(AclResource type, std::string_view name,
                            const VisitTarget& visit) const {
  const auto visit_literal = [&](std::string_view literal) {
    const auto at = targets_.lower_bound(TargetView{type, AclPattern::kLiteral, literal});
    if (at == targets_.end()) return;
    const auto& [target, entries] = *at;
    if (target.type == type && target.pattern == AclPattern::kLiteral && target.name == literal) {
      visit(target, entries);
    }
  };
  visit_literal(name);
  for (std::string_view rest = name;;) {
    const auto at = targets_.lower_bound(TargetView{type, AclPattern::kPrefixed, rest});
    if (at == targets_.end()) break;
    const auto& [target, entries] = *at;
    if (target.type != type || target.pattern != AclPattern::kPrefixed) break;
    auto common =
        static_cast<std::size_t>(std::ranges::mismatch(rest, target.name).in1 - rest.begin());
    if (common == target.name.size()) {
      visit(target, entries);
      if (common-- == 0) break;
    }
    rest = rest.substr(0, common);
  }
  if (name != kAclWildcard) visit_literal(kAclWildcard);
}

std::size_t AclSet::for_each(const AclFilter& filter, const Visit& visit) const {
  std::size_t looked_at = 0;
  const auto visit_target = [&](const AclTarget& target, const Entries& entries) {
    ++looked_at;
    if (!filter.matches(target)) return;
    auto at = filter.principal ? entries.lower_bound(std::string_view(*filter.principal))
                               : entries.begin();
    for (; at != entries.end(); ++at, ++looked_at) {
      const auto& [entry, ids] = *at;
      if (filter.principal && entry.principal != *filter.principal) break;
      if (filter.matches(entry)) visit(target, entry, ids);
    }
  };
  if (filter.name && filter.type != AclResource::kAny) {
    for_targets_of(filter.type, *filter.name, visit_target);
  } else {
    for (const auto& [target, entries] : targets_) visit_target(target, entries);
  }
  return looked_at;
}

const AclEntry* AclSet::entry_for(const Entries& entries, const AclQuestion& question) {
  const AclEntry* allowing = nullptr;
  for (const std::string_view principal : {question.principal, kAclEveryone}) {
    for (auto at = entries.lower_bound(principal); at != entries.end(); ++at) {
      const AclEntry& entry = (*at).key;
      if (entry.principal != principal) break;
      if (!acl_covers(entry, question.operation)) continue;
      if (!acl_host_matches(entry.host, question.address)) continue;
      if (acl_denies(&entry)) return &entry;
      if (allowing == nullptr) allowing = &entry;
    }
  }
  return allowing;
}

AclDecision AclSet::decide(const AclPolicy& policy, const AclQuestion& question) const {
  using Ground = AclDecision::Ground;
  if (std::ranges::find(policy.super_users, question.principal) != policy.super_users.end()) {
    return {.allowed = true, .ground = Ground::kSuperUser};
  }
  AclDecision decision{.allowed = policy.open_without_acls, .ground = Ground::kNoAcls};
  for_targets_of(question.type, question.name, [&](const AclTarget& target, const Entries& all) {
    if (decision.ground == Ground::kNoAcls)
      decision = {.allowed = false, .ground = Ground::kNoRule};
    if (acl_denies(decision.entry)) return;
    const AclEntry* entry = entry_for(all, question);
    if (entry == nullptr || (decision.allowed && !acl_denies(entry))) return;
    decision = {
        .allowed = !acl_denies(entry), .ground = Ground::kRule, .target = &target, .entry = entry};
  });
  return decision;
}

bool AclSet::allows_any(const AclPolicy& policy, AclQuestion question) const {
  question.name = "hardcode";  // Kafka's stand-in for a name that no ACL spells out
  if (decide(policy, question).allowed) return true;
  for (const auto& [target, entries] : targets_) {
    if (target.type != question.type) continue;
    const AclEntry* entry = entry_for(entries, question);
    if (entry == nullptr || acl_denies(entry)) continue;
    const bool prefixed = target.pattern == AclPattern::kPrefixed;
    const bool all = !prefixed && target.name == kAclWildcard;
    bool overruled = false;
    for_targets_of(target.type, target.name, [&](const AclTarget& other, const Entries& of_other) {
      // A denial of one name leaves the others that begin with it.
      const bool as_wide =
          other.pattern == AclPattern::kPrefixed ? !all : !prefixed || other.name == kAclWildcard;
      overruled = overruled || (as_wide && acl_denies(entry_for(of_other, question)));
    });
    if (!overruled) return true;
  }
  return false;
}

}  // namespace moldau::metadata
