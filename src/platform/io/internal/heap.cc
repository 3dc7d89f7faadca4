#include "io/internal/heap.h"

#if defined(MOLDAU_TCMALLOC)
#include <algorithm>

#include <gperftools/malloc_extension.h>

#include "base/assert.h"
#endif

namespace moldau::io::internal {

#if defined(MOLDAU_TCMALLOC)

namespace {

// Whoever needs new pages waits for one such step.
constexpr std::size_t kTrimStepBytes = std::size_t{4} << 20;

std::size_t property(const char* name) {
  std::size_t value = 0;
  const bool known = MallocExtension::instance()->GetNumericProperty(name, &value);
  ASSERT(known);
  return value;
}

std::size_t trimmable_bytes() { return property("tcmalloc.pageheap_free_bytes"); }

}  // namespace

HeapUse heap_use() {
  const std::size_t used = property("generic.current_allocated_bytes");
  const std::size_t trimmable = trimmable_bytes();
  const std::size_t in_caches = property("tcmalloc.central_cache_free_bytes") +
                                property("tcmalloc.transfer_cache_free_bytes") +
                                property("tcmalloc.thread_cache_free_bytes");
  return {.used_bytes = used, .free_bytes = trimmable + in_caches, .trimmable_bytes = trimmable};
}

void trim_heap() {
  for (std::size_t left = trimmable_bytes(); left > 0; left -= std::min(left, kTrimStepBytes)) {
    MallocExtension::instance()->ReleaseToSystem(kTrimStepBytes);
  }
}

#else

HeapUse heap_use() { return {}; }
void trim_heap() {}

#endif

}  // namespace moldau::io::internal
