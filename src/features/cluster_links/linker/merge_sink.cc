// Imports into a merged topic: each record once, and into a table only what is newer than the key's
// value there.
#include <algorithm>
#include <utility>

#include "base/result.h"
#include "linker/append_rules.h"
#include "linker/pull.h"
#include "linker/union_imports.h"
#include "links/checkpoints.h"
#include "links/plan.h"
#include "replication/partition_copies.h"
#include "rt/work.h"
#include "wire/link_commands.h"
#include "wire/produce_request.h"
#include "wire/produce_response.h"

namespace moldau::linker {
namespace {

// More is unpacked off the loop.
constexpr std::size_t kJudgedInPlaceBytesMax = std::size_t{16} << 10;
// A window that is further behind the log's end may be cheaper to begin anew.
constexpr std::int64_t kWindowGapMax = 10'000;
constexpr std::int16_t kProduceByNameVersion = 12;
// A stopped merge counts again at each look at its source.
constexpr int kCountReadsMax = 64;

// How far the log has the records of that origin, since it last rejoined.
links::BatchFingerprint imported_of(const storage::Log& log, base::ProducerId origin,
                                    const links::CopyNote& note) {
  const logstate::ProducerEntry* entry = log.producers().find(origin);
  if (entry == nullptr || entry->last_batch() == nullptr ||
      entry->last_batch()->last_offset < note.rejoined.own_end) {
    return {};
  }
  const logstate::BatchMetadata& batch = *entry->last_batch();
  const base::Offset end = record::Origin::of(origin, entry->epoch, batch.first_sequence()).end;
  const std::int64_t span = std::int64_t{batch.offset_delta} + 1;
  // An import that lacks the beginning of its batch may have another time.
  const bool whole = end - span >= note.owed_from;
  return links::BatchFingerprint::of_import(end, span,
                                            whole ? batch.timestamp : base::kNoTimestamp);
}

base::Offset end_of_epoch(const storage::Log& log, base::LeaderEpoch epoch) {
  const base::Offset end = log.end_offset_for_epoch(epoch).end_offset;
  return end == base::kNoOffset ? log.end_offset() : end;
}

template <class Work>
rt::Task<std::invoke_result_t<Work&>> unpacking(rt::Loop* loop, const links::Batches* batches,
                                                Work work) {
  std::size_t bytes = 0;
  for (const record::BatchView& batch : *batches) bytes += batch.size();
  if (bytes <= kJudgedInPlaceBytesMax) co_return work();
  co_return co_await rt::run_work(*loop, std::move(work));
}

// Makes the window reach back to the time of the oldest import.
rt::Task<Pulled<>> open_window(Table* table, storage::Log* log, base::Timestamp oldest) {
  links::VersionWindow& window = *table->window;
  if (std::exchange(table->stale, false)) window.forget();
  const bool usable = window.reaches_back_to(oldest) && window.size() <= table->keys_max;
  base::Offset first = log->end_offset();
  if (usable && first - window.scanned_to() < kWindowGapMax) co_return {};
  if (oldest == base::Timestamp(0)) {
    first = log->log_start_offset();
  } else {
    const auto found = co_await log->offset_for_timestamp(oldest, first);
    if (!found) co_return try_again(found.error().message);
    first = found->value_or(storage::FoundOffset{.offset = first}).offset;
  }
  if (!usable || first > window.scanned_to()) window.begin(oldest, first);
  co_return {};
}

class MergeSink final : public Sink {
 public:
  explicit MergeSink(Pull& pull) : pull_(&pull), context_(pull.context), imports_(pull) {}

  bool fits(const broker::Partition& partition) const override {
    const config::TopicLink& link = partition.config().link;
    return link.state == config::LinkState::kOpen && link.merged &&
           is_merged_table(partition.config()) == (context_->kind == PullKind::kTable);
  }

  rt::Task<Pulled<>> prepare(broker::Partition* partition) override {
    const storage::Log& log = *partition->log();
    const links::CopyNote& note = pull_->target.stored.note;
    const links::Checkpoint& stored = pull_->target.checkpoint;
    const base::Offset own_end = end_of_epoch(log, stored.own_epoch);
    if (own_end < stored.own_end) {
      context_->loop->mark("imports lost here");
      context_->log.write(
          base::LogLevel::kWarn,
          "link {link} reads {topic}-{partition} again, since the log here has lost records",
          {context_->link.name, pull_->target.source_name, pull_->target.id.partition});
    }
    const links::Checkpoint from = links::resume_from(stored, note, own_end);
    if (from.last.end >= committed_.last.end) committed_ = from;
    imports_ = UnionImports(*pull_);
    pending_ = committed_;
    pull_->advance(committed_.last);
    if (context_->kind == PullKind::kTable) {
      pull_->target.table->stale = true;
      takes_own_ = true;
    } else if (pull_->target.peer_origins.size() == 1) {
      // What other regions have passed on would say nothing about how far this link has read.
      const links::BatchFingerprint imported = imported_of(log, pull_->target.peer_origin(), note);
      if (imported.end > pull_->last.end ||
          (imported.end == pull_->last.end && !pull_->last.identifies())) {
        pull_->advance(imported);
      }
    }
    // All up to a stop is committed here, and the checkpoint may be older.
    if (const std::optional<links::Stop>& stop = note.stop; stop && own_end >= stored.own_end) {
      if (links::is_loss(stop->kind) && stop->to.end >= pull_->last.end) pull_->advance(stop->to);
    }
    note_committed(log);
    // The link has begun at the source's oldest records, and has stored no progress since.
    if (context_->kind == PullKind::kUnion && pull_->last.end == base::Offset(0) &&
        note.owed_from > base::Offset(0) && note.skips.empty()) {
      pull_->delay_ms = INT64_MAX;
    }
    pull_->read_before = {};
    const bool is_whole = context_->kind != PullKind::kUnion || committed_.has_all_origins ||
                          pull_->last.end == base::Offset(0);
    pull_->origins = is_whole ? Origins::kAll : Origins::kUnknown;
    co_return {};
  }

  rt::Task<Pulled<>> take(links::Batches batches, const FetchedData* data) override {
    broker::Partition* partition = pull_->writable();
    if (partition == nullptr) co_return try_again();
    if (pull_->origins == Origins::kSomeMissing) co_return read_again();
    if (!batches.empty()) {
      const record::BatchHeader newest = batches.back().header();
      if (pull_->target.table != nullptr && links::has_holes(batches, pull_->cursor))
        pull_->target.table->compacted_at = context_->loop->wall_now();
      std::vector<links::AbortedFrom> aborted;
      if (const auto& told = data->aborted_transactions) aborted = links::aborted_from(*told);
      links::keep_committed(batches, std::move(aborted));
      if (context_->kind == PullKind::kUnion) {
        CO_TRY(co_await imports_.append_missing(partition, std::move(batches)));
        const bool is_timed = newest.max_timestamp > base::Timestamp(0);
        pull_->delay_ms = is_timed ? context_->loop->wall_now() - newest.max_timestamp : 0;
      } else {
        drop_own_writes(batches, *partition->log());
        if (!batches.empty()) CO_TRY(co_await import_winners(std::move(batches)));
      }
      links::BatchFingerprint last = links::BatchFingerprint::of(newest);
      ends_with_import_ = record::Origin::of(newest).has_value();
      // An import proves nothing about the source's own records before it.
      if (ends_with_import_) last.checksum = -1;
      pull_->advance(last);
      partition = pull_->writable();
      if (partition != nullptr) note_committed(*partition->log());
    }
    if (pull_->cursor < pull_->source_end) co_return {};
    takes_own_ = false;
    // After an old import the source may be filling, and get more of that age.
    if (!ends_with_import_) pull_->delay_ms = 0;
    co_return {};
  }

  // What was written here since the last fetch, and is merged below the source's start, lies in the
  // gap. If that fills the gap, the source's clients have written nothing there.
  rt::Task<Pulled<std::optional<bool>>> can_pass_gap(storage::Log* log,
                                                     const links::Batches* first) override {
    const links::SourcePartitionInfo& shown = pull_->check.shown;
    base::Offset from = pending_.own_end;
    if (context_->kind != PullKind::kUnion || pending_.last.end != pull_->last.end ||
        pull_->target.dispute.end() > base::Offset(0) ||
        (from == base::Offset(0) && pull_->last.end > from)) {
      co_return std::nullopt;
    }
    const bool is_all = first->empty() || first->back().header().next_offset() >= shown.end;
    base::Offset upto = is_all ? pull_->check.merged : from;
    for (const record::BatchView& batch : *first) {
      const record::BatchHeader& copy = batch.header();
      if (copy.producer_id != pull_->target.own_origin) continue;
      upto = links::origin_of(copy, {}).end -
             (copy.next_offset() - std::max(copy.base_offset, shown.start));
      break;
    }
    std::int64_t left = shown.start - pull_->last.end;
    from = std::max(from, log->log_start_offset());
    for (int reads = 0; from < upto && upto - from >= left && reads < kCountReadsMax; ++reads) {
      const links::Batches read =
          CO_TRY(co_await read_own(pull_, log, &from, log->high_watermark(), true));
      for (const record::BatchView& batch : read) {
        const record::BatchHeader& own = batch.header();
        if (own.base_offset >= upto || record::Origin::of(own)) continue;
        left -= std::min(own.next_offset(), upto) - own.base_offset;
      }
    }
    co_return left == 0 ? std::optional(true) : std::nullopt;
  }

  void report(const broker::Partition& partition, links::PullReport& told) override {
    if (!pull_->prepared) return;
    if (pull_->writable() != nullptr) note_committed(*partition.log());
    told.position = committed_.last.end;
    // No epoch is stored before its witness.
    const bool witnessed = pull_->intended().witness == pull_->target.stored.note.witness;
    links::Checkpoint checkpoint = committed_;
    checkpoint.has_all_origins = context_->kind == PullKind::kUnion &&
                                 pull_->origins == Origins::kAll &&
                                 committed_.last.end >= pull_->read_before.end;
    if (!witnessed) checkpoint = pull_->target.checkpoint;
    checkpoint.complete_at = links::coarse_time(checkpoint.complete_at,
                                                partition.log()->options().retention_time.count());
    told.checkpoint = checkpoint.text();
  }

 private:
  // The stored checkpoint stays until the link has reached it, so a rollback repeats nothing.
  Pulled<> read_again() {
    context_->log.write(
        base::LogLevel::kInfo,
        "link {link} reads {topic}-{partition} again, for the records of a former region",
        {context_->link.name, pull_->target.source_name, pull_->target.id.partition});
    pull_->origins = Origins::kAll;
    pull_->read_before = pull_->last;
    pull_->advance({});
    pending_ = committed_ = {.rejoins = committed_.rejoins};
    return try_again();
  }

  void drop_own_writes(links::Batches& batches, const storage::Log& log) const {
    std::erase_if(batches, [&](const record::BatchView& batch) {
      if (batch.header().producer_id != pull_->target.own_origin) return false;
      // The log here may have lost a write that the peer has, and the tables would never agree.
      return !takes_own_ || links::origin_of(batch.header(), {}).end <= log.log_start_offset();
    });
  }

  // What compaction may hide of the writes that a table has had.
  links::CompactedPast compacted_past(const storage::Log& log) {
    Table& table = *pull_->target.table;
    if (std::exchange(table.cleaned_upto, log.cleaned_upto()) != log.cleaned_upto())
      table.compacted_at = context_->loop->wall_now();
    links::CompactedPast past{.until = table.compacted_at};
    const base::ProducerId origin = pull_->target.peer_origin();
    const logstate::ProducerEntry* entry = log.producers().find(origin);
    for (std::size_t i = 0; entry != nullptr && i < entry->batch_count(); ++i) {
      const logstate::BatchMetadata& batch = entry->batch(i);
      if (batch.last_offset >= log.cleaned_upto()) break;
      past.peer_end = record::Origin::of(origin, entry->epoch, batch.first_sequence()).end;
      past.imported_at = batch.last_offset;
    }
    return past;
  }

  void note_committed(const storage::Log& log) {
    if (log.high_watermark() < pending_.own_end) return;
    committed_ = pending_;
    // With an earlier position, this time would make the next leader take an expiry for a trim.
    pending_.complete_at = pull_->complete_at;
    if (pull_->last != committed_.last) {
      pending_.last = pull_->last;
      pending_.own_end = log.end_offset();
      pending_.own_epoch =
          log.epoch_for_offset(log.end_offset() - 1).value_or(base::kNoLeaderEpoch);
    }
    if (log.high_watermark() >= pending_.own_end) committed_ = pending_;
  }

  rt::Task<Pulled<>> import_winners(links::Batches batches) {
    const std::shared_ptr<Table> table = pull_->target.table;
    ASSERT(table != nullptr);
    ASSERT(table->epoch == pull_->target.epoch);
    Pulled<links::Judged> judged = try_again(kLeaderChanged);
    {
      const auto turn = co_await table->turn.lock();
      broker::Partition* partition = pull_->writable();
      if (partition != nullptr) {
        const broker::Partition::Use use(*partition);
        judged = co_await judge_in_turn(partition, &batches);
      }
      if (!judged || table->window->narrowed()) table->window->forget();
    }
    if (!judged) co_return std::unexpected(std::move(judged.error()));
    co_return co_await keep_losers(std::move(judged->losers));
  }

  rt::Task<Pulled<links::Judged>> judge_in_turn(broker::Partition* partition,
                                                const links::Batches* batches) {
    storage::Log* log = partition->log();
    if (log->producers().has_open_transactions()) {
      co_return try_again("It waits for a transaction that began before the topic was merged.");
    }
    base::Timestamp oldest(INT64_MAX);
    base::Timestamp newest(0);
    for (const record::BatchView& batch : *batches) {
      const base::Timestamp time = links::version_of(batch.header(), {}).time;
      oldest = std::min(oldest, time);
      newest = std::max(newest, time);
    }
    // Each local write would get a later time still, and so would spread that clock's error.
    if (const std::int64_t ahead = newest - context_->loop->time_bounds().latest;
        ahead > partition->config().timestamp_after_max.count()) {
      co_return halted("The source has records whose time is " + std::to_string(ahead / 1000) +
                       " s ahead of this broker's clock. Correct the clocks; raise the topic's "
                       "message.timestamp.after.max.ms to take the records now.");
    }
    if (context_->link.is_on(wire::link_setting::kConflicts))
      pull_->target.table->window->keep_history();
    CO_TRY(co_await open_window(pull_->target.table.get(), log, oldest));
    // Most of the log is read while clients write, and only the rest while they wait.
    CO_TRY(co_await scan_to_end(log, batches));
    co_await broker::Partition::Copies(*partition).wait_for_turn(partition->take_append_ticket());
    Pulled<links::Judged> judged = co_await append_winners(partition, batches);
    broker::Partition::Copies(*partition).end_turn();
    co_return judged;
  }

  rt::Task<Pulled<links::Judged>> append_winners(broker::Partition* partition,
                                                 const links::Batches* batches) {
    CO_TRY(co_await scan_to_end(partition->log(), batches));
    const base::Offset end = pull_->target.table->window->scanned_to();
    auto judge = [window = pull_->target.table->window, imports = *batches,
                  terms = pull_->import_parameters(*partition),
                  past = compacted_past(*partition->log())] {
      return window->judge(imports, terms, past);
    };
    links::Judged judged = CO_TRY(co_await unpacking(context_->loop, batches, std::move(judge)));
    // A marker takes no turn.
    if (pull_->writable() != partition || partition->log()->end_offset() != end)
      co_return try_again(kLeaderChanged);
    CO_TRY(pull_->append(*partition, std::move(judged.winners)));
    co_return judged;
  }

  // To where the log ends now.
  rt::Task<Pulled<>> scan_to_end(storage::Log* log, const links::Batches* imports) {
    const std::shared_ptr<links::VersionWindow> window = pull_->target.table->window;
    const base::Offset end = log->end_offset();
    const std::uint64_t past = log->past_changes();
    while (window->scanned_to() < end) {
      base::Offset upto = window->scanned_to();
      const links::Batches batches = CO_TRY(co_await read_own(pull_, log, &upto, end, true));
      if (log->past_changes() != past) co_return try_again(kLogChanged);
      auto scanned =
          co_await unpacking(context_->loop, &batches,
                             [window, own = batches, upto, origin = pull_->target.own_origin] {
                               return window->scan(own, upto, origin);
                             });
      if (scanned && !window->narrowed() && window->size() > pull_->target.table->keys_max) {
        context_->loop->mark("version window narrowed");
        scanned =
            co_await unpacking(context_->loop, imports,
                               [window, wanted = *imports, peer = pull_->target.peer_origin()] {
                                 return window->narrow_to(wanted, peer);
                               });
      }
      if (!scanned) co_return try_again(scanned.error());
    }
    if (pull_->writable() == nullptr) co_return try_again(kLeaderChanged);
    co_return {};
  }

  // Before the cursor moves on: after a failure the same records lose again, so none is missed.
  rt::Task<Pulled<>> keep_losers(std::vector<record::StoredBatch> losers) {
    if (losers.empty()) co_return {};
    context_->loop->mark("conflict kept");
    const base::TopicName name(links::conflict_topic_name(pull_->target.source_name.view()));
    const base::PartitionIndex index = pull_->target.id.partition;
    const auto refused = [&](const std::string& why) {
      if (client::Cluster* cluster = context_->own->get()) cluster->mark_stale(name);
      return try_again("Its losing writes cannot be written to " + name.value() + ": " + why);
    };
    // Pulls go on whatever the manager plans, and anybody may create a topic of that name.
    const broker::ImagePtr image = context_->replicas->image();
    const config::Values& settings = image->configs(metadata::ResourceType::kTopic, name.view());
    if (links::read_state(settings).conflicts_of != pull_->target.source_name.view()) {
      co_return refused("the link has not created it");
    }
    client::Cluster* cluster = context_->own->get();
    if (cluster == nullptr) co_return refused("this broker is fenced");
    const auto info = co_await cluster->topic(name);
    if (!info) co_return refused(info.error().message);
    const auto at = static_cast<std::size_t>(index.value());
    if (at >= info->partitions.size()) co_return refused("it has too few partitions");
    for (const record::StoredBatch& batch : losers) {
      wire::ProduceRequest request;
      request.transactional_id.reset();
      request.acks = -1;
      request.timeout_ms = std::chrono::seconds(10);
      request.topic_data.emplace_back().name = name;
      auto& data = request.topic_data.back().partition_data.emplace_back();
      data.index = index;
      batch.append_to(data.records.emplace());
      const auto response = co_await cluster->call_broker<wire::ProduceResponse>(
          info->partitions[at].leader, std::move(request), kProduceByNameVersion);
      if (!response) co_return refused(response.error().message);
      wire::ErrorCode error = wire::ErrorCode::kUnknownServerError;
      for (const auto& topic : response->responses) {
        for (const auto& partition : topic.partition_responses) error = partition.error_code;
      }
      if (error != wire::ErrorCode::kNone) co_return refused(wire::to_string(error));
    }
    co_return {};
  }

  Pull* pull_;
  PullContext* context_;
  bool takes_own_ = false;  // a table takes back its own writes, until it has all of its peer
  bool ends_with_import_ = false;  // what was last fetched
  links::Checkpoint pending_;      // committed once the high watermark has reached its own_end
  links::Checkpoint committed_;
  UnionImports imports_;
};

}  // namespace

std::unique_ptr<Sink> make_merge_sink(Pull& pull) { return std::make_unique<MergeSink>(pull); }

}  // namespace moldau::linker
