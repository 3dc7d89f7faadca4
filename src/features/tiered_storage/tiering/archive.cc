#include "tiering/archive.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/crc32c.h"
#include "base/planted.h"
#include "base/result.h"
#include "record/filter.h"
#include "rt/scope.h"
#include "rt/work.h"
#include "tier/names.h"
#include "tier/policy.h"

namespace moldau::tiering {
namespace {

using Kind = objects::Error::Kind;

constexpr std::size_t kRemovalsAtOnce = 8;
// A segment ends with a batch of any size.
constexpr std::uint64_t kUnnamedBytesMax = tier::kSegmentBytes + INT32_MAX;
// For a tombstone in a batch that is cut: the default of delete.retention.ms.
constexpr std::int64_t kTombstoneMs = 86'400'000;
// Segments that stay in the manifest when older ones move into a page: they may yet be merged.
constexpr std::size_t kUnsealedMin = 5 * tier::kMergedSegments;

std::unexpected<objects::Error> damaged(std::string_view key, std::string_view why) {
  auto refused = refusal("the object " + std::string(key) + " is damaged: " + std::string(why));
  refused.error().is_damage = true;
  return refused;
}

template <class T>
Result<T> decoded(std::string_view key, base::Bytes bytes) {
  auto object = tier::decode<T>(bytes);
  if (!object) return damaged(key, object.error());
  return std::move(*object);
}

rt::Task<> keep_error(rt::Task<Result<void>> task, Result<void>* outcome) {
  auto done = co_await std::move(task);
  if (!done && *outcome) *outcome = std::move(done);
}

// The batches that end at or below terms.end, and what is kept of the one that reaches beyond.
// When that one goes, `end` comes down to its beginning.
Result<base::SharedBytes> batches_below(const base::SharedBytes& batches, const CutTerms& terms,
                                        base::Timestamp now, base::Offset& end) {
  record::BatchIterator iterator(batches);
  for (std::size_t whole = 0;; whole = iterator.position()) {
    const std::optional<record::BatchView> batch = iterator.next().value_or(std::nullopt);
    if (batch && batch->header().next_offset() <= terms.end) continue;
    base::ByteChain kept(batches.slice(0, whole));
    if (batch && terms.inside_batch && batch->header().base_offset < terms.end) {
      const auto part = record::cut_batch(*batch, terms.end, now + kTombstoneMs);
      if (!part) return refusal("the batch at the cut cannot be read");
      kept.append(*part);
    } else if (batch) {
      end = std::min(end, batch->header().base_offset);
    }
    return kept.flatten();
  }
}

}  // namespace

std::unexpected<objects::Error> refusal(std::string message) {
  return std::unexpected(objects::Error{.kind = Kind::kRefused, .message = std::move(message)});
}

bool is_loss(const objects::Error& error) { return error.kind == Kind::kAbsent || error.is_damage; }

rt::Task<Result<void>> find_marker(objects::Store* store, std::string key, objects::Limit limit) {
  const auto size = co_await store->size(key, limit);
  if (size) co_return Result<void>();
  if (size.error().kind != Kind::kAbsent) co_return std::unexpected(size.error());
  co_return refusal(store->url() + " no longer has the object " + key +
                    ": mount the store again, or put its objects back");
}

rt::Task<Result<objects::Page>> list_all(objects::Store* store, std::string prefix, bool shallow,
                                         objects::Limit limit) {
  objects::Page all;
  do {
    objects::Page page = CO_TRY(
        co_await store->list({.prefix = prefix, .shallow = shallow, .from = all.next}, limit));
    std::ranges::move(page.entries, std::back_inserter(all.entries));
    std::ranges::move(page.folders, std::back_inserter(all.folders));
    all.next = std::move(page.next);
  } while (!all.next.empty());
  co_return all;
}

Archive::Archive(rt::Loop& loop, objects::Store& store, std::string prefix, objects::Limit limit,
                 std::string marker)
    : loop_(&loop),
      store_(&store),
      prefix_(std::move(prefix)),
      limit_(limit),
      marker_(std::move(marker)) {}

tier::ObjectId Archive::new_id(base::Offset base, base::LeaderEpoch writer) const {
  return {.home = {},
          .base = base,
          .writer = std::max(writer, base::LeaderEpoch(0)),
          .nonce = loop_->rng().next()};
}

rt::Task<Result<Stored>> Archive::load() const {
  const std::string key = tier::manifest_key(prefix_);
  auto object = co_await store_->get(key, limit_);
  if (!object && object.error().kind == Kind::kAbsent) {
    if (!marker_.empty()) CO_TRY(co_await find_marker(store_, marker_, limit_));
    co_return Stored();
  }
  if (!object) co_return std::unexpected(std::move(object).error());
  tier::Manifest manifest = CO_TRY(decoded<tier::Manifest>(key, object->bytes.span()));
  co_return Stored{.manifest = std::move(manifest), .version = std::move(object->version)};
}

rt::Task<Result<void>> Archive::write_indexes(std::vector<tier::Segment>* segments) const {
  for (tier::Segment& segment : *segments) {
    if (segment.inline_index.empty()) continue;
    const std::string key = tier::object_key(prefix_, segment.id, tier::kIndexSuffix);
    CO_TRY(co_await objects::put_bytes(store_, key, segment.inline_index, limit_));
    segment.inline_index = {};
  }
  co_return Result<void>();
}

rt::Task<Result<Stored>> Archive::commit(Stored next, bool keeps_inline) const {
  if (!keeps_inline) CO_TRY(co_await write_indexes(&next.manifest.segments));
  ++next.manifest.sequence;
  next.manifest.nonce = loop_->rng().next();
  const std::string key = tier::manifest_key(prefix_);
  const base::SharedBytes bytes = tier::encode(next.manifest);
  // A manifest that nobody can read would take all of the partition's history with it.
  CO_TRY(decoded<tier::Manifest>(key + " that was about to be written", bytes.span()));
  auto version = co_await store_->put_if(key, bytes, next.version, limit_);
  if (version) {
    next.version = std::move(*version);
    co_return std::move(next);
  }
  if (version.error().kind == Kind::kUnknown) {
    auto found = co_await load();
    if (found && found->manifest == next.manifest) co_return found;
  }
  co_return std::unexpected(std::move(version).error());
}

rt::Task<Result<tier::Page>> Archive::read_page_at(tier::ObjectId id) const {
  const std::string key = tier::object_key(prefix_, id, tier::kPageSuffix);
  const objects::Object object = CO_TRY(co_await store_->get(key, limit_));
  tier::Page page = CO_TRY(decoded<tier::Page>(key, object.bytes.span()));
  if (page.segments.front().id.base != id.base) co_return damaged(key, "it is another page");
  tier::set_homes(page, id.home);
  co_return page;
}

rt::Task<Result<tier::Page>> Archive::read_page(tier::PageRef page) const {
  tier::Page read = CO_TRY(co_await read_page_at(page.id));
  if (read.segments.size() != page.segments || read.segments.back().end() != page.end) {
    co_return damaged(tier::object_key(prefix_, page.id, tier::kPageSuffix), "it is another page");
  }
  co_return read;
}

rt::Task<Result<std::vector<tier::Segment>>> Archive::all_segments(tier::Manifest manifest) const {
  std::vector<tier::Segment> all;
  for (const tier::PageRef& ref : manifest.pages) {
    const tier::Page page = CO_TRY(co_await read_page(ref));
    all.insert(all.end(), page.segments.begin() + ref.dropped, page.segments.end());
  }
  all.insert(all.end(), manifest.segments.begin(), manifest.segments.end());
  co_return all;
}

rt::Task<Result<std::optional<tier::Segment>>> Archive::segment_at(const tier::Manifest* manifest,
                                                                   base::Offset offset) const {
  const std::vector<tier::PageRef>& pages = manifest->pages;
  const auto ref = std::ranges::upper_bound(pages, offset, {}, &tier::PageRef::end);
  tier::Page page;
  if (ref != pages.end()) page = CO_TRY(co_await read_page(*ref));
  const auto& segments = ref == pages.end() ? manifest->segments : page.segments;
  const auto segment = std::ranges::upper_bound(segments, offset, {}, &tier::Segment::end);
  co_return segment == segments.end() ? std::nullopt : std::optional(*segment);
}

rt::Task<Result<tier::Index>> Archive::read_index(tier::Segment segment) const {
  const std::string key = tier::object_key(prefix_, segment.id, tier::kIndexSuffix);
  objects::Object object{.bytes = segment.inline_index};
  if (object.bytes.empty()) object = CO_TRY(co_await store_->get(key, limit_));
  if (object.bytes.size() != segment.index_bytes) co_return damaged(key, "its size is wrong");
  tier::Index index = CO_TRY(decoded<tier::Index>(key, object.bytes.span()));
  tier::sort_aborted(index.aborted);
  co_return index;
}

rt::Task<Result<logstate::ProducerState>> Archive::last_producers(
    const tier::Manifest* manifest) const {
  if (manifest->segments.empty()) co_return logstate::ProducerState();
  const tier::Segment last = manifest->segments.back();
  const tier::Index index = CO_TRY(co_await read_index(last));
  auto producers = tier::producers_of(index, last.end());
  if (producers) co_return std::move(*producers);
  co_return damaged(tier::object_key(prefix_, last.id, tier::kIndexSuffix), producers.error());
}

rt::Task<Result<base::SharedBytes>> Archive::read_chunk(tier::Segment segment,
                                                        std::size_t chunk) const {
  const std::string key = tier::object_key(prefix_, segment.id, tier::kBatchesSuffix);
  const tier::Chunk wanted = segment.chunks.at(chunk);
  std::uint64_t position = 0;
  for (std::size_t i = 0; i < chunk; ++i) position += segment.chunks[i].bytes;
  base::SharedBytes bytes = CO_TRY(co_await read_range(key, position, wanted.bytes));
  if (bytes.size() != wanted.bytes) co_return damaged(key, "it is cut off");
  if (base::crc32c(bytes.span()) != wanted.crc &&
      !base::planted(base::PlantedBug::kChunkNotChecked)) {
    co_return damaged(key, "the checksum is wrong from byte " + std::to_string(position) + " on");
  }
  co_return bytes;
}

rt::Task<Result<base::SharedBytes>> Archive::read_range(std::string key, std::uint64_t position,
                                                        std::size_t bytes) const {
  base::ByteChain parts;
  while (parts.size() < bytes) {
    const std::size_t length = std::min(bytes - parts.size(), objects::kWholeBytesMax);
    const auto part =
        CO_TRY(co_await store_->get_range(key, position + parts.size(), length, limit_));
    parts.append(part);
    if (part.size() != length) break;
  }
  co_return parts.flatten();
}

rt::Task<Result<bool>> Archive::holds(tier::Segment segment, base::Offset from, base::Offset upto,
                                      std::size_t bytes_max) const {
  const std::string key = tier::object_key(prefix_, segment.id, tier::kBatchesSuffix);
  std::uint64_t position = 0;
  std::vector<tier::Chunk> runs;
  base::Offset base = segment.id.base;
  for (const tier::Chunk& chunk : segment.chunks) {
    if (std::exchange(base, chunk.end) >= upto) break;
    if (chunk.end <= from) {
      position += chunk.bytes;
    } else {
      tier::add_chunk(runs, chunk, bytes_max - std::min<std::size_t>(bytes_max, chunk.bytes));
    }
  }
  for (const tier::Chunk& run : runs) {
    auto bytes = co_await read_range(key, position, run.bytes);
    if (!bytes && bytes.error().kind == Kind::kAbsent) co_return false;
    if (!bytes) co_return std::unexpected(std::move(bytes).error());
    if (bytes->size() != run.bytes) co_return false;
    const std::uint32_t crc = co_await rt::run_work(
        *loop_, [read = std::move(*bytes)] { return base::crc32c(read.span()); });
    if (crc != run.crc) co_return false;
    position += run.bytes;
  }
  co_return true;
}

rt::Task<Result<void>> Archive::write_segment(tier::BuiltSegment built) const {
  const tier::ObjectId& id = built.segment.id;
  base::SharedBytes batches = co_await rt::run_work(
      *loop_,
      [chain = std::move(built.batches)]() mutable { return std::exchange(chain, {}).flatten(); });
  Result<void> outcome;
  rt::Scope beside(*loop_);
  if (built.segment.inline_index.empty()) {
    beside.spawn(
        keep_error(objects::put_bytes(store_, tier::object_key(prefix_, id, tier::kIndexSuffix),
                                      built.index, limit_),
                   &outcome));
  }
  co_await keep_error(
      objects::put_bytes(store_, tier::object_key(prefix_, id, tier::kBatchesSuffix),
                         std::move(batches), limit_),
      &outcome);
  co_await beside.join();
  if (base::planted(base::PlantedBug::kFailedPutCommitted)) co_return Result<void>();
  co_return outcome;
}

rt::Task<Result<tier::PageRef>> Archive::write_page(tier::Page page, base::LeaderEpoch writer,
                                                    std::uint32_t dropped) const {
  CO_TRY(co_await write_indexes(&page.segments));
  const tier::ObjectId id = new_id(page.segments.front().id.base, writer);
  CO_TRY(co_await objects::put_bytes(store_, tier::object_key(prefix_, id, tier::kPageSuffix),
                                     tier::encode(page), limit_));
  co_return tier::page_ref(id, page, dropped);
}

rt::Task<Result<void>> Archive::seal_pages(tier::Manifest* manifest,
                                           base::LeaderEpoch writer) const {
  std::vector<tier::Segment>& segments = manifest->segments;
  auto sealed = segments.begin();
  constexpr auto kInPage = static_cast<std::ptrdiff_t>(tier::kPageSegments);
  for (; segments.end() - sealed >= kInPage + std::ptrdiff_t{kUnsealedMin}; sealed += kInPage) {
    const tier::Page page{.segments = {sealed, sealed + kInPage}};
    manifest->pages.push_back(CO_TRY(co_await write_page(page, writer)));
  }
  segments.erase(segments.begin(), sealed);
  co_return Result<void>();
}

// Brings segments back into a manifest that has none behind its pages.
rt::Task<Result<void>> Archive::unseal_last_page(tier::Manifest* manifest, CutTerms terms) const {
  if (!manifest->segments.empty() || manifest->pages.empty()) co_return Result<void>();
  const tier::PageRef ref = manifest->pages.back();
  const tier::Page page = CO_TRY(co_await read_page(ref));
  manifest->pages.pop_back();
  manifest->segments.assign(page.segments.begin() + ref.dropped, page.segments.end());
  if (terms.garbage_due) {
    manifest->garbage.emplace_back(tier::Garbage::Kind::kPage, ref.id, *terms.garbage_due);
  }
  co_return Result<void>();
}

rt::Task<Result<void>> Archive::cut_last_segment(tier::Manifest* manifest, CutTerms terms) const {
  const tier::Segment old = manifest->segments.back();
  manifest->segments.pop_back();
  if (terms.garbage_due) {
    manifest->garbage.emplace_back(tier::Garbage::Kind::kSegment, old.id, *terms.garbage_due);
  }
  CO_TRY(co_await unseal_last_page(manifest, terms));
  if (old.id.base >= terms.end) co_return Result<void>();
  // The manifest's epochs are complete, and must not be taken from the batches again.
  tier::Manifest scratch{.end = old.id.base};
  logstate::ProducerState producers = CO_TRY(co_await last_producers(manifest));
  tier::SegmentBuilder builder(scratch, producers, {}, tier::kChunkBytes);
  for (std::size_t i = 0; i < old.chunks.size(); ++i) {
    const base::SharedBytes chunk = CO_TRY(co_await read_chunk(old, i));
    const auto kept = CO_TRY(batches_below(chunk, terms, loop_->wall_now(), manifest->end));
    const auto added = builder.add(kept);
    if (!added) co_return refusal(added.error());
    if (old.chunks[i].end >= terms.end) break;
  }
  if (builder.bytes() == 0) co_return Result<void>();
  auto aborted = CO_TRY(co_await read_index(old)).aborted;
  std::erase_if(aborted, [&](const auto& txn) { return txn.last_offset >= manifest->end; });
  tier::BuiltSegment built =
      builder.finish(new_id(old.id.base, terms.writer), std::move(aborted), old.last_copied);
  manifest->segments.push_back(built.segment);
  co_return co_await write_segment(std::move(built));
}

rt::Task<Result<void>> Archive::replace(tier::Manifest* manifest, tier::Segment fresh,
                                        base::Timestamp garbage_due) const {
  const auto ref =
      std::ranges::upper_bound(manifest->pages, fresh.id.base, {}, &tier::PageRef::end);
  tier::Page page;
  if (ref != manifest->pages.end()) page = CO_TRY(co_await read_page(*ref));
  auto& segments = page.segments.empty() ? manifest->segments : page.segments;
  const auto old = std::ranges::upper_bound(segments, fresh.id.base, {}, &tier::Segment::end);
  ASSERT(old != segments.end() && old->id.base == fresh.id.base && old->end() == fresh.end());
  if (old->id != fresh.id)
    manifest->garbage.emplace_back(tier::Garbage::Kind::kSegment, old->id, garbage_due);
  *old = fresh;
  if (page.segments.empty()) co_return Result<void>();
  manifest->garbage.emplace_back(tier::Garbage::Kind::kPage, ref->id, garbage_due);
  *ref = CO_TRY(co_await write_page(std::move(page), fresh.id.writer, ref->dropped));
  co_return Result<void>();
}

// The history behind a cut may end an open transaction at another offset, or commit it.
rt::Task<Result<void>> Archive::forget_later_aborts(tier::Manifest* manifest,
                                                    CutTerms terms) const {
  const auto is_later = [&terms](const auto& txn) { return txn.last_offset >= terms.end; };
  std::erase_if(manifest->late_aborts, is_later);
  base::Offset at = manifest->end;
  for (const tier::OpenTxn& txn : manifest->open) at = std::min(at, txn.first_offset);
  at = std::max(at, manifest->start);
  while (const auto old = CO_TRY(co_await segment_at(manifest, at))) {
    at = old->end();
    if (!old->has_aborted) continue;
    auto read = co_await read_index(*old);
    if (!read && is_loss(read.error())) continue;  // Its readers get errors.
    tier::Index index = CO_TRY(std::move(read));
    if (std::erase_if(index.aborted, is_later) == 0) continue;
    tier::BuiltSegment built{.segment = *old};
    built.segment.id = new_id(old->id.base, terms.writer);
    built.set_index(index);
    auto copied = co_await store_->copy(
        tier::object_key(prefix_, old->id, tier::kBatchesSuffix),
        tier::object_key(prefix_, built.segment.id, tier::kBatchesSuffix), limit_);
    if (!copied && is_loss(copied.error())) continue;
    CO_TRY(std::move(copied));
    built.segment.inline_index = built.index;  // The commit or the page writes it.
    CO_TRY(
        co_await replace(manifest, built.segment, terms.garbage_due.value_or(base::Timestamp(0))));
  }
  co_return Result<void>();
}

rt::Task<Result<tier::Manifest>> Archive::cut(tier::Manifest manifest, CutTerms terms) const {
  // An index may list an abort marker that lies behind the manifest's end.
  if (terms.end >= manifest.end && std::ranges::none_of(manifest.open, &tier::OpenTxn::aborted)) {
    co_return manifest;
  }
  terms.end = std::min(terms.end, manifest.end);
  const base::Timestamp due = terms.garbage_due.value_or(base::Timestamp(0));
  const std::size_t garbage_before = manifest.garbage.size();
  if (terms.end <= manifest.start) tier::discard_all(manifest, terms.end, due);
  while (!manifest.pages.empty() && manifest.pages.back().id.base >= terms.end) {
    manifest.garbage.emplace_back(tier::Garbage::Kind::kPageAndSegments, manifest.pages.back().id,
                                  due);
    manifest.pages.pop_back();
  }
  manifest.end = terms.end;
  while (!manifest.segments.empty() && manifest.segments.back().end() > terms.end) {
    CO_TRY(co_await cut_last_segment(&manifest, terms));
  }
  terms.end = manifest.end;
  manifest.start = std::min(manifest.start, terms.end);
  manifest.was_cut = true;
  manifest.compacted_upto = std::min(manifest.compacted_upto, terms.end);
  manifest.purged_upto = std::min(manifest.purged_upto, terms.end);
  std::erase_if(manifest.epochs, [&](const auto& one) { return one.start_offset >= terms.end; });
  manifest.open.clear();
  const logstate::ProducerState producers = CO_TRY(co_await last_producers(&manifest));
  for (const auto& [first, producer] : producers.open_transactions()) {
    manifest.open.emplace_back(producer, first);
  }
  CO_TRY(co_await forget_later_aborts(&manifest, terms));
  if (!terms.garbage_due) manifest.garbage.resize(garbage_before);
  co_return manifest;
}

rt::Task<Result<void>> Archive::merge(tier::Manifest* manifest, std::size_t count,
                                      base::ByteChain batches, tier::BuiltSegment* newest,
                                      base::Timestamp garbage_due) const {
  ASSERT(count > 1 && manifest->segments.back() == newest->segment);
  const auto older = std::span(manifest->segments).last(count).first(count - 1);
  tier::BuiltSegment built{.segment = {.id = new_id(older[0].id.base, newest->segment.id.writer),
                                       .merges = static_cast<std::int8_t>(older[0].merges + 1),
                                       .first_copied = older[0].first_copied,
                                       .last_copied = newest->segment.last_copied},
                           .batches = std::move(batches)};
  tier::Index merged = CO_TRY(decoded<tier::Index>("that is being merged", newest->index.span()));
  for (const tier::Segment& old : older) {
    if (!old.has_aborted) continue;
    const tier::Index index = CO_TRY(co_await read_index(old));
    merged.aborted.insert(merged.aborted.end(), index.aborted.begin(), index.aborted.end());
  }
  built.batches.append(newest->batches);
  for (const tier::Segment& one : std::span(manifest->segments).last(count)) {
    for (const tier::Chunk& chunk : one.chunks) {
      tier::add_chunk(built.segment.chunks, chunk, tier::kChunkBytes);
    }
  }
  ASSERT(built.batches.size() == built.segment.bytes());
  tier::sort_aborted(merged.aborted);
  built.set_index(merged);
  for (const tier::Segment& old : older) {
    manifest->garbage.emplace_back(tier::Garbage::Kind::kSegment, old.id, garbage_due);
  }
  manifest->segments.resize(manifest->segments.size() - count);
  manifest->segments.push_back(built.segment);
  *newest = std::move(built);
  co_return Result<void>();
}

rt::Task<Result<void>> Archive::note_inheritance(std::string from) const {
  auto put = co_await store_->put_if(tier::inheritance_key(prefix_),
                                     base::SharedBytes::copy_of(from), std::nullopt, limit_);
  if (put || put.error().kind == Kind::kConditionFailed) co_return Result<void>();
  co_return std::unexpected(std::move(put).error());
}

rt::Task<Result<std::set<std::string>>> Archive::inherited_prefixes(
    const tier::Manifest* manifest) const {
  std::set<std::string> found;
  for (std::string at = prefix_; tier::is_partition_prefix(at) && found.insert(at).second;) {
    auto note = co_await store_->get(tier::inheritance_key(at), limit_);
    if (!note && note.error().kind == Kind::kAbsent) break;
    at = std::string(CO_TRY(std::move(note)).bytes.text());
  }
  // A release before 0.14.0 notes no take-over.
  for (const tier::Segment& segment : manifest->segments) found.insert(segment.id.home);
  for (const tier::Garbage& garbage : manifest->garbage) found.insert(garbage.id.home);
  for (const std::string& home : std::exchange(found, {})) {
    if (home.empty() || home == prefix_) continue;
    // Somebody may have put a manifest back there, which owns the objects again.
    const Archive former(*loop_, *store_, home, limit_);
    const auto stored = co_await former.load();
    if (!stored && !is_loss(stored.error())) co_return std::unexpected(stored.error());
    if (stored && stored->manifest.state == tier::State::kTakenOver) found.insert(home);
  }
  co_return found;
}

rt::Task<Result<tier::Page>> Archive::segments_in(tier::Garbage garbage) const {
  if (garbage.kind != tier::Garbage::Kind::kPageAndSegments) co_return tier::Page();
  auto page = co_await read_page_at(garbage.id);
  if (!page && is_loss(page.error())) co_return tier::Page();
  co_return page;
}

rt::Task<Result<void>> Archive::remove_all(std::vector<std::string> keys) const {
  Result<void> outcome;
  rt::Scope scope(*loop_);
  for (std::size_t i = 0; i < keys.size() && outcome; ++i) {
    scope.spawn(keep_error(store_->remove(keys[i], limit_), &outcome));
    if (scope.size() == kRemovalsAtOnce) co_await scope.join();
  }
  co_await scope.join();
  co_return outcome;
}

// A page goes after its segments, so that whoever finds it absent knows that they are gone.
rt::Task<Result<void>> Archive::remove(std::vector<tier::Garbage> garbage) const {
  std::vector<std::string> keys;
  const auto add_segment = [&](const tier::ObjectId& id) {
    keys.push_back(tier::object_key(prefix_, id, tier::kBatchesSuffix));
    keys.push_back(tier::object_key(prefix_, id, tier::kIndexSuffix));
  };
  for (const tier::Garbage& one : garbage) {
    if (one.kind == tier::Garbage::Kind::kSegment) {
      add_segment(one.id);
      continue;
    }
    const tier::Page page = CO_TRY(co_await segments_in(one));
    for (const tier::Segment& segment : page.segments) add_segment(segment.id);
    CO_TRY(co_await remove_all(std::exchange(keys, {})));
    keys.push_back(tier::object_key(prefix_, one.id, tier::kPageSuffix));
  }
  co_return co_await remove_all(std::move(keys));
}

rt::Task<Result<std::vector<std::string>>> Archive::list_orphans(
    tier::Manifest manifest, std::set<std::string> prefixes) const {
  // Nonces are random. Should two be equal, an orphan stays.
  std::set<std::uint64_t> named;
  for (const tier::Segment& segment : manifest.segments) named.insert(segment.id.nonce);
  for (const tier::PageRef& page : manifest.pages) {
    named.insert(page.id.nonce);
    const tier::Page read = CO_TRY(co_await read_page(page));
    for (const tier::Segment& segment : read.segments) named.insert(segment.id.nonce);
  }
  for (const tier::Garbage& garbage : manifest.garbage) {
    named.insert(garbage.id.nonce);
    const tier::Page page = CO_TRY(co_await segments_in(garbage));
    for (const tier::Segment& segment : page.segments) named.insert(segment.id.nonce);
  }
  std::vector<std::string> orphans;
  prefixes.insert(prefix_);
  for (const std::string& prefix : prefixes) {
    objects::ListRequest request{.prefix = prefix};
    do {
      objects::Page page = CO_TRY(co_await store_->list(request, limit_));
      for (objects::Entry& entry : page.entries) {
        const auto id = tier::parse_object_key(entry.key);
        if (id && !named.contains(id->nonce)) orphans.push_back(std::move(entry.key));
      }
      request.from = std::move(page.next);
    } while (!request.from.empty());
  }
  co_return orphans;
}

rt::Task<Result<base::SharedBytes>> Archive::read_unnamed(tier::ObjectId id) const {
  const std::string key = tier::object_key(prefix_, id, tier::kBatchesSuffix);
  const std::uint64_t size = CO_TRY(co_await store_->size(key, limit_));
  if (size > kUnnamedBytesMax) co_return damaged(key, "it is larger than a segment can be");
  const std::uint32_t crc = base::crc32c(CO_TRY(co_await read_range(key, 0, size)).span());
  base::SharedBytes bytes = CO_TRY(co_await read_range(key, 0, size));
  if (bytes.size() == size && base::crc32c(bytes.span()) == crc) co_return bytes;
  co_return std::unexpected(
      objects::Error{.kind = Kind::kUnavailable, .message = "two downloads of " + key + " differ"});
}

rt::Task<Result<void>> Archive::remove_orphans(std::vector<std::string> keys) const {
  if (base::planted(base::PlantedBug::kOrphansKept)) keys.clear();
  CO_TRY(co_await remove_all(std::move(keys)));
  CO_TRY(co_await store_->sweep(prefix_, std::chrono::hours(1), limit_));
  co_return Result<void>();
}

rt::Task<Result<Stored>> Archive::close(Stored stored) const {
  stored.manifest.state = tier::State::kDeleted;
  stored.manifest.settings.clear();
  tier::discard_all(stored.manifest, stored.manifest.end, loop_->wall_now());
  co_return co_await commit(std::move(stored));
}

rt::Task<Result<void>> Archive::erase() const {
  Stored stored = CO_TRY(co_await load());
  if (stored.manifest.state == tier::State::kTakenOver) co_return Result<void>();
  if (stored.manifest.state != tier::State::kDeleted) {
    stored = CO_TRY(co_await close(std::move(stored)));
  }
  CO_TRY(co_await remove(stored.manifest.garbage));
  auto inherited = CO_TRY(co_await inherited_prefixes(&stored.manifest));
  inherited.insert(prefix_);
  for (const std::string& prefix : inherited) {
    objects::Page all = CO_TRY(co_await list_all(store_, prefix, false, limit_));
    std::vector<std::string> keys;
    for (objects::Entry& entry : all.entries) {
      if (entry.key != tier::manifest_key(prefix)) keys.push_back(std::move(entry.key));
    }
    CO_TRY(co_await remove_all(std::move(keys)));
  }
  if (stored.manifest.garbage.empty()) co_return Result<void>();
  stored.manifest.garbage.clear();
  CO_TRY(co_await commit(std::move(stored)));
  co_return Result<void>();
}

}  // namespace moldau::tiering
