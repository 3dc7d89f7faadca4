// One task's share of the steps that are left to a series.
#pragma once

#include <algorithm>
#include <cstddef>

#include "serde/schema.h"

namespace moldau::serde::internal {

// `task` counts its argument down, and gives up when that is negative.
template <class Task>
[[nodiscard]] auto within(Steps& left, std::size_t own_limit, Task task) {
  const Steps granted = std::min(left, static_cast<Steps>(own_limit));
  Steps steps = granted;
  auto result = task(steps);
  left -= granted - std::max<Steps>(steps, -1);
  return result;
}

}  // namespace moldau::serde::internal
