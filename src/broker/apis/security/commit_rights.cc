#include "apis/security/commit_rights.h"

#include <chrono>
#include <string>
#include <utility>

#include "apis/ask_as.h"
#include "metadata/set_aside.h"
#include "server/account.h"
#include "wire/login_tags.h"
#include "wire/membership_tags.h"

namespace moldau::broker {
namespace {

static_assert(wire::kAccountTag > wire::kForwardIdTag);
// Longer than an election of the quorum takes.
constexpr base::Duration kConfirmationTimeMax = std::chrono::seconds(10);

metadata::AclPolicy policy_at_commit(const config::AccessSettings& access) {
  return {.super_users = access.super_users, .open_without_acls = access.open_without_acls};
}

// A change of no setting. Only a denial counts, or that no controller responds.
rt::Task<wire::ErrorCode> probe_settings(ApiContext* shard, RequestContext context,
                                         metadata::ResourceType type, base::Instant deadline) {
  using enum wire::ErrorCode;
  wire::IncrementalAlterConfigsRequest probe;
  probe.resources.emplace_back().resource_type = std::to_underlying(type);
  const auto told = co_await ask_controller_as(shard, std::move(context), probe, deadline);
  if (!told) co_return told.error();
  if (told->responses.size() != 1) co_return kUnknownServerError;
  const wire::ErrorCode error = told->responses.front().error_code;
  co_return error == kClusterAuthorizationFailed || error == kRequestTimedOut ? error : kNone;
}

// Whether this node's file lets the caller alter the cluster. The controller's file may differ.
bool administers_by_file(const ApiContext& shard, const RequestContext& context) {
  const config::AccessSettings& access = shard.broker().config().access;
  const std::string principal = context.principal.to_string();
  const ImagePtr image = shard.image();
  const metadata::AclDecision decision = image->acl_set().decide(
      policy_at_commit(access),
      {principal, context.peer.host, Operation::kAlter, ResourceType::kCluster, kClusterResource});
  return !access.acls ||
         (decision.allowed && decision.ground != metadata::AclDecision::Ground::kRule);
}

}  // namespace

bool CommitRights::allows(const RequestContext& context, Operation operation, ResourceType type,
                          std::string_view name) const {
  const config::AccessSettings& access = broker_->config().access;
  if (!access.acls) return true;
  const std::string principal = context.principal.to_string();
  return metadata::decide_access(*image_, policy_at_commit(access),
                                 {principal, context.peer.host, operation, type, name})
      .allowed;
}

bool CommitRights::authorize(const RequestContext& context, Operation operation, ResourceType type,
                             std::string_view name) const {
  if (allows(context, operation, type, name)) return true;
  broker_->shard(0).audit().denial(
      context, name_of(operation),
      to_text(metadata::AclTarget{.type = type, .name = std::string(name)}),
      "the ACLs have just changed");
  return false;
}

bool CommitRights::authorize_any(const RequestContext& context, Operation operation,
                                 ResourceType type) const {
  const config::AccessSettings& access = broker_->config().access;
  const std::string principal = context.principal.to_string();
  return !access.acls ||
         image_->acl_set().allows_any(policy_at_commit(access),
                                      {principal, context.peer.host, operation, type, ""});
}

bool CommitRights::has_account(const RequestContext& context) const {
  const Account* account = context.principal.account.get();
  if (account == nullptr || standing_in(*image_, *account) != Standing::kDeleted) return true;
  broker_->shard(0).audit().denial(context, "", "", "its user or token was just deleted");
  return false;
}

wire::ErrorCode CommitRights::check_cluster(const RequestContext& context,
                                            Operation operation) const {
  const bool allowed = has_account(context) &&
                       authorize(context, operation, ResourceType::kCluster, kClusterResource);
  return allowed ? wire::ErrorCode::kNone : wire::ErrorCode::kClusterAuthorizationFailed;
}

void add_account_tag(const RequestContext& context, wire::UnknownTags& tags) {
  const Account* account = context.principal.account.get();
  if (account == nullptr) return;
  // That of PLAIN is the password itself. An edge checks that of its client, who may have logged in
  // there again.
  const bool with_verifier = account->kind == Account::Kind::kScram &&
                             context.api_key == wire::ApiKey::kCreateDelegationToken &&
                             context.listener->edge.empty();
  tags.push_back(wire::account_body_tag(
      {.kind = std::to_underlying(account->kind),
       .name = account->name,
       .verifier = std::string(with_verifier ? account->verifier.reveal() : ""),
       .node = account->node,
       .listener = account->listener}));
}

std::shared_ptr<const Account> account_in(const wire::UnknownTags& tags) {
  auto body = wire::account_body_in(tags);
  if (!body) return nullptr;
  return std::make_shared<const Account>(Account{.kind = static_cast<Account::Kind>(body->kind),
                                                 .name = std::move(body->name),
                                                 .verifier = std::move(body->verifier),
                                                 .node = body->node,
                                                 .listener = std::move(body->listener)});
}

rt::Task<wire::ErrorCode> confirm_administrator(ApiContext* shard, RequestContext context) {
  using enum wire::ErrorCode;
  if (!shard->authorizer().authorize(context, Operation::kAlter, ResourceType::kCluster,
                                     kClusterResource)) {
    co_return kClusterAuthorizationFailed;
  }
  if (!shard->broker().config().access.acls && context.principal.account == nullptr)
    co_return kNone;
  const base::Instant deadline = shard->loop().now() + kConfirmationTimeMax;
  if (administers_by_file(*shard, context)) {
    // A resource of no type needs no right, so only the caller's account is checked.
    co_return co_await probe_settings(shard, context, metadata::ResourceType::kUnknown, deadline);
  }
  // A reassignment of no partition needs the same right, and changes nothing.
  const auto told = co_await ask_controller_as(
      shard, context, wire::AlterPartitionReassignmentsRequest(), deadline);
  co_return told ? told->error_code : told.error();
}

rt::Task<wire::ErrorCode> confirm_broker_settings(ApiContext* shard, RequestContext context) {
  if (shard->authorizer().allows(context, Operation::kAlterConfigs, ResourceType::kCluster,
                                 kClusterResource)) {
    co_return wire::ErrorCode::kNone;
  }
  co_return co_await probe_settings(shard, context, metadata::ResourceType::kBroker, base::kNever);
}

}  // namespace moldau::broker
