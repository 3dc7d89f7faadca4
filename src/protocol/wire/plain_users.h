// A tagged field of our own in DescribeUserScramCredentials. An empty one in the request asks for
// the node's PLAIN users, which the same field of the response lists. Kafka ignores it. Any loop.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "wire/reader.h"
#include "wire/writer.h"

namespace moldau::wire {

inline constexpr std::uint32_t kPlainUsersTag = 19'860;  // frozen

struct PlainUser {
  std::string name;
  std::string listener;
  std::string source;  // the setting that holds the password, in words
};

[[nodiscard]] inline base::SharedBytes plain_users_field(const std::vector<PlainUser>& users) {
  Writer out;
  out.i32(static_cast<std::int32_t>(users.size()));
  for (const PlainUser& user : users) {
    out.string(user.name, true);
    out.string(user.listener, true);
    out.string(user.source, true);
  }
  return out.finish().value_or(base::ByteChain()).flatten();
}

// Those before the first that is malformed.
[[nodiscard]] inline std::vector<PlainUser> plain_users_in(base::SharedBytes field) {
  Reader in(std::move(field));
  std::vector<PlainUser> users;
  for (std::int32_t left = in.i32(); left > 0; --left) {
    PlainUser user;
    user.name = in.string(true, false).value_or("");
    user.listener = in.string(true, false).value_or("");
    user.source = in.string(true, false).value_or("");
    if (!in.ok()) break;
    users.push_back(std::move(user));
  }
  return users;
}

}  // namespace moldau::wire
