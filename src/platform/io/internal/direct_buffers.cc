#include "io/internal/direct_buffers.h"

#include <sys/mman.h>

#include "io/internal/page_pool.h"

namespace moldau::io::internal {

static_assert(kDirectBufferBytes == PagePool::kPageBytes);

DirectBuffer DirectBuffer::map() { return DirectBuffer(map_large_pages(1)); }

DirectBuffer::~DirectBuffer() {
  if (bytes_ != nullptr) ::munmap(bytes_, kDirectBufferBytes);
}

DirectBuffer DirectBuffers::take() {
  {
    const std::lock_guard guard(mutex_);
    if (!free_.empty()) {
      DirectBuffer buffer = std::move(free_.back());
      free_.pop_back();
      return buffer;
    }
  }
  return DirectBuffer::map();
}

void DirectBuffers::give_back(DirectBuffer buffer) {
  const std::lock_guard guard(mutex_);
  if (free_.size() < kKept) free_.push_back(std::move(buffer));
}

}  // namespace moldau::io::internal
