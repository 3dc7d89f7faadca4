// A limit of bytes a second that all loops of a node share.
#pragma once

#include <cstddef>

#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::tiering {

class Pace {
 public:
  // Returns when so many bytes may move, or when the token stops.
  [[nodiscard]] virtual rt::Task<> admit(std::size_t bytes, rt::StopToken token) = 0;

 protected:
  ~Pace() = default;
};

}  // namespace moldau::tiering
