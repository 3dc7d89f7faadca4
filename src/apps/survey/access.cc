// Builds the requests, and words their errors.
#include "survey/access.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "client/settings_admin.h"
#include "config/access_settings.h"
#include "config/residency.h"
#include "metadata/mismatch.h"
#include "rt/work.h"
#include "wire/alter_user_scram_credentials_request.h"
#include "wire/alter_user_scram_credentials_response.h"
#include "wire/describe_acls_request.h"
#include "wire/describe_acls_response.h"
#include "wire/describe_user_scram_credentials_request.h"
#include "wire/describe_user_scram_credentials_response.h"

namespace moldau::survey {
namespace {

using ScramChange = wire::AlterUserScramCredentialsRequest;

rt::Task<client::ClientResult<void>> change_scram_user(client::Cluster* cluster,
                                                       ScramChange change) {
  const auto response = CO_TRY(co_await cluster->call_any<wire::AlterUserScramCredentialsResponse>(
      std::move(change), cluster->default_deadline()));
  for (const auto& result : response.results) {
    if (result.error_code == wire::ErrorCode::kNone) continue;
    co_return user_refusal("cannot change user " + result.user, result.error_code,
                           result.error_message);
  }
  co_return {};
}

}  // namespace

client::ClientError acl_refusal(const std::string& what, wire::ErrorCode code,
                                const std::optional<std::string>& message) {
  std::string why = message.value_or("");
  if (code == wire::ErrorCode::kSecurityDisabled) {
    why =
        "the cluster has no ACLs, so every client may do everything; start each node with "
        "authorizer.class.name=" +
        std::string(config::kStandardAuthorizer);
  } else if (code == wire::ErrorCode::kClusterAuthorizationFailed) {
    why = "reading ACLs needs describe on the cluster, and changing them needs alter";
  }
  return client::fail(code, what + ": " + why + (why.empty() ? "(" : " (") + to_string(code) + ")")
      .error();
}

wire::CreateAclsRequest acl_creations(const std::vector<metadata::Acl>& acls) {
  wire::CreateAclsRequest request;
  for (const auto& [target, entry] : acls) {
    auto& creation = request.creations.emplace_back();
    creation.resource_type = static_cast<std::int8_t>(target.type);
    creation.resource_pattern_type = static_cast<std::int8_t>(target.pattern);
    creation.resource_name = target.name;
    creation.principal = entry.principal;
    creation.host = entry.host;
    creation.operation = static_cast<std::int8_t>(entry.operation);
    creation.permission_type = static_cast<std::int8_t>(entry.permission);
  }
  return request;
}

std::unexpected<client::ClientError> user_refusal(const std::string& what, wire::ErrorCode code,
                                                  const std::optional<std::string>& message) {
  const std::string detail = message.value_or("");
  return client::fail(code, what + ": " + (detail.empty() ? wire::to_string(code) : detail));
}

rt::Task<std::vector<wire::PlainUser>> plain_users(client::Cluster* cluster, std::string name) {
  wire::DescribeUserScramCredentialsRequest request;
  if (!name.empty()) request.users.emplace().emplace_back().name = name;
  request.unknown_tags.push_back({.tag = wire::kPlainUsersTag, .bytes = {}});
  const auto response = co_await cluster->call_any<wire::DescribeUserScramCredentialsResponse>(
      std::move(request), cluster->default_deadline());
  std::vector<wire::PlainUser> users;
  if (!response) co_return users;
  for (const wire::UnknownTag& field : response->unknown_tags) {
    if (field.tag == wire::kPlainUsersTag) users = wire::plain_users_in(field.bytes);
  }
  if (!name.empty()) std::erase_if(users, [&name](const auto& user) { return user.name != name; });
  co_return users;
}

rt::Task<client::ClientResult<void>> set_scram_password(client::Cluster* cluster, std::string user,
                                                        security::ScramMechanism mechanism,
                                                        base::Secret password,
                                                        std::int32_t iterations) {
  std::array<std::byte, security::kScramRandomBytes> random{};
  cluster->loop().fill_random(random);
  const std::string_view salt = base::as_text(random);
  const std::string salted = co_await rt::run_work(cluster->loop(), [&] {
    return stretch_password(digest_for(mechanism), password.reveal(), salt, iterations);
  });
  ScramChange change;
  change.upsertions.push_back({.name = std::move(user),
                               .mechanism = static_cast<std::int8_t>(mechanism),
                               .iterations = iterations,
                               .salt = base::SharedBytes::copy_of(salt),
                               .salted_password = base::SharedBytes::copy_of(salted)});
  co_return co_await change_scram_user(cluster, std::move(change));
}

rt::Task<client::ClientResult<bool>> delete_scram_password(client::Cluster* cluster,
                                                           std::string user,
                                                           security::ScramMechanism mechanism) {
  ScramChange change;
  change.deletions.push_back(
      {.name = std::move(user), .mechanism = static_cast<std::int8_t>(mechanism)});
  auto changed = co_await change_scram_user(cluster, std::move(change));
  if (changed || changed.error().code == wire::ErrorCode::kResourceNotFound) {
    co_return changed.has_value();
  }
  co_return std::unexpected(std::move(changed).error());
}

rt::Task<client::ClientResult<std::set<metadata::Acl>>> read_acls(
    client::Cluster* cluster, std::vector<metadata::AclFilter> filters) {
  std::set<metadata::Acl> acls;
  for (const metadata::AclFilter& filter : filters) {
    const auto response = CO_TRY(co_await cluster->call_any<wire::DescribeAclsResponse>(
        acl_filter_message<wire::DescribeAclsRequest>(filter), cluster->default_deadline()));
    if (response.error_code != wire::ErrorCode::kNone) {
      co_return std::unexpected(
          acl_refusal("cannot read the ACLs", response.error_code, response.error_message));
    }
    for (const auto& resource : response.resources) {
      for (const auto& acl : resource.acls) {
        acls.insert(
            {.target = {metadata::AclResource{resource.resource_type},
                        metadata::AclPattern{resource.pattern_type}, resource.resource_name},
             .entry = {acl.principal, acl.host, metadata::AclOperation{acl.operation},
                       metadata::AclPermission{acl.permission_type}}});
      }
    }
  }
  co_return acls;
}

rt::Task<AclSettings> read_acl_settings(client::Cluster* cluster) {
  AclSettings read;
  client::ClientResult<client::SettingsAdmin::Settings> settings =
      client::fail(client::ClientErrorKind::kConnection, "the cluster names no broker");
  const auto known = co_await cluster->refresh(std::nullopt, cluster->default_deadline());
  if (known && !known->brokers.empty()) {
    settings = co_await client::SettingsAdmin(*cluster).describe_one(
        client::ConfigResource::kBroker, std::to_string(known->brokers[0].node_id.value()));
  }
  if (!settings) {
    read.notes.push_back("super.users and allow.everyone.if.no.acl.found count as not set: " +
                         settings.error().message + "; residency was not checked");
    co_return read;
  }
  for (const auto& setting : settings->configs) {
    if (setting.name == config::kRegionBindingsKey)
      read.region_bindings = setting.value.value_or("");
    if (setting.name == "authorizer.class.name" || setting.name == "principal.builder.class") {
      const std::string name = setting.value.value_or("");
      read.has_plugins |= !name.empty() && !name.starts_with("org.apache.kafka.");
    }
    const bool of_users = setting.name == "super.users";
    if (!of_users && setting.name != "allow.everyone.if.no.acl.found") continue;
    if (!setting.value) {
      read.notes.push_back(setting.name + " counts as not set: the broker hides its value");
    } else if (of_users) {
      read.super_users = config::parse_super_users(*setting.value);
    } else {
      read.open_without_acls = base::lower(*setting.value) == "true";
    }
  }
  co_return read;
}

rt::Task<std::expected<std::vector<std::string>, std::string>> check_new_acls(
    client::Cluster* cluster, std::vector<metadata::Acl> acls, bool literal) {
  const auto denies = [](const metadata::Acl& acl) {
    return acl.entry.permission == metadata::AclPermission::kDeny;
  };
  AclSettings settings;
  if (std::ranges::any_of(acls, [&](auto& acl) { return denies(acl) || acl_mismatch(acl); })) {
    settings = co_await read_acl_settings(cluster);
  }
  std::vector<std::string> warnings;
  for (const metadata::Acl& acl : acls) {
    const auto mismatch = metadata::acl_mismatch(acl, settings.super_users);
    if (!mismatch) continue;
    if (!settings.has_plugins && mismatch->certain) co_return std::unexpected(mismatch->text());
    if (!settings.has_plugins && denies(acl) && !mismatch->plausible && !literal) {
      co_return std::unexpected(
          mismatch->text() + ". If that is the name, deny it on the command line with --literal");
    }
    warnings.push_back(mismatch->text());
  }
  co_return warnings;
}

}  // namespace moldau::survey
