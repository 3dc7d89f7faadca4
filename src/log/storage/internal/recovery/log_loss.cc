#include "storage/internal/recovery/log_loss.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/result.h"
#include "storage/internal/log/log_files.h"
#include "storage/internal/log/note_files.h"
#include "storage/internal/store_state.h"

namespace moldau::storage::internal {

rt::Task<Result<void>> write_loss(rt::Disk* disk, std::string directory, base::Offset from) {
  co_return co_await NoteFiles(*disk, directory).create_durably({NoteKind::kLost, from});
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
    CO_TRY(co_await NoteFiles(*log).remove({NoteKind::kLost, lost}));
  }
  CO_TRY(co_await NoteFiles(*log).sync());
  for (const base::Offset lost : going) std::erase(log->losses, lost);
  co_return Result<void>();
}

}  // namespace moldau::storage::internal
