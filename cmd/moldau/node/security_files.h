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

  [[nodiscard]] std::string admin_settings() const { return path + "/admin.properties"; }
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
// For a node whose listeners are named CLIENTS, INTERNAL and CONTROLLER. They hold a password.
void add_security_settings(config::Properties& settings, const SecurityFolder& folder, int node_id);
// Whole or not at all, and for its owner alone.
[[nodiscard]] std::expected<void, std::string> write_private_file(const std::string& path,
                                                                  const std::string& text);

}  // namespace moldau::cmd
