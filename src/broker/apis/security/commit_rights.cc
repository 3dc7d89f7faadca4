#include "apis/security/commit_rights.h"

#include <chrono>
#include <string>
#include <utility>

#include "apis/forward.h"
#include "server/account.h"
#include "wire/tag_content.h"

namespace moldau::broker {
namespace {

// Frozen, as is the content.
constexpr std::uint32_t kAccountTag = 19'861;
static_assert(kAccountTag > wire::kForwardIdTag);
// Longer than an election of the quorum takes.
constexpr base::Duration kConfirmationTimeMax = std::chrono::seconds(10);

metadata::AclPolicy policy_at_commit(const config::AccessSettings& access) {
  return {.super_users = access.super_users, .open_without_acls = access.open_without_acls};
}

}  // namespace

bool CommitRights::allows(const RequestContext& context, Operation operation, ResourceType type,
                          std::string_view name) const {
  const config::AccessSettings& access = broker_->config().access;
  if (!access.acls) return true;
  const std::string principal = context.principal.to_string();
  return image_->acl_set()
      .decide(policy_at_commit(access), {principal, context.peer.host, operation, type, name})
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
  // That of PLAIN is the password itself.
  const bool with_verifier = account->kind == Account::Kind::kScram &&
                             context.api_key == wire::ApiKey::kCreateDelegationToken;
  wire::Writer out;
  out.i8(static_cast<std::int8_t>(account->kind));
  out.string(account->name, true);
  out.string(with_verifier ? account->verifier.reveal() : "", true);
  out.i32(account->node.value());
  out.string(account->listener, true);
  tags.push_back(wire::finish_tag(kAccountTag, out));
}

std::shared_ptr<const Account> account_in(const wire::UnknownTags& tags) {
  const base::SharedBytes content = wire::tag_content(tags, kAccountTag);
  if (content.size() == 0) return nullptr;
  wire::Reader in(content);
  const auto text = [&in] { return std::string(in.string(true, false).value_or("")); };
  return std::make_shared<const Account>(Account{.kind = static_cast<Account::Kind>(in.i8()),
                                                 .name = text(),
                                                 .verifier = text(),
                                                 .node = base::BrokerId(in.i32()),
                                                 .listener = text()});
}

// A reassignment of no partition needs that right, changes nothing, and every controller knows it.
rt::Task<wire::ErrorCode> confirm_administrator(ApiContext* shard, RequestContext context) {
  using enum wire::ErrorCode;
  if (!shard->authorizer().authorize(context, Operation::kAlter, ResourceType::kCluster,
                                     kClusterResource)) {
    co_return kClusterAuthorizationFailed;
  }
  if (!shard->broker().config().access.acls && context.principal.account == nullptr)
    co_return kNone;
  context.api_key = wire::ApiKey::kAlterPartitionReassignments;
  context.api_version = 0;
  const auto frame =
      wire::request_frame(wire::AlterPartitionReassignmentsRequest(), context.api_version,
                          context.correlation_id, context.client_id);
  if (!frame) co_return kInvalidRequest;
  const auto told =
      co_await ask_controller(*shard, context, frame->flatten().slice(sizeof(std::int32_t)),
                              shard->loop().now() + kConfirmationTimeMax);
  if (!told) co_return told.error();
  wire::Reader in(*told);
  wire::AlterPartitionReassignmentsResponse response;
  const bool read = wire::decode_response_header(context.api_key, context.api_version, in) &&
                    decode(response, context.api_version, in);
  co_return read ? response.error_code : kUnknownServerError;
}

}  // namespace moldau::broker
