// What Log tells key indexes, forks and replicas: how much of the past is left, and single records.
#include <algorithm>
#include <utility>

#include "base/result.h"
#include "storage/internal/log/compaction_note.h"
#include "storage/internal/log/log_reader.h"
#include "storage/internal/log/tier_state.h"
#include "storage/internal/recovery/log_mending.h"
#include "storage/internal/store_state.h"
#include "storage/log.h"

namespace moldau::storage {

std::uint64_t Log::past_changes() const { return state_->past_changes; }

base::Offset Log::cleaned_upto() const { return state_->cleaned_upto; }

CompactionMarks Log::compaction_marks() const {
  const internal::LogState& log = *state_;
  // The gaps came from a leader, which did not say how far it had got. A lost recovery point leaves
  // the same mark on every log, so it means nothing where compaction is off.
  const bool unbounded = log.options->cleanup_compact && log.cleaned_upto == base::Offset(0) &&
                         log.cleaning_upto < base::Offset(0);
  const base::Offset known = std::max(log.cleaned_upto, log.cleaning_upto);
  return {.compacted_upto = unbounded || log.fetched_gap ? std::max(known, log.end) : known,
          .purged_upto = log.purge.upto()};
}

base::Offset Log::compacted_upto() const {
  return std::min(compaction_marks().compacted_upto, state_->high_watermark);
}

void Log::bound_fetched_gaps(base::Offset upto) {
  if (std::exchange(state_->fetched_gap, false)) internal::note_compacting_later(*state_, upto);
}

void Log::follower_fetches(base::BrokerId follower, base::Offset offset) {
  internal::LogState& log = *state_;
  log.awaited_from = log.high_watermark;
  if (log.options->cleanup_compact && offset < log.high_watermark) {
    log.purge.hold_for(follower, offset, log.store->loop->now());
  } else {
    log.purge.release(follower);
  }
}

bool Log::follow_compaction(const CompactionMarks& leader, base::LeaderEpoch epoch) {
  internal::LogState& log = *state_;
  ASSERT(log.prepared);
  bound_fetched_gaps(std::max(leader.compacted_upto, log.end));  // From its time as a leader.
  log.leader_compacted_upto = leader.compacted_upto;
  const bool follows = log.purge.follow(
      leader.purged_upto, epoch,
      {.end = log.end,
       .has_records = log.log_start < log.end,
       .has_open_transaction = log.producer_state().first_unstable_offset().has_value()});
  if (log.purge.upto() != log.purge_note) log.notes_unsaved = true;
  return follows;
}

void Log::set_compaction_limits(const CompactionMarks& limits) {
  if (state_->compaction_limits != limits) state_->cleaning_due = base::Timestamp(0);
  state_->compaction_limits = limits;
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
