// Copying a leader's batches into the store.
#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "base/result.h"
#include "rt/sleep.h"
#include "tiering/debts.h"
#include "tiering/lost_objects.h"
#include "tiering/precious_objects.h"
#include "tiering/tiered_log.h"

namespace moldau::tiering {
namespace {

// Other partitions get their turn after so many.
constexpr std::size_t kSegmentsInCommit = 4;
// Between two reads the loop serves others.
constexpr std::size_t kCopyReadBytes = std::size_t{512} << 10;
// Of one manifest, which each commit uploads and its leader keeps in memory.
constexpr std::size_t kInlineBytesMax = std::size_t{32} << 10;

class HeldCompaction {
 public:
  explicit HeldCompaction(storage::TierAccess access) : access_(access) {}
  HeldCompaction(const HeldCompaction&) = delete;
  HeldCompaction& operator=(const HeldCompaction&) = delete;
  ~HeldCompaction() { access_.let_compact(); }

 private:
  storage::TierAccess access_;
};

// The first border of a segment from `least` on.
base::Offset segment_border(const std::vector<base::Offset>& bases, base::Offset least,
                            base::Offset most) {
  const auto border = std::ranges::lower_bound(bases, least);
  return border == bases.end() ? most : std::min(*border, most);
}

std::unexpected<objects::Error> keeps_backup() {
  return refusal(
      "the local log has lost records that the store may have, and does not replace its backup");
}

// The first lost record from that offset on which another replica may have, or else the log's end.
// Its placeholder would stay in the store, and that replica would then free the last copy.
base::Offset first_wanted(const storage::Log& log, base::Offset from) {
  base::Offset first = log.end_offset();
  for (const base::Offset wanted : log.wanted()) {
    if (wanted >= from) first = std::min(first, wanted);
  }
  return first;
}

std::unexpected<objects::Error> awaits_lost_records(base::Offset from) {
  return refusal("the local log has lost records at offset " + std::to_string(from.value()) +
                 ", which a replica that does not respond may have. Start its broker, or move that "
                 "replica to another one");
}

std::unexpected<objects::Error> cannot_copy(base::Offset from) {
  return refusal("the local log yields no batch to copy at offset " + std::to_string(from.value()));
}

}  // namespace

tier::CopyPlan TieredLog::plan(const Visit& visit, base::Offset expired) const {
  const tier::Manifest& stored = manifest();
  const config::TierSettings& settings = tier_->settings();
  const base::Timestamp now = tier_->loop().wall_now();
  const std::vector<base::Offset> bases = access_.segment_bases();
  const base::Offset stable = stable_end();
  const auto above = std::ranges::upper_bound(bases, stable);
  if (access_.is_loaded()) uncopied_ = access_.size_from(stored.end);
  const base::Timestamp whole_at = std::max(stored.synced, leading_.caught_up);
  // One look may pass before the copy begins, and it takes a while.
  return tier::plan_copy(
      {.sync_ms = (settings.sync_time - 2 * settings.look_interval).count(),
       .lag_ms = config::copy_lag_time_of(visit.config()).count(),
       .lag_bytes = config::copy_lag_bytes_of(visit.config()),
       .segment_bytes = segment_bytes(visit)},
      {.copied = stored.end,
       .stable = stable,
       .closed = above == bases.begin() ? stored.end : *(above - 1),
       .wanted = std::max(wanted_, expired),
       .uncopied_bytes = uncopied_.about,
       .since_synced_ms = now - stored.synced,
       .behind_ms = now - (whole_at > base::Timestamp(0) ? whole_at : leading_.since)});
}

std::optional<storage::ErasureGoal> TieredLog::erasure_to_copy() const {
  const std::optional<Erasure>& erasure = leading_.erasure;
  if (!erasure || erasure->stage != Erasure::Stage::kAsked || tier_->ownership().is_held ||
      !log_->wanted().empty() || has_lost_part_of(*log_, manifest()) ||
      !storage::LogErasure(*log_).has_reached(erasure->goal)) {
    return std::nullopt;
  }
  return erasure->goal;
}

// A log that is compacted no more frees no segment until then, so it does not wait.
bool TieredLog::is_due_for_rewrite() const {
  if (erasure_to_copy()) return true;
  return log_->wanted().empty() && is_cleaner_than(*log_, manifest()) &&
         (!is_backup(*log_) ||
          (!tier_->ownership().is_held && tier_->loop().now() >= leading_.rewrite_at));
}

rt::Task<TieredLog::Done> TieredLog::copy(Visit* visit, base::Offset expired) {
  if (manifest().end >= stable_end()) leading_.caught_up = tier_->loop().wall_now();
  const bool rewrites = is_due_for_rewrite() || visit->copies_again_from;
  if (!rewrites && plan(*visit, expired).full_upto <= manifest().end) co_return Done();
  CO_TRY(co_await claim(visit));
  CO_TRY(co_await check_has_manifest(visit));
  const HeldCompaction held(access_);
  co_await access_.hold_compaction(visit->token());
  CO_TRY(of_log(co_await access_.load()));
  const auto erased = erasure_to_copy();
  const std::int64_t sequence = manifest().sequence;
  CO_TRY(co_await copy_held(visit, expired));
  // Without a commit it has put the copy off.
  if (auto& erasure = leading_.erasure;
      erasure && erasure->goal == erased && manifest().sequence > sequence) {
    erasure->stage = Erasure::Stage::kRewritten;
  }
  co_return Done();
}

rt::Task<TieredLog::Done> TieredLog::copy_held(Visit* visit, base::Offset expired) {
  const base::Timestamp began = tier_->loop().wall_now();
  const base::Offset stable = stable_end();
  const storage::CompactionMarks marks = log_->compaction_marks();
  const base::Offset before = manifest().end;
  if (before < log_->local_log_start_offset()) {
    if (log_->log_start_offset() <= before) co_return cannot_copy(before);
    // The log start has passed the manifest's end since the expiry.
    visit->more = true;
    co_return Done();
  }
  // What would be appended may lack a tombstone for a record that the store has.
  const bool must_rewrite = (is_backup(*log_) && marks.purged_upto > before) || erasure_to_copy();
  const bool rewrites = must_rewrite || is_due_for_rewrite() || visit->copies_again_from;
  const base::Offset wanted = first_wanted(*log_, rewrites ? log_->log_start_offset() : before);
  if (wanted < stable && (rewrites || wanted == before)) co_return awaits_lost_records(wanted);
  tier::Manifest next = manifest();
  if (rewrites) {
    // The records that have replaced older ones must all be in the same commit.
    const base::Offset needed = std::max({before, log_->cleaned_upto(), marks.purged_upto});
    const base::Offset least = std::min(needed, log_->end_offset());
    if (stable < least) co_return Done();
    if (visit->copies_again_from && !must_rewrite && !is_compacted_further(*log_, next)) {
      const CutTerms terms{.end = std::max(*visit->copies_again_from, log_->log_start_offset()),
                           .writer = visit->facts.epoch,
                           .garbage_due = base::Timestamp(0)};
      next = CO_TRY(co_await visit->store().cut(std::move(next), terms));
    } else {
      tier::discard_all(next, log_->log_start_offset(), base::Timestamp(0));
    }
    const base::Offset upto =
        is_backup(*log_) ? stable : segment_border(access_.segment_bases(), least, stable);
    // Reading may be what finds the damage.
    if (!has_lost_part_of(*log_, manifest())) {
      CO_TRY(co_await append_segments(visit, &next, {upto, upto}, SIZE_MAX));
    }
    if (has_lost_part_of(*log_, manifest())) co_return keeps_backup();
    visit->more = visit->more || upto < stable;
    if (next.end < least) co_return cannot_copy(next.end);
    for (std::size_t i = manifest().garbage.size(); i < next.garbage.size(); ++i) {
      next.garbage[i].due = garbage_due(*visit);
    }
    next.purged_upto = std::min(marks.purged_upto, next.end);
    leading_.rewrite_at = tier_->loop().now() + tier_->settings().sync_time;
    tier_->loop().mark("compacted log copied anew");
  } else {
    tier::CopyPlan planned = plan(*visit, expired);
    planned.all_upto = std::min(planned.all_upto, wanted);
    planned.full_upto = std::min(planned.full_upto, wanted);
    // The high watermark may lie inside a batch for a while.
    const bool has_batch =
        planned.all_upto > before && (planned.all_upto < stable || stable == log_->end_offset());
    CO_TRY(co_await append_segments(visit, &next, planned, kSegmentsInCommit));
    if (next.end == before) {
      co_return has_batch && log_->log_start_offset() <= before ? cannot_copy(before) : Done();
    }
    visit->more = visit->more || next.end < planned.full_upto;
  }
  // Short of what is cleaned, it is still to be rewritten.
  if (rewrites || log_->cleaned_upto() <= next.compacted_upto) {
    next.compacted_upto = std::max(next.compacted_upto, std::min(marks.compacted_upto, next.end));
  }
  if (next.end >= stable) next.synced = began;
  co_return co_await commit(visit, std::move(next));
}

rt::Task<TieredLog::Done> TieredLog::append_segments(Visit* visit, tier::Manifest* next,
                                                     tier::CopyPlan plan,
                                                     std::size_t segments_max) {
  logstate::ProducerState producers =
      CO_TRY(co_await producers_at_end(&visit->store(), next, log_->options().fork));
  for (std::size_t count = 0; count < segments_max && next->end < plan.full_upto; ++count) {
    CO_TRY(of_log(co_await access_.load()));
    if (next->end >= plan.all_upto && access_.size_from(next->end).about < segment_bytes(*visit)) {
      break;
    }
    // Ending where local segments do lets a new replica begin at the leader's local start.
    const base::Offset upto =
        segment_border(access_.segment_bases(), next->end + 1, plan.full_upto);
    if (!CO_TRY(co_await copy_segment(visit, next, &producers, upto))) break;
    CO_TRY(co_await visit->store().seal_pages(next, visit->facts.epoch));
  }
  co_return Done();
}

// False when a batch reaches beyond `upto`, and nothing was copied.
rt::Task<Result<bool>> TieredLog::copy_segment(Visit* visit, tier::Manifest* next,
                                               logstate::ProducerState* producers,
                                               base::Offset upto) {
  if (!co_await tier_->copies().acquire(1, visit->token())) co_return stopped();
  const SemaphorePermit permit(tier_->copies());
  rt::Loop& loop = tier_->loop();
  const base::Offset from = next->end;
  const std::size_t bytes_max = segment_bytes(*visit);
  tier::SegmentBuilder builder(*next, *producers, log_->options().fork,
                               std::min(tier::kChunkBytes, bytes_max / 2));
  while (builder.end() < upto && builder.bytes() < bytes_max) {
    const storage::ReadResult part = CO_TRY(of_log(co_await access_.read(
        {.from = builder.end(),
         .upto = upto,
         .bytes_max = std::min(kCopyReadBytes, bytes_max - builder.bytes())})));
    if (part.batches.empty()) break;
    if (auto added = builder.add(part.batches.flatten()); !added) {
      co_return refusal("the local log cannot be copied: " + added.error());
    }
    co_await tier_->copy_pace().admit(part.batches.size(), visit->token());
    if (!co_await rt::sleep_for(loop, base::Duration(0), visit->token())) co_return stopped();
  }
  if (builder.bytes() == 0) {
    const storage::ReadResult beyond = CO_TRY(
        of_log(co_await access_.read({.from = from, .upto = log_->end_offset(), .bytes_max = 1})));
    const auto batch = record::BatchView::parse(beyond.batches.flatten());
    if (batch && batch->header().base_offset < upto) co_return false;
    next->end = upto;  // Compaction has left nothing there.
    co_return true;
  }
  auto aborted = CO_TRY(of_log(co_await access_.aborted({from, builder.end()})));
  if (base::planted(base::PlantedBug::kAbortsNotCopied)) aborted.clear();
  // The log start may have taken the index entries of these batches.
  if (from < log_->local_log_start_offset()) co_return false;
  if (log_->prepared()) producers->follow_expiry_of(log_->producers());
  const std::size_t bytes = builder.bytes();
  tier::BuiltSegment built = builder.finish(visit->store().new_id(from, visit->facts.epoch),
                                            std::move(aborted), loop.time_bounds().stamp);
  // An older object that cannot be read must not keep these records out of the store.
  std::ignore = co_await merge(visit, next, &built);
  // The timer's small segments make up the bill, and most are merged before a page needs the index.
  // A first copy races with any sync, and has the same objects whichever wins.
  if (wanted_ <= from && next->synced > base::Timestamp(0) &&
      built.batches.size() <= bytes_max / tier::kMergedSegments &&
      next->inline_bytes() + built.index.size() <= kInlineBytesMax) {
    built.segment.inline_index = built.index.compacted();
    next->segments.back() = built.segment;
  }
  CO_TRY(co_await visit->store().write_segment(std::move(built)));
  tier_->counters().copied_bytes += bytes;
  ++tier_->counters().copied_segments;
  co_return true;
}

rt::Task<TieredLog::Done> TieredLog::merge(Visit* visit, tier::Manifest* next,
                                           tier::BuiltSegment* newest) {
  while (!tier_->ownership().is_held) {
    const std::size_t count =
        tier::segments_to_merge(*next, segment_bytes(*visit), visit->config().segment_time.count());
    if (count == 0) break;
    base::ByteChain older;
    for (const tier::Segment& old : std::span(next->segments).last(count).first(count - 1)) {
      for (std::size_t i = 0; i < old.chunks.size(); ++i) {
        older.append(CO_TRY(co_await read_chunk(visit, old, i)));
      }
    }
    CO_TRY(
        co_await visit->store().merge(next, count, std::move(older), newest, garbage_due(*visit)));
    co_await tier_->copy_pace().admit(newest->batches.size(), visit->token());
    tier_->loop().mark("small segments merged");
  }
  co_return Done();
}

}  // namespace moldau::tiering
