// BlockPool keeps the blocks of reused_memory.h that one thread of the event loops has freed, in a
// list for each size. All loops of that thread share it. One thread.
#pragma once

#include <array>
#include <cstddef>

namespace moldau::base {

class BlockPool {
 public:
  static constexpr std::size_t kSizeStep = 16;
  // Larger blocks go straight to the heap. Under a sanitizer all blocks do, because it has to see
  // each one being freed.
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
  static constexpr std::size_t kBlockBytesMax = 0;
#else
  static constexpr std::size_t kBlockBytesMax = std::size_t{9} << 10;
#endif
  static constexpr std::size_t kKeptBytesMax = std::size_t{1} << 20;

  BlockPool() = default;
  BlockPool(const BlockPool&) = delete;
  BlockPool& operator=(const BlockPool&) = delete;
  ~BlockPool() { clear(); }

  // Makes the calling thread allocate from `pool` from here on, or from the heap if it is null.
  static void use(BlockPool* pool);

  // Sets how many bytes the pool may keep. A pool that would exceed this frees all its blocks, so
  // that sizes which nobody needs cannot fill it.
  void set_limit(std::size_t bytes) { kept_bytes_max_ = bytes; }
  [[nodiscard]] std::size_t kept_bytes() const { return kept_bytes_; }
  void clear();

 private:
  friend void* take_reused(std::size_t bytes);
  friend void give_back_reused(void* block, std::size_t bytes) noexcept;

  std::size_t kept_bytes_ = 0;
  std::size_t kept_bytes_max_ = kKeptBytesMax;
  // The head of the free list for each size. A free block begins with the address of the next one.
  std::array<void*, kBlockBytesMax / kSizeStep> first_{};
};

}  // namespace moldau::base
