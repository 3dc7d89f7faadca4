// A log that begins from the store: a new follower, a restored or forked partition, a leader that
// has less than the store, and one that a link rewinds.
#include <algorithm>
#include <chrono>
#include <utility>

#include "base/result.h"
#include "logstate/producer_snapshot.h"
#include "record/control.h"
#include "rt/sleep.h"
#include "tiering/precious_objects.h"
#include "tiering/same_batches.h"
#include "tiering/tiered_log.h"

namespace moldau::tiering {
namespace {

// A sole replica that has no reason to doubt its log waits so long for the store at its start.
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
  while (!tier->trouble().empty() && tier->loop().now() < deadline &&
         co_await rt::sleep_for(tier->loop(), kProbeLook, token)) {
  }
}

// A log that has gone on under a later leader than the manifest's keeps its records. So does a sole
// replica that has gone on in another way: it has acknowledged them.
rt::Task<Result<bool>> lacks_records_of(Copies copies, bool sole) {
  storage::Log* log = copies.log;
  const tier::Manifest* stored = copies.manifest;
  const base::Offset end = log->end_offset();
  if (end > stored->end || (end == stored->end && !log->lost_from())) co_return false;
  // A download drops the log first.
  if (end == stored->end && is_backup(*log) && !CO_TRY(co_await is_whole(copies.archive, stored))) {
    co_return false;
  }
  if (sole && CO_TRY(co_await same_upto(copies, end)) < end) co_return false;
  const storage::TierAccess access(*log);
  CO_TRY(of_log(co_await access.load()));
  co_return log->epoch_for_offset(end - 1).value_or(base::kNoLeaderEpoch) <=
      stored->highest_epoch();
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
  return election.sole && !has_led_ ? Look::kTry : Look::kNone;
}

rt::Task<bool> TieredLog::catch_up(Facts facts, Look look) {
  Visit visit{.facts = std::move(facts), .stop = stop_};
  const auto guard = co_await mutex_.lock();
  leading_ = {};
  const Done done = co_await compare_and_begin(&visit, &look);
  static_cast<void>(conclude(visit, done));
  co_return done || (look == Look::kTry && !visit.stop->stop_requested());
}

rt::Task<TieredLog::Done> TieredLog::compare_and_begin(Visit* visit, Look* look) {
  const base::Instant deadline = tier_->loop().now() + kTryFor;
  co_await tier_->wait_judged(deadline, visit->token());
  CO_TRY(open_archive(*visit, false));
  const base::Duration left =
      std::max<base::Duration>(deadline - tier_->loop().now(), kTryFor / 10);
  objects::Limit limit{.token = visit->token()};
  if (*look == Look::kTry) limit.timeout = left;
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
  const bool usable = stored.version &&
                      (found.state == tier::State::kLive || found.state == tier::State::kTakenOver);
  const bool may_mend = usable && visit->facts.sole && !partial && is_backup(*log_);
  // Only a loaded log knows its losses.
  if (may_mend) CO_TRY(of_log(co_await access_.load()));
  if (may_mend && is_worse_than_backup(*log_, found) && log_->end_offset() > found.end) {
    // Once the store has the rest, the log is downloaded. Else it leads as it is.
    co_await wait_for_probe(tier_, visit->token());
    log_->set_high_watermark(log_->durable_end());
    wanted_ = log_->end_offset();
    while (co_await lead(visit) && std::exchange(visit->more, false)) continue;
    stored = CO_TRY(co_await visit->store().load());
  }
  if (usable) view_->publish(std::make_shared<const tier::Manifest>(found));
  // A log that ends before the store waits for it, since it would give out the same offsets again.
  if (usable && log_->end_offset() < found.end) *look = Look::kMust;
  const bool has_less =
      CO_TRY(co_await lacks_records_of({log_, &visit->store(), &found}, visit->facts.sole));
  if (usable && (partial || has_less)) {
    *look = Look::kMust;
    LOG_INFO(tier_->loop().log(), "tier",
             "{topic}-{partition} ends at offset {end}, and goes on at {offset} from the store",
             visit->facts.topic, id_.partition, log_->end_offset(), found.end);
    tier_->loop().mark("leader begins from the store");
    if (visit->config().cleanup_compact) {
      CO_TRY(co_await download(visit, found));
    } else {
      storage::Seed seed = CO_TRY(co_await seed_at(visit, found, found.end));
      CO_TRY(of_log(co_await access_.begin_at(std::move(seed))));
    }
  } else if (partial) {
    CO_TRY(of_log(co_await log_->truncate_fully_and_start_at(log_->log_start_offset())));
  } else if (usable && found.state == tier::State::kLive) {
    CO_TRY(co_await cover_loss(visit));
  }
  if (usable) {
    CO_TRY(of_log(co_await access_.raise_start(std::min(found.start, log_->high_watermark()))));
  }
  if (access_.standing() == storage::Standing::kKnown) co_return Done();
  CO_TRY(co_await abort_inherited(visit));
  co_return of_log(co_await access_.save(storage::Standing::kKnown));
}

// At the end of the first segment that reaches `least`: only there are the producers known.
rt::Task<Result<storage::Seed>> TieredLog::seed_at(Visit* visit, tier::Manifest stored,
                                                   base::Offset least) {
  const auto page = std::ranges::lower_bound(stored.pages, least, {}, &tier::PageRef::end);
  if (page != stored.pages.end()) {
    stored.segments = CO_TRY(co_await visit->store().read_page(*page)).segments;
  }
  const auto last = std::ranges::lower_bound(stored.segments, least, {}, &tier::Segment::end);
  base::Offset offset = stored.end;
  if (last != stored.segments.end()) {
    offset = last->end();
    stored.segments.erase(last + 1, stored.segments.end());
  }
  const logstate::ProducerState producers = CO_TRY(co_await visit->store().last_producers(&stored));
  // A log start that this replica has acknowledged holds, although the manifest may not have it
  // yet.
  co_return storage::Seed{.log_start = std::max(stored.start, log_->log_start_offset()),
                          .offset = offset,
                          .epochs = std::move(stored.epochs),
                          .producers = logstate::encode_producer_snapshot(producers)};
}

rt::Task<Result<storage::Seed>> TieredLog::seed_of_leader(Visit* visit, base::Offset least) {
  CO_TRY(open_archive(*visit, false));
  Stored stored = CO_TRY(co_await visit->store().load());
  // Only the manifest of the present leader is known to agree with its log.
  const bool agrees = stored.manifest.leader_epoch == visit->facts.epoch ||
                      stored.manifest.state == tier::State::kTakenOver;
  if (!stored.version || !agrees || stored.manifest.end < least) {
    co_return refusal("the store has no manifest of the present leader yet");
  }
  view_->publish(std::make_shared<const tier::Manifest>(stored.manifest));
  co_return co_await seed_at(visit, std::move(stored.manifest), least);
}

rt::Task<Result<storage::Seed>> TieredLog::seed_from(base::Offset leader_local_start,
                                                     base::LeaderEpoch epoch) {
  Visit visit{.facts = {.epoch = epoch}, .stop = stop_};
  auto seed = co_await seed_of_leader(&visit, leader_local_start);
  seed_error_ = seed ? "" : seed.error().message;
  co_return seed;
}

rt::Task<TieredLog::Done> TieredLog::download(Visit* visit, tier::Manifest stored) {
  const storage::CompactionMarks marks{.compacted_upto = stored.compacted_upto,
                                       .purged_upto = stored.purged_upto};
  CO_TRY(of_log(co_await log_->truncate_fully_and_start_at(stored.start)));
  for (base::Offset from = stored.start; from < stored.end;) {
    if (visit->stop->stop_requested()) co_return stopped();
    const storage::ReadResult part = CO_TRY(of_log(co_await view_->read(
        {.from = from, .upto = stored.end, .bytes_max = kDownloadReadBytes}, stored.end, false)));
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

// Their coordinator is in another cluster, or knows another topic. Every replica that gets here
// writes the same bytes, in the last epoch of the source.
rt::Task<TieredLog::Done> TieredLog::abort_inherited(Visit* visit) {
  const base::LeaderEpoch first_own(visit->config().fork_epoch);
  if (first_own <= base::LeaderEpoch(0)) co_return Done();
  CO_TRY(of_log(co_await log_->prepare()));
  const std::optional<base::LeaderEpoch> last = log_->epoch_for_offset(log_->end_offset() - 1);
  if (!last || *last >= first_own) co_return Done();
  std::vector<record::StoredBatch> markers;
  for (const auto& [first, id] : log_->producers().open_transactions()) {
    const logstate::ProducerEntry* producer = log_->producers().find(id);
    markers.push_back(
        record::end_txn_batch({.committed = false,
                               .coordinator_epoch = std::max(producer->coordinator_epoch, 0),
                               .producer_id = id,
                               .producer_epoch = producer->epoch,
                               .timestamp = producer->last_timestamp}));
    markers.back().assign(log_->end_offset() + (std::ssize(markers) - 1), *last);
  }
  if (markers.empty()) co_return Done();
  tier_->loop().mark("inherited transaction aborted");
  CO_TRY(of_log(log_->append_as_follower(std::move(markers))));
  co_return of_log(co_await log_->wait_durable(log_->end_offset(), visit->token()));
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
