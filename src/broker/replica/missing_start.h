// A tagged field of our own in a partition of the Fetch response to a follower: the leader's log
// starts late because files are missing, and nobody has given their records up. Pure; any loop.
#pragma once

#include "base/ids.h"
#include "wire/unknown_tag.h"

namespace moldau::replica {

struct MissingStart {
  base::Offset from{0};
  base::Offset upto{0};

  [[nodiscard]] bool empty() const { return upto <= from; }
  [[nodiscard]] bool overlaps(base::Offset start, base::Offset end) const;
};

[[nodiscard]] wire::UnknownTag missing_start_tag(const MissingStart& missing);
// Empty when the field is absent or malformed.
[[nodiscard]] MissingStart missing_start_in(const wire::UnknownTags& tags);

}  // namespace moldau::replica
