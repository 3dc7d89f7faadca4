// Who may do what on a node, and what is written down about it: the authorizer, the audit trail,
// and what HTTP gives away. Values; any loop.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::config {

inline constexpr std::string_view kStandardAuthorizer =
    "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

struct AccessSettings {
  bool acls = false;  // the authorizer is on
  std::vector<std::string> super_users;
  bool open_without_acls = false;
  // They serve super users before the ACLs are loaded. Upper case.
  std::vector<std::string> early_listeners;
  std::int32_t acls_max = 0;

  bool audit = false;
  std::string audit_file;       // empty: none
  std::int32_t audit_rate = 0;  // entries a second, of each kind on each core

  std::string link_key_file;  // empty: the credentials of links are stored as they are

  bool http_data = false;            // /v1 without logins, to other machines too
  bool http_data_localhost = false;  // the same, if the request names this machine
  bool console_write = false;        // the web console may change the cluster
  bool http_metrics_login = false;   // /metrics needs Describe on the cluster
};

// The principals of a value of super.users.
[[nodiscard]] std::vector<std::string> parse_super_users(std::string_view text);

}  // namespace moldau::config
