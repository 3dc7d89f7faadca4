// AnswerBudget counts the bytes of the answers to one loop's connections that no peer has taken
// yet, and of the records that are on their way into such answers, from whichever loop or tunnel.
// Each fetch may take a part of what is left of half of it, and kFetchBytesMin in any case until
// all of it is taken; then fetches wait in line. So those who take much leave room for the others,
// and those who take little do not starve them either. When the answers fill all of it, clients'
// requests do not start until there is room again, and a connection that holds answers which do not
// move is closed (Server). Small answers and reads have a reserve of a quarter more, and a line of
// their own: they wait only for each other, and a socket soon takes them. Two more quarters let
// large reads pass the line: one for recipients that are prompt, and one to try unknown ones. What
// they hold does not count against those in line. In a container, responses that are large for one
// loop also share the node's Overdraft, from before they are built until they are sent. One loop,
// but for what says otherwise.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <list>
#include <map>

#include "rt/sync.h"
#include "rt/task.h"
#include "server/allowance.h"
#include "server/recipient.h"

namespace moldau::broker {

class AnswerBudget {
 public:
  static constexpr std::size_t kFetchBytesMin = std::size_t{256} << 10;
  // A fetch may read a first batch of this size without asking for it: Kafka's default
  // message.max.bytes.
  static constexpr std::size_t kBatchBytesUsual = (std::size_t{1} << 20) + 12;
  // An answer of this size may come from the reserve, and this much of it may be records.
  static constexpr std::size_t kSmallBytes = std::size_t{192} << 10;
  static constexpr std::size_t kSmallRecordBytes = std::size_t{128} << 10;

  AnswerBudget(rt::Loop& loop, std::size_t bytes_max, Overdraft* overdraft = nullptr,
               std::size_t overdraft_bytes = 0)
      : loop_(&loop),
        bytes_max_(bytes_max),
        overdraft_(overdraft),
        overdraft_bytes_(overdraft_bytes),
        small_line_(loop, 1),
        overdraft_line_(loop, 1),
        returned_(loop),
        small_room_(loop) {}

  // Any loop, down to fetch_bytes_max().
  [[nodiscard]] std::size_t used() const { return used_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::size_t taken() const { return used() + held_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }
  [[nodiscard]] bool full() const { return used() > bytes_max_ + passed(); }
  // Responses whose size nobody knew have gone a quarter beyond that.
  [[nodiscard]] bool overfull() const { return used() > bytes_max_ + reserve_bytes() + passed(); }
  // It will be full once the reads that have had their turn arrive.
  [[nodiscard]] bool is_promised() const { return taken() > bytes_max_ + passed(); }
  // Small answers do not fill their reserve, however full the rest is.
  [[nodiscard]] bool has_reserve() const {
    return small_used_.load(std::memory_order_relaxed) < reserve_bytes();
  }
  // Nobody will have to wait soon.
  [[nodiscard]] bool is_ample() const { return taken() <= bytes_max_ / 2; }
  // Somebody waits for room.
  [[nodiscard]] bool contended() const {
    return has_line() ||
           (overdraft_ != nullptr && overdraft_->waiting.load(std::memory_order_relaxed) > 0);
  }
  // A fetch may read without waiting in line.
  [[nodiscard]] bool has_room() const { return taken() < bytes_max_ && !has_line(); }
  // What one fetch may read once there is room. A reader that asks much of a single partition is
  // far away, and waits a round trip for each fetch: it gets more, unless memory is short.
  [[nodiscard]] std::size_t fetch_bytes_max(std::size_t of_one_partition = 0) const {
    const std::size_t half = bytes_max_ / 2;
    const std::size_t left = half - std::min(half, taken());
    const std::size_t far = bytes_max_ < kFarFetchesFrom ? 0 : left / 3 * 2;
    return std::max({left / kFetchPart, std::min(of_one_partition, far), kFetchBytesMin});
  }

  // What a fetch that has found no room reads from the reserve, before it knows the size of its
  // batch. It shrinks as the reserve fills, so that slow consumers of small batches leave room.
  [[nodiscard]] std::size_t small_fetch_bytes() const;

  // The response to a member repeats what its group has stored, and must not wait for room. So a
  // member has only a few under way: the result counts one, and is empty beyond them.
  [[nodiscard]] Allowance::Charge count_for_member(std::uint64_t member);

  // One answer each.
  void add(std::size_t bytes);
  void give_back(std::size_t bytes);

  // What has been read, or is about to be read, until it is part of an answer. Made and destroyed
  // on the budget's loop.
  class Hold {
   public:
    explicit Hold(AnswerBudget& budget) : budget_(&budget) {}
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;
    ~Hold() {
      set(0);
      budget_->wake_lines();
    }
    // Any loop, one at a time.
    void set(std::size_t bytes) {
      if (bytes == bytes_) return;
      budget_->held_.fetch_add(bytes - bytes_, std::memory_order_relaxed);
      budget_->small_held_.fetch_add(small_part(bytes) - small_part(bytes_),
                                     std::memory_order_relaxed);
      bytes_ = bytes;
    }
    // Sets it to a batch of that size, unless it would have to wait for that.
    [[nodiscard]] bool try_batch(std::size_t bytes);
    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    [[nodiscard]] const AnswerBudget& budget() const { return *budget_; }

   private:
    AnswerBudget* budget_;
    std::size_t bytes_ = 0;
  };

  // Waits in line until there is room, and sets the hold to a batch of that size. One of at most
  // kSmallRecordBytes passes the larger ones, and so does a recipient that gets a pass. False when
  // the token stopped the wait.
  rt::Task<bool> wait_for_batch(Hold* hold, std::size_t bytes, rt::StopToken token,
                                Recipient* recipient = nullptr);
  // Whether a response of that size may come although there is no room: from the reserve for small
  // ones, or by a pass, which the recipient then has.
  [[nodiscard]] bool try_reserves(std::size_t bytes, Recipient* recipient);
  // The recipient has needed that time to take so many bytes.
  void note_sent(Recipient& recipient, std::size_t bytes, base::Duration time);
  // Replaces `charge` by what a response of that size needs of the overdraft. It comes before any
  // wait for this loop's room. False when the token stopped the wait.
  rt::Task<bool> overdraw(std::size_t bytes, Allowance::Charge* charge, rt::StopToken token);
  [[nodiscard]] bool needs_overdraft(std::size_t bytes) const {
    return overdraft_ != nullptr && bytes > std::max(bytes_max_ / 2, kBatchBytesUsual);
  }
  // Look at full() and has_reserve() again after it. False when the token stopped the wait.
  [[nodiscard]] rt::ListWait returned(rt::StopToken token) { return returned_.wait(token); }

 private:
  static constexpr std::size_t kFetchPart = 4;
  static constexpr std::size_t kFarFetchesFrom = std::size_t{16} << 20;

  struct Waiter;

  rt::Task<bool> wait_for_small(Hold* hold, std::size_t bytes, rt::StopToken token);
  void admit_waiters();
  void wake_lines();
  [[nodiscard]] bool try_pass(Recipient* recipient, std::size_t bytes, base::Instant came);
  [[nodiscard]] std::size_t passed() const { return prompt_.used() + on_trial_.used(); }
  [[nodiscard]] bool has_line() const {
    return full() || waiting_.load(std::memory_order_relaxed) > 0;
  }
  [[nodiscard]] bool fits_batch(std::size_t bytes) const;
  [[nodiscard]] static std::size_t small_part(std::size_t bytes) {
    return bytes <= kSmallBytes ? bytes : 0;
  }
  [[nodiscard]] std::size_t reserve_bytes() const { return bytes_max_ / 4; }
  [[nodiscard]] std::size_t reserve_left() const;

  rt::Loop* loop_;
  std::size_t bytes_max_;
  Overdraft* overdraft_;
  std::size_t overdraft_bytes_;
  std::atomic<std::size_t> used_ = 0;
  std::atomic<std::size_t> held_ = 0;
  std::atomic<std::size_t> small_used_ = 0;  // of used_
  std::atomic<std::size_t> small_held_ = 0;  // of held_
  std::atomic<std::size_t> waiting_ = 0;
  Allowance prompt_;
  Allowance on_trial_;
  base::Instant next_trial_;
  std::map<std::uint64_t, Allowance> by_member_;
  std::size_t members_after_sweep_ = 0;
  std::list<Waiter*> line_;  // of large reads
  rt::Semaphore small_line_;
  rt::Semaphore overdraft_line_;
  rt::Signal returned_;
  rt::Signal small_room_;  // for the first in its line
};

}  // namespace moldau::broker
