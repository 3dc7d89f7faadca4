// Epoll is the one place where a thread of the loops sleeps. It has the descriptors of all loops
// that the thread runs, and other threads can end the wait. Any thread, but for wait().
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <sys/epoll.h>

#include "base/time.h"
#include "io/internal/descriptor.h"
#include "rt/io_error.h"

namespace moldau::io::internal {

class Epoll {
 public:
  // What the event of wake() carries. No watch has this name.
  static constexpr std::uint64_t kWakeName = ~std::uint64_t{0};

  [[nodiscard]] rt::IoResult<void> open();

  // As epoll_ctl(). The descriptor's events carry `name`.
  [[nodiscard]] rt::IoResult<void> control(int operation, int descriptor, std::uint32_t events,
                                           std::uint64_t name) const;

  // Waits until something is ready, the duration is over or wake() was called; zero only looks.
  // The events are valid until the next call.
  [[nodiscard]] std::span<const epoll_event> wait(base::Duration timeout);
  // Ends the current wait, or the next one.
  void wake() const;

 private:
  static constexpr int kEventsMax = 128;

  Descriptor epoll_;
  Descriptor wake_;
  std::array<epoll_event, kEventsMax> events_{};
};

}  // namespace moldau::io::internal
