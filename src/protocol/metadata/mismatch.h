// Finds the ACLs and quotas that can never match a request. Kafka stores them, so the controller
// does too, and its log and `moldau check` warn of them. The commands and the console refuse them.
// The functions are pure, and run on any loop.
#pragma once

#include <expected>
#include <optional>
#include <span>
#include <string>

#include "config/principal.h"
#include "metadata/acl.h"
#include "metadata/image.h"

namespace moldau::metadata {

// Returns an error if no request ever needs `operation` on this type of resource.
[[nodiscard]] std::expected<void, std::string> check_acl_pair(AclOperation operation,
                                                              AclResource type);

[[nodiscard]] std::optional<config::Mismatch> acl_mismatch(
    const Acl& acl, std::span<const std::string> super_users = {});
[[nodiscard]] std::optional<config::Mismatch> quota_mismatch(const QuotaEntity& entity);

// Builds a QuotaEntity from the entity list of a metadata record, a request or a response.
template <class Parts>
[[nodiscard]] QuotaEntity quota_entity_of(const Parts& parts) {
  QuotaEntity entity;
  for (const auto& part : parts) entity[part.entity_type] = part.entity_name;
  return entity;
}

}  // namespace moldau::metadata
