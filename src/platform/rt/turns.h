// Turns is a semaphore that lets `all` tasks work at a time, and is fair among the principals for
// whom they work (see Bill). At most `each` tasks of one principal work or wait in the shared
// queue, so other principals never wait behind all of its tasks. One loop.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <utility>

#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::rt {

class Turns {
  // Releases one unit. It keeps the semaphore alive, which a simulated crash may otherwise destroy
  // first.
  struct Release {
    std::shared_ptr<Semaphore> kept;
    void operator()(Semaphore* line) const { line->release(1); }
  };
  using Unit = std::unique_ptr<Semaphore, Release>;

 public:
  // The right to work, which ends when the Turn is destroyed. It converts to false if the token
  // stopped the wait.
  struct Turn {
    Unit own;
    Unit common;
    explicit operator bool() const { return common != nullptr; }
  };

  explicit Turns(Loop& loop, std::size_t all = 1, std::size_t each = 1)
      : loop_(&loop), each_(each), common_(std::make_shared<Semaphore>(loop, all)) {}

  Task<Turn> take(StopToken token = {}) {
    Turn turn;
    const base::PoolOwner owner = owner_of(co_await CurrentBill());
    if (owner != base::PoolOwner::kNobody) {
      const std::shared_ptr<Semaphore> own = line_of(owner);
      if (!co_await own->acquire(1, token)) co_return turn;
      turn.own = Unit(own.get(), Release{own});
    }
    if (co_await common_->acquire(1, token)) turn.common = Unit(common_.get(), Release{common_});
    co_return turn;
  }

 private:
  std::shared_ptr<Semaphore> line_of(base::PoolOwner owner) {
    if (auto line = lines_[owner].lock()) return line;
    std::erase_if(lines_, [](const auto& each) { return each.second.expired(); });
    auto line = std::make_shared<Semaphore>(*loop_, each_);
    lines_[owner] = line;
    return line;
  }

  Loop* loop_;
  std::size_t each_;
  std::shared_ptr<Semaphore> common_;
  std::map<base::PoolOwner, std::weak_ptr<Semaphore>> lines_;
};

}  // namespace moldau::rt
