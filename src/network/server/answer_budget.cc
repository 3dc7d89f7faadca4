#include "server/answer_budget.h"

#include <chrono>

#include "base/assert.h"
#include "rt/sleep.h"

namespace moldau::broker {

void AnswerBudget::add(std::size_t bytes) {
  used_.store(used() + bytes, std::memory_order_relaxed);
  small_used_.store(small_used_.load(std::memory_order_relaxed) + small_part(bytes),
                    std::memory_order_relaxed);
}

void AnswerBudget::give_back(std::size_t bytes) {
  const std::size_t small = small_used_.load(std::memory_order_relaxed);
  ASSERT(bytes <= used() && small_part(bytes) <= small);
  const bool was_full = full();
  const bool had_reserve = has_reserve();
  used_.store(used() - bytes, std::memory_order_relaxed);
  small_used_.store(small - small_part(bytes), std::memory_order_relaxed);
  if (was_full && (!full() || had_reserve != has_reserve())) returned_.notify_all();
  room_.notify_one();
  small_room_.notify_one();
}

std::size_t AnswerBudget::reserve_left() const {
  const std::size_t small =
      small_used_.load(std::memory_order_relaxed) + small_held_.load(std::memory_order_relaxed);
  return reserve_bytes() - std::min(reserve_bytes(), small);
}

std::size_t AnswerBudget::small_fetch_bytes() const {
  return std::clamp(reserve_left() / 8, kSmallRecordBytes / 8, kSmallRecordBytes);
}

// What goes beyond the usual batch has to be free, but no more than half: that much may be held by
// polls that wait for more records.
bool AnswerBudget::fits_batch(std::size_t bytes) const {
  const std::size_t beyond = bytes - std::min(bytes, kBatchBytesUsual);
  return taken() + std::min(beyond, (bytes_max_ / 2) - 1) < bytes_max_;
}

bool AnswerBudget::Hold::try_batch(std::size_t bytes) {
  if (budget_->has_line() || budget_->needs_overdraft(bytes) || !budget_->fits_batch(bytes)) {
    return false;
  }
  set(bytes);
  return true;
}

rt::Task<bool> AnswerBudget::wait_for_batch(Hold* hold, std::size_t bytes, rt::StopToken token) {
  // A hold that shrinks on another loop wakes nobody.
  constexpr base::Duration kLookAgain = std::chrono::milliseconds(20);
  ++waiting_;
  const bool small = bytes <= kSmallRecordBytes;
  rt::Semaphore& line = small ? small_line_ : line_;
  rt::Signal& room = small ? small_room_ : room_;
  const auto fits = [&] {
    if (!small) return fits_batch(bytes);
    // Small ones leave the room that a large one waits for.
    return bytes <= reserve_left() || (line_.available() > 0 && fits_batch(bytes));
  };
  bool wanted = co_await line.acquire(1, token);
  if (wanted) {
    while (wanted && !fits()) {
      co_await room.wait(loop_->now() + kLookAgain, token);
      wanted = !token.stop_requested();
    }
    if (wanted) hold->set(bytes);
    line.release(1);
  }
  --waiting_;
  co_return wanted;
}

rt::Task<bool> AnswerBudget::overdraw(std::size_t bytes, Allowance::Charge* charge,
                                      rt::StopToken token) {
  // The first in each loop's line looks equally often, so no loop keeps the overdraft to itself.
  constexpr base::Duration kLookAgain = std::chrono::milliseconds(2);
  *charge = {};
  if (!needs_overdraft(bytes)) co_return true;
  // The largest responses go one at a time, and leave a quarter for the smallest, which pass them.
  const std::size_t quarter = overdraft_bytes_ / 4;
  const auto take = [&] {
    *charge = overdraft_->bytes.try_take(std::min(bytes, 3 * quarter), overdraft_bytes_);
    return static_cast<bool>(*charge);
  };
  if (bytes <= quarter && take()) co_return true;
  if (!co_await overdraft_line_.acquire(1, token)) co_return false;
  if (!take()) {
    ++overdraft_->waiting;
    while (co_await rt::sleep_for(*loop_, kLookAgain, token) && !take()) continue;
    --overdraft_->waiting;
  }
  overdraft_line_.release(1);
  co_return static_cast<bool>(*charge);
}

}  // namespace moldau::broker
