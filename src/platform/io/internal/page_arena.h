// PageArena allocates blocks from one range of large pages, for buffers of direct disk I/O. It
// takes the lowest place that fits, so the same few pages are reused
// (docs/internals/decisions/0022-the-allocator.md). Any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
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

  // Allocates a block in the first `within` bytes of the arena. Returns null if no free range there
  // is large enough.
  [[nodiscard]] std::byte* take(std::size_t bytes, std::size_t within = SIZE_MAX);
  // Frees a block; `bytes` must be the size given to take(). Returns false if the block is not from
  // this arena.
  [[nodiscard]] bool give_back(void* block, std::size_t bytes);
  // Gives the pages that have no block back to the kernel.
  void trim();

  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }
  [[nodiscard]] PagePool::Use use() const;

 private:
  std::size_t bytes_max_;
  std::atomic<std::byte*> begin_ = nullptr;
  mutable std::mutex mutex_;
  std::map<std::size_t, std::size_t> free_;  // maps the end of each free range to its beginning
  std::vector<bool> resident_;               // for each page, whether it is backed by memory
  std::size_t used_bytes_ = 0;
};

}  // namespace moldau::io::internal
