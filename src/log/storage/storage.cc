#include "storage/storage.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/result.h"
#include "rt/call.h"
#include "storage/internal/dirs/storage_state.h"

namespace moldau::storage {

using internal::DirectoryState;
using internal::StorageState;

Storage::Storage(std::unique_ptr<StorageState> state) : state_(std::move(state)) {}
Storage::~Storage() = default;

rt::Task<Result<std::unique_ptr<Storage>>> Storage::open(rt::Loops loops, StorageOptions options) {
  auto state = std::make_unique<StorageState>(loops, std::move(options));
  CO_TRY(co_await state->open_directories());
  CO_TRY(state->check_identities());
  co_await state->file_times.load(state->directories[state->metadata_index]->path());
  co_await state->make_stores();
  co_return std::unique_ptr<Storage>(new Storage(std::move(state)));
}

const std::vector<std::unique_ptr<DataDirectory>>& Storage::directories() const {
  return state_->directories;
}
std::vector<DirectorySpace> Storage::space() const {
  std::vector<DirectorySpace> all;
  for (std::size_t i = 0; i < state_->directories.size(); ++i) {
    const internal::SpaceBudget& space = *state_->states[i]->space;
    const Error* offline = state_->outage_of(i);
    all.push_back({.path = state_->directories[i]->path(),
                   .offline = offline == nullptr ? std::string() : offline->message,
                   .free_bytes = space.free_bytes(),
                   .reserve_bytes = space.reserve_bytes(),
                   .enough_bytes = space.enough_bytes(),
                   .full = space.full()});
  }
  for (const internal::LeftOut& out : state_->left_out) {
    all.push_back({.path = out.path, .offline = out.cause.message});
  }
  return all;
}
std::vector<DroppedFile> Storage::dropped_files() const {
  std::vector<DroppedFile> all;
  for (std::size_t i = 0; i < state_->directories.size(); ++i) {
    for (const auto& [name, file] : state_->states[i]->dropped) {
      all.push_back({.path = state_->directories[i]->path() + "/" + name, .records = file.records});
    }
  }
  return all;
}
std::vector<std::shared_ptr<AsideFile>> Storage::aside_files() const {
  std::vector<std::shared_ptr<AsideFile>> all;
  for (std::size_t i = 0; i < state_->directories.size(); ++i) {
    if (state_->outage_of(i) != nullptr) continue;
    for (const auto& [path, file] : state_->states[i]->aside) all.push_back(file);
  }
  return all;
}
void Storage::aside_files_changed() { ++state_->files_dropped; }
std::vector<OwedDeletion> Storage::owed_deletions() const {
  std::vector<OwedDeletion> all;
  for (std::size_t i = 0; i < state_->directories.size(); ++i) {
    const std::string folder = state_->directories[i]->path() + "/";
    if (state_->states[i]->journal.wipe_is_late(state_->loop().now())) {
      all.push_back({.path = folder + std::string(internal::kJournalName),
                     .cause = "the journal is not wiped yet, because its disk is slow or fails"});
    }
    for (const std::string& name : state_->states[i]->strays) {
      all.push_back(
          {.path = folder + name,
           .cause =
               "the directory was set aside, and stays unless an in-sync replica has its records"});
    }
  }
  return all;
}
DataDirectory& Storage::metadata_directory() const {
  return *state_->directories[state_->metadata_index];
}
const std::string& Storage::cluster_id() const { return state_->cluster_id; }
LogStore& Storage::store(std::size_t loop_index) const { return *state_->stores[loop_index]; }

Result<DataDirectory*> Storage::place(const LogSpec& spec, const ReplicaOrigin& origin) const {
  return state_->place(spec, origin);
}

std::optional<std::string> Storage::failure() const { return state_->failure(); }

DataDirectory* Storage::find_directory(const base::DirectoryId& id) const {
  const auto at =
      std::ranges::find_if(state_->directories, [&](const auto& one) { return one->id() == id; });
  return at == state_->directories.end() ? nullptr : at->get();
}

DataDirectory* Storage::working_directory(std::string_view path) const {
  const auto at = std::ranges::find_if(state_->directories,
                                       [&](const auto& one) { return one->path() == path; });
  const bool works = at != state_->directories.end() && (*at)->outage().cause() == nullptr;
  return works ? at->get() : nullptr;
}

rt::Task<Result<Log*>> Storage::open_metadata_log(LogOptions options, LogListener* listener) {
  const LogSpec spec{.partition = {base::TopicName("__cluster_metadata"), base::PartitionIndex(0)},
                     .topic_id = base::kMetadataTopicId,
                     .options = options,
                     .is_metadata = true};
  co_return co_await store(0).open(metadata_directory(), spec, listener);
}

rt::Task<Result<std::vector<JournalOutcome>>> Storage::recover(JournalEvidence evidence) {
  // A recovery writes to segments before any other node has seen this machine's clock.
  const bool writes = std::ranges::any_of(state_->directories, [](const auto& one) {
    return !one->clean_shutdown() && !one->partitions().empty();
  });
  if (writes) co_await state_->file_times.update();
  std::vector<JournalOutcome> outcomes;
  for (std::size_t i = 0; i < state_->directories.size(); ++i) {
    auto outcome =
        state_->directories[i]->outage().checked(co_await state_->recover_directory(i, evidence));
    if (outcome) {
      outcomes.push_back(std::move(*outcome));
    } else if (state_->outage_of(i) == nullptr || state_->failure().has_value()) {
      co_return std::unexpected(outcome.error());
    }
  }
  co_await state_->settle_missing();
  co_await state_->tell_apart_same_names();
  co_return std::move(outcomes);
}

void Storage::start() {
  StorageState& state = *state_;
  for (std::size_t i = 0; i < state.directories.size(); ++i) {
    if (state.outage_of(i) != nullptr) continue;
    state.scope.spawn(state.start_journal(i));
    state.scope.spawn(state.delete_leftovers(i));
    state.scope.spawn(state.watch_space(i));
    state.scope.spawn(state.watch_dropped(i));
  }
  state.scope.spawn(state.file_times.watch(state.scope.token()));
  const StorageOptions& options = state.options;
  state.scope.spawn(
      state.checkpoint_every(options.recovery_point_interval, {.recovery_points = true}));
  state.scope.spawn(state.checkpoint_every(options.high_watermark_interval,
                                           {.high_watermarks = true, .cleaned = true}));
  state.scope.spawn(state.checkpoint_every(options.log_start_interval, {.log_starts = true}));
  constexpr base::Duration kIdleFilesPeriod = std::chrono::seconds(60);
  constexpr base::Duration kFlushPeriod = std::chrono::milliseconds(500);
  state.scope.spawn(state.keep_applying_retention());
  state.scope.spawn(state.in_stores_every(kIdleFilesPeriod, &LogStore::close_idle_files));
  state.scope.spawn(state.watch_removed_logs());
  if (options.sync == LogSync::kOs) {
    state.scope.spawn(state.in_stores_every(kFlushPeriod, &LogStore::flush_due));
  }
  state.started = true;
  state.start_cleaners();
}

void Storage::set_cleaner(const CleanerOptions& options) {
  if (!state_->options.cleaner.has_value()) return;
  state_->options.cleaner = options;
  if (state_->started && !state_->scope.stop_requested()) state_->start_cleaners();
}

void Storage::set_move_rate(std::int64_t bytes_per_second) {
  state_->move_rate.bytes_per_second = static_cast<double>(bytes_per_second);
}

void Storage::set_deferring(bool on) {
  if (state_->deferring == on) return;
  state_->deferring = on;
  if (!on && !state_->scope.stop_requested()) state_->scope.spawn(state_->hurry_deferred_writes());
}

void Storage::set_cordoned(const std::vector<std::string>& paths) { state_->set_cordoned(paths); }

// Epochs up to this one do not count against the journals at the next start.
rt::Task<Result<void>> Storage::raise_quorum_epoch(base::LeaderEpoch epoch) {
  const auto can_do_without = [this](std::size_t index) {
    return state_->outage_of(index) != nullptr && index != state_->metadata_index;
  };
  for (std::size_t i = 0; i < state_->states.size(); ++i) {
    if (can_do_without(i)) continue;
    internal::Journal& journal = state_->states[i]->journal;
    auto raised =
        co_await rt::call(state_->loop(), journal.loop(), journal.raise_quorum_epoch(epoch));
    if (!raised && !can_do_without(i)) co_return raised;
  }
  co_return Result<void>();
}

rt::Task<Result<void>> Storage::close(base::BrokerEpoch broker_epoch) {
  co_return co_await state_->close(broker_epoch);
}

}  // namespace moldau::storage
