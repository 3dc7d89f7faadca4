// A directory's checkpoint of high watermarks has an entry for the metadata log, and a node refuses
// to start with a metadata log that ends below it. Any loop; no node may be running on the
// directory.
#pragma once

#include <expected>
#include <string>

#include "rt/disk.h"
#include "rt/task.h"

namespace moldau::storage {

// Removes the metadata log's entry from the checkpoint of high watermarks in `directory`. The
// entries of the partitions stay, because they show a replica which records it must not discard.
[[nodiscard]] rt::Task<std::expected<void, std::string>> forget_metadata_high_watermark(
    rt::Disk* disk, std::string directory);

}  // namespace moldau::storage
