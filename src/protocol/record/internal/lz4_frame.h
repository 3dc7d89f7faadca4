// Lz4Frame decompresses an LZ4 frame block by block, and checks all that the frame says of itself.
// liblz4's own frame reader is not used, because it allocates twice the largest block that the
// header allows: 8 MiB for each batch of franz-go that is being read. Only frames that Java's
// reader supports are accepted, because the broker would otherwise acknowledge batches that Java
// clients cannot read. Bytes after the frame are ignored, as in Java.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string_view>
#include <vector>

#define XXH_STATIC_LINKING_ONLY
#include <xxhash.h>

#include "base/bytes.h"

namespace moldau::record::internal {

class Lz4Frame {
 public:
  template <class Value>
  using OrWhy = std::expected<Value, std::string_view>;

  // Reads the frame's header. `input` must stay valid until the last call of next_block().
  [[nodiscard]] OrWhy<void> start(base::Bytes input, bool ignore_header_checksum);
  // Decompresses the next block into `into`, and returns its size. `into` grows as needed, to 4 MiB
  // at most.
  [[nodiscard]] OrWhy<std::size_t> next_block(std::vector<std::byte>& into);
  // Whether the last next_block() found the end of the frame instead of a block.
  [[nodiscard]] bool ended() const { return ended_; }

 private:
  [[nodiscard]] OrWhy<base::Bytes> take(std::size_t size);
  template <class Number>
  [[nodiscard]] OrWhy<Number> take_number();
  [[nodiscard]] OrWhy<std::size_t> unpack(base::Bytes block, std::vector<std::byte>& into) const;
  [[nodiscard]] OrWhy<void> check_end();

  base::Bytes rest_;
  unsigned flags_ = 0;
  std::size_t block_bytes_max_ = 0;
  // The decompressed size that the frame's header states; 0 if it states none.
  std::uint64_t stated_bytes_ = 0;
  std::uint64_t unpacked_bytes_ = 0;
  XXH32_state_t checksum_{};
  bool ended_ = false;
};

}  // namespace moldau::record::internal
