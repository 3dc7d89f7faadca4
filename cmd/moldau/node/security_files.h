// The folder with which a cluster is secured: an authority, a certificate for each node, and the
// settings of the user `admin`. Nodes know each other by certificates; clients log in with SASL
// over TLS. Only its owner can read the folder.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "config/properties.h"

namespace moldau::cmd {

inline constexpr int kCertificateDaysDefault = 825;

struct SecurityFolder {
  std::string path;  // absolute
  std::string admin_password;
  bool is_new = false;
  // The folder is of a release before 0.3.0, whose admin is a PLAIN user in each node's settings.
  bool has_plain_admin = false;
  std::string admin_credentials;  // as moldau.format.users takes them, the same for all nodes

  [[nodiscard]] std::string admin_settings() const { return path + "/admin.properties"; }
  [[nodiscard]] std::string admin_password_file() const { return path + "/admin-password"; }
};

struct SecurityOrder {
  std::string folder;
  std::vector<std::vector<std::string>> hosts;  // of node 1, 2, ...
  std::string bootstrap;                        // for admin.properties
  int days = kCertificateDaysDefault;
};

// Keeps the authority and the admin that are there, and issues the nodes' certificates anew.
[[nodiscard]] std::expected<SecurityFolder, std::string> write_security_folder(
    const SecurityOrder& order);
// For a node whose listeners are named CLIENTS, INTERNAL and CONTROLLER. They hold secrets.
void add_security_settings(config::Properties& settings, const SecurityFolder& folder, int node_id);
// Whole or not at all, and for its owner alone.
[[nodiscard]] std::expected<void, std::string> write_private_file(const std::string& path,
                                                                  const std::string& text);

}  // namespace moldau::cmd
