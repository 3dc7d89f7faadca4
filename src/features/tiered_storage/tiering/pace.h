// Pace is a throttle in bytes per second that all loops of a node share.
#pragma once

#include <cstddef>

#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::tiering {

class Pace {
 public:
  // Returns when this many bytes may be transferred, or when the token is stopped.
  [[nodiscard]] virtual rt::Task<> admit(std::size_t bytes, rt::StopToken token) = 0;

 protected:
  ~Pace() = default;
};

}  // namespace moldau::tiering
