// Poller tells a loop which of its descriptors are ready (epoll), and lets other threads end its
// wait. A Watch is called from dispatch() with the events; it must not run foreign code there,
// only note what happened and post jobs. A watch may be removed at any time, also by another watch
// of the same batch: its pending events are dropped. One loop, but for wake().
#pragma once

#include <array>
#include <cstdint>
#include <sys/epoll.h>
#include <vector>

#include "base/time.h"
#include "io/internal/descriptor.h"
#include "rt/io_error.h"

namespace moldau::io::internal {

class Watch {
 public:
  virtual void on_ready(std::uint32_t events) = 0;

 protected:
  ~Watch() = default;
};

class Poller {
 public:
  [[nodiscard]] rt::IoResult<void> open();

  [[nodiscard]] rt::IoResult<void> add(int descriptor, Watch& watch, std::uint32_t events);
  void change(int descriptor, Watch& watch, std::uint32_t events);
  void remove(int descriptor, Watch& watch);

  // Waits until something is ready, the duration is over or wake() was called; zero only looks.
  // Another thread may add, change and remove watches meanwhile.
  void wait(base::Duration timeout);
  // Tells the watches what wait() has found.
  void dispatch();

  // Any thread: ends the current wait, or the next one.
  void wake();

 private:
  static constexpr int kEventsMax = 128;

  // An event names its descriptor and the serial number, so that it reaches no later watch.
  struct Watched {
    Watch* watch = nullptr;
    std::uint32_t serial = 0;
  };

  [[nodiscard]] int control(int operation, int descriptor, std::uint32_t events);

  Descriptor epoll_;
  Descriptor wake_;
  std::vector<Watched> watched_;  // by descriptor
  std::array<epoll_event, kEventsMax> events_{};
  int count_ = 0;
};

}  // namespace moldau::io::internal
