// The requests about ACLs and SCRAM users that the commands and the web console both send. One
// loop.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/secret.h"
#include "client/cluster.h"
#include "metadata/acl.h"
#include "security/scram.h"
#include "wire/create_acls_request.h"
#include "wire/plain_users.h"

namespace moldau::survey {

// `what` failed; the error says what the cluster or the caller lacks.
[[nodiscard]] client::ClientError acl_refusal(const std::string& what, wire::ErrorCode code,
                                              const std::optional<std::string>& message);
[[nodiscard]] wire::CreateAclsRequest acl_creations(const std::vector<metadata::Acl>& acls);
rt::Task<client::ClientResult<std::set<metadata::Acl>>> read_acls(
    client::Cluster* cluster, std::vector<metadata::AclFilter> filters);

// What decides beside the ACLs.
struct AclSettings {
  std::vector<std::string> super_users;
  bool open_without_acls = false;
  std::string region_bindings;
  bool has_plugins = false;        // of Apache Kafka, which may match principals by other rules
  std::vector<std::string> notes;  // about what could not be read
};
rt::Task<AclSettings> read_acl_settings(client::Cluster* cluster);

// Fails with a sentence if one of the ACLs can match nothing, or if a denial has a name that reads
// as a list or a pattern and is not meant `literal`. Otherwise returns the warnings.
rt::Task<std::expected<std::vector<std::string>, std::string>> check_new_acls(
    client::Cluster* cluster, std::vector<metadata::Acl> acls, bool literal);

template <class Message>
[[nodiscard]] Message acl_filter_message(const metadata::AclFilter& filter) {
  Message message;
  message.resource_type_filter = static_cast<std::int8_t>(filter.type);
  message.pattern_type_filter = static_cast<std::int8_t>(filter.pattern);
  message.resource_name_filter = filter.name;
  message.principal_filter = filter.principal;
  message.host_filter = filter.host;
  message.operation = static_cast<std::int8_t>(filter.operation);
  message.permission_type = static_cast<std::int8_t>(filter.permission);
  return message;
}

[[nodiscard]] std::unexpected<client::ClientError> user_refusal(
    const std::string& what, wire::ErrorCode code, const std::optional<std::string>& message);

// Of the broker that responds; all of them when `name` is empty. None when the caller may not
// describe the cluster, or the broker is Kafka.
rt::Task<std::vector<wire::PlainUser>> plain_users(client::Cluster* cluster, std::string name);

// A request may name a user only once, so there is one for each mechanism. The password is
// stretched here, off the loop, and is not sent.
rt::Task<client::ClientResult<void>> set_scram_password(client::Cluster* cluster, std::string user,
                                                        security::ScramMechanism mechanism,
                                                        base::Secret password,
                                                        std::int32_t iterations);
// False when the user has none.
rt::Task<client::ClientResult<bool>> delete_scram_password(client::Cluster* cluster,
                                                           std::string user,
                                                           security::ScramMechanism mechanism);

}  // namespace moldau::survey
