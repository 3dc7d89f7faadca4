// StandardAuthorizer decides by the ACLs of the node's newest image. It remembers what it has
// allowed until the ACLs change, so that a stream of produces costs a hash and a comparison each.
// Until the ACLs are loaded it allows only super users. One for each loop, used only there.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/ids.h"
#include "metadata/acl_set.h"
#include "server/audit_log.h"
#include "server/authorizer.h"
#include "server/paced_log.h"

namespace moldau::broker {

class BrokerServices;

class StandardAuthorizer final : public Authorizer {
 public:
  StandardAuthorizer(const BrokerServices& broker, rt::Loop& loop, AuditLog& audit);

  [[nodiscard]] bool authorize(const RequestContext& context, Operation operation,
                               ResourceType type, std::string_view name) const override;
  [[nodiscard]] bool allows(const RequestContext& context, Operation operation, ResourceType type,
                            std::string_view name) const override;
  [[nodiscard]] bool authorize_any(const RequestContext& context, Operation operation,
                                   ResourceType type) const override;
  [[nodiscard]] bool is_super_user(const Principal& principal) const;

 private:
  static constexpr std::size_t kGrantsMax = 4096;
  static constexpr std::size_t kGrantBytesMax = 512;  // of its texts; a larger one is not kept

  struct Grant {
    Operation operation = Operation::kAny;  // in a free place
    ResourceType type = ResourceType::kAny;
    std::string name;
    std::string principal_type;
    std::string principal_name;
    std::string address;
  };

  // False until the ACLs are loaded.
  bool follow_image() const;
  [[nodiscard]] metadata::AclPolicy policy() const;
  void tell_denial(const RequestContext& context, Operation operation, const std::string& resource,
                   const std::string& why) const;

  const BrokerServices* broker_;
  AuditLog* audit_;
  // Caches and logs: they change no decision.
  mutable PacedLog log_;
  mutable metadata::AclSet acls_;
  mutable base::Offset image_offset_{-2};
  mutable std::vector<Grant> grants_;  // by hash; a newer one replaces an older one
  mutable std::string last_denial_;
};

}  // namespace moldau::broker
