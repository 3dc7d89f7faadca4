// A log that begins from the store: a new follower, a restored or forked partition, a leader that
// has less than the store, and one that a link rewinds.
#include <algorithm>
#include <chrono>
#include <utility>

#include "base/result.h"
#include "rt/sleep.h"
#include "storage/encode_producers.h"
#include "tiering/basis.h"
#include "tiering/debts.h"
#include "tiering/inherited_producers.h"
#include "tiering/lost_objects.h"
#include "tiering/precious_objects.h"
#include "tiering/same_batches.h"
#include "tiering/tiered_log.h"

namespace moldau::tiering {
namespace {

// A replica that has no reason to doubt its log waits so long for the store at its start.
constexpr base::Duration kTryFor = std::chrono::seconds(2);
constexpr base::Duration kProbeWaitMax = std::chrono::seconds(10);
constexpr base::Duration kProbeLook = std::chrono::milliseconds(20);
constexpr std::size_t kDownloadReadBytes = std::size_t{2} << 20;

Result<std::vector<record::StoredBatch>> stored_batches(const base::ByteChain& bytes) {
  std::vector<record::StoredBatch> batches;
  record::BatchIterator iterator(bytes.flatten());
  while (iterator.remaining() > 0) {
    const std::optional<record::BatchView> batch = iterator.next().value_or(std::nullopt);
    if (!batch || batch->magic() != record::kMagic2) {
      return refusal("the store has a batch in a format older than Kafka 0.11's");
    }
    batches.push_back(batch->stored());
  }
  return batches;
}

// At a start the store may be read before it is known to be fit for writing.
rt::Task<> wait_for_probe(const Tier* tier, rt::StopToken token) {
  const base::Instant deadline = tier->loop().now() + kProbeWaitMax;
  while (!tier->trouble().empty() && !tier->ownership().is_copy && tier->loop().now() < deadline &&
         co_await rt::sleep_for(tier->loop(), kProbeLook, token)) {
  }
}

// Another broker may have begun the era while this one still takes the store for absent.
rt::Task<> wait_for_era(const Tier* tier, base::LeaderEpoch era_epoch, base::Instant deadline,
                        rt::StopToken token) {
  while (!tier->read_trouble().empty() &&
         tier->ownership().era.value_or(config::Era()).first_epoch < era_epoch &&
         tier->loop().now() < deadline && co_await rt::sleep_for(tier->loop(), kProbeLook, token)) {
  }
}

// A log that has gone on under a later leader than the manifest's keeps its records. So does one
// that has gone on in another way, if it has acknowledged all that it has.
rt::Task<Result<bool>> lacks_records_of(Copies copies, bool acknowledged) {
  storage::Log* log = copies.log;
  const tier::Manifest* stored = copies.manifest;
  const base::Offset end = log->end_offset();
  if (end > stored->end || (end == stored->end && !log->lost_from())) co_return false;
  if (end == stored->end && cannot_repair_from(*log, *stored)) co_return false;
  if (acknowledged && CO_TRY(co_await same_upto(copies, end)) < end) co_return false;
  const storage::TierAccess access(*log);
  CO_TRY(of_log(co_await access.load()));
  if (log->epoch_for_offset(end - 1).value_or(base::kNoLeaderEpoch) > stored->highest_epoch()) {
    co_return false;
  }
  if (!is_backup(*log) || end == log->log_start_offset()) co_return true;
  // A download drops the log first.
  const Result<void> read = co_await read_below(copies.archive, stored, end);
  if (!read && end == stored->end && is_lasting(read.error())) co_return false;
  CO_TRY(read);
  co_return true;
}

// The store cannot bring back a tail that it does not have, so that is set aside. A cluster that
// has gone back gives out its leader epochs again, so there only a batch proves a common history.
rt::Task<Result<void>> drop_other_history(Copies copies, bool may_have_gone_back) {
  storage::Log* log = copies.log;
  const tier::Manifest* stored = copies.manifest;
  const base::Offset end = log->end_offset();
  const base::Offset by_epochs = tier::common_end(*stored, log->epochs().entries(), end);
  base::Offset from = CO_TRY(co_await same_upto(copies, by_epochs));
  if (from <= stored->start) {
    from = may_have_gone_back ? base::Offset(0) : stored->start;
  }
  from = std::max(from, log->local_log_start_offset());
  if (from >= end) {
    // Compaction may have taken the batch that would differ. Or the later records are those of a
    // held copy, and are about to replace these.
    const bool unproven = may_have_gone_back && !log->lost_from() &&
                          log->local_log_start_offset() < end &&
                          (end <= stored->compacted_upto || is_backup(*log));
    if (unproven) CO_TRY(of_log(co_await log->set_aside(storage::Keep::kCommitted)));
    co_return Result<void>();
  }
  const bool committed = may_have_gone_back || from < log->high_watermark();
  CO_TRY(of_log(co_await log->truncate_to(
      from, committed ? storage::Keep::kCommitted : storage::Keep::kUnconfirmed)));
  co_return Result<void>();
}

bool may_be_foreign(const Tier& tier, const tier::Manifest& stored, const Facts& facts) {
  return tier.ownership().is_copy ||
         config::begins_between(facts.era_epoch, stored.leader_epoch, facts.epoch);
}

// A copy that has trimmed all its records has no batch to show whose they were. If it went on from
// the store after its take-over, its log start would delete the original's records at those
// offsets.
bool has_trimmed_its_witnesses(const storage::Log& log, const tier::Manifest& stored,
                               const Facts& facts) {
  return config::begins_between(facts.era_epoch, stored.leader_epoch, facts.epoch) &&
         log.log_start_offset() == log.end_offset() && stored.start < log.log_start_offset();
}

// The store's newer records are the original's. The ACLs, settings and offsets of older disks do
// not fit them. A manifest without a leader is this cluster's own restore or fork.
bool stays_as_it_is(const Tier& tier, const tier::Manifest& stored) {
  return tier.ownership().era.value_or(config::Era()).is_copy &&
         stored.leader_epoch != base::kNoLeaderEpoch;
}

// The former owner has uploaded more since the take-over compared them, and maybe not everywhere.
bool was_overtaken(const storage::Log& log, const tier::Manifest& stored, const Facts& facts) {
  return !log.lost_from() && stored.leader_epoch != base::kNoLeaderEpoch &&
         config::begins_between(facts.era_epoch, stored.leader_epoch, facts.epoch);
}

bool can_begin_from(const Stored& stored, const Facts& facts) {
  const tier::State state = stored.manifest.state;
  return stored.version && !is_of_removed_tier(stored.manifest, facts.switches.value_or(0)) &&
         (state == tier::State::kLive || state == tier::State::kTakenOver);
}

}  // namespace

Look TieredLog::look_for(const Election& election) const {
  const storage::Standing standing = access_.standing();
  const bool empty = log_->end_offset() == log_->local_log_start_offset();
  if (standing == storage::Standing::kPartial || standing == storage::Standing::kBehind) {
    return Look::kMust;
  }
  if (election.first && log_->end_offset() == base::Offset(0)) return Look::kNone;
  if (election.unclean || (standing == storage::Standing::kUnknown &&
                           (empty || election.forked || log_->lost_from()))) {
    return Look::kMust;
  }
  // Its disk may be an old copy, or have lost what was not synced.
  return trusted_ ? Look::kNone : Look::kTry;
}

rt::Task<bool> TieredLog::catch_up(Facts facts, Look look) {
  Visit visit{.facts = std::move(facts), .stop = stop_};
  const auto guard = co_await mutex_.lock();
  leading_ = {};
  const Done done = co_await compare_and_begin(&visit, &look);
  static_cast<void>(conclude(visit, done));
  const bool unchecked = !done && look == Look::kTry && !visit.stop->stop_requested();
  if (unchecked && !led_unchecked_) {
    led_unchecked_ = {.epoch = visit.facts.epoch, .start_offset = log_->end_offset()};
  }
  co_return done || unchecked;
}

rt::Task<TieredLog::Done> TieredLog::compare_and_begin(Visit* visit, Look* look) {
  const bool clean = *look == Look::kTry;
  const base::Instant deadline = tier_->loop().now() + kTryFor;
  co_await tier_->wait_judged(deadline, visit->token());
  co_await wait_for_era(tier_, visit->facts.era_epoch, deadline, visit->token());
  CO_TRY(open_archive(*visit, false));
  if (tier_->ownership().is_parting) {
    *look = Look::kMust;
    co_return refusal(tier_->trouble());
  }
  const base::Duration left =
      std::max<base::Duration>(deadline - tier_->loop().now(), kTryFor / 10);
  objects::Limit limit{.token = visit->token()};
  if (clean) limit.timeout = left;
  const Archive hasty = tier_->archive(id_, limit);
  Stored stored = CO_TRY(co_await hasty.load());
  const tier::Manifest& found = stored.manifest;
  if (!stored.version) {
    // It would give out their offsets again.
    const Done none =
        co_await check_has_no_objects(&tier_->store(), hasty.prefix(), log_->end_offset(), limit);
    if (!none && none.error().kind == objects::Error::Kind::kRefused) *look = Look::kMust;
    CO_TRY(none);
  }
  if (found.leader_epoch > visit->facts.epoch) {
    *look = Look::kMust;
    CO_TRY(check_is_ours(found, visit->facts.epoch));
  }
  const bool partial = access_.standing() == storage::Standing::kPartial;
  const bool usable = can_begin_from(stored, visit->facts);
  if (usable && !partial) CO_TRY(co_await complete_backup(visit, &stored));
  if (usable) view_->publish(std::make_shared<const tier::Manifest>(found));
  // A log that ends before the store waits for it, since it would give out the same offsets again.
  const bool shorter = usable && log_->end_offset() < found.end;
  if (shorter) *look = Look::kMust;
  // It has taken records since its start, while the store was away: they are nowhere else.
  const bool has_grown = shorter && clean && log_->end_offset() > opened_end_;
  const bool went_on = has_grown ||
                       (shorter && clean && was_overtaken(*log_, found, visit->facts)) ||
                       has_trimmed_its_witnesses(*log_, found, visit->facts);
  const bool acknowledged = clean || visit->facts.sole;
  const Copies copies{&tier_->loop(), log_, &visit->store(), &found};
  const bool may_begin = usable && !stays_as_it_is(*tier_, found);
  bool has_less = false;
  if (may_begin && !went_on) has_less = CO_TRY(co_await lacks_records_of(copies, acknowledged));
  const bool begins = may_begin && (partial || has_less);
  if (begins) {
    *look = Look::kMust;
    CO_TRY(co_await go_on(visit, &found, acknowledged));
  } else if (partial) {
    CO_TRY(of_log(co_await log_->truncate_fully_and_start_at(log_->log_start_offset())));
  } else if (usable && found.state == tier::State::kLive) {
    CO_TRY(co_await keep_what_is_lost(visit, found));
  }
  // The manifest may be of another history, whose start says nothing about this log's records.
  const bool waits_for_claim =
      acknowledged || log_->end_offset() < found.end || may_be_foreign(*tier_, found, visit->facts);
  const base::Offset bound =
      waits_for_claim ? log_->local_log_start_offset() : log_->high_watermark();
  if (usable) CO_TRY(of_log(co_await access_.raise_start(std::min(found.start, bound))));
  if (access_.standing() == storage::Standing::kKnown) co_return Done();
  const Inheritance inheritance{.all_in_store = usable && log_->end_offset() <= found.end,
                                .just_begun = begins,
                                .unnoticed = clean};
  CO_TRY(
      co_await settle_producers(&tier_->loop(), log_, &visit->facts, inheritance, visit->token()));
  co_return of_log(co_await access_.save(storage::Standing::kKnown));
}

// A compacted log that has lost records appends its rest to the backup, so that it can be
// downloaded.
rt::Task<TieredLog::Done> TieredLog::complete_backup(Visit* visit, Stored* stored) {
  const Facts& facts = visit->facts;
  if ((!facts.sole && !facts.last_hope) || !is_backup(*log_)) co_return Done();
  // Only a loaded log knows its losses.
  CO_TRY(of_log(co_await access_.load()));
  if (!is_worse_than_backup(*log_, stored->manifest) ||
      log_->end_offset() <= stored->manifest.end) {
    co_return Done();
  }
  co_await wait_for_probe(tier_, visit->token());
  log_->set_high_watermark(log_->durable_end());
  wanted_ = log_->end_offset();
  Done copied = co_await lead(visit);
  while (copied && std::exchange(visit->more, false)) copied = co_await lead(visit);
  // A sole replica remembers its loss, and tries again at its next start.
  if (!copied && !facts.sole && !is_lasting(copied.error())) co_return copied;
  *stored = CO_TRY(co_await visit->store().load());
  co_return Done();
}

rt::Task<TieredLog::Done> TieredLog::go_on(Visit* visit, const tier::Manifest* stored,
                                           bool acknowledged) {
  const Facts& facts = visit->facts;
  // A manifest without a leader is this cluster's own restore or fork.
  const bool was_led = stored->leader_epoch != base::kNoLeaderEpoch;
  OtherDisks* disks = tier_->other_disks();
  const config::Era era = tier_->ownership().era.value_or(config::Era());
  if (was_led && disks != nullptr &&
      (!tier_->has_compared() || era.is_copy || era.first_epoch < facts.era_epoch)) {
    co_return refusal("this broker has not learnt yet whether its cluster is a copy");
  }
  // Only synced records are copied, so no crash leaves such a log behind its manifest.
  const bool has_gone_back =
      was_led && !trusted_ && !log_->lost_from() &&
      access_.standing() == storage::Standing::kKnown &&
      log_->options().sync == storage::LogSync::kAck && stored->state == tier::State::kLive &&
      !config::begins_between(facts.era_epoch, stored->leader_epoch, facts.epoch);
  // The readers of a mirror stop at the cut of its link.
  if (has_gone_back && disks != nullptr && !config::is_copying(visit->config().link.state)) {
    const auto producers = co_await producers_at_end(&visit->store(), stored, {});
    if (!producers && !is_loss(producers.error())) co_return std::unexpected(producers.error());
    if (producers && producers->commits_end() > log_->end_offset()) {
      CO_TRY(co_await disks->may_be_current(&tier_->loop()));
    }
  }
  if (access_.standing() != storage::Standing::kPartial) {
    const Copies copies{&tier_->loop(), log_, &visit->store(), stored};
    CO_TRY(co_await drop_other_history(copies,
                                       acknowledged || facts.era_epoch > base::LeaderEpoch(0)));
  }
  CO_TRY(co_await begin_from(visit, *stored));
  opened_end_ = log_->end_offset();
  co_return Done();
}

rt::Task<Result<base::Offset>> TieredLog::shared_end() {
  Visit visit{.stop = stop_};
  const auto guard = co_await mutex_.lock();
  CO_TRY(open_archive(visit, false));
  const tier::Manifest stored = CO_TRY(co_await visit.store().load()).manifest;
  CO_TRY(of_log(co_await access_.load()));
  const base::Offset common =
      tier::common_end(stored, log_->epochs().entries(), log_->end_offset());
  // As cut_to_own() will judge after a take-over: what a deletion or compaction hides may be other
  // records.
  if (common <= log_->log_start_offset()) co_return std::min(common, stored.start);
  co_return co_await replaceable_upto({&tier_->loop(), log_, &visit.store(), &stored}, common,
                                      /*gone_back=*/true);
}

rt::Task<TieredLog::Done> TieredLog::begin_from(Visit* visit, tier::Manifest stored) {
  LOG_INFO(tier_->loop().log(), "tier",
           "{topic}-{partition} ends at offset {end}, and goes on at {offset} from the store",
           visit->facts.topic, id_.partition, log_->end_offset(), stored.end);
  tier_->loop().mark("leader begins from the store");
  if (visit->config().cleanup_compact) co_return co_await download(visit, std::move(stored));
  const storage::OffsetRange local{log_->local_log_start_offset(), log_->end_offset()};
  if (local.from < local.upto && stored.state == tier::State::kLive) {
    co_await wait_for_probe(tier_, visit->token());
    // What the disk cannot mend must not leave the partition without a leader.
    const Done checked = co_await check_objects(visit, &stored, local, true);
    if (!checked && !is_lasting(checked.error())) co_return checked;
    // The disk may have the last good copy, and can mend the object only after a take-over.
    if (!checked && !tier_->ownership().barred.empty())
      co_return refusal(tier_->ownership().barred);
    if (!checked) {
      LOG_ERROR(tier_->loop().log(), "tier",
                "{topic}-{partition} goes on from objects of which some are missing or damaged; "
                "`moldau tier check --read-all` names them",
                visit->facts.topic, id_.partition);
    }
  }
  storage::Seed seed = CO_TRY(co_await seed_at(visit, stored, stored.end));
  co_return of_log(co_await access_.begin_at(std::move(seed)));
}

// For a log that leads as it is. With other replicas it forgets its loss then, and they copy it.
rt::Task<TieredLog::Done> TieredLog::keep_what_is_lost(Visit* visit, tier::Manifest stored) {
  if (!log_->lost_from()) co_return Done();
  const bool replaces = is_worse_than_backup(*log_, stored) || cannot_repair_from(*log_, stored);
  if (replaces && !visit->facts.sole && visit->facts.last_hope) {
    co_await wait_for_probe(tier_, visit->token());
    if (!tier_->trouble().empty()) co_return refusal(tier_->trouble());
    co_return co_await set_aside(visit, std::move(stored), base::Offset(0),
                                 "its last replica has lost records, and will replace this backup");
  }
  CO_TRY(of_log(co_await access_.load()));
  // What the store has was committed, although the checkpoint may not say so yet.
  const base::Offset common =
      tier::common_end(stored, log_->epochs().entries(), log_->end_offset());
  log_->set_high_watermark(std::max(log_->high_watermark(), std::min(common, log_->durable_end())));
  bool shares_start = log_->end_offset() >= stored.end;
  if (shares_start && stored.start > log_->local_log_start_offset() &&
      may_be_foreign(*tier_, stored, visit->facts)) {
    const Copies copies{&tier_->loop(), log_, &visit->store(), &stored};
    shares_start = CO_TRY(co_await same_upto(copies, common)) > stored.start;
  }
  if (shares_start) {
    CO_TRY(of_log(co_await access_.raise_start(std::min(stored.start, log_->high_watermark()))));
  }
  const Done covered = co_await cover_loss(visit);
  co_return covered || is_lasting(covered.error()) ? Done() : covered;
}

rt::Task<Result<storage::Seed>> TieredLog::seed_at(Visit* visit, tier::Manifest stored,
                                                   base::Offset least) {
  const Border border =
      CO_TRY(co_await border_from(&visit->store(), &stored, least, log_->options().fork));
  // A log start that this replica has acknowledged holds, although the manifest may not have it
  // yet.
  co_return storage::Seed{.log_start = std::max(stored.start, log_->log_start_offset()),
                          .offset = border.offset,
                          .epochs = stored.epochs,
                          .producers = storage::encode_producers(border.producers, tier_->loop()),
                          .basis = basis_of(stored)};
}

rt::Task<Result<storage::Seed>> TieredLog::seed_of_leader(Visit* visit, base::Offset least) {
  CO_TRY(open_archive(*visit, false));
  Stored stored = CO_TRY(co_await visit->store().load());
  // Only the manifest of the present leader is known to agree with its log.
  const bool agrees = stored.manifest.leader_epoch == visit->facts.epoch ||
                      stored.manifest.state == tier::State::kTakenOver;
  if (!stored.version || (!agrees && !tier_->ownership().is_copy) || stored.manifest.end < least) {
    co_return refusal("the store has no manifest of the present leader yet");
  }
  view_->publish(std::make_shared<const tier::Manifest>(stored.manifest));
  storage::Seed seed = CO_TRY(co_await seed_at(visit, std::move(stored.manifest), least));
  // The leader of a copy claims no manifest, and may have other batches from its local start on.
  if (!agrees && seed.offset != least) co_return refusal(tier_->trouble());
  co_return seed;
}

rt::Task<Result<storage::Seed>> TieredLog::seed_from(base::Offset leader_local_start,
                                                     base::LeaderEpoch epoch) {
  Visit visit{.facts = {.epoch = epoch}, .stop = stop_};
  auto seed = co_await seed_of_leader(&visit, leader_local_start);
  seed_error_ = seed ? "" : seed.error().message;
  co_return seed;
}

rt::Task<TieredLog::Done> TieredLog::download(Visit* visit, tier::Manifest stored) {
  const bool revives_keys = is_compacted_further(*log_, stored);
  CO_TRY(of_log(co_await log_->truncate_fully_and_start_at(stored.start)));
  CO_TRY(co_await append_stored(visit, std::move(stored)));
  // The cleaner has to remove them again, and never takes the active segment.
  co_return revives_keys && log_->prepared() ? of_log(log_->roll()) : Done();
}

rt::Task<TieredLog::Done> TieredLog::append_stored(Visit* visit, tier::Manifest stored) {
  const base::Offset end = stored.end;
  const storage::CompactionMarks marks{.compacted_upto = stored.compacted_upto,
                                       .purged_upto = stored.purged_upto};
  CO_TRY(of_log(co_await log_->prepare()));
  for (base::Offset from = log_->end_offset(); from < end;) {
    if (visit->stop->stop_requested()) co_return stopped();
    auto read = co_await view_->read({.from = from, .upto = end, .bytes_max = kDownloadReadBytes},
                                     stored.end, false);
    std::optional<base::Offset> lost;
    if (!read) lost = CO_TRY(co_await end_of_loss(&visit->store(), &stored, from));
    if (lost) {
      // Readers would pass over a gap in the local log without an error.
      storage::Seed seed = CO_TRY(co_await seed_at(visit, stored, *lost));
      from = seed.offset;
      LOG_ERROR(tier_->loop().log(), "tier",
                "{topic}-{partition} lacks an object, so its records below offset {offset} stay in "
                "the store, and it is not compacted while it has them; `moldau tier check "
                "--read-all` names the object",
                visit->facts.topic, id_.partition, from);
      CO_TRY(of_log(co_await access_.begin_at(std::move(seed))));
      CO_TRY(of_log(co_await log_->prepare()));
      continue;
    }
    const storage::ReadResult part = CO_TRY(of_log(std::move(read)));
    if (part.batches.empty()) break;
    std::vector<record::StoredBatch> batches = CO_TRY(stored_batches(part.batches));
    // The log start lies inside the first batch.
    if (const base::Offset first = batches.front().header.base_offset; first < from) {
      if (from != stored.start) co_return refusal("the objects have changed during the download");
      CO_TRY(of_log(co_await log_->truncate_fully_and_start_at(first)));
    }
    std::ignore = log_->follow_compaction(marks, visit->facts.epoch);
    CO_TRY(of_log(log_->append_as_follower(std::move(batches))));
    CO_TRY(of_log(co_await log_->wait_durable(log_->end_offset(), visit->token())));
    from = part.next_offset;
  }
  log_->set_high_watermark(log_->end_offset());
  co_return Done();
}

rt::Task<bool> TieredLog::cut_back(Facts facts, base::Offset end) {
  Visit visit{.facts = std::move(facts), .stop = stop_};
  const auto guard = co_await mutex_.lock();
  const Done done = co_await cut_and_begin(&visit, end);
  leading_.stale = true;
  static_cast<void>(conclude(visit, done));
  co_return done.has_value();
}

rt::Task<TieredLog::Done> TieredLog::cut_and_begin(Visit* visit, base::Offset end) {
  CO_TRY(open_archive(*visit, true));
  leading_.stale = true;
  CO_TRY(co_await load(visit));
  if (!leading_.version || manifest().state != tier::State::kLive) co_return Done();
  tier::Manifest next = CO_TRY(co_await reconcile(visit, manifest()));
  const CutTerms terms{
      .end = end, .writer = visit->facts.epoch, .garbage_due = garbage_due(*visit)};
  next = CO_TRY(co_await visit->store().cut(std::move(next), terms));
  CO_TRY(co_await commit(visit, std::move(next)));
  wanted_ = base::Offset(0);
  tier_->loop().mark("manifest cut for a rewind");
  if (end >= log_->local_log_start_offset() || end <= log_->log_start_offset()) co_return Done();
  storage::Seed seed = CO_TRY(co_await seed_at(visit, manifest(), manifest().end));
  CO_TRY(of_log(co_await access_.begin_at(std::move(seed))));
  co_return of_log(co_await access_.save(storage::Standing::kKnown));
}

}  // namespace moldau::tiering
