// A Store in a directory: each object is the file of its key. Processes that share the directory
// exclude each other by POSIX locks. A call cannot end while the file system hangs.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "objects/store.h"
#include "rt/loop.h"

namespace moldau::objects {

// The first write makes the directory. Until then every object is absent. put() leaves
// `reserve_bytes` of the disk free: for manifests, without which nothing can be deleted, and for a
// node whose logs share the disk.
[[nodiscard]] std::unique_ptr<Store> open_directory(rt::Loop& loop, std::string path,
                                                    std::uint64_t reserve_bytes = 0);

}  // namespace moldau::objects
