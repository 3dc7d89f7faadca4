// Freeing the local segments that the store has, and the proof that it has them.
#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "base/planted.h"
#include "base/result.h"
#include "tier/names.h"
#include "tiering/basis.h"
#include "tiering/debts.h"
#include "tiering/precious_objects.h"
#include "tiering/same_batches.h"
#include "tiering/tiered_log.h"

namespace moldau::tiering {
namespace {

// Reading them back holds up the partition's copies, and begins again after a failure.
constexpr std::uint64_t kFreedBytesAtOnce = std::uint64_t{256} << 20;

std::unexpected<objects::Error> unfit(const std::string& key) {
  return refusal("the object " + key +
                 " is missing or damaged, so the local records from there on stay. Put it back, or "
                 "ask `moldau tier give-up` what it would give up");
}

}  // namespace

// From the disk if that has the same bytes, and else from the store.
rt::Task<Result<base::SharedBytes>> TieredLog::read_chunk(Visit* visit, tier::Segment segment,
                                                          std::size_t index) {
  const tier::Chunk chunk = segment.chunks[index];
  base::Offset from = index == 0 ? segment.id.base : segment.chunks[index - 1].end;
  base::ByteChain parts;
  while (from < chunk.end && from >= log_->local_log_start_offset() &&
         chunk.end <= log_->end_offset()) {
    const storage::ReadResult part = CO_TRY(
        of_log(co_await access_.read({.from = from, .upto = chunk.end, .bytes_max = chunk.bytes})));
    if (part.batches.empty()) break;
    parts.append(part.batches);
    from = part.next_offset;
  }
  base::SharedBytes bytes = parts.flatten();
  if (bytes.size() == chunk.bytes && base::crc32c(bytes.span()) == chunk.crc) co_return bytes;
  co_return co_await visit->store().read_chunk(std::move(segment), index);
}

rt::Task<TieredLog::Done> TieredLog::write_again(Visit* visit, tier::Segment segment) {
  const std::string key =
      tier::object_key(visit->store().prefix(), segment.id, tier::kBatchesSuffix);
  // The leader may have merged or expired it meanwhile.
  const Stored stored = CO_TRY(co_await visit->store().load());
  if (stored.manifest.start >= segment.end() ||
      CO_TRY(co_await visit->store().segment_at(&stored.manifest, segment.id.base)) != segment) {
    visit->overtaken = true;
    co_return Done();
  }
  if (!visit->reads_back || !tier_->trouble().empty()) co_return unfit(key);
  if (!co_await tier_->copies().acquire(1, visit->token())) co_return stopped();
  const SemaphorePermit permit(tier_->copies());
  base::ByteChain batches;
  for (std::size_t i = 0; i < segment.chunks.size(); ++i) {
    auto chunk = co_await read_chunk(visit, segment, i);
    if (!chunk && is_lasting(chunk.error())) co_return unfit(key);
    batches.append(CO_TRY(std::move(chunk)));
  }
  CO_TRY(co_await objects::put_bytes(&tier_->store(), key, batches.flatten(),
                                     {.token = visit->token()}));
  LOG_WARN(tier_->loop().log(), "tier",
           "the object {key} of {topic}-{partition} was missing or damaged, and is written again",
           key, visit->facts.topic, id_.partition);
  co_return Done();
}

// An upload proves that the store took the right bytes, but days may have passed since.
rt::Task<TieredLog::Done> TieredLog::check_segment(Visit* visit, tier::Segment segment,
                                                   storage::OffsetRange range) {
  const std::string key =
      tier::object_key(visit->store().prefix(), segment.id, tier::kBatchesSuffix);
  const auto size = co_await tier_->store().size(key, {.token = visit->token()});
  if (!size && size.error().kind != objects::Error::Kind::kAbsent) {
    co_return std::unexpected(size.error());
  }
  bool whole = size == segment.bytes();
  if (whole && visit->reads_back) {
    if (!co_await tier_->copies().acquire(1, visit->token())) co_return stopped();
    const SemaphorePermit permit(tier_->copies());
    // The first download may be what is damaged.
    whole = false;
    for (int attempt = 0; attempt < 2 && !whole; ++attempt) {
      whole = CO_TRY(co_await visit->store().holds(segment, range.from, range.upto,
                                                   tier_->memory().segment_bytes));
    }
  }
  if (!whole) CO_TRY(co_await write_again(visit, segment));
  const bool needs_index = segment.has_aborted || !visit->suspects.empty();
  if (needs_index && !visit->overtaken) CO_TRY(co_await visit->store().read_index(segment));
  co_return Done();
}

// `goes_on`: also behind an object that it cannot mend.
rt::Task<TieredLog::Done> TieredLog::check_objects(Visit* visit, const tier::Manifest* stored,
                                                   storage::OffsetRange range, bool goes_on) {
  const auto overlaps = [range](base::Offset base, base::Offset end) {
    return end > range.from && base < range.upto;
  };
  Done outcome;
  for (std::size_t i = 0; i <= stored->pages.size(); ++i) {
    tier::Page page;
    if (i == stored->pages.size()) {
      page.segments = stored->segments;
    } else if (overlaps(stored->pages[i].id.base, stored->pages[i].end)) {
      page = CO_TRY(co_await visit->store().read_page(stored->pages[i]));
    }
    for (const tier::Segment& segment : page.segments) {
      if (!overlaps(segment.id.base, segment.end())) continue;
      Done checked = co_await check_segment(visit, segment, range);
      const bool ends = !checked && !(goes_on && is_lasting(checked.error()));
      if (ends || visit->overtaken) co_return checked;
      if (outcome) outcome = std::move(checked);
    }
  }
  co_return outcome;
}

// Any replica writes batches again under their old key. An index, a page, or batches that
// compaction has changed take a new commit, for which the leader copies its log from there on.
rt::Task<TieredLog::Done> TieredLog::repair_suspects(Visit* visit) {
  CO_TRY(open_archive(*visit, true));
  const Stored stored = CO_TRY(co_await visit->store().load());
  CO_TRY(check_is_ours(stored.manifest, base::LeaderEpoch(INT32_MAX)));
  CO_TRY(of_log(co_await access_.load()));
  visit->reads_back = true;
  for (const auto& [from, upto] : visit->suspects) {
    const Done checked = co_await check_objects(visit, &stored.manifest, {from, upto}, true);
    if (std::exchange(visit->overtaken, false) || checked) continue;
    if (!is_lasting(checked.error()) || !tier_->trouble().empty()) co_return checked;
    const bool has_rest =
        std::max(from, log_->log_start_offset()) >= log_->local_log_start_offset();
    if (has_rest && tier_->ownership().is_held) co_return refusal(kHeldStore);
    if (has_rest && !visit->copies_again_from) visit->copies_again_from = from;
  }
  co_return Done();
}

// Once the topic is compacted no more, only the local segments can replace the store's. A leader
// does that before it appends. So if the manifest grows as it is, the leader's log has its records.
bool TieredLog::waits_for_rewrite(const tier::Manifest& stored) {
  if (!is_compacted_further(*log_, stored)) return false;
  if (!uncleaned_end_) uncleaned_end_ = stored.end;
  return leads_ || stored.end <= *uncleaned_end_;
}

rt::Task<TieredLog::Done> TieredLog::offload(Visit* visit, base::Offset upto, bool whole_segments) {
  // The store's owner deletes objects without regard to a copy.
  if (whole_segments && !tier_->ownership().barred.empty()) co_return Done();
  const std::uint64_t past = log_->past_changes();
  CO_TRY(co_await find_marker(&tier_->store(), tier::marker_key(tier_->cluster_id()),
                              {.token = visit->token()}));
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
  if (is_of_removed_tier(*fresh, visit->facts.switches.value_or(0)) || waits_for_rewrite(*fresh)) {
    co_return Done();
  }
  upto = std::min({upto, log_->high_watermark(), log_->durable_end()});
  if (!base::planted(base::PlantedBug::kUncopiedDeleted)) {
    upto = std::min(upto, tier::common_end(*fresh, log_->epochs().entries(), log_->end_offset()));
    if (upto > fresh->end) co_return refusal("the manifest has a leader epoch beyond its end");
  }
  if (whole_segments) {
    const std::vector<base::Offset> bases = access_.segment_bases();
    const auto above = std::ranges::upper_bound(bases, upto);
    if (upto < log_->end_offset()) upto = above == bases.begin() ? base::Offset(0) : *(above - 1);
    const std::uint64_t all = access_.size_from(base::Offset(0)).at_least;
    const auto enough = std::partition_point(bases.begin(), above, [&](base::Offset base) {
      return all - access_.size_from(base).at_least < kFreedBytesAtOnce;
    });
    if (enough != above && *enough < upto && *enough > log_->local_log_start_offset()) {
      upto = *enough;
      visit->more = true;
    }
  }
  const base::Offset local_start = log_->local_log_start_offset();
  if (upto <= local_start) co_return Done();
  CO_TRY(co_await check_objects(visit, fresh.get(), {local_start, upto}, false));
  if (visit->overtaken) co_return Done();
  if (CO_TRY(co_await differs_below({&tier_->loop(), log_, &visit->store(), fresh.get()}, upto))) {
    co_return refusal("the store has other records than this replica below offset " +
                      std::to_string(upto.value()));
  }
  if (visit->stop->stop_requested()) co_return stopped();
  if (past != log_->past_changes()) co_return Done();
  // A committed manifest covers all that the disk gives up.
  ASSERT(stored.version.has_value() && fresh->state == tier::State::kLive);
  ASSERT(upto <= fresh->end || base::planted(base::PlantedBug::kUncopiedDeleted));
  view_->publish(fresh);
  tier_->loop().mark("local segments left to the store");
  co_return of_log(co_await access_.offload(upto, basis_of(*fresh)));
}

// A leader has lost local records that no other replica has. Readers get them from the store,
// unless deleted ones would come back with them.
rt::Task<TieredLog::Done> TieredLog::cover_loss(Visit* visit) {
  if (leading_.claimed && visit->facts.sole && cannot_repair_from(*log_, manifest())) {
    CO_TRY(co_await set_aside(visit, manifest(), base::Offset(0),
                              "its only replica has lost records, and will replace this backup, "
                              "which has keys that are deleted"));
    co_return of_log(co_await log_->settle_loss());
  }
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
