// Reading and lookups of Log.
#include <algorithm>
#include <utility>

#include "base/result.h"
#include "record/reader.h"
#include "rt/work.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/log_reader.h"
#include "storage/internal/log/segment_scan.h"
#include "storage/internal/log/tier_state.h"
#include "storage/internal/log/txn_index.h"
#include "storage/internal/recovery/log_mending.h"
#include "storage/internal/store_state.h"
#include "storage/log.h"

namespace moldau::storage {

namespace {

// What a lookup by time reads at once.
constexpr std::size_t kLookupBytes = std::size_t{256} << 10;

using Found = std::optional<record::OffsetAndTimestamp>;

rt::Task<Result<std::optional<FoundOffset>>> search_in_turn(
    rt::Semaphore* turns, rt::Task<Result<std::optional<FoundOffset>>> search) {
  co_await turns->acquire(1);
  auto found = co_await std::move(search);
  turns->release(1);
  co_return found;
}

// The last offset of the first batch with the largest timestamp; -1 for both without any.
rt::Task<Result<FoundOffset>> newest_batch(Log* log, base::Offset from, base::Offset upto) {
  FoundOffset newest{.offset = base::kNoOffset, .timestamp = base::kNoTimestamp};
  while (from < upto) {
    const ReadResult part = CO_TRY(co_await log->read(
        {.from = from, .upto = upto, .bytes_max = kLookupBytes, .at_least_one_batch = true}));
    if (part.next_offset == from) break;
    record::BatchIterator batches(part.batches.flatten());
    for (;;) {
      const auto batch = batches.next();
      if (!batch) co_return error(batch.error());
      if (!batch->has_value()) break;
      const record::BatchHeader& header = (*batch)->header();
      if (header.max_timestamp <= newest.timestamp) continue;
      newest = {.offset = header.last_offset(), .timestamp = header.max_timestamp};
    }
    from = part.next_offset;
  }
  co_return newest;
}

bool is_remote(const internal::LogState& log, base::Offset offset) {
  return offset < log.log_start && offset >= internal::first_offset(log);
}

Result<std::shared_ptr<RemotePart>> remote_of(const internal::LogState& log) {
  if (log.tier != nullptr && log.tier->remote != nullptr) return log.tier->remote;
  return error(ErrorCode::kKafkaStorageError, "the records of " + log.path + " below offset " +
                                                  std::to_string(log.log_start.value()) +
                                                  " are in tiered storage");
}

// For the lag of groups, which metrics show: they must not wait for the store. The next look finds
// what this one has begun to download.
ReadRequest first_batch_now(base::Offset from, base::Offset upto) {
  return {.from = from, .upto = upto, .bytes_max = 1, .waits_for_tier = false};
}

bool is_out_of_range(const Error& cause) { return cause.code == ErrorCode::kOffsetOutOfRange; }

std::unexpected<Error> not_downloaded() {
  return error(ErrorCode::kKafkaStorageError, "the batch is being downloaded from tiered storage");
}

rt::Task<Result<std::vector<logstate::AbortedTxn>>> aborted_at(Log* log, OffsetRange batch) {
  if (batch.from >= log->local_log_start_offset() || batch.from < log->log_start_offset()) {
    co_return co_await log->aborted_between(batch.from, batch.upto);
  }
  ReadResult read = CO_TRY(co_await log->read_committed(first_batch_now(batch.from, batch.upto)));
  if (read.awaits_tier) co_return not_downloaded();
  co_return std::move(read.aborted);
}

// A restore or a fork aborts a transaction anew, so the store may know of another marker for it.
void add_aborted(std::vector<logstate::AbortedTxn>& aborted,
                 const std::vector<logstate::AbortedTxn>& local, base::Offset upto) {
  for (const logstate::AbortedTxn& txn : local) {
    if (txn.first_offset < upto) aborted.push_back(txn);
  }
  const auto begin_of = [](const auto& txn) {
    return std::pair(txn.first_offset, txn.producer_id);
  };
  std::ranges::sort(aborted, {},
                    [&](const auto& txn) { return std::pair(begin_of(txn), txn.last_offset); });
  aborted.erase(std::ranges::unique(aborted, {}, begin_of).begin(), aborted.end());
  std::ranges::sort(aborted, {}, &logstate::AbortedTxn::last_offset);
}

}  // namespace

std::optional<Result<ReadResult>> Log::read_cached(const ReadRequest& request) const {
  if (is_remote(*state_, request.from)) return std::nullopt;
  return internal::read_from_tail(*state_, request);
}

rt::Task<Result<ReadResult>> Log::read(ReadRequest request) {
  if (auto cached = read_cached(request); cached.has_value()) co_return std::move(*cached);
  co_return co_await read_any(request, false);
}

rt::Task<Result<ReadResult>> Log::read_committed(ReadRequest request) {
  co_return co_await read_any(request, true);
}

// No use of the log lasts across a download: it would hold up a move to another directory.
rt::Task<Result<ReadResult>> Log::read_any(ReadRequest request, bool committed) {
  for (;;) {
    if (!is_remote(*state_, request.from)) {
      auto read = co_await (committed ? read_local_committed(request) : read_local(request));
      const bool gone = !read && read.error().code == ErrorCode::kOffsetOutOfRange;
      if (!gone || !is_remote(*state_, request.from)) co_return read;
    }
    if (request.from >= request.upto) co_return ReadResult{.next_offset = request.from};
    // Markers of remote records may be local. Whoever moves them into the store meanwhile has told
    // the remote part before.
    std::vector<logstate::AbortedTxn> local;
    const base::Offset local_start = state_->log_start;
    // The remote part needs the leader epochs, to tell another history's records from this log's.
    CO_TRY(co_await prepare());
    if (committed) {
      local = CO_TRY(co_await TierAccess(*this).aborted({local_start, local_start}));
    }
    const auto remote = CO_TRY(remote_of(*state_));
    const std::uint64_t past = state_->past_changes;
    auto read = co_await remote->read(request, local_start, committed);
    if (past != state_->past_changes || request.from < log_start_offset()) continue;
    if (!read) co_return read;
    if (read->batches.empty() && read->next_offset > request.from) {
      request.from = read->next_offset;
      if (request.from < request.upto) continue;
      read->next_offset = request.upto;
    }
    if (!read->batches.empty()) add_aborted(read->aborted, local, read->next_offset);
    co_return read;
  }
}

rt::Task<Result<ReadResult>> Log::read_local(ReadRequest request) {
  if (auto cached = internal::read_from_tail(*state_, request)) co_return std::move(*cached);
  const internal::UseOfLog use(*state_);
  CO_TRY(co_await prepare());
  co_return state_->outage().checked(co_await internal::read_from_disk(*state_, request));
}

rt::Task<Result<ReadResult>> Log::read_local_committed(ReadRequest request) {
  const internal::UseOfLog use(*state_);
  internal::Mending mending(*state_);
  for (;;) {
    const std::uint64_t replacements = state_->replacements;
    ReadResult result = CO_TRY(co_await read_local(request));
    if (result.batches.empty()) co_return std::move(result);
    auto aborted = state_->outage().checked(
        co_await internal::aborted_txns(*state_, request.from, result.next_offset));
    if (!aborted && co_await mending.helps(aborted.error().code)) continue;
    result.aborted = CO_TRY(std::move(aborted));
    // Compaction drops aborted records and their entries: both must be of the same segments.
    if (replacements != state_->replacements) continue;
    // Retention may have taken what the index said of these records: the answer is that of a read
    // now.
    if (request.from < state_->log_start) co_return co_await read_local(request);
    co_return std::move(result);
  }
}

rt::Task<Result<std::vector<logstate::AbortedTxn>>> Log::aborted_between(base::Offset from,
                                                                         base::Offset upto) {
  CO_TRY(co_await prepare());
  const auto local = CO_TRY(co_await TierAccess(*this).aborted({from, upto}));
  const OffsetRange below{std::max(from, log_start_offset()), std::min(upto, state_->log_start)};
  if (below.from >= below.upto) co_return local;
  const auto remote = CO_TRY(remote_of(*state_));
  auto aborted = CO_TRY(co_await remote->aborted(below));
  add_aborted(aborted, local, upto);
  co_return aborted;
}

// Of the batch that holds the offset, or of the next one.
rt::Task<Result<std::optional<record::BatchHeader>>> Log::header_at(base::Offset offset) {
  for (;;) {
    offset = std::max(offset, log_start_offset());
    if (!is_remote(*state_, offset)) {
      const internal::UseOfLog use(*state_);
      auto header = state_->outage().checked(co_await internal::read_header(*state_, offset));
      if (!is_remote(*state_, offset)) co_return header;
    }
    const auto part = co_await read(first_batch_now(offset, state_->end));
    if (offset < log_start_offset()) continue;
    if (!part) co_return std::unexpected(part.error());
    if (part->awaits_tier) co_return not_downloaded();
    if (part->batches.empty()) co_return std::nullopt;
    const auto batch = record::BatchView::parse(part->batches.flatten());
    if (!batch) co_return error(batch.error());
    co_return batch->header();
  }
}

base::Offset Log::local_log_start_offset() const { return state_->log_start; }

rt::Task<Result<std::optional<FoundOffset>>> Log::find_record(Lookup lookup) {
  const base::Offset start = log_start_offset();
  while (lookup.from < lookup.upto) {
    const ReadResult part = CO_TRY(co_await read({.from = lookup.from,
                                                  .upto = lookup.upto,
                                                  .bytes_max = kLookupBytes,
                                                  .at_least_one_batch = true}));
    if (part.next_offset == lookup.from) break;
    record::BatchIterator batches(part.batches.flatten());
    for (;;) {
      const auto batch = batches.next();
      if (!batch) co_return error(batch.error());
      if (!batch->has_value()) break;
      const record::BatchHeader& header = (*batch)->header();
      if (header.max_timestamp < lookup.timestamp || header.last_offset() < lookup.from) continue;
      const auto found = co_await rt::run_work(
          *state_->store->loop, [view = **batch, lookup, start]() -> record::Result<Found> {
            record::CodecContexts contexts;
            return lookup.largest
                       ? record::find_max_timestamp(view, contexts)
                       : record::find_by_timestamp(view, lookup.timestamp, start, contexts);
          });
      if (!found) co_return error(found.error());
      if (!found->has_value()) continue;
      co_return FoundOffset{
          .offset = (*found)->offset,
          .timestamp = (*found)->timestamp,
          .leader_epoch =
              state_->epochs.epoch_for_offset((*found)->offset).value_or(base::kNoLeaderEpoch)};
    }
    lookup.from = part.next_offset;
  }
  co_return std::optional<FoundOffset>();
}

// Looks again when compaction has replaced segments meanwhile, or the log start has moved.
rt::Task<Result<std::optional<FoundOffset>>> Log::offset_for_timestamp(base::Timestamp timestamp,
                                                                       base::Offset upto) {
  CO_TRY(co_await prepare());
  for (;;) {
    const base::Offset local_start = state_->log_start;
    if (auto remote = CO_TRY(co_await look_in_tier(timestamp, upto))) co_return remote;
    const internal::UseOfLog use(*state_);
    internal::Mending mending(*state_);
    for (;;) {
      const std::uint64_t replacements = state_->replacements;
      auto found = co_await search_in_turn(
          &state_->store->searches, look_for_timestamp(timestamp, std::min(upto, state_->end)));
      if (!found && co_await mending.helps(found.error().code)) continue;
      // Segments have moved into the store, and neither search has seen them.
      if (local_start != state_->log_start && internal::has_remote_part(*state_)) break;
      if (!found && local_start != state_->log_start && is_out_of_range(found.error())) break;
      if (replacements != state_->replacements) continue;
      co_return state_->outage().checked(std::move(found));
    }
  }
}

rt::Task<Result<std::optional<FoundOffset>>> Log::look_in_tier(base::Timestamp timestamp,
                                                               base::Offset upto) {
  for (base::Offset from(0);;) {
    const OffsetRange left{std::max(from, log_start_offset()), std::min(upto, state_->log_start)};
    if (left.from >= left.upto) co_return std::nullopt;
    const auto remote = CO_TRY(remote_of(*state_));
    const auto part = co_await remote->first_at(left, timestamp);
    if (left.from < log_start_offset()) continue;
    if (!part) co_return std::unexpected(part.error());
    const std::optional<TimedRange>& range = *part;
    if (!range) co_return std::nullopt;
    auto found = co_await find_record({.from = range->offsets.from,
                                       .upto = std::min(range->offsets.upto, upto),
                                       .timestamp = timestamp});
    if (!found && left.from < log_start_offset()) continue;
    if (!found || found->has_value()) co_return found;
    from = range->offsets.upto;
  }
}

rt::Task<Result<std::optional<FoundOffset>>> Log::offset_for_max_timestamp() {
  CO_TRY(co_await prepare());
  std::optional<FoundOffset> local;
  {
    const internal::UseOfLog use(*state_);
    internal::Mending mending(*state_);
    for (;;) {
      const std::uint64_t replacements = state_->replacements;
      const base::Offset local_start = state_->log_start;
      auto found = co_await search_in_turn(&state_->store->searches, look_for_max_timestamp());
      if (!found && local_start != state_->log_start && is_out_of_range(found.error())) continue;
      if (!found && co_await mending.helps(found.error().code)) continue;
      if (replacements != state_->replacements) continue;
      local = CO_TRY(state_->outage().checked(std::move(found)));
      break;
    }
  }
  if (!internal::has_remote_part(*state_)) co_return local;
  const auto remote = CO_TRY(remote_of(*state_));
  const auto part = CO_TRY(co_await remote->latest({log_start_offset(), state_->log_start}));
  if (!part || (local && local->timestamp > part->largest)) co_return local;
  const auto found = CO_TRY(co_await find_record({.from = part->offsets.from,
                                                  .upto = part->offsets.upto,
                                                  .timestamp = part->largest,
                                                  .largest = true}));
  co_return found ? found : local;
}

rt::Task<Result<std::optional<FoundOffset>>> Log::look_for_timestamp(base::Timestamp timestamp,
                                                                     base::Offset upto) {
  internal::LogState& log = *state_;
  const auto segments = log.segments;
  for (const auto& segment : segments) {
    CO_TRY(co_await internal::learn_largest(log, segment));
    if (segment->deleted) continue;
    const bool active = segment == log.segments.back();
    const base::Timestamp largest =
        active ? segment->index.max_timestamp() : segment->largest_timestamp;
    if (largest < timestamp) continue;
    const base::Offset before =
        CO_TRY(co_await internal::offset_before_timestamp(log, segment, timestamp));
    auto found = CO_TRY(co_await find_record(
        {.from = std::max(before, log.log_start), .upto = upto, .timestamp = timestamp}));
    co_return std::move(found);
  }
  co_return std::optional<FoundOffset>();
}

rt::Task<Result<std::optional<base::Timestamp>>> Log::time_at(base::Offset offset) {
  CO_TRY(co_await prepare());
  auto header = CO_TRY(co_await header_at(offset));
  // What compaction leaves of a producer's last batches has no records, and so no time.
  while (header && header->record_count == 0) {
    header = CO_TRY(co_await header_at(header->next_offset()));
  }
  if (!header) co_return std::optional<base::Timestamp>();
  // In these two the first time is not that of a record.
  const bool only_largest =
      header->attributes.timestamp_type() == record::TimestampType::kLogAppendTime ||
      header->attributes.delete_horizon();
  const base::Timestamp time = only_largest ? header->max_timestamp : header->base_timestamp;
  co_return time < base::Timestamp(0) ? std::nullopt : std::optional(time);
}

rt::Task<Result<base::Offset>> Log::first_record_from(base::Offset offset) {
  CO_TRY(co_await prepare());
  for (std::size_t passed = 0; passed < kBatchesPassedMax; ++passed) {
    offset = std::max(offset, log_start_offset());
    const auto header = CO_TRY(co_await header_at(offset));
    if (!header) co_return std::max(offset, state_->end);
    if (header->record_count > 0 && !header->attributes.control()) {
      if (!header->attributes.transactional()) break;
      const auto aborted =
          CO_TRY(co_await aborted_at(this, {header->base_offset, header->next_offset()}));
      if (std::ranges::count(aborted, header->producer_id, &logstate::AbortedTxn::producer_id) ==
          0) {
        break;
      }
    }
    offset = header->next_offset();
  }
  co_return offset;
}

rt::Task<Result<std::optional<FoundOffset>>> Log::look_for_max_timestamp() {
  internal::LogState& log = *state_;
  const auto segments = log.segments;
  base::Timestamp largest{-1};
  base::Offset offset{-1};
  for (std::size_t i = 0; i < segments.size(); ++i) {
    const auto& segment = segments[i];
    CO_TRY(co_await internal::learn_largest(log, segment));
    if (segment->deleted) continue;
    const bool active = segment == log.segments.back();
    FoundOffset here{
        .offset =
            active ? segment->index.max_timestamp_offset() : segment->largest_timestamp_offset,
        .timestamp = active ? segment->index.max_timestamp() : segment->largest_timestamp};
    if (here.timestamp <= largest) continue;
    // DeleteRecords has taken that batch, and no index knows the largest of the others.
    if (here.offset < log.log_start) {
      const base::Offset upto = i + 1 < segments.size() ? segments[i + 1]->base_offset : log.end;
      here = CO_TRY(co_await newest_batch(this, log.log_start, upto));
      if (here.timestamp <= largest) continue;
    }
    largest = here.timestamp;
    offset = here.offset;
  }
  if (largest < base::Timestamp(0)) co_return std::optional<FoundOffset>();
  // `offset` is the last one of the batch that has it.
  co_return co_await find_record({.from = std::max(offset, log.log_start),
                                  .upto = log.end,
                                  .timestamp = largest,
                                  .largest = true});
}

}  // namespace moldau::storage
