// Two tagged fields of our own in a DelegationTokenRecord. The first says at which node or edge the
// token's requester had logged in with SASL/PLAIN. The second says where its owner, if that is
// somebody else, was a PLAIN user. The second is also in a forwarded CreateDelegationToken, and
// both are in a RenewDelegationToken that is sent as kTokenBinder. Kafka does not read them. Pure;
// any loop.
#pragma once

#include <string>
#include <string_view>

#include "base/ids.h"
#include "wire/login_tags.h"

namespace moldau::wire {

// The principal as which a node sends a RenewDelegationToken that does not renew the token, but
// adds the PLAIN tags that it lacks. No login yields this principal. Kafka's controllers refuse the
// request, since the principal is not among the token's renewers.
inline constexpr std::string_view kTokenBinder = "Node:plain-users";  // frozen

// Returns the PlainLogin that stands for a login at an edge (a proxy near distant clients). It
// names only the edge's principal and advertised address, because clients cannot distinguish edges
// that share both.
[[nodiscard]] inline PlainLogin login_at_edge(const std::string& principal,
                                              const std::string& address) {
  return {.node = base::BrokerId(-1), .listener = principal + "@" + address};
}

}  // namespace moldau::wire
