// The entry of the metadata log in a directory's checkpoint of high watermarks. A start refuses a
// metadata log that ends below it. Any loop; no node may run on the directory.
#pragma once

#include <expected>
#include <string>

#include "rt/disk.h"
#include "rt/task.h"

namespace moldau::storage {

// Keeps the entries of the partitions: by them a replica knows which records it must not give up.
[[nodiscard]] rt::Task<std::expected<void, std::string>> forget_metadata_high_watermark(
    rt::Disk* disk, std::string directory);

}  // namespace moldau::storage
