// An ACL as a value, the filters that select ACLs, and the names that users type for their parts.
// The enums have the numbers of Kafka's records and requests, which are frozen. All may be used on
// any loop. Source: AclOperation, ResourceType, PatternType, AclPermissionType, AclBindingFilter
// (4.4).
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::metadata {

enum class AclResource : std::int8_t {
  kAny = 1,  // This value is valid only in filters.
  kTopic = 2,
  kGroup = 3,
  kCluster = 4,
  kTransactionalId = 5,
  kDelegationToken = 6,
  kUser = 7,
};

enum class AclPattern : std::int8_t {
  kAny = 1,    // This value is valid only in filters.
  kMatch = 2,  // In a filter, this matches every pattern that applies to the name.
  kLiteral = 3,
  kPrefixed = 4,
};

enum class AclOperation : std::int8_t {
  kAny = 1,  // This value is valid only in filters.
  kAll = 2,
  kRead = 3,
  kWrite = 4,
  kCreate = 5,
  kDelete = 6,
  kAlter = 7,
  kDescribe = 8,
  kClusterAction = 9,
  kDescribeConfigs = 10,
  kAlterConfigs = 11,
  kIdempotentWrite = 12,
  kCreateTokens = 13,
  kDescribeTokens = 14,
  kTwoPhaseCommit = 15,
};

enum class AclPermission : std::int8_t {
  kAny = 1,  // This value is valid only in filters.
  kDeny = 2,
  kAllow = 3,
};

inline constexpr std::string_view kAclCluster = "kafka-cluster";
// As a literal resource name, this matches every resource of the type. As a host, it matches every
// address.
inline constexpr std::string_view kAclWildcard = "*";
inline constexpr std::string_view kAclEveryone = "User:*";

// The resources to which an ACL applies, like Kafka's ResourcePattern.
struct AclTarget {
  AclResource type = AclResource::kTopic;
  AclPattern pattern = AclPattern::kLiteral;
  std::string name;

  friend auto operator<=>(const AclTarget&, const AclTarget&) = default;
  friend bool operator==(const AclTarget&, const AclTarget&) = default;
};

struct AclEntry {
  std::string principal;  // "User:alice"
  std::string host;
  AclOperation operation = AclOperation::kAll;
  AclPermission permission = AclPermission::kDeny;

  friend auto operator<=>(const AclEntry&, const AclEntry&) = default;
  friend bool operator==(const AclEntry&, const AclEntry&) = default;
};

struct Acl {
  AclTarget target;
  AclEntry entry;

  friend auto operator<=>(const Acl&, const Acl&) = default;
  friend bool operator==(const Acl&, const Acl&) = default;
};

// Selects ACLs. A field that is nullopt or kAny matches everything.
struct AclFilter {
  AclResource type = AclResource::kAny;
  AclPattern pattern = AclPattern::kAny;
  std::optional<std::string> name;
  std::optional<std::string> principal;
  std::optional<std::string> host;
  AclOperation operation = AclOperation::kAny;
  AclPermission permission = AclPermission::kAny;

  [[nodiscard]] bool matches(const AclTarget& target) const;
  [[nodiscard]] bool matches(const AclEntry& entry) const;
};

// Returns the filter of a DescribeAcls request, or one filter of a DeleteAcls request.
template <class Message>
[[nodiscard]] AclFilter acl_filter_of(const Message& message) {
  return {.type = AclResource{message.resource_type_filter},
          .pattern = AclPattern{message.pattern_type_filter},
          .name = message.resource_name_filter,
          .principal = message.principal_filter,
          .host = message.host_filter,
          .operation = AclOperation{message.operation},
          .permission = AclPermission{message.permission_type}};
}

// Returns the ACL in a metadata record, or in a match of a DeleteAcls response.
template <class Message>
[[nodiscard]] Acl acl_of(const Message& message) {
  return {.target = {.type = AclResource{message.resource_type},
                     .pattern = AclPattern{message.pattern_type},
                     .name = message.resource_name},
          .entry = {.principal = message.principal,
                    .host = message.host,
                    .operation = AclOperation{message.operation},
                    .permission = AclPermission{message.permission_type}}};
}

// These return names such as "transactional-id", "prefixed", "describe-configs" and "allow". The
// result is empty for an unknown value.
[[nodiscard]] std::string_view name_of(AclResource type);
[[nodiscard]] std::string_view name_of(AclPattern pattern);
[[nodiscard]] std::string_view name_of(AclOperation operation);
[[nodiscard]] std::string_view name_of(AclPermission permission);
// These parse the names that name_of() returns. Case, '-' and '_' are ignored, so Kafka's
// DescribeConfigs and DESCRIBE_CONFIGS work too.
[[nodiscard]] std::optional<AclResource> acl_resource_named(std::string_view text);
[[nodiscard]] std::optional<AclOperation> acl_operation_named(std::string_view text);

// Returns a text such as "topic:orders", "topic:orders-*" for a prefix, "topic:*" or "cluster".
[[nodiscard]] std::string to_text(const AclTarget& target);
// Returns a text such as "allow User:alice read on topic:orders from 10.0.0.1".
[[nodiscard]] std::string to_text(const Acl& acl);

// Returns whether an ACL's `host` matches a client's numeric `address`. The host may be "*", the
// address in any spelling (Java writes ::1 as 0:0:0:0:0:0:0:1), or a network such as 10.0.0.0/8.
[[nodiscard]] bool acl_host_matches(std::string_view host, std::string_view address);
// Returns whether `host` can match any address at all. A host name cannot.
[[nodiscard]] bool is_acl_host(std::string_view host);

}  // namespace moldau::metadata
