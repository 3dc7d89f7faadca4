// PagePool makes large blocks out of pages of 2 MiB that earlier blocks have used, by moving these
// pages side by side in the address space. So it never holds more than was in use at one time,
// whatever the sizes were, and a reused page is neither cleared nor faulted in again
// (docs/internals/decisions/0022-the-allocator.md). Any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <map>
#include <mutex>
#include <vector>

namespace moldau::io::internal {

class PagePool {
 public:
  static constexpr std::size_t kPageBytes = std::size_t{2} << 20;

  PagePool() = default;
  PagePool(const PagePool&) = delete;
  PagePool& operator=(const PagePool&) = delete;
  ~PagePool() { trim(); }

  // Null when the kernel refuses.
  [[nodiscard]] std::byte* take(std::size_t bytes);
  // False when the block is not from here.
  [[nodiscard]] bool give_back(void* block);
  // Gives the free pages back to the kernel.
  void trim();

  struct Use {
    std::size_t used_bytes = 0;
    std::size_t free_bytes = 0;
  };
  [[nodiscard]] Use use() const;

 private:
  [[nodiscard]] std::byte* take_free_page();

  mutable std::mutex mutex_;
  std::map<void*, std::size_t> blocks_;  // with their pages
  std::size_t used_pages_ = 0;
  std::vector<std::byte*> free_;
  std::atomic<bool> cannot_move_ = false;
};

// Of that many pages, beginning with a page, and large ones where the kernel has them. Null when
// there is no memory.
[[nodiscard]] std::byte* map_large_pages(std::size_t pages);

}  // namespace moldau::io::internal
