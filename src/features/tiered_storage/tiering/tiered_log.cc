// A visit, and what a leader does with the manifest apart from copying.
#include "tiering/tiered_log.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/result.h"
#include "config/residency.h"
#include "tier/names.h"
#include "tiering/basis.h"
#include "tiering/debts.h"
#include "tiering/precious_objects.h"
#include "tiering/rescue.h"
#include "tiering/same_batches.h"

namespace moldau::tiering {
namespace {

constexpr std::int64_t kGarbageDelayMsMax = 365 * 86'400'000LL;
constexpr std::size_t kGarbageAtOnce = 64;
// A check that finds more has to be repeated.
constexpr std::size_t kSuspectsMax = 4096;
constexpr base::Duration kMendAfter = std::chrono::minutes(1);
constexpr const char* kOfEarlierTier = "the manifest is from before the tier was turned on again";

bool describes(const tier::Manifest& manifest, const Facts& facts) {
  return manifest.topic == facts.topic && manifest.partitions == facts.partitions &&
         manifest.settings == facts.settings;
}

config::Residency residency_of(const Facts& facts) {
  return config::Residency::of_topic({facts.settings.begin(), facts.settings.end()});
}

bool is_of_earlier_era(const tier::Manifest& manifest, const Facts& facts) {
  return config::begins_between(facts.era_epoch, manifest.leader_epoch, facts.epoch);
}

// Why a log of a later era may lack stored records below `common` that nobody has given up.
// Empty if it cannot.
std::string doubt_below(const storage::Log& log, const tier::Manifest& stored,
                        const config::TopicConfig& config, base::Offset common) {
  const base::Offset start = log.log_start_offset();
  if (stored.start < common && common <= start) {
    return "its leader has deleted their offsets, and may have had other records there";
  }
  // Before a take-over, a log is compacted and cut by settings that may have been the older ones.
  const bool expired = stored.start < start && config.cleanup_delete &&
                       (config.cleanup_compact || config.remote_copy_disabled);
  const bool compacted =
      is_cleaner_than(log, stored) && (!config.cleanup_compact || config.protection.is_protected());
  return expired || compacted ? "older settings may have deleted some from its leader" : "";
}

// Where the transactions begin that are open at the offset, and that this log has not committed.
// Another history from there on may have.
rt::Task<Result<base::Offset>> with_uncommitted(storage::Log* log, base::Offset offset) {
  const storage::TierAccess access(*log);
  CO_TRY(of_log(co_await access.load()));
  base::Offset from = offset;
  for (const auto& [first, producer] : log->producers().open_transactions())
    from = std::min(from, first);
  if (offset < log->local_log_start_offset() || offset >= log->end_offset()) co_return from;
  const auto aborted = CO_TRY(of_log(co_await access.aborted({offset, offset + 1})));
  for (const logstate::AbortedTxn& txn : aborted) from = std::min(from, txn.first_offset);
  co_return from;
}

// Another cluster has replaced the objects that this log was freed to. They may have values whose
// successors lie in the gap behind them, or whose tombstones are purged.
bool may_revive_values(const storage::Log& log, const tier::Manifest& stored) {
  if (stored.start >= stored.end || !may_be_compacted_beyond(log, stored, stored.end)) return false;
  if (stored.end < log.local_log_start_offset()) return stored.was_cut;
  return log.compaction_marks().purged_upto > stored.end;
}

// The first offset whose objects `next` gives up.
std::optional<base::Offset> given_up_from(const tier::Manifest& stored,
                                          const tier::Manifest& next) {
  if (next.garbage.size() <= stored.garbage.size()) return std::nullopt;
  return next.start == stored.start && next.end < stored.end ? next.end : stored.start;
}

std::string text(base::Offset offset) { return std::to_string(offset.value()); }

std::unexpected<objects::Error> lacks(std::string what, base::Offset local_start) {
  return refusal(
      std::move(what) + ", and this replica has only the offsets from " + text(local_start) +
      " on. Put the objects back. Else see whether `moldau tier check` finds orphans to "
      "restore, let each other replica lead, and ask `moldau tier give-up` what it would give up");
}

}  // namespace

objects::Error local_error(const storage::Error& error) {
  return {.kind = objects::Error::Kind::kSource, .message = error.message};
}

std::unexpected<objects::Error> stopped() {
  return std::unexpected(objects::Error{.kind = objects::Error::Kind::kStopped, .message = {}});
}

TieredLog::TieredLog(Tier& tier, base::TopicIdPartition id, storage::Log& log, Hooks hooks)
    : tier_(&tier),
      id_(id),
      log_(&log),
      access_(log),
      wants_visit_(std::move(hooks.wants_visit)),
      view_(std::make_shared<RemoteView>(tier, id, log, std::move(hooks.download_ended))),
      stop_(std::make_shared<rt::StopSource>()),
      opened_end_(log.end_offset()),
      mutex_(tier.loop()),
      past_changes_(log.past_changes()) {
  access_.attach(view_);
}

void TieredLog::interrupt() {
  if (!closed_) std::exchange(stop_, std::make_shared<rt::StopSource>())->request_stop();
}

void TieredLog::reconfigure(const Facts& facts) {
  if (copying_ == nullptr || !facts.tiered || facts.config->remote_copy_disabled ||
      facts.config->cleanup_compact != copying_->config().cleanup_compact ||
      facts.switches != copying_->facts.switches ||
      residency_of(facts) != residency_of(copying_->facts)) {
    return interrupt();
  }
  copying_->reconfigured = true;
}

void TieredLog::close() {
  closed_ = true;
  stop_->request_stop();
  view_->close();
}

void TieredLog::copy_now() {
  wanted_ = stable_end();
  mend_at_ = {};
  awaits_mending_ = !suspects_.empty();
  wants_visit_();
}

void TieredLog::schedule_repair(storage::OffsetRange range) {
  if (range.upto <= log_->local_log_start_offset() || suspects_.size() == kSuspectsMax) return;
  if (suspects_.empty()) mend_at_ = tier_->loop().now() + kMendAfter;
  suspects_[range.from] = range.upto;
}

base::Offset TieredLog::stable_end() const {
  const base::Offset watermark = log_->high_watermark();
  if (access_.is_loaded()) stable_at_ = {watermark, log_->last_stable_offset()};
  return stable_at_.first == watermark ? stable_at_.second : watermark;
}

std::string TieredLog::owed() const {
  const tier::Manifest* stored = leading_.manifest.get();
  if (stored != nullptr && !leading_.version) return {};
  if (leading_.winds_down && (stored == nullptr || stored->state == tier::State::kLive)) {
    return std::string(kRemovedTierDebt);
  }
  if (!leading_.spared.empty() && log_->cleaned_upto() > base::Offset(0)) {
    return "orphans may have records that compaction has removed, until the log start passes them";
  }
  return stored == nullptr ? std::string() : debt_of(*log_, *stored, leading_.switches);
}

Status TieredLog::status() const {
  Status status{.log_start = log_->log_start_offset(),
                .local_start = log_->local_log_start_offset(),
                .stable_end = stable_end(),
                .high_watermark = log_->high_watermark(),
                .error = error_.empty() ? seed_error_ : error_,
                .read_error = view_->last_error()};
  if (!leads_) return status;
  const Leading& leading = leading_;
  status.owed = owed();
  status.copying_disabled = leading.copying_disabled;
  base::Timestamp whole_at = leading.since;
  if (const auto& stored = leading.manifest; stored != nullptr && leading.version) {
    status.confirmed = leading.confirmed && !leading.stale &&
                       (stored->start >= status.log_start || tier_->ownership().is_held) &&
                       !is_of_removed_tier(*stored, leading.switches);
    status.copied_upto = stored->end;
    if (awaits_mending_) status.copied_upto = std::min(stored->end, suspects_.begin()->first);
    status.stored_bytes = stored->bytes();
    status.stored_segments = stored->segment_count();
    const base::Timestamp known = std::max(stored->synced, leading.caught_up);
    if (known > base::Timestamp(0)) whole_at = known;
    if (status.error.empty() && is_worse_than_backup(*log_, *stored)) {
      status.error =
          "the local log has lost records that the store may have, so its backup is only appended "
          "to. Restart this broker to read them back";
    }
  }
  const base::Offset from = std::max(status.copied_upto, status.log_start);
  if (from >= status.stable_end) return status;
  if (access_.is_loaded()) uncopied_ = access_.size_from(from);
  status.uncopied_bytes = std::max<std::uint64_t>(uncopied_.about, 1);
  const base::Timestamp now = tier_->loop().wall_now();
  const std::int64_t behind_ms = std::clamp<std::int64_t>(now - whole_at, 0, kGarbageDelayMsMax);
  status.uncopied_for = base::Milliseconds64(behind_ms);
  // A new leader has had no chance yet, however old the last copy is.
  status.overdue =
      !status.copying_disabled && std::min(behind_ms, now - leading.since) > leading.lag_allowed_ms;
  return status;
}

base::Timestamp TieredLog::garbage_due(const Visit& visit) const {
  return tier_->loop().time_bounds().stamp +
         std::min(visit.config().file_delete_delay.count(), kGarbageDelayMsMax);
}

std::size_t TieredLog::segment_bytes(const Visit& visit) const {
  return std::min(tier_->memory().segment_bytes,
                  static_cast<std::size_t>(visit.config().segment_bytes));
}

TieredLog::Done TieredLog::open_archive(Visit& visit, bool writes) const {
  if (visit.stop->stop_requested()) return stopped();
  const std::string& trouble = writes ? tier_->trouble() : tier_->read_trouble();
  if (!trouble.empty()) return refusal(trouble);
  // A former owner's lease must not cover the leader epochs of its era as a copy: they would fence
  // the new owner.
  if (writes &&
      visit.facts.era_epoch > tier_->ownership().era.value_or(config::Era()).first_epoch) {
    return std::unexpected(
        objects::Error{.kind = objects::Error::Kind::kUnavailable,
                       .message = "this broker has not compared its new era with the store yet"});
  }
  visit.archive.emplace(tier_->archive(id_, {.token = visit.token()}));
  return {};
}

TieredLog::Outcome TieredLog::conclude(const Visit& visit, const Done& done) {
  access_.release();
  if (done) {
    if (!error_.empty() && logged_error_) {
      LOG_INFO(tier_->loop().log(), "tier", "{topic}-{partition} uses the store again",
               visit.facts.topic, id_.partition);
    }
    error_.clear();
    logged_error_ = false;
    return visit.more ? Outcome::kMore : Outcome::kDone;
  }
  // A write may have been applied, or be applied later.
  leading_.stale = true;
  if (visit.stop->stop_requested()) return Outcome::kDone;
  const objects::Error& error = done.error();
  if (error.message != tier_->trouble()) {
    ++tier_->counters().failures[error.kind];
    if (!std::exchange(logged_error_, true)) {
      LOG_WARN(tier_->loop().log(), "tier",
               "{topic}-{partition} cannot use the store: {error}; its local records stay, and it "
               "tries again",
               visit.facts.topic, id_.partition, error.message);
    }
  }
  error_ = error.message + (error.kind == objects::Error::Kind::kFull ? kFullStore : "");
  return Outcome::kFailed;
}

rt::Task<TieredLog::Outcome> TieredLog::visit(Facts facts) {
  Visit visit{.facts = std::move(facts), .stop = stop_};
  const auto guard = co_await mutex_.lock();
  if (visit.stop->stop_requested()) co_return Outcome::kDone;
  if (past_changes_ != log_->past_changes()) {
    past_changes_ = log_->past_changes();
    view_->forget();
    leading_.stale = true;
  }
  if (!visit.facts.leads || leading_.epoch != visit.facts.epoch) {
    leading_ = {.epoch = visit.facts.epoch, .since = tier_->loop().wall_now()};
  }
  leads_ = visit.facts.leads;
  if (leads_ || visit.facts.caught_up) seed_error_.clear();
  trusted_ = trusted_ || leads_ || visit.facts.caught_up;
  // The first replica does so in any role, so that a change of leaders lets no byte go unchecked.
  visit.reads_back = leads_ || visit.facts.first;
  const std::int64_t sync_ms = tier_->settings().sync_time.count();
  const std::int64_t lag_ms = config::copy_lag_time_of(visit.config()).count();
  leading_.copying_disabled = visit.config().remote_copy_disabled;
  leading_.switches = visit.facts.switches.value_or(0);
  // A tier that a release before 0.8.0 has turned off has no count of switches.
  leading_.winds_down = !visit.facts.tiered && (leading_.winds_down || visit.facts.switches ||
                                                visit.config().remote_delete_on_disable);
  leading_.lag_allowed_ms = 2 * sync_ms + std::min(lag_ms, kGarbageDelayMsMax);
  if (tier_->loop().now() >= mend_at_) {
    visit.suspects = suspects_;
    mend_at_ = tier_->loop().now() + kMendAfter;
  }
  const Done done = co_await run(&visit);
  if (done) std::erase_if(suspects_, [&](auto& one) { return visit.suspects.contains(one.first); });
  awaits_mending_ = awaits_mending_ && !suspects_.empty();
  co_return conclude(visit, done);
}

rt::Task<TieredLog::Done> TieredLog::run(Visit* visit) {
  const Facts& facts = visit->facts;
  if (!facts.tiered) leading_.expiry = nullptr;
  if (!facts.tiered) co_return facts.leads ? co_await wind_down(visit) : Done();
  const storage::Standing standing = access_.standing();
  const bool knows = facts.leads || (facts.caught_up && standing != storage::Standing::kPartial);
  if (knows ? standing != storage::Standing::kKnown || !access_.is_saved()
            : standing == storage::Standing::kKnown && !access_.is_saved()) {
    CO_TRY(of_log(co_await access_.save(storage::Standing::kKnown)));
  }
  if (!co_await tier_->visits().acquire(1, visit->token())) co_return stopped();
  const SemaphorePermit permit(tier_->visits());
  if (!visit->suspects.empty()) CO_TRY(co_await repair_suspects(visit));
  if (facts.leads) co_return co_await lead(visit);
  const base::Offset expired = CO_TRY(of_log(co_await access_.locally_expired()));
  if (expired <= log_->local_log_start_offset() || log_->lost_from()) co_return Done();
  CO_TRY(open_archive(*visit, false));
  co_return co_await offload(visit, expired, true);
}

rt::Task<TieredLog::Done> TieredLog::lead(Visit* visit) {
  const Facts& facts = visit->facts;
  const config::Residency rule = residency_of(facts);
  const std::string& region = tier_->settings().region;
  if (rule.restricts() && (region.empty() || !rule.allows(region))) {
    auto refused =
        refusal(rule.rule_of(facts.topic.view()) + " does not allow moldau.tier.region=" + region +
                ", so nothing is copied");
    std::ignore = co_await only_delete(visit);
    co_return refused;
  }
  CO_TRY(open_archive(*visit, true));
  CO_TRY(co_await look_again(visit));
  CO_TRY(co_await load(visit));
  const Done done = co_await work(visit);
  const bool full = !done && done.error().kind == objects::Error::Kind::kFull;
  // Deleting must go on, since it may be what makes room. These errors leave no commit in doubt.
  if (!done && (full || is_lasting(done.error()))) {
    if (leading_.claimed) std::ignore = co_await clean_up(visit);
    if (full && !leading_.claimed) {
      std::vector<tier::Garbage> due = manifest().garbage;
      std::erase_if(
          due, [now = tier_->loop().time_bounds().earliest](auto& one) { return one.due > now; });
      std::ignore = co_await remove_garbage(visit, std::move(due));
    }
  }
  CO_TRY(done);
  CO_TRY(co_await clean_up(visit));
  co_return co_await finish_erasure(visit);
}

rt::Task<TieredLog::Done> TieredLog::only_delete(Visit* visit) {
  CO_TRY(open_archive(*visit, true));
  CO_TRY(co_await load(visit));
  if (!leading_.version) co_return Done();
  if (is_of_removed_tier(manifest(), visit->facts.switches.value_or(0)))
    CO_TRY(co_await claim(visit));
  CO_TRY(co_await expire(visit));
  co_return co_await clean_up(visit);
}

rt::Task<TieredLog::Done> TieredLog::work(Visit* visit) {
  const Facts& facts = visit->facts;
  const bool removed = is_of_removed_tier(manifest(), facts.switches.value_or(0));
  const bool rests = !removed && !access_.is_loaded() && leading_.version &&
                     manifest().state == tier::State::kLive &&
                     manifest().end == log_->end_offset() && !is_of_earlier_era(manifest(), facts);
  leading_.confirmed = leading_.claimed || rests;
  if (!rests || !describes(manifest(), facts)) CO_TRY(co_await claim(visit));
  if (!describes(manifest(), facts)) CO_TRY(co_await commit(visit, manifest()));
  CO_TRY(co_await cover_loss(visit));
  CO_TRY(co_await expire(visit));
  const base::Offset expired = CO_TRY(of_log(co_await access_.locally_expired()));
  Done copied;
  copying_ = visit;
  if (!visit->config().remote_copy_disabled) copied = co_await copy(visit, expired);
  copying_ = nullptr;
  if (visit->reconfigured) co_return copied;
  // A full store still has what it had.
  if (!copied && copied.error().kind != objects::Error::Kind::kFull) co_return copied;
  if (std::min(expired, manifest().end) > log_->local_log_start_offset()) {
    CO_TRY(co_await claim(visit));
    CO_TRY(co_await offload(visit, expired, true));
  }
  co_return copied;
}

rt::Task<TieredLog::Done> TieredLog::load(Visit* visit) {
  if (leading_.manifest != nullptr && !leading_.stale) co_return Done();
  leading_.claimed = false;
  leading_.confirmed = false;
  Stored stored = CO_TRY(co_await visit->store().load());
  if (stored.version && stored.manifest.leader_epoch <= visit->facts.epoch &&
      log_->log_start_offset() < log_->local_log_start_offset() &&
      is_back_at_earlier_tier(storage::TierAccess::basis(*log_), stored.manifest,
                              visit->facts.switches.value_or(0))) {
    co_return lacks(kOfEarlierTier, log_->local_log_start_offset());
  }
  // The cluster has gone back to a time before the deletion, so the topic needs a backup again.
  if (stored.manifest.state == tier::State::kDeleted &&
      is_of_earlier_era(stored.manifest, visit->facts)) {
    stored.manifest.state = tier::State::kOff;
  }
  const auto found = std::make_shared<const tier::Manifest>(std::move(stored.manifest));
  if (stored.version) view_->publish(found);
  leading_.manifest = found;
  leading_.version = std::move(stored.version);
  leading_.outdated = !leading_.accepted && found->state != tier::State::kTakenOver &&
                      found->state != tier::State::kDeleted &&
                      found->leader_epoch > visit->facts.epoch;
  if (leading_.outdated) trusted_ = false;
  CO_TRY(check_is_ours(*found, visit->facts.epoch));
  leading_.accepted = true;
  leading_.stale = false;
  leading_.reload_at = tier_->loop().now() + tier_->settings().sync_time;
  co_return Done();
}

// No commit tells a leader without work that its manifest is lost, replaced or taken over.
rt::Task<TieredLog::Done> TieredLog::look_again(Visit* visit) {
  if (leading_.stale || tier_->loop().now() < leading_.reload_at) co_return Done();
  const Stored stored = CO_TRY(co_await visit->store().load());
  leading_.stale = stored.version != leading_.version;
  leading_.reload_at = tier_->loop().now() + tier_->settings().sync_time;
  co_return Done();
}

TieredLog::Done TieredLog::check_is_ours(const tier::Manifest& stored, base::LeaderEpoch epoch) {
  if (stored.state == tier::State::kTakenOver) {
    return refusal("the cluster " + stored.heir +
                   " has taken over the partition's objects, so this cluster copies and deletes "
                   "nothing any more");
  }
  if (stored.state == tier::State::kDeleted) return refusal("the store has the topic as deleted");
  if (stored.leader_epoch > epoch) {
    return refusal("the manifest was written in the later leader epoch " +
                   std::to_string(stored.leader_epoch.value()) +
                   ", by another leader or before the cluster went back to older metadata");
  }
  return {};
}

// In a store that has gone back to before the manifest, an upload would look like the rest of a
// lost manifest, and MinIO would take a commit that names absent objects.
rt::Task<TieredLog::Done> TieredLog::check_has_manifest(Visit* visit) {
  auto size = co_await tier_->store().size(tier::manifest_key(visit->store().prefix()),
                                           {.token = visit->token()});
  if (!size && is_loss(size.error())) size.error().kind = objects::Error::Kind::kConditionFailed;
  CO_TRY(std::move(size));
  co_return Done();
}

rt::Task<TieredLog::Done> TieredLog::commit(Visit* visit, tier::Manifest next,
                                            std::optional<storage::Removal> expiry) {
  if (tier_->ownership().is_held && leading_.version && manifest().state == tier::State::kLive) {
    // The original would drop these records from its disks, and the store has never had them.
    if (manifest().end < std::min(next.start, opened_end_)) co_return refusal(kHeldStore);
    if (const auto from = given_up_from(manifest(), next)) {
      CO_TRY(co_await set_aside(visit, manifest(), *from, kHeldStore));
    }
  }
  // A sweep goes by this log's start, which says nothing about the records of another cluster.
  const bool succeeds_other = is_of_earlier_era(manifest(), visit->facts) ||
                              (tier_->ownership().is_held && !leading_.claimed);
  if (succeeds_other && leading_.version && manifest().state == tier::State::kLive &&
      !is_of_removed_tier(manifest(), visit->facts.switches.value_or(0))) {
    const Done kept = co_await rescue_last_uploads(tier_, id_, log_, manifest(), visit->token());
    // A lost page must not end the copying. It fails each sweep too.
    if (!kept && !is_loss(kept.error())) co_return kept;
  }
  if (leading_.version) CO_TRY(co_await check_has_manifest(visit));
  next.leader_epoch = visit->facts.epoch;
  next.topic = visit->facts.topic;
  next.partitions = visit->facts.partitions;
  next.settings = visit->facts.settings;
  raise_switches(next, visit->facts.switches.value_or(0));
  CO_TRY(co_await visit->store().seal_pages(&next, visit->facts.epoch));
  // What it has read from the log may be of another time than its leadership.
  if (visit->stop->stop_requested()) co_return stopped();
  if (expiry) {
    auto pass = log_->begin_removal(*expiry);
    if (!pass) co_return Done();
    // Of two passes the one counts that spares fewer records.
    if (leading_.expiry == nullptr || leading_.expiry->spared_age > expiry->spared_age) {
      leading_.expiry = std::move(*pass);
    }
  }
  led_unchecked_.reset();
  Stored stored = CO_TRY(co_await visit->store().commit(
      {.manifest = std::move(next), .version = leading_.version}, /*keeps_inline=*/true));
  leading_.manifest = std::make_shared<const tier::Manifest>(std::move(stored.manifest));
  leading_.version = std::move(stored.version);
  leading_.reload_at = tier_->loop().now() + tier_->settings().sync_time;
  leading_.commit_at = base::kNever;
  view_->publish(leading_.manifest);
  co_return Done();
}

// The manifest as it has to be for this leader's log.
rt::Task<Result<tier::Manifest>> TieredLog::reconcile(Visit* visit, tier::Manifest stored) {
  CO_TRY(of_log(co_await access_.load()));
  const base::Offset local_start = log_->local_log_start_offset();
  const bool needs_store = access_.relies_on_store() && log_->log_start_offset() < local_start;
  if (!leading_.version && needs_store) {
    co_return lacks("the store has no manifest of the partition", local_start);
  }
  if (!leading_.version) {
    CO_TRY(co_await find_marker(&tier_->store(), tier::marker_key(tier_->cluster_id()),
                                {.token = visit->token()}));
    CO_TRY(co_await check_has_no_objects(&tier_->store(), visit->store().prefix(), base::Offset(0),
                                         {.token = visit->token()}));
  }
  if (!leading_.version || stored.state == tier::State::kOff ||
      is_of_removed_tier(stored, visit->facts.switches.value_or(0))) {
    // A replica that was away meanwhile has freed only what that tier had. One that has freed more
    // did so under a later manifest, and the store has gone back.
    if (needs_store && stored.end < local_start && !stored.was_cut &&
        switches_of(stored) <= visit->facts.switches.value_or(-1)) {
      co_return lacks(kOfEarlierTier, local_start);
    }
    stored.state = tier::State::kLive;
    tier::discard_all(stored, local_start, garbage_due(*visit));
    co_return stored;
  }
  const bool rewritten = is_rewritten_by_other(storage::TierAccess::basis(*log_), stored);
  stored = CO_TRY(co_await cut_to_own(visit, std::move(stored)));
  if (needs_store && is_of_earlier_era(stored, visit->facts) &&
      (rewritten || may_revive_values(*log_, stored))) {
    CO_TRY(co_await set_aside(visit, manifest(), base::Offset(0),
                              "they may have values that its leader's compaction has removed"));
    tier::discard_all(stored, local_start, garbage_due(*visit));
  }
  if (stored.end >= local_start || log_->log_start_offset() >= local_start) co_return stored;
  if (needs_store && !stored.was_cut) {
    co_return lacks("the manifest ends at offset " + text(stored.end), local_start);
  }
  LOG_ERROR(tier_->loop().log(), "tier",
            "neither the store nor the leader of {topic}-{partition} has the offsets from {offset} "
            "to {end}: readers pass over them",
            visit->facts.topic, id_.partition, stored.end, local_start);
  stored.end = local_start;
  co_return stored;
}

// The manifest without the batches that this loaded log does not have.
rt::Task<Result<tier::Manifest>> TieredLog::cut_to_own(Visit* visit, tier::Manifest stored) {
  const base::Offset by_epochs =
      tier::common_end(stored, log_->epochs().entries(), log_->end_offset());
  const bool gone_back = is_of_earlier_era(stored, visit->facts);
  const Copies copies{&tier_->loop(), log_, &visit->store(), &stored};
  // No leader of this history can have copied what the log did not have at its election.
  const bool was_ahead = led_unchecked_ && stored.leader_epoch <= led_unchecked_->epoch &&
                         stored.end > led_unchecked_->start_offset;
  base::Offset common =
      CO_TRY(co_await replaceable_upto(copies, by_epochs, gone_back || was_ahead));
  if (gone_back) {
    const std::string doubt = doubt_below(*log_, stored, visit->config(), common);
    if (!doubt.empty()) CO_TRY(co_await set_aside(visit, stored, stored.start, doubt));
  }
  // An empty manifest has no batch to show that the records below its start were this log's.
  if (common >= stored.end && !(gone_back && stored.start >= stored.end)) co_return stored;
  // A replica that has copied a cleaned log lacks the epochs of which no batch was left.
  const bool cleaned_away = (is_backup(*log_) || is_cleaner_than(*log_, stored)) &&
                            common == by_epochs && log_->end_offset() >= stored.end &&
                            log_->compaction_marks().compacted_upto >= stored.end;
  const bool went_own_way =
      gone_back || log_->epoch_for_offset(stored.end - 1).value_or(base::kNoLeaderEpoch) >
                       stored.highest_epoch();
  if (!cleaned_away || went_own_way) {
    // The records that go may have made compaction remove common ones, which this log still has.
    if (stored.compacted_upto > common && !has_lost_part_of(*log_, stored) &&
        log_->log_start_offset() == log_->local_log_start_offset()) {
      common = std::min(common, stored.start);
    }
    const base::Offset from = CO_TRY(co_await with_uncommitted(log_, common));
    CO_TRY(co_await set_aside(visit, stored, from,
                              "its leader lacks them, as after an unclean election"));
  }
  tier_->loop().mark("manifest cut by a new leader");
  // With no batch in common, the manifest's start is not this log's either. But what the log has
  // freed below that start has expired, and is no gap.
  const base::Offset local_start = log_->local_log_start_offset();
  if (common <= stored.start && local_start <= stored.start) common = local_start;
  const CutTerms terms{
      .end = common, .writer = visit->facts.epoch, .garbage_due = garbage_due(*visit)};
  co_return co_await visit->store().cut(std::move(stored), terms);
}

rt::Task<TieredLog::Done> TieredLog::set_aside(Visit* visit, tier::Manifest stored,
                                               base::Offset from, std::string why) {
  from = std::max(from, stored.start);
  const base::Offset end = stored.end;
  if (from >= end) co_return Done();
  stored.topic = visit->facts.topic;
  // Older disks do not know the residency rule under which these records were written.
  const config::Values written_with(stored.settings.begin(), stored.settings.end());
  if (!is_of_earlier_era(stored, visit->facts) ||
      !config::Residency::of_topic(written_with).restricts()) {
    stored.settings = visit->facts.settings;
  }
  const base::TopicName name =
      CO_TRY(co_await rescue(tier_, id_, std::move(stored), from, visit->token()));
  LOG_ERROR(tier_->loop().log(), "tier",
            "the store's records of {topic}-{partition} from offset {offset} to {end} are set "
            "aside: {cause}. `moldau tier restore --from {folder}` brings them back as the topic "
            "{name}",
            visit->facts.topic, id_.partition, from, end, why,
            tier::rescue_folder(tier_->cluster_id()), name);
  co_return Done();
}

// The commit fences all earlier leaders, and all writes of this one whose outcome is unknown.
rt::Task<TieredLog::Done> TieredLog::claim(Visit* visit) {
  if (is_of_removed_tier(manifest(), visit->facts.switches.value_or(0))) leading_.claimed = false;
  if (leading_.claimed) co_return Done();
  tier::Manifest next = CO_TRY(co_await reconcile(visit, manifest()));
  CO_TRY(co_await commit(visit, std::move(next)));
  const base::Offset local_start = log_->local_log_start_offset();
  if (manifest().start < local_start && log_->log_start_offset() < local_start &&
      (!access_.relies_on_store() || storage::TierAccess::basis(*log_) != basis_of(manifest()))) {
    CO_TRY(of_log(co_await access_.offload(local_start, basis_of(manifest()))));
  }
  leading_.claimed = true;
  leading_.confirmed = true;
  // An earlier leader's uploads may still be under way.
  leading_.last_sweep_at = tier_->loop().now() + 2 * tier_->settings().sync_time;
  // Each failure brings a claim, and must not put the sweep off for ever.
  leading_.sweep_at = std::min(leading_.sweep_at, leading_.last_sweep_at);
  co_return Done();
}

rt::Task<TieredLog::Done> TieredLog::clean_up(Visit* visit) {
  const base::Timestamp now = tier_->loop().time_bounds().earliest;
  const bool hurried = hurries_deletions();
  const auto is_due = [=](const tier::Garbage& garbage) { return hurried || garbage.due <= now; };
  // A leader whose clock was ahead has set such a time, before anybody could tell it.
  const base::Timestamp latest = garbage_due(*visit);
  const auto is_late = [&](const tier::Garbage& garbage) {
    return now > base::Timestamp(0) && garbage.due > latest + 2 * rt::kClockErrorMax.count();
  };
  const base::Instant began = tier_->loop().now();
  // A held cluster deletes no record in the store, and an orphan may be the last copy of some.
  const bool sweeps = !tier_->ownership().is_held &&
                      (hurried || began >= leading_.sweep_at ||
                       (leading_.sweep_above && log_->log_start_offset() > *leading_.sweep_above));
  const bool commits =
      sweeps || began >= leading_.commit_at || std::ranges::any_of(manifest().garbage, is_late);
  if (!commits && std::ranges::none_of(manifest().garbage, is_due)) co_return Done();
  if (visit->facts.tiered) CO_TRY(co_await claim(visit));
  tier::Manifest next = manifest();
  for (tier::Garbage& garbage : next.garbage) {
    if (is_late(garbage)) garbage.due = latest;
  }
  std::vector<tier::Garbage> going;
  std::erase_if(next.garbage, [&](const tier::Garbage& garbage) {
    if (!is_due(garbage) || going.size() == kGarbageAtOnce) return false;
    going.push_back(garbage);
    return true;
  });
  visit->more = visit->more || going.size() == kGarbageAtOnce;
  CO_TRY(co_await remove_garbage(visit, going));
  if (commits || !visit->facts.tiered || !owed().empty()) {
    CO_TRY(co_await commit(visit, std::move(next)));
  } else {
    // What a merge has left can stay listed until the next copy commits.
    leading_.manifest = std::make_shared<const tier::Manifest>(std::move(next));
    leading_.commit_at = began + tier_->settings().sync_time;
  }
  tier_->counters().deleted_objects += going.size();
  if (!sweeps) co_return Done();
  if (!CO_TRY(co_await sweep(visit))) {
    leading_.sweep_at = began;
    visit->more = true;
    co_return Done();
  }
  leading_.sweep_at = leading_.last_sweep_at > began ? leading_.last_sweep_at : base::kNever;
  co_return Done();
}

rt::Task<TieredLog::Done> TieredLog::wind_down(Visit* visit) {
  if (!leading_.winds_down || tier_->ownership().is_held) co_return Done();
  CO_TRY(open_archive(*visit, true));
  CO_TRY(co_await look_again(visit));
  CO_TRY(co_await load(visit));
  leading_.claimed = false;
  leading_.confirmed = false;
  if (!leading_.version) co_return Done();
  if (manifest().state == tier::State::kLive) {
    // Without that proof the cluster may have gone back, and the tier been on again since.
    if (!is_of_removed_tier(manifest(), leading_.switches)) {
      CO_TRY(of_log(co_await access_.load()));
      const base::Offset by_epochs =
          tier::common_end(manifest(), log_->epochs().entries(), log_->end_offset());
      const Copies copies{&tier_->loop(), log_, &visit->store(), &manifest()};
      const bool gone_back = is_of_earlier_era(manifest(), visit->facts);
      base::Offset common = CO_TRY(co_await replaceable_upto(copies, by_epochs, gone_back));
      if (gone_back && !doubt_below(*log_, manifest(), visit->config(), common).empty()) {
        common = manifest().start;
      }
      if (common < manifest().end) common = CO_TRY(co_await with_uncommitted(log_, common));
      CO_TRY(co_await set_aside(visit, manifest(), common,
                                "its tier is off, but they may have been written after that"));
    }
    tier::Manifest next = manifest();
    next.state = tier::State::kOff;
    tier::discard_all(next, next.end, tier_->loop().wall_now());
    CO_TRY(co_await commit(visit, std::move(next)));
    leading_.sweeps_removed = false;
  }
  // Each leader sweeps: its predecessor may have died first, or had an upload under way.
  if (!std::exchange(leading_.sweeps_removed, true)) {
    leading_.sweep_at = tier_->loop().now();
    leading_.last_sweep_at = leading_.sweep_at + 2 * tier_->settings().sync_time;
  }
  co_return co_await clean_up(visit);
}

}  // namespace moldau::tiering
