// How a block grows towards a size that a peer has only claimed. Memory follows the bytes that
// arrive, and the steps are counted back from the claimed size, so that little is copied.
#pragma once

#include <algorithm>
#include <cstddef>

namespace moldau::base {

inline constexpr std::size_t kBlockGrowth = 16;

// Above `arrived`, which is below `claimed`. It is `first_max` or kBlockGrowth times `arrived` at
// most.
[[nodiscard]] constexpr std::size_t next_capacity(std::size_t claimed, std::size_t arrived,
                                                  std::size_t first_max) {
  const std::size_t most = std::max(first_max, arrived * kBlockGrowth);
  while (claimed > most) claimed = (claimed + kBlockGrowth - 1) / kBlockGrowth;
  return claimed;
}

}  // namespace moldau::base
