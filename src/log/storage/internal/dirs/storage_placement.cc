// In which data directory a log lies, or shall.
#include <algorithm>
#include <utility>

#include "storage/internal/dirs/log_move.h"
#include "storage/internal/dirs/storage_state.h"
#include "storage/internal/log/log_files.h"

namespace moldau::storage::internal {

// Null when no directory has files of it.
Result<DataDirectory*> StorageState::holder_of(const LogSpec& spec,
                                               const ReplicaOrigin& origin) const {
  DataDirectory* holder = nullptr;
  bool certain = false;
  for (std::size_t i = 0; i < directories.size(); ++i) {
    DataDirectory* const directory = directories[i].get();
    if (!states[i]->for_partitions || directory == origin.not_in) continue;
    const auto found = directory->partitions().find(spec.partition);
    if (found == directory->partitions().end() || found->second.outdated) continue;
    if (found->second.doubted) {
      return error(ErrorCode::kKafkaStorageError,
                   "there are two copies of it, and the one beside " +
                       directory->partition_path(spec.partition) +
                       " cannot be read; restart the node once its disk is well");
    }
    const std::optional<base::TopicId>& id = found->second.topic_id;
    if (id.value_or(spec.topic_id) != spec.topic_id) continue;
    if (directory->id() == origin.assigned) return directory;
    if (certain && id) {
      return error(ErrorCode::kKafkaStorageError,
                   "there are two copies of it, " + holder->partition_path(spec.partition) +
                       " and " + directory->partition_path(spec.partition) +
                       ", and the controller knows neither; move the older one out of log.dirs and "
                       "restart the node");
    }
    if (holder != nullptr && !id) continue;
    holder = directory;
    certain = id.has_value();
  }
  return holder;
}

// The topic id of the files there; yields their generation, or nothing when the disk does not tell.
rt::Task<std::optional<std::int64_t>> StorageState::learn_copy(std::size_t index,
                                                               base::TopicPartition name) {
  DataDirectory& directory = *directories[index];
  const std::string path = directory.partition_path(name);
  const auto id = directory.outage().checked(co_await read_topic_id(loop().disk(), path));
  const auto generation = directory.outage().checked(co_await read_generation(loop().disk(), path));
  if (!id || !generation) co_return std::nullopt;
  directory.partitions_.at(name).topic_id = *id;
  co_return *generation;
}

// Of two copies of one log that of the higher generation is the log; equal ones have the same in
// them.
rt::Task<> StorageState::tell_apart(std::size_t one, std::size_t other, base::TopicPartition name) {
  const auto generation = co_await learn_copy(one, name);
  const auto other_generation = co_await learn_copy(other, name);
  FoundPartition& found = directories[one]->partitions_.at(name);
  FoundPartition& other_found = directories[other]->partitions_.at(name);
  if (!generation || !other_generation) {
    found.doubted = true;
    other_found.doubted = true;
  } else if (found.topic_id == other_found.topic_id && *generation != *other_generation) {
    (*generation < *other_generation ? found : other_found).outdated = true;
  }
}

// One of the directories was away when the partition was deleted, and came again, in another one.
rt::Task<> StorageState::tell_apart_same_names() {
  for (std::size_t i = 1; i < directories.size(); ++i) {
    for (std::size_t k = 0; k < i; ++k) {
      for (const auto& [name, found] : directories[i]->partitions()) {
        if (!directories[k]->partitions().contains(name)) continue;
        co_await tell_apart(i, k, name);
      }
    }
  }
}

void StorageState::set_cordoned(const std::vector<std::string>& paths) {
  for (const auto& directory : directories) {
    directory->cordoned_ = std::ranges::find(paths, directory->path()) != paths.end();
  }
}

namespace {

// Whether a new log goes rather to the one than to the other. The controller gives no replica to a
// broker whose directories are all cordoned, but one may be on its way.
bool is_better(const DataDirectory& one, const DataDirectory& other) {
  const auto load = [](const DataDirectory& directory) {
    return std::tuple(directory.cordoned(), directory.near_limit().load(),
                      directory.log_count().load());
  };
  return load(one) < load(other);
}

}  // namespace

// The one that the controller has assigned, else the best, the first of equals.
Result<DataDirectory*> StorageState::choose(const base::DirectoryId& assigned) const {
  DataDirectory* best = nullptr;
  const Error* offline = nullptr;
  for (std::size_t i = 0; i < directories.size(); ++i) {
    DataDirectory* const directory = directories[i].get();
    if (!states[i]->for_partitions) continue;
    if (outage_of(i) != nullptr) {
      offline = outage_of(i);
    } else if (directory->id() == assigned) {
      best = directory;
      break;
    } else if (best == nullptr || is_better(*directory, *best)) {
      best = directory;
    }
  }
  if (best == nullptr) return std::unexpected(*offline);
  ++best->log_count();
  return best;
}

// Whether the controller knows the log in a directory that did not open: then other files of it are
// older.
bool StorageState::is_left_out(const base::DirectoryId& assigned) const {
  if (left_out.empty() || base::is_reserved(assigned)) return false;
  return std::ranges::find(directories, assigned, [](const auto& one) { return one->id(); }) ==
         directories.end();
}

Result<DataDirectory*> StorageState::place(const LogSpec& spec, const ReplicaOrigin& origin) const {
  if (origin.is_new) return choose(origin.assigned);
  const auto holder = holder_of(spec, origin);
  if (!holder || (*holder != nullptr && !is_left_out(origin.assigned))) return holder;
  if (left_out.empty()) return choose(origin.assigned);
  Error away = left_out.front().cause;
  away.message = "the log of " + spec.partition.to_string() +
                 " is in no data directory that works; " + away.message;
  return std::unexpected(std::move(away));
}

}  // namespace moldau::storage::internal
