// A value and, while changes of it are not yet committed, what it was before each of them. The
// latest value is what decisions rest on; the committed one is what readers see. Changes are
// settled in their order and undone in the opposite one. A plain value; any loop.
#pragma once

#include <list>
#include <optional>
#include <utility>

#include "base/assert.h"

namespace moldau::coord {

template <class T>
class Timeline {
 public:
  // Null when there is none.
  [[nodiscard]] const T* latest() const [[clang::lifetimebound]] { return get(latest_); }
  [[nodiscard]] const T* committed() const [[clang::lifetimebound]] {
    return get(before_.empty() ? latest_ : before_.front());
  }

  // To be settled or undone later.
  void change(std::optional<T> value) {
    before_.push_back(std::exchange(latest_, std::move(value)));
  }
  // A change that is committed already, as all before it.
  void load(std::optional<T> value) {
    ASSERT(before_.empty());
    latest_ = std::move(value);
  }
  void settle() {
    ASSERT(!before_.empty());
    before_.pop_front();
  }
  void undo() {
    ASSERT(!before_.empty());
    latest_ = std::move(before_.back());
    before_.pop_back();
  }

  [[nodiscard]] bool settled() const { return before_.empty(); }
  // Nothing is left to know of it.
  [[nodiscard]] bool vacant() const { return before_.empty() && !latest_; }

 private:
  [[nodiscard]] static const T* get(const std::optional<T>& value) {
    return value ? &*value : nullptr;
  }

  std::optional<T> latest_;
  std::list<std::optional<T>> before_;  // oldest first: the committed value, then uncommitted ones
};

}  // namespace moldau::coord
