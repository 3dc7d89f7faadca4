// Writes and reads the users of an edge.
#include "server/edge_users.h"

#include <utility>

#include "wire/reader.h"
#include "wire/writer.h"

namespace moldau::broker {

base::SharedBytes edge_users_bytes(const EdgeUsers& users) {
  wire::Writer out;
  out.i64(users.uptime.count());
  for (const auto* texts : {&users.addresses, &users.names}) {
    out.u32(static_cast<std::uint32_t>(texts->size()));
    for (const std::string& text : *texts) out.string(text, true);
  }
  return out.finish().value_or(base::ByteChain()).flatten();
}

std::optional<EdgeUsers> edge_users_of(base::SharedBytes bytes) {
  // More than a file of settings can hold.
  constexpr std::uint32_t kEdgeUsersMax = 100'000;
  wire::Reader in(std::move(bytes));
  EdgeUsers users;
  users.uptime = base::Milliseconds64(in.i64());
  for (auto* texts : {&users.addresses, &users.names}) {
    std::uint32_t left = in.u32();
    if (left > kEdgeUsersMax) return std::nullopt;
    for (; left > 0 && in.ok(); --left) texts->emplace(in.string(true, false).value_or(""));
  }
  if (!in.ok() || users.uptime.count() < 0) return std::nullopt;
  return users;
}

}  // namespace moldau::broker
