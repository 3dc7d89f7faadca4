#include "io/internal/direct_buffers.h"

#include <algorithm>
#include <span>
#include <sys/mman.h>

#include "base/assert.h"
#include "io/internal/page_pool.h"

namespace moldau::io::internal {

namespace {

static_assert(kDirectBufferBytes == PagePool::kPageBytes);

constexpr std::size_t kUnitsInPage = 32;
constexpr std::size_t kUnitBytes = kDirectBufferBytes / kUnitsInPage;
constexpr std::size_t kSmallUnitsMax = DirectBuffers::kSmallBytesMax / kUnitBytes;

std::uint64_t unit_bits(std::size_t first, std::size_t count) {
  return ((std::uint64_t{1} << count) - 1) << first;
}

}  // namespace

DirectBuffers::~DirectBuffers() {
  for (const Page& page : pages_) {
    ASSERT(page.lent == 0);
    if (page.bytes != nullptr) ::munmap(page.bytes, kDirectBufferBytes);
  }
}

std::optional<base::MutableBytes> DirectBuffers::lend(std::size_t units) {
  for (Page& page : std::span(pages_).subspan(units <= kSmallUnitsMax ? 0 : 1)) {
    if (page.bytes == nullptr) page.bytes = map_large_pages(1);
    if (page.bytes == nullptr) return base::MutableBytes();
    for (std::size_t first = 0; first + units <= kUnitsInPage; ++first) {
      if ((page.lent & unit_bits(first, units)) != 0) continue;
      page.lent |= unit_bits(first, units);
      return base::MutableBytes(page.bytes + (first * kUnitBytes), units * kUnitBytes);
    }
  }
  return std::nullopt;
}

void DirectBuffers::serve_waiters() {
  bool older_waits = false;
  for (Waiter* waiter : waiters_) {
    if (!older_waits || waiter->units <= kSmallUnitsMax) waiter->buffer = lend(waiter->units);
    if (waiter->buffer) waiter->served.notify_one();
    older_waits = older_waits || !waiter->buffer;
  }
  std::erase_if(waiters_, [](const Waiter* waiter) { return waiter->buffer.has_value(); });
}

base::MutableBytes DirectBuffers::take(std::size_t bytes) {
  Waiter self;
  self.units = std::clamp<std::size_t>((bytes + kUnitBytes - 1) / kUnitBytes, 1, kUnitsInPage);
  std::unique_lock lock(mutex_);
  waiters_.push_back(&self);
  serve_waiters();
  while (!self.served.wait_for(lock, patience_, [&] { return self.buffer.has_value(); })) {
    pages_.emplace_back();
    serve_waiters();
  }
  return self.buffer.value_or(base::MutableBytes());
}

void DirectBuffers::give_back(base::MutableBytes buffer) {
  if (buffer.empty()) return;
  const std::size_t at = reinterpret_cast<std::uintptr_t>(buffer.data()) % kDirectBufferBytes;
  const std::lock_guard guard(mutex_);
  const auto page = std::ranges::find(pages_, buffer.data() - at, &Page::bytes);
  ASSERT(page != pages_.end());
  page->lent &= ~unit_bits(at / kUnitBytes, buffer.size() / kUnitBytes);
  serve_waiters();
}

}  // namespace moldau::io::internal
