// A Store in a directory, where each object is the file that its key names. Processes that share
// the directory exclude each other with POSIX locks. A call cannot end while the file system hangs.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "objects/store.h"
#include "rt/loop.h"

namespace moldau::objects {

// Opens the store at `path`. The first write creates the directory, and until then every object is
// absent. put() leaves `reserve_bytes` of the disk free. That space is for manifests, without which
// nothing can be deleted, and for a node whose logs share the disk.
[[nodiscard]] std::unique_ptr<Store> open_directory(rt::Loop& loop, std::string path,
                                                    std::uint64_t reserve_bytes = 0);

}  // namespace moldau::objects
