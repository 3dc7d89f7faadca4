// FrameBudget bounds the memory that request frames of one loop may take, from the bytes that have
// arrived until their request is served. A small frame never waits. Who wants more than is free
// waits in line, and nobody can deadlock: complete requests always end and give their bytes back,
// and when hardly anything but half-read frames is left the first in line may go over the budget,
// by its one frame; the next may when that frame is whole. So may a frame of more than a quarter of
// the budget while the others keep within it: else the disk would idle while it arrives.
// Connections that have never sent a whole frame get half of the budget and wait in a line of their
// own: so those who only ever begin one do not hold up clients. A peer whose frame does not get on
// while others wait is cut off by the Server. In a container, the frames that go over the budgets
// of all loops share an Overdraft until their requests end. Units are bytes. One loop.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <utility>

#include "base/assert.h"
#include "rt/sync.h"
#include "rt/task.h"
#include "server/allowance.h"

namespace moldau::broker {

// A frame up to this size waits for nobody: it fits the block that a connection receives into.
inline constexpr std::size_t kSmallFrameBytes = std::size_t{8} << 10;

// Nor does a follower's frame up to this size: produces that hold the budget wait for its fetch.
// A full fetch of 200,000 partitions fits.
inline constexpr std::size_t kFollowerFrameBytes = std::size_t{8} << 20;

// A handler keeps state and a part of the response for each entry of its request: at least so
// many times what the entry has decoded to.
inline constexpr std::size_t kServedPerDecodedByte = 4;

class FrameBudget {
 public:
  // A frame that is larger than `overdraft_bytes` goes over the budget alone.
  FrameBudget(rt::Loop& loop, std::size_t bytes_max, Overdraft* overdraft = nullptr,
              std::size_t overdraft_bytes = 0)
      : loop_(&loop),
        bytes_max_(bytes_max),
        overdraft_(overdraft),
        overdraft_bytes_(overdraft_bytes),
        known_(loop),
        unknown_(loop),
        returned_(loop) {}

  // What one frame holds; gives all of it back when destroyed.
  class Share {
   public:
    // `known`: the connection has sent a whole frame before.
    Share(FrameBudget& budget, bool known, std::size_t small_bytes = kSmallFrameBytes)
        : budget_(&budget), known_(known), small_bytes_(small_bytes) {}
    Share(Share&& other) noexcept
        : budget_(other.budget_),
          known_(other.known_),
          small_bytes_(other.small_bytes_),
          bytes_(std::exchange(other.bytes_, 0)),
          frame_bytes_(other.frame_bytes_),
          served_bytes_(std::exchange(other.served_bytes_, 0)),
          complete_(std::exchange(other.complete_, false)),
          parked_(std::exchange(other.parked_, false)),
          over_(std::exchange(other.over_, false)),
          overdrawn_(std::move(other.overdrawn_)),
          reserved_(std::move(other.reserved_)) {
      other.moved_ = true;
    }
    Share& operator=(Share&&) = delete;
    ~Share() {
      if (!moved_) budget_->give_back(*this);
    }

    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    // It went over the budget, and its frame is not whole yet: it never waits.
    [[nodiscard]] bool over() const { return over_; }
    // The size of the whole frame, before take().
    void expect(std::size_t frame_bytes) { frame_bytes_ = frame_bytes; }
    // Adds to the share, waiting for it if need be. False when the token stopped the wait.
    rt::Task<bool> take(std::size_t bytes, rt::StopToken token);
    // The frame is whole: its request will run and end.
    void complete();
    // The request waits for what others do: nobody should wait for its bytes.
    void park();
    // Serving the parked request takes at least that much. A part of it counts like the frame, so
    // that parked_too_much() also bounds what is made of small frames.
    void weigh_parked(std::size_t served_bytes);
    // What a complete frame has decoded to, and what serving it takes in all. Never waits, so the
    // budget may be overdrawn: new frames and requests wait then.
    void add(std::size_t decoded_bytes, std::size_t served_bytes);
    // For a request that the loop's budget does not hold back. In a container, those have `most`
    // on all loops together: false when the others have left too little.
    [[nodiscard]] bool reserve(std::size_t served_bytes, std::size_t most);
    [[nodiscard]] std::size_t charged_bytes() const { return bytes_ + served_bytes_; }
    [[nodiscard]] bool is_of(const FrameBudget& budget) const { return budget_ == &budget; }
    // What a request may decode to.
    [[nodiscard]] std::size_t added_bytes_max(std::size_t most) const {
      if (!budget_->is_tight()) return most;
      const std::size_t largest = std::max(budget_->overdraft_bytes_, budget_->bytes_max_);
      return std::min(most, largest / kServedPerDecodedByte);
    }
    // Of the whole budget.
    [[nodiscard]] std::size_t free_bytes() const { return budget_->free_bytes(); }
    // Gives everything back before the end: the request has been served.
    void release();

   private:
    friend class FrameBudget;
    [[nodiscard]] bool fits(std::size_t bytes) const;
    [[nodiscard]] bool may_overlap() const;
    // As the first in line. False when the token stopped the wait.
    rt::Task<bool> wait_for(std::size_t bytes, rt::StopToken token);

    FrameBudget* budget_;
    bool known_;
    std::size_t small_bytes_;
    std::size_t bytes_ = 0;
    std::size_t frame_bytes_ = 0;
    std::size_t served_bytes_ = 0;
    bool complete_ = false;
    bool parked_ = false;
    bool over_ = false;
    bool moved_ = false;
    Allowance::Charge overdrawn_;
    Allowance::Charge reserved_;
  };

  [[nodiscard]] std::size_t used() const { return used_; }
  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }
  [[nodiscard]] std::size_t free_bytes() const {
    return used_ < bytes_max_ ? bytes_max_ - used_ : 0;
  }
  // Nobody will have to wait soon.
  [[nodiscard]] bool is_ample() const { return used_ < bytes_max_ / 2; }
  // Somebody waits for memory.
  [[nodiscard]] bool contended() const {
    return waiting_ > 0 || (is_tight() && overdraft_->waiting.load(std::memory_order_relaxed) > 0);
  }
  // Requests that are being served hold enough to wait for; long polls alone do not.
  [[nodiscard]] bool will_return() const { return complete_bytes_ > bytes_max_ / 8; }

  // The node is in a container. Only then can the next two be true.
  [[nodiscard]] bool is_tight() const { return overdraft_ != nullptr; }
  // Serving the running requests takes more than the budget: that of `next` should not start. A
  // small one does not wait for large ones.
  [[nodiscard]] bool serves_too_much(const Share& next) const {
    const bool small = next.frame_bytes_ <= kSmallFrameBytes;
    return is_tight() && served_of_small_ + (small ? 0 : served_of_large_) > bytes_max_;
  }
  // No other request should park, or nothing would be left for those that they wait for.
  [[nodiscard]] bool parked_too_much() const {
    return is_tight() && parked_bytes_ > bytes_max_ / 2;
  }
  // False when the token stopped the wait.
  [[nodiscard]] rt::ListWait returned(rt::StopToken token) { return returned_.wait(token); }

 private:
  void give_back(Share& share);
  void end_over(Share& share);
  [[nodiscard]] std::size_t& served_like(const Share& share) {
    return share.frame_bytes_ <= kSmallFrameBytes ? served_of_small_ : served_of_large_;
  }

  struct Line {
    explicit Line(rt::Loop& loop) : turn(loop, 1) {}
    rt::Semaphore turn;        // of the one that waits for returned bytes
    bool one_is_over = false;  // a share has gone over the budget
  };
  [[nodiscard]] Line& line_of(const Share& share) { return share.known_ ? known_ : unknown_; }

  rt::Loop* loop_;
  std::size_t bytes_max_;
  Overdraft* overdraft_;
  std::size_t overdraft_bytes_;
  std::size_t used_ = 0;
  // Of requests that run and have not parked.
  std::size_t served_of_small_ = 0;
  std::size_t served_of_large_ = 0;
  std::size_t parked_bytes_ = 0;
  std::size_t complete_bytes_ = 0;  // of requests that are being served
  std::size_t waiting_ = 0;         // calls of take()
  Line known_;
  Line unknown_;
  rt::Signal returned_;
};

}  // namespace moldau::broker
