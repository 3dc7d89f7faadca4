#include "tiering/remote_view.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/result.h"
#include "record/placeholder.h"
#include "tier/names.h"
#include "tier/policy.h"
#include "tiering/basis.h"
#include "tiering/lost_objects.h"
#include "tiering/same_batches.h"

namespace moldau::tiering {
namespace {

constexpr base::Duration kReadTimeout = std::chrono::seconds(30);
// Nobody tells a reader that the cache has room again.
constexpr base::Duration kRoomLook = std::chrono::milliseconds(50);
// What a load of the manifest has found holds for so long.
constexpr base::Duration kLoadHolds = std::chrono::milliseconds(500);
// A chunk that is read in part stays for the next fetch.
constexpr base::Duration kKeptForRest = std::chrono::milliseconds(200);
constexpr base::Duration kErrorShown = std::chrono::minutes(1);
// An object that a leader has just replaced, or one bad download, looks like a loss too.
constexpr base::Duration kLackLasts = std::chrono::seconds(10);
constexpr std::size_t kLackedOffsetsMax = 64;
// Until a reader shows that it goes on.
constexpr std::size_t kFirstWindowBytes = 4 * tier::kChunkBytes;
constexpr std::size_t kChunksAheadMax = 64;

std::unexpected<std::string> awaited() { return std::unexpected(std::string()); }

// Adds batches of the chunk to the result. True when it has taken the last one.
std::expected<bool, std::string> take_batches(const base::SharedBytes& chunk,
                                              const storage::ReadRequest& request,
                                              base::Offset local_start,
                                              storage::ReadResult& result) {
  record::BatchIterator batches(chunk);
  std::size_t from = 0;
  std::size_t upto = 0;
  while (batches.remaining() > 0) {
    const std::optional<record::BatchView> batch = batches.next().value_or(std::nullopt);
    if (!batch) return std::unexpected("an object has a malformed batch");
    const record::BatchHeader& header = batch->header();
    if (header.next_offset() <= request.from) {
      from = upto = batches.position();
      continue;
    }
    const std::size_t taken = result.batches.size() + upto - from;
    if (header.base_offset >= local_start && taken == 0) result.next_offset = local_start;
    if (header.base_offset >= local_start || header.last_offset() >= request.upto) break;
    const bool first = taken == 0 && request.at_least_one_batch;
    if (taken + batch->size() > request.bytes_max && !first) break;
    if (batch->size() > std::max(request.bytes_max, request.first_bytes_max)) {
      result.withheld_bytes = batch->size();
      break;
    }
    upto = batches.position();
    result.next_offset = header.next_offset();
  }
  // A response must not keep a whole chunk in memory for a few batches.
  result.batches.append(chunk.slice(from, upto - from).compacted());
  return upto == chunk.size();
}

// The store's owner may have copied values again that this log's own records have erased.
bool owner_may_revive(const storage::Log& log, const tier::Manifest& stored, base::Offset common) {
  return (common < stored.end && may_be_compacted_beyond(log, stored, common)) ||
         is_rewritten_by_other(storage::TierAccess::basis(log), stored);
}

// How far a manifest that ends below the local start has this log's records. A transaction that is
// open at its end may have been aborted later.
base::Offset sure_upto(const storage::Log& log, const tier::Manifest& stored, bool committed) {
  // It may have values that records in the gap have erased.
  if (may_be_compacted_beyond(log, stored, stored.end)) return stored.start;
  base::Offset sure = tier::common_end(stored, log.epochs().entries(), log.end_offset());
  for (const tier::OpenTxn& txn : stored.open) {
    if (committed && !txn.aborted) sure = std::min(sure, txn.first_offset);
  }
  return sure;
}

// For offsets up to the local start that have no object. A consumer passes them only with a batch,
// and the disk may have none for it.
storage::ReadResult over_gap(const storage::Log& log, const tier::Manifest& stored,
                             const storage::ReadRequest& request, base::Offset local_start) {
  storage::ReadResult result{.next_offset = local_start};
  if (request.from >= log.local_log_start_offset() || request.upto != local_start) return result;
  if (!request.at_least_one_batch && request.bytes_max < record::kPlaceholderBytes) return result;
  const base::LeaderEpoch epoch =
      log.epoch_for_offset(local_start - 1)
          .value_or(std::max(stored.highest_epoch(), base::LeaderEpoch(0)));
  result.batches.append(
      record::placeholder_batch({.from = request.from, .upto = local_start, .leader_epoch = epoch},
                                record::kPlaceholderBytes));
  return result;
}

}  // namespace

RemoteView::RemoteView(Tier& tier, base::TopicIdPartition id, const storage::Log& log,
                       std::function<void()> arrived)
    : tier_(&tier), id_(id), log_(&log), arrived_(std::move(arrived)), changed_(tier.loop()) {}

Archive RemoteView::archive(rt::StopToken token) const {
  return tier_->archive(id_, {.token = token});
}

void RemoteView::publish(std::shared_ptr<const tier::Manifest> manifest) {
  if (manifest_ == nullptr || manifest->sequence >= manifest_->sequence) {
    manifest_ = std::move(manifest);
  }
}

void RemoteView::close() {
  closed_ = true;
  changed_.notify_all();
}

void RemoteView::download_ended() {
  changed_.notify_all();
  if (!closed_) arrived_();
}

std::string RemoteView::last_error() const {
  return tier_->loop().now() - last_error_at_ < kErrorShown ? last_error_ : std::string();
}

std::unexpected<storage::Error> RemoteView::failed(std::string why) {
  if (!closed_ && last_error() != why && why != tier_->read_trouble()) {
    LOG_WARN(tier_->loop().log(), "tier",
             "cannot read partition {partition} of topic id {topic_id} from the store: {error}",
             id_.partition, id_.topic_id.to_string(), why);
  }
  last_error_ = why;
  // Failures with a pause between them do not show that a lack has lasted.
  if (tier_->loop().now() - last_error_at_ >= kLackLasts / 2) lacked_since_.clear();
  last_error_at_ = tier_->loop().now();
  return storage::error(storage::ErrorCode::kKafkaStorageError, std::move(why));
}

std::unexpected<std::string> RemoteView::lacking(std::string why) {
  last_lack_ = why;
  return std::unexpected(std::move(why));
}

// Clients repeat a fetch after KAFKA_STORAGE_ERROR without a word. They report the other code.
std::unexpected<storage::Error> RemoteView::failed_fetch(base::Offset from, std::string why) {
  const base::Instant now = tier_->loop().now();
  auto failure = failed(std::move(why));
  if (last_error_ != last_lack_) return failure;
  if (lacked_since_.size() < kLackedOffsetsMax) lacked_since_.try_emplace(from, now);
  auto since = lacked_since_.lower_bound(from);
  if (since == lacked_since_.end()) --since;
  if (now - since->second >= kLackLasts) {
    failure.error().code = storage::ErrorCode::kUnknownServerError;
  }
  return failure;
}

template <class T>
rt::Task<storage::Result<T>> RemoteView::complete(std::function<Step<T>()> attempt,
                                                  base::Duration timeout) {
  rt::Loop& loop = tier_->loop();
  const base::Instant deadline = loop.now() + timeout;
  for (;;) {
    Step<T> step = attempt();
    if (step) co_return std::move(*step);
    if (!step.error().empty()) co_return failed(std::move(step).error());
    if (loop.now() >= deadline) co_return failed("the store has not responded in time");
    co_await changed_.wait(std::min(deadline, loop.now() + kRoomLook));
  }
}

rt::Task<> RemoteView::load(std::shared_ptr<RemoteView> view, rt::StopToken token) {
  const Archive archive = view->archive(token);
  const std::shared_ptr<const tier::Manifest> before = view->manifest_;
  auto stored = co_await archive.load();
  view->load_error_ = stored ? "" : stored.error().message;
  if (stored && stored->version) {
    // The sequence goes back with a store that is put back from a copy, or begun anew.
    if (view->manifest_ == before) view->forget();
    view->publish(std::make_shared<const tier::Manifest>(std::move(stored->manifest)));
  }
  view->loading_ = false;
  view->loaded_at_ = view->tier_->loop().now();
  view->download_ended();
}

std::unexpected<std::string> RemoteView::reload(std::string or_fail) {
  if (loading_) return awaited();
  if (loaded_at_ && tier_->loop().now() - *loaded_at_ < kLoadHolds) {
    return load_error_.empty() ? lacking(std::move(or_fail)) : std::unexpected(load_error_);
  }
  rt::Scope& scope = tier_->downloads().scope();
  if (scope.stop_requested()) return std::unexpected<std::string>("the broker stops");
  loading_ = true;
  scope.spawn(load(shared_from_this(), scope.token()));
  return awaited();
}

RemoteView::Step<void> RemoteView::cover(storage::OffsetRange range) {
  if (closed_) return std::unexpected("the replica is being closed");
  if (!tier_->read_trouble().empty()) return std::unexpected(tier_->read_trouble());
  if (manifest_ == nullptr) return reload("the store has no manifest of the partition");
  if (manifest_->start <= range.from && range.upto <= manifest_->end) return {};
  return reload("the store has the offsets from " + std::to_string(manifest_->start.value()) +
                " to " + std::to_string(manifest_->end.value()) +
                ", and a reader needs those from " + std::to_string(range.from.value()) + " to " +
                std::to_string(range.upto.value()));
}

RemoteView::Step<Download*> RemoteView::arrived(Download* download) {
  if (download == nullptr || !download->ended) return awaited();
  const std::optional<objects::Error>& error = download->error;
  if (!error) return download;
  // Merging, compaction and `moldau tier give-up` replace objects.
  return is_loss(*error) ? reload(error->message) : std::unexpected(error->message);
}

RemoteView::Step<RemoteView::SegmentRef> RemoteView::segment_at(base::Offset offset, bool ahead) {
  const auto in = [offset](const auto& owner) {
    const auto at = std::ranges::upper_bound(owner->segments, offset, {}, &tier::Segment::end);
    return at == owner->segments.end() ? nullptr : SegmentRef(owner, &*at);
  };
  const auto page = std::ranges::upper_bound(manifest_->pages, offset, {}, &tier::PageRef::end);
  if (page == manifest_->pages.end()) return in(manifest_);
  Download* download = tier_->downloads().page(shared_from_this(), *page, ahead);
  if (ahead && (download == nullptr || download->page == nullptr)) return awaited();
  download = TRY(arrived(download));
  if (!ahead) download->kept_until = tier_->loop().now() + kRoomLook;
  return in(download->page);
}

RemoteView::Step<void> RemoteView::add_aborted(const tier::Segment& segment,
                                               storage::OffsetRange range,
                                               std::vector<logstate::AbortedTxn>& aborted) {
  if (!segment.has_aborted) return {};
  Download* download = TRY(arrived(tier_->downloads().index(shared_from_this(), segment, false)));
  download->kept_until = tier_->loop().now();
  for (const logstate::AbortedTxn& txn : download->index->aborted) {
    if (txn.last_offset >= range.from && txn.first_offset < range.upto) aborted.push_back(txn);
  }
  return {};
}

void RemoteView::add_late_aborts(storage::OffsetRange range,
                                 std::vector<logstate::AbortedTxn>& aborted) const {
  for (const logstate::AbortedTxn& txn : manifest_->late_aborts) {
    if (txn.last_offset >= range.from && txn.first_offset < range.upto) aborted.push_back(txn);
  }
}

void RemoteView::read_ahead(SegmentRef segment, std::size_t chunk, base::Offset upto,
                            std::size_t window, bool committed) {
  Downloads& downloads = tier_->downloads();
  const Downloads::Asker self = shared_from_this();
  for (std::size_t count = 0, bytes = 0; count < kChunksAheadMax && bytes < window; ++count) {
    const base::Offset next = segment->chunks[chunk].end;
    if (next >= upto) return;
    if (++chunk == segment->chunks.size()) {
      segment = segment_at(next, true).value_or(nullptr);
      if (segment == nullptr) return;
      chunk = 0;
      if (committed && segment->has_aborted) std::ignore = downloads.index(self, *segment, true);
    }
    if (downloads.chunk(self, *segment, chunk, true) == nullptr) return;
    bytes += segment->chunks[chunk].bytes;
  }
}

RemoteView::Step<storage::ReadResult> RemoteView::try_read(storage::ReadRequest request,
                                                           base::Offset local_start,
                                                           bool committed) {
  // A manifest that reaches the local start has the late aborts of all markers below it.
  const Step<void> covered = cover({request.from, local_start});
  if (!covered) {
    // A store that has gone back still has the records before its end.
    if (covered.error().empty() || covered.error() != last_lack_ || manifest_ == nullptr)
      return std::unexpected(covered.error());
    const base::Offset sure = sure_upto(*log_, *manifest_, committed);
    if (request.from < manifest_->start || request.from >= sure)
      return std::unexpected(covered.error());
    request.upto = std::min(request.upto, sure);
  }
  if (tier_->ownership().is_copy && request.from < log_->local_log_start_offset()) {
    const base::Offset common =
        tier::common_end(*manifest_, log_->epochs().entries(), log_->end_offset());
    if (request.from >= common || owner_may_revive(*log_, *manifest_, common)) {
      return reload("the cluster that owns the store has other records from offset " +
                    std::to_string(common.value()) + " on; look for this cluster's in the folder " +
                    tier::rescue_folder(tier_->cluster_id()));
    }
    request.upto = std::min(request.upto, common);
  }
  const SegmentRef segment = TRY(segment_at(request.from));
  if (segment == nullptr && !covered) return std::unexpected(covered.error());
  if (segment == nullptr) return over_gap(*log_, *manifest_, request, local_start);
  Downloads& downloads = tier_->downloads();
  const Downloads::Asker self = shared_from_this();
  if (committed && segment->has_aborted) std::ignore = downloads.index(self, *segment, false);
  std::size_t chunk = segment->chunk_at(request.from);
  const auto go_ahead = [&](std::size_t window) {
    if (request.bytes_max <= 1) return;
    read_ahead(segment, chunk, std::min(request.upto, local_start),
               std::min(window, downloads.window_bytes()), committed);
  };
  Download* download = downloads.chunk(self, *segment, chunk, false);
  // A reader that waits would otherwise lose a further round trip to the store.
  if (download != nullptr && !download->ended) {
    go_ahead(download->ahead ? SIZE_MAX : kFirstWindowBytes);
  }
  download = TRY(arrived(download));
  bool goes_on = download->ahead;
  storage::ReadResult result{.next_offset = request.from};
  if (committed) {
    TRY(add_aborted(*segment, {request.from, segment->end()}, result.aborted));
    add_late_aborts({request.from, segment->end()}, result.aborted);
  }
  const base::Instant now = tier_->loop().now();
  for (;;) {
    const bool whole = TRY(take_batches(download->chunk, request, local_start, result));
    download->kept_until = whole ? now : now + kKeptForRest;
    if (!whole || chunk + 1 == segment->chunks.size() || result.next_offset >= request.upto ||
        result.batches.size() >= request.bytes_max) {
      break;
    }
    download = downloads.chunk(self, *segment, chunk + 1, true);
    if (download == nullptr || download->chunk.empty()) break;
    goes_on = true;
    ++chunk;
  }
  std::erase_if(result.aborted,
                [&](const auto& txn) { return txn.first_offset >= result.next_offset; });
  ++downloads.counters().hits;
  last_error_.clear();
  go_ahead(goes_on ? SIZE_MAX : kFirstWindowBytes);
  return result;
}

rt::Task<storage::Result<storage::ReadResult>> RemoteView::read(storage::ReadRequest request,
                                                                base::Offset local_start,
                                                                bool committed) {
  if (request.waits_for_tier) {
    co_return co_await complete<storage::ReadResult>(
        [=, this] { return try_read(request, local_start, committed); }, kReadTimeout);
  }
  auto step = try_read(request, local_start, committed);
  if (step) {
    lacked_since_.erase(request.from);
    co_return std::move(*step);
  }
  if (!step.error().empty()) co_return failed_fetch(request.from, std::move(step).error());
  co_return storage::ReadResult{.next_offset = request.from, .awaits_tier = true};
}

rt::Task<storage::Result<std::vector<logstate::AbortedTxn>>> RemoteView::aborted(
    storage::OffsetRange range) {
  std::vector<logstate::AbortedTxn> aborted;
  for (base::Offset from = range.from; from < range.upto;) {
    const auto next_segment = [&]() -> Step<base::Offset> {
      TRY(cover({from, range.upto}));
      const SegmentRef segment = TRY(segment_at(from));
      if (segment == nullptr) return range.upto;
      TRY(add_aborted(*segment, range, aborted));
      return segment->end();
    };
    from = CO_TRY(co_await complete<base::Offset>(next_segment, kReadTimeout));
  }
  if (manifest_ != nullptr) add_late_aborts(range, aborted);
  co_return aborted;
}

RemoteView::Step<std::optional<storage::TimedRange>> RemoteView::find_chunk(
    storage::OffsetRange& range, base::Timestamp time) {
  TRY(cover(range));
  while (range.from < range.upto) {
    const auto page =
        std::ranges::upper_bound(manifest_->pages, range.from, {}, &tier::PageRef::end);
    if (page != manifest_->pages.end() && page->max_timestamp < time) {
      range.from = page->end;
      continue;
    }
    const SegmentRef segment = TRY(segment_at(range.from));
    if (segment == nullptr) break;
    for (std::size_t i = segment->chunk_at(range.from); i < segment->chunks.size(); ++i) {
      const tier::Chunk& chunk = segment->chunks[i];
      if (range.from >= range.upto) break;
      if (chunk.max_timestamp >= time) {
        return storage::TimedRange{.offsets = {range.from, chunk.end},
                                   .largest = chunk.max_timestamp};
      }
      range.from = chunk.end;
    }
  }
  return std::nullopt;
}

// So that the timeout of a search covers the download of what it has found.
RemoteView::Step<std::optional<storage::TimedRange>> RemoteView::with_chunk(
    Step<std::optional<storage::TimedRange>> found) {
  const std::optional<storage::TimedRange> range = TRY(std::move(found));
  if (!range) return range;
  const storage::OffsetRange& offsets = range->offsets;
  TRY(try_read({.from = offsets.from, .upto = offsets.upto, .bytes_max = 1}, offsets.upto, false));
  return range;
}

rt::Task<storage::Result<std::optional<storage::TimedRange>>> RemoteView::first_at(
    storage::OffsetRange range, base::Timestamp time) {
  co_return co_await complete<std::optional<storage::TimedRange>>(
      [&] { return with_chunk(find_chunk(range, time)); }, tier_->settings().search_timeout);
}

// Pages that lie wholly in the range give a time that the result must reach, so that few are read.
rt::Task<storage::Result<std::optional<storage::TimedRange>>> RemoteView::latest(
    storage::OffsetRange range) {
  std::optional<storage::TimedRange> best;
  const auto attempt = [&]() -> Step<std::optional<storage::TimedRange>> {
    if (range.from >= range.upto) return with_chunk(best);
    TRY(cover(range));
    base::Timestamp least(0);
    for (const tier::PageRef& page : manifest_->pages) {
      if (page.id.base >= range.from && page.end <= range.upto) {
        least = std::max(least, page.max_timestamp);
      }
    }
    while (!best || best->largest.value() < INT64_MAX) {
      const auto found = TRY(find_chunk(range, best ? std::max(least, best->largest + 1) : least));
      if (!found) break;
      best = found;
      range.from = found->offsets.upto;
      if (range.from >= range.upto) break;
    }
    return with_chunk(best);
  };
  co_return co_await complete<std::optional<storage::TimedRange>>(attempt,
                                                                  tier_->settings().search_timeout);
}

rt::Task<std::optional<base::Offset>> RemoteView::lost_upto(storage::OffsetRange range,
                                                            rt::StopToken token) {
  if (closed_ || last_error_ != last_lack_) co_return std::nullopt;
  const Archive source = archive(token);
  const auto stored = co_await source.load();
  if (!stored || range.from < stored->manifest.start) co_return std::nullopt;
  if (stored->manifest.end < range.upto) co_return range.upto;
  const auto found = co_await end_of_loss(&source, &stored->manifest, range.from);
  const std::optional<base::Offset> end = found.value_or(std::nullopt);
  if (!end) co_return std::nullopt;
  co_return std::min(*end, range.upto);
}

}  // namespace moldau::tiering
