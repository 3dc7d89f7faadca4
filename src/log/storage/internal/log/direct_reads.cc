#include "storage/internal/log/direct_reads.h"

#include <algorithm>

#include "base/assert.h"

namespace moldau::storage::internal {
namespace {

bool follows_another_reader(const SegmentReaders& readers, base::Offset from, base::Instant now) {
  return from < readers.served_upto && now - readers.served_at < DirectReads::kSharedFor;
}

}  // namespace

void DirectReads::note_append(std::size_t bytes, base::Instant now) {
  appended_bytes_ += bytes;
  if (appended_bytes_ < busy_bytes_) return;
  appended_bytes_ = 0;
  busy_until_ = now + kBusyFor;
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

}  // namespace moldau::storage::internal
