#include "storage/internal/log/write_back.h"

#include <algorithm>

namespace moldau::storage::internal {

namespace {

// So fast against the bytes that come: logs that had to wait catch up.
constexpr std::size_t kWriteBackPercent = 120;

std::uint64_t whole_pages(std::uint64_t bytes) {
  constexpr std::uint64_t kPageBytes = 4096;
  return bytes / kPageBytes * kPageBytes;
}

}  // namespace

void WriteBack::begin_round(std::size_t bytes, std::size_t logs) {
  piece_bytes_ = std::max<std::uint64_t>(kPieceBytesMin, logs * kPieceBytesPerLog);
  // Nothing is saved up: it would all be spent in one round.
  allowed_bytes_ = std::min<std::int64_t>(allowed_bytes_, 0) +
                   static_cast<std::int64_t>(bytes * kWriteBackPercent / 100);
}

std::optional<PageRange> WriteBack::take(const SegmentRef& segment) {
  const std::uint64_t from = std::max(segment->written_back, whole_pages(segment->synced));
  const std::uint64_t upto = whole_pages(segment->written);
  if (allowed_bytes_ <= 0 || upto < from + piece_bytes_) return std::nullopt;
  allowed_bytes_ -= static_cast<std::int64_t>(upto - from);
  segment->written_back = upto;
  return PageRange{.segment = segment, .position = from, .length = upto - from};
}

}  // namespace moldau::storage::internal
