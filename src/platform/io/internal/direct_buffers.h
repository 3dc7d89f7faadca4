// DirectBuffers lends the memory that direct writes are gathered in: parts of large pages, where
// the kernel has them, because pinning and mapping small ones costs more than the copy. Pages are
// mapped at their first use, and kept. When all are lent, a thread waits for its turn: the disk has
// enough to do meanwhile. Any thread off the loops, with one buffer at a time.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/time.h"

namespace moldau::io::internal {

inline constexpr std::size_t kDirectBufferBytes = std::size_t{2} << 20;

class DirectBuffers {
 public:
  // Up to this size buffers have a page to themselves, and do not queue behind larger ones.
  static constexpr std::size_t kSmallBytesMax = std::size_t{512} << 10;

  // A thread that has waited for `patience` adds a page, so that a disk that hangs does not stop
  // the others. So there are no more pages than threads, beside these.
  explicit DirectBuffers(std::size_t pages,
                         base::Duration patience = std::chrono::milliseconds(500))
      : patience_(patience), pages_(pages + 1) {}
  DirectBuffers(const DirectBuffers&) = delete;
  DirectBuffers& operator=(const DirectBuffers&) = delete;
  ~DirectBuffers();

  // Whole blocks for `bytes`, but at most kDirectBufferBytes. Empty when there is no memory.
  [[nodiscard]] base::MutableBytes take(std::size_t bytes);
  void give_back(base::MutableBytes buffer);

 private:
  struct Page {
    std::byte* bytes = nullptr;
    std::uint64_t lent = 0;  // a bit for each unit
  };
  struct Waiter {
    std::size_t units = 0;
    std::optional<base::MutableBytes> buffer;
    std::condition_variable served;
  };

  [[nodiscard]] std::optional<base::MutableBytes> lend(std::size_t units);
  void serve_waiters();

  base::Duration patience_;
  std::mutex mutex_;
  std::vector<Page> pages_;
  std::vector<Waiter*> waiters_;  // oldest first
};

}  // namespace moldau::io::internal
