#include "storage/internal/log/txn_index.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/result.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/past_producers.h"
#include "storage/internal/log/segment_scan.h"
#include "storage/internal/own_file.h"
#include "storage/internal/recovery/log_mending.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

namespace {

using logstate::AbortedTxn;

std::string txn_index_path(const LogState& log, const SegmentRef& segment) {
  return log.file_path(segment->base_offset, kTxnIndexSuffix);
}

// A segment may have far more producers than the node has memory for.
enum class WalkKeeps : std::uint8_t { kOpenTransactions, kAllProducers };

// Collects the aborted transactions whose markers lie at and above `from`.
class FindAborted final : public BatchVisitor {
 public:
  FindAborted(logstate::ProducerState producers, base::Offset from, WalkKeeps keeps)
      : producers_(std::move(producers)), from_(from), keeps_(keeps) {}

  bool visit(const ScannedBatch& batch) override {
    const record::BatchHeader& header = batch.header;
    if (header.base_offset < producers_.end_offset()) return true;
    if (keeps_ == WalkKeeps::kOpenTransactions &&
        producers_.producers().size() > 2 * producers_.open_transactions().size()) {
      producers_.follow_expiry_of({});
    }
    if (!header.attributes.control() || header.magic != record::kMagic2) {
      producers_.replay(header);
      return true;
    }
    const auto ended = producers_.replay_control(header, batch.marker);
    producers_.advance_high_watermark(header.next_offset());
    if (ended && ended->aborted && ended->last_offset >= from_) {
      txns_.push_back({.producer_id = ended->producer_id,
                       .first_offset = ended->first_offset,
                       .last_offset = ended->last_offset,
                       .last_stable_offset = ended->last_stable_offset});
    }
    return true;
  }
  [[nodiscard]] base::Offset end() const { return producers_.end_offset(); }
  // There is no batch in between.
  void reach(base::Offset offset) { producers_.set_end_offset(offset); }
  [[nodiscard]] logstate::ProducerState take_producers() { return std::move(producers_); }
  [[nodiscard]] std::vector<AbortedTxn> take_txns() { return std::move(txns_); }

 private:
  logstate::ProducerState producers_;
  base::Offset from_;
  WalkKeeps keeps_;
  std::vector<AbortedTxn> txns_;
};

// For a walk from the log's beginning, of which a snapshot there may tell more.
logstate::ProducerState no_producers(const LogState& log) {
  logstate::ProducerState producers;
  producers.clear(log.segments.front()->base_offset - 1);
  return producers;
}

// Empty when the entries can be those of the segment.
std::string fault_of(const std::vector<AbortedTxn>& txns, const SegmentRef& segment) {
  for (const AbortedTxn& txn : txns) {
    const bool possible =
        txn.first_offset >= base::Offset(0) && txn.first_offset <= txn.last_offset &&
        txn.last_stable_offset <= txn.last_offset + 1 && txn.last_offset >= segment->base_offset;
    if (!possible) {
      return "a transaction cannot have gone from offset " +
             std::to_string(txn.first_offset.value()) + " to " +
             std::to_string(txn.last_offset.value());
    }
  }
  return {};
}

rt::Task<Result<void>> write_txn_index(LogState& log, SegmentRef segment,
                                       base::SharedBytes content) {
  const std::string path = txn_index_path(log, segment);
  const auto written = co_await rt::write_file_atomically(disk_of(log), path, std::move(content));
  if (!written) co_return io_error("write", path, written.error());
  segment->has_txn_index = true;
  co_return Result<void>();
}

// An entry that is cut short would spoil all behind it.
rt::Task<Result<void>> append_to_index(LogState* log, SegmentRef segment,
                                       base::SharedBytes entries) {
  rt::Disk& disk = disk_of(*log);
  const std::string path = txn_index_path(*log, segment);
  const bool is_new = !segment->has_txn_index;
  const auto file =
      co_await disk.open(path, is_new ? rt::OpenMode::kCreateTruncate : rt::OpenMode::kReadWrite);
  if (!file) co_return io_error("open", path, file.error());
  segment->has_txn_index = true;
  if (is_new) ++log->names_version;
  const auto size = co_await disk.size(*file);
  if (!size) co_return io_error("look at", path, size.error());
  const auto written = co_await disk.write_at(*file, *size, entries.span());
  if (!written) {
    std::ignore = co_await disk.truncate(*file, *size);
    co_return io_error("write", path, written.error());
  }
  const auto synced = co_await disk.sync(*file);
  if (!synced) co_return sync_error(*log, path, synced.error());
  co_return Result<void>();
}

// `producers`: of an earlier place in the log; afterwards those at the segment's end.
rt::Task<Result<std::vector<AbortedTxn>>> rebuild(LogState& log, SegmentRef segment,
                                                  logstate::ProducerState& producers,
                                                  WalkKeeps keeps = WalkKeeps::kOpenTransactions) {
  const auto segments = log.segments;
  FindAborted find(co_await newest_producers(&log, std::move(producers), segment->base_offset),
                   segment->base_offset, keeps);
  for (std::size_t i = 0; i < segments.size(); ++i) {
    const SegmentRef walked = segments[i];
    const bool last = i + 1 == segments.size();
    if (walked->base_offset > segment->base_offset) break;
    if (!last && segments[i + 1]->base_offset <= find.end()) continue;
    const auto file = CO_TRY(co_await open_segment(log, walked));
    const ScanEnd end = CO_TRY(co_await scan_segment(
        *log.store->loop, file,
        {.from = 0, .upto = walked->written, .crc_from = kNoCrc, .offset_min = walked->base_offset},
        find));
    if (!end.fault.empty()) co_return note_damage(log, walked, end.position, end.fault);
    if (!last) find.reach(segments[i + 1]->base_offset);
  }
  producers = find.take_producers();
  std::vector<AbortedTxn> txns = find.take_txns();
  if (!txns.empty() || segment->has_txn_index) {
    CO_TRY(co_await write_txn_index(log, segment, encode_txn_index(txns)));
    log.store->loop->mark("transaction index rebuilt");
    std::erase_if(segment->unsaved_aborts, [&](const AbortedTxn& txn) {
      return !txns.empty() && txn.last_offset <= txns.back().last_offset;
    });
  }
  co_return std::move(txns);
}

}  // namespace

base::SharedBytes encode_txn_index(std::span<const AbortedTxn> txns) {
  base::ByteBuffer content(txns.size() * logstate::kAbortedTxnBytes);
  for (const AbortedTxn& txn : txns) content.append(logstate::encode_aborted_txn(txn));
  return content.freeze();
}

rt::Task<Result<std::vector<AbortedTxn>>> read_txn_index(LogState& log, SegmentRef segment) {
  const std::string path = txn_index_path(log, segment);
  const auto content = co_await read_own_file(disk_of(log), path);
  if (!content) co_return io_error("read", path, content.error());
  auto txns = logstate::decode_aborted_txns(content->span());
  std::string fault = txns ? fault_of(*txns, segment) : txns.error();
  if (content->size() % logstate::kAbortedTxnBytes != 0) fault = "the last entry is cut short";
  if (!fault.empty()) {
    co_return error(ErrorCode::kCorruptMessage, "transaction index " + path + " is damaged (" +
                                                    fault + "): it is written anew");
  }
  co_return std::move(*txns);
}

rt::Task<Result<std::vector<AbortedTxn>>> aborts_of(LogState* log, SegmentRef segment) {
  if (log->is_finished(segment) && segment->has_txn_index)
    co_return co_await read_txn_index(*log, segment);
  auto guard = co_await log->aborts_mutex.lock();
  std::vector<AbortedTxn> txns;
  if (segment->has_txn_index) txns = CO_TRY(co_await read_txn_index(*log, segment));
  txns.insert(txns.end(), segment->unsaved_aborts.begin(), segment->unsaved_aborts.end());
  co_return std::move(txns);
}

// A finished segment has none: finishing it has synced the log.
bool has_unsaved_aborts(const LogState& log) {
  return (!log.segments.empty() && !log.segments.back()->unsaved_aborts.empty()) ||
         std::ranges::any_of(log.rolled, [](const RolledSegment& one) {
           return !one.segment->unsaved_aborts.empty();
         });
}

rt::Task<Result<void>> save_aborts(LogState* log, base::Offset upto) {
  auto guard = co_await log->aborts_mutex.lock();
  std::vector<SegmentRef> growing;
  growing.reserve(log->rolled.size() + 1);
  for (const RolledSegment& one : log->rolled) growing.push_back(one.segment);
  growing.push_back(log->segments.back());
  for (const SegmentRef& segment : growing) {
    std::vector<AbortedTxn>& unsaved = segment->unsaved_aborts;
    const auto end = std::ranges::lower_bound(unsaved, upto, {}, &AbortedTxn::last_offset);
    const auto count = end - unsaved.begin();
    if (count == 0 || segment->deleted) continue;
    CO_TRY(co_await append_to_index(log, segment, encode_txn_index({unsaved.begin(), end})));
    unsaved.erase(unsaved.begin(), unsaved.begin() + count);
  }
  co_return Result<void>();
}

rt::Task<Result<std::vector<AbortedTxn>>> rebuild_txn_index(LogState& log, SegmentRef segment) {
  logstate::ProducerState producers = no_producers(log);
  co_return co_await rebuild(log, std::move(segment), producers);
}

rt::Task<Result<void>> rebuild_txn_index(LogState* log, SegmentRef segment,
                                         std::optional<logstate::ProducerState>* producers) {
  if (!*producers) *producers = no_producers(*log);
  CO_TRY(co_await rebuild(*log, std::move(segment), **producers, WalkKeeps::kAllProducers));
  co_return Result<void>();
}

rt::Task<Result<void>> recover_txn_indexes(LogState& log, base::Offset durable,
                                           base::Offset newest_abort) {
  if (log.segments.empty()) co_return Result<void>();
  logstate::ProducerState producers = no_producers(log);
  for (std::size_t i = 0; i < log.segments.size(); ++i) {
    const SegmentRef segment = log.segments[i];
    const bool last = i + 1 == log.segments.size();
    bool fits = newest_abort < durable || (!last && log.segments[i + 1]->base_offset <= durable);
    if (segment->has_txn_index) {
      const auto txns = co_await read_txn_index(log, segment);
      if (!txns) LOG_WARN(log.store->loop->log(), "storage", "{error}", txns.error().message);
      fits = fits && txns && (txns->empty() || txns->back().last_offset < durable);
    }
    if (!fits) CO_TRY(co_await rebuild(log, segment, producers));
  }
  co_return Result<void>();
}

rt::Task<Result<void>> truncate_txn_index(LogState& log, SegmentRef segment, base::Offset offset) {
  std::erase_if(segment->unsaved_aborts,
                [&](const AbortedTxn& txn) { return txn.last_offset >= offset; });
  if (!segment->has_txn_index) co_return Result<void>();
  auto txns = co_await read_txn_index(log, segment);
  if (!txns) {
    CO_TRY(co_await rebuild_txn_index(log, segment));
    co_return Result<void>();
  }
  const auto cut = std::ranges::lower_bound(*txns, offset, {}, &AbortedTxn::last_offset);
  if (cut == txns->end()) co_return Result<void>();
  txns->erase(cut, txns->end());
  co_return co_await write_txn_index(log, segment, encode_txn_index(*txns));
}

rt::Task<Result<std::vector<logstate::AbortedTxn>>> aborted_txns(LogState& log, base::Offset from,
                                                                 base::Offset upto) {
  for (;;) {
    const std::uint64_t replacements = log.replacements;
    std::vector<logstate::AbortedTxn> found;
    const auto segments = log.segments;
    bool complete = false;
    for (std::size_t i = 0; i < segments.size() && !complete; ++i) {
      const SegmentRef& segment = segments[i];
      const bool below = i + 1 < segments.size() && segments[i + 1]->base_offset <= from;
      if (below || (!segment->has_txn_index && segment->unsaved_aborts.empty())) continue;
      // Compaction is about to give the file its name.
      while (segment->creating) co_await log.changed.wait();
      const auto entries = co_await aborts_of(&log, segment);
      if (replacements != log.replacements) break;
      if (segment->deleted) continue;  // Retention took it.
      if (!entries) {
        if (entries.error().code == ErrorCode::kCorruptMessage) log.damaged = segment;
        co_return std::unexpected(entries.error());
      }
      auto here = logstate::collect_aborted(*entries, from, upto);
      found.insert(found.end(), here.txns.begin(), here.txns.end());
      complete = here.complete;
    }
    if (replacements == log.replacements) co_return std::move(found);
  }
}

}  // namespace moldau::storage::internal
