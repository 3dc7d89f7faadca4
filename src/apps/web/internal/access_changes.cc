// Changes of ACLs and users, with moldau.console.write. The controller asks the caller's ACLs and
// writes the audit trail, as for any client. What can lock somebody out needs `confirm`.
#include <algorithm>

#include "metadata/mismatch.h"
#include "survey/access.h"
#include "survey/acl_words.h"
#include "web/internal/ask.h"
#include "web/internal/views.h"
#include "wire/create_acls_response.h"
#include "wire/delete_acls_request.h"
#include "wire/delete_acls_response.h"
#include "wire/describe_user_scram_credentials_request.h"
#include "wire/describe_user_scram_credentials_response.h"

namespace moldau::web {
namespace {

using security::ScramMechanism;

template <class T>
Refusable<T> worded(std::expected<T, std::string> result) {
  if (!result) return refusal(400, result.error() + ".");
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return std::move(*result);
  }
}

// As the list shows one. Any that exists must be removable, so this checks only the words.
Refusable<metadata::Acl> acl_in_body(const Call& call) {
  using namespace metadata;
  TRY(call.only_members(
      {"principal", "permission", "operation", "type", "name", "prefixed", "host", "confirm"}));
  const std::string permission = TRY(call.member_text("permission")).value_or("");
  if (permission != "allow" && permission != "deny") {
    return refusal(400, "permission must be allow or deny.");
  }
  const auto type = acl_resource_named(TRY(call.member_text("type")).value_or(""));
  if (!type || *type == AclResource::kAny) {
    return refusal(
        400, "type must be topic, group, cluster, transactional-id, delegation-token or user.");
  }
  const std::string operation = TRY(call.member_text("operation")).value_or("");
  Acl acl;
  acl.target.type = *type;
  if (TRY(call.member_flag("prefixed"))) acl.target.pattern = AclPattern::kPrefixed;
  acl.target.name = TRY(call.member_text("name")).value_or("");
  if (*type == AclResource::kCluster && acl.target.name.empty()) acl.target.name = kAclCluster;
  if (acl.target.name.empty()) return refusal(400, "An ACL needs a name; * stands for all.");
  acl.entry.principal = TRY(call.member_text("principal")).value_or("");
  if (!config::parse_principal(acl.entry.principal)) {
    acl.entry.principal = TRY(worded(survey::acl_principal_of(acl.entry.principal)));
  }
  acl.entry.host = TRY(call.member_text("host")).value_or(std::string(kAclWildcard));
  acl.entry.operation = TRY(worded(survey::acl_operation_of(operation)));
  acl.entry.permission = permission == "allow" ? AclPermission::kAllow : AclPermission::kDeny;
  return acl;
}

// A denial that matches nothing looks like protection.
Refusable<void> check_new_acl(const metadata::Acl& acl) {
  TRY(worded(survey::acl_principal_of(acl.entry.principal)));
  TRY(worded(metadata::check_acl_pair(acl.entry.operation, acl.target.type)));
  if (survey::has_stray_star(acl.target)) {
    return refusal(400,
                   "A star stands for all only when it is the whole name. For names that begin "
                   "alike, make the ACL prefixed and leave the star out.");
  }
  if (metadata::is_acl_host(acl.entry.host)) return {};
  return refusal(400, "host must be *, an address or a network: brokers look up no names.");
}

// So that the response can say that the user still has a way in.
rt::Task<json::array> plain_password_warnings(Call* call) {
  json::array warnings;
  for (const wire::PlainUser& user : co_await survey::plain_users(call->cluster, call->name)) {
    warnings.emplace_back("The PLAIN password of " + user.name + " on listener " + user.listener +
                          " stays valid. To end it, remove it from " + user.source +
                          " on every node that has it.");
  }
  co_return warnings;
}

rt::Task<Refusable<bool>> is_scram_user(Call* call) {
  wire::DescribeUserScramCredentialsRequest request;
  request.users.emplace().emplace_back().name = call->name;
  const auto response =
      CO_TRY(refusable(co_await call->cluster->call_any<wire::DescribeUserScramCredentialsResponse>(
          std::move(request), call->cluster->default_deadline())));
  if (response.error_code != wire::ErrorCode::kNone) {
    co_return refusal("the users", response.error_code);
  }
  co_return std::ranges::any_of(response.results,
                                [](const auto& user) { return !user.credential_infos.empty(); });
}

}  // namespace

rt::Task<Reply> create_acl(Call* call) {
  const metadata::Acl acl = CO_TRY(acl_in_body(*call));
  CO_TRY(check_new_acl(acl));
  const std::vector<std::string> warnings =
      CO_TRY(worded(co_await survey::check_new_acls(call->cluster, std::vector(1, acl), false)));
  call->name = acl.entry.principal;
  if (acl.entry.permission == metadata::AclPermission::kDeny) {
    CO_TRY(call->confirmed("A denial takes a right from " + call->name + "."));
  }
  const auto response = CO_TRY(refusable(co_await call->cluster->call_any<wire::CreateAclsResponse>(
      survey::acl_creations({acl}), call->cluster->default_deadline())));
  if (response.results.empty()) {
    co_return refusal(503, "The controller's response has no result. The ACL may have been added.");
  }
  if (const auto& result = response.results[0]; result.error_code != wire::ErrorCode::kNone) {
    co_return refusal(
        survey::acl_refusal("Cannot add the ACL", result.error_code, result.error_message));
  }
  json::object added{{"acl", to_text(acl)}};
  if (!warnings.empty()) added["warning"] = warnings.front();
  co_return added;
}

rt::Task<Reply> remove_acl(Call* call) {
  const metadata::Acl acl = CO_TRY(acl_in_body(*call));
  call->name = acl.entry.principal;
  CO_TRY(call->confirmed("Removing an ACL changes what " + call->name + " may do."));
  wire::DeleteAclsRequest request;
  request.filters.push_back(survey::acl_filter_message<wire::DeleteAclsRequest::DeleteAclsFilter>(
      {.type = acl.target.type,
       .pattern = acl.target.pattern,
       .name = acl.target.name,
       .principal = acl.entry.principal,
       .host = acl.entry.host,
       .operation = acl.entry.operation,
       .permission = acl.entry.permission}));
  const auto response = CO_TRY(refusable(co_await call->cluster->call_any<wire::DeleteAclsResponse>(
      std::move(request), call->cluster->default_deadline())));
  const auto done = [](const auto& result) -> Refusable<void> {
    if (result.error_code == wire::ErrorCode::kNone) return {};
    return refusal(
        survey::acl_refusal("Cannot remove the ACL", result.error_code, result.error_message));
  };
  bool found = false;
  for (const auto& result : response.filter_results) {
    CO_TRY(done(result));
    for (const auto& match : result.matching_acls) CO_TRY(done(match));
    found = found || !result.matching_acls.empty();
  }
  // Who takes a right away must not believe that it is gone.
  if (!found) co_return refusal(404, "The cluster has no ACL \"" + to_text(acl) + "\".");
  co_return json::object{{"acl", to_text(acl)}};
}

rt::Task<Reply> set_user(Call* call) {
  if (!call->confidential) {
    co_return refusal(403,
                      "The console takes a password only over TLS or from this machine. Set "
                      "moldau.http.tls=true, or use `moldau user set`. Nothing was changed.");
  }
  CO_TRY(call->only_members({"name", "password", "confirm"}));
  call->name = CO_TRY(call->member_text("name")).value_or("");
  const base::Secret password(CO_TRY(call->member_text("password")).value_or(""));
  if (call->name.empty() || password.empty() || password.reveal().contains('\0')) {
    co_return refusal(400, "A user needs a name, and a password without a zero byte.");
  }
  if (CO_TRY(co_await is_scram_user(call))) {
    CO_TRY(call->confirmed("The user exists, and its old password would stop working."));
  }
  json::array warnings = co_await plain_password_warnings(call);
  std::optional<client::ClientError> failure;
  std::string done;
  for (const auto mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
    auto changed = co_await survey::set_scram_password(call->cluster, call->name, mechanism,
                                                       password, security::kScramIterationsMin);
    if (changed) {
      done = security::scram_name(mechanism);
      continue;
    }
    failure = std::move(changed).error();
    // A full cluster refuses a further mechanism, but replaces the password of the other.
    if (failure->code != wire::ErrorCode::kPolicyViolation) break;
  }
  if (failure && !done.empty()) failure->message += "; the password of " + done + " was set";
  if (failure) co_return refusal(*failure);
  co_return json::object{{"name", call->name}, {"warnings", std::move(warnings)}};
}

rt::Task<Reply> delete_user(Call* call) {
  CO_TRY(call->confirmed("A user that is deleted cannot log in."));
  json::array warnings = co_await plain_password_warnings(call);
  bool found = false;
  for (const auto mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
    const bool had = CO_TRY(
        refusable(co_await survey::delete_scram_password(call->cluster, call->name, mechanism)));
    found = found || had;
  }
  if (!found) co_return refusal(404, "The cluster has no SCRAM user " + call->name + ".");
  co_return json::object{{"name", call->name}, {"warnings", std::move(warnings)}};
}

}  // namespace moldau::web
