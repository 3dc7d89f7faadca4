#include "tier/manifest.h"

#include <algorithm>
#include <utility>

namespace moldau::tier {

std::size_t Segment::chunk_at(base::Offset offset) const {
  const auto found = std::ranges::upper_bound(chunks, offset, {}, &Chunk::end);
  return static_cast<std::size_t>(found - chunks.begin());
}

std::uint64_t Segment::bytes() const {
  std::uint64_t sum = 0;
  for (const Chunk& chunk : chunks) sum += chunk.bytes;
  return sum;
}

base::Timestamp Segment::max_timestamp() const {
  base::Timestamp largest(-1);
  for (const Chunk& chunk : chunks) largest = std::max(largest, chunk.max_timestamp);
  return largest;
}

Extent extent_of(const Segment& segment) {
  const base::Timestamp newest = segment.max_timestamp();
  return {.end = segment.end(),
          .bytes = segment.bytes(),
          .time = newest < base::Timestamp(0) ? segment.last_copied : newest};
}

std::uint64_t Manifest::bytes() const {
  std::uint64_t sum = 0;
  for (const PageRef& page : pages) sum += page.bytes;
  for (const Segment& segment : segments) sum += segment.bytes();
  return sum;
}

std::uint64_t Manifest::segment_count() const {
  std::uint64_t count = segments.size();
  for (const PageRef& page : pages) count += page.segments - page.dropped;
  return count;
}

std::size_t Manifest::inline_bytes() const {
  std::size_t sum = 0;
  for (const Segment& segment : segments) sum += segment.inline_index.size();
  return sum;
}

bool Manifest::names(const ObjectId& id) const {
  const auto is_it = [&id](const auto& one) {
    return one.id.nonce == id.nonce && one.id.base == id.base && one.id.writer == id.writer;
  };
  return std::ranges::any_of(pages, is_it) || std::ranges::any_of(segments, is_it);
}

base::LeaderEpoch Manifest::highest_epoch() const {
  return epochs.empty() ? leader_epoch : std::max(leader_epoch, epochs.back().epoch);
}

void set_homes(Manifest& manifest, const std::string& prefix) {
  const auto set = [&prefix](ObjectId& id) {
    if (id.home.empty()) id.home = prefix;
  };
  for (PageRef& page : manifest.pages) set(page.id);
  for (Segment& segment : manifest.segments) set(segment.id);
  for (Garbage& garbage : manifest.garbage) set(garbage.id);
}

void set_homes(Page& page, const std::string& prefix) {
  for (Segment& segment : page.segments) {
    if (segment.id.home.empty()) segment.id.home = prefix;
  }
}

PageRef page_ref(ObjectId id, const Page& page, std::uint32_t dropped) {
  ASSERT(dropped < page.segments.size());
  PageRef ref{.id = std::move(id),
              .end = page.segments.back().end(),
              .segments = static_cast<std::uint32_t>(page.segments.size()),
              .dropped = dropped,
              .oldest = extent_of(page.segments[dropped])};
  for (std::size_t i = dropped; i < page.segments.size(); ++i) {
    ref.bytes += page.segments[i].bytes();
    ref.max_timestamp = std::max(ref.max_timestamp, page.segments[i].max_timestamp());
  }
  return ref;
}

}  // namespace moldau::tier
