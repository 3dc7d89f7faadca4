// Reads the words of `moldau acl`. Some that could never match a request are refused here;
// metadata/mismatch.h finds the others.
#include "survey/acl_words.h"

#include <algorithm>
#include <cctype>
#include <optional>

#include "base/result.h"
#include "base/text.h"
#include "metadata/mismatch.h"

namespace moldau::survey {
namespace {

using metadata::AclOperation;
using metadata::AclResource;

constexpr std::string_view kAnyAclWord = "any";

std::expected<std::vector<AclOperation>, std::string> acl_operations_of(std::string_view words) {
  std::vector<AclOperation> operations;
  for (;;) {
    const std::size_t comma = words.find(',');
    const std::string_view word = words.substr(0, comma);
    operations.push_back(word == kAnyAclWord ? AclOperation::kAny : TRY(acl_operation_of(word)));
    if (comma == std::string_view::npos) return operations;
    words.remove_prefix(comma + 1);
  }
}

std::expected<metadata::AclTarget, std::string> parse_acl_target(std::string_view word,
                                                                 bool literal) {
  const std::size_t colon = word.find(':');
  const auto type = metadata::acl_resource_named(word.substr(0, colon));
  std::string_view name = colon == std::string_view::npos ? "" : word.substr(colon + 1);
  if (type == AclResource::kCluster && name.empty()) name = metadata::kAclCluster;
  if (!type || *type == AclResource::kAny || name.empty() ||
      (*type == AclResource::kCluster && name != metadata::kAclCluster)) {
    return std::unexpected("\"" + std::string(word) +
                           "\" is not a resource: write topic:NAME, group:NAME, cluster, "
                           "transactional-id:NAME, delegation-token:ID or user:PRINCIPAL");
  }
  const bool prefixed = !literal && name.size() > 1 && name.ends_with('*');
  if (prefixed) name.remove_suffix(1);
  return metadata::AclTarget{
      .type = *type,
      .pattern = prefixed ? metadata::AclPattern::kPrefixed : metadata::AclPattern::kLiteral,
      .name = std::string(name)};
}

}  // namespace

std::expected<std::string, std::string> acl_principal_of(std::string_view word) {
  const auto parts = config::parse_principal(word);
  if (word.empty() || (parts && (parts->type.empty() || parts->name.empty()))) {
    return std::unexpected("\"" + std::string(word) +
                           "\" is not a principal: write alice or User:alice");
  }
  if (!parts) return "User:" + std::string(word);
  const std::string_view type = parts->type;
  if (type != config::kUserType && base::same_in_any_case(type, config::kUserType)) {
    return std::unexpected(std::string(word) +
                           " is nobody: write User:" + std::string(parts->name));
  }
  return std::string(word);
}

std::expected<AclOperation, std::string> acl_operation_of(std::string_view word) {
  const auto operation = metadata::acl_operation_named(word);
  if (operation && *operation != AclOperation::kAny) return *operation;
  std::string names;
  for (int number = static_cast<int>(AclOperation::kAll);; ++number) {
    const std::string_view name = name_of(static_cast<AclOperation>(number));
    if (name.empty()) break;
    base::append_listed(names, name);
  }
  return std::unexpected("\"" + std::string(word) + "\" is not an operation; choose from " + names);
}

std::expected<metadata::AclTarget, std::string> acl_target_of(std::string_view word, bool literal) {
  metadata::AclTarget target = TRY(parse_acl_target(word, literal));
  if (!literal && has_stray_star(target)) {
    return std::unexpected(std::string(word) +
                           ": a star may only end a name, which makes it a prefix; with --literal "
                           "it is part of the name");
  }
  return target;
}

bool has_stray_star(const metadata::AclTarget& target) {
  return target.name.contains('*') &&
         (target.pattern == metadata::AclPattern::kPrefixed || target.name.size() > 1);
}

std::expected<std::vector<metadata::Acl>, std::string> acls_of(const AclWords& words,
                                                               metadata::AclPermission permission) {
  const std::vector<AclOperation> operations = TRY(acl_operations_of(words.operations));
  if (words.principal == kAnyAclWord || std::ranges::count(operations, AclOperation::kAny) > 0) {
    return std::unexpected(
        "\"any\" only selects ACLs: everybody is '*', and each operation is all");
  }
  const std::string principal = TRY(acl_principal_of(words.principal));
  std::vector<std::string> hosts = words.hosts;
  if (hosts.empty()) hosts.emplace_back(metadata::kAclWildcard);
  for (const std::string& host : hosts) {
    if (metadata::is_acl_host(host)) continue;
    return std::unexpected("--host " + host +
                           ": brokers compare addresses and look up no names; write 10.0.0.7");
  }
  std::vector<metadata::Acl> acls;
  std::vector<AclOperation> unused = operations;
  for (const std::string& resource : words.resources) {
    const metadata::AclTarget target = TRY(acl_target_of(resource, words.literal));
    const std::size_t before = acls.size();
    for (const AclOperation operation : operations) {
      if (!check_acl_pair(operation, target.type)) continue;
      std::erase(unused, operation);
      for (const std::string& host : hosts) {
        acls.push_back({.target = target, .entry = {principal, host, operation, permission}});
      }
    }
    if (acls.size() == before) TRY(check_acl_pair(operations.front(), target.type));
  }
  if (!unused.empty() && !acls.empty()) TRY(check_acl_pair(unused[0], acls[0].target.type));
  return acls;
}

std::expected<std::vector<metadata::AclFilter>, std::string> acl_filters_of(
    const AclWords& words, metadata::AclPermission permission) {
  const std::vector<AclOperation> operations = TRY(acl_operations_of(words.operations));
  std::vector<std::optional<std::string>> hosts(words.hosts.begin(), words.hosts.end());
  if (hosts.empty()) hosts.emplace_back();
  std::vector<metadata::AclFilter> filters;
  for (const std::string& resource : words.resources) {
    metadata::AclFilter filter;
    filter.permission = permission;
    // Other tools can add ACLs that `acls_of` refuses, and those must be removable.
    if (config::parse_principal(words.principal)) {
      filter.principal = words.principal;
    } else if (words.principal != kAnyAclWord) {
      filter.principal = TRY(acl_principal_of(words.principal));
    }
    if (resource != kAnyAclWord) {
      const metadata::AclTarget target = TRY(parse_acl_target(resource, words.literal));
      filter.type = target.type;
      filter.pattern = target.pattern;
      filter.name = target.name;
    }
    for (const AclOperation operation : operations) {
      filter.operation = operation;
      for (const auto& host : hosts) {
        filter.host = host;
        filters.push_back(filter);
      }
    }
  }
  return filters;
}

}  // namespace moldau::survey
