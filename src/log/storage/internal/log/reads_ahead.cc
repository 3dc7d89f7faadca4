#include "storage/internal/log/reads_ahead.h"

#include <algorithm>
#include <utility>

#include "record/batch.h"
#include "rt/sleep.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

// The segments share the limit, and a fetch that gets less of one goes on to the next. The batch
// that a piece cuts is read twice, so a piece ends with the header behind batches of the known
// size.
std::size_t ReadsAhead::length_for(const Piece& piece, std::size_t batch_bytes) const {
  const LogStoreOptions& options = store_->options;
  const std::size_t share = options.read_ahead_bytes_max / pieces_.size();
  std::size_t length = std::max(std::min(piece.fetch_bytes, share), direct_read_bytes_min(options));
  if (batch_bytes > 0) length = std::max<std::size_t>(length / batch_bytes, 1) * batch_bytes;
  return length + record::kBatchHeaderBytes;
}

void ReadsAhead::expect(Segment& segment, const Next& next) {
  if (segment.file == nullptr || next.position >= segment.synced) return drop(segment);
  const std::uint64_t number = store_->checked_spans.number_of(segment);
  if (pieces_.size() == kSegmentsMax && !pieces_.contains(number)) return;
  Piece& piece = pieces_[number];
  piece.used_at = store_->loop->now();
  piece.fetch_bytes = std::max(piece.fetch_bytes, next.fetch_bytes);
  if (!std::exchange(expiring_, true)) store_->scope.spawn(expire());
  if (piece.begun) return;
  if (next.batch_bytes > 0 && piece.has(next.position, next.batch_bytes)) return;
  release(piece);
  const std::size_t room = store_->options.read_ahead_bytes_max - bytes_;
  if (room < std::max(next.batch_bytes, direct_read_bytes_min(store_->options))) return;
  piece.position = next.position;
  piece.length = std::min<std::uint64_t>(std::min(length_for(piece, next.batch_bytes), room),
                                         segment.synced - next.position);
  bytes_ += piece.length;
  if (std::exchange(piece.under_way, true)) return;
  // The next fetch may come before the task starts.
  piece.begun = turns_.try_acquire(1);
  store_->scope.spawn(read(&piece, segment.file));
}

rt::Task<> ReadsAhead::read(Piece* piece, rt::FileRef file) {
  if (!piece->begun) co_await turns_.acquire(1);
  if (piece->length > 0) {
    piece->begun = true;
    piece->bytes = co_await store_->loop->disk().read_directly(
        {.file = std::move(file), .position = piece->position, .length = piece->length});
  }
  turns_.release(1);
  store_->stats.bytes_read += piece->bytes.size();
  piece->under_way = piece->begun = false;
  if (piece->bytes.empty()) release(*piece);
  arrived_.notify_all();
}

rt::Task<base::SharedBytes> ReadsAhead::take(const Segment* segment, std::uint64_t position) {
  for (;;) {
    const auto found = pieces_.find(segment->checked_as);
    if (found == pieces_.end() || !found->second.has(position, 1)) co_return base::SharedBytes();
    Piece& piece = found->second;
    if (!piece.under_way) co_return piece.bytes.slice(position - piece.position);
    if (piece.begun) {
      co_await arrived_.wait();
    } else {
      release(piece);
    }
  }
}

void ReadsAhead::drop(const Segment& segment) {
  const auto found = pieces_.find(segment.checked_as);
  if (found == pieces_.end() || found->second.under_way) return;
  release(found->second);
  pieces_.erase(found);
}

void ReadsAhead::release(Piece& piece) {
  bytes_ -= std::exchange(piece.length, 0);
  piece.bytes = {};
}

rt::Task<> ReadsAhead::expire() {
  while (!pieces_.empty() && !store_->scope.stop_requested()) {
    co_await rt::sleep_for(*store_->loop, kKeptFor / 4, store_->scope.token());
    std::erase_if(pieces_, [&](const auto& numbered) {
      const Piece& piece = numbered.second;
      const bool unused = !piece.under_way && store_->loop->now() - piece.used_at >= kKeptFor;
      if (unused) bytes_ -= piece.length;
      return unused;
    });
  }
  expiring_ = false;
}

}  // namespace moldau::storage::internal
