#include "io/internal/page_arena.h"

#include <algorithm>
#include <cstdint>
#include <sys/mman.h>

#include "base/assert.h"

namespace moldau::io::internal {
namespace {

constexpr std::size_t kArenaPageBytes = PagePool::kPageBytes;

// Coarse sizes leave fewer holes that no block fits.
std::size_t in_arena_units(std::size_t bytes) {
  constexpr std::size_t kUnit = std::size_t{16} << 10;
  return (bytes + kUnit - 1) / kUnit * kUnit;
}

}  // namespace

PageArena::PageArena(std::size_t bytes_max)
    : bytes_max_(bytes_max), free_{{bytes_max, 0}}, resident_(bytes_max / kArenaPageBytes) {
  ASSERT(bytes_max > 0 && bytes_max % kArenaPageBytes == 0);
}

PageArena::~PageArena() {
  ASSERT(used_bytes_ == 0);
  if (std::byte* const begin = begin_) ::munmap(begin, bytes_max_);
}

std::byte* PageArena::take(std::size_t bytes, std::size_t within) {
  bytes = in_arena_units(bytes);
  const std::lock_guard guard(mutex_);
  if (begin_ == nullptr) begin_ = map_large_pages(resident_.size());
  const auto run =
      std::ranges::find_if(free_, [&](const auto& one) { return one.first - one.second >= bytes; });
  if (begin_ == nullptr || run == free_.end() || run->second + bytes > within) return nullptr;
  const std::size_t at = run->second;
  run->second += bytes;
  if (run->second == run->first) free_.erase(run);
  for (std::size_t page = at / kArenaPageBytes; page * kArenaPageBytes < at + bytes; ++page) {
    resident_[page] = true;
  }
  used_bytes_ += bytes;
  return begin_.load() + at;
}

bool PageArena::give_back(void* block, std::size_t bytes) {
  const auto begin = reinterpret_cast<std::uintptr_t>(begin_.load());
  std::size_t from = reinterpret_cast<std::uintptr_t>(block) - begin;
  if (begin == 0 || from >= bytes_max_) return false;
  const std::size_t upto = from + in_arena_units(bytes);
  const std::lock_guard guard(mutex_);
  used_bytes_ -= upto - from;
  const auto after = free_.upper_bound(from);
  ASSERT(after == free_.end() || after->second >= upto);
  if (const auto before = free_.extract(from)) from = before.mapped();
  const bool joins = after != free_.end() && after->second == upto;
  (joins ? after->second : free_[upto]) = from;
  return true;
}

void PageArena::trim() {
  for (std::size_t at = 0; at < bytes_max_; at += kArenaPageBytes) {
    const std::lock_guard guard(mutex_);
    const auto run = free_.lower_bound(at + kArenaPageBytes);
    if (!resident_[at / kArenaPageBytes] || run == free_.end() || run->second > at) continue;
    ::madvise(begin_.load() + at, kArenaPageBytes, MADV_DONTNEED);
    resident_[at / kArenaPageBytes] = false;
  }
}

PagePool::Use PageArena::use() const {
  const std::lock_guard guard(mutex_);
  const auto pages = static_cast<std::size_t>(std::ranges::count(resident_, true));
  return {.used_bytes = used_bytes_, .free_bytes = pages * kArenaPageBytes - used_bytes_};
}

}  // namespace moldau::io::internal
