// Checkpoints, retention, and the clean stop.
#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/result.h"
#include "rt/call.h"
#include "rt/call_all.h"
#include "rt/sleep.h"
#include "storage/internal/dirs/storage_state.h"

namespace moldau::storage::internal {

namespace {

constexpr CheckpointFiles kAllCheckpoints{
    .recovery_points = true, .high_watermarks = true, .log_starts = true, .cleaned = true};

}  // namespace

// --- Checkpoints --------------------------------------------------------------------------------

// The recovery points of all logs in the directory; what was found at start stands for logs that
// nobody has opened.
rt::Task<Checkpoints> StorageState::collect(std::size_t index) {
  Checkpoints all;
  const auto put = [](OffsetCheckpoint& into, const base::TopicPartition& partition,
                      std::optional<base::Offset> offset) {
    if (offset.has_value()) into[partition] = *offset;
  };
  for (const auto& [partition, found] : directories[index]->partitions()) {
    if (!found.gaps_above) put(all.recovery_points, partition, found.recovery_point);
    put(all.high_watermarks, partition, found.high_watermark);
    put(all.log_starts, partition, found.log_start_offset);
    put(all.cleaned, partition, found.cleaned_upto);
  }
  const DataDirectory* directory = directories[index].get();
  for (const auto& store : stores) {
    const auto left = co_await rt::call(loop(), store->loop(), store->left(directory));
    for (const base::TopicPartition& partition : left) {
      all.recovery_points.erase(partition);
      all.high_watermarks.erase(partition);
      all.log_starts.erase(partition);
      all.cleaned.erase(partition);
    }
  }
  for (const auto& store : stores) {
    const auto offsets = co_await rt::call(loop(), store->loop(), store->offsets(directory));
    for (const LogOffsets& log : offsets) {
      if (log.partition.to_string() == kMetadataLogName) {
        // All else follows from its files, which are read whole.
        all.high_watermarks[log.partition] = log.high_watermark;
        continue;
      }
      all.recovery_points[log.partition] = log.recovery_point;
      all.high_watermarks[log.partition] = log.high_watermark;
      all.log_starts.erase(log.partition);
      if (log.log_start > base::Offset(0)) all.log_starts[log.partition] = log.log_start;
      all.cleaned.erase(log.partition);
      if (log.cleaned_upto >= base::Offset(0)) all.cleaned[log.partition] = log.cleaned_upto;
    }
  }
  co_return all;
}

rt::Task<Result<void>> StorageState::write_file(std::size_t index, std::string_view name,
                                                std::string content) {
  std::string& written = states[index]->written[std::string(name)];
  if (written == content) co_return Result<void>();
  const std::string path = directories[index]->path() + "/" + std::string(name);
  const auto outcome =
      co_await rt::write_file_atomically(loop().disk(), path, base::SharedBytes::copy_of(content));
  if (!outcome) {
    co_return directories[index]->outage().checked<void>(io_error("write", path, outcome.error()));
  }
  written = std::move(content);
  co_return Result<void>();
}

rt::Task<Result<void>> StorageState::write_checkpoints(std::size_t index, CheckpointFiles files) {
  auto guard = co_await states[index]->mutex.lock();
  co_return co_await write_locked(index, files);
}

rt::Task<Result<void>> StorageState::write_locked(std::size_t index, CheckpointFiles files) {
  if (!states[index]->for_partitions) co_return Result<void>();
  if (const Error* offline = outage_of(index); offline != nullptr) {
    co_return std::unexpected(*offline);
  }
  const Checkpoints all = co_await collect(index);
  // First, since it says where a log may have gaps: the others would take them for lost records.
  if (files.cleaned) {
    CO_TRY(co_await write_file(index, kCleanedName, encode_checkpoint(all.cleaned)));
  }
  if (files.log_starts) {
    CO_TRY(co_await write_file(index, kLogStartName, encode_checkpoint(all.log_starts)));
  }
  if (files.recovery_points) {
    CO_TRY(co_await write_file(index, kRecoveryPointName, encode_checkpoint(all.recovery_points)));
  }
  if (files.high_watermarks) {
    CO_TRY(co_await write_file(index, kHighWatermarkName, encode_checkpoint(all.high_watermarks)));
  }
  co_return Result<void>();
}

// Many logs may ask at once: one write that begins after they asked serves them all.
rt::Task<Result<void>> StorageState::write_offsets(const DataDirectory& directory) {
  const std::size_t index = index_of(directory);
  DirectoryState& state = *states[index];
  const std::uint64_t mine = ++state.writes_requested;
  auto guard = co_await state.mutex.lock();
  if (state.writes_done >= mine) co_return Result<void>();
  const std::uint64_t served = state.writes_requested;
  const auto written = co_await write_locked(index, kAllCheckpoints);
  directory.checkpoints_outdated() = !written.has_value();
  CO_TRY(written);
  state.writes_done = served;
  co_return Result<void>();
}

// A crash may have come after a partition's removal and before its checkpoints went: whoever has
// the name next must not inherit them. And what a replay learnt must not go with its regions.
rt::Task<Result<void>> StorageState::clean_checkpoints(std::size_t index) {
  // Without a journal, this file tells a directory that crashed from a wiped one (DirectoryLoss).
  const bool needs_first = options.sync != LogSync::kAck &&
                           directories[index]->partitions().empty() &&
                           !co_await loop().disk().info(directories[index]->path() + "/" +
                                                        std::string(kRecoveryPointName));
  // By this file a later start tells that the node has run, with its metadata log elsewhere. So the
  // name of that log must be durable first.
  const bool is_new = index != metadata_index && directories[index]->partitions().empty() &&
                      !co_await loop().disk().info(directories[index]->path() + "/" +
                                                   std::string(kHighWatermarkName));
  if (is_new) CO_TRY(co_await directories[metadata_index]->make_durable());
  if (needs_first || directories[index]->checkpoints_name_others_ ||
      states[index]->checkpoints_behind) {
    co_return co_await write_checkpoints(index, kAllCheckpoints);
  }
  if (is_new) co_return co_await write_checkpoints(index, {.high_watermarks = true});
  co_return Result<void>();
}

rt::Task<> StorageState::checkpoint_every(base::Duration interval, CheckpointFiles files) {
  while (co_await rt::sleep_for(loop(), interval, scope.token())) {
    for (std::size_t i = 0; i < directories.size(); ++i) {
      const auto written = co_await write_checkpoints(i, files);
      if (!written && !written.error().offline) {
        LOG_ERROR(loop().log(), "storage", "{}", written.error().message);
      }
    }
  }
}

rt::Task<> StorageState::in_stores_every(base::Duration interval, StoreWork work) {
  while (co_await rt::sleep_for(loop(), interval, scope.token())) {
    for (const auto& store : stores) {
      co_await rt::call(loop(), store->loop(), (*store.*work)());
    }
  }
}

bool StorageState::awaits_settings() {
  const auto& is_current = options.store.has_current_settings;
  return is_current && !is_current(loop().now());
}

// After a pause of the machine, the timers fire before the session is renewed. Leaders remove
// nothing then, so a pass that was `put_off` is repeated as soon as they may.
rt::Task<bool> StorageState::await_next_pass(base::Duration interval, bool put_off) {
  constexpr base::Duration kRetry = std::chrono::seconds(1);
  const base::Instant due = loop().now() + interval;
  const base::Duration step = put_off ? std::min(interval, kRetry) : interval;
  do {
    if (!co_await rt::sleep_for(loop(), step, scope.token())) co_return false;
  } while (loop().now() < due && awaits_settings());
  co_return true;
}

rt::Task<> StorageState::keep_applying_retention() {
  for (bool put_off = false; co_await await_next_pass(options.retention_interval, put_off);) {
    put_off = awaits_settings();
    for (const auto& store : stores) {
      co_await rt::call(loop(), store->loop(), store->apply_retention());
    }
  }
}

rt::Task<> StorageState::watch_removed_logs() {
  constexpr base::Duration kPeriod = std::chrono::seconds(5);
  while (co_await rt::sleep_for(loop(), kPeriod, scope.token())) co_await stop_removed_logs();
}

// One listing serves all loops that have written since the last.
rt::Task<> StorageState::stop_removed_logs() {
  for (const auto& directory : directories) {
    std::vector<StoreState*> written;
    for (const auto& store : stores) {
      StoreState& state = *store->state_;
      if (state.committer_for(*directory).take_was_written()) written.push_back(&state);
    }
    if (written.empty()) continue;
    const auto entries = co_await loop().disk().list(directory->path());
    if (!entries) continue;  // Whoever needs the disk reports it.
    for (StoreState* store : written) {
      co_await rt::call(loop(), *store->loop, store->stop_removed_logs(directory.get(), *entries));
    }
  }
}

// Directories that were renamed away before the last stop.
rt::Task<> StorageState::delete_leftovers(std::size_t index) {
  if (!directories[index]->to_delete().empty()) loop().mark("crash during topic deletion");
  for (const std::string& path : directories[index]->to_delete()) {
    if (scope.stop_requested() || outage_of(index) != nullptr) co_return;
    const auto removed = co_await loop().disk().remove_tree(path);
    if (!removed) {
      LOG_WARN(loop().log(), "storage", "cannot remove {path}: {error}", path,
               removed.error().to_string());
    }
  }
}

// --- The clean stop -----------------------------------------------------------------------------

rt::Task<std::optional<base::TopicPartition>> StorageState::not_recovered(std::size_t index) {
  const DataDirectory* directory = directories[index].get();
  if (directory->clean_shutdown().has_value()) co_return std::nullopt;
  auto partitions = directory->partitions();
  for (const auto& store : stores) {
    const auto opened = co_await rt::call(loop(), store->loop(), store->left(directory));
    for (const base::TopicPartition& partition : opened) partitions.erase(partition);
  }
  for (const auto& [partition, found] : partitions) {
    // A metadata log that was moved to another directory lies where it was.
    if (partition.to_string() != kMetadataLogName) co_return partition;
  }
  co_return std::nullopt;
}

// On the store's loop. Yields the directories where a log could not be closed.
rt::Task<std::vector<const DataDirectory*>> StorageState::close_store(LogStore& store) {
  auto failed = co_await store.close_all();
  co_await store.stop();
  co_return failed;
}

rt::Task<Result<void>> StorageState::close(base::BrokerEpoch broker_epoch) {
  for (const auto& state : states) {
    co_await rt::call(loop(), state->journal.loop(), state->journal.end_waits());
  }
  for (const auto& store : stores) {
    co_await rt::call(loop(), store->loop(), store->end_cleaning());
  }
  co_await stop_removed_logs();
  co_await scope.stop_and_join();
  if (started) co_await file_times.update();
  rt::CallAll<std::vector<const DataDirectory*>> closing(loop());
  for (const auto& store : stores) closing.add(store->loop(), close_store(*store));
  std::vector<const DataDirectory*> failed;
  for (const auto& here : co_await closing) failed.insert(failed.end(), here.begin(), here.end());
  Result<void> outcome;
  for (std::size_t i = 0; i < directories.size(); ++i) {
    Result<void> closed;
    if (const Error* offline = outage_of(i); offline != nullptr) {
      closed = std::unexpected(*offline);
    } else if (std::ranges::count(failed, directories[i].get()) > 0) {
      closed = error(ErrorCode::kKafkaStorageError,
                     directories[i]->path() + " could not be closed cleanly");
    }
    Journal& journal = states[i]->journal;
    const auto unrecovered = co_await not_recovered(i);
    const bool clean = closed.has_value() && !unrecovered.has_value();
    const auto sealed = co_await rt::call(loop(), journal.loop(), journal.seal(clean));
    if (closed && !sealed) closed = std::unexpected(sealed.error());
    if (closed && unrecovered.has_value()) {
      LOG_WARN(loop().log(), "storage",
               "{directory} was not recovered whole before this stop ({partition} is left): the "
               "next start does that",
               directories[i]->path(), unrecovered->to_string());
      closed = co_await write_checkpoints(i, kAllCheckpoints);
    } else if (closed) {
      closed = co_await close_directory(i, broker_epoch);
    }
    if (closed) continue;
    outcome = closed;
    if (states[i]->outage_told) continue;
    LOG_ERROR(loop().log(), "storage", "{error}; the next start recovers", closed.error().message);
  }
  co_return outcome;
}

rt::Task<Result<void>> StorageState::close_directory(std::size_t index,
                                                     base::BrokerEpoch broker_epoch) {
  if (!states[index]->for_partitions) co_return Result<void>();
  CO_TRY(co_await write_checkpoints(index, kAllCheckpoints));
  const std::string path = directories[index]->path() + "/" + std::string(kCleanShutdownName);
  const std::string marker =
      "{\"version\":0,\"brokerEpoch\":" + std::to_string(broker_epoch.value()) + "}";
  const auto written =
      co_await rt::write_file_atomically(loop().disk(), path, base::SharedBytes::copy_of(marker));
  if (!written) co_return io_error("write", path, written.error());
  co_return Result<void>();
}

rt::Task<> StorageState::hurry_deferred_writes() {
  for (const auto& store : stores) {
    co_await rt::call(loop(), store->loop(), store->hurry_deferred_writes());
  }
}

}  // namespace moldau::storage::internal
