// An Allowance counts bytes for all loops of a node, where a part for each loop would be too small
// to be of use. Nobody waits here: who gets nothing refuses its caller, or asks again. Any loop.
#pragma once

#include <atomic>
#include <cstddef>
#include <utility>

namespace moldau::broker {

class Allowance {
 public:
  // Gives its bytes back when it is destroyed or assigned to.
  class Charge {
   public:
    Charge() = default;
    Charge(Charge&& other) noexcept
        : from_(std::exchange(other.from_, nullptr)), bytes_(other.bytes_) {}
    Charge& operator=(Charge&& other) noexcept {
      const Charge former(std::move(*this));
      from_ = std::exchange(other.from_, nullptr);
      bytes_ = other.bytes_;
      return *this;
    }
    ~Charge() {
      if (from_ != nullptr) from_->used_.fetch_sub(bytes_, std::memory_order_relaxed);
    }
    explicit operator bool() const { return from_ != nullptr; }
    [[nodiscard]] std::size_t bytes() const { return from_ == nullptr ? 0 : bytes_; }
    void shrink_to(std::size_t bytes) {
      if (from_ == nullptr || bytes >= bytes_) return;
      from_->used_.fetch_sub(std::exchange(bytes_, bytes) - bytes, std::memory_order_relaxed);
    }

   private:
    friend class Allowance;
    Charge(Allowance& from, std::size_t bytes) : from_(&from), bytes_(bytes) {}
    Allowance* from_ = nullptr;
    std::size_t bytes_ = 0;
  };

  // Empty when more than `most` would be used.
  [[nodiscard]] Charge try_take(std::size_t bytes, std::size_t most) {
    std::size_t before = used();
    while (before + bytes <= most) {
      if (used_.compare_exchange_weak(before, before + bytes, std::memory_order_relaxed)) {
        return {*this, bytes};
      }
    }
    return {};
  }
  [[nodiscard]] std::size_t used() const { return used_.load(std::memory_order_relaxed); }

 private:
  std::atomic<std::size_t> used_ = 0;
};

// For what is too large for the budget of one loop.
struct Overdraft {
  Allowance bytes;
  Allowance served;  // what handlers make of requests
  std::atomic<std::size_t> waiting = 0;
};

}  // namespace moldau::broker
