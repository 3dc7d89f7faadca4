// MissingStart is the range of offsets before a leader's log start whose segment files are missing,
// although neither retention nor DeleteRecords has deleted their records. The leader sends it to
// followers in a Moldau-specific tagged field of a partition in the Fetch response. Pure; any loop.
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
// Returns the range in the tagged fields, or an empty range if the field is absent or malformed.
[[nodiscard]] MissingStart missing_start_in(const wire::UnknownTags& tags);

}  // namespace moldau::replica
