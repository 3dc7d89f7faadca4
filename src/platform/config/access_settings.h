// The settings that say who may do what on a node, and what is recorded about it: the authorizer,
// the audit trail, and what the HTTP listener exposes. Values; any loop.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/secret.h"

namespace moldau::config {

inline constexpr std::string_view kStandardAuthorizer =
    "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

struct AccessSettings {
  bool acls = false;  // the authorizer is on
  std::vector<std::string> super_users;
  bool open_without_acls = false;
  // The names, in upper case, of the listeners that serve super users before the ACLs are loaded.
  std::vector<std::string> early_listeners;
  std::int32_t acls_max = 0;

  bool audit = false;
  std::string audit_file;       // the path of the audit file; empty if there is none
  std::int32_t audit_rate = 0;  // the limit on entries a second, for each kind and core

  // The file with the keys that encrypt the credentials of cluster links. If empty, they are stored
  // as they are.
  std::string link_key_file;

  bool http_data = false;            // serve /v1 without a login, also to other machines
  bool http_data_localhost = false;  // serve /v1 without a login if the request names this machine
  bool console_write = false;        // the web console may change the cluster
  bool http_metrics_login = false;   // /metrics needs Describe on the cluster
  base::Secret http_metrics_token;   // opens all of /metrics, and nothing else; may be empty
};

// Returns the principals in a value of super.users.
[[nodiscard]] std::vector<std::string> parse_super_users(std::string_view text);

}  // namespace moldau::config
