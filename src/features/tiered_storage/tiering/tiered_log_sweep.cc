// A leader lets records expire, and deletes garbage and the orphans that cannot be the last copy of
// records. An erasure has it delete at once.
#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "base/result.h"
#include "tier/names.h"
#include "tiering/orphans.h"
#include "tiering/precious_objects.h"
#include "tiering/tiered_log.h"

namespace moldau::tiering {
namespace {

constexpr std::size_t kExpiredPagesAtOnce = 8;
// Reading them holds up the partition's copies, and begins again after a failure.
constexpr std::size_t kOrphansReadAtOnce = 32;
// Selects the leftovers of all puts, also of one that a clock which is ahead has dated.
constexpr base::Duration kAnyAge = -std::chrono::days(1);

}  // namespace

rt::Task<TieredLog::Done> TieredLog::expire(Visit* visit) {
  const config::ProtectedConfig& config = visit->config();
  // The store may still apply a commit that has failed, until a claim fences it.
  if (leading_.expiry != nullptr) CO_TRY(co_await claim(visit));
  // The visit has the settings from its beginning, and a hold may have come since.
  const storage::Removal retention{.who = storage::Remover::kRetention,
                                   .spared_age = config.protection.protected_age()};
  // Else the log's own retention moves the log start, and the manifest follows.
  const bool retains = log_->options().cleanup_delete &&
                       storage::may_remove(retention, log_->removal_facts()) &&
                       (log_->log_start_offset() < log_->local_log_start_offset() ||
                        (!config.cleanup_compact && !config.remote_copy_disabled));
  base::Milliseconds64 extension(0);
  const auto terms = [&] {
    if (access_.is_loaded()) uncopied_ = access_.size_from(manifest().end);
    const base::Timestamp now = tier_->loop().time_bounds().earliest;
    const std::int64_t kept_ms = log_->options().retention_pause.extend(config.retention_time, now);
    return tier::Expiry::Terms{
        .log_start = log_->log_start_offset(),
        .high_watermark = log_->high_watermark(),
        .retention_ms = retains ? kept_ms : -1,
        .retention_bytes = retains ? config.retention_bytes : -1,
        .uncopied_bytes = manifest().end < log_->end_offset() ? uncopied_.at_least : 0,
        .now = now - extension.count(),
        .garbage_due = garbage_due(*visit)};
  };
  // Copying cannot go on behind a gap.
  const bool waits = tier_->ownership().is_held && log_->log_start_offset() <= manifest().end;
  const auto is_due = [&] {
    return !waits && tier::Expiry(manifest(), terms()).is_due(manifest());
  };
  if (retains && is_due()) extension = co_await log_->retention_extension(manifest().end);
  if (is_due()) {
    CO_TRY(co_await claim(visit));
    // What is known of the uncopied bytes of a log that is not loaded may be too much.
    if (manifest().end < log_->end_offset()) CO_TRY(of_log(co_await access_.load()));
    tier::Manifest next = manifest();
    tier::Expiry expiry(next, terms());
    for (std::size_t pages = 0; pages < kExpiredPagesAtOnce && expiry.needs_page(next); ++pages) {
      const tier::Page page = CO_TRY(co_await visit->store().read_page(next.pages.front()));
      expiry.drop_from_page(next, page);
    }
    expiry.finish(next);
    visit->more = visit->more || expiry.needs_page(next);
    CO_TRY(
        co_await commit(visit, std::move(next), retains ? std::optional(retention) : std::nullopt));
  }
  if (std::min(manifest().start, log_->high_watermark()) > log_->log_start_offset()) {
    CO_TRY(co_await claim(visit));
    if (visit->stop->stop_requested()) co_return stopped();
    CO_TRY(
        of_log(co_await access_.raise_start(std::min(manifest().start, log_->high_watermark()))));
  }
  leading_.expiry = nullptr;
  co_return Done();
}

rt::Task<TieredLog::Done> TieredLog::remove_garbage(Visit* visit,
                                                    std::vector<tier::Garbage> garbage) {
  const tier::Manifest& committed = manifest();
  for (const tier::Garbage& one : garbage) {
    ASSERT(std::ranges::find(committed.garbage, one.id, &tier::Garbage::id) !=
           committed.garbage.end());
    if (!committed.names(one.id)) continue;
    co_return refusal(
        "the manifest lists the object at offset " + std::to_string(one.id.base.value()) +
        " both as in use and as expired, so it is not deleted. Put an intact manifest back");
  }
  co_return co_await visit->store().remove(std::move(garbage));
}

// By the epochs of the loaded log: whether it lacks what that leader had at the offset.
bool TieredLog::lacks_batch(base::Offset offset, base::LeaderEpoch writer) const {
  return tier::is_last_copy({.base = offset, .writer = writer}, log_->epochs().entries(),
                            log_->end_offset());
}

// The offset that the log start has to pass before the orphan may go.
rt::Task<Result<std::optional<base::Offset>>> TieredLog::last_to_spare(Visit* visit,
                                                                       tier::ObjectId id) {
  const Orphan orphan = CO_TRY(co_await read_orphan(&visit->store(), id));
  const base::Offset last = std::max(id.base, orphan.end() - 1);
  CO_TRY(of_log(co_await access_.load()));
  const base::Offset start = std::max(log_->log_start_offset(), manifest().start);
  if (last < start) co_return std::nullopt;
  if (lacks_batch(last, id.writer)) co_return last;
  // The epochs of an inherited orphan are another cluster's, so this log does not vouch for it.
  const bool is_own = id.home == visit->store().prefix();
  const base::Offset cleaned =
      std::max(log_->compaction_marks().compacted_upto, manifest().compacted_upto);
  const auto lacking = CO_TRY(co_await first_lacking(&visit->store(), &manifest(), &orphan, start,
                                                     is_own ? cleaned : start));
  const bool is_intact = log_->lost_from().value_or(last + 1) > last && log_->wanted().empty();
  if (!lacking || (*lacking >= manifest().end && is_intact && is_own)) co_return std::nullopt;
  co_return last;
}

// False when it has left some to the next call.
rt::Task<Result<bool>> TieredLog::sweep(Visit* visit) {
  const auto inherited = CO_TRY(co_await visit->store().inherited_prefixes(&manifest()));
  auto keys = CO_TRY(co_await visit->store().list_orphans(manifest(), inherited));
  const auto id_of = [](const std::string& key) {
    return tier::parse_object_key(key).value_or(tier::ObjectId());
  };
  std::erase_if(keys, [&](const auto& key) { return id_of(key).writer > manifest().leader_epoch; });
  std::map<std::uint64_t, base::Offset> spared;
  std::set<std::uint64_t> unread;
  std::size_t reads = 0;
  for (const tier::ObjectId& id : segments_among(keys)) {
    if (!visit->facts.tiered) break;
    const auto known = leading_.spared.find(id.nonce);
    if (known != leading_.spared.end()) {
      if (known->second >= log_->log_start_offset()) spared.insert(*known);
    } else if (++reads > kOrphansReadAtOnce) {
      unread.insert(id.nonce);
    } else if (const auto last = CO_TRY(co_await last_to_spare(visit, id))) {
      spared.emplace(id.nonce, *last);
      LOG_WARN(tier_->loop().log(), "tier",
               "the segment of {topic}-{partition} at offset {offset} is in no manifest, and may "
               "have records "
               "that its leader lacks. `moldau tier restore --from {folder}` brings those back, "
               "until the "
               "log start passes them",
               visit->facts.topic, id_.partition, id.base,
               tier::rescue_folder(id.home.substr(0, id.home.find('/'))));
    }
  }
  // What it has read from the log may be of another time than its leadership.
  if (visit->stop->stop_requested()) co_return stopped();
  std::erase_if(keys, [&](const std::string& key) {
    const std::uint64_t nonce = id_of(key).nonce;
    return spared.contains(nonce) || unread.contains(nonce);
  });
  for (const std::string& key : keys) ASSERT(!manifest().names(id_of(key)));
  if (!keys.empty()) tier_->loop().mark("orphans removed");
  CO_TRY(co_await visit->store().remove_orphans(std::move(keys)));
  leading_.spared = std::move(spared);
  leading_.sweep_above.reset();
  for (const auto& [nonce, last] : leading_.spared) {
    leading_.sweep_above = std::min(leading_.sweep_above.value_or(last), last);
  }
  co_return unread.empty();
}

storage::LeftFile TieredLog::erase(const storage::ErasureGoal& goal) {
  if (!leads_) return {"its leader has not looked at the store yet"};
  std::optional<Erasure>& erasure = leading_.erasure;
  const storage::ErasureGoal known = erasure ? erasure->goal : goal;
  const storage::ErasureGoal both{std::max(known.start, goal.start), std::max(known.end, goal.end)};
  if (!erasure || both != known) erasure = {.goal = both};
  if (erasure->stage == Erasure::Stage::kDone) return {};
  if (tier_->ownership().is_held) return {kHeldStore, true};
  if (leading_.copying_disabled && erasure->stage == Erasure::Stage::kAsked) {
    return {"remote.log.copy.disable keeps its objects from being replaced", true};
  }
  erasure->awaited = true;
  // After a failure the next attempt keeps its pause.
  if (!error_.empty()) return {"its objects are not replaced: " + error_};
  wants_visit_();
  if (!log_->wanted().empty() || (leading_.manifest && has_lost_part_of(*log_, manifest()))) {
    return {"its leader has lost records that the store may have, and does not replace them"};
  }
  if (erasure->orphan.empty()) return {"its objects are being replaced"};
  return {"no manifest names " + erasure->orphan +
          ", which stays because it may be the last copy of records. See `moldau tier check`"};
}

bool TieredLog::hurries_deletions() const {
  const std::optional<Erasure>& erasure = leading_.erasure;
  return erasure && erasure->stage == Erasure::Stage::kRewritten && erasure->awaited &&
         !tier_->ownership().is_held;
}

// The listing is the proof: the store has no object but those that the new manifest uses.
rt::Task<TieredLog::Done> TieredLog::finish_erasure(Visit* visit) {
  if (!hurries_deletions() || visit->more || !manifest().garbage.empty()) co_return Done();
  const storage::ErasureGoal goal = leading_.erasure.value_or(Erasure()).goal;
  const auto inherited = CO_TRY(co_await visit->store().inherited_prefixes(&manifest()));
  auto keys = CO_TRY(co_await visit->store().list_orphans(manifest(), inherited));
  const std::string& prefix = visit->store().prefix();
  const auto all =
      CO_TRY(co_await list_all(&tier_->store(), prefix, false, {.token = visit->token()}));
  // No broker has written these, and none deletes them.
  for (const objects::Entry& entry : all.entries) {
    if (entry.key == tier::manifest_key(prefix) || tier::parse_object_key(entry.key)) continue;
    keys.push_back(entry.key);
  }
  CO_TRY(co_await tier_->store().sweep(prefix, kAnyAge, {.token = visit->token()}));
  std::optional<Erasure>& erasure = leading_.erasure;
  if (!erasure || erasure->goal != goal) co_return Done();
  erasure->awaited = false;
  erasure->orphan = keys.empty() ? std::string() : keys.front();
  if (keys.empty()) erasure->stage = Erasure::Stage::kDone;
  co_return Done();
}

}  // namespace moldau::tiering
