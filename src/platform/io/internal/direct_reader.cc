#include "io/internal/direct_reader.h"

#include <algorithm>
#include <cstring>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

#include "io/internal/clock.h"
#include "io/internal/descriptor.h"
#include "io/internal/event_loop.h"
#include "io/internal/loop_disk.h"
#include "io/internal/open_file.h"
#include "io/internal/shared.h"

namespace moldau::io::internal {
namespace {

// A read with RWF_NOWAIT would tell too, but it makes the kernel fetch the page.
bool has_page_at(int descriptor, std::uint64_t position) {
  const auto page = static_cast<std::size_t>(::getpagesize());
  void* mapped = ::mmap(nullptr, page, PROT_READ, MAP_SHARED, descriptor,
                        static_cast<off_t>(position / page * page));
  if (mapped == MAP_FAILED) return false;
  unsigned char flags = 0;
  const bool cached = ::mincore(mapped, page, &flags) == 0 && (flags & 1U) != 0;
  ::munmap(mapped, page);
  return cached;
}

// What the kernel has only read ahead does not count: taking it makes the kernel read on, so a
// reader would never leave the page cache.
bool seems_cached(int descriptor, const rt::FileRange& range, std::uint64_t file_bytes) {
  constexpr std::uint64_t kKernelAheadBytesMax = std::uint64_t{16} << 20;
  const std::uint64_t last = range.position + range.length - 1;
  return has_page_at(descriptor, last) &&
         has_page_at(descriptor, std::min(last + kKernelAheadBytesMax, file_bytes - 1));
}

std::size_t bytes_to_next_block(std::uint64_t at) {
  return (rt::kDirectBlockBytes - at % rt::kDirectBlockBytes) % rt::kDirectBlockBytes;
}

}  // namespace

void ReadPace::note(std::size_t bytes, base::Instant began, base::Instant ended) {
  const bool fast = ended - began <= std::chrono::nanoseconds(bytes);  // 1 GB/s
  slow_reads_ = fast ? 0 : slow_reads_ + 1;
  if (slow_reads_ < kSlowReadsMax) return;
  slow_reads_ = 0;
  slow_until_ = ended + kSlowFor;
}

bool DirectReader::is_slow(dev_t device) {
  const std::lock_guard guard(mutex_);
  return paces_[device].is_slow(monotonic_now());
}

base::SharedBytes DirectReader::read(const rt::FileRange& range) {
  const int cached = static_cast<const OpenFile&>(*range.file).descriptor();
  struct stat wanted{};
  if (range.length == 0 || ::fstat(cached, &wanted) != 0 || is_slow(wanted.st_dev)) return {};
  if (seems_cached(cached, range, static_cast<std::uint64_t>(wanted.st_size))) return {};
  // Opening costs far less than such a read, and so no segment keeps a third descriptor.
  const Descriptor direct(::open(range.file->path().c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC));
  struct stat opened{};
  if (!direct.valid() || ::fstat(direct.get(), &opened) != 0) return {};
  // The path may be another file's by now.
  if (opened.st_dev != wanted.st_dev || opened.st_ino != wanted.st_ino) return {};
  return read_blocks(direct.get(), wanted.st_dev, range);
}

// In pieces, because a write waits for the piece before it, in the disk and at the file's lock.
base::SharedBytes DirectReader::read_blocks(int direct, dev_t device, const rt::FileRange& range) {
  const std::size_t lead = range.position % rt::kDirectBlockBytes;
  const std::size_t needed = lead + range.length;
  const std::size_t whole = needed + bytes_to_next_block(needed);
  base::ByteBuffer buffer = base::ByteBuffer::for_disk(whole, rt::kDirectBlockBytes);
  // Any other block has small pages, and the disk is slower with those than a copy is.
  const bool copies = buffer.capacity() == 0;
  const base::MutableBytes large = copies ? buffers_->take(whole) : base::MutableBytes();
  if (copies && large.empty()) return {};
  const std::size_t skipped = buffer.size();
  std::byte* const memory = buffer.extend(whole).data();
  std::size_t done = 0;
  while (done < needed) {
    const std::size_t piece = std::min(whole - done, kDirectBufferBytes);
    std::byte* const place = memory + done;
    std::byte* const into = large.empty() ? place : large.data();
    const base::Instant began = monotonic_now();
    const ssize_t count =
        ::pread(direct, into, piece, static_cast<off_t>(range.position - lead + done));
    const base::Instant ended = monotonic_now();
    if (std::cmp_less(count, std::min(piece, needed - done))) break;
    if (into != place) std::memcpy(place, into, static_cast<std::size_t>(count));
    done += piece;
    const std::lock_guard guard(mutex_);
    paces_[device].note(piece, began, ended);
  }
  buffers_->give_back(large);
  if (done < needed) return {};
  return buffer.freeze().slice(skipped + lead, range.length);
}

rt::Task<base::SharedBytes> LoopDisk::read_directly(rt::FileRange range) {
  DirectReader* const reader = &loop_->shared().direct_reader;
  co_return co_await blocking([reader, range = std::move(range)] { return reader->read(range); });
}

}  // namespace moldau::io::internal
