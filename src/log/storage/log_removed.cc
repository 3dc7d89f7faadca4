// Logs whose directory somebody removes while the node runs. A write to a file without a name
// succeeds, so only a look at the data directory shows it.
#include <algorithm>
#include <string>
#include <vector>

#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

rt::Task<> StoreState::stop_removed_logs(const DataDirectory* directory,
                                         std::span<const rt::DirectoryEntry> entries) {
  const auto has_files = [&](const LogState& log) {
    return &log.committer->directory() == directory && log.directory_exists && !log.closing() &&
           !log.failed();
  };
  std::vector<LogKey> unlisted;
  for (const auto& [key, log] : logs) {
    if (has_files(*log->state_) && !std::ranges::binary_search(entries, key.second.to_string(), {},
                                                               &rt::DirectoryEntry::name)) {
      unlisted.push_back(key);
    }
  }
  bool stopped_one = false;
  for (const LogKey& key : unlisted) {
    const auto at = logs.find(key);
    if (at == logs.end() || !has_files(*at->second->state_)) continue;
    LogState& log = *at->second->state_;
    const UseOfLog use(log);
    // It may have been made since the listing.
    const auto info = co_await loop->disk().info(log.path);
    if (info || info.error().code != rt::IoErrorCode::kNotFound || !has_files(log)) continue;
    stats.lost_offsets += static_cast<std::uint64_t>(log.durable_end - log.log_start);
    log.fail(error(ErrorCode::kKafkaStorageError, "somebody has removed " + log.path +
                                                      " with the records below offset " +
                                                      std::to_string(log.durable_end.value()))
                 .error());
    stopped_one = true;
  }
  if (!stopped_one) co_return;
  // They tell the next start which offsets are taken.
  const auto written = co_await write_checkpoints(*directory);
  if (!written && !written.error().offline) {
    LOG_ERROR(loop->log(), "storage", "{}", written.error().message);
  }
}

}  // namespace moldau::storage::internal
