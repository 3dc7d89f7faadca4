// Authorizer answers whether a principal may do an operation on a resource. Every handler asks, in
// Kafka's order of checks, and before it looks whether the resource exists. A cluster without
// authorizer.class.name allows everything, as Kafka does. Each loop has its own, and asks only
// that.
#pragma once

#include <string_view>

#include "metadata/acl.h"
#include "server/request_context.h"

namespace moldau::broker {

using ResourceType = metadata::AclResource;
using Operation = metadata::AclOperation;

inline constexpr std::string_view kClusterResource = metadata::kAclCluster;

class Authorizer {
 public:
  virtual ~Authorizer() = default;
  // For what a request asks for: a denial goes to the log and to the audit trail.
  [[nodiscard]] virtual bool authorize(const RequestContext& context, Operation operation,
                                       ResourceType type, std::string_view name) const = 0;
  // The same without a trace, for what nobody is refused: filters of lists, authorized operations,
  // and a right that another one can replace.
  [[nodiscard]] virtual bool allows(const RequestContext& context, Operation operation,
                                    ResourceType type, std::string_view name) const {
    return authorize(context, operation, type, name);
  }
  // Whether there is some resource of the type on which the principal may do it.
  [[nodiscard]] virtual bool authorize_any(const RequestContext& context, Operation operation,
                                           ResourceType type) const = 0;
};

class AllowAll final : public Authorizer {
 public:
  [[nodiscard]] bool authorize(const RequestContext&, Operation, ResourceType,
                               std::string_view) const override {
    return true;
  }
  [[nodiscard]] bool authorize_any(const RequestContext&, Operation, ResourceType) const override {
    return true;
  }
};

}  // namespace moldau::broker
