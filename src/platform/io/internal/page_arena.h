// PageArena cuts blocks out of one range of large pages, for bytes that a disk reads or fills where
// they lie. It takes the lowest place that fits, so the same few pages are used again and again
// (docs/internals/decisions/0022-the-allocator.md). Any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <map>
#include <mutex>
#include <vector>

#include "io/internal/page_pool.h"

namespace moldau::io::internal {

class PageArena {
 public:
  // The range is mapped at its first use.
  explicit PageArena(std::size_t bytes_max);
  PageArena(const PageArena&) = delete;
  PageArena& operator=(const PageArena&) = delete;
  ~PageArena();

  // Null when no place fits.
  [[nodiscard]] std::byte* take(std::size_t bytes);
  // With the size that was taken. False when the block is not from here.
  [[nodiscard]] bool give_back(void* block, std::size_t bytes);
  // Gives the pages that have no block back to the kernel.
  void trim();

  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }
  [[nodiscard]] PagePool::Use use() const;

 private:
  std::size_t bytes_max_;
  std::atomic<std::byte*> begin_ = nullptr;
  mutable std::mutex mutex_;
  std::map<std::size_t, std::size_t> free_;  // where each free run begins, by its end
  std::vector<bool> resident_;               // by page
  std::size_t used_bytes_ = 0;
};

}  // namespace moldau::io::internal
