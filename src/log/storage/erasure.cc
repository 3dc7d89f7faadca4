#include "storage/erasure.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/core.h>

#include "base/key_hashes.h"
#include "base/planted.h"
#include "base/result.h"
#include "record/outline_reader.h"
#include "rt/call.h"
#include "rt/work.h"
#include "storage/aside_file.h"
#include "storage/internal/cleaner/dirty_range.h"
#include "storage/internal/dirs/storage_state.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/tier_state.h"
#include "storage/key_files.h"

namespace moldau::storage {
namespace {

// A name of this length may have lost the end of its topic.
constexpr std::size_t kShortenedNameBytes = 255;
// What one request reads of the files of dropped records. The next one goes on from there.
constexpr std::uint64_t kDroppedSearchBytesMax = std::uint64_t{32} << 20;

// Compaction does not see a tombstone that the log start has passed, so all below it has to go.
ErasureGoal following_start(const internal::LogState& log, const ErasureGoal& goal) {
  return {.start = std::max(goal.start, std::min(log.log_start, goal.end)), .end = goal.end};
}

// A batch that reaches from below the log start into the log has to be compacted too.
base::Offset erased_upto(const internal::LogState& log, const ErasureGoal& goal) {
  if (goal.start <= base::Offset(0) || log.segments.empty()) return goal.end;
  const base::Offset first = std::max(log.log_start, log.segments.front()->base_offset);
  return std::max(goal.end, std::min(first + 1, log.end));
}

// Why no run of compaction can serve the goal now; empty if one can.
std::string erasure_barrier(const internal::LogState& log, const ErasureGoal& goal) {
  if (log.failed()) return log.failure->message;
  if (log.end < goal.end || log.log_start < goal.start) {
    return fmt::format("it has the offsets {} to {}, and its leader had {} to {}",
                       log.log_start.value(), log.end.value(), goal.start.value(),
                       goal.end.value());
  }
  if (!log.options->cleanup_compact || log.options->compaction_suspended ||
      log.options->protected_age.count() > 0 || internal::has_remote_part(log)) {
    return "the topic's settings allow no compaction";
  }
  if (log.uncleanable) return "its compaction has failed; the broker's log has the error";
  if (log.committer->space().full() || log.store->loop->now() < log.cleaning_put_off) {
    return "its disk has no room for a compacted segment";
  }
  return {};
}

std::string erasure_delay(const internal::LogState& log, base::Offset upto) {
  if (log.cleaning) return "it is being compacted";
  if (const auto open = log.log->first_unstable_offset(); open && *open < upto) {
    return fmt::format("a transaction that began at offset {} has not ended", open->value());
  }
  if (log.move != nullptr) return "it is being moved to another data directory";
  if (log.options->follows && log.compaction.limits().compacted_upto < upto) {
    return "it waits for its leader's compaction";
  }
  if (log.options->min_compaction_lag.count() > 0) {
    return "its compaction waits, perhaps for min.compaction.lag.ms";
  }
  if (log.options->backup_cut_age.count() > 0 && log.producers != nullptr &&
      log.producers->commits_end() > base::Offset(0)) {
    return "a tiered topic with transactions is compacted only after moldau.tier.sync.ms, which "
           "--wait must outlast";
  }
  return "it waits for the broker's cleaner";
}

// Any other file counts, so that a kind of file that is added later is never overlooked.
bool has_no_records(const rt::FileEntry& file) {
  using namespace internal;
  const std::string_view name = file.name;
  const auto has = [name](std::string_view part) { return name.contains(part); };
  return file.info.size == 0 || name.starts_with("moldau.") ||
         std::ranges::any_of(
             std::array{kOffsetIndexSuffix, kTimeIndexSuffix, kTxnIndexSuffix, kKeyRunSuffix,
                        kProducerSnapshotSuffix, kLeaderEpochName, kPartitionMetadataName},
             has);
}

// Whether the comparison with another replica has ended, and has kept the file or directory.
bool is_kept(const internal::StorageState& state, const std::string& path) {
  for (const auto& directory : state.states) {
    for (auto at = directory->aside.lower_bound(path);
         at != directory->aside.end() && at->first.starts_with(path); ++at) {
      if (at->second->standing.stays) return true;
    }
  }
  return false;
}

// One look at the files of one topic.
struct FileSearch {
  [[nodiscard]] FileKin kin_of(std::string_view name, std::string_view partition) const {
    const auto parsed = parse_directory_name(partition);
    if (!parsed) return FileKin::kStranger;
    const base::TopicName& named = parsed->partition.topic;
    const bool is_own = named == topic || (name.size() == kShortenedNameBytes &&
                                           topic.view().starts_with(named.view()));
    return is_own ? FileKin::kErased : others(named);
  }
  void add(std::string_view path, std::string_view what, bool lasting = false) {
    left.push_back({.reason = fmt::format("{} {}", path, what), .lasting = lasting});
  }
  rt::Task<bool> remove_if_due(std::string path, bool is_directory);
  rt::Task<> sync(std::string path);
  rt::Task<> search_log(std::string path, bool cleaning);
  rt::Task<> search_dropped(std::string path);
  rt::Task<> clear_copy(std::string path);
  rt::Task<> search_directory(std::string path);

  rt::Loop* loop;
  const internal::StorageState* state;
  DroppedSearch dropped;
  base::TopicName topic;
  KinOfName others;
  DiskErasure::OpenLogs logs;
  bool syncs = false;
  std::set<std::string> due = {};  // what waits for file.delete.delay.ms
  std::vector<LeftFile> left = {};
  std::shared_ptr<const base::KeyHashes> keys = nullptr;  // once a file needs them
  std::uint64_t read_bytes = 0;
};

rt::Task<bool> FileSearch::remove_if_due(std::string path, bool is_directory) {
  if (!due.contains(path)) co_return false;
  rt::Disk& disk = loop->disk();
  const auto removed = co_await (is_directory ? disk.remove_tree(path) : disk.remove(path));
  co_return !internal::tell_if_left(*loop, path, removed);
}

rt::Task<> FileSearch::sync(std::string path) {
  if (!syncs) co_return;
  const auto synced = co_await loop->disk().sync_directory(path);
  if (!synced) add(path, "cannot be synced: " + synced.error().to_string());
}

rt::Task<> FileSearch::search_log(std::string path, bool cleaning) {
  const auto files = co_await loop->disk().list_files(path);
  if (!files) co_return add(path, "cannot be listed: " + files.error().to_string());
  for (const rt::FileEntry& file : *files) {
    const std::string file_path = path + "/" + file.name;
    if (co_await remove_if_due(file_path, false) || has_no_records(file)) continue;
    if (internal::offset_of_file(file.name, internal::kLogSuffix)) continue;
    // A run writes only records that the log has.
    if (cleaning && file.name.ends_with(internal::kCleanedSuffix)) continue;
    const bool damaged = file.name.ends_with(internal::kDamagedSuffix);
    add(file_path,
        damaged ? "keeps damaged records. Remove it when you no longer need them"
                : "is no segment of its log, and may have records",
        damaged);
  }
  co_await sync(std::move(path));
}

// Nearly every change of a leader leaves such a file. It may be the last copy of other records.
rt::Task<> FileSearch::search_dropped(std::string path) {
  if (keys == nullptr) {
    keys = std::make_shared<base::KeyHashes>(dropped.salt, dropped.key_hashes.span());
  }
  const auto name = [&](std::string_view what) {
    add(path,
        fmt::format("keeps records that a replica has dropped, and {}. Remove it when you no "
                    "longer need them",
                    what),
        is_kept(*state, path));
  };
  std::uint64_t& searched = (*dropped.searched)[path];
  while (read_bytes < kDroppedSearchBytesMax) {
    auto read = co_await read_aside(loop, path, searched);
    if (!read) co_return name("cannot be searched: " + read.error().message);
    if (read->batches.empty()) co_return;
    const auto found = co_await rt::run_work(
        *loop,
        [keys = keys, batches = std::move(read->batches)] { return has_value_of(*keys, batches); });
    if (!found) co_return name("cannot be searched: " + found.error().message);
    if (*found) co_return name("has a value of one of the keys");
    read_bytes += read->end - std::exchange(searched, read->end);
  }
  add(path, "is being searched for the keys");
}

// No read of the copy shows what its retention or compaction has just removed.
rt::Task<> FileSearch::clear_copy(std::string path) {
  const std::string inside = path + "/";
  bool removed = false;
  for (auto at = due.lower_bound(inside); at != due.end() && at->starts_with(inside); ++at) {
    if (!co_await remove_if_due(*at, false)) add(*at, "cannot be removed");
    removed = true;
  }
  if (!co_await remove_if_due(path, true) && removed) co_await sync(std::move(path));
}

rt::Task<> FileSearch::search_directory(std::string path) {
  const auto entries = co_await loop->disk().list(path);
  if (!entries) co_return add(path, "cannot be listed: " + entries.error().to_string());
  for (const rt::DirectoryEntry& entry : *entries) {
    const auto records = parse_dropped_file_name(entry.name);
    const FileKin kin = kin_of(entry.name, records ? records->partition : entry.name);
    if (kin == FileKin::kStranger) continue;
    const std::string entry_path = path + "/" + entry.name;
    if (records) {
      co_await search_dropped(entry_path);
    } else if (kin == FileKin::kCopy) {
      co_await clear_copy(entry_path);
    } else if (const auto log = logs.find(entry_path); log != logs.end()) {
      co_await search_log(entry_path, log->second);
    } else if (!co_await remove_if_due(entry_path, true)) {
      add(entry_path,
          entry.name.ends_with("-stray")
              ? "was set aside. Remove it when you no longer need its records"
              : "is no replica that is in use, and may have records",
          is_kept(*state, entry_path + "/"));
    }
  }
  co_await sync(std::move(path));
}

rt::Task<std::vector<std::string>> due_paths_of(LogStore* store) {
  co_return store->paths_awaiting_deletion();
}

rt::Task<std::uint64_t> hurry_wipe_of(internal::Journal* journal) {
  if (base::planted(base::PlantedBug::kJournalTakenForWiped)) co_return 0;
  co_return journal->hurry_wipe();
}

rt::Task<bool> has_wiped(const internal::Journal* journal, std::uint64_t wipe) {
  co_return journal->is_wiped(wipe);
}

}  // namespace

record::Result<bool> has_value_of(const base::KeyHashes& keys,
                                  const std::vector<record::BatchView>& batches) {
  record::CodecContexts contexts;
  for (const record::BatchView& batch : batches) {
    TRY(batch.check_crc());
    if (batch.header().attributes.control()) continue;
    auto reader =
        TRY(record::OutlineReader::open(batch, contexts, record::OutlineReader::Keys::kWanted));
    record::RecordView record;
    while (TRY(reader.next(record))) {
      if (record.key && record.value && keys.contains(*record.key)) return true;
    }
  }
  return false;
}

bool LogErasure::has_reached(const ErasureGoal& goal) const {
  const internal::LogState& log = *log_->state_;
  return log.prepared && !log.failed() && !log.changing_past() && log.log_start >= goal.start &&
         !internal::has_remote_part(log) &&
         internal::is_clean(log, following_start(log, goal).start, goal.end);
}

ErasureProgress LogErasure::hurry(const ErasureGoal& asked, base::Offset leader_offset) const {
  internal::LogState& log = *log_->state_;
  const ErasureGoal goal = following_start(log, asked);
  ErasureProgress progress{.compacted = has_reached(goal), .cleaning = log.cleaning};
  const auto waits = [&progress](std::string why) {
    if (!progress.compacted) progress.obstacle = std::move(why);
    return progress;
  };
  if (std::string barrier = erasure_barrier(log, goal); !barrier.empty()) {
    return waits(std::move(barrier));
  }
  const bool leads = !log.options->follows;
  if (leads && leader_offset < base::Offset(0)) return waits("its followers roll their logs first");
  const base::Offset upto =
      std::max(erased_upto(log, goal), leads ? std::min(leader_offset, log.end) : goal.end);
  if (progress.compacted && (!leads || internal::is_clean(log, goal.start, leader_offset))) {
    return progress;
  }
  if (!log.segments.empty() && log.active().base_offset < upto) {
    if (const auto rolled = log_->roll(); !rolled) return waits(rolled.error().message);
  }
  log.hurried.upto = std::max(log.hurried.upto, upto);
  log.hurried.start = std::max(log.hurried.start, goal.start);
  const auto next =
      std::ranges::lower_bound(log.segments, upto, {}, &internal::Segment::base_offset);
  if (next != log.segments.end() && !progress.compacted)
    progress.segment_end = (*next)->base_offset;
  return waits(erasure_delay(log, std::max(upto, progress.segment_end)));
}

bool DiskErasure::wake_cleaners() const {
  if (!state_->scope.stop_requested()) state_->scope.spawn(state_->clean_all_due());
  return state_->cleaners > 0;
}

rt::Task<std::vector<LeftFile>> DiskErasure::clear_files(base::TopicName topic, OpenLogs logs,
                                                         bool syncs, DroppedSearch dropped,
                                                         KinOfName others) const {
  rt::Loop& loop = state_->loop();
  FileSearch search{.loop = &loop,
                    .state = state_,
                    .dropped = std::move(dropped),
                    .topic = std::move(topic),
                    .others = std::move(others),
                    .logs = std::move(logs),
                    .syncs = syncs};
  for (const auto& store : state_->stores) {
    auto paths = co_await rt::call(loop, store->loop(), due_paths_of(store.get()));
    std::ranges::move(paths, std::inserter(search.due, search.due.end()));
  }
  for (const internal::LeftOut& directory : state_->left_out) {
    search.add(directory.path, "is offline: " + directory.cause.message, true);
  }
  for (std::size_t i = 0; i < state_->directories.size(); ++i) {
    const std::string& path = state_->directories[i]->path();
    if (const Error* cause = state_->outage_of(i); cause != nullptr) {
      search.add(path, "is offline: " + cause->message, true);
    } else {
      co_await search.search_directory(path);
    }
  }
  co_return std::move(search.left);
}

rt::Task<DiskErasure::Wipes> DiskErasure::hurry_wipes() const {
  Wipes wipes;
  for (const auto& directory : state_->states) {
    internal::Journal& journal = directory->journal;
    wipes.push_back(co_await rt::call(state_->loop(), journal.loop(), hurry_wipe_of(&journal)));
  }
  co_return wipes;
}

rt::Task<std::vector<LeftFile>> DiskErasure::unwiped(Wipes wipes) const {
  std::vector<LeftFile> left;
  for (std::size_t i = 0; i < state_->states.size(); ++i) {
    if (!state_->states[i]->for_partitions || state_->outage_of(i) != nullptr) continue;
    const internal::Journal& journal = state_->states[i]->journal;
    if (i < wipes.size() &&
        co_await rt::call(state_->loop(), journal.loop(), has_wiped(&journal, wipes[i]))) {
      continue;
    }
    left.push_back({.reason = fmt::format("{}/{} is not wiped yet", state_->directories[i]->path(),
                                          internal::kJournalName)});
  }
  co_return left;
}

}  // namespace moldau::storage
