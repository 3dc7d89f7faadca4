#include "backup/rules.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "backup/backup_file.h"
#include "base/number_text.h"
#include "base/text.h"
#include "config/link_settings.h"
#include "config/residency.h"

namespace moldau::backup {
namespace {

using metadata::Acl;
using metadata::AclOperation;
using metadata::AclPermission;
using metadata::AclResource;
using Steps = std::set<std::string>;

bool has_policy(const config::Values& settings, std::string_view policy) {
  return config::text_at(settings, "cleanup.policy").contains(policy);
}

// Negative: it keeps all.
std::int64_t kept_by(const config::Values& settings, std::string_view policy,
                     std::string_view key) {
  if (!has_policy(settings, policy)) return -1;
  return base::parse_integer(config::text_at(settings, key)).value_or(-1);
}

// The ACLs that decide one operation on one resource.
struct Grants {
  std::vector<Acl> allowed;
  std::vector<Acl> denied;
  bool open = false;  // to everybody, for lack of ACLs
};

Grants grants_in(const metadata::AclSet& acls, const metadata::AclPolicy& policy,
                 const metadata::AclTarget& resource, AclOperation operation) {
  Grants grants{.open = policy.open_without_acls};
  acls.for_each(
      {.type = resource.type, .pattern = metadata::AclPattern::kMatch, .name = resource.name},
      [&](const metadata::AclTarget& target, const metadata::AclEntry& entry, const auto&) {
        grants.open = false;
        if (entry.operation != operation && entry.operation != AclOperation::kAll) return;
        if (std::ranges::count(policy.super_users, entry.principal) > 0) return;
        (entry.permission == AclPermission::kAllow ? grants.allowed : grants.denied)
            .push_back({target, entry});
      });
  return grants;
}

bool names_principal(const Acl& acl, std::string_view principal) {
  return acl.entry.principal == principal || acl.entry.principal == metadata::kAclEveryone;
}

bool some_acl_covers(const std::vector<Acl>& acls, std::string_view principal,
                     std::string_view host) {
  return std::ranges::any_of(acls, [&](const Acl& acl) {
    return names_principal(acl, principal) &&
           (acl.entry.host == host || metadata::acl_host_matches(acl.entry.host, host));
  });
}

// From some address.
bool may_allow(const Grants& grants, std::string_view principal) {
  if (some_acl_covers(grants.denied, principal, metadata::kAclWildcard)) return false;
  return grants.open || std::ranges::any_of(grants.allowed, [&](const Acl& acl) {
           return names_principal(acl, principal) || principal == metadata::kAclEveryone;
         });
}

// Yields this cluster's.
Grants compare_acls(const RuleSides& sides, const metadata::AclTarget& resource,
                    AclOperation operation, Steps& steps) {
  if (!sides.policy) return {.open = true};
  Grants here = grants_in(sides.here->acl_set(), *sides.policy, resource, operation);
  const Grants there = grants_in(sides.original->acls, *sides.policy, resource, operation);
  const Grants inherited = grants_in(sides.inherited->acls, *sides.policy, resource, operation);
  for (const Acl& acl : here.allowed) {
    if (!there.open && sides.inherited->acls.contains(acl) &&
        !some_acl_covers(there.allowed, acl.entry.principal, acl.entry.host) &&
        !some_acl_covers(here.denied, acl.entry.principal, acl.entry.host)) {
      steps.insert("remove " + metadata::item_text(acl));
    }
  }
  for (const Acl& acl : there.denied) {
    if (!sides.inherited->acls.contains(acl) && may_allow(here, acl.entry.principal) &&
        !some_acl_covers(here.denied, acl.entry.principal, acl.entry.host)) {
      steps.insert("add " + metadata::item_text(acl));
    }
  }
  // To remove the last ACL, as a step above may ask, opens the resource too.
  if (here.open && !there.open && (inherited.open || inherited.allowed != there.allowed) &&
      !some_acl_covers(there.allowed, metadata::kAclEveryone, metadata::kAclWildcard)) {
    steps.insert("add an ACL on " + to_text(resource) + ", which is open to all without one");
  }
  return here;
}

const wire::UserScramCredentialRecord* credential_in(const Rules& rules,
                                                     const metadata::ScramKey& key) {
  const auto user = rules.users.find(key.user);
  if (user == rules.users.end()) return nullptr;
  for (const auto& credential : user->second.credentials) {
    if (credential.mechanism == key.mechanism) return &credential;
  }
  return nullptr;
}

// 0 for a token that is not there.
base::Timestamp expiry_in(const config::Values& tokens, std::string_view id) {
  return base::Timestamp(
      base::parse_integer(config::text_at(tokens, token_digest(id))).value_or(0));
}

void compare_logins(const RuleSides& sides, const std::vector<Grants>& ways, Steps& steps) {
  const auto may_read = [&](const std::string& principal) {
    return (sides.policy && std::ranges::count(sides.policy->super_users, principal) > 0) ||
           std::ranges::any_of(ways, [&](const Grants& way) { return may_allow(way, principal); });
  };
  for (const auto& [key, here] : sides.here->scram()) {
    const auto* inherited = credential_in(*sides.inherited, key);
    const auto* there = credential_in(*sides.original, key);
    if (inherited == nullptr || inherited->salt.text() != here.salt.text()) continue;
    if (there != nullptr && there->stored_key.text() == here.stored_key.text()) continue;
    if (!may_read("User:" + key.user)) continue;
    steps.insert((sides.original->users.contains(key.user) ? "set the password of the user "
                                                           : "delete the user ") +
                 key.user);
  }
  if (!sides.inherited->tokens || !sides.original->tokens) return;
  for (const auto& [id, token] : sides.here->tokens()) {
    // An expired token stays in the metadata until the controller's next sweep.
    const base::Timestamp there = expiry_in(*sides.original->tokens, id);
    if (expiry_in(*sides.inherited->tokens, id) > there &&
        token.expiration_timestamp > std::max(there, sides.now) && may_read(token.owner)) {
      steps.insert("expire the delegation token " + id + " of " + token.owner);
    }
  }
}

// A link whose principal is not bound is kept out, and any other such client is let in.
bool binds_more(const config::Residency& rule, std::string_view there, std::string_view here) {
  const std::string both = fmt::format("{};{}", there, here);
  return std::ranges::any_of(config::fields_of(both, ';'), [&](std::string_view binding) {
    const std::string_view principal = base::trim(binding.substr(0, binding.rfind('=')));
    const std::string_view was = config::bound_region(here, principal);
    const std::string_view now = config::bound_region(there, principal);
    return was != now && !rule.allows(now) && (was.empty() || rule.allows(was));
  });
}

void compare_residency(const RuleSides& sides, const metadata::Topic& topic,
                       const config::Residency& there, Steps& steps) {
  if (!there.restricts()) return;
  const auto here = config::Residency::of_topic(
      sides.here->configs(metadata::ResourceType::kTopic, topic.name.view()));
  if (!there.covers(here) &&
      here == config::Residency::of_topic(sides.inherited->settings_of(topic.id))) {
    steps.insert("set " + there.rule_of(topic.name.view()));
  }
  if (sides.original == nullptr) return;
  config::Values bindings = sides.original->bindings;
  for (const auto& [broker, text] : sides.inherited->bindings) bindings.try_emplace(broker);
  for (const auto& [broker, text] : bindings) {
    const std::string_view own = config::text_at(
        sides.here->configs(metadata::ResourceType::kBroker, broker), config::kRegionBindingsKey);
    if (own == config::text_at(sides.inherited->bindings, broker) && binds_more(there, text, own)) {
      steps.insert(fmt::format("set {}={} for {}", config::kRegionBindingsKey, text,
                               broker.empty() ? "all brokers" : "broker " + broker));
    }
  }
}

}  // namespace

Rules Rules::of(const wire::TierBackup& backup) {
  Rules rules;
  rules.era = era_in(backup).value_or(config::Era());
  for (const base::SharedBytes& bytes : backup.access) {
    const auto item = metadata::decode_item(bytes.text());
    if (!item) continue;
    const auto* acl = std::get_if<Acl>(&*item);
    if (acl != nullptr && !rules.acls.contains(*acl)) rules.acls.add(*acl, {});
    if (acl != nullptr && acl->target.type == AclResource::kUser) {
      rules.user_resources.insert(acl->target.name);
    }
    if (const auto* user = std::get_if<metadata::UserItem>(&*item)) rules.users[user->name] = *user;
  }
  for (const auto& topic : backup.topics) {
    rules.topics[topic.topic_id] = values_of(topic.in_force);
    rules.topics[topic.topic_id].merge(values_of(topic.settings));
  }
  if (backup.tokens == 0) rules.tokens.emplace();
  for (const auto& resource : backup.resources) {
    if (resource.type == kTokensResourceType) {
      rules.tokens = values_of(resource.settings);
    } else if (resource.type == std::to_underlying(metadata::ResourceType::kBroker)) {
      rules.bindings[resource.name] =
          config::text_at(values_of(resource.settings), config::kRegionBindingsKey);
    }
  }
  return rules;
}

config::Values Rules::settings_of(const base::TopicId& topic) const {
  const auto at = topics.find(topic);
  return at == topics.end() ? config::Values() : at->second;
}

config::Values settings_that_keep(const config::Values& here, const config::Values& there) {
  config::Values needed;
  const auto compare = [&](std::string_view policy, std::string_view key) {
    const std::int64_t own = kept_by(here, policy, key);
    const std::int64_t other = kept_by(there, policy, key);
    if (own >= 0 && (other < 0 || other > own)) needed[std::string(key)] = std::to_string(other);
  };
  if (has_policy(here, "compact") && !has_policy(there, "compact")) {
    // The new policy must not put an older retention in force.
    for (const char* key : {"cleanup.policy", "retention.ms", "retention.bytes"}) {
      const std::string_view value = config::text_at(there, key);
      if (value != config::text_at(here, key)) needed[key] = value;
    }
    return needed;
  }
  compare("compact", "delete.retention.ms");
  compare("compact", "min.compaction.lag.ms");
  compare("delete", "retention.ms");
  compare("delete", "retention.bytes");
  return needed;
}

Steps steps_to_guard(const RuleSides& sides, const metadata::Topic& topic,
                     const config::Values& written_with) {
  Steps steps;
  compare_residency(sides, topic, config::Residency::of_topic(written_with), steps);
  if (sides.original == nullptr) return steps;
  compare_residency(sides, topic,
                    config::Residency::of_topic(sides.original->settings_of(topic.id)), steps);
  const metadata::AclTarget cluster{.type = AclResource::kCluster,
                                    .name = std::string(metadata::kAclCluster)};
  std::vector<Grants> ways;
  ways.push_back(compare_acls(sides, {.name = topic.name.value()}, AclOperation::kRead, steps));
  // A client can also fetch as a follower, give itself the right, change the brokers' logins, or
  // log in with a token of another user.
  for (const AclOperation operation :
       {AclOperation::kClusterAction, AclOperation::kAlter, AclOperation::kAlterConfigs}) {
    ways.push_back(compare_acls(sides, cluster, operation, steps));
  }
  std::set<std::string> users = sides.inherited->user_resources;
  users.insert(sides.original->user_resources.begin(), sides.original->user_resources.end());
  for (const std::string& user : users) {
    ways.push_back(compare_acls(sides, {.type = AclResource::kUser, .name = user},
                                AclOperation::kCreateTokens, steps));
  }
  compare_logins(sides, ways, steps);
  return steps;
}

}  // namespace moldau::backup
