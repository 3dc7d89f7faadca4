// The caller's user and rights at the moment of a commit. A broker's image lags, and even the
// controller's node has not applied what was decided just before.
#pragma once

#include <memory>
#include <string_view>

#include "metadata/image.h"
#include "rt/task.h"
#include "server/authorizer.h"
#include "wire/error_code.h"
#include "wire/unknown_tag.h"

namespace moldau::broker {

class ApiContext;
class BrokerServices;

// Decides by the controller's image, for what the node's authorizer has allowed already. Loop 0;
// both arguments outlive it.
class CommitRights final : public Authorizer {
 public:
  CommitRights(const BrokerServices& broker, const metadata::Image& image)
      : broker_(&broker), image_(&image) {}

  [[nodiscard]] bool authorize(const RequestContext& context, Operation operation,
                               ResourceType type, std::string_view name) const override;
  [[nodiscard]] bool allows(const RequestContext& context, Operation operation, ResourceType type,
                            std::string_view name) const override;
  [[nodiscard]] bool authorize_any(const RequestContext& context, Operation operation,
                                   ResourceType type) const override;
  // False when the caller's user is deleted, or its token revoked.
  [[nodiscard]] bool has_account(const RequestContext& context) const;
  // Both of the above.
  [[nodiscard]] wire::ErrorCode check_cluster(const RequestContext& context,
                                              Operation operation) const;

 private:
  const BrokerServices* broker_;
  const metadata::Image* image_;
};

// A tagged field of our own in the Envelope request, which Kafka neither sends nor reads.
void add_account_tag(const RequestContext& context, wire::UnknownTags& tags);
[[nodiscard]] std::shared_ptr<const Account> account_in(const wire::UnknownTags& tags);

// For a command that a broker carries out with its own rights: asks the controller whether the
// caller exists and may alter the cluster, and brings this broker's image up to date. On the
// shard's loop.
rt::Task<wire::ErrorCode> confirm_administrator(ApiContext* shard, RequestContext context);

// Whether the caller may change the settings of brokers. The controller decides that: it may have
// other super users than this broker, or newer ACLs. On the shard's loop.
rt::Task<wire::ErrorCode> confirm_broker_settings(ApiContext* shard, RequestContext context);

}  // namespace moldau::broker
