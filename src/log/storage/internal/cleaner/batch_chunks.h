// BatchChunks reads a part of a segment file in chunks that hold whole batches; one that is larger
// than a chunk comes by itself. One loop.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "rt/disk.h"
#include "rt/loop.h"
#include "rt/task.h"
#include "storage/error.h"

namespace moldau::storage::internal {

class BatchChunks {
 public:
  BatchChunks(rt::Loop& loop, rt::FileRef file, std::uint64_t from, std::uint64_t upto,
              std::size_t chunk_bytes)
      : loop_(&loop), file_(std::move(file)), at_(from), upto_(upto), chunk_bytes_(chunk_bytes) {}

  // Empty at the end. Damage at position() is kCorruptMessage with its reason.
  [[nodiscard]] rt::Task<Result<base::SharedBytes>> next();
  // Where the next chunk begins.
  [[nodiscard]] std::uint64_t position() const { return at_; }

 private:
  rt::Loop* loop_;
  rt::FileRef file_;
  std::uint64_t at_;
  std::uint64_t upto_;
  std::size_t chunk_bytes_;
};

}  // namespace moldau::storage::internal
