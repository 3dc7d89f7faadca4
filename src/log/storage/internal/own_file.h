// Reads a whole file that storage has written itself. Some of these are far larger than
// rt::read_file() allows by default: a producer snapshot, an index, a checkpoint of many
// partitions. Any loop.
#pragma once

#include <cstddef>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "rt/disk.h"
#include "rt/task.h"

namespace moldau::storage::internal {

// No file that storage writes is larger: positions in a segment and sizes in Kafka's formats have
// 31 bits.
inline constexpr std::size_t kOwnFileBytesMax = std::size_t{1} << 31;

[[nodiscard, clang::coro_wrapper]] inline rt::Task<rt::IoResult<base::SharedBytes>> read_own_file(
    rt::Disk& disk, std::string path) {
  return rt::read_file(disk, std::move(path), kOwnFileBytesMax);
}

}  // namespace moldau::storage::internal
