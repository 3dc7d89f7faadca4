#include "storage/internal/recovery/patched_segment.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <string>
#include <utility>

#include "base/result.h"
#include "record/control.h"
#include "record/placeholder.h"
#include "storage/internal/cleaner/batch_chunks.h"
#include "storage/internal/cleaner/segment_swap.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/txn_index.h"
#include "storage/internal/recovery/log_mending.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {
namespace {

constexpr std::size_t kPatchedChunkBytes = std::size_t{1} << 20;
// Positions in an index have 31 bits.
constexpr std::uint64_t kPatchedBytesMax = std::numeric_limits<std::int32_t>::max();

// Takes the batches of the old segment in their order, and yields the bytes of the new one.
class Patcher {
 public:
  Patcher(const std::vector<Patch>& patches, Segment& fresh, std::uint64_t index_interval)
      : patches_(&patches), fresh_(&fresh), index_interval_(index_interval) {}

  // False when the batch is damaged, or a patch overlaps it although it is no placeholder.
  [[nodiscard]] bool add(const record::BatchView& batch) {
    const record::BatchHeader& header = batch.header();
    if (!batch.check_crc() || header.base_offset < end_) return false;
    end_ = header.next_offset();
    while (next_ < patches_->size() && (*patches_)[next_].upto <= header.base_offset) ++next_;
    if (next_ == patches_->size() || (*patches_)[next_].from >= end_) {
      put(header, batch.bytes());
      return true;
    }
    if (!record::is_placeholder(header)) return false;
    base::Offset at = header.base_offset;
    for (std::size_t i = next_; i < patches_->size() && (*patches_)[i].from < end_; ++i) {
      const Patch& patch = (*patches_)[i];
      put_placeholder(batch, at, patch.from);
      for (const record::StoredBatch& found : patch.batches) {
        const base::Offset first = found.header.base_offset;
        if (first >= header.base_offset && first < end_) put(found.header, found.flatten());
      }
      at = patch.upto;
    }
    put_placeholder(batch, at, end_);
    return true;
  }

  [[nodiscard]] base::SharedBytes take() { return std::exchange(bytes_, {}).flatten(); }

 private:
  void put(const record::BatchHeader& header, base::SharedBytes bytes) {
    if (fresh_->size == 0) fresh_->first_timestamp = header.max_timestamp;
    if (fresh_->size <= kPatchedBytesMax) {
      fresh_->index.add({.last_offset = header.last_offset(),
                         .max_timestamp = header.max_timestamp,
                         .position = fresh_->size,
                         .size = bytes.size()},
                        index_interval_);
    }
    fresh_->size += bytes.size();
    bytes_.append(std::move(bytes));
  }

  // For the offsets of `old` that stay lost.
  void put_placeholder(const record::BatchView& old, base::Offset from, base::Offset upto) {
    if (from >= upto) return;
    const record::BatchHeader& header = old.header();
    record::LostOffsets lost{
        .from = from, .upto = upto, .leader_epoch = header.partition_leader_epoch};
    const auto marker = record::read_end_txn(header, old.body()).value_or(std::nullopt);
    if (from == header.base_offset && header.attributes.transactional() && marker) {
      lost.ended = {.producer_id = header.producer_id, .committed = marker->committed};
    }
    const base::SharedBytes bytes = record::placeholder_batch(lost, record::kPlaceholderBytes);
    put(record::parse_header(bytes.span()).value(), bytes);
  }

  const std::vector<Patch>* patches_;
  Segment* fresh_;
  std::uint64_t index_interval_;
  std::size_t next_ = 0;  // the first patch that does not end before the next batch
  base::Offset end_{0};
  base::ByteChain bytes_;
};

rt::Task<Result<void>> copy_patched(LogState* log, SegmentRef old, Patcher* patcher,
                                    rt::FileRef to) {
  const rt::FileRef file = CO_TRY(co_await open_segment(*log, old));
  BatchChunks chunks(*log->store->loop, file, 0, old->size, kPatchedChunkBytes);
  for (std::uint64_t written = 0;;) {
    const std::uint64_t position = chunks.position();
    const auto chunk = co_await chunks.next();
    if (!chunk && chunk.error().code == ErrorCode::kCorruptMessage) {
      co_return note_damage(*log, old, position, chunk.error().message);
    }
    if (CO_TRY(chunk).empty()) co_return Result<void>();
    for (record::BatchIterator batches(*chunk); batches.remaining() > 0;) {
      const auto batch = batches.next().value_or(std::nullopt);
      if (!batch || !patcher->add(*batch)) {
        co_return note_damage(*log, old, position, "a batch is not whole, or has no place there");
      }
    }
    const base::SharedBytes bytes = patcher->take();
    if (written + bytes.size() > kPatchedBytesMax) {
      co_return error(ErrorCode::kRecordListTooLarge, file->path() + " would grow beyond 2 GiB");
    }
    const auto done = co_await disk_of(*log).write_at(to, written, bytes.span());
    if (!done) co_return io_error("write", to->path(), done.error());
    written += bytes.size();
  }
}

}  // namespace

rt::Task<Result<SegmentRef>> write_patched_segment(LogState* log, SegmentRef old,
                                                   const std::vector<Patch>* patches) {
  std::uint64_t bytes = old->size;
  for (const Patch& patch : *patches) {
    for (const record::StoredBatch& batch : patch.batches) bytes += batch.size();
  }
  const SpaceBudget& space = log->committer->space();
  if (!space.has(bytes, SpaceUse::kRecords)) {
    co_return space.refusal(log->committer->directory().path());
  }
  auto txns = co_await aborts_of(log, old);
  if (!txns) txns = CO_TRY(co_await rebuild_txn_index(*log, old));
  const std::string path =
      log->file_path(old->base_offset, kLogSuffix) + std::string(kCleanedSuffix);
  const auto file = co_await disk_of(*log).open(path, rt::OpenMode::kCreateTruncate);
  if (!file) co_return io_error("create", path, file.error());
  const auto fresh = std::make_shared<Segment>(old->base_offset);
  Patcher patcher(*patches, *fresh, static_cast<std::uint64_t>(log->options->index_interval_bytes));
  CO_TRY(co_await copy_patched(log, old, &patcher, *file));
  CO_TRY(co_await finish_replacement(log, fresh, *file, std::move(*txns)));
  fresh->created = old->created;
  fresh->modified = old->modified;
  log->store->open_files.add(*fresh, *file, log->outage());
  co_return fresh;
}

}  // namespace moldau::storage::internal
