// Data directories that go offline while the node runs.
#include "rt/call.h"
#include "storage/internal/dirs/storage_state.h"

namespace moldau::storage::internal {

// Everything of it stops; its files stay as they are, for the next start.
rt::Task<> StorageState::take_offline(std::size_t index) {
  const DataDirectory* directory = directories[index].get();
  states[index]->outage_told = true;
  std::size_t partitions = 0;
  for (const auto& store : stores) {
    partitions += co_await rt::call(loop(), store->loop(), store->take_offline(directory));
  }
  Journal& journal = states[index]->journal;
  co_await rt::call(loop(), journal.loop(), journal.stand_still());
  loop().mark("directory offline");
  if (failure().has_value()) co_return;  // The node says so as it ends.
  LOG_ERROR(loop().log(), "storage",
            "{error}; its {partitions} partitions are not served, those of other directories are. "
            "Restart the node once the disk is well; or take the directory out of log.dirs, which "
            "gives up what it holds",
            outage_of(index)->message, partitions);
}

std::optional<std::string> StorageState::failure() const {
  constexpr std::string_view kRemedy = ". Start the node again once the disk is well";
  if (const Error* offline = outage_of(metadata_index); offline != nullptr) {
    return offline->message + "; the node cannot go on without the metadata log in it" +
           std::string(kRemedy);
  }
  const Error* last = nullptr;
  for (std::size_t i = 0; i < directories.size(); ++i) {
    if (!states[i]->for_partitions) continue;
    last = outage_of(i);
    if (last == nullptr) return std::nullopt;
  }
  if (last == nullptr) return std::nullopt;  // It has none yet.
  return last->message + "; no data directory is left" + std::string(kRemedy);
}

}  // namespace moldau::storage::internal
