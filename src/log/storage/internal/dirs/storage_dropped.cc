// Knows which files the data directories have set aside and how much space those take, and removes
// the files that expire.
#include <algorithm>
#include <chrono>
#include <utility>

#include "rt/sleep.h"
#include "storage/aside_file.h"
#include "storage/internal/dirs/storage_state.h"
#include "storage/internal/file_names.h"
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

bool is_nearly_full(const DirectoryState& state) {
  return !state.space->has(0, SpaceUse::kOptional);
}

// The segments of a stray, and the files of damage in any partition's directory.
rt::Task<> list_aside_in(rt::Disk* disk, std::string folder, PartitionDirectoryName name,
                         std::vector<AsideFile>* found) {
  const auto files = co_await disk->list_files(folder);
  if (!files) co_return;  // It was removed meanwhile.
  const bool is_stray = name.kind == PartitionDirectoryKind::kStray;
  base::TopicId topic_id;
  if (is_stray) topic_id = (co_await read_topic_id(*disk, folder)).value_or(topic_id);
  for (const rt::FileEntry& file : *files) {
    const bool is_segment = is_stray && file.name.ends_with(kLogSuffix);
    if (!is_segment && !file.name.ends_with(kDamagedSuffix)) continue;
    found->push_back({.path = folder + "/" + file.name,
                      .kind = is_segment ? AsideFile::Kind::kStray : AsideFile::Kind::kDamaged,
                      .partition = name.partition,
                      .topic_id = topic_id,
                      .bytes = file.info.size});
  }
}

void take_aside(DirectoryState& state, const std::vector<AsideFile>& found) {
  auto known = std::exchange(state.aside, {});
  for (const AsideFile& file : found) {
    const std::shared_ptr<AsideFile>& before = known[file.path];
    const bool is_same = before != nullptr && before->bytes == file.bytes;
    state.aside.emplace(file.path, is_same ? before : std::make_shared<AsideFile>(file));
  }
}

// Marks the files that crowd the disk, and yields the bytes of those that may soon go.
std::uint64_t weigh_aside(const DirectoryState& state) {
  std::uint64_t all = 0;
  for (const auto& [path, file] : state.aside) all += file->bytes;
  const bool crowded = !state.space->has(all, SpaceUse::kOptional);
  std::uint64_t awaited = 0;
  for (const auto& [path, file] : state.aside) {
    if (crowded && !std::exchange(file->crowds, true)) file->standing = {};
    if (!file->standing.stays) awaited += file->bytes;
  }
  return awaited;
}

}  // namespace

rt::Task<bool> StorageState::list_dropped(std::size_t index, bool at_start) {
  const std::string& directory = directories[index]->path();
  const auto files = co_await loop().disk().list_files(directory);
  if (!files) co_return false;
  std::map<std::string, WatchedFile> found;
  std::vector<AsideFile> aside;
  for (const rt::FileEntry& file : *files) {
    auto records = parse_dropped_file_name(file.name);
    if (!records) continue;
    if (const auto name = parse_directory_name(records->partition)) {
      aside.push_back({.path = directory + "/" + file.name,
                       .kind = records->keep == Keep::kCommitted ? AsideFile::Kind::kDropped
                                                                 : AsideFile::Kind::kUnconfirmed,
                       .partition = name->partition,
                       .bytes = file.info.size});
    }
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
  std::vector<std::string> strays;
  for (const rt::DirectoryEntry& entry : *entries) {
    // A staged fork goes by itself.
    if (!entry.is_directory || entry.name.ends_with("-fork-stray")) continue;
    const bool is_stray = entry.name.ends_with("-stray");
    if (is_stray) strays.push_back(entry.name);
    // A look into each log's directory is worth its cost only when space is short.
    if (!is_stray && !is_nearly_full(*states[index])) continue;
    if (const auto name = parse_directory_name(entry.name)) {
      co_await list_aside_in(&loop().disk(), directory + "/" + entry.name, *name, &aside);
    }
  }
  // Replicas that have waited for the space of a file must find it in the budget.
  if (!states[index]->aside.empty()) {
    const std::uint64_t settled = states[index]->space->settled_bytes();
    const auto seen = co_await loop().disk().space(directory);
    if (seen) states[index]->space->look(seen->free_bytes, settled);
  }
  states[index]->strays = std::move(strays);
  take_aside(*states[index], aside);
  co_return true;
}

// A directory may have very many entries, so it is listed only when a file has come or gone.
rt::Task<> StorageState::watch_dropped(std::size_t index) {
  const std::string& directory = directories[index]->path();
  std::map<std::string, WatchedFile>& known = states[index]->dropped;
  std::optional<std::uint64_t> listed;
  std::uint64_t looks = 0;
  bool was_nearly_full = false;
  do {
    const std::uint64_t awaited = directories[index]->awaited_bytes();
    const bool nearly_full = is_nearly_full(*states[index]);
    bool changed =
        std::exchange(was_nearly_full, nearly_full) != nearly_full || listed != files_dropped;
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
    // Other loops may have added to it meanwhile.
    directories[index]->awaited_bytes() += weigh_aside(*states[index]) - awaited;
  } while (outage_of(index) == nullptr &&
           co_await rt::sleep_for(loop(), kDroppedLookInterval, scope.token()));
}

}  // namespace moldau::storage::internal
