// Logs whose directory somebody removes while the node runs. A write to a file without a name
// succeeds, so only a look at the data directory shows it.
#include <algorithm>
#include <string>
#include <vector>

#include "storage/internal/store_state.h"
#include "storage/log_store.h"

namespace moldau::storage {

rt::Task<> LogStore::stop_removed_logs() {
  for (const auto& committer : state_->committers) {
    if (committer->take_was_written()) co_await stop_removed_logs_in(&committer->directory());
  }
}

rt::Task<> LogStore::stop_removed_logs_in(const DataDirectory* directory) {
  rt::Disk& disk = state_->loop->disk();
  const auto entries = co_await disk.list(directory->path());
  if (!entries) co_return;  // Whoever needs the disk reports it.
  const auto has_files = [&](const internal::LogState& log) {
    return &log.committer->directory() == directory && log.directory_exists && !log.closing() &&
           !log.failed();
  };
  std::vector<internal::LogKey> unlisted;
  for (const auto& [key, log] : state_->logs) {
    if (has_files(*log->state_) && !std::ranges::binary_search(*entries, key.second.to_string(), {},
                                                               &rt::DirectoryEntry::name)) {
      unlisted.push_back(key);
    }
  }
  bool stopped_one = false;
  for (const internal::LogKey& key : unlisted) {
    const auto at = state_->logs.find(key);
    if (at == state_->logs.end() || !has_files(*at->second->state_)) continue;
    internal::LogState& log = *at->second->state_;
    const internal::UseOfLog use(log);
    // It may have been made since the listing.
    const auto info = co_await disk.info(log.path);
    if (info || info.error().code != rt::IoErrorCode::kNotFound || !has_files(log)) continue;
    state_->stats.lost_offsets += static_cast<std::uint64_t>(log.durable_end - log.log_start);
    log.fail(error(ErrorCode::kKafkaStorageError, "somebody has removed " + log.path +
                                                      " with the records below offset " +
                                                      std::to_string(log.durable_end.value()))
                 .error());
    stopped_one = true;
  }
  if (!stopped_one) co_return;
  // They tell the next start which offsets are taken.
  const auto written = co_await state_->write_checkpoints(*directory);
  if (!written && !written.error().offline) {
    LOG_ERROR(state_->loop->log(), "storage", "{}", written.error().message);
  }
}

}  // namespace moldau::storage
