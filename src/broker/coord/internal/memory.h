// What groups, members and offsets count against moldau.groups.bytes: the bytes that clients chose,
// and an estimate for the structures that hold them.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

namespace moldau::coord {

inline constexpr std::size_t kGroupOverheadBytes = 256;
inline constexpr std::size_t kMemberOverheadBytes = 512;
inline constexpr std::size_t kOffsetOverheadBytes = 256;

// Groups that exist must go on when the memory is used up. So a member may always join again, get
// an assignment, and commit an offset that it has already, with metadata up to these sizes.
inline constexpr std::size_t kMemberBytesAlways = std::size_t{64} << 10;
inline constexpr std::size_t kOffsetMetadataBytesAlways = 256;

// Counts bytes for as long as it lives.
class MemoryCharge {
 public:
  MemoryCharge(std::shared_ptr<std::size_t> total, std::size_t bytes)
      : total_(std::move(total)), bytes_(bytes) {
    *total_ += bytes_;
  }
  MemoryCharge(const MemoryCharge&) = delete;
  MemoryCharge(MemoryCharge&&) = delete;
  MemoryCharge& operator=(const MemoryCharge&) = delete;
  MemoryCharge& operator=(MemoryCharge&&) = delete;
  ~MemoryCharge() { *total_ -= bytes_; }

 private:
  std::shared_ptr<std::size_t> total_;
  std::size_t bytes_;
};

}  // namespace moldau::coord
