#include "io/internal/heap.h"

#include <atomic>

#if defined(MOLDAU_TCMALLOC)
#include <algorithm>
#include <cstdint>
#include <memory>

#include <gperftools/malloc_extension.h>

#include "base/assert.h"
#include "base/large_blocks.h"
#include "io/internal/page_arena.h"
#include "io/internal/page_pool.h"
#endif

namespace moldau::io::internal {
namespace {

// A process has one heap.
std::atomic<std::size_t>& limit_of_heap() {
  static std::atomic<std::size_t> bytes = 0;
  return bytes;
}

}  // namespace

std::size_t heap_limit() { return limit_of_heap(); }

#if defined(MOLDAU_TCMALLOC)

namespace {

// Whoever needs new pages waits for one such step.
constexpr std::size_t kTrimStepBytes = std::size_t{4} << 20;
constexpr const char* kThreadCaches = "tcmalloc.max_total_thread_cache_bytes";
// Their part of the limit while memory is short. A cached block keeps its whole span resident.
constexpr std::size_t kTightCachesPart = 128;

std::size_t property(const char* name) {
  std::size_t value = 0;
  const bool known = MallocExtension::instance()->GetNumericProperty(name, &value);
  ASSERT(known);
  return value;
}

std::size_t trimmable_bytes() { return property("tcmalloc.pageheap_free_bytes"); }

// Under a limit the allocator serves them: it gives free pages back at once when it has to. The
// arena keeps to a small part of that limit, and is not used if that part is too little.
struct PooledBlocks final : base::LargeBlockSource {
  static constexpr std::size_t kArenaPartOfLimit = 16;

  explicit PooledBlocks(std::size_t cores) : arena(cores * kArenaBytesPerCore) {}

  void* take(std::size_t bytes) override {
    const std::size_t limit = heap_limit();
    if (bytes >= base::kLargeBlockBytes) return limit > 0 ? nullptr : pool.take(bytes);
    const std::size_t within = limit > 0 ? limit / kArenaPartOfLimit : SIZE_MAX;
    const bool too_little = within < std::min(arena.bytes_max(), 2 * kArenaBytesPerCore);
    return too_little ? nullptr : arena.take(bytes, within);
  }
  bool give_back(void* block, std::size_t bytes) override {
    return bytes >= base::kLargeBlockBytes ? pool.give_back(block) : arena.give_back(block, bytes);
  }
  [[nodiscard]] PagePool::Use use() const {
    const PagePool::Use pooled = pool.use();
    const PagePool::Use cut = arena.use();
    return {.used_bytes = pooled.used_bytes + cut.used_bytes,
            .free_bytes = pooled.free_bytes + cut.free_bytes};
  }

  PagePool pool;
  PageArena arena;
};

// Never destroyed: a block may outlive main().
PooledBlocks& pooled_blocks(std::size_t cores = 1) {
  static PooledBlocks& blocks = *std::make_unique<PooledBlocks>(cores).release();
  return blocks;
}

}  // namespace

void pool_large_blocks(std::size_t cores) { base::set_large_block_source(pooled_blocks(cores)); }

HeapUse heap_use() {
  const PagePool::Use pooled = pooled_blocks().use();
  const std::size_t used = property("generic.current_allocated_bytes") + pooled.used_bytes;
  const std::size_t trimmable = trimmable_bytes() + pooled.free_bytes;
  const std::size_t in_caches = property("tcmalloc.central_cache_free_bytes") +
                                property("tcmalloc.transfer_cache_free_bytes") +
                                property("tcmalloc.thread_cache_free_bytes");
  return {.used_bytes = used, .free_bytes = trimmable + in_caches, .trimmable_bytes = trimmable};
}

void trim_heap() {
  pooled_blocks().pool.trim();
  pooled_blocks().arena.trim();
  for (std::size_t left = trimmable_bytes(); left > 0; left -= std::min(left, kTrimStepBytes)) {
    MallocExtension::instance()->ReleaseToSystem(kTrimStepBytes);
  }
}

std::size_t heap_resident_bytes() {
  // In this order, since the size only grows.
  const std::size_t returned = property("tcmalloc.pageheap_unmapped_bytes");
  const PagePool::Use cut = pooled_blocks().arena.use();
  return property("generic.heap_size") - returned + cut.used_bytes + cut.free_bytes;
}

void limit_thread_caches(std::size_t bytes) {
  MallocExtension::instance()->SetNumericProperty(kThreadCaches,
                                                  std::min(property(kThreadCaches), bytes));
}

void set_heap_limit(std::size_t bytes) {
  limit_of_heap() = bytes;
  if (bytes > 0) limit_thread_caches(bytes / 32);
}

void return_pages_at_once(bool on) {
  MallocExtension::instance()->SetNumericProperty("tcmalloc.aggressive_memory_decommit",
                                                  on ? 1 : 0);
  static const std::size_t usual = property(kThreadCaches);
  const std::size_t tight = std::min(usual, heap_limit() / kTightCachesPart);
  MallocExtension::instance()->SetNumericProperty(kThreadCaches, on ? tight : usual);
}

#else

void pool_large_blocks(std::size_t /*cores*/) {}
HeapUse heap_use() { return {}; }
void trim_heap() {}
void limit_thread_caches(std::size_t /*bytes*/) {}
void set_heap_limit(std::size_t bytes) { limit_of_heap() = bytes; }
std::size_t heap_resident_bytes() { return 0; }
void return_pages_at_once(bool /*on*/) {}

#endif

}  // namespace moldau::io::internal
