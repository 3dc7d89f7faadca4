#include "server/answer_budget.h"

#include <chrono>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

// A hold that shrinks on another loop wakes nobody, nor does the end of a pass.
constexpr base::Duration kLineLookPause = std::chrono::milliseconds(20);
// For each usual batch of a response.
constexpr base::Duration kPromptTime = std::chrono::milliseconds(500);
// Between the trials of newcomers, unless one turns out to be prompt. Those who come together are
// probably alike, and a crowd of slow ones must leave room to try the next one who comes.
constexpr base::Duration kTrialPause = std::chrono::seconds(1);
constexpr base::Duration kNewcomerTime = kTrialPause / 2;

}  // namespace

// In the line until it is admitted or destroyed.
struct AnswerBudget::Waiter {
  Waiter(AnswerBudget& of, Hold& into, std::size_t wanted, Recipient* whose)
      : budget(&of),
        hold(&into),
        bytes(wanted),
        recipient(whose),
        came(of.loop_->now()),
        woken(*of.loop_),
        place(of.line_.insert(of.line_.end(), this)) {
    ++budget->waiting_;
  }
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;
  ~Waiter() {
    if (!admitted) budget->line_.erase(place);
    --budget->waiting_;
    budget->wake_lines();
  }

  void admit() {
    ASSERT(!admitted);
    admitted = true;
    budget->line_.erase(place);
    hold->set(bytes);
    woken.notify_one();
  }

  AnswerBudget* budget;
  Hold* hold;
  std::size_t bytes;
  Recipient* recipient;
  base::Instant came;
  rt::Signal woken;
  std::list<Waiter*>::iterator place;
  bool admitted = false;
};

void AnswerBudget::add(std::size_t bytes) {
  used_.store(used() + bytes, std::memory_order_relaxed);
  small_used_.store(small_used_.load(std::memory_order_relaxed) + small_part(bytes),
                    std::memory_order_relaxed);
}

void AnswerBudget::give_back(std::size_t bytes) {
  const std::size_t small = small_used_.load(std::memory_order_relaxed);
  ASSERT(bytes <= used() && small_part(bytes) <= small);
  const bool had_reserve = has_reserve();
  used_.store(used() - bytes, std::memory_order_relaxed);
  small_used_.store(small - small_part(bytes), std::memory_order_relaxed);
  if (!full() || had_reserve != has_reserve()) returned_.notify_all();
  wake_lines();
}

void AnswerBudget::wake_lines() {
  if (!line_.empty()) line_.front()->woken.notify_one();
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
  return taken() + std::min(beyond, (bytes_max_ / 2) - 1) < bytes_max_ + passed();
}

bool AnswerBudget::Hold::try_batch(std::size_t bytes) {
  if (budget_->has_line() || budget_->needs_overdraft(bytes) || !budget_->fits_batch(bytes)) {
    return false;
  }
  set(bytes);
  return true;
}

Allowance::Charge AnswerBudget::count_for_member(std::uint64_t member) {
  // A client has one, and maybe some on connections that it has given up.
  constexpr std::size_t kResponsesOfMemberMax = 4;
  if (by_member_.size() > 2 * members_after_sweep_) {
    std::erase_if(by_member_, [](const auto& entry) { return entry.second.used() == 0; });
    members_after_sweep_ = by_member_.size();
  }
  return by_member_[member].try_take(1, kResponsesOfMemberMax);
}

void AnswerBudget::note_sent(Recipient& recipient, std::size_t bytes, base::Duration time) {
  using enum Recipient::Pace;
  // The socket takes less at once, however slow its reader is.
  if (bytes <= kSmallRecordBytes) return;
  const auto batches =
      static_cast<std::int64_t>(std::max<std::size_t>(bytes / kBatchBytesUsual, 1));
  const bool prompt = time <= kPromptTime * batches;
  if (prompt && recipient.pace == kUnknown) next_trial_ = loop_->now();
  recipient.pace = prompt ? kPrompt : kSlow;
}

bool AnswerBudget::try_pass(Recipient* recipient, std::size_t bytes, base::Instant came) {
  using enum Recipient::Pace;
  if (recipient == nullptr || recipient->pace == kSlow) return false;
  if (recipient->pass.bytes() >= bytes) return true;
  // Its batch may be larger than it seemed when it passed.
  const bool had_pass = static_cast<bool>(std::exchange(recipient->pass, {}));
  Allowance& reserve = recipient->pace == kPrompt ? prompt_ : on_trial_;
  if (reserve.used() >= reserve_bytes()) return false;
  if (recipient->pace == kUnknown && !had_pass) {
    const base::Instant now = loop_->now();
    const bool is_new = now - came < kNewcomerTime;
    if (reserve.used() > 0 && (!is_new || now < next_trial_)) return false;
    if (is_new) next_trial_ = now + kTrialPause;
  }
  recipient->pass = reserve.try_take(bytes, reserve_bytes() + bytes);
  ASSERT(recipient->pass.bytes() == bytes);
  return true;
}

bool AnswerBudget::try_reserves(std::size_t bytes, Recipient* recipient) {
  if (bytes <= std::min(kSmallBytes, reserve_left())) return true;
  return !needs_overdraft(bytes) && try_pass(recipient, bytes, loop_->now());
}

// Passes go to the last ones first: they have the longest wait before them.
void AnswerBudget::admit_waiters() {
  while (!line_.empty() && fits_batch(line_.front()->bytes)) line_.front()->admit();
  for (auto behind = line_.end(); behind != line_.begin();) {
    Waiter& waiter = **std::prev(behind);
    if (try_pass(waiter.recipient, waiter.bytes, waiter.came)) {
      waiter.admit();
    } else {
      --behind;
    }
  }
}

rt::Task<bool> AnswerBudget::wait_for_batch(Hold* hold, std::size_t bytes, rt::StopToken token,
                                            Recipient* recipient) {
  if (bytes <= kSmallRecordBytes) co_return co_await wait_for_small(hold, bytes, token);
  Waiter waiter(*this, *hold, bytes, recipient);
  admit_waiters();
  while (!waiter.admitted && !token.stop_requested()) {
    // The first one looks for all.
    const bool first = line_.front() == &waiter;
    co_await waiter.woken.wait(first ? loop_->now() + kLineLookPause : base::kNever, token);
    if (!waiter.admitted && !token.stop_requested()) admit_waiters();
  }
  co_return waiter.admitted;
}

rt::Task<bool> AnswerBudget::wait_for_small(Hold* hold, std::size_t bytes, rt::StopToken token) {
  ++waiting_;
  // Small ones leave the room that a large one waits for.
  const auto fits = [&] { return bytes <= reserve_left() || (line_.empty() && fits_batch(bytes)); };
  bool wanted = co_await small_line_.acquire(1, token);
  if (wanted) {
    while (wanted && !fits()) {
      co_await small_room_.wait(loop_->now() + kLineLookPause, token);
      wanted = !token.stop_requested();
    }
    if (wanted) hold->set(bytes);
    small_line_.release(1);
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
