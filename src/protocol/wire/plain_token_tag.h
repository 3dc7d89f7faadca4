// Tagged fields of our own in a DelegationTokenRecord: where its requester had logged in with
// PLAIN, and where its owner, if that is somebody else, was a PLAIN user. The second is also in a
// forwarded CreateDelegationToken, and both are in a RenewDelegationToken of kTokenBinder. Kafka
// does not read them. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "wire/tag_content.h"

namespace moldau::wire {

inline constexpr std::uint32_t kPlainTokenTag = 19'862;  // frozen
inline constexpr std::uint32_t kPlainOwnerTag = 19'864;  // frozen

// No login yields this principal. Its renewal renews nothing, and adds the tags that a token lacks.
// Older controllers refuse it, since it is no renewer.
inline constexpr std::string_view kTokenBinder = "Node:plain-users";  // frozen

struct PlainLogin {
  base::BrokerId node;
  std::string listener;

  friend bool operator==(const PlainLogin&, const PlainLogin&) = default;
};

// Edges with one principal that advertise one address are the same to their clients.
[[nodiscard]] inline PlainLogin login_at_edge(const std::string& principal,
                                              const std::string& address) {
  return {.node = base::BrokerId(-1), .listener = principal + "@" + address};
}

[[nodiscard]] inline UnknownTag plain_token_tag(std::uint32_t tag, const PlainLogin& login) {
  Writer out;
  out.i32(login.node.value());
  out.string(login.listener, true);
  return finish_tag(tag, out);
}

[[nodiscard]] inline std::optional<PlainLogin> plain_login_in(const UnknownTags& tags,
                                                              std::uint32_t tag) {
  const base::SharedBytes content = tag_content(tags, tag);
  if (content.size() == 0) return std::nullopt;
  Reader in(content);
  return PlainLogin{.node = base::BrokerId(in.i32()),
                    .listener = std::string(in.string(true, false).value_or(""))};
}

}  // namespace moldau::wire
