#include "metadata/mismatch.h"

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "base/text.h"
#include "config/topic_name.h"

namespace moldau::metadata {
namespace {

using config::Mismatch;

std::vector<AclOperation> acl_operations_on(AclResource type) {
  using enum AclOperation;
  switch (type) {
    case AclResource::kTopic:
      return {kRead, kWrite, kCreate, kDelete, kAlter, kDescribe, kDescribeConfigs, kAlterConfigs};
    case AclResource::kGroup:
      return {kRead, kDelete, kDescribe, kDescribeConfigs, kAlterConfigs};
    case AclResource::kCluster:
      return {kCreate,        kDelete,          kAlter,        kDescribe,
              kClusterAction, kDescribeConfigs, kAlterConfigs, kIdempotentWrite};
    case AclResource::kTransactionalId:
      return {kWrite, kDescribe, kTwoPhaseCommit};
    case AclResource::kDelegationToken:
      return {kDescribe};
    case AclResource::kUser:
      return {kCreateTokens, kDescribeTokens};
    case AclResource::kAny:
      break;
  }
  return {};
}

std::optional<Mismatch> target_mismatch(const AclTarget& target) {
  const bool prefixed = target.pattern == AclPattern::kPrefixed;
  if (!prefixed && target.name == kAclWildcard) return std::nullopt;
  if (target.type == AclResource::kUser) {
    const bool of_all = prefixed && std::string_view("User:").starts_with(target.name);
    return of_all ? std::nullopt : config::principal_mismatch(target.name);
  }
  if (target.type != AclResource::kTopic) return config::name_mismatch(target.name);
  if (prefixed ? config::is_topic_prefix(target.name) : config::is_topic_name(target.name)) {
    return std::nullopt;
  }
  if (target.name.contains('*')) {
    return Mismatch{
        "this star is part of the name, which no topic can have; use a prefixed ACL without it"};
  }
  return Mismatch{
      "a topic's name has 1 to 249 letters, digits, '.', '_' and '-'; give each topic by itself"};
}

std::optional<Mismatch> host_mismatch(std::string_view host) {
  if (!is_acl_host(host)) {
    return Mismatch{"brokers compare addresses and look up no names; write one such as 10.0.0.7"};
  }
  if (host == "0.0.0.0" || host == "::") {
    return Mismatch{"no client has that address, and it is no wildcard"};
  }
  if (acl_host_matches("::ffff:0:0/96", host.substr(0, host.find('/')))) {
    return Mismatch{"brokers know a client of IPv4 by that address; write one such as 10.0.0.7"};
  }
  return std::nullopt;
}

// An ACL's single address of IPv4 is compared as text, as Kafka does.
std::optional<Mismatch> padded_host_mismatch(std::string_view host) {
  if (host.contains(':') || host.contains('/')) return std::nullopt;
  for (const auto number : std::views::split(host, '.')) {
    if (number.size() > 1 && number.front() == '0') {
      return Mismatch{"a client's address has no leading zeros; write one such as 10.0.0.7"};
    }
  }
  return std::nullopt;
}

// A doubt about one part must not hide that another part matches nothing.
void keep_surest(std::optional<Mismatch>& kept, std::optional<Mismatch> next) {
  const auto sureness = [](const Mismatch& one) { return std::pair(one.certain, !one.plausible); };
  if (next && (!kept || sureness(*next) > sureness(*kept))) kept = std::move(next);
}

}  // namespace

std::expected<void, std::string> check_acl_pair(AclOperation operation, AclResource type) {
  const std::vector<AclOperation> known = acl_operations_on(type);
  if (operation == AclOperation::kAll || std::ranges::count(known, operation) > 0) return {};
  std::string names;
  for (const AclOperation each : known) names += std::string(name_of(each)) + ", ";
  return std::unexpected(std::string(name_of(operation)) + " means nothing for a " +
                         std::string(name_of(type)) + "; its operations are " + names + "all");
}

std::optional<Mismatch> acl_mismatch(const Acl& acl, std::span<const std::string> super_users) {
  const AclEntry& entry = acl.entry;
  std::optional<Mismatch> found = target_mismatch(acl.target);
  keep_surest(found, host_mismatch(entry.host));
  keep_surest(found, padded_host_mismatch(entry.host));
  if (auto pair = check_acl_pair(entry.operation, acl.target.type); !pair) {
    keep_surest(found, Mismatch{std::move(pair).error()});
  }
  if (entry.principal != kAclEveryone) {
    keep_surest(found, config::principal_mismatch(entry.principal));
    if (entry.permission == AclPermission::kDeny &&
        std::ranges::count(super_users, entry.principal) > 0) {
      keep_surest(found, Mismatch{"no ACL applies to a super user; take it out of super.users"});
    }
  }
  if (found) found->rule = "the ACL \"" + to_text(acl) + "\"";
  return found;
}

std::optional<Mismatch> quota_mismatch(const QuotaEntity& entity) {
  std::optional<Mismatch> found;
  std::string owner;
  for (const auto& [type, name] : entity) {
    base::append_listed(owner, type + (name ? " \"" + *name + "\"" : " (default)"), " and ");
    if (!name) continue;
    if (*name == kAclWildcard || *name == "<default>") {
      keep_surest(found, Mismatch{"quotas have no wildcards; set the default quota"});
    } else if (type == kQuotaUser) {
      keep_surest(found, config::user_name_mismatch(*name));
    } else if (type != kQuotaIp) {
      keep_surest(found, config::name_mismatch(*name));
    } else if (name->contains('/')) {
      keep_surest(found, Mismatch{"a quota is for one address; give each by itself"});
    } else {
      const bool bracketed = name->starts_with('[') && name->ends_with(']');
      keep_surest(found, host_mismatch(bracketed ? name->substr(1, name->size() - 2) : *name));
    }
  }
  if (found) found->rule = "the quota of " + owner;
  return found;
}

}  // namespace moldau::metadata
