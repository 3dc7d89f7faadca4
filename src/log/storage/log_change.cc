// The calls of Log that change the past, and retention.
#include "storage/internal/log/log_change.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "base/result.h"
#include "storage/internal/log/log_append.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/log_reader.h"
#include "storage/internal/log/tier_state.h"
#include "storage/internal/recovery/log_mending.h"
#include "storage/internal/store_state.h"
#include "storage/log.h"
#include "storage/retention_judge.h"

namespace moldau::storage {

// After a move of the log these do the same again, where it lies then.
rt::Task<Result<bool>> Log::truncate_to(base::Offset offset, Keep keep) {
  CO_TRY(co_await prepare());
  for (;;) {
    internal::LogState& log = *state_;
    const internal::UseOfLog use(log);
    internal::Mending mending(log);
    auto truncated = co_await internal::truncate(log, offset, keep);
    while (!truncated && co_await mending.helps(truncated.error().code)) {
      truncated = co_await internal::truncate(log, offset, keep);
    }
    if (!log.left()) co_return truncated;
  }
}

rt::Task<Result<void>> Log::truncate_fully_and_start_at(base::Offset offset) {
  CO_TRY(co_await prepare());
  for (;;) {
    internal::LogState& log = *state_;
    const internal::UseOfLog use(log);
    const auto truncated = co_await internal::restart_empty(&log, offset, Keep::kNothing);
    if (!log.left()) co_return truncated;
  }
}

std::optional<base::Offset> Log::lost_from() const {
  if (state_->holes.losses().empty()) return std::nullopt;
  return std::ranges::min(state_->holes.losses());
}

rt::Task<Result<void>> Log::settle_loss() {
  CO_TRY(co_await prepare());
  const internal::UseOfLog use(*state_);
  co_return state_->outage().checked(co_await state_->holes.forget_losses(base::Offset(0)));
}

rt::Task<Result<void>> Log::distrust_last_epoch() {
  CO_TRY(co_await prepare());
  internal::LogState& log = *state_;
  const internal::UseOfLog use(log);
  const base::Offset end = log.end;
  // A batch that was fetched since would come back the same.
  if (end == log.log_start || end > log.recovered_end || lost_from()) co_return Result<void>();
  const auto last = CO_TRY(log.outage().checked(co_await internal::read_header(log, end - 1)));
  const auto latest = log.epochs.latest();
  if (!last || !latest || log.end != end || latest->start_offset != last->base_offset) {
    co_return Result<void>();
  }
  co_return log.outage().checked(co_await log.holes.remember_loss(last->base_offset));
}

RemovalFacts Log::removal_facts() const {
  const LogOptions& options = *state_->options;
  const bool has_age = !base::planted(base::PlantedBug::kHeldRecordsExpire);
  return {.is_protected =
              options.is_protected && !base::planted(base::PlantedBug::kProtectedTopicTrimmed),
          .protected_age = has_age ? options.protected_age : base::Milliseconds64(0),
          .awaits_settings = state_->awaits_settings()};
}

Result<RemovalPass> Log::begin_removal(const Removal& removal) {
  auto pass = removals_.enter(removal, removal_facts());
  if (pass) return std::move(*pass);
  if (pass.error() == Bar::kProtected) {
    return error(ErrorCode::kPolicyViolation,
                 "a hold or a minimum protects the records of " + state_->path);
  }
  return error(ErrorCode::kNotLeaderOrFollower,
               "the broker has no session, and may have missed a hold of " + state_->path);
}

bool Log::removes_protected() const {
  return !base::planted(base::PlantedBug::kHoldReturnsEarly) &&
         removals_.has_passed_protected(removal_facts());
}

rt::Task<Result<base::Offset>> Log::delete_records_to(base::Offset offset, Remover who) {
  CO_TRY(co_await prepare());
  for (;;) {
    internal::LogState& log = *state_;
    const internal::UseOfLog use(log);
    if (offset > log.high_watermark || offset < base::Offset(0)) {
      co_return error(ErrorCode::kOffsetOutOfRange, "offset " + std::to_string(offset.value()) +
                                                        " of " + log.path +
                                                        " is above the high watermark " +
                                                        std::to_string(log.high_watermark.value()));
    }
    const auto moved = co_await internal::remove_below(&log, offset, {.who = who});
    if (log.left()) continue;
    CO_TRY(moved);
    co_return internal::first_offset(log);
  }
}

namespace {

// A producer's clock may be so far ahead before its segment is read for damage.
constexpr std::int64_t kAheadMsMax = 60'000;

base::Timestamp newest_of(const internal::LogState& log, const internal::Segment& segment) {
  const bool last = &segment == log.segments.back().get();
  const base::Timestamp newest = last ? segment.index.max_timestamp() : segment.largest_timestamp;
  if (newest >= base::Timestamp(0)) return newest;
  return log.store->file_times->corrected(segment.modified, log.store->loop->wall_now());
}

// What the disk shall keep; -1 for no limit.
struct KeptOnDisk {
  explicit KeptOnDisk(const internal::LogState& log) {
    const LogOptions& options = *log.options;
    const bool local = internal::is_offloaded(log);
    ms = (local ? options.local_retention_time : options.retention_time).count();
    bytes = local ? options.local_retention_bytes : options.retention_bytes;
  }
  std::int64_t ms = -1;
  std::int64_t bytes = -1;
};

// When the oldest segment is too old.
base::Timestamp due_time(const internal::LogState& log) {
  const std::int64_t kept = KeptOnDisk(log).ms;
  const base::Timestamp newest = newest_of(log, *log.segments.front());
  if (kept < 0 || kept > INT64_MAX - newest.value()) return base::Timestamp(INT64_MAX);
  return newest + kept;
}

// A follower's segments have other bounds than its leader's. Its active one may hold mostly what
// the leader has deleted, and only a closed one can go when the log start passes its end.
bool is_mostly_below_start(const internal::LogState& log) {
  if (!log.prepared || log.segments.empty()) return false;
  const std::int64_t below = log.log_start - log.segments.back()->base_offset;
  return below > 0 && below >= log.end - log.log_start;
}

bool expires_as_follower(const internal::LogState& log) {
  return base::planted(base::PlantedBug::kFollowerExpiresByOwnClock) && log.options->follows;
}

bool copies_log_start(const internal::LogState& log) {
  return log.options->follows && !expires_as_follower(log);
}

}  // namespace

// Where the first segment begins that retention keeps, by time, size and log start; the log start
// when that is the oldest one. At most the high watermark.
rt::Task<Result<base::Offset>> Log::find_expired(base::Milliseconds64 extension) {
  internal::LogState& log = *state_;
  const rt::Loop& loop = *log.store->loop;
  const base::Timestamp now =
      expires_as_follower(log) ? loop.read_clocks().wall : loop.time_bounds().earliest;
  const std::shared_ptr<const LogOptions> options = log.options;
  const KeptOnDisk kept(log);
  const RetentionPause pause =
      internal::is_offloaded(log) ? RetentionPause() : options->retention_pause;
  const std::int64_t kept_ms = pause.extend(base::Milliseconds64(kept.ms), now);
  std::int64_t excess =
      kept.bytes < 0 ? -1 : static_cast<std::int64_t>(log.size_bytes()) - kept.bytes;
  const auto segments = log.segments;
  base::Offset expired = log.log_start;
  for (std::size_t i = 0; i < segments.size(); ++i) {
    const auto& segment = segments[i];
    const bool last = i + 1 == segments.size();
    const base::Offset upper = last ? log.end : segments[i + 1]->base_offset;
    if (segment->base_offset >= log.high_watermark || (last && segment->size == 0)) break;
    if (upper > log.high_watermark && internal::is_offloaded(log)) break;
    CO_TRY(co_await internal::learn_largest(log, segment));
    if (segment->deleted) break;  // Compaction works here: another time.
    const auto size = static_cast<std::int64_t>(segment->size);
    // Readers of committed records have had no chance yet. The size limit still guards the disk.
    const bool held = upper > held_for_cut().value_or(upper);
    const bool too_old =
        !held && kept_ms >= 0 && now - extension.count() - newest_of(log, *segment) > kept_ms;
    const bool too_much = excess >= 0 && excess - size >= 0;
    if (!too_old && !too_much && upper > log.log_start) {
      // One turned bit in a timestamp would keep this segment, and all behind it, for ever.
      if (i == 0 && kept_ms >= 0 && segment->largest_timestamp > loop.wall_now() + kAheadMsMax) {
        CO_TRY(co_await internal::check_largest(log, segment));
      }
      break;
    }
    excess -= size;
    // Followers on full disks hold the high watermark within the segment. They get the space for
    // its rest only when the committed part goes.
    expired = std::max(expired, std::min(upper, log.high_watermark));
  }
  if (options != log.options) co_return log.log_start;  // It went by limits that hold no more.
  if (expired <= log.log_start && !log.segments.empty() && log.store->file_times->is_settled()) {
    log.retention_due = due_time(log);
  }
  co_return expired;
}

// Of a log that nobody has used since the start: whether to load it for a closer look.
bool Log::may_have_expired() const {
  const internal::LogState& log = *state_;
  const KeptOnDisk kept(log);
  return log.directory_exists && log.log_start < log.end && (kept.ms >= 0 || kept.bytes >= 0) &&
         log.store->loop->time_bounds().earliest >= log.retention_due;
}

rt::Task<base::Milliseconds64> Log::retention_extension(base::Offset end) const {
  const RetentionJudge* judge = state_->options->retention_judge;
  if (judge == nullptr) co_return base::Milliseconds64(0);
  co_return co_await judge->extension({state_->topic_id, state_->partition.partition}, end);
}

rt::Task<Result<std::size_t>> Log::apply_retention() {
  internal::LogState& log = *state_;
  const rt::TimeBounds time = log.store->loop->time_bounds();
  // After a restart only its producers show that a log has commits beyond its cut.
  if (log.producers != nullptr && time.is_known() && !held_for_cut()) {
    // Producers fall idle at the stamp, and have to be old by the earliest time.
    log.producers->remove_expired(
        time.stamp, log.options->producer_id_expiration.count() + (time.stamp - time.earliest));
    internal::checkpoint_replayed_producers(log);
  }
  if (!log.options->cleanup_delete || log.is_metadata) co_return std::size_t{0};
  if (log.failed() || log.closing() || internal::is_offloaded(log)) co_return std::size_t{0};
  if (copies_log_start(log)) {
    // A log that takes no appends now is rolled another time.
    if (is_mostly_below_start(log)) static_cast<void>(roll());
    co_return std::size_t{0};
  }
  if (!log.prepared && !may_have_expired()) co_return std::size_t{0};
  const internal::UseOfLog use(log);
  const bool loaded_here = !log.prepared;
  CO_TRY(co_await load_unless_prepared());
  if (log.segments.empty()) co_return std::size_t{0};
  base::Offset expired = CO_TRY(co_await find_expired());
  if (expired > log.log_start && log.options->retention_judge != nullptr) {
    const base::Offset asked = expired;
    const base::Milliseconds64 extension = co_await retention_extension(asked);
    if (log.closing() || log.changing_past() || log.failed()) co_return std::size_t{0};
    expired = std::min(asked, CO_TRY(co_await find_expired(extension)));
  }
  if (log.closing() || log.changing_past() || log.failed()) co_return std::size_t{0};
  if (internal::is_offloaded(log) || copies_log_start(log)) co_return std::size_t{0};
  const Removal removal{.who = Remover::kRetention, .spared_age = log.options->protected_age};
  if (expired <= log.log_start || !may_remove(removal, removal_facts())) {
    if (loaded_here) let_go();
    co_return std::size_t{0};
  }
  const auto removed =
      co_await internal::remove_below(&log, std::min(expired, log.durable_end), removal);
  // Another time: where it lies now, or by the new settings.
  if (log.left() || (!removed && !log.failed() && !may_remove(removal, removal_facts()))) {
    co_return std::size_t{0};
  }
  co_return removed;
}

Result<void> Log::roll() {
  internal::LogState& log = *state_;
  TRY(internal::check_appendable(log));
  if (log.segments.empty() || log.active().size == 0) return {};
  internal::roll_to(log, log.end);
  internal::start_maintenance(log);
  return {};
}

rt::Task<Result<void>> Log::flush() {
  if (!state_->prepared) co_return Result<void>();
  for (;;) {
    CO_TRY(co_await wait_durable(state_->end));
    internal::LogState& log = *state_;
    const internal::UseOfLog use(log);
    co_await log.gate.enter();
    const internal::Gate::Pass pass(log.gate);
    if (log.left()) continue;
    if (log.failed()) co_return std::unexpected(*log.failure);
    auto synced = co_await internal::sync_log(log);
    if (!synced) log.fail_write(synced.error());
    co_return synced;
  }
}

}  // namespace moldau::storage
