#include "tiering/lost_objects.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/result.h"

namespace moldau::tiering {
namespace {

// An election waits for their download.
constexpr std::size_t kReplayedSegmentsMax = 8;

// An object is absent too when a leader has replaced it, or when the mount is gone.
rt::Task<Result<void>> check_still_named(const Archive* archive, tier::ObjectId id) {
  const Stored stored = CO_TRY(co_await archive->load());
  if (std::ranges::count(stored.manifest.pages, id, &tier::PageRef::id) > 0) {
    co_return Result<void>();
  }
  const auto segment = CO_TRY(co_await archive->segment_at(&stored.manifest, id.base));
  if (segment && segment->id == id) co_return Result<void>();
  co_return refusal("the objects have changed while they were read");
}

// Nothing when it is lost.
rt::Task<Result<std::optional<base::SharedBytes>>> chunk_unless_lost(const Archive* archive,
                                                                     tier::Segment segment,
                                                                     std::size_t chunk) {
  // The first download may be what is damaged.
  for (int attempt = 0; attempt < 2; ++attempt) {
    auto bytes = co_await archive->read_chunk(segment, chunk);
    if (bytes) co_return std::move(*bytes);
    if (!is_loss(bytes.error())) co_return std::unexpected(std::move(bytes).error());
    CO_TRY(co_await check_still_named(archive, segment.id));
  }
  co_return std::nullopt;
}

rt::Task<Result<logstate::ProducerState>> producers_in_index(const Archive* archive,
                                                             tier::Segment segment) {
  const tier::Manifest alone{.segments = {std::move(segment)}};
  co_return co_await archive->last_producers(&alone);
}

rt::Task<Result<void>> replay_segment(const Archive* archive, const tier::Manifest* manifest,
                                      tier::Segment segment, logstate::ForkEpochs fork,
                                      logstate::ProducerState* producers) {
  tier::Manifest before{.end = segment.id.base, .epochs = manifest->epochs};
  std::erase_if(before.epochs, [&](const auto& one) { return one.start_offset >= before.end; });
  tier::SegmentBuilder builder(before, *producers, fork, tier::kChunkBytes);
  for (std::size_t i = 0; i < segment.chunks.size(); ++i) {
    const auto batches = CO_TRY(co_await chunk_unless_lost(archive, segment, i));
    if (!batches) {
      // With an outdated sequence number, a producer's next batch would be refused.
      producers->clear(segment.chunks[i].end);
    } else if (const auto added = builder.add(*batches); !added) {
      co_return refusal(added.error());
    }
  }
  co_return Result<void>();
}

// A transaction that nobody knows of would never be aborted, and its records would count.
void take_open_transactions(const tier::Manifest& manifest, logstate::ProducerState& producers) {
  const tier::Segment& last = manifest.segments.back();
  std::map<base::ProducerId, logstate::ProducerEntry> by_id = producers.producers();
  for (const tier::OpenTxn& open : manifest.open) {
    const auto [at, added] = by_id.try_emplace(open.producer_id);
    logstate::ProducerEntry& entry = at->second;
    entry.current_txn_first_offset = open.first_offset;
    if (!added) continue;
    entry.producer_id = open.producer_id;
    entry.epoch = base::ProducerEpoch(0);
    entry.last_timestamp = last.max_timestamp();
  }
  std::vector<logstate::ProducerEntry> entries;
  entries.reserve(by_id.size());
  for (const auto& [id, entry] : by_id) entries.push_back(entry);
  producers.load(entries, last.end());
}

rt::Task<Result<Border>> first_border(const Archive* archive, const tier::Manifest* manifest,
                                      base::Offset least) {
  const auto segment = CO_TRY(co_await archive->segment_at(manifest, least - 1));
  if (!segment) {
    logstate::ProducerState producers = CO_TRY(co_await archive->last_producers(manifest));
    co_return Border{.offset = manifest->end, .producers = std::move(producers)};
  }
  logstate::ProducerState producers = CO_TRY(co_await producers_in_index(archive, *segment));
  co_return Border{.offset = segment->end(), .producers = std::move(producers)};
}

}  // namespace

bool is_loss(const objects::Error& error) {
  return error.kind == objects::Error::Kind::kAbsent || error.is_damage;
}

rt::Task<Result<std::optional<base::Offset>>> end_of_loss(const Archive* archive,
                                                          const tier::Manifest* manifest,
                                                          base::Offset offset) {
  auto found = co_await archive->segment_at(manifest, offset);
  if (!found && is_loss(found.error())) {
    const auto page = std::ranges::upper_bound(manifest->pages, offset, {}, &tier::PageRef::end);
    ASSERT(page != manifest->pages.end());
    CO_TRY(co_await check_still_named(archive, page->id));
    found = co_await archive->segment_at(manifest, offset);
    if (!found && is_loss(found.error())) co_return page->end;
  }
  const std::optional<tier::Segment> segment = CO_TRY(std::move(found));
  if (!segment) co_return std::nullopt;
  const base::Offset end = segment->end();
  const auto chunk = std::ranges::upper_bound(segment->chunks, offset, {}, &tier::Chunk::end);
  const auto batches = CO_TRY(co_await chunk_unless_lost(
      archive, *segment, static_cast<std::size_t>(chunk - segment->chunks.begin())));
  co_return batches ? std::nullopt : std::optional(end);
}

rt::Task<Result<logstate::ProducerState>> producers_at_end(const Archive* archive,
                                                           const tier::Manifest* manifest,
                                                           logstate::ForkEpochs fork) {
  const std::vector<tier::Segment>& segments = manifest->segments;
  logstate::ProducerState producers;
  std::size_t known = segments.size();  // `producers` are those behind so many segments
  for (; known > 0 && segments.size() - known < kReplayedSegmentsMax; --known) {
    auto indexed = co_await producers_in_index(archive, segments[known - 1]);
    if (!indexed && is_loss(indexed.error())) {
      CO_TRY(co_await check_still_named(archive, segments[known - 1].id));
      indexed = co_await producers_in_index(archive, segments[known - 1]);
    }
    if (!indexed && is_loss(indexed.error())) continue;
    producers = CO_TRY(std::move(indexed));
    break;
  }
  if (known == segments.size()) co_return producers;
  for (; known < segments.size(); ++known) {
    CO_TRY(co_await replay_segment(archive, manifest, segments[known], fork, &producers));
  }
  take_open_transactions(*manifest, producers);
  co_return producers;
}

rt::Task<Result<Border>> border_from(const Archive* archive, const tier::Manifest* manifest,
                                     base::Offset least, logstate::ForkEpochs fork) {
  auto first = co_await first_border(archive, manifest, least);
  if (first || !is_loss(first.error())) co_return first;
  logstate::ProducerState producers = CO_TRY(co_await producers_at_end(archive, manifest, fork));
  co_return Border{.offset = manifest->end, .producers = std::move(producers)};
}

}  // namespace moldau::tiering
