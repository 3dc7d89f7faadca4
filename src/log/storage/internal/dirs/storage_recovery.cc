// Opening the directories, and what becomes of their journals.
#include <algorithm>
#include <set>
#include <utility>

#include "base/planted.h"
#include "base/result.h"
#include "rt/call.h"
#include "storage/dropped_files.h"
#include "storage/internal/dirs/storage_state.h"
#include "storage/internal/log/log_files.h"
#include "storage/journaled_batches.h"

namespace moldau::storage::internal {

namespace {

// The disk does not let the directory open, and not for a reason that passes. What is wrong with
// its content, or that it is not there, is for the operator to decide.
bool may_be_left_out(const Error& error) {
  if (!error.io.has_value()) return false;
  switch (error.io->code) {
    case rt::IoErrorCode::kNotFound:
    case rt::IoErrorCode::kNoSpace:
    case rt::IoErrorCode::kTooManyFiles:
      return false;
    default:
      return true;
  }
}

// Null unless a process that never wrote this journal has registered with its directory since.
const Registration* later_registration(const JournalHeader& header,
                                       const JournalEvidence& evidence) {
  const Registration* registration = evidence.last_owner(header.directory_id);
  const bool is_later =
      registration != nullptr && registration->incarnation != header.incarnation &&
      std::ranges::count(header.earlier_incarnations, registration->incarnation) == 0 &&
      registration->epoch > header.broker_epoch;
  return is_later ? registration : nullptr;
}

// A journal that must not be replayed may still have the last copy of acknowledged batches. They go
// to the kind of file that moldau check reports.
rt::Task<Result<void>> keep_journaled_batches(rt::Loop* loop, std::string directory) {
  rt::Disk& disk = loop->disk();
  const JournaledBatches all = CO_TRY(co_await read_journaled_batches(&disk, directory));
  for (const auto& [segment, batches] : all) {
    base::ByteChain bytes;
    for (const auto& [position, batch] : batches) bytes.append(batch.bytes());
    const base::SharedBytes content = bytes.flatten();
    const record::BatchHeader last = batches.rbegin()->second.header();
    const DroppedRecords records{.partition = rt::parent_of(segment),
                                 .first = batches.begin()->second.header().base_offset,
                                 .last = last.last_offset()};
    const std::string log = directory + "/" + records.partition;
    const base::TopicId topic = CO_TRY(co_await read_topic_id(disk, log));
    const std::uint32_t history =
        dropped_history(topic, last.partition_leader_epoch, content.size());
    const std::string path = directory + "/" + dropped_file_name(records, history);
    // That name may be too long for the suffix of a temporary file.
    const std::string unfinished = log + "/dropped.tmp";
    auto written = co_await rt::replace_file(disk, unfinished, content);
    if (written) written = co_await disk.rename(unfinished, path);
    if (written) written = co_await disk.sync_directory(directory);
    if (!written) co_return io_error("write", path, written.error());
    LOG_WARN(loop->log(), "storage",
             "the discarded journal has {batches} batches that {segment} lacks. They are not "
             "served, and may have been acknowledged: moldau log dump --records {path} shows them",
             batches.size(), segment, path);
  }
  co_return Result<void>();
}

}  // namespace

rt::Task<Result<void>> StorageState::open_directory(std::string path, bool for_partitions) {
  auto directory = CO_TRY(co_await DataDirectory::open(
      loop(), {.path = path,
               .cluster_id = cluster_id,
               .node_id = options.node_id,
               .is_metadata_directory = path == options.metadata_log_dir}));
  if (cluster_id.empty()) cluster_id = directory->meta().cluster_id.value_or("");
  rt::Loop& journal_loop = *loops[directories.size() % loops.size()];
  const auto space = CO_TRY(co_await open_space(path));
  const JournalOptions journal_options{.directory = path,
                                       .directory_id = directory->id(),
                                       .bytes_max = options.journal_bytes_max,
                                       .space = space.get(),
                                       .outage = &directory->outage(),
                                       .logs_at_once_max = options.store.logs_at_once_max,
                                       .deferring = &deferring};
  auto state = std::make_unique<DirectoryState>(loop(), journal_loop, journal_options, space);
  state->for_partitions = for_partitions;
  CO_TRY(co_await rt::call(loop(), journal_loop, state->journal.open()));
  directory->outage().on_begin([this, index = directories.size()] {
    if (!scope.stop_requested()) scope.spawn(take_offline(index));
  });
  directories.push_back(std::move(directory));
  states.push_back(std::move(state));
  co_return Result<void>();
}

rt::Task<Result<void>> StorageState::open_or_leave_out(std::string path) {
  const auto opened = co_await open_directory(path, true);
  if (opened || path == options.metadata_log_dir || !may_be_left_out(opened.error())) {
    co_return opened;
  }
  left_out.push_back({.path = path, .cause = offline_error(path, opened.error())});
  co_return Result<void>();
}

rt::Task<Result<void>> StorageState::open_directories() {
  cluster_id = options.cluster_id;
  if (options.metadata_log_dir.empty()) options.metadata_log_dir = options.log_dirs.front();
  for (const std::string& path : options.log_dirs) {
    if (path == options.metadata_log_dir) metadata_index = directories.size();
    CO_TRY(co_await open_or_leave_out(path));
  }
  if (directories.empty()) co_return std::unexpected(left_out.front().cause);
  if (std::ranges::count(options.log_dirs, options.metadata_log_dir) == 0) {
    metadata_index = directories.size();
    CO_TRY(co_await open_directory(options.metadata_log_dir, false));
  }
  for (const LeftOut& out : left_out) {
    LOG_ERROR(loop().log(), "storage",
              "{error}; what it holds is not served, other directories are. Restart the node once "
              "the disk is well; or take the directory out of log.dirs, which gives up what it "
              "holds",
              out.cause.message);
  }
  co_return Result<void>();
}

// Two directories with one id are copies of each other.
Result<void> StorageState::check_identities() const {
  std::set<base::DirectoryId> ids;
  for (const auto& directory : directories) {
    if (!ids.insert(directory->id()).second) {
      return error(ErrorCode::kKafkaStorageError,
                   "data directory " + directory->path() + " has directory.id " +
                       directory->id().to_string() + " of another one in log.dirs: one is a copy");
    }
  }
  return {};
}

rt::Task<> StorageState::make_stores() {
  for (rt::Loop* on : loops) {
    std::unique_ptr<LogStore> store(new LogStore(*on, options.store));
    store->state_->checkpoints = this;
    store->state_->move_rate = &move_rate;
    store->state_->deferring = &deferring;
    store->state_->partition_directories = options.log_dirs.size();
    store->state_->file_times = &file_times;
    store->state_->files_dropped = &files_dropped;
    store->state_->producer_table = &producer_table;
    if (recent_bytes.kept_bytes > 0) store->state_->tail_cache.share(recent_bytes);
    producer_table.stores.push_back(store->state_.get());
    for (std::size_t i = 0; i < directories.size(); ++i) {
      store->state_->committers.push_back(std::make_unique<Committer>(
          *store->state_, *directories[i], states[i]->journal, *states[i]->space));
      states[i]->journal.add_participant(*store->state_->committers.back());
    }
    co_await rt::call(loop(), *on, store->start());
    stores.push_back(std::move(store));
  }
}

std::size_t StorageState::index_of(const DataDirectory& directory) const {
  const auto at =
      std::ranges::find_if(directories, [&](const auto& one) { return one.get() == &directory; });
  ASSERT(at != directories.end());
  return static_cast<std::size_t>(at - directories.begin());
}

rt::Task<Result<JournalOutcome>> StorageState::recover_directory(std::size_t index,
                                                                 JournalEvidence evidence) {
  CO_TRY(co_await directories[index]->make_durable());
  CO_TRY(co_await doubt_recovery_points(index, evidence));
  JournalOutcome outcome = CO_TRY(
      co_await rt::call(loop(), states[index]->journal.loop(), recover_one(index, evidence)));
  keep_missing(index);
  CO_TRY(co_await remove_marker(*directories[index]));
  CO_TRY(co_await clean_checkpoints(index));
  directories[index]->log_count().store(std::ssize(directories[index]->partitions()));
  co_return std::move(outcome);
}

// --- The journal's fate -------------------------------------------------------------------------

std::string StorageState::objection(std::size_t index, const JournalEvidence& evidence) const {
  const DataDirectory& directory = *directories[index];
  const JournalHeader& header = *states[index]->journal.found();
  if (header.directory_id != directory.id()) {
    return "it was written for directory " + header.directory_id.to_string();
  }
  if (base::planted(base::PlantedBug::kOldJournalReplayed)) return {};
  if (const Registration* registration = later_registration(header, evidence)) {
    return "this node was registered by another process since, at broker epoch " +
           std::to_string(registration->epoch.value());
  }
  // One that was away or offline did not hear of epochs that the others know.
  base::LeaderEpoch known = header.quorum_epoch;
  for (const auto& state : states) {
    if (state->journal.found()) known = std::max(known, state->journal.found()->quorum_epoch);
  }
  // A broker of Apache Kafka writes the high watermarks as soon as it has opened its partitions.
  const bool opened_by_kafka = !directory.own_high_watermarks_ &&
                               std::ranges::any_of(directory.partitions(), [](const auto& one) {
                                 return one.second.high_watermark.has_value();
                               });
  // A sealed journal has nothing to save, and would vouch for checkpoints that Kafka may empty.
  if (!opened_by_kafka && !header.sealed) known = std::max(known, evidence.excused_epoch);
  if (evidence.quorum_epoch > known) {
    return "the quorum is at epoch " + std::to_string(evidence.quorum_epoch.value()) +
           ", its writer knew " + std::to_string(known.value());
  }
  if (directory.clean_shutdown().has_value() && !header.sealed) {
    return "another process stopped cleanly on this directory since";
  }
  return {};
}

// Recovery takes a gap between segments that lies above the recovery point for lost records. Where
// that point is lost, or somebody else's and older than what was compacted, such a gap may be
// compaction's. The checkpoints must say so before our journal is there, which the next start would
// take for a sign that they are ours: a log that they call cleaned and that has no recovery point
// may have gaps, until it is recovered.
rt::Task<Result<void>> StorageState::doubt_recovery_points(std::size_t index,
                                                           JournalEvidence evidence) {
  DataDirectory& directory = *directories[index];
  const bool foreign =
      !states[index]->journal.found().has_value() || !objection(index, evidence).empty();
  const bool lost = directory.recovery_points_lost_;
  if (directory.partitions_.empty()) co_return Result<void>();
  if (directory.clean_shutdown().has_value() || (!foreign && !lost)) co_return Result<void>();
  for (auto& [name, found] : directory.partitions_) {
    if (lost && !found.cleaned_upto.has_value()) found.cleaned_upto = base::Offset(0);
    found.gaps_above = found.cleaned_upto.has_value();
  }
  co_return co_await write_checkpoints(index, {.recovery_points = true, .cleaned = true});
}

rt::Task<Result<JournalOutcome>> StorageState::recover_one(std::size_t index,
                                                           JournalEvidence evidence) {
  const Journal& journal = states[index]->journal;
  if (!journal.found().has_value()) {
    // Apache Kafka rewrites the high watermarks every few seconds. Where they are still ours, the
    // journal was lost or removed, and they alone tell which records went with it.
    directories[index]->left_by_others_ =
        options.sync != LogSync::kAck || !directories[index]->own_high_watermarks_;
    co_return co_await discard_one(index, evidence, {});
  }
  const std::string reason = objection(index, evidence);
  directories[index]->left_by_others_ = !reason.empty();
  if (journal.found()->sealed) {
    // Nothing counts in it. That it is sealed and nobody came since makes the checkpoints exact.
    directories[index]->stopped_by_us_ = reason.empty() &&
                                         directories[index]->clean_shutdown().has_value() &&
                                         !directories[index]->checkpoints_damaged_;
    co_return co_await discard_one(index, evidence, {});
  }
  if (!reason.empty()) co_return co_await discard_one(index, evidence, reason);
  co_return co_await replay_one(index, evidence);
}

rt::Task<Result<JournalOutcome>> StorageState::discard_one(std::size_t index,
                                                           JournalEvidence evidence,
                                                           std::string reason) {
  Journal& journal = states[index]->journal;
  JournalOutcome outcome{.directory = directories[index]->path(),
                         .discarded = !reason.empty(),
                         .reason = std::move(reason)};
  if (outcome.discarded) {
    LOG_WARN(journal.loop().log(), "storage", "the journal of {directory} is discarded: {reason}",
             outcome.directory, outcome.reason);
    journal.loop().mark("journal discarded");
    // Otherwise Apache Kafka has served here, which it can only where nothing is deferred. The
    // segments then lack what it has truncated or compacted.
    if (options.defers || directories[index]->own_high_watermarks_ ||
        later_registration(*journal.found(), evidence) == nullptr) {
      CO_TRY(co_await keep_journaled_batches(&journal.loop(), outcome.directory));
    }
  }
  CO_TRY(co_await journal.discard(evidence));
  co_return std::move(outcome);
}

rt::Task<Result<JournalOutcome>> StorageState::replay_one(std::size_t index,
                                                          JournalEvidence evidence) {
  Journal& journal = states[index]->journal;
  // The files of all replays stay open together.
  LogStoreOptions limits = options.store;
  limits.open_files_max /= directories.size();
  JournalReplay replay(journal.loop(), journal, *directories[index], limits);
  ReplayOutcome outcome = CO_TRY(co_await replay.run());
  take_over(index, outcome);
  if (outcome.entries > 0) {
    LOG_INFO(journal.loop().log(), "storage",
             "replayed the journal of {directory}: {entries} entries with {bytes} bytes, "
             "{bytes_missing} of them were not in the logs",
             directories[index]->path(), outcome.entries, outcome.bytes, outcome.bytes_written);
    journal.loop().mark("journal replayed");
    if (outcome.bytes_written > 0) journal.loop().mark("journal filled a gap");
  }
  CO_TRY(co_await journal.adopt(evidence, std::move(outcome.adopted)));
  co_return JournalOutcome{.directory = directories[index]->path(),
                           .discarded = false,
                           .reason = {},
                           .entries_replayed = outcome.entries,
                           .bytes_replayed = outcome.bytes};
}

// What the replay learnt about the directory's logs.
void StorageState::take_over(std::size_t index, const ReplayOutcome& outcome) {
  auto& partitions = directories[index]->partitions_;
  // Their id may have been in entries that count no more. With a high watermark they would pass for
  // the damaged files of whatever topic has the name now.
  for (const base::TopicPartition& name : outcome.maybe_removed) {
    partitions.at(name).high_watermark.reset();
    states[index]->checkpoints_behind = true;
  }
  auto& absent = directories[index]->absent_;
  for (const base::TopicPartition& name : outcome.removed) {
    if (!outcome.logs.contains(name)) absent.erase(name);
  }
  for (const auto& [name, log] : outcome.logs) {
    // The journal may have only a part of what the checkpoints know.
    if (log.created && absent.contains(name)) partitions.insert(absent.extract(name));
    if (!log.created && !partitions.contains(name)) continue;
    FoundPartition& found = partitions[name];
    // Until it is in the checkpoints the journal is the only one that knows.
    if (log.log_start.has_value() || log.truncated_to.has_value()) {
      states[index]->checkpoints_behind = true;
    }
    if (log.log_start.has_value()) {
      found.log_start_offset =
          std::max(found.log_start_offset.value_or(*log.log_start), *log.log_start);
    }
    found.journaled_upto = log.journaled_upto;
    if (log.has_id) found.journaled_id = log.key.topic_id;
    if (!log.log_start.has_value() && !log.truncated_to.has_value() && !outcome.damaged) {
      found.journal_region = outcome.adopted.next_region - 1;
    }
    for (auto* known : {&found.recovery_point, &found.cleaned_upto, &found.high_watermark}) {
      if (log.truncated_to.has_value() && known->has_value()) {
        *known = std::min(**known, *log.truncated_to);
      }
    }
  }
}

rt::Task<Result<void>> StorageState::remove_marker(const DataDirectory& directory) {
  if (!directory.clean_shutdown().has_value()) co_return Result<void>();
  const std::string path = directory.path() + "/" + std::string(kCleanShutdownName);
  const auto removed = co_await loop().disk().remove(path);
  if (!removed && removed.error().code != rt::IoErrorCode::kNotFound) {
    co_return io_error("remove", path, removed.error());
  }
  const auto synced = co_await loop().disk().sync_directory(directory.path());
  if (!synced) co_return io_error("sync", directory.path(), synced.error());
  co_return Result<void>();
}

rt::Task<> StorageState::start_journal(std::size_t index) {
  struct Start {
    static rt::Task<> of(Journal& journal, bool writing) {
      journal.start(writing);
      co_return;
    }
  };
  const bool writing = options.sync == LogSync::kAck && states[index]->for_partitions;
  Journal& journal = states[index]->journal;
  co_await rt::call(loop(), journal.loop(), Start::of(journal, writing));
}

}  // namespace moldau::storage::internal
