// PublishedToLoops<T> is a Published<T> for a value that each request reads. A loop keeps a Copy,
// with a reference count of its own, and so writes to no memory that it shares with other loops
// until the value is replaced. One loop stores; any loop loads.
//
// No loop gets an older value than one that it has heard of from another: store() announces a value
// before it publishes it. The lock of Published orders that announcement before each load of the
// value, and a message between loops orders the load before the receiver's look at `announced_`.
// The receiver therefore sees that announcement or a later one, even with a relaxed load. The
// address is only compared, and a Copy keeps it from being used again.
#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "rt/published.h"

namespace moldau::rt {

template <class T>
class PublishedToLoops {
 public:
  using Ref = std::shared_ptr<const T>;

  // One loop. It keeps its value alive until the next load through it.
  class Copy {
    friend class PublishedToLoops;
    Ref value_;
  };

  explicit PublishedToLoops(Ref first) : announced_(first.get()), published_(std::move(first)) {}

  [[nodiscard]] Ref load() const { return published_.load(); }
  [[nodiscard]] Ref load(Copy& copy) const {
    if (copy.value_.get() != announced_.load(std::memory_order_relaxed)) {
      const auto holder = std::make_shared<const Ref>(published_.load());
      copy.value_ = Ref(holder, holder->get());
    }
    return copy.value_;
  }
  void store(Ref value) {
    announced_.store(value.get(), std::memory_order_relaxed);
    published_.store(std::move(value));
  }

 private:
  std::atomic<const T*> announced_;
  Published<T> published_;
};

}  // namespace moldau::rt
