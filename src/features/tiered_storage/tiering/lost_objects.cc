#include "tiering/lost_objects.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/result.h"
#include "logstate/producer_snapshot.h"
#include "record/placeholder.h"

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

// Ends the transactions whose markers may have been among the lost offsets: else a producer's next
// marker would decide them. Each abort lies at or behind the offset that other indexes give for it.
base::SharedBytes placeholders_for(storage::OffsetRange lost, const tier::Manifest& manifest,
                                   const logstate::ProducerState& producers,
                                   std::vector<logstate::AbortedTxn>& aborted) {
  std::erase_if(aborted, [lost](const auto& txn) {
    return txn.first_offset >= lost.from && txn.last_offset < lost.upto;
  });
  // A transaction that begins among the lost offsets must not take these markers for its own.
  for (logstate::AbortedTxn& txn : aborted) {
    if (txn.first_offset >= lost.from) txn.first_offset = std::max(txn.first_offset, lost.upto);
  }
  std::multimap<base::Offset, record::EndedTxn> ends;
  for (const logstate::AbortedTxn& txn : aborted) {
    if (txn.last_offset >= lost.from && txn.last_offset < lost.upto)
      ends.insert({txn.last_offset, {txn.producer_id, false}});
  }
  for (const auto& [first, producer] : producers.open_transactions()) {
    const auto is_it = [&](const auto& txn) {
      return txn.producer_id == producer && txn.first_offset <= first;
    };
    const auto aborts_it = [&](const auto& txn) { return is_it(txn) && txn.last_offset >= first; };
    if (std::ranges::none_of(aborted, aborts_it) && std::ranges::none_of(manifest.open, is_it)) {
      ends.insert({base::kNoOffset, {producer, true}});
    }
  }
  while (std::ssize(ends) > lost.upto - lost.from) ends.erase(ends.begin());
  record::LostOffsets next{.from = lost.from, .upto = lost.upto - std::ssize(ends)};
  base::ByteChain batches;
  const auto add = [&] {
    for (const logstate::EpochEntry& entry : manifest.epochs) {
      if (entry.start_offset <= next.from) next.leader_epoch = entry.epoch;
    }
    batches.append(record::placeholder_batch(next, record::kPlaceholderBytes));
  };
  if (next.from < next.upto) add();
  for (const auto& [at, ended] : ends) {
    next = {.from = next.upto, .upto = next.upto + 1, .ended = ended};
    add();
  }
  return batches.flatten();
}

// Writes the segment anew, with placeholders for its empty chunks. `index` is its own, if known.
rt::Task<Result<tier::Segment>> write_with_placeholders(const Archive* archive,
                                                        const tier::Manifest* manifest,
                                                        tier::Segment old,
                                                        std::vector<base::SharedBytes> chunks,
                                                        std::optional<tier::Index> index) {
  tier::Manifest scratch{.end = old.id.base, .epochs = manifest->epochs};
  std::vector<logstate::AbortedTxn> aborted = index.value_or(tier::Index()).aborted;
  std::optional<tier::Segment> before;
  if (old.id.base > manifest->start)
    before = CO_TRY(co_await archive->segment_at(manifest, old.id.base - 1));
  if (before && before->end() <= old.id.base) {
    scratch.segments = {*before};
    if (!index && before->has_aborted)
      aborted = CO_TRY(co_await archive->read_index(*before)).aborted;
  }
  aborted.insert(aborted.end(), manifest->late_aborts.begin(), manifest->late_aborts.end());
  tier::sort_aborted(aborted);
  logstate::ProducerState producers = CO_TRY(co_await producers_at_end(archive, &scratch, {}));
  tier::SegmentBuilder builder(scratch, producers, {}, tier::kChunkBytes);
  bool has_loss = false;
  for (std::size_t i = 0; i < chunks.size(); ++i) {
    // Lost chunks that follow each other are one range.
    if (chunks[i].empty() && i + 1 < chunks.size() && chunks[i + 1].empty()) continue;
    if (chunks[i].empty()) {
      has_loss = true;
      chunks[i] =
          placeholders_for({builder.end(), old.chunks[i].end}, *manifest, producers, aborted);
    }
    if (const auto added = builder.add(chunks[i]); !added) co_return refusal(added.error());
  }
  tier::BuiltSegment built =
      builder.finish(archive->new_id(old.id.base, manifest->highest_epoch()), {}, old.last_copied);
  if (has_loss) {
    // With an outdated sequence number, a producer's next batch would be refused.
    producers.clear(old.end());
    if (old.end() == manifest->end) scratch.open = manifest->open;
    take_open_transactions(scratch, producers);
  }
  built.set_index(
      {aborted, index ? index->producers : logstate::encode_producers_for_store(producers)});
  built.segment.merges = has_loss ? tier::kGivenUp : old.merges;
  CO_TRY(co_await archive->write_segment(built));
  co_return built.segment;
}

base::SharedBytes batches_between(const base::SharedBytes& all, storage::OffsetRange range) {
  base::ByteChain found;
  record::BatchIterator batches(all);
  while (const auto batch = batches.next().value_or(std::nullopt)) {
    const base::Offset last = batch->header().last_offset();
    if (last >= range.from && last < range.upto) found.append(batch->bytes());
  }
  return found.flatten();
}

// A lost chunk is empty. The one in which the tail begins is split there, also in the segment.
rt::Task<Result<std::vector<base::SharedBytes>>> surviving_chunks(
    const Archive* archive, tier::Segment* segment, LocalTail tail,
    std::vector<storage::OffsetRange>* lost) {
  const tier::Segment stored = *segment;
  segment->chunks.clear();
  std::vector<base::SharedBytes> chunks;
  base::Offset from = stored.id.base;
  const auto add = [&](base::Offset end, base::SharedBytes bytes) {
    if (bytes.empty() && (lost->empty() || lost->back().upto < from))
      lost->push_back({.from = from});
    if (bytes.empty()) lost->back().upto = end;
    segment->chunks.push_back({.end = end});
    chunks.push_back(std::move(bytes));
    from = end;
  };
  for (std::size_t i = 0; i < stored.chunks.size(); ++i) {
    const base::Offset end = stored.chunks[i].end;
    const auto read = CO_TRY(co_await chunk_unless_lost(archive, stored, i));
    if (!read && from < tail.from && tail.from < end) add(tail.from, {});
    add(end, read ? *read : batches_between(tail.batches, {from, end}));
  }
  co_return chunks;
}

// Fills the gap behind the manifest's end. An open gap would let the next leader pass over more,
// although only another replica has those records.
rt::Task<Result<void>> accept_gap(const Archive* archive, tier::Manifest* manifest,
                                  base::Offset upto) {
  // Leaders copy only decided transactions, but nothing says how those at a cut have ended.
  if (manifest->was_cut && !manifest->open.empty())
    co_return refusal("a transaction is open before the lost offsets");
  const tier::Segment gap{
      .id = {.base = manifest->end}, .chunks = {{.end = upto}}, .last_copied = manifest->synced};
  manifest->open.clear();
  manifest->segments.push_back(CO_TRY(co_await write_with_placeholders(
      archive, manifest, gap, std::vector<base::SharedBytes>(1), {})));
  manifest->end = upto;
  manifest->was_cut = false;
  co_return Result<void>();
}

}  // namespace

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
  const auto batches =
      CO_TRY(co_await chunk_unless_lost(archive, *segment, segment->chunk_at(offset)));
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

rt::Task<Result<std::vector<storage::OffsetRange>>> give_up(const Archive* archive,
                                                            storage::OffsetRange range,
                                                            bool commits, LocalTail tail) {
  Stored stored = CO_TRY(co_await archive->load());
  tier::Manifest& manifest = stored.manifest;
  if (manifest.state != tier::State::kLive || manifest.segments.empty()) {
    co_return refusal(
        "no manifest of this cluster names older records, so `moldau topic trim` to offset " +
        std::to_string(range.upto.value()) + " gives up only the lost ones");
  }
  std::vector<storage::OffsetRange> lost;
  range.from = std::max(range.from, manifest.start);
  if (range.from >= range.upto) co_return lost;
  auto found = co_await archive->segment_at(&manifest, range.from);
  if (range.from >= manifest.end) {
    lost.push_back({manifest.end, range.upto});
    if (commits) CO_TRY(co_await accept_gap(archive, &manifest, range.upto));
  } else if (!found && is_loss(found.error())) {
    // The segments of a lost page stay, as orphans.
    auto ref = std::ranges::upper_bound(manifest.pages, range.from, {}, &tier::PageRef::end);
    const auto again = co_await archive->read_page(*ref);
    if (again || !is_loss(again.error())) co_return std::unexpected(found.error());
    lost.push_back({std::max(ref->id.base, manifest.start), std::min(ref->end, tail.from)});
    if (lost[0].from >= lost[0].upto) co_return refusal("the leader's disk has these offsets");
    if (!commits) co_return lost;
    const tier::Segment all{.id = {.base = lost[0].from},
                            .chunks = {{.end = lost[0].upto}},
                            .last_copied = ref->max_timestamp};
    manifest.garbage.emplace_back(tier::Garbage::Kind::kPage, ref->id);
    const tier::Segment fresh = CO_TRY(co_await write_with_placeholders(
        archive, &manifest, all, std::vector<base::SharedBytes>(1), {}));
    const auto page = CO_TRY(co_await archive->write_page({.segments = {fresh}}, fresh.id.writer));
    // The tail may not fit into memory. It stays a lost page, which its leader can write again.
    ref->id = archive->new_id(page.end, page.id.writer);
    if (ref->end == page.end) ref = manifest.pages.erase(ref);
    manifest.pages.insert(ref, page);
  } else if (std::optional<tier::Segment> old = CO_TRY(std::move(found))) {
    // The caller reads no tail for a page that it takes for lost, which one bad download can cause.
    if (tail.from < old->end() && tail.batches.empty())
      co_return refusal("a page of its manifest can be read only at times; repeat the command");
    auto chunks = CO_TRY(co_await surviving_chunks(archive, &*old, tail, &lost));
    const auto index = co_await archive->read_index(*old);
    if (!index && !is_loss(index.error())) co_return std::unexpected(index.error());
    if (!index && old->has_aborted && !std::ranges::all_of(chunks, &base::SharedBytes::empty)) {
      co_return refusal(index.error().message +
                        ", and only that index says which of the segment's intact records were "
                        "aborted. Put it back");
    }
    if (!commits || (index && lost.empty() && tail.batches.empty())) co_return lost;
    const tier::Segment fresh = CO_TRY(co_await write_with_placeholders(
        archive, &manifest, *old, std::move(chunks), index ? std::optional(*index) : std::nullopt));
    CO_TRY(co_await archive->replace(&manifest, fresh, base::Timestamp(0)));
    // A damaged chunk can have the last copy of intact batches, so its object stays as an orphan.
    if (!lost.empty())
      std::erase_if(manifest.garbage, [&old](const auto& one) { return one.id == old->id; });
  }
  if (commits) CO_TRY(co_await archive->commit(std::move(stored)));
  co_return lost;
}

}  // namespace moldau::tiering
