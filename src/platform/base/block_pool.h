// BlockPool keeps the blocks of reused_memory.h that one loop has given back, in a list for each
// size. It follows its loop from thread to thread. The heap's caches belong to threads, so they
// pass each block that a visitor frees through their common lists. One thread at a time.
#pragma once

#include <array>
#include <cstddef>

namespace moldau::base {

class BlockPool {
 public:
  static constexpr std::size_t kSizeStep = 16;
  // Larger blocks go straight to the heap. So do all under a sanitizer, which has to see each end.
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

  // The calling thread uses this pool from here on, or the heap with null.
  static void use(BlockPool* pool);

  // A pool that would keep more frees all, so that sizes which nobody needs cannot fill it.
  void set_limit(std::size_t bytes) { kept_bytes_max_ = bytes; }
  [[nodiscard]] std::size_t kept_bytes() const { return kept_bytes_; }
  void clear();

 private:
  friend void* take_reused(std::size_t bytes);
  friend void give_back_reused(void* block, std::size_t bytes) noexcept;

  std::size_t kept_bytes_ = 0;
  std::size_t kept_bytes_max_ = kKeptBytesMax;
  // A kept block begins with the address of the next one.
  std::array<void*, kBlockBytesMax / kSizeStep> first_{};
};

}  // namespace moldau::base
