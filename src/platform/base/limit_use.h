// LimitUse is what the code that enforces a limit reports about it, for the metrics and the node's
// health reports. Refusals is where that code counts each client that it rejects.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/time.h"

namespace moldau::base {

struct LimitUse {
  std::string_view name;  // a string literal: the setting of the limit, if there is one
  // The current usage, not counting what would be evicted to make room for a new client.
  std::size_t used = 0;
  std::size_t max = 0;  // the level of `used` at which a client is first refused
  std::uint64_t refusals = 0;
  Instant last_refusal{};  // valid only if `refusals` is not 0
};

// Counts the clients that one limit has rejected. Any thread.
class Refusals {
 public:
  void note(Instant now) {
    last_.store(now);
    ++count_;
  }
  [[nodiscard]] LimitUse use(std::string_view name, std::size_t used, std::size_t max) const {
    return {name, used, max, count_.load(), last_.load()};
  }

 private:
  std::atomic<std::uint64_t> count_ = 0;
  std::atomic<Instant> last_;
};

}  // namespace moldau::base
