#include "io/internal/page_pool.h"

#include <cstdint>
#include <sys/mman.h>

namespace moldau::io::internal {

std::byte* map_large_pages(std::size_t pages) {
  constexpr std::size_t kPage = PagePool::kPageBytes;
  const std::size_t bytes = pages * kPage;
  // One more page has room to begin at a border.
  void* const raw =
      ::mmap(nullptr, bytes + kPage, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (raw == MAP_FAILED) return nullptr;
  const std::size_t skip = (kPage - reinterpret_cast<std::uintptr_t>(raw) % kPage) % kPage;
  std::byte* const begin = static_cast<std::byte*>(raw) + skip;
  if (skip > 0) ::munmap(raw, skip);
  ::munmap(begin + bytes, kPage - skip);
  ::madvise(begin, bytes, MADV_HUGEPAGE);  // Refused: small pages do, too.
  return begin;
}

std::byte* PagePool::take_free_page() {
  const std::lock_guard guard(mutex_);
  if (free_.empty()) return nullptr;
  std::byte* const page = free_.back();
  free_.pop_back();
  return page;
}

std::byte* PagePool::take(std::size_t bytes) {
  if (cannot_move_) return nullptr;
  const std::size_t pages = (bytes + kPageBytes - 1) / kPageBytes;
  std::byte* const block = map_large_pages(pages);
  if (block == nullptr) return nullptr;
  for (std::size_t i = 0; i < pages; ++i) {
    std::byte* const page = take_free_page();
    if (page == nullptr) break;
    std::byte* const to = block + i * kPageBytes;
    if (::mremap(page, kPageBytes, kPageBytes, MREMAP_MAYMOVE | MREMAP_FIXED, to) == to) continue;
    // The kernel may have unmapped `to`, and given it to another thread since: it is left alone.
    cannot_move_ = true;
    ::munmap(page, kPageBytes);
    if (i > 0) ::munmap(block, i * kPageBytes);
    if (i + 1 < pages) ::munmap(to + kPageBytes, (pages - i - 1) * kPageBytes);
    return nullptr;
  }
  const std::lock_guard guard(mutex_);
  blocks_.emplace(block, pages);
  used_pages_ += pages;
  return block;
}

bool PagePool::give_back(void* block) {
  const std::lock_guard guard(mutex_);
  const auto found = blocks_.find(block);
  if (found == blocks_.end()) return false;
  // Its first page is taken first: the last ones may never have been touched.
  for (std::size_t i = found->second; i > 0; --i) {
    free_.push_back(static_cast<std::byte*>(block) + (i - 1) * kPageBytes);
  }
  used_pages_ -= found->second;
  blocks_.erase(found);
  return true;
}

void PagePool::trim() {
  for (std::size_t left = use().free_bytes / kPageBytes; left > 0; --left) {
    if (std::byte* const page = take_free_page()) ::munmap(page, kPageBytes);
  }
}

PagePool::Use PagePool::use() const {
  const std::lock_guard guard(mutex_);
  return {.used_bytes = used_pages_ * kPageBytes, .free_bytes = free_.size() * kPageBytes};
}

}  // namespace moldau::io::internal
