// Lists that hold one offset for each partition of a topic. These are plain values, usable on any
// loop.
#pragma once

#include <cstddef>
#include <vector>

#include "base/ids.h"
#include "config/link_settings.h"

namespace moldau::links {

using Offsets = std::vector<base::Offset>;

// Returns the partition's offset. A partition beyond the end of the list was created later than the
// list, and gets 0.
[[nodiscard]] inline base::Offset offset_at(const Offsets& offsets, std::size_t partition) {
  return partition < offsets.size() ? offsets[partition] : base::Offset(0);
}

// Reports whether the list fits into a topic setting. A longer list is stored as an empty one.
[[nodiscard]] inline bool can_store(const Offsets& offsets) {
  return config::offsets_text(offsets).has_value();
}

}  // namespace moldau::links
