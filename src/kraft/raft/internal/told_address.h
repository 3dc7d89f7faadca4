// The address that a voter tells its peers belongs to its first controller listener. While the
// voters change their listeners a peer may use another one, with another security protocol, and
// must not dial that address. Pure; any loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "raft/voter_set.h"

namespace moldau::raft::internal {

// Frozen: it precedes the host, and the usual name is left out.
[[nodiscard]] inline std::string listener_prefix(std::string_view listener) {
  return listener == "CONTROLLER" ? std::string() : std::string(listener) + "/";
}

[[nodiscard]] inline std::optional<HostPort> told_address(std::optional<HostPort> address,
                                                          std::string_view listener) {
  if (address) address->host.insert(0, listener_prefix(listener));
  return address;
}

// Nothing when it is the address of another listener.
[[nodiscard]] inline std::optional<HostPort> heard_address(std::optional<HostPort> told,
                                                           std::string_view listener) {
  const std::string prefix = listener_prefix(listener);
  if (!told || !told->host.starts_with(prefix)) return std::nullopt;
  told->host.erase(0, prefix.size());
  return told->host.contains('/') ? std::nullopt : told;
}

}  // namespace moldau::raft::internal
