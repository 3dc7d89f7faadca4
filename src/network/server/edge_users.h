// What an edge tells the broker of each link about its PLAIN users, which change only at its start.
// Values; any loop.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "base/bytes.h"
#include "base/time.h"

namespace moldau::broker {

struct EdgeUsers {
  base::Milliseconds64 uptime{0};
  std::set<std::string> addresses;  // that its listeners advertise
  std::set<std::string> names;
};

[[nodiscard]] base::SharedBytes edge_users_bytes(const EdgeUsers& users);
// Nothing for bytes that are malformed, or that hold too many names.
[[nodiscard]] std::optional<EdgeUsers> edge_users_of(base::SharedBytes bytes);

}  // namespace moldau::broker
