// Copying a leader's batches into the store, and freeing the local segments that it has.
#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "base/planted.h"
#include "base/result.h"
#include "rt/sleep.h"
#include "tier/names.h"
#include "tiering/precious_objects.h"
#include "tiering/same_batches.h"
#include "tiering/tiered_log.h"

namespace moldau::tiering {
namespace {

// Other partitions get their turn after so many.
constexpr std::size_t kSegmentsInCommit = 4;
// Between two reads the loop serves others.
constexpr std::size_t kCopyReadBytes = std::size_t{512} << 10;

class HeldCompaction {
 public:
  explicit HeldCompaction(storage::TierAccess access) : access_(access) {}
  HeldCompaction(const HeldCompaction&) = delete;
  HeldCompaction& operator=(const HeldCompaction&) = delete;
  ~HeldCompaction() { access_.let_compact(); }

 private:
  storage::TierAccess access_;
};

bool is_cleaner_than_backup(const storage::Log& log, const tier::Manifest& stored) {
  return is_backup(log) && log.cleaned_upto() > stored.compacted_upto &&
         !is_worse_than_backup(log, stored);
}

std::unexpected<objects::Error> keeps_backup() {
  return refusal(
      "the local log has lost records that the store may have, and does not replace its backup");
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

rt::Task<TieredLog::Done> TieredLog::copy(Visit* visit, base::Offset expired) {
  if (manifest().end >= stable_end()) leading_.caught_up = tier_->loop().wall_now();
  const bool cleaned =
      is_cleaner_than_backup(*log_, manifest()) && tier_->loop().now() >= leading_.rewrite_at;
  if (!cleaned && plan(*visit, expired).full_upto <= manifest().end) co_return Done();
  CO_TRY(co_await claim(visit));
  const HeldCompaction held(access_);
  co_await access_.hold_compaction(visit->token());
  CO_TRY(of_log(co_await access_.load()));
  co_return co_await copy_held(visit, expired);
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
  const bool must_rewrite = is_backup(*log_) && marks.purged_upto > before;
  const bool rewrites = must_rewrite || (is_cleaner_than_backup(*log_, manifest()) &&
                                         tier_->loop().now() >= leading_.rewrite_at);
  tier::Manifest next = manifest();
  if (rewrites) {
    // The records that have replaced older ones must all be in the same commit.
    const base::Offset needed = std::max({before, log_->cleaned_upto(), marks.purged_upto});
    const base::Offset least = std::min(needed, log_->end_offset());
    if (stable < least) co_return Done();
    tier::discard_all(next, log_->log_start_offset(), base::Timestamp(0));
    // Reading may be what finds the damage.
    if (!is_worse_than_backup(*log_, manifest())) {
      CO_TRY(co_await append_segments(visit, &next, {stable, stable}, SIZE_MAX));
    }
    if (is_worse_than_backup(*log_, manifest())) co_return keeps_backup();
    if (next.end < least) co_return cannot_copy(next.end);
    for (std::size_t i = manifest().garbage.size(); i < next.garbage.size(); ++i) {
      next.garbage[i].due = garbage_due(*visit);
    }
    next.purged_upto = std::min(marks.purged_upto, next.end);
    leading_.rewrite_at = tier_->loop().now() + tier_->settings().sync_time;
    tier_->loop().mark("compacted log copied anew");
  } else {
    const tier::CopyPlan planned = plan(*visit, expired);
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
  auto producers = co_await visit->store().last_producers(next);
  if (!producers) {
    const objects::Error::Kind kind = producers.error().kind;
    // Without open transactions, a new replica only fails to recognize the oldest repeats.
    const bool dispensable = next->open.empty() && (kind == objects::Error::Kind::kAbsent ||
                                                    kind == objects::Error::Kind::kRefused);
    if (!dispensable) co_return std::unexpected(producers.error());
    producers = logstate::ProducerState();
  }
  for (std::size_t count = 0; count < segments_max && next->end < plan.full_upto; ++count) {
    CO_TRY(of_log(co_await access_.load()));
    if (next->end >= plan.all_upto && access_.size_from(next->end).about < segment_bytes(*visit)) {
      break;
    }
    // Ending where local segments do lets a new replica begin at the leader's local start.
    const std::vector<base::Offset> bases = access_.segment_bases();
    const auto border = std::ranges::upper_bound(bases, next->end);
    const base::Offset upto =
        border == bases.end() ? plan.full_upto : std::min(*border, plan.full_upto);
    if (!CO_TRY(co_await copy_segment(visit, next, &*producers, upto))) break;
    CO_TRY(co_await visit->store().seal_pages(next, visit->facts.epoch));
  }
  co_return Done();
}

// False when a batch reaches beyond `upto`, and nothing was copied.
rt::Task<Result<bool>> TieredLog::copy_segment(Visit* visit, tier::Manifest* next,
                                               logstate::ProducerState* producers,
                                               base::Offset upto) {
  if (!co_await tier_->copies().acquire(1, visit->token())) co_return stopped();
  const Turn turn(tier_->copies());
  rt::Loop& loop = tier_->loop();
  const base::Offset from = next->end;
  const std::size_t bytes_max = segment_bytes(*visit);
  tier::SegmentBuilder builder(*next, *producers, log_->options().fork_epoch,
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
  producers->remove_expired(loop.wall_now(), log_->options().producer_id_expiration.count());
  const std::size_t bytes = builder.bytes();
  CO_TRY(co_await visit->store().write_segment(builder.finish(
      visit->store().new_id(from, visit->facts.epoch), std::move(aborted), loop.wall_now())));
  tier_->counters().copied_bytes += bytes;
  ++tier_->counters().copied_segments;
  co_return true;
}

rt::Task<TieredLog::Done> TieredLog::merge(Visit* visit) {
  while (leading_.claimed && !visit->config().remote_copy_disabled) {
    const std::size_t count = tier::segments_to_merge(manifest(), segment_bytes(*visit),
                                                      visit->config().segment_time.count());
    if (count == 0) break;
    if (!co_await tier_->copies().acquire(1, visit->token())) co_return stopped();
    const Turn turn(tier_->copies());
    tier::Manifest next = CO_TRY(
        co_await visit->store().merge(manifest(), count, visit->facts.epoch, garbage_due(*visit)));
    co_await tier_->copy_pace().admit(next.segments.back().bytes(), visit->token());
    CO_TRY(co_await commit(visit, std::move(next)));
    tier_->loop().mark("small segments merged");
  }
  co_return Done();
}

// An object that is missing or has another size is written again from the local batches.
rt::Task<TieredLog::Done> TieredLog::check_segment(Visit* visit, tier::Segment segment) {
  objects::Store& store = tier_->store();
  const objects::Limit limit{.token = visit->token()};
  const std::string key =
      tier::object_key(visit->store().prefix(), segment.id, tier::kBatchesSuffix);
  if (segment.has_aborted) CO_TRY(co_await visit->store().read_index(segment));
  const auto size = co_await store.size(key, limit);
  if (size == segment.bytes()) co_return Done();
  if (!size && size.error().kind != objects::Error::Kind::kAbsent) {
    co_return std::unexpected(size.error());
  }
  const auto unfit = refusal("the object " + key +
                             " is missing or cut off, so the local records from there on stay. Put "
                             "it back, or give up the records below offset " +
                             std::to_string(segment.end().value()) + " with `moldau topic trim`");
  if (!visit->facts.leads || segment.id.base < log_->local_log_start_offset()) co_return unfit;
  if (!co_await tier_->copies().acquire(1, visit->token())) co_return stopped();
  const Turn turn(tier_->copies());
  base::ByteChain batches;
  base::Offset from = segment.id.base;
  for (const tier::Chunk& chunk : segment.chunks) {
    base::ByteChain parts;
    while (from < chunk.end) {
      const storage::ReadResult part = CO_TRY(of_log(
          co_await access_.read({.from = from, .upto = chunk.end, .bytes_max = chunk.bytes})));
      if (part.batches.empty()) co_return unfit;
      parts.append(part.batches);
      from = part.next_offset;
    }
    const base::SharedBytes bytes = parts.flatten();
    if (bytes.size() != chunk.bytes || base::crc32c(bytes.span()) != chunk.crc) co_return unfit;
    batches.append(bytes);
  }
  CO_TRY(co_await objects::put_bytes(&store, key, batches.flatten(), limit));
  LOG_WARN(tier_->loop().log(), "tier",
           "the object {key} of {topic}-{partition} was missing or cut off, and is written again",
           key, visit->facts.topic, id_.partition);
  co_return Done();
}

rt::Task<TieredLog::Done> TieredLog::check_objects(Visit* visit, const tier::Manifest* stored,
                                                   storage::OffsetRange range) {
  const auto overlaps = [range](base::Offset base, base::Offset end) {
    return end > range.from && base < range.upto;
  };
  for (std::size_t i = 0; i <= stored->pages.size(); ++i) {
    tier::Page page;
    if (i == stored->pages.size()) {
      page.segments = stored->segments;
    } else if (overlaps(stored->pages[i].id.base, stored->pages[i].end)) {
      page = CO_TRY(co_await visit->store().read_page(stored->pages[i]));
    }
    for (const tier::Segment& segment : page.segments) {
      if (overlaps(segment.id.base, segment.end())) CO_TRY(co_await check_segment(visit, segment));
    }
  }
  co_return Done();
}

rt::Task<TieredLog::Done> TieredLog::offload(Visit* visit, base::Offset upto, bool whole_segments) {
  const std::uint64_t past = log_->past_changes();
  Stored stored = CO_TRY(co_await visit->store().load());
  if (leading_.claimed && stored.version != leading_.version) {
    co_return refusal("somebody else has changed the manifest");
  }
  if (!stored.version) co_return Done();
  CO_TRY(check_is_ours(stored.manifest, base::LeaderEpoch(INT32_MAX)));
  const auto fresh = std::make_shared<const tier::Manifest>(std::move(stored.manifest));
  if (fresh->state != tier::State::kLive || fresh->start > log_->log_start_offset())
    co_return Done();
  CO_TRY(of_log(co_await access_.load()));
  upto = std::min({upto, log_->high_watermark(), log_->durable_end()});
  if (!base::planted(base::PlantedBug::kUncopiedDeleted)) {
    upto = std::min(upto, tier::common_end(*fresh, log_->epochs().entries(), log_->end_offset()));
  }
  if (whole_segments && upto < log_->end_offset()) {
    const std::vector<base::Offset> bases = access_.segment_bases();
    const auto above = std::ranges::upper_bound(bases, upto);
    upto = above == bases.begin() ? base::Offset(0) : *(above - 1);
  }
  const base::Offset local_start = log_->local_log_start_offset();
  if (upto <= local_start) co_return Done();
  CO_TRY(co_await check_objects(visit, fresh.get(), {local_start, upto}));
  if (CO_TRY(co_await differs_at({log_, &visit->store(), fresh.get()}, upto - 1))) {
    co_return refusal("the store has another record than this replica at offset " +
                      std::to_string(upto.value() - 1));
  }
  if (visit->stop->stop_requested()) co_return stopped();
  if (past != log_->past_changes()) co_return Done();
  view_->publish(fresh);
  tier_->loop().mark("local segments left to the store");
  co_return of_log(co_await access_.offload(upto));
}

// A leader has lost local records that no other replica has. Readers get them from the store.
rt::Task<TieredLog::Done> TieredLog::cover_loss(Visit* visit) {
  const std::optional<base::Offset> lost = log_->lost_from();
  if (!lost || *lost < log_->local_log_start_offset() || log_->options().cleanup_compact) {
    co_return Done();
  }
  if (leading_.claimed && *lost >= manifest().end) co_return Done();
  CO_TRY(co_await offload(visit, log_->end_offset(), false));
  if (*lost >= log_->local_log_start_offset()) co_return Done();
  LOG_WARN(tier_->loop().log(), "tier",
           "{topic}-{partition} has lost local records; those below offset {offset} are read from "
           "the store",
           visit->facts.topic, id_.partition, log_->local_log_start_offset());
  co_return visit->facts.sole ? of_log(co_await log_->settle_loss()) : Done();
}

}  // namespace moldau::tiering
