// Decides whether a link overwrites a group's committed offset in a mirror topic with the group's
// offset at the source. The code does no I/O and runs on any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.h"
#include "wire/copied_offsets.h"

namespace moldau::links {

struct GroupOffset {
  base::Offset offset;
  std::string metadata;
  // True if a transaction committed this offset, or the offset that it is a copy of.
  bool transactional = false;

  friend bool operator==(const GroupOffset&, const GroupOffset&) = default;
};

// A group's committed offset in the local cluster.
struct OffsetHere {
  GroupOffset committed;
  // True if the commit has a leader epoch. The commits that a link makes have none.
  bool has_epoch = false;
  // When the offset was committed, and whether by a link. Only a read that asks for it has this.
  std::optional<wire::OffsetOrigin> origin;
};

enum class OffsetVerdict : std::uint8_t {
  // The local offset needs no change.
  kSame,
  // The link commits the source's offset.
  kCommit,
  // A consumer of the mirror has committed a higher offset, which stays.
  kReadFurther,
};

// Compares the source's offset `wanted` with the local one, which is null if the group has none.
// `wanted_before` is the source's offset when this link manager last copied it. Local commits from
// before `mirror_since` are overwritten.
[[nodiscard]] OffsetVerdict judge_offset(const GroupOffset& wanted, const OffsetHere* here,
                                         std::optional<base::Offset> wanted_before,
                                         base::Timestamp mirror_since);

}  // namespace moldau::links
