#include "storage/internal/dirs/directory_sync.h"

#include "rt/disk.h"

namespace moldau::storage::internal {

rt::Task<rt::IoResult<void>> DirectorySync::run() {
  const std::uint64_t mine = ++asked_;
  while (served_ < mine) {
    if (syncing_) {
      co_await changed_.wait();
      continue;
    }
    syncing_ = true;
    const std::uint64_t serves = asked_;
    outcome_ = co_await loop_->disk().sync_directory(path_);
    syncing_ = false;
    served_ = serves;
    changed_.notify_all();  // They run before another sync can be over.
  }
  co_return outcome_;
}

}  // namespace moldau::storage::internal
