// What a Disk can tell in addition if its files are real: ask for it with dynamic_cast.
#pragma once

#include <cstdint>
#include <string>

#include "rt/io_error.h"
#include "rt/task.h"

namespace moldau::rt {

// A file keeps it through renames and changes of its owner or content. A copy gets another one. A
// snapshot of the file system or of its device has the same.
struct FileIdentity {
  std::uint64_t inode = 0;
  std::int64_t born_ns = 0;  // 0 where the file system does not say
};

class FileIdentities {
 public:
  [[nodiscard]] virtual Task<IoResult<FileIdentity>> identity(std::string path) = 0;

 protected:
  ~FileIdentities() = default;
};

}  // namespace moldau::rt
