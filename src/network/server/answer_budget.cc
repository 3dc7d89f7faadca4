#include "server/answer_budget.h"

#include <chrono>

#include "rt/sleep.h"

namespace moldau::broker {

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
  bool wanted = co_await line_.acquire(1, token);
  if (wanted) {
    while (wanted && !fits_batch(bytes)) {
      co_await room_.wait(loop_->now() + kLookAgain, token);
      wanted = !token.stop_requested();
    }
    if (wanted) hold->set(bytes);
    line_.release(1);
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
