#include "storage/directory_loss.h"

#include <algorithm>

#include "storage/internal/journal/journal_format.h"

namespace moldau::storage {
namespace {

base::BrokerEpoch epoch_of_clean_stop(const DataDirectory& directory) {
  return directory.clean_shutdown().value_or(CleanShutdown()).broker_epoch;
}

// A start removes the marker of a clean stop before it registers with the directory.
bool has_outdated_marker(const Storage& storage, const DataDirectory& directory,
                         const Registration* owner) {
  const base::BrokerEpoch stopped = epoch_of_clean_stop(directory);
  if (owner != nullptr && stopped < owner->epoch) return true;
  // A restored metadata log lacks the later registrations, but no run goes without its directory.
  return &directory == &storage.metadata_directory() &&
         std::ranges::any_of(storage.directories(), [stopped](const auto& other) {
           return stopped < epoch_of_clean_stop(*other);
         });
}

}  // namespace

rt::Task<std::string> find_directory_loss(rt::Disk* disk, const Storage* storage,
                                          const DataDirectory* directory,
                                          const JournalEvidence* evidence) {
  const Registration* owner = evidence->last_owner(directory->id());
  if (epoch_of_clean_stop(*directory) != base::kNoBrokerEpoch) {
    if (!has_outdated_marker(*storage, *directory, owner)) co_return "";
    co_return "is older than this node's last run on it";
  }
  // Without the metadata log, a new disk cannot be told from a wiped one.
  const bool may_have_been_used =
      evidence->latest_registration
          ? owner != nullptr
          : std::ranges::any_of(storage->directories(),
                                [](const auto& one) { return !one->partitions().empty(); });
  if (!may_have_been_used) co_return "";
  const std::string path = directory->path() + "/" + std::string(internal::kJournalName);
  const auto journal = co_await disk->info(path);
  if (journal && journal->size > 0) co_return "";
  if (!journal && journal.error().code != rt::IoErrorCode::kNotFound) co_return "";
  co_return "has neither a journal nor the marker of a clean stop";
}

}  // namespace moldau::storage
