// The part of Puller that imports into a merged topic: each record once, and into a table only what
// is newer than the key's value there.
#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "linker/puller.h"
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
constexpr std::size_t kScanBytes = std::size_t{1} << 20;
// A window that is further behind the log's end may be cheaper to begin anew.
constexpr std::int64_t kWindowGapMax = 10'000;
constexpr std::int16_t kProduceByNameVersion = 12;
constexpr std::string_view kLeaderChanged = "Its leader here has changed.";
constexpr std::string_view kLogChanged = "Its log here has changed while it was read.";

// How far the log has the records of that origin, since it last rejoined.
links::Mark imported_of(const storage::Log& log, base::ProducerId origin,
                        const links::CopyNote& note) {
  const logstate::ProducerEntry* entry = log.producers().find(origin);
  if (entry == nullptr || entry->last_batch() == nullptr ||
      entry->last_batch()->last_offset < note.rejoined.own_end ||
      base::planted(base::PlantedBug::kImportedTwice)) {
    return {};
  }
  const logstate::BatchMetadata& batch = *entry->last_batch();
  const base::Offset end = record::Origin::of(origin, entry->epoch, batch.first_sequence()).end;
  const std::int64_t span = std::int64_t{batch.offset_delta} + 1;
  // An import that lacks the beginning of its batch may have another time.
  const bool whole = end - span >= note.owed_from;
  return links::Mark::of_import(end, span, whole ? batch.timestamp : base::kNoTimestamp);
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
rt::Task<std::string> open_window(Table* table, storage::Log* log, base::Timestamp oldest) {
  links::VersionWindow& window = *table->window;
  if (std::exchange(table->stale, false)) window.forget();
  const bool usable = window.reaches_back_to(oldest) && window.size() <= table->keys_max;
  base::Offset first = log->end_offset();
  if (usable && first - window.scanned_to() < kWindowGapMax) co_return "";
  if (oldest == base::Timestamp(0)) {
    first = log->log_start_offset();
  } else {
    const auto found = co_await log->offset_for_timestamp(oldest, first);
    if (!found) co_return found.error().message;
    first = found->value_or(storage::FoundOffset{.offset = first}).offset;
  }
  if (!usable || first > window.scanned_to()) window.begin(oldest, first);
  co_return "";
}

}  // namespace

void Puller::prepare_merge(Pull& pull, const broker::Partition& partition) {
  const storage::Log& log = *partition.log();
  const links::CopyNote& note = pull.target.stored.note;
  const links::Checkpoint& stored = pull.target.checkpoint;
  const base::Offset own_end = end_of_epoch(log, stored.own_epoch);
  if (own_end < stored.own_end) {
    loop_->mark("imports lost here");
    log_.write(base::LogLevel::kWarn,
               "link {link} reads {topic}-{partition} again, since the log here has lost records",
               {link_.name, pull.target.source_name, pull.target.id.partition});
  }
  const links::Checkpoint from = links::resume_from(stored, note, own_end);
  if (from.last.end >= pull.committed.last.end) pull.committed = from;
  pull.held = {};
  pull.presumed = base::Offset(0);
  pull.pending = pull.committed;
  advance(pull, pull.committed.last);
  if (kind_ == PullKind::kTable) {
    pull.target.table->stale = true;
    pull.takes_own = true;
  } else {
    // A table's log also has what others have passed on, which says nothing about this peer's log.
    const links::Mark imported = imported_of(log, terms_for(pull, partition).peer_origin, note);
    if (imported.end > pull.last.end ||
        (imported.end == pull.last.end && !pull.last.identifies())) {
      advance(pull, imported);
    }
  }
  // All up to a stop is committed here, and the checkpoint may be older.
  if (const std::optional<links::Stop>& stop = note.stop; stop && own_end >= stored.own_end) {
    if (links::is_loss(stop->kind) && stop->to.end >= pull.last.end) advance(pull, stop->to);
  }
  note_committed(pull, log);
}

links::ImportTerms Puller::terms_for(const Pull& pull, const broker::Partition& partition) const {
  // Far from an overflow, whatever delete.retention.ms says.
  const std::int64_t kept = std::min(partition.config().delete_retention.count(), INT64_MAX / 2);
  return {.own_origin = pull.target.own_origin,
          .peer_origin = links::origin_id(pull.target.peer_cluster_id, pull.target.source_id),
          .from = pull.cursor,
          .offset = partition.log()->end_offset(),
          .delete_horizon = loop_->time_bounds().stamp + kept,
          .keeps_losers = link_.is_on(wire::link_setting::kConflicts),
          .peer_cluster_id = pull.target.peer_cluster_id};
}

void Puller::note_committed(Pull& pull, const storage::Log& log) {
  if (log.high_watermark() < pull.pending.own_end) return;
  pull.committed = pull.pending;
  if (pull.last == pull.committed.last) return;
  pull.pending.last = pull.last;
  pull.pending.own_end = log.end_offset();
  pull.pending.own_epoch =
      log.epoch_for_offset(log.end_offset() - 1).value_or(base::kNoLeaderEpoch);
  if (log.high_watermark() >= pull.pending.own_end) pull.committed = pull.pending;
}

rt::Task<bool> Puller::take_merged(PullRef pull, links::Batches batches,
                                   std::vector<links::AbortedFrom> aborted) {
  broker::Partition* partition = writable(*pull);
  if (partition == nullptr) {
    retry(*pull);
    co_return false;
  }
  if (batches.empty()) co_return true;
  const links::Mark last = links::Mark::of(batches.back().header());
  links::keep_committed(batches, std::move(aborted));
  std::erase_if(batches, [&](const record::BatchView& batch) {
    if (batch.header().producer_id != pull->target.own_origin) return false;
    // The log here may have lost a write that the peer has, and the tables would never agree.
    const record::Origin origin = links::origin_of(batch.header(), pull->target.own_origin);
    return !pull->takes_own || origin.end <= partition->log()->log_start_offset();
  });
  if (kind_ == PullKind::kUnion) {
    if (!co_await import_missing(pull, std::move(batches))) co_return false;
  } else if (!batches.empty() && !co_await import_winners(pull, std::move(batches))) {
    co_return false;
  }
  advance(*pull, last);
  partition = writable(*pull);
  if (partition != nullptr) note_committed(*pull, *partition->log());
  co_return true;
}

bool Puller::import_all(Pull& pull, const links::Batches& batches) {
  ASSERT(kind_ == PullKind::kUnion);
  broker::Partition& partition = *writable(pull);
  const links::ImportTerms terms = terms_for(pull, partition);
  const links::Mark imported =
      imported_of(*partition.log(), terms.peer_origin, pull.target.stored.note);
  auto judged = links::take_all(batches, terms, imported.end, replicas_->codec_contexts());
  if (!judged) halt(pull, judged.error());
  return judged && append(pull, partition, std::move(judged->winners));
}

rt::Task<bool> Puller::import_winners(PullRef pull, links::Batches batches) {
  const std::shared_ptr<Table> table = pull->target.table;
  ASSERT(table != nullptr);
  ASSERT(table->epoch == pull->target.epoch);
  std::expected<links::Judged, std::string> judged = std::unexpected(std::string(kLeaderChanged));
  {
    const auto turn = co_await table->turn.lock();
    broker::Partition* partition = writable(*pull);
    if (partition != nullptr) {
      const broker::Partition::Use use(*partition);
      judged = co_await judge_in_turn(pull, partition, &batches);
    }
    if (!judged || table->window->narrowed()) table->window->forget();
  }
  if (judged) co_return co_await keep_losers(pull, std::move(judged->losers));
  if (!judged.error().empty()) retry(*pull, judged.error());
  co_return false;
}

// An empty error: the pull has been told already.
rt::Task<std::expected<links::Judged, std::string>> Puller::judge_in_turn(
    PullRef pull, broker::Partition* partition, const links::Batches* batches) {
  storage::Log* log = partition->log();
  if (log->producers().has_open_transactions()) {
    co_return std::unexpected("It waits for a transaction that began before the topic was merged.");
  }
  base::Timestamp oldest(INT64_MAX);
  base::Timestamp newest(0);
  for (const record::BatchView& batch : *batches) {
    const base::Timestamp time = links::version_of(batch.header(), {}).time;
    oldest = std::min(oldest, time);
    newest = std::max(newest, time);
  }
  // Each local write would get a later time still, and so would spread that clock's error.
  if (const std::int64_t ahead = newest - loop_->time_bounds().latest;
      ahead > partition->config().timestamp_after_max.count()) {
    halt(*pull, "The source has records whose time is " + std::to_string(ahead / 1000) +
                    " s ahead of this broker's clock. Correct the clocks; raise the topic's "
                    "message.timestamp.after.max.ms to take the records now.");
    co_return std::unexpected("");
  }
  std::string problem = co_await open_window(pull->target.table.get(), log, oldest);
  // Most of the log is read while clients write, and only the rest while they wait.
  if (problem.empty()) problem = co_await scan_to_end(pull, log, batches);
  if (!problem.empty()) co_return std::unexpected(std::move(problem));
  co_await broker::Partition::Copies(*partition).wait_for_turn(partition->take_append_ticket());
  problem = co_await scan_to_end(pull, log, batches);
  std::expected<links::Judged, std::string> judged = std::unexpected(std::move(problem));
  if (judged.error().empty()) {
    const base::Offset end = pull->target.table->window->scanned_to();
    judged = co_await unpacking(
        loop_, batches,
        [window = pull->target.table->window, imports = *batches,
         terms = terms_for(*pull, *partition)] { return window->judge(imports, terms); });
    // A marker takes no turn.
    if (writable(*pull) != partition || log->end_offset() != end) {
      judged = std::unexpected(std::string(kLeaderChanged));
    }
    if (judged && !append(*pull, *partition, std::move(judged->winners))) {
      judged = std::unexpected("");
    }
  }
  broker::Partition::Copies(*partition).end_turn();
  co_return judged;
}

rt::Task<std::expected<links::Batches, std::string>> Puller::read_own(PullRef pull,
                                                                      storage::Log* log,
                                                                      base::Offset* from,
                                                                      base::Offset end) {
  if (writable(*pull) == nullptr || scope_.stop_requested()) {
    co_return std::unexpected(std::string(kLeaderChanged));
  }
  const base::Offset first = std::max(*from, log->log_start_offset());
  const std::uint64_t past = log->past_changes();
  const auto read =
      co_await log->read_committed({.from = first, .upto = end, .bytes_max = kScanBytes});
  if (!read) co_return std::unexpected(read.error().message);
  // Only in a sound log does an empty read mean that compaction has taken the rest.
  if (log->failure() != nullptr) co_return std::unexpected(log->failure()->message);
  if (log->past_changes() != past || log->end_offset() < end) {
    co_return std::unexpected(std::string(kLogChanged));
  }
  auto batches = links::whole_batches(read->batches);
  if (!batches) co_return std::unexpected("Its log here cannot be read.");
  links::keep_committed(*batches, links::aborted_from(read->aborted));
  *from = read->next_offset > first ? read->next_offset : end;
  co_return batches;
}

// To where the log ends now. Yields the problem, if there is one.
rt::Task<std::string> Puller::scan_to_end(PullRef pull, storage::Log* log,
                                          const links::Batches* imports) {
  const std::shared_ptr<links::VersionWindow> window = pull->target.table->window;
  const base::Offset end = log->end_offset();
  const std::uint64_t past = log->past_changes();
  while (window->scanned_to() < end) {
    base::Offset upto = window->scanned_to();
    const auto batches = co_await read_own(pull, log, &upto, end);
    if (!batches) co_return batches.error();
    if (log->past_changes() != past) co_return std::string(kLogChanged);
    auto scanned = co_await unpacking(
        loop_, &*batches, [window, own = *batches, upto, origin = pull->target.own_origin] {
          return window->scan(own, upto, origin);
        });
    if (scanned && !window->narrowed() && window->size() > pull->target.table->keys_max) {
      loop_->mark("version window narrowed");
      scanned = co_await unpacking(
          loop_, imports, [window, wanted = *imports] { return window->narrow_to(wanted); });
    }
    if (!scanned) co_return scanned.error();
  }
  co_return writable(*pull) == nullptr ? std::string(kLeaderChanged) : "";
}

// Before the cursor moves on: after a failure the same records lose again, so none is missed.
rt::Task<bool> Puller::keep_losers(PullRef pull, std::vector<record::StoredBatch> losers) {
  if (losers.empty()) co_return true;
  loop_->mark("conflict kept");
  const base::TopicName name(links::conflict_topic_name(pull->target.source_name.view()));
  const base::PartitionIndex index = pull->target.id.partition;
  const auto refused = [&](const std::string& why) {
    if (client::Cluster* cluster = own_->get()) cluster->mark_stale(name);
    retry(*pull, "Its losing writes cannot be written to " + name.value() + ": " + why);
    return false;
  };
  // Pulls go on whatever the manager plans, and anybody may create a topic of that name.
  const broker::ImagePtr image = replicas_->image();
  const config::Values& settings = image->configs(metadata::ResourceType::kTopic, name.view());
  if (links::read_state(settings).conflicts_of != pull->target.source_name.view()) {
    co_return refused("the link has not created it");
  }
  client::Cluster* cluster = own_->get();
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
  co_return true;
}

}  // namespace moldau::linker
