// The process's heap: what it holds, and giving free pages back. The allocator is tcmalloc
// (docs/internals/decisions/0022-the-allocator.md); a build with a sanitizer has that one's, of
// which nothing is told here. Any thread; not a loop's, since the allocator is locked meanwhile.
#pragma once

#include <cstddef>

namespace moldau::io::internal {

struct HeapUse {
  std::size_t used_bytes = 0;
  std::size_t free_bytes = 0;       // kept for later; not what the system has got back
  std::size_t trimmable_bytes = 0;  // of these in whole pages
};

// Blocks for the disk that do not fit are on the allocator's heap, and are copied.
inline constexpr std::size_t kArenaBytesPerCore = std::size_t{24} << 20;
// From now on, and while there is no limit, large blocks of bytes come from a PagePool. Smaller
// ones for the disk come from a PageArena, which the first call sizes. Both count as parts of the
// heap.
void pool_large_blocks(std::size_t cores);

[[nodiscard]] HeapUse heap_use();
// Gives the trimmable bytes back to the system.
void trim_heap();

// Each thread fills a cache of free blocks, which no trim reaches.
inline constexpr std::size_t kThreadCacheBytesPerCore = std::size_t{4} << 20;
// For all threads together. It never raises the limit.
void limit_thread_caches(std::size_t bytes);

// These are cheap enough for a loop. The limit is 0 while there is none.
void set_heap_limit(std::size_t bytes);
[[nodiscard]] std::size_t heap_limit();
// Used and free bytes together.
[[nodiscard]] std::size_t heap_resident_bytes();
// Whether pages go back to the system as soon as they are freed, and the threads' caches shrink.
void return_pages_at_once(bool on);

}  // namespace moldau::io::internal
