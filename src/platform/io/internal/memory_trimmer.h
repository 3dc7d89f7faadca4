// MemoryTrimmer gives freed heap memory back to the system when the node is quiet. The allocator
// keeps what was freed for the next frame, which is right under load (fresh pages are what costs,
// see docs/internals/decisions/0001-disk-backends.md) and wrong for hours after it. Lives on loop
// 0: looks every few seconds, and trims on a pool thread. Under a memory limit free pages count
// against that limit, so a heap that nears it keeps none, however busy the node is.
#pragma once

#include <chrono>
#include <cstddef>

#include "base/time.h"
#include "rt/loop.h"

namespace moldau::io::internal {

struct Shared;

class MemoryTrimmer {
 public:
  MemoryTrimmer(Shared& shared, rt::Loops loops);
  ~MemoryTrimmer();

  // Loop 0, around its life.
  void start();
  void stop();

 private:
  static constexpr base::Duration kLookEvery = std::chrono::seconds(5);
  // Of all loops together since the last look: above it the node is not quiet.
  static constexpr base::Duration kQuietBusyMax = kLookEvery / 10;
  // Less is not worth it.
  static constexpr std::size_t kTrimBytesMin = std::size_t{16} << 20;

  // While the heap takes less than a quarter of its limit, and while it takes more.
  static constexpr base::Duration kWatchSeldom = std::chrono::milliseconds(250);
  static constexpr base::Duration kWatchOften = std::chrono::milliseconds(20);

  struct Look : rt::Timer {
    Look(MemoryTrimmer& trimmer, void (MemoryTrimmer::*method)());
    MemoryTrimmer* owner;
    void (MemoryTrimmer::*action)();
  };
  void look();
  void watch_limit();
  [[nodiscard]] base::Duration busy() const;

  Shared* shared_;
  rt::Loops loops_;
  Look timer_;
  Look watch_;
  bool tight_ = false;
  base::Duration busy_before_{0};
};

}  // namespace moldau::io::internal
