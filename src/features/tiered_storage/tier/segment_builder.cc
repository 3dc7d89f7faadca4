#include "tier/segment_builder.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "base/crc32c.h"
#include "base/result.h"
#include "logstate/producer_snapshot.h"
#include "record/control.h"

namespace moldau::tier {
namespace {

// A manifest that starts inside a transaction knows a later first offset than the log does.
bool is_same_txn(const logstate::AbortedTxn& aborted, const OpenTxn& open) {
  return aborted.producer_id == open.producer_id && aborted.first_offset <= open.first_offset &&
         open.first_offset <= aborted.last_offset;
}

}  // namespace

std::expected<logstate::ProducerState, std::string> producers_of(const Index& index,
                                                                 base::Offset end) {
  logstate::ProducerState producers;
  producers.load(TRY(logstate::decode_producer_snapshot(index.producers.span())), end);
  return producers;
}

void add_chunk(std::vector<Chunk>& chunks, const Chunk& next, std::size_t chunk_bytes) {
  if (chunks.empty() || chunks.back().bytes >= chunk_bytes) return chunks.push_back(next);
  Chunk& last = chunks.back();
  last.end = next.end;
  last.bytes += next.bytes;
  last.crc = base::crc32c_combine(last.crc, next.crc, next.bytes);
  last.max_timestamp = std::max(last.max_timestamp, next.max_timestamp);
}

void sort_aborted(std::vector<logstate::AbortedTxn>& aborted) {
  const auto key = [](const logstate::AbortedTxn& txn) {
    return std::tuple(txn.last_offset, txn.producer_id, txn.first_offset);
  };
  std::ranges::sort(aborted, {}, key);
  aborted.erase(std::ranges::unique(aborted, {}, key).begin(), aborted.end());
  std::map<base::ProducerId, logstate::AbortedTxn> latest;
  for (const logstate::AbortedTxn& txn : std::exchange(aborted, {})) {
    logstate::AbortedTxn& before = latest.try_emplace(txn.producer_id, txn).first->second;
    if (txn.first_offset <= before.first_offset && before.last_offset < txn.last_offset) continue;
    before = txn;
    aborted.push_back(txn);
  }
}

void BuiltSegment::set_index(const Index& content) {
  index = encode(content);
  segment.inline_index = {};
  segment.index_bytes = static_cast<std::uint32_t>(index.size());
  segment.has_aborted = !content.aborted.empty();
}

SegmentBuilder::SegmentBuilder(Manifest& manifest, logstate::ProducerState& producers,
                               logstate::ForkEpochs fork, std::size_t chunk_bytes)
    : manifest_(&manifest),
      producers_(&producers),
      fork_(fork),
      chunk_bytes_(chunk_bytes),
      end_(manifest.end) {}

std::expected<void, std::string> SegmentBuilder::replay(const record::BatchView& batch) {
  const record::BatchHeader& header = batch.header();
  std::vector<logstate::EpochEntry>& epochs = manifest_->epochs;
  const base::LeaderEpoch before = epochs.empty() ? base::kNoLeaderEpoch : epochs.back().epoch;
  if (header.partition_leader_epoch > before) {
    // Before its first batch a manifest has no epoch, which is below 0 too.
    const bool forked = fork_.first_own > base::LeaderEpoch(0);
    if (forked && before < fork_.first_own && header.partition_leader_epoch >= fork_.first_own) {
      producers_->begin_fork(fork_, epochs, header.base_offset);
    }
    const base::Offset start = std::max(header.base_offset, end_);
    std::erase_if(epochs, [start](const auto& entry) { return entry.start_offset >= start; });
    epochs.push_back({.epoch = header.partition_leader_epoch, .start_offset = start});
  }
  manifest_->highest_producer_id = std::max(manifest_->highest_producer_id, header.producer_id);
  if (header.magic != record::kMagic2 || !header.attributes.control()) {
    producers_->replay(header);
    return {};
  }
  const auto marker = record::read_end_txn(header, batch.body());
  if (!marker) return std::unexpected("a control batch cannot be read");
  static_cast<void>(producers_->replay_control(header, *marker));
  return {};
}

std::expected<void, std::string> SegmentBuilder::add(const base::SharedBytes& batches) {
  record::BatchIterator iterator(batches);
  while (iterator.remaining() > 0) {
    const std::optional<record::BatchView> batch = iterator.next().value_or(std::nullopt);
    if (!batch || batch->header().next_offset() <= end_) {
      return std::unexpected("no batch follows offset " + std::to_string(end_.value()));
    }
    TRY(replay(*batch));
    end_ = batch->header().next_offset();
    if (chunks_.empty() || chunks_.back().bytes >= chunk_bytes_) chunks_.emplace_back();
    Chunk& chunk = chunks_.back();
    chunk.end = end_;
    chunk.bytes += static_cast<std::uint32_t>(batch->size());
    chunk.crc = base::crc32c(batch->bytes().span(), chunk.crc);
    chunk.max_timestamp = std::max(chunk.max_timestamp, batch->header().max_timestamp);
  }
  batches_.append(batches);
  return {};
}

BuiltSegment SegmentBuilder::finish(ObjectId id, std::vector<logstate::AbortedTxn> aborted,
                                    base::Timestamp now) {
  ASSERT(!chunks_.empty());
  Manifest& manifest = *manifest_;
  const auto among = [](const auto& all, const auto& one) {
    return std::ranges::find_if(all, [&](const auto& each) { return is_same_txn(each, one); });
  };
  for (const OpenTxn& open : manifest.open) {
    const auto found = among(aborted, open);
    const bool is_new = among(manifest.late_aborts, open) == manifest.late_aborts.end();
    if (!open.aborted && found != aborted.end() && is_new) manifest.late_aborts.push_back(*found);
  }
  manifest.open.clear();
  for (const auto& [first, producer] : producers_->open_transactions()) {
    OpenTxn& open = manifest.open.emplace_back(producer, first);
    open.aborted = among(aborted, open) != aborted.end();
  }
  producers_->advance_high_watermark(end_);

  BuiltSegment built{.segment = {.id = std::move(id),
                                 .chunks = std::move(chunks_),
                                 .first_copied = now,
                                 .last_copied = now},
                     .batches = std::move(batches_)};
  built.set_index({std::move(aborted), logstate::encode_producers_for_store(*producers_)});
  manifest.segments.push_back(built.segment);
  manifest.end = end_;
  manifest.was_cut = false;
  return built;
}

}  // namespace moldau::tier
