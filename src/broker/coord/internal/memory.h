// What groups, members and offsets count against moldau.groups.bytes: the bytes that clients chose,
// and an estimate for the structures that hold them.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

namespace moldau::coord {

inline constexpr std::size_t kGroupOverheadBytes = 640;
inline constexpr std::size_t kCopiesOfGroupId = 4;               // records, soft state and timers
inline constexpr std::size_t kConsumerGroupOverheadBytes = 768;  // on top
inline constexpr std::size_t kMemberOverheadBytes = 1'024;
inline constexpr std::size_t kPendingMemberOverheadBytes = 192;
inline constexpr std::size_t kOffsetOverheadBytes = 320;
// A partition of a consumer group: in a member's target, and in its holdings and the group's
// counts.
inline constexpr std::size_t kTargetPlaceBytes = 24;
inline constexpr std::size_t kHoldingBytes = 96;
inline constexpr std::size_t kPlaceBytes = kTargetPlaceBytes + kHoldingBytes;

// Groups that exist must go on when the memory and its reserve are used up. So a member may always
// keep what it has, and join, get an assignment and commit with metadata up to these sizes. They
// are small beside the overheads, because all members may grow to them at once.
inline constexpr std::size_t kMemberBytesAlways = 512;
inline constexpr std::size_t kOffsetMetadataBytesAlways = 128;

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

  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  std::shared_ptr<std::size_t> total_;
  std::size_t bytes_;
};

}  // namespace moldau::coord
