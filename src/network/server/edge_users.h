// An edge is a proxy process that ends the TLS and SASL of distant clients. EdgeUsers is what it
// reports about its SASL/PLAIN users to the broker at the other end of each tunnel. The users
// change only when the edge starts. Values; any loop.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "base/bytes.h"
#include "base/time.h"

namespace moldau::broker {

struct EdgeUsers {
  base::Milliseconds64 uptime{0};
  std::set<std::string> addresses;  // the addresses that the edge's listeners advertise
  std::set<std::string> names;
};

[[nodiscard]] base::SharedBytes edge_users_bytes(const EdgeUsers& users);
// Decodes the result of edge_users_bytes(). Returns nullopt if the bytes are malformed, or hold too
// many names.
[[nodiscard]] std::optional<EdgeUsers> edge_users_of(base::SharedBytes bytes);

}  // namespace moldau::broker
