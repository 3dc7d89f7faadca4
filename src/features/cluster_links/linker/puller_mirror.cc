// The part of Puller that writes a mirror: the same batches at the same offsets, and only as long
// as the mirror stays a prefix of its source.
#include <algorithm>
#include <chrono>
#include <utility>

#include "base/planted.h"
#include "config/term_epochs.h"
#include "linker/abort_markers.h"
#include "linker/puller.h"
#include "links/plan.h"

namespace moldau::linker {

// Batches here carry this cluster's leader epochs. The source's are in the note.
rt::Task<bool> Puller::prepare_mirror(PullRef pull, broker::Partition* partition) {
  storage::Log* log = partition->log();
  const base::Offset end = log->end_offset();
  pull->compacted_upto = log->compaction_marks().compacted_upto;
  links::Mark last{.end = std::max(end, pull->target.from)};
  if (end > log->log_start_offset()) {
    if (base::planted(base::PlantedBug::kMirrorSkipsBatch)) {
      advance(*pull, {.end = end + 1});
      co_return true;
    }
    const auto read = co_await log->read({.from = end - 1, .upto = end, .bytes_max = 1});
    if (!read || writable(*pull) != partition || log->end_offset() != end) co_return false;
    const auto batch = record::BatchView::parse(read->batches.flatten());
    if (batch && batch->header().next_offset() == end) last = links::Mark::of(batch->header());
  }
  const links::CopyNote& note = pull->target.stored.note;
  if (!last.identifies() && note.last.end == last.end) last = note.last;
  last.epoch = last.end > note.owed_from ? note.epoch_at(last.end - 1) : base::kNoLeaderEpoch;
  advance(*pull, last);
  co_return true;
}

// Records of a later term need its epochs here too, which the link's manager asks for. One of an
// older release never does, and the copy matters more.
bool Puller::awaits_term(Pull& pull, const links::Batches& batches) const {
  constexpr base::Duration kTermWaitMax = std::chrono::seconds(15);
  if (batches.empty() || link_.settings.empty()) return false;
  const base::LeaderEpoch epoch = std::min(
      {batches.back().header().partition_leader_epoch, pull.leader_epoch, config::kLinkedEpochMax});
  if (!config::is_of_later_term(epoch, pull.target.epoch)) return false;
  pull.awaits_term_since = std::min(pull.awaits_term_since, loop_->now());
  return loop_->now() - pull.awaits_term_since < kTermWaitMax;
}

// A tombstone stays for delete.retention.ms. If the mirror has been behind for longer, a hole may
// be one for a key whose old value the mirror would keep for ever.
bool Puller::may_have_missed_tombstones(Pull& pull, const broker::Partition& partition,
                                        const links::Batches& batches) const {
  const base::Timestamp now = loop_->wall_now();
  const storage::Log& log = *partition.log();
  if (log.end_offset() == log.log_start_offset()) pull.complete_at = now;
  const std::optional<std::int64_t> told = pull.target.tombstones_ms;
  const auto window =
      std::max(told ? base::Milliseconds64(*told) : partition.config().delete_retention,
               links::kTombstoneWindowMin);
  const links::Skip accepted = pull.target.stored.note.compaction_accepted();
  const base::Timestamp complete_at =
      std::max({pull.complete_at, pull.target.synced, accepted.time});
  // A tiered mirror cannot become compacted with its source, whose markers go like tombstones.
  const bool awaits_marker =
      partition.config().remote_storage && !log.producers().open_transactions().empty();
  if ((!partition.config().cleanup_compact && !told && !awaits_marker) || link_.settings.empty() ||
      now - complete_at <= window.count()) {
    return false;
  }
  links::Batches later = batches;
  std::erase_if(later, [&](const auto& one) { return one.header().next_offset() <= accepted.to; });
  return links::has_holes(later, std::max(pull.cursor, accepted.to));
}

// The marker of an open transaction may have been in a skipped gap. Readers of committed records
// would then wait for ever, or take the outcome of the producer's next transaction for this one's.
bool Puller::abort_before_gap(Pull& pull, broker::Partition& partition, base::Offset gap_end) {
  const storage::Log& log = *partition.log();
  const std::int64_t open = std::ssize(log.producers().open_transactions());
  const std::int64_t room = gap_end - log.end_offset();
  if (open == 0 || room <= 0) return true;
  if (room < open) {
    halt(pull, "The skipped gap may have ended any of " + std::to_string(open) +
                   " open transactions, and has too few offsets to abort them all. Delete the "
                   "mirror to copy it afresh, or keep it with moldau link failover.");
    return false;
  }
  log_.write(base::LogLevel::kWarn,
             "link {link} aborts the transactions that are open in {topic}-{partition} at the "
             "skipped offset {offset}",
             {link_.name, pull.target.source_name, pull.target.id.partition, log.end_offset()});
  return append(pull, partition, abort_markers(log.producers(), gap_end - open, loop_->wall_now()));
}

bool Puller::abort_purged(Pull& pull, const storage::Log& log,
                          const std::set<base::ProducerId>& purged,
                          std::vector<record::StoredBatch>& batches) {
  if (purged.empty() || insert_abort_markers(log.producers(), purged, log.end_offset(), batches))
    return true;
  halt(pull,
       "The source has compacted away transactions that are open in the mirror, and has left too "
       "few offsets to abort them all. Delete the mirror to copy it afresh, or keep it with moldau "
       "link failover.");
  return false;
}

bool Puller::take_mirrored(Pull& pull, links::Batches batches, base::Offset source_end,
                           const std::set<base::ProducerId>& purged) {
  ASSERT(kind_ == PullKind::kMirror);
  broker::Partition* partition = writable(pull);
  if (partition == nullptr) {
    retry(pull);
    return false;
  }
  if (may_have_missed_tombstones(pull, *partition, batches)) {
    stop_at(pull, {.kind = links::StopKind::kCompacted,
                   .from = {.end = pull.cursor},
                   .to = {.end = source_end},
                   .time = loop_->wall_now()});
    return false;
  }
  // An empty log has no batch to prove, so this may be the first sign of another history.
  if (const base::Offset own = partition->log()->end_offset();
      !batches.empty() && batches.front().header().base_offset < own &&
      own == partition->log()->log_start_offset()) {
    halt(pull, "The mirror ends at offset " + std::to_string(own.value()) +
                   ", inside of a batch of the source: their logs have parted, as after a restore. "
                   "Delete the mirror to copy it afresh, or keep it with moldau link failover.");
    return false;
  }
  // The source has deleted the last copied offset, but its first batch reaches back over it.
  if (!batches.empty() && pull.last.span > 0 && !link_.settings.empty() &&
      batches.front().header().base_offset < pull.last.end) {
    doubt(pull, batches.front().header());
    return false;
  }
  if (!batches.empty()) note_epochs(pull, batches);
  // Compaction may soon leave only the epoch to go by, so that is stored before the batch.
  const bool awaits_note = partition->config().cleanup_compact && !batches.empty() &&
                           intended(pull).epochs != pull.target.stored.note.epochs;
  if (awaits_note || awaits_term(pull, batches)) {
    retry(pull);
    return false;
  }
  // The source's log may begin inside of a batch, so only that batch tells where a gap ends.
  if (batches.empty() && source_end > pull.cursor) return true;
  const base::Offset gap_end =
      batches.empty() ? pull.cursor : std::min(pull.cursor, batches.front().header().base_offset);
  if (!abort_before_gap(pull, *partition, gap_end)) return false;
  const base::Offset end = partition->log()->end_offset();
  std::vector<record::StoredBatch> stored;
  stored.reserve(batches.size());
  for (const record::BatchView& batch : batches) {
    if (base::planted(base::PlantedBug::kMirrorSkipsBatch) &&
        batch.header().base_offset < pull.cursor) {
      continue;
    }
    stored.push_back(pull.target.tail.for_side_topic(batch.stored()));
  }
  // The source has nothing left, and its offsets shall go on here all the same.
  if (stored.empty() && end < pull.cursor && source_end == pull.cursor) {
    stored.push_back(links::reset_batch(pull.cursor - 1, loop_->wall_now()));
  }
  if (stored.empty()) return true;
  if (!abort_purged(pull, *partition->log(), purged, stored)) return false;
  if (!append(pull, *partition, std::move(stored))) return false;
  const bool holes = links::has_holes(batches, pull.cursor);
  const bool compacts = partition->config().cleanup_compact;
  // A gap below the cursor is no sign that later records have replaced any.
  partition->log()->bound_fetched_gaps(holes || compacts ? source_end : pull.cursor);
  if (holes && compacts) pull.compacted_upto = source_end;
  if (end == base::Offset(0) && pull.cursor > end) pull.new_start = pull.cursor;
  if (!batches.empty()) advance(pull, links::Mark::of(batches.back().header()));
  return true;
}

// For the looks only: consumers pass over the gap at the beginning in any case.
rt::Task<> Puller::move_start(PullRef pull) {
  broker::Partition* partition = writable(*pull);
  if (partition == nullptr || partition->log()->high_watermark() < pull->new_start) co_return;
  const broker::Partition::Use use(*partition);
  static_cast<void>(co_await partition->log()->delete_records_to(
      std::exchange(pull->new_start, base::kNoOffset)));
}

}  // namespace moldau::linker
