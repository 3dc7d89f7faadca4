#include "io/internal/direct_buffers.h"

#include <cstdint>
#include <sys/mman.h>

namespace moldau::io::internal {

DirectBuffer DirectBuffer::map() {
  // Twice as much has room to begin at a border of a large page.
  constexpr std::size_t kMapped = 2 * kDirectBufferBytes;
  void* const raw =
      ::mmap(nullptr, kMapped, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (raw == MAP_FAILED) return {};
  auto* const begin = static_cast<std::byte*>(raw);
  const std::size_t over = reinterpret_cast<std::uintptr_t>(raw) % kDirectBufferBytes;
  const std::size_t skip = over == 0 ? 0 : kDirectBufferBytes - over;
  if (skip > 0) ::munmap(begin, skip);
  ::munmap(begin + skip + kDirectBufferBytes, kMapped - skip - kDirectBufferBytes);
  ::madvise(begin + skip, kDirectBufferBytes, MADV_HUGEPAGE);  // Refused: small pages do, too.
  return DirectBuffer(begin + skip);
}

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
