#include "tiering/downloads.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace moldau::tiering {
namespace {

constexpr std::int64_t kPagePart = -1;
constexpr std::int64_t kIndexPart = -2;
// What a small entry counts for. This bounds the entries, and the requests in flight.
constexpr std::size_t kEntryBytesMin = std::size_t{32} << 10;
constexpr std::size_t kSegmentInPageBytes = 600;
constexpr std::size_t kWindowBytesMax = std::size_t{32} << 20;
// What is downloaded ahead comes in requests of up to this size: four chunks.
constexpr std::size_t kRangeBytesMax = 5 * tier::kChunkBytes - 1;
// A reader has so long to come for what was downloaded.
constexpr base::Duration kKeptForReader = std::chrono::seconds(2);
// Readers get a download's error for so long, and then it is tried again.
constexpr base::Duration kErrorKept = std::chrono::milliseconds(500);

}  // namespace

Downloads::Downloads(rt::Loop& loop, std::size_t bytes_max, Pace& pace)
    : loop_(&loop), pace_(&pace), scope_(loop) {
  lists_.bytes_max = bytes_max / 8;
  chunks_.bytes_max = bytes_max - lists_.bytes_max;
}

std::size_t Downloads::window_bytes() const {
  return std::min(chunks_.bytes_max / 2, kWindowBytesMax);
}

// An entry may go beyond the limit, so that no size is too large.
bool Downloads::make_room(Pool& pool, std::size_t bytes_max) {
  const base::Instant now = loop_->now();
  for (auto at = pool.entries.begin(); at != pool.entries.end() && pool.bytes >= bytes_max;) {
    if (!at->ended || now < at->kept_until) {
      ++at;
      continue;
    }
    pool.bytes -= at->bytes;
    pool.by_key.erase(at->key);
    at = pool.entries.erase(at);
  }
  return pool.bytes < bytes_max;
}

Downloads::Place Downloads::find_or_add(Pool& pool, const Key& key, std::size_t bytes,
                                        const Asker* asker) {
  if (scope_.stop_requested()) return {};
  Place place;
  if (const auto found = pool.by_key.find(key); found != pool.by_key.end()) {
    pool.entries.splice(pool.entries.end(), pool.entries, found->second);
    place.entry = &*found->second;
    place.is_new = place.entry->error && loop_->now() >= place.entry->ended_at + kErrorKept;
  } else {
    if (!make_room(pool, asker == nullptr ? pool.bytes_max / 4 * 3 : pool.bytes_max)) return {};
    place = {.entry = &pool.entries.emplace_back(), .is_new = true};
    place.entry->key = key;
    place.entry->bytes = std::max(bytes, kEntryBytesMin);
    pool.bytes += place.entry->bytes;
    pool.by_key.emplace(key, std::prev(pool.entries.end()));
  }
  Entry& entry = *place.entry;
  if (place.is_new) static_cast<Download&>(entry) = {.ahead = asker == nullptr};
  const auto is_asker = [asker](const auto& one) { return one.lock() == *asker; };
  if (!entry.ended && asker != nullptr && std::ranges::none_of(entry.askers, is_asker)) {
    entry.askers.emplace_back(*asker);
    if (&pool == &chunks_) ++counters_.misses;
  }
  return place;
}

Download* Downloads::chunk(const Asker& asker, const tier::Segment& segment, std::size_t chunk,
                           bool ahead) {
  const Key key{asker->id(), segment.id.nonce, static_cast<std::int64_t>(chunk)};
  const auto [entry, is_new] =
      find_or_add(chunks_, key, segment.chunks[chunk].bytes, ahead ? nullptr : &asker);
  if (!is_new) return entry;
  std::size_t upto = chunk + 1;
  for (std::size_t bytes = segment.chunks[chunk].bytes;
       ahead && upto < segment.chunks.size() &&
       bytes + segment.chunks[upto].bytes <= kRangeBytesMax;
       bytes += segment.chunks[upto++].bytes) {
    const Key next{key.partition, key.nonce, static_cast<std::int64_t>(upto)};
    if (!find_or_add(chunks_, next, segment.chunks[upto].bytes, nullptr).is_new) break;
  }
  tier::Segment part = segment;
  part.chunks.resize(upto);
  scope_.spawn(get_chunk(entry, asker->archive(scope_.token()), std::move(part), chunk));
  return entry;
}

Download* Downloads::page(const Asker& asker, const tier::PageRef& page, bool ahead) {
  const auto [entry, is_new] =
      find_or_add(lists_, {asker->id(), page.id.nonce, kPagePart},
                  page.segments * kSegmentInPageBytes, ahead ? nullptr : &asker);
  if (is_new) scope_.spawn(get_page(entry, asker->archive(scope_.token()), page));
  return entry;
}

Download* Downloads::index(const Asker& asker, const tier::Segment& segment, bool ahead) {
  const auto [entry, is_new] = find_or_add(lists_, {asker->id(), segment.id.nonce, kIndexPart},
                                           segment.index_bytes, ahead ? nullptr : &asker);
  if (is_new) scope_.spawn(get_index(entry, asker->archive(scope_.token()), segment));
  return entry;
}

// One request gets the chunks from `chunk` to the last that `segment` has. All have their entries.
rt::Task<> Downloads::get_chunk(Entry* entry, Archive archive, tier::Segment segment,
                                std::size_t chunk) {
  tier::Segment joined = segment;
  joined.chunks.resize(chunk + 1);
  for (std::size_t i = chunk + 1; i < segment.chunks.size(); ++i) {
    tier::add_chunk(joined.chunks, segment.chunks[i], SIZE_MAX);
  }
  co_await pace_->admit(joined.chunks.back().bytes, scope_.token());
  const auto bytes = co_await archive.read_chunk(std::move(joined), chunk);
  if (bytes) counters_.bytes += bytes->size();
  Key key = entry->key;
  for (std::size_t i = chunk, position = 0; i < segment.chunks.size(); ++i, ++key.part) {
    Entry& each = *chunks_.by_key.at(key);
    const std::size_t size = segment.chunks[i].bytes;
    // Each chunk leaves the cache by itself, and must free its memory then.
    if (bytes) {
      each.chunk = size == bytes->size()
                       ? *bytes
                       : base::SharedBytes::copy_of(bytes->span().subspan(position, size));
    }
    position += size;
    end(each, bytes ? nullptr : &bytes.error());
  }
}

rt::Task<> Downloads::get_page(Entry* entry, Archive archive, tier::PageRef page) {
  auto read = co_await archive.read_page(std::move(page));
  if (read) entry->page = std::make_shared<const tier::Page>(std::move(*read));
  end(*entry, read ? nullptr : &read.error());
}

rt::Task<> Downloads::get_index(Entry* entry, Archive archive, tier::Segment segment) {
  auto read = co_await archive.read_index(std::move(segment));
  if (read) {
    read->producers = {};
    entry->index = std::make_shared<const tier::Index>(std::move(*read));
  }
  end(*entry, read ? nullptr : &read.error());
}

void Downloads::end(Entry& entry, const objects::Error* error) {
  entry.ended = true;
  entry.ended_at = loop_->now();
  entry.kept_until = entry.ended_at + (error == nullptr ? kKeptForReader : kErrorKept);
  if (error != nullptr) {
    entry.error = *error;
    ++counters_.failures[error->kind];
  }
  for (const auto& weak : std::exchange(entry.askers, {})) {
    if (const Asker asker = weak.lock()) asker->download_ended();
  }
}

}  // namespace moldau::tiering
