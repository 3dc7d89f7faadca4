#include "storage/metadata_space.h"

#include <tuple>

#include "rt/sleep.h"
#include "storage/internal/dirs/space_budget.h"

namespace moldau::storage {
namespace {

constexpr int kMetadataRetriesMax = 5;
constexpr base::Duration kMetadataRetryPause = std::chrono::milliseconds(100);

}  // namespace

rt::Task<bool> free_space_for_metadata(rt::Loop* loop, DataDirectory* directory,
                                       std::optional<rt::IoError> error, int attempt) {
  // A sync that failed has taken the directory offline, and a second one would prove nothing.
  if (!error || error->code != rt::IoErrorCode::kNoSpace || attempt >= kMetadataRetriesMax ||
      directory->outage().cause() != nullptr) {
    co_return false;
  }
  co_await internal::give_reserve_back(loop, directory->path());
  directory->holds_reserve() = false;
  // btrfs frees blocks with its next transaction.
  const auto synced = co_await loop->disk().sync_directory(directory->path());
  if (!synced) std::ignore = directory->outage().sync_error(directory->path(), synced.error());
  co_await rt::sleep_for(*loop, attempt * kMetadataRetryPause);
  co_return true;
}

}  // namespace moldau::storage
