// Poller tells a loop which of its descriptors are ready. It keeps them in the Epoll of the thread
// that runs the loop, and takes them along to another thread. A Watch is called from dispatch()
// with the events; it must not run foreign code there, only note what happened and post jobs. After
// a move it hears again of whatever is ready. A watch may be removed at any time, also by another
// watch of the same batch: its pending events are dropped. One loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "io/internal/epoll.h"
#include "rt/io_error.h"

namespace moldau::io::internal {

class Watch {
 public:
  virtual void on_ready(std::uint32_t events) = 0;

 protected:
  ~Watch() = default;

 private:
  friend class Poller;
  std::uint32_t poller_slot_ = 0;
};

class Poller {
 public:
  Poller(std::size_t loop, const Epoll& epoll);

  // The loop to which an event of a watch belongs.
  [[nodiscard]] static std::size_t loop_of(const epoll_event& event) {
    return event.data.u64 >> (kSlotBits + kSerialBits);
  }

  // A watch has one descriptor.
  [[nodiscard]] rt::IoResult<void> add(int descriptor, Watch& watch, std::uint32_t events);
  void change(int descriptor, Watch& watch, std::uint32_t events);
  void remove(int descriptor, Watch& watch);

  // Takes all watches to that Epoll, which may be the present one. Events that were found before
  // count no more. If the kernel refuses a watch, that one is deaf until a later call succeeds.
  [[nodiscard]] rt::IoResult<void> move_to(const Epoll& epoll);
  // Tries the refused watches of move_to() again.
  [[nodiscard]] rt::IoResult<void> register_missing();

  void dispatch(std::span<const epoll_event> events);

 private:
  // An event names its loop, its slot and the slot's serial number, so that it reaches no later
  // watch.
  static constexpr unsigned kSlotBits = 26;
  static constexpr unsigned kSerialBits = 26;
  static constexpr std::uint64_t kSlotMask = (std::uint64_t{1} << kSlotBits) - 1;
  static constexpr std::uint64_t kSerialMask = (std::uint64_t{1} << kSerialBits) - 1;

  struct Slot {
    Watch* watch = nullptr;
    int descriptor = -1;
    std::uint32_t events = 0;
    std::uint32_t serial = 0;
    bool registered = false;
  };

  [[nodiscard]] std::uint64_t name_of(std::uint32_t slot) const;
  [[nodiscard]] std::uint32_t slot_of(int descriptor, const Watch& watch) const;
  [[nodiscard]] rt::IoResult<void> control(int operation, std::uint32_t slot) const;
  void unregister(std::uint32_t slot);

  const std::uint64_t loop_;
  const Epoll* epoll_;
  std::vector<Slot> slots_;
  std::vector<std::uint32_t> free_slots_;
};

}  // namespace moldau::io::internal
