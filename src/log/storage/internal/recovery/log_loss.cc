#include "storage/internal/recovery/log_loss.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/result.h"
#include "storage/internal/file_names.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

rt::Task<Result<void>> write_loss(rt::Disk* disk, std::string directory, base::Offset from) {
  const std::string path = directory + "/" + file_name(from, kLostSuffix);
  const auto file = co_await disk->open(path, rt::OpenMode::kCreate);
  if (!file) co_return io_error("create", path, file.error());
  const auto synced = co_await disk->sync_directory(directory);
  if (!synced) co_return io_error("sync", directory, synced.error());
  co_return Result<void>();
}

rt::Task<Result<void>> remember_loss(LogState* log, base::Offset from) {
  CO_TRY(co_await write_loss(&disk_of(*log), log->path, from));
  if (std::ranges::count(log->losses, from) == 0) log->losses.push_back(from);
  if (log->listener != nullptr) log->listener->records_lost(*log->log);
  co_return Result<void>();
}

rt::Task<Result<void>> forget_losses(LogState* log, base::Offset from) {
  std::vector<base::Offset> going = log->losses;
  std::erase_if(going, [&](base::Offset lost) { return lost < from; });
  if (going.empty()) co_return Result<void>();
  for (const base::Offset lost : going) {
    CO_TRY(co_await remove_if_there(disk_of(*log), log->file_path(lost, kLostSuffix)));
  }
  CO_TRY(co_await sync_directory_of(*log));
  for (const base::Offset lost : going) std::erase(log->losses, lost);
  co_return Result<void>();
}

}  // namespace moldau::storage::internal
