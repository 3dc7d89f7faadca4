#include "tiering/orphans.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "record/placeholder.h"
#include "tier/names.h"
#include "tiering/lost_objects.h"

namespace moldau::tiering {
namespace {

using ChunkHeaders = std::vector<record::BatchHeader>;

// Of the first chunk that ends above the offset, if there is one.
rt::Task<Result<ChunkHeaders>> headers_of_chunk(const Archive* archive,
                                                const tier::Manifest* manifest,
                                                base::Offset offset) {
  ChunkHeaders headers;
  const auto segment = CO_TRY(co_await archive->segment_at(manifest, offset));
  if (!segment) co_return headers;
  const base::SharedBytes bytes =
      CO_TRY(co_await archive->read_chunk(*segment, segment->chunk_at(offset)));
  record::BatchIterator iterator(bytes);
  while (const auto batch = iterator.next().value_or(std::nullopt)) {
    headers.push_back(batch->header());
  }
  co_return headers;
}

// The upload may be of a log that was compacted further than the manifest's.
bool has_all_of(const record::BatchHeader& named, const record::BatchHeader& uploaded) {
  if (named.base_offset != uploaded.base_offset) return false;
  return named.crc == uploaded.crc ||
         (named.next_offset() == uploaded.next_offset() &&
          named.partition_leader_epoch == uploaded.partition_leader_epoch &&
          (named.record_count > uploaded.record_count || uploaded.attributes.delete_horizon()));
}

}  // namespace

std::vector<tier::ObjectId> segments_among(const std::vector<std::string>& keys) {
  std::vector<tier::ObjectId> ids;
  for (const std::string& key : keys) {
    const auto id = tier::parse_object_key(key);
    if (!id || !key.ends_with(tier::kBatchesSuffix)) continue;
    ids.emplace_back(*id).home = key.substr(0, key.rfind('/') + 1);
  }
  return ids;
}

rt::Task<Result<Orphan>> read_orphan(const Archive* archive, tier::ObjectId id) {
  Orphan orphan{.id = id};
  auto bytes = co_await archive->read_unnamed(id);
  if (!bytes && bytes.error().kind == objects::Error::Kind::kAbsent) co_return orphan;
  record::BatchIterator iterator(CO_TRY(std::move(bytes)));
  while (const auto batch = iterator.next().value_or(std::nullopt)) {
    if (batch->check_crc() && batch->header().next_offset() > orphan.end()) {
      orphan.batches.push_back(*batch);
    } else {
      orphan.is_damaged = true;
      if (orphan.breaks.empty() || orphan.breaks.back() < orphan.batches.size()) {
        orphan.breaks.push_back(orphan.batches.size());
      }
    }
  }
  orphan.is_damaged = orphan.is_damaged || iterator.remaining() > 0;
  co_return orphan;
}

rt::Task<Result<std::optional<base::Offset>>> first_lacking(const Archive* archive,
                                                            const tier::Manifest* manifest,
                                                            const Orphan* orphan, base::Offset from,
                                                            base::Offset cleaned_upto) {
  ChunkHeaders headers;
  for (const record::BatchView& batch : orphan->batches) {
    const record::BatchHeader& own = batch.header();
    if (own.next_offset() <= from || record::is_placeholder(own)) continue;
    const base::Offset at = std::max({own.base_offset, orphan->id.base, from});
    if (at < manifest->start || at >= manifest->end) co_return at;
    if (headers.empty() || headers.back().next_offset() <= at) {
      auto read = co_await headers_of_chunk(archive, manifest, at);
      // The first download may be what is damaged.
      if (!read && is_loss(read.error())) read = co_await headers_of_chunk(archive, manifest, at);
      if (!read && is_loss(read.error())) {
        if (manifest->state != tier::State::kTakenOver) co_return at;
        from = manifest->end;  // The heir deletes what this manifest names.
        continue;
      }
      headers = CO_TRY(std::move(read));
    }
    const auto named = std::ranges::upper_bound(headers, at, {}, &record::BatchHeader::next_offset);
    if (named != headers.end()) {
      if (named->base_offset <= at && record::is_placeholder(*named)) co_return at;
      const bool same_history = named->partition_leader_epoch == own.partition_leader_epoch;
      if (has_all_of(*named, own) || (same_history && at < manifest->compacted_upto)) continue;
    }
    if (at >= cleaned_upto) co_return at;
  }
  co_return std::nullopt;
}

rt::Task<Result<bool>> has_copies(const Archive* archive, const tier::Manifest* manifest,
                                  const Orphan* orphan, base::Offset from) {
  if (from < manifest->start || from >= manifest->end) co_return false;
  ChunkHeaders headers;
  for (const record::BatchView& batch : orphan->batches) {
    const record::BatchHeader& own = batch.header();
    if (own.next_offset() <= from || own.base_offset >= manifest->end) continue;
    if (headers.empty() || headers.back().next_offset() <= own.last_offset()) {
      auto read = co_await headers_of_chunk(archive, manifest, own.last_offset());
      if (!read && is_loss(read.error())) co_return false;
      headers = CO_TRY(std::move(read));
    }
    const auto named =
        std::ranges::lower_bound(headers, own.base_offset, {}, &record::BatchHeader::base_offset);
    if (named == headers.end() || *named != own) co_return false;
  }
  co_return true;
}

}  // namespace moldau::tiering
