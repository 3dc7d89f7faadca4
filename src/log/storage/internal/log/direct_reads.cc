#include "storage/internal/log/direct_reads.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {
namespace {

bool follows_another_reader(const SegmentReaders& readers, base::Offset from, base::Instant now) {
  return from < readers.served_upto && now - readers.served_at < DirectReads::kSharedFor;
}

}  // namespace

void DirectReads::note_append(std::size_t bytes, base::Instant now) {
  if (now - counted_from_ > kBusyFor) {
    counted_from_ = now;
    appended_bytes_ = 0;
  }
  appended_bytes_ += bytes;
  if (appended_bytes_ >= busy_bytes_) busy_until_ = now + kBusyFor;
}

void DirectReads::note_served(SegmentReaders& readers, base::Offset from, base::Offset upto,
                              base::Instant now) {
  if (follows_another_reader(readers, from, now)) readers.cached_until = now + kSharedFor;
  readers.served_upto = upto;
  readers.served_at = now;
}

bool DirectReads::suits(const SegmentReaders& readers, base::Offset from, base::Instant now) const {
  return now < busy_until_ && running_ < kMax && now >= readers.cached_until &&
         !follows_another_reader(readers, from, now);
}

void DirectReads::end(SegmentReaders& readers, bool read, base::Instant now) {
  ASSERT(running_ > 0);
  --running_;
  readers.direct = read;
  if (!read) readers.cached_until = std::max(readers.cached_until, now + kDeclinedFor);
}

bool avoids_page_cache(const LogState& log, const Segment& segment, base::Offset from,
                       const ReadRequest& request) {
  const StoreState& store = *log.store;
  return from < request.mapped_upto && store.options.page_cache_bytes_max.has_value() &&
         store.direct_reads.suits(segment.readers, from, store.loop->now());
}

std::size_t direct_read_bytes_min(const LogStoreOptions& options) { return 4 * options.span_bytes; }

rt::Task<base::SharedBytes> try_direct_read(LogState* log, SegmentRef segment, rt::FileRange range,
                                            ReadRequest request) {
  if (range.length < direct_read_bytes_min(log->store->options) ||
      range.position + range.length > segment->synced ||
      !avoids_page_cache(*log, *segment, request.from, request)) {
    co_return base::SharedBytes();
  }
  StoreState& store = *log->store;
  store.direct_reads.begin();
  base::SharedBytes bytes = co_await disk_of(*log).read_directly(std::move(range));
  store.direct_reads.end(segment->readers, !bytes.empty(), store.loop->now());
  store.stats.bytes_read += bytes.size();
  if (!bytes.empty()) store.loop->mark("read directly");
  co_return bytes;
}

void note_disk_read(LogState& log, Segment& segment, const ReadRequest& request,
                    base::Offset upto) {
  const base::Instant now = log.store->loop->now();
  ++log.store->stats.reads_disk;
  // A reader that does without the page cache does not make the writers fill it.
  if (!segment.readers.direct || !avoids_page_cache(log, segment, request.from, request)) {
    log.last_disk_read = now;
  }
  if (request.from < std::min(upto, request.mapped_upto)) {
    DirectReads::note_served(segment.readers, request.from, upto, now);
  }
}

}  // namespace moldau::storage::internal
