// Memory that a loop uses again from one request to the next: coroutine frames, small blocks of
// bytes, and the lists of Produce and Fetch. Each block is an ordinary one of the heap, so any
// thread may give it back, also after the pool that it came from has ended. A thread without a
// pool, such as the simulator's, uses the heap. block_pool.h has the pool and its limits.
#pragma once

#include <cstddef>
#include <vector>

namespace moldau::base {

// Allocates a block. It is not inline, because a coroutine may continue on another thread while the
// compiler keeps the address of a thread-local variable.
[[nodiscard, gnu::malloc, gnu::returns_nonnull]] void* take_reused(std::size_t bytes);
// Frees a block. `bytes` must be the size that take_reused() was asked for.
void give_back_reused(void* block, std::size_t bytes) noexcept;

// A base class for a coroutine's promise, which makes the coroutine's frame use this memory.
struct ReusedFrame {
  static void* operator new(std::size_t bytes) { return take_reused(bytes); }
  static void operator delete(void* frame, std::size_t bytes) noexcept {
    give_back_reused(frame, bytes);
  }
};

template <class T>
struct ReusedAllocator {
  using value_type = T;
  using size_type = std::size_t;
  using difference_type = std::ptrdiff_t;

  ReusedAllocator() = default;
  template <class Other>
  constexpr ReusedAllocator(const ReusedAllocator<Other>& /*other*/) noexcept {}

  [[nodiscard]] T* allocate(std::size_t count) {
    static_assert(alignof(T) <= alignof(std::max_align_t));
    return static_cast<T*>(take_reused(count * sizeof(T)));
  }
  void deallocate(T* values, std::size_t count) noexcept {
    give_back_reused(values, count * sizeof(T));
  }
  friend bool operator==(const ReusedAllocator&, const ReusedAllocator&) = default;
};

template <class T>
using ReusedVector = std::vector<T, ReusedAllocator<T>>;

}  // namespace moldau::base
