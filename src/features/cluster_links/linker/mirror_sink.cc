// Writes a mirror: the same batches at the same offsets, and only as long as the mirror stays a
// prefix of its source.
#include <algorithm>
#include <chrono>
#include <utility>

#include "base/planted.h"
#include "base/result.h"
#include "config/term_epochs.h"
#include "linker/abort_markers.h"
#include "linker/pull.h"
#include "links/plan.h"
#include "wire/fetch_request.h"

namespace moldau::linker {
namespace {

constexpr std::int32_t kPurgedSearchBytes = 1 << 20;
constexpr base::Milliseconds32 kPurgedSearchWait{500};

// Whether the source has a batch of the producer, from the request's offset on and below `upto`.
rt::Task<Pulled<bool>> has_batch_of(std::shared_ptr<client::Channel> channel,
                                    wire::FetchRequest request, std::int16_t version,
                                    base::ProducerId producer, base::Offset upto) {
  base::Offset& from = request.topics.front().partitions.front().fetch_offset;
  while (from < upto) {
    const auto batches = batches_in(
        co_await channel->call<wire::FetchResponse>(wire::FetchRequest(request), version));
    const std::string untold = "The source has yet to show which transactions it has.";
    if (!batches) co_return try_again(untold + " " + batches.error());
    if (batches->empty() || batches->back().header().next_offset() <= from) {
      co_return try_again(untold);
    }
    for (const record::BatchView& batch : *batches) {
      if (batch.header().base_offset >= upto) break;
      // A placeholder does not count: whatever it has replaced, it keeps no marker at the source.
      if (batch.header().producer_id == producer) co_return true;
    }
    from = batches->back().header().next_offset();
  }
  co_return false;
}

class MirrorSink final : public Sink {
 public:
  explicit MirrorSink(Pull& pull) : pull_(&pull), context_(pull.context) {}

  bool fits(const broker::Partition& partition) const override {
    const config::TopicLink& link = partition.config().link;
    // A partition that has just been opened may lead by newer metadata than its settings are of.
    const broker::ImagePtr image = context_->replicas->image();
    const bool current = links::step_of(image->configs(metadata::ResourceType::kTopic,
                                                       partition.topic().view())) == link.step;
    return current && config::is_copying(link.state);
  }

  // Batches here carry this cluster's leader epochs. The source's are in the note.
  rt::Task<Pulled<>> prepare(broker::Partition* partition) override {
    storage::Log* log = partition->log();
    const base::Offset end = log->end_offset();
    compacted_upto_ = log->compaction_marks().compacted_upto;
    links::BatchFingerprint last{.end = std::max(end, pull_->target.from)};
    if (end > log->log_start_offset()) {
      if (base::planted(base::PlantedBug::kMirrorSkipsBatch)) {
        pull_->advance({.end = end + 1});
        co_return {};
      }
      const auto read = co_await log->read({.from = end - 1, .upto = end, .bytes_max = 1});
      if (!read) co_return try_again(read.error().message);
      if (pull_->writable() != partition || log->end_offset() != end) co_return try_again();
      const auto batch = record::BatchView::parse(read->batches.flatten());
      if (batch && batch->header().next_offset() == end)
        last = links::BatchFingerprint::of(batch->header());
    }
    const links::CopyNote& note = pull_->target.stored.note;
    if (!last.identifies() && note.last.end == last.end) last = note.last;
    last.epoch = last.end > note.owed_from ? note.epoch_at(last.end - 1) : base::kNoLeaderEpoch;
    pull_->advance(last);
    co_return {};
  }

  rt::Task<Pulled<>> take(links::Batches batches, const FetchedData* /*data*/) override {
    std::set<base::ProducerId> purged;
    if (pull_->cursor < pull_->target.stored.note.compaction_accepted().to &&
        links::has_holes(batches, pull_->cursor)) {
      purged = CO_TRY(co_await find_purged());
    }
    CO_TRY(copy(batches, purged));
    if (new_start_ >= base::Offset(0)) co_await move_start();
    co_return {};
  }

  rt::Task<Pulled<std::optional<bool>>> can_pass_gap(storage::Log* /*log*/,
                                                     const links::Batches* /*first*/) override {
    if (pull_->check.processed < base::Offset(0)) co_return std::nullopt;
    has_passed_purge_ = pull_->check.processed >= pull_->check.shown.start;
    co_return std::optional(has_passed_purge_);
  }

  void report(const broker::Partition& partition, links::PullReport& told) override {
    told.position = partition.log()->high_watermark();
    told.compacted_upto = std::min(compacted_upto_, pull_->source_end);
    told.purged_upto = purged_upto(*partition.log());
  }

 private:
  // Where the hole ends that a purge has left, until the log's start has followed. Else 0.
  base::Offset purged_upto(const storage::Log& log) const {
    const links::CopyNote& note = pull_->target.stored.note;
    const bool has_hole = log.log_start_offset() < note.owed_from &&
                          links::is_repartition_topic(pull_->target.source_name.view()) &&
                          (note.skips.empty() || note.skips.back().to != note.owed_from);
    return has_hole ? note.owed_from : base::Offset(0);
  }

  // Records of a later term need its epochs here too, which the link's manager asks for. The
  // manager may be held up, and then the copy matters more.
  bool awaits_term(const links::Batches& batches) {
    constexpr base::Duration kTermWaitMax = std::chrono::seconds(15);
    if (batches.empty() || context_->is_local()) return false;
    const base::LeaderEpoch epoch = std::min({batches.back().header().partition_leader_epoch,
                                              pull_->leader_epoch, config::kLinkedEpochMax});
    if (!config::is_of_later_term(epoch, pull_->target.epoch)) return false;
    awaits_term_since_ = std::min(awaits_term_since_, context_->loop->now());
    return context_->loop->now() - awaits_term_since_ < kTermWaitMax;
  }

  // A tombstone stays for delete.retention.ms. If the mirror has been behind for longer, a hole may
  // be one for a key whose old value the mirror would keep for ever.
  bool may_have_missed_tombstones(const broker::Partition& partition,
                                  const links::Batches& batches) const {
    const base::Timestamp now = context_->loop->wall_now();
    const storage::Log& log = *partition.log();
    if (log.end_offset() == log.log_start_offset()) pull_->complete_at = now;
    const std::optional<std::int64_t> told = pull_->target.tombstones_ms;
    const auto window =
        std::max(told ? base::Milliseconds64(*told) : partition.config().delete_retention,
                 links::kTombstoneWindowMin);
    const links::Skip accepted = pull_->target.stored.note.compaction_accepted();
    const base::Timestamp complete_at =
        std::max({pull_->complete_at, pull_->target.synced, accepted.time});
    // A tiered mirror cannot become compacted with its source, whose markers go like tombstones.
    const bool awaits_marker =
        partition.config().remote_storage && !log.producers().open_transactions().empty();
    if ((!partition.config().cleanup_compact && !told && !awaits_marker) || context_->is_local() ||
        now - complete_at <= window.count()) {
      return false;
    }
    links::Batches later = batches;
    std::erase_if(later,
                  [&](const auto& one) { return one.header().next_offset() <= accepted.to; });
    return links::has_holes(later, std::max(pull_->cursor, accepted.to));
  }

  // The marker of an open transaction may have been in a skipped gap. Readers of committed records
  // would then wait for ever, or take the outcome of the producer's next transaction for this
  // one's.
  Pulled<> abort_before_gap(broker::Partition& partition, base::Offset gap_end,
                            const links::Batches& batches) {
    const storage::Log& log = *partition.log();
    const std::int64_t room = gap_end - log.end_offset();
    if (room <= 0 || !log.producers().has_open_transactions()) return {};
    auto markers = abort_markers(log.producers(), log.end_offset(), context_->loop->wall_now());
    // Nobody reads below a purge again, so any later marker of a producer may end its transaction.
    if (room < std::ssize(markers) && purged_upto(log) >= gap_end) {
      for (const record::BatchView& batch : batches) {
        std::erase_if(markers, [&](const auto& one) {
          return one.header.producer_id == batch.header().producer_id;
        });
      }
    }
    const std::int64_t open = std::ssize(markers);
    if (room < open) {
      return halted("The skipped gap may have ended any of " + std::to_string(open) +
                    " open transactions, and has too few offsets to abort them all. Delete the "
                    "mirror to copy it afresh, or keep it with moldau link failover.");
    }
    context_->log.write(
        base::LogLevel::kWarn,
        "link {link} aborts the transactions that are open in {topic}-{partition} at the "
        "skipped offset {offset}",
        {context_->link.name, pull_->target.source_name, pull_->target.id.partition,
         log.end_offset()});
    base::Offset at = gap_end - open;
    for (record::StoredBatch& marker : markers)
      marker.header.base_offset = std::exchange(at, at + 1);
    return pull_->append(partition, std::move(markers));
  }

  // The producers whose open transaction compaction has removed from the source. A marker stays as
  // long as a batch of its transaction, so only theirs can be missing.
  // The source is asked after the fetch: a marker that it still needs now was there then.
  rt::Task<Pulled<std::set<base::ProducerId>>> find_purged() {
    std::set<base::ProducerId> purged;
    const base::Offset end = pull_->cursor;
    const broker::Partition* partition = pull_->writable();
    const std::shared_ptr<client::Channel> channel = pull_->channel.lock();
    if (partition == nullptr || channel == nullptr) co_return try_again();
    // A skipped gap aborts them all.
    if (partition->log()->end_offset() != end) co_return purged;
    const std::int16_t newest = pull_->target.source_id.is_zero()
                                    ? wire::kFetchByNameVersion
                                    : wire::FetchRequest::kStableVersion;
    const std::int16_t version =
        channel->common_version(wire::ApiKey::kFetch, wire::FetchRequest::kMinVersion, newest)
            .value_or(newest);
    wire::FetchRequest request{.max_wait_ms = kPurgedSearchWait, .min_bytes = 1};
    request.topics.push_back(
        {.topic = pull_->target.source_name, .topic_id = pull_->target.source_id});
    auto& asked = request.topics.front().partitions.emplace_back();
    asked.partition = pull_->target.id.partition;
    asked.current_leader_epoch = pull_->leader_epoch;
    asked.partition_max_bytes = request.max_bytes = kPurgedSearchBytes;
    const auto open = partition->log()->producers().open_transactions();
    for (const auto& [began, producer] : open) {
      asked.fetch_offset = std::max(began, pull_->source_start);
      const bool has = CO_TRY(co_await has_batch_of(channel, request, version, producer, end));
      if (!has) purged.insert(producer);
    }
    if (pull_->cursor != end || context_->link.paused()) co_return try_again();
    co_return purged;
  }

  // Whether the batches may follow those of the log now.
  Pulled<> admit(const broker::Partition& partition, const links::Batches& batches) {
    if (may_have_missed_tombstones(partition, batches)) {
      return std::unexpected(links::Stop{.kind = links::StopKind::kCompacted,
                                         .from = {.end = pull_->cursor},
                                         .to = {.end = pull_->source_end},
                                         .time = context_->loop->wall_now()});
    }
    // An empty log has no batch to prove, so this may be the first sign of another history.
    if (const base::Offset own = partition.log()->end_offset();
        !batches.empty() && batches.front().header().base_offset < own &&
        own == partition.log()->log_start_offset()) {
      return halted(
          "The mirror ends at offset " + std::to_string(own.value()) +
          ", inside of a batch of the source: their logs have parted, as after a restore. "
          "Delete the mirror to copy it afresh, or keep it with moldau link failover.");
    }
    // The source has deleted the last copied offset, but its first batch reaches back over it.
    if (!batches.empty() && pull_->last.span > 0 && !context_->is_local() &&
        batches.front().header().base_offset < pull_->last.end) {
      return std::unexpected(batches.front().header());
    }
    if (!batches.empty()) pull_->note_epochs(batches);
    // Compaction may soon leave only the epoch to go by, so that is stored before the batch.
    const bool awaits_note = partition.config().cleanup_compact && !batches.empty() &&
                             pull_->intended().epochs != pull_->target.stored.note.epochs;
    if (awaits_note || awaits_term(batches)) return try_again();
    return {};
  }

  Pulled<> copy(const links::Batches& batches, const std::set<base::ProducerId>& purged) {
    const base::Offset source_end = pull_->source_end;
    broker::Partition* partition = pull_->writable();
    if (partition == nullptr) return try_again();
    TRY(admit(*partition, batches));
    // The source's log may begin inside of a batch, so only that batch tells where a gap ends.
    if (batches.empty() && source_end > pull_->cursor) return {};
    const base::Offset gap_end =
        batches.empty() ? pull_->cursor
                        : std::min(pull_->cursor, batches.front().header().base_offset);
    TRY(abort_before_gap(*partition, gap_end, batches));
    const base::Offset end = partition->log()->end_offset();
    std::vector<record::StoredBatch> stored;
    stored.reserve(batches.size());
    for (const record::BatchView& batch : batches) {
      if (base::planted(base::PlantedBug::kMirrorSkipsBatch) &&
          batch.header().base_offset < pull_->cursor) {
        continue;
      }
      stored.push_back(pull_->target.tail.for_side_topic(batch.stored()));
    }
    // The source has nothing left, and its offsets shall go on here all the same.
    if (stored.empty() && end < pull_->cursor && source_end == pull_->cursor) {
      stored.push_back(links::reset_batch(pull_->cursor - 1, context_->loop->wall_now()));
    }
    if (stored.empty()) return {};
    if (!purged.empty() &&
        !insert_abort_markers(partition->log()->producers(), purged, end, stored)) {
      return halted(
          "The source has compacted away transactions that are open in the mirror, and has left "
          "too few offsets to abort them all. Delete the mirror to copy it afresh, or keep it "
          "with moldau link failover.");
    }
    TRY(pull_->append(*partition, std::move(stored)));
    const bool holes = links::has_holes(batches, pull_->cursor);
    const bool compacts = partition->config().cleanup_compact;
    // A gap below the cursor is no sign that later records have replaced any.
    partition->log()->bound_fetched_gaps(holes || compacts ? source_end : pull_->cursor);
    if (holes && compacts) compacted_upto_ = source_end;
    const bool is_emptied =
        end == partition->log()->log_start_offset() && pull_->intended().skips.empty();
    if (pull_->cursor > end && (end == base::Offset(0) || is_emptied) && !has_passed_purge_)
      new_start_ = pull_->cursor;
    if (!batches.empty()) pull_->advance(links::BatchFingerprint::of(batches.back().header()));
    return {};
  }

  // For the looks only: consumers pass over the gap at the beginning in any case.
  rt::Task<> move_start() {
    broker::Partition* partition = pull_->writable();
    if (partition == nullptr || partition->log()->high_watermark() < new_start_) co_return;
    const broker::Partition::Use use(*partition);
    static_cast<void>(co_await partition->log()->delete_records_to(
        std::exchange(new_start_, base::kNoOffset), storage::Remover::kFollower));
  }

  Pull* pull_;
  PullContext* context_;
  base::Offset compacted_upto_{0};  // as in its report
  base::Offset new_start_{-1};      // of an empty mirror that has gone on at a later offset
  bool has_passed_purge_ = false;   // then its start waits for the groups here
  base::Instant awaits_term_since_ = base::kNever;
};

}  // namespace

std::unique_ptr<Sink> make_mirror_sink(Pull& pull) { return std::make_unique<MirrorSink>(pull); }

}  // namespace moldau::linker
