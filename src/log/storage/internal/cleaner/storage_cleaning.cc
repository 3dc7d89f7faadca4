// Compaction of a node: its cleaners take one log after the other, the dirtiest first, whichever
// loop it lives on.
#include <algorithm>
#include <chrono>
#include <utility>

#include "rt/call.h"
#include "storage/internal/cleaner/cleaning.h"
#include "storage/internal/dirs/storage_state.h"

namespace moldau::storage::internal {

namespace {

// log.cleaner.backoff.ms may be 0.
constexpr base::Duration kBackoffMin = std::chrono::milliseconds(10);

std::size_t cleaners_of(const CleanerOptions& options) {
  return std::max(options.threads, std::size_t{1});
}

CleanerShare share_of_one(const CleanerOptions& options,
                          const std::atomic<double>& bytes_per_second) {
  const std::size_t cleaners = cleaners_of(options);
  return {
      .keys_max = OffsetMap::keys_in(options.dedupe_bytes / cleaners, options.dedupe_load_factor),
      // One half reads, the other writes.
      .chunk_bytes = std::max(options.io_buffer_bytes / cleaners / 2, std::size_t{1}),
      .bytes_per_second = &bytes_per_second};
}

}  // namespace

rt::Task<Result<void>> StorageState::write_recovery_point(const DataDirectory& directory,
                                                          base::TopicPartition partition,
                                                          base::Offset upto) {
  const std::size_t index = index_of(directory);
  const std::string& written = states[index]->written[std::string(kRecoveryPointName)];
  if (find_offset_in(written, partition) >= upto) co_return Result<void>();
  co_return co_await write_checkpoints(index, {.recovery_points = true});
}

rt::Task<Result<void>> StorageState::write_cleaned(const DataDirectory& directory) {
  co_return co_await write_checkpoints(index_of(directory), {.cleaned = true});
}

void StorageState::start_cleaners() {
  if (!options.cleaner.has_value()) return;
  cleaner_bytes_per_second.store(
      options.cleaner->io_bytes_per_second / static_cast<double>(cleaners_of(*options.cleaner)),
      std::memory_order_relaxed);
  for (; cleaners < options.cleaner->threads; ++cleaners) scope.spawn(run_cleaner());
}

rt::Task<> StorageState::run_cleaner() {
  for (bool put_off = false; cleaners <= options.cleaner->threads;) {
    const base::Duration pause = std::max<base::Duration>(options.cleaner->backoff, kBackoffMin);
    if (!co_await await_next_pass(pause, put_off)) break;
    put_off = awaits_settings();
    co_await clean_all_due();
  }
  --cleaners;
}

// An erasure starts this too, in the place of a cleaner that pauses.
rt::Task<> StorageState::clean_all_due() {
  if (busy_cleaners >= cleaners) co_return;
  ++busy_cleaners;
  while (!scope.stop_requested() && co_await clean_dirtiest()) {
  }
  --busy_cleaners;
}

// False when there is nothing to do now.
rt::Task<bool> StorageState::clean_dirtiest() {
  LogStore* where = nullptr;
  std::optional<DirtyLog> dirtiest;
  for (const auto& store : stores) {
    auto dirty = co_await rt::call(loop(), store->loop(), store->find_dirtiest());
    if (!dirty.has_value() || (dirtiest.has_value() && dirty->ratio <= dirtiest->ratio)) continue;
    dirtiest = std::move(dirty);
    where = store.get();
  }
  if (where == nullptr) co_return false;
  co_return co_await rt::call(
      loop(), where->loop(),
      where->clean(*dirtiest, share_of_one(*options.cleaner, cleaner_bytes_per_second)));
}

}  // namespace moldau::storage::internal
