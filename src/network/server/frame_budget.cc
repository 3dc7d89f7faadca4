#include "server/frame_budget.h"

#include <algorithm>
#include <chrono>

namespace moldau::broker {

bool FrameBudget::Share::fits(std::size_t bytes) const {
  return budget_->used_ + bytes <= budget_->bytes_max_ / (known_ ? 1 : 2);
}

bool FrameBudget::Share::may_overlap() const {
  const std::size_t most = budget_->bytes_max_;
  return known_ && !budget_->is_tight() && frame_bytes_ > most / 4 &&
         budget_->used_ - bytes_ <= most;
}

rt::Task<bool> FrameBudget::Share::wait_for(std::size_t bytes, rt::StopToken token) {
  // Another loop that gives the overdraft back wakes nobody here.
  constexpr base::Duration kLookAgain = std::chrono::milliseconds(5);
  FrameBudget* budget = budget_;
  while (!fits(bytes)) {
    if ((budget->will_return() && !may_overlap()) || budget->line_of(*this).one_is_over) {
      if (!co_await budget->returned_.wait(token)) co_return false;
      continue;
    }
    if (!budget->is_tight()) break;
    // A frame that is larger than the overdraft has all of it.
    const std::size_t most = budget->overdraft_bytes_;
    overdrawn_ = budget->overdraft_->bytes.try_take(std::min(frame_bytes_, most), most);
    if (overdrawn_) break;
    ++budget->overdraft_->waiting;
    co_await budget->returned_.wait(budget->loop_->now() + kLookAgain, token);
    --budget->overdraft_->waiting;
    if (token.stop_requested()) co_return false;
  }
  co_return true;
}

rt::Task<bool> FrameBudget::Share::take(std::size_t bytes, rt::StopToken token) {
  const bool small = bytes_ + bytes <= small_bytes_;
  Line& line = budget_->line_of(*this);
  const bool someone_waits = line.turn.available() == 0;
  if (!small && !over_ && (!fits(bytes) || someone_waits)) {
    ++budget_->waiting_;
    bool stopped = !co_await line.turn.acquire(1, token);
    if (!stopped) {
      stopped = !co_await wait_for(bytes, token);
      line.turn.release(1);
    }
    --budget_->waiting_;
    if (stopped) co_return false;
    // Those behind it go on as soon as they fit, however long its frame takes.
    if (!fits(bytes)) over_ = line.one_is_over = true;
  }
  budget_->used_ += bytes;
  bytes_ += bytes;
  co_return !token.stop_requested();
}

void FrameBudget::Share::complete() {
  ASSERT(!complete_);
  complete_ = true;
  budget_->complete_bytes_ += bytes_;
  budget_->end_over(*this);
}

void FrameBudget::Share::add(std::size_t decoded_bytes, std::size_t served_bytes) {
  ASSERT(complete_);
  bytes_ += decoded_bytes;
  budget_->used_ += decoded_bytes;
  budget_->complete_bytes_ += decoded_bytes;
  served_bytes_ += served_bytes;
  budget_->served_like(*this) += served_bytes;
}

bool FrameBudget::Share::reserve(std::size_t served_bytes, std::size_t most) {
  if (!budget_->is_tight() || reserved_.bytes() >= served_bytes) return true;
  reserved_ = {};
  reserved_ = budget_->overdraft_->served.try_take(served_bytes, most);
  return static_cast<bool>(reserved_);
}

void FrameBudget::Share::park() {
  ASSERT(complete_);
  complete_ = false;
  budget_->complete_bytes_ -= bytes_;
  budget_->served_like(*this) -= served_bytes_;
  parked_ = true;
  budget_->parked_bytes_ += bytes_;
  budget_->returned_.notify_all();
}

void FrameBudget::Share::weigh_parked(std::size_t served_bytes) {
  constexpr std::size_t kServedPerParkedByte = 8;
  ASSERT(parked_);
  served_bytes_ = std::max(served_bytes_, served_bytes);
  const std::size_t more = std::max(bytes_, served_bytes_ / kServedPerParkedByte) - bytes_;
  bytes_ += more;
  budget_->used_ += more;
  budget_->parked_bytes_ += more;
}

void FrameBudget::Share::release() {
  budget_->give_back(*this);
  bytes_ = 0;
  complete_ = false;
}

void FrameBudget::end_over(Share& share) {
  if (!std::exchange(share.over_, false)) return;
  line_of(share).one_is_over = false;
  returned_.notify_all();
}

void FrameBudget::give_back(Share& share) {
  ASSERT(used_ >= share.bytes_);
  used_ -= share.bytes_;
  if (share.complete_) complete_bytes_ -= share.bytes_;
  if (std::exchange(share.parked_, false)) parked_bytes_ -= share.bytes_;
  if (share.complete_) served_like(share) -= share.served_bytes_;
  share.served_bytes_ = 0;
  share.reserved_ = {};
  share.overdrawn_ = {};
  end_over(share);
  returned_.notify_all();
}

}  // namespace moldau::broker
