// Where the blocks of bytes.h come from when they are large. Without a source, and when it has
// nothing, they come from the allocator like all others.
#pragma once

#include <cstddef>

namespace moldau::base {

inline constexpr std::size_t kLargeBlockBytes = std::size_t{4} << 20;
// From this size on, ByteBuffer::for_disk() asks the source too.
inline constexpr std::size_t kDiskBlockBytesMin = std::size_t{64} << 10;

// Any thread.
class LargeBlockSource {
 public:
  // Null when it has none.
  [[nodiscard]] virtual void* take(std::size_t bytes) = 0;
  // False when the block is not from here.
  [[nodiscard]] virtual bool give_back(void* block, std::size_t bytes) = 0;

 protected:
  ~LargeBlockSource() = default;
};

// A process has one, which is never destroyed.
void set_large_block_source(LargeBlockSource& source);

}  // namespace moldau::base
