#include "server/answer_budget.h"

#include <chrono>

namespace moldau::broker {

rt::Task<bool> AnswerBudget::wait_for_batch(Hold* hold, rt::StopToken token) {
  // A hold that shrinks on another loop wakes nobody.
  constexpr base::Duration kLookAgain = std::chrono::milliseconds(20);
  ++waiting_;
  bool wanted = co_await line_.acquire(1, token);
  if (wanted) {
    while (wanted && taken() >= bytes_max_) {
      co_await room_.wait(loop_->now() + kLookAgain, token);
      wanted = !token.stop_requested();
    }
    if (wanted) hold->set(kBatchBytesUsual);
    line_.release(1);
  }
  --waiting_;
  co_return wanted;
}

}  // namespace moldau::broker
