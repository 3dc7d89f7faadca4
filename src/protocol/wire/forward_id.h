// A tagged field of our own in the Envelope request. All attempts to forward one request of a
// client have the same id, so that the controller executes only one. Kafka neither sends nor reads
// it. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "base/uuid.h"
#include "wire/tag_content.h"

namespace moldau::wire {

// Frozen, as is the content.
inline constexpr std::uint32_t kForwardIdTag = 19'832;

struct ForwardId {
  base::Uuid id;
  // The records of an earlier attempt would lie above this offset. kNoOffset in the first attempt.
  base::Offset repeats_after = base::kNoOffset;
};

[[nodiscard]] inline UnknownTag forward_id_tag(const ForwardId& forward) {
  Writer out;
  out.uuid(forward.id);
  out.i64(forward.repeats_after.value());
  return finish_tag(kForwardIdTag, out);
}

[[nodiscard]] inline std::optional<ForwardId> forward_id_in(const UnknownTags& tags) {
  const base::SharedBytes content = tag_content(tags, kForwardIdTag);
  if (content.size() < sizeof(base::Uuid) + sizeof(std::int64_t)) return std::nullopt;
  Reader in(content);
  return ForwardId{.id = in.uuid(), .repeats_after = base::Offset(in.i64())};
}

}  // namespace moldau::wire
