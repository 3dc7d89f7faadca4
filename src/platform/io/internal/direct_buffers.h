// DirectBuffers hands out the memory that direct writes are gathered in: whole large pages, where
// the kernel has them, because pinning and mapping small ones costs more than the copy. Those that
// are not in use wait for the next write, the last one returned first; more than kKept are given
// back to the kernel. Any thread.
#pragma once

#include <cstddef>
#include <mutex>
#include <utility>
#include <vector>

namespace moldau::io::internal {

inline constexpr std::size_t kDirectBufferBytes = std::size_t{2} << 20;

// One of them, or nothing. Unmaps it when destroyed.
class DirectBuffer {
 public:
  DirectBuffer() = default;
  // Nothing when there is no memory.
  [[nodiscard]] static DirectBuffer map();
  ~DirectBuffer();
  DirectBuffer(DirectBuffer&& other) noexcept : bytes_(std::exchange(other.bytes_, nullptr)) {}
  DirectBuffer& operator=(DirectBuffer&& other) noexcept {
    std::swap(bytes_, other.bytes_);
    return *this;
  }

  // kDirectBufferBytes of them.
  [[nodiscard]] std::byte* bytes() const { return bytes_; }

 private:
  explicit DirectBuffer(std::byte* bytes) : bytes_(bytes) {}
  std::byte* bytes_ = nullptr;
};

class DirectBuffers {
 public:
  [[nodiscard]] DirectBuffer take();
  void give_back(DirectBuffer buffer);

 private:
  static constexpr std::size_t kKept = 16;

  std::mutex mutex_;
  std::vector<DirectBuffer> free_;
};

}  // namespace moldau::io::internal
