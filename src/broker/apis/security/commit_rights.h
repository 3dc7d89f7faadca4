// Checks that the caller's user still exists and has its rights at the moment at which the
// controller commits a change. The usual authorizer is not enough for that: a broker's metadata
// image lags, and even the controller's node has not applied what was decided just before.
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

// An Authorizer that decides by the controller's metadata image. It checks again what the node's
// own authorizer has already allowed. Use it on loop 0. Both constructor arguments must outlive it.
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
  // Returns false if the caller's user has been deleted, or its delegation token revoked.
  [[nodiscard]] bool has_account(const RequestContext& context) const;
  // Returns kNone if has_account() is true and authorize() allows the operation on the cluster
  // resource, and otherwise kClusterAuthorizationFailed.
  [[nodiscard]] wire::ErrorCode check_cluster(const RequestContext& context,
                                              Operation operation) const;

 private:
  const BrokerServices* broker_;
  const metadata::Image* image_;
};

// Adds the account with which the caller has logged in, if any, to the tagged fields of an Envelope
// request. account_in() reads it back. Kafka neither sends nor reads this field.
void add_account_tag(const RequestContext& context, wire::UnknownTags& tags);
[[nodiscard]] std::shared_ptr<const Account> account_in(const wire::UnknownTags& tags);

// Asks the controller whether the caller still exists and may alter the cluster, and brings this
// broker's metadata image up to date. Call it before a command that the broker carries out with its
// own rights. It runs on the shard's loop.
rt::Task<wire::ErrorCode> confirm_administrator(ApiContext* shard, RequestContext context);

// Checks whether the caller may change the settings of brokers. If this broker's authorizer says
// no, the controller decides, because it may have other super users or newer ACLs. It runs on the
// shard's loop.
rt::Task<wire::ErrorCode> confirm_broker_settings(ApiContext* shard, RequestContext context);

}  // namespace moldau::broker
