// Whether a group's offset in a mirror gives way to the one at the source. Pure; any loop.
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
  bool transactional = false;  // a transaction has committed it, or its original

  friend bool operator==(const GroupOffset&, const GroupOffset&) = default;
};

struct OffsetHere {
  GroupOffset committed;
  bool has_epoch = false;                    // a link's commits have none
  std::optional<wire::OffsetOrigin> origin;  // a coordinator of 0.3.0 tells none
};

enum class OffsetVerdict : std::uint8_t {
  kSame,
  kCommit,
  kReadFurther,  // a consumer has committed it in this mirror, and it stays
};

// `wanted_before`: the source's offset at this manager's last copy.
[[nodiscard]] OffsetVerdict judge_offset(const GroupOffset& wanted, const OffsetHere* here,
                                         std::optional<base::Offset> wanted_before,
                                         base::Timestamp mirror_since);

}  // namespace moldau::links
