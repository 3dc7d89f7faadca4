// Compaction, as far as one loop's logs go: which one is next, and its run.
#include <algorithm>
#include <chrono>
#include <utility>

#include "base/result.h"
#include "rt/call.h"
#include "rt/sleep.h"
#include "storage/internal/cleaner/cleaning.h"
#include "storage/internal/cleaner/tombstone_search.h"
#include "storage/internal/log/tier_state.h"
#include "storage/internal/recovery/log_mending.h"
#include "storage/log.h"
#include "storage/log_store.h"

namespace moldau::storage {

namespace {

// A log that nobody has used since the start is read for a look this often, and when one of its
// lags ends.
constexpr std::int64_t kIdleLookMs = 3'600'000;
// So long a log is left alone for which the disk had no room: the next run would take some of what
// is left, too, before the old segments are deleted.
constexpr base::Duration kPauseWithoutSpace = std::chrono::minutes(5);
// Logs looked at in one turn of the loop.
constexpr std::size_t kLookedAtInTurn = 256;

bool is_compacted(const internal::LogState& log) {
  // A tombstone that goes here would bring an older record in the store back to life.
  return log.options->cleanup_compact && !log.options->compaction_suspended && !log.is_metadata &&
         !internal::has_remote_part(log);
}

bool is_being_copied(const internal::LogState& log) {
  return log.tier != nullptr && log.tier->holds_compaction;
}

bool is_busy(const internal::LogState& log) {
  return log.failed() || log.closing() || log.changing_past() || log.cleaning ||
         log.move != nullptr || is_being_copied(log);
}

// The log is prepared.
rt::Task<Result<internal::DirtyRange>> look_at(internal::LogState& log) {
  const base::Timestamp search_at = CO_TRY(co_await internal::search_tombstones(&log));
  const base::Timestamp roll_at = CO_TRY(co_await internal::roll_deadline(log));
  // Somebody may have begun to work on the log during the search.
  if (is_busy(log)) co_return internal::DirtyRange{.changes_at = base::Timestamp(0)};
  const base::Timestamp now = log.store->loop->wall_now();
  // The new segment is in memory only, so the log stays there. One that takes no appends now is
  // rolled at the next look.
  if (now > roll_at && !log.committer->space().full() && log.log->roll()) log.wanted = true;
  internal::DirtyRange range = CO_TRY(co_await internal::find_dirty(log));
  range.searching = search_at <= now;
  range.changes_at = std::min({range.changes_at, search_at, roll_at});
  co_return range;
}

struct DirtyTotals {
  std::uint64_t bytes = 0;
  std::optional<base::Timestamp> oldest;
  std::size_t unusable = 0;

  void add(const internal::DirtyRange& range, bool unusable_log) {
    bytes += range.dirty_bytes;
    if (unusable_log) ++unusable;
    if (range.oldest > base::Timestamp(0))
      oldest = std::min(oldest.value_or(range.oldest), range.oldest);
  }
};

}  // namespace

// Nothing when somebody works on the log. Of one that lies idle the last look counts for a while;
// its segments are neither in the answer nor in memory.
rt::Task<Result<internal::DirtyRange>> Log::find_dirty() {
  internal::LogState& log = *state_;
  const internal::DirtyRange none;
  if (is_busy(log)) co_return none;
  const base::Timestamp now = log.store->loop->wall_now();
  const bool loads = !log.prepared;
  if (loads && (!log.directory_exists || !log.store->loop->time_bounds().is_known()))
    co_return none;
  // A search that could not go on is no reason to load the log.
  const bool awaits_turn =
      log.last_look != nullptr && log.last_look->searching && log.store->search_bytes_left == 0;
  if (loads && (now < log.cleaning_due || awaits_turn)) {
    co_return log.last_look == nullptr ? none : *log.last_look;
  }
  const internal::UseOfLog use(log);
  CO_TRY(co_await load_unless_prepared());
  auto range = co_await look_at(log);
  if (!loads) co_return range;
  if (range) range->segments.clear();
  log.cleaning_due = std::min(now + kIdleLookMs, range ? range->changes_at : none.changes_at);
  log.last_look = std::make_shared<const internal::DirtyRange>(range.value_or(none));
  let_go();
  co_return range;
}

rt::Task<std::optional<internal::DirtyLog>> LogStore::find_dirtiest() {
  std::optional<internal::DirtyLog> dirtiest;
  DirtyTotals totals;
  std::size_t looked_at = 0;
  state_->search_bytes_left = internal::kSearchedBytesInPassMax;
  // Logs may come and go while one is looked at: walk by key.
  auto at = state_->logs.begin();
  while (at != state_->logs.end() && !state_->cleaning.stop_requested()) {
    const auto key = at->first;
    Log& log = *at->second;
    if (is_compacted(*log.state_)) {
      const bool usable =
          !log.state_->uncleanable && !state_->committers[key.first]->space().full();
      const bool put_off =
          state_->loop->now() < log.state_->cleaning_put_off || log.state_->awaits_settings();
      auto range = log.state_->outage().checked(co_await log.find_dirty());
      if (!range) {
        internal::Mending mending(*log.state_);
        if (co_await mending.helps(range.error().code))
          range = log.state_->outage().checked(co_await log.find_dirty());
      }
      if (range) {
        totals.add(*range, !usable);
        const double ratio = range->ratio() + (range->hurried ? 1 : 0);
        if (usable && !put_off && range->due &&
            (!dirtiest.has_value() || ratio > dirtiest->ratio)) {
          dirtiest = internal::DirtyLog{.key = key, .ratio = ratio};
        }
      } else if (log.state_->outage().cause() == nullptr) {
        LOG_WARN(state_->loop->log(), "storage", "compaction: {error}", range.error().message);
      }
    }
    if (++looked_at % kLookedAtInTurn == 0) {
      co_await rt::sleep_for(*state_->loop, base::Duration(0), rt::StopToken(state_->cleaning));
    }
    at = state_->logs.upper_bound(key);
  }
  state_->stats.dirty_bytes = totals.bytes;
  state_->stats.uncleanable_logs = totals.unusable;
  state_->oldest_dirty = totals.oldest;
  co_return dirtiest;
}

rt::Task<bool> LogStore::clean(internal::DirtyLog dirty, internal::CleanerShare share) {
  const auto at = state_->logs.find(dirty.key);
  if (at == state_->logs.end() || state_->cleaning.stop_requested()) co_return false;
  Log& log = *at->second;
  internal::LogState& state = *log.state_;
  if (state.failed() || state.closing() || state.cleaning) co_return false;
  const internal::UseOfLog use(state);
  const bool loads = !state.prepared;
  const auto loaded = co_await log.load_unless_prepared();
  const bool again = loaded && co_await clean_loaded(log, share);
  if (loads) {
    state.cleaning_due = base::Timestamp(0);
    log.let_go();
  }
  co_return again;
}

rt::Task<bool> LogStore::clean_loaded(Log& log, internal::CleanerShare share) {
  internal::LogState& state = *log.state_;
  auto range = co_await log.find_dirty();
  if (!range || !range->due || state.cleaning || is_being_copied(state)) co_return false;
  state.cleaning = true;
  const std::uint64_t before = state.size_bytes();
  internal::LogCleaner cleaner(state, share, std::move(*range));
  const auto cleaned = state.outage().checked(co_await cleaner.run());
  state.cleaning = false;
  state.wake();
  if (state.outage().cause() != nullptr) co_return true;
  if (!cleaned) {
    internal::Mending mending(state);
    if (co_await mending.helps(cleaned.error().code)) co_return true;
  }
  bool full = state.committer->space().full();
  if (!cleaned) {
    // Without space or descriptors a later run may do better; anything else stays as it is.
    state.uncleanable = !passes(cleaned.error());
    full = full || !state.uncleanable;
    LOG_ERROR(state_->loop->log(), "storage", "{path} is not compacted {until}: {error}",
              state.path,
              state.uncleanable ? "until its configuration changes or the node starts anew"
                                : "for some minutes",
              cleaned.error().message);
  }
  if (full) state.cleaning_put_off = state_->loop->now() + kPauseWithoutSpace;
  if (!cleaned.value_or(false)) co_return !cleaned || full;
  ++state_->stats.cleaner_runs;
  LOG_INFO(state_->loop->log(), "storage",
           "compacted {path} up to offset {offset}: {bytes} bytes, {bytes_before} before",
           state.path, state.cleaned_upto, state.size_bytes(), before);
  const base::Offset noted = state.cleaned_upto;
  internal::CheckpointWriter& checkpoints = *state_->checkpoints;
  const auto written = co_await rt::call(*state_->loop, checkpoints.loop(),
                                         checkpoints.write_cleaned(state.committer->directory()));
  if (!written) LOG_ERROR(state_->loop->log(), "storage", "{}", written.error().message);
  if (written) co_await state.compaction.remove_compacting(noted + 1);
  co_return true;
}

rt::Task<> LogStore::end_cleaning() {
  state_->cleaning.request_stop();
  co_return;
}

}  // namespace moldau::storage
