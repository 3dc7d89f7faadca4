// Users and ACLs. The audit trail is a topic, and is read as any other.
#include <algorithm>

#include "web/internal/ask.h"
#include "web/internal/views.h"
#include "wire/describe_acls_request.h"
#include "wire/describe_acls_response.h"
#include "wire/describe_user_scram_credentials_request.h"
#include "wire/describe_user_scram_credentials_response.h"

namespace moldau::web {

rt::Task<Reply> view_users(Call* call) {
  const Listing listing = CO_TRY(call->listing({"name"}));
  auto response =
      CO_TRY(refusable(co_await call->cluster->call_any<wire::DescribeUserScramCredentialsResponse>(
          wire::DescribeUserScramCredentialsRequest(), call->cluster->default_deadline())));
  if (response.error_code != wire::ErrorCode::kNone) {
    co_return refusal("the users", response.error_code);
  }
  auto& users = response.results;
  call->pace_by(users.size());
  std::erase_if(users, [&](const auto& user) { return !listing.matches(user.user); });
  std::ranges::sort(users, {}, [](const auto& user) { return std::string_view(user.user); });
  co_return listing.page.of(users, [](const auto& user) {
    json::array mechanisms;
    for (const auto& credential : user.credential_infos) {
      mechanisms.emplace_back(credential.mechanism == 1 ? "SCRAM-SHA-256" : "SCRAM-SHA-512");
    }
    return json::object{{"name", user.user}, {"mechanisms", std::move(mechanisms)}};
  });
}

rt::Task<Reply> view_acls(Call* call) {
  using namespace metadata;
  const Listing listing = CO_TRY(call->listing({"principal"}));
  const wire::DescribeAclsRequest request{
      .resource_type_filter = std::to_underlying(AclResource::kAny),
      .resource_name_filter = std::nullopt,
      .pattern_type_filter = std::to_underlying(AclPattern::kAny),
      .principal_filter = std::nullopt,
      .host_filter = std::nullopt,
      .operation = std::to_underlying(AclOperation::kAny),
      .permission_type = std::to_underlying(AclPermission::kAny)};
  const auto response =
      CO_TRY(refusable(co_await call->cluster->call_any<wire::DescribeAclsResponse>(
          request, call->cluster->default_deadline())));
  const bool enforced = response.error_code != wire::ErrorCode::kSecurityDisabled;
  if (enforced && response.error_code != wire::ErrorCode::kNone) {
    co_return refusal("the ACLs", response.error_code);
  }
  std::vector<Acl> acls;
  std::size_t all = 0;
  for (const auto& resource : response.resources) {
    all += resource.acls.size();
    for (const auto& acl : resource.acls) {
      if (!listing.matches(acl.principal) && !listing.matches(resource.resource_name)) continue;
      acls.push_back({.target = {AclResource{resource.resource_type},
                                 AclPattern{resource.pattern_type}, resource.resource_name},
                      .entry = {acl.principal, acl.host, AclOperation{acl.operation},
                                AclPermission{acl.permission_type}}});
    }
  }
  call->pace_by(all);
  std::ranges::sort(acls, [](const Acl& a, const Acl& b) {
    return a.entry.principal != b.entry.principal ? a.entry.principal < b.entry.principal : a < b;
  });
  json::object document = listing.page.of(acls, [](const Acl& acl) {
    return json::object{{"principal", acl.entry.principal},
                        {"permission", name_of(acl.entry.permission)},
                        {"operation", name_of(acl.entry.operation)},
                        {"type", name_of(acl.target.type)},
                        {"name", acl.target.name},
                        {"prefixed", acl.target.pattern == AclPattern::kPrefixed},
                        {"host", acl.entry.host}};
  });
  document["enforced"] = enforced;
  co_return document;
}

}  // namespace moldau::web
