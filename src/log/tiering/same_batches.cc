#include "tiering/same_batches.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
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
  const std::vector<tier::PageRef>& pages = copies.manifest->pages;
  const auto ref = std::ranges::upper_bound(pages, offset, {}, &tier::PageRef::end);
  tier::Page page;
  if (ref != pages.end()) page = CO_TRY(co_await copies.archive->read_page(*ref));
  const auto& segments = ref == pages.end() ? copies.manifest->segments : page.segments;
  const auto segment = std::ranges::upper_bound(segments, offset, {}, &tier::Segment::end);
  if (segment == segments.end()) co_return HeaderFound();
  const auto chunk = std::ranges::upper_bound(segment->chunks, offset, {}, &tier::Chunk::end);
  const base::SharedBytes bytes = CO_TRY(co_await copies.archive->read_chunk(
      *segment, static_cast<std::size_t>(chunk - segment->chunks.begin())));
  co_return header_holding(bytes, offset);
}

bool is_comparable(const Copies& copies, base::Offset offset) {
  const storage::Log& log = *copies.log;
  const tier::Manifest& stored = *copies.manifest;
  const base::Offset first =
      std::max({log.local_log_start_offset(), log.compaction_marks().compacted_upto, stored.start,
                stored.compacted_upto});
  return offset >= first && offset < std::min(log.end_offset(), stored.end) && !log.lost_from() &&
         !log.options().cleanup_compact;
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
  co_return local->base_offset != stored->base_offset || local->crc != stored->crc;
}

rt::Task<Result<base::Offset>> same_upto(Copies copies, base::Offset upto) {
  base::Offset same = std::max(copies.log->local_log_start_offset(), copies.manifest->start);
  for (base::Offset at = upto - 1; same < upto; at = same + (upto - same) / 2) {
    const Result<bool> differs = co_await differs_at(copies, at);
    if (!differs && differs.error().kind != objects::Error::Kind::kAbsent &&
        differs.error().kind != objects::Error::Kind::kRefused) {
      co_return std::unexpected(differs.error());
    }
    if (differs.value_or(false)) {
      upto = at;
    } else {
      same = at + 1;
    }
  }
  co_return upto;
}

}  // namespace moldau::tiering
