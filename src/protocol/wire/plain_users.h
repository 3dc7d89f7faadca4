// A tagged field of our own in DescribeUserScramCredentials. An empty one in the request asks for
// the node's PLAIN users, which the same field of the response lists. Kafka ignores it. Any loop.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "wire/login_tags.h"
#include "wire/reader.h"

namespace moldau::wire {

// Returns no bytes if a string is too long for the protocol.
[[nodiscard]] inline base::SharedBytes plain_users_field(const std::vector<PlainUser>& users) {
  for (const auto& [name, listener, source] : users) {
    if (std::max({name.size(), listener.size(), source.size()}) > kStringBytesMax) return {};
  }
  return plain_users_body_tag({.users = users}).bytes;
}

// Returns the users before the first malformed one.
[[nodiscard]] inline std::vector<PlainUser> plain_users_in(base::SharedBytes field) {
  const UnknownTags tags{{.tag = kPlainUsersTag, .bytes = std::move(field)}};
  return plain_users_body_in(tags).value_or(PlainUsersBody()).users;
}

}  // namespace moldau::wire
