// Seat says which thread runs a loop. That thread takes the seat for each turn, and between two
// turns anybody may give it to another thread, without asking. So a thread that is stuck in one
// loop holds no other. What a turn has written is visible to the next, on whichever thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

namespace moldau::io::internal {

class Seat {
 public:
  enum class Taken : std::uint8_t { kNo, kAgain, kAfterHandOver };

  [[nodiscard]] std::size_t thread() const { return state_.load() >> kFlagBits; }
  [[nodiscard]] bool is_taken() const { return (state_.load() & kTaken) != 0; }

  [[nodiscard]] Taken take(std::size_t thread) {
    const std::size_t own = thread << kFlagBits;
    std::size_t state = own;
    while (!state_.compare_exchange_weak(state, own | kTaken)) {
      if ((state & ~kHandedOver) != own) return Taken::kNo;
    }
    return state == own ? Taken::kAgain : Taken::kAfterHandOver;
  }
  // By the thread that has taken it.
  void leave(std::size_t thread) { state_.store(thread << kFlagBits, std::memory_order_release); }

  // False during a turn.
  [[nodiscard]] bool hand_over(std::size_t thread) {
    std::size_t state = state_.load() & ~kTaken;
    return state_.compare_exchange_strong(state, (thread << kFlagBits) | kHandedOver);
  }

 private:
  static constexpr std::size_t kTaken = 1;
  static constexpr std::size_t kHandedOver = 2;  // and not taken since
  static constexpr unsigned kFlagBits = 2;

  std::atomic<std::size_t> state_{0};
};

}  // namespace moldau::io::internal
