// Knows which strays and files of dropped records the data directories have, and removes the files
// that expire.
#include <algorithm>
#include <chrono>
#include <utility>

#include "rt/sleep.h"
#include "storage/internal/dirs/storage_state.h"
#include "storage/internal/log/log_files.h"

namespace moldau::storage::internal {
namespace {

constexpr base::Duration kDroppedLookInterval = std::chrono::seconds(1);
constexpr std::uint64_t kLooksForUnconfirmed = 60;
constexpr std::size_t kFewDropped = 100;
// A start knows a file's age only by the wall clock, which may be wrong.
constexpr base::Duration kUnconfirmedKeptAfterStart = std::chrono::days(1);

base::Duration time_left_at_start(base::Timestamp modified, base::Timestamp now) {
  const std::int64_t most = std::chrono::floor<base::Milliseconds64>(kUnconfirmedKeptFor).count();
  const base::Milliseconds64 age(std::clamp<std::int64_t>(now - modified, 0, most));
  return std::max<base::Duration>(kUnconfirmedKeptFor - age, kUnconfirmedKeptAfterStart);
}

}  // namespace

rt::Task<bool> StorageState::list_dropped(std::size_t index, bool at_start) {
  const std::string& directory = directories[index]->path();
  const auto files = co_await loop().disk().list_files(directory);
  if (!files) co_return false;
  std::map<std::string, WatchedFile> found;
  for (const rt::FileEntry& file : *files) {
    auto records = parse_dropped_file_name(file.name);
    if (!records) continue;
    WatchedFile watched{.records = std::move(*records)};
    if (const auto known = states[index]->dropped.find(file.name);
        known != states[index]->dropped.end()) {
      watched.expires = known->second.expires;
    } else if (watched.records.keep == Keep::kUnconfirmed) {
      watched.expires =
          loop().now() + (at_start ? time_left_at_start(file.info.modified, loop().wall_now())
                                   : kUnconfirmedKeptFor);
    }
    found.emplace(file.name, std::move(watched));
  }
  states[index]->dropped = std::move(found);
  const auto entries = co_await loop().disk().list(directory);
  if (!entries) co_return false;
  states[index]->strays.clear();
  for (const rt::DirectoryEntry& entry : *entries) {
    // A staged fork goes by itself.
    if (entry.is_directory && entry.name.ends_with("-stray") &&
        !entry.name.ends_with("-fork-stray")) {
      states[index]->strays.push_back(entry.name);
    }
  }
  co_return true;
}

// A directory may have very many entries, so it is listed only when a file has come or gone.
rt::Task<> StorageState::watch_dropped(std::size_t index) {
  const std::string& directory = directories[index]->path();
  std::map<std::string, WatchedFile>& known = states[index]->dropped;
  std::optional<std::uint64_t> listed;
  std::uint64_t looks = 0;
  do {
    bool changed = listed != files_dropped;
    // Failovers of many partitions leave many unconfirmed files, and nobody waits for their end.
    const std::vector<std::string>& strays = states[index]->strays;
    const bool looks_at_all =
        looks++ % kLooksForUnconfirmed == 0 || known.size() + strays.size() <= kFewDropped;
    for (std::size_t i = 0; looks_at_all && !changed && i < strays.size(); ++i) {
      changed = !co_await loop().disk().info(directory + "/" + strays[i]);
    }
    for (auto& [name, file] : known) {
      if (!looks_at_all && file.records.keep == Keep::kUnconfirmed) continue;
      const std::string path = directory + "/" + name;
      if (loop().now() >= file.expires) {
        file.expires = loop().now() + kUnconfirmedKeptAfterStart;  // Should the removal fail.
        tell_if_left(loop(), path, co_await loop().disk().remove(path));
      }
      changed = changed || !co_await loop().disk().info(path);
    }
    const std::uint64_t count = files_dropped;
    if (changed && co_await list_dropped(index, !listed)) listed = count;
  } while (outage_of(index) == nullptr &&
           co_await rt::sleep_for(loop(), kDroppedLookInterval, scope.token()));
}

}  // namespace moldau::storage::internal
