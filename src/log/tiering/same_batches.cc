#include "tiering/same_batches.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "tiering/precious_objects.h"
#include "tiering/tiered_log.h"

namespace moldau::tiering {
namespace {

using HeaderFound = std::optional<record::BatchHeader>;

HeaderFound header_holding(const base::SharedBytes& batches, base::Offset offset) {
  record::BatchIterator iterator(batches);
  while (const std::optional<record::BatchView> batch = iterator.next().value_or(std::nullopt)) {
    const record::BatchHeader& header = batch->header();
    if (header.base_offset > offset) break;
    if (header.next_offset() > offset && header.record_count > 0) return header;
  }
  return std::nullopt;
}

rt::Task<Result<HeaderFound>> stored_header(Copies copies, base::Offset offset) {
  const std::optional<tier::Segment> segment =
      CO_TRY(co_await copies.archive->segment_at(copies.manifest, offset));
  if (!segment) co_return HeaderFound();
  const auto chunk = std::ranges::upper_bound(segment->chunks, offset, {}, &tier::Chunk::end);
  const base::SharedBytes bytes = CO_TRY(co_await copies.archive->read_chunk(
      *segment, static_cast<std::size_t>(chunk - segment->chunks.begin())));
  co_return header_holding(bytes, offset);
}

bool is_comparable(const Copies& copies, base::Offset offset) {
  const storage::Log& log = *copies.log;
  const tier::Manifest& stored = *copies.manifest;
  return offset >= std::max(log.local_log_start_offset(), stored.start) &&
         offset < std::min(log.end_offset(), stored.end) && !log.lost_from();
}

// Compaction changes a batch only to take records out of it, or to give it a horizon.
bool is_as_written(const record::BatchHeader& header) {
  return header.magic == record::kMagic2 && !header.attributes.delete_horizon() &&
         header.record_count == header.next_offset() - header.base_offset;
}

bool may_be_compacted(const Copies& copies, base::Offset offset) {
  const storage::Log& log = *copies.log;
  return log.options().cleanup_compact ||
         offset < std::max(log.compaction_marks().compacted_upto, copies.manifest->compacted_upto);
}

}  // namespace

rt::Task<Result<bool>> differs_at(Copies copies, base::Offset offset) {
  if (!is_comparable(copies, offset)) co_return false;
  const HeaderFound stored = CO_TRY(co_await stored_header(copies, offset));
  if (!stored || !is_comparable(copies, offset)) co_return false;
  const storage::TierAccess access(*copies.log);
  const storage::ReadResult part = CO_TRY(of_log(
      co_await access.read({.from = offset, .upto = copies.log->end_offset(), .bytes_max = 1})));
  const HeaderFound local = header_holding(part.batches.flatten(), offset);
  if (!local || !is_comparable(copies, offset)) co_return false;
  if (local->partition_leader_epoch < copies.log->options().fork_epoch) co_return false;
  if (may_be_compacted(copies, offset) && !(is_as_written(*local) && is_as_written(*stored))) {
    co_return false;
  }
  co_return local->base_offset != stored->base_offset || local->crc != stored->crc;
}

rt::Task<Result<base::Offset>> same_upto(Copies copies, base::Offset upto) {
  base::Offset same = std::max(copies.log->local_log_start_offset(), copies.manifest->start);
  for (base::Offset at = upto - 1; same < upto; at = same + (upto - same) / 2) {
    const Result<bool> differs = co_await differs_at(copies, at);
    if (!differs && !is_lasting(differs.error())) co_return std::unexpected(differs.error());
    if (differs.value_or(false)) {
      upto = at;
    } else {
      same = at + 1;
    }
  }
  co_return upto;
}

}  // namespace moldau::tiering
