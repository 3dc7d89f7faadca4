// Tagged fields of our own in a DelegationTokenRecord: where its requester had logged in with
// PLAIN, and where its owner, if that is somebody else, was a PLAIN user. The second is also in a
// forwarded CreateDelegationToken, and both are in a RenewDelegationToken of kTokenBinder. Kafka
// does not read them. Pure; any loop.
#pragma once

#include <string>
#include <string_view>

#include "base/ids.h"
#include "wire/login_tags.h"

namespace moldau::wire {

// No login yields this principal. Its renewal renews nothing, and adds the tags that a token lacks.
// Older controllers refuse it, since it is no renewer.
inline constexpr std::string_view kTokenBinder = "Node:plain-users";  // frozen

// Edges with one principal that advertise one address are the same to their clients.
[[nodiscard]] inline PlainLogin login_at_edge(const std::string& principal,
                                              const std::string& address) {
  return {.node = base::BrokerId(-1), .listener = principal + "@" + address};
}

}  // namespace moldau::wire
