// A range of offsets. The wire names the last offset of a range; here it is always the end. Pure.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace moldau::share {

struct Offsets {
  base::Offset first;
  base::Offset end;  // exclusive

  [[nodiscard]] std::int64_t size() const { return end - first; }
  [[nodiscard]] bool contains(base::Offset offset) const { return first <= offset && offset < end; }
  friend bool operator==(const Offsets&, const Offsets&) = default;
};

}  // namespace moldau::share
