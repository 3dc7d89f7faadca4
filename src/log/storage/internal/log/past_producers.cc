#include "storage/internal/log/past_producers.h"

#include <ranges>
#include <vector>

#include "base/result.h"
#include "logstate/producer_snapshot.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/segment_scan.h"
#include "storage/internal/own_file.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {
namespace {

class ProducersUpto final : public BatchVisitor {
 public:
  ProducersUpto(logstate::ProducerState& state, base::Offset end, base::ProducerId only)
      : state_(&state), end_(end), only_(only) {}

  bool visit(const ScannedBatch& batch) override {
    const record::BatchHeader& header = batch.header;
    if (header.base_offset >= end_) return false;
    if (header.base_offset < state_->end_offset()) return true;
    if (only_ != base::kNoProducerId && header.producer_id != only_) return true;
    if (header.attributes.control() && header.magic == record::kMagic2) {
      state_->replay_control(header, batch.marker);
    } else {
      state_->replay(header);
    }
    return true;
  }

 private:
  logstate::ProducerState* state_;
  base::Offset end_;
  base::ProducerId only_;
};

}  // namespace

rt::Task<logstate::ProducerState> newest_producers(LogState* log, logstate::ProducerState producers,
                                                   base::Offset offset) {
  const auto snapshots = log->producer_snapshots;
  for (const base::Offset at : snapshots | std::views::reverse) {
    if (at <= producers.end_offset()) break;
    if (at > offset) continue;
    const auto content =
        co_await read_own_file(disk_of(*log), log->file_path(at, kProducerSnapshotSuffix));
    if (!content) continue;
    const auto entries = logstate::decode_producer_snapshot(content->span());
    if (!entries) continue;
    producers.load(*entries, at);
    break;
  }
  co_return producers;
}

rt::Task<Result<void>> replay_producers(LogState* log, logstate::ProducerState* producers,
                                        base::Offset end, base::ProducerId only) {
  ProducersUpto replay(*producers, end, only);
  const std::vector<SegmentRef> segments = log->segments;
  for (std::size_t i = 0; i < segments.size() && producers->end_offset() < end; ++i) {
    const SegmentRef& segment = segments[i];
    if (segment->base_offset >= end) break;
    if (i + 1 < segments.size() && segments[i + 1]->base_offset <= producers->end_offset())
      continue;
    const std::uint64_t from =
        CO_TRY(co_await position_for(*log, segment, producers->end_offset()));
    const rt::FileRef file = CO_TRY(co_await open_segment(*log, segment));
    const ScanOptions options{.from = from,
                              .upto = segment->written,
                              .crc_from = kNoCrc,
                              .offset_min = segment->base_offset};
    const auto scanned = CO_TRY(co_await scan_segment(*log->store->loop, file, options, replay));
    if (!scanned.fault.empty()) {
      co_return error(ErrorCode::kCorruptMessage, file->path() + " is damaged: " + scanned.fault);
    }
  }
  co_return Result<void>();
}

}  // namespace moldau::storage::internal
