// A tagged field of our own in a partition of AlterPartition: the leader has found that a follower
// has more than itself, and asks the controller to elect that one. Kafka passes over it. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "wire/tag_content.h"

namespace moldau::wire {

// Frozen, as is the content.
inline constexpr std::uint32_t kSuccessorTag = 19'981;

struct Successor {
  base::BrokerId broker;
  base::BrokerEpoch epoch;  // of the process that has shown its log
  bool committed = true;    // false: its further records may be a tail that nobody was told of
};

[[nodiscard]] inline UnknownTag successor_tag(const Successor& successor) {
  Writer out;
  out.i32(successor.broker.value());
  out.i64(successor.epoch.value());
  out.i8(successor.committed ? 1 : 0);
  return finish_tag(kSuccessorTag, out);
}

[[nodiscard]] inline std::optional<Successor> successor_in(const UnknownTags& tags) {
  const base::SharedBytes content = tag_content(tags, kSuccessorTag);
  if (content.size() < sizeof(std::int32_t) + sizeof(std::int64_t)) return std::nullopt;
  Reader in(content);
  Successor successor{.broker = base::BrokerId(in.i32()), .epoch = base::BrokerEpoch(in.i64())};
  if (in.remaining() > 0) successor.committed = in.i8() != 0;
  return successor;
}

}  // namespace moldau::wire
