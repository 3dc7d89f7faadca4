// DirectWriter writes a file that is written in order to the disk, past the page cache: one copy
// into a buffer in large pages and one call that returns when the bytes are durable. Against the
// page cache, where each page is found, marked, looked for and written back, and the disk asked to
// sync: docs/internals/decisions/0003-group-commit.md has the figures. The whole blocks of a large
// slice go from where they are, if it begins at the same place of a block in memory and in the
// file.
//
// Direct writes take whole blocks. What the block in which a write begins has before it is kept
// from the write before, or read when the file was changed in another way since; behind its end its
// last block becomes zeros. Off the loops; calls wait for each other. Limits: kDirectBufferBytes
// are copied at a time.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <sys/uio.h>

#include "base/bytes.h"
#include "io/internal/descriptor.h"
#include "io/internal/direct_buffers.h"
#include "rt/disk.h"

namespace moldau::io::internal {

class DirectWriter {
 public:
  // Null, with errno, when it cannot be. `cached` is an open descriptor of the same file.
  [[nodiscard]] static std::unique_ptr<DirectWriter> open(const std::string& path, int cached,
                                                          DirectBuffers& buffers);
  DirectWriter(const DirectWriter&) = delete;
  DirectWriter& operator=(const DirectWriter&) = delete;

  // kNotThis: it is to be done another way, as all are when kRefused.
  enum class Outcome : std::uint8_t { kDone, kNotThis, kRefused };
  // The write and its sync; `changes`: OpenFile::changes().
  [[nodiscard]] Outcome write(rt::DiskOperation& operation, std::uint64_t changes);

 private:
  static constexpr std::size_t kBlock = rt::kDirectBlockBytes;

  DirectWriter(Descriptor direct, int cached, DirectBuffers& buffers)
      : direct_(std::move(direct)), cached_(cached), buffers_(&buffers) {}

  [[nodiscard]] bool may_lose_size(const rt::DiskOperation& operation) const;
  [[nodiscard]] Outcome write_from(std::byte* buffer, rt::DiskOperation& operation,
                                   std::uint64_t changes);
  [[nodiscard]] bool load_block(std::byte* into, std::uint64_t position, std::size_t wanted,
                                std::uint64_t changes) const;
  [[nodiscard]] bool put(std::span<iovec> parts, std::uint64_t position, int flags) const;

  std::mutex mutex_;
  Descriptor direct_;
  int cached_;
  DirectBuffers* buffers_;
  // The block in which the last write ended, when it did not end with it, and the file's changes
  // then.
  std::array<std::byte, kBlock> last_block_{};
  std::uint64_t end_ = 0;
  std::uint64_t changes_ = 0;
};

}  // namespace moldau::io::internal
