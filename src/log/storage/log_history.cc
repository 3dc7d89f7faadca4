// What Log tells key indexes, forks and replicas: how much of the past is left, and single records.
#include <algorithm>

#include "base/result.h"
#include "storage/internal/log/deferred_writes.h"
#include "storage/internal/log/log_reader.h"
#include "storage/internal/log/past_producers.h"
#include "storage/internal/log/tier_state.h"
#include "storage/internal/recovery/log_mending.h"
#include "storage/internal/store_state.h"
#include "storage/log.h"

namespace moldau::storage {

std::uint64_t Log::past_changes() const { return state_->past_changes; }

base::Offset Log::cleaned_upto() const { return state_->cleaned_upto; }

CompactionMarks Log::compaction_marks() const { return state_->compaction.marks(); }

base::Offset Log::compacted_upto() const {
  return std::min(compaction_marks().compacted_upto, state_->high_watermark);
}

void Log::bound_fetched_gaps(base::Offset upto) { state_->compaction.bound_fetched_gaps(upto); }

void Log::follower_fetches(base::BrokerId follower, base::Offset offset) {
  internal::LogState& log = *state_;
  log.awaited_from = log.high_watermark;
  if (log.options->cleanup_compact && offset < log.high_watermark) {
    log.compaction.hold_purges_for(follower, offset, log.store->loop->now());
  } else {
    log.compaction.release_purges(follower);
  }
}

bool Log::follow_compaction(const CompactionMarks& leader, base::LeaderEpoch epoch) {
  internal::LogState& log = *state_;
  ASSERT(log.prepared);
  return log.compaction.follow(
      leader, epoch,
      {.end = log.end,
       .has_records = log.log_start < log.end,
       .has_open_transaction = log.producer_state().first_unstable_offset().has_value()});
}

void Log::set_compaction_limits(const CompactionMarks& limits) {
  if (state_->compaction.limits() != limits) state_->cleaning_due = base::Timestamp(0);
  state_->compaction.set_limits(limits);
}

rt::Task<Result<PointInTime>> Log::point_in_time(base::Timestamp time) {
  CO_TRY(co_await prepare());
  PointInTime point{.offset = state_->high_watermark};
  if (time.value() == INT64_MAX) co_return point;
  const auto later = CO_TRY(co_await offset_for_timestamp(time + 1, point.offset));
  if (later) point.offset = later->offset;
  const base::Offset compacted = compacted_upto();
  point.compacted = point.offset < compacted;
  // The last records that compaction has seen may have been tombstones of a later time.
  const bool tombstones_may_be_gone =
      state_->store->loop->wall_now() - time > state_->options->delete_retention.count();
  if (point.offset == compacted && compacted > state_->log_start && tombstones_may_be_gone) {
    const internal::UseOfLog use(*state_);
    const auto last = CO_TRY(co_await internal::read_header(*state_, compacted - 1));
    point.compacted = !last || last->next_offset() != compacted ||
                      last->record_count != last->last_offset_delta + 1;
  }
  co_return point;
}

rt::Task<Result<std::optional<logstate::ProducerState>>> Log::producer_at_start(
    base::ProducerId id) {
  CO_TRY(co_await prepare());
  internal::LogState& log = *state_;
  const internal::UseOfLog use(log);
  CO_TRY(co_await internal::write_deferred(&log));
  if (log.segments.empty() || internal::has_remote_part(log)) co_return std::nullopt;
  const base::Offset start = log.log_start;
  const base::Offset first = log.segments.front()->base_offset;
  logstate::ProducerState state = co_await internal::newest_producers(&log, {}, start);
  const bool has_snapshot = state.end_offset() >= first;
  Result<void> replayed;
  if (has_snapshot) replayed = co_await internal::replay_producers(&log, &state, start, id);
  if (log.segments.empty() || log.segments.front()->base_offset != first) {
    co_return error(ErrorCode::kKafkaStorageError, "the start of " + log.path + " has just moved");
  }
  if (!replayed && replayed.error().code != ErrorCode::kCorruptMessage) CO_TRY(replayed);
  if (!has_snapshot || !replayed) co_return std::nullopt;
  co_return state;
}

rt::Task<std::optional<BatchPart>> Log::read_part(base::Offset offset, std::size_t position,
                                                  std::size_t size) {
  const internal::UseOfLog use(*state_);
  if (!state_->prepared) co_return std::nullopt;
  co_return co_await internal::read_batch_part(state_.get(), offset, position, size);
}

Result<void> Log::check_spare_space(std::uint64_t bytes) const {
  if (const Error* offline = state_->outage().cause()) return std::unexpected(*offline);
  const internal::SpaceBudget& space = state_->committer->space();
  if (space.has(bytes, internal::SpaceUse::kRecords)) return {};
  return space.refusal(state_->committer->directory().path());
}

bool Log::has_space_to_catch_up() const {
  // Room enough for the replicas in sync, until the next file has gone.
  constexpr std::uint64_t kHeldBackBytesMax = std::uint64_t{4} << 30;
  const internal::SpaceBudget& space = state_->committer->space();
  const std::uint64_t awaited = state_->committer->directory().awaited_bytes();
  return space.has(std::min(awaited, kHeldBackBytesMax), state_->space_use);
}

}  // namespace moldau::storage
