// Lists with an offset for each partition of a topic. Values; any loop.
#pragma once

#include <cstddef>
#include <vector>

#include "base/ids.h"
#include "config/link_settings.h"

namespace moldau::links {

using Offsets = std::vector<base::Offset>;

// 0 beyond the end of the list: that partition was made later.
[[nodiscard]] inline base::Offset offset_at(const Offsets& offsets, std::size_t partition) {
  return partition < offsets.size() ? offsets[partition] : base::Offset(0);
}

// A list that is too long for a setting is stored as an empty one.
[[nodiscard]] inline bool can_store(const Offsets& offsets) {
  return config::offsets_text(offsets).has_value();
}

}  // namespace moldau::links
