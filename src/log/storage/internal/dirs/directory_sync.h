// DirectorySync makes the names in one directory durable for many logs at once: whoever asks while
// a sync is under way shares the next one. All that share one hear of its failure, since the kernel
// tells of it once. One loop.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "rt/io_error.h"
#include "rt/loop.h"
#include "rt/sync.h"
#include "rt/task.h"

namespace moldau::storage::internal {

class DirectorySync {
 public:
  DirectorySync(rt::Loop& loop, std::string path)
      : loop_(&loop), path_(std::move(path)), changed_(loop) {}

  // Of all names that are there at the time of the call.
  [[nodiscard]] rt::Task<rt::IoResult<void>> run();

 private:
  rt::Loop* loop_;
  std::string path_;
  std::uint64_t asked_ = 0;
  std::uint64_t served_ = 0;
  bool syncing_ = false;
  rt::IoResult<void> outcome_;  // of the last one
  rt::Signal changed_;
};

}  // namespace moldau::storage::internal
