#include "io/internal/sync_together.h"

#include <cerrno>
#include <cstdint>
#include <fcntl.h>
#include <linux/magic.h>
#include <map>
#include <sys/vfs.h>
#include <unistd.h>
#include <vector>

#include "io/internal/open_file.h"
#include "io/internal/transfer.h"

namespace moldau::io::internal {

namespace {

constexpr std::int64_t kXfsMagic = 0x58465342;

// What was written back of the file, now or earlier, without anybody having been told of a failure.
void take_write_error(rt::DiskOperation& operation) {
  operation.result = 0;
  if (::sync_file_range(descriptor_for(operation), 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE) == 0) return;
  operation.result = std::unexpected(rt::io_error_from_errno(errno));
  operation.sync_failed = true;
}

// Of one file system.
void sync_file_system(const std::vector<rt::DiskOperation*>& operations) {
  const bool synced = operations.size() > 1 && ::syncfs(descriptor_for(*operations.front())) == 0;
  if (synced) {
    transfer(*operations.front());
    if (operations.front()->result) {
      for (std::size_t i = 1; i < operations.size(); ++i) take_write_error(*operations[i]);
      return;
    }
  }
  // Each file has its own verdict. The first one has heard its own, which no second sync would
  // tell.
  for (std::size_t i = synced ? 1 : 0; i < operations.size(); ++i) transfer(*operations[i]);
}

}  // namespace

bool syncs_as_a_whole(int descriptor) {
  struct statfs info{};
  if (::fstatfs(descriptor, &info) != 0) return false;
  return info.f_type == EXT4_SUPER_MAGIC || info.f_type == kXfsMagic;
}

void sync_together(rt::DiskOperation* first) {
  std::map<dev_t, std::vector<rt::DiskOperation*>> file_systems;
  for (rt::DiskOperation* at = first; at != nullptr; at = at->runtime_next) {
    if (const auto device = static_cast<OpenFile&>(*at->file).device(); device.has_value()) {
      file_systems[*device].push_back(at);
    } else {
      transfer(*at);  // It is alone with its error.
    }
  }
  for (const auto& [device, operations] : file_systems) sync_file_system(operations);
}

}  // namespace moldau::io::internal
