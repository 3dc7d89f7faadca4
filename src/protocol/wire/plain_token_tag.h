// A tagged field of our own in a DelegationTokenRecord: where its requester had logged in with
// PLAIN. Kafka does not read it. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.h"
#include "wire/tag_content.h"

namespace moldau::wire {

inline constexpr std::uint32_t kPlainTokenTag = 19'862;  // frozen

struct PlainLogin {
  base::BrokerId node;
  std::string listener;
};

[[nodiscard]] inline UnknownTag plain_token_tag(const PlainLogin& login) {
  Writer out;
  out.i32(login.node.value());
  out.string(login.listener, true);
  return finish_tag(kPlainTokenTag, out);
}

[[nodiscard]] inline std::optional<PlainLogin> plain_login_in(const UnknownTags& tags) {
  const base::SharedBytes content = tag_content(tags, kPlainTokenTag);
  if (content.size() == 0) return std::nullopt;
  Reader in(content);
  return PlainLogin{.node = base::BrokerId(in.i32()),
                    .listener = std::string(in.string(true, false).value_or(""))};
}

}  // namespace moldau::wire
