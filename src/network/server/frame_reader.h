// FrameReader cuts a connection's byte stream into Kafka frames: an int32 size and that many bytes.
// While nothing comes it holds no memory. Small frames come out of one receive; what a larger frame
// has beyond the staging block is received straight into its own block. A frame takes memory as its
// bytes arrive: the block grows in steps (staging block, kFrameClaimBytes, kFrameFirstBytes, then
// as base/block_growth.h says), and the budget is charged with twice what is there at most,
// or, while that is ample, with kFrameFirstBytes. So a claimed size alone costs nothing, and yet
// few bytes are copied when a block grows: a connection that has sent a frame above
// kFrameClaimBytes leaves out that step. Sizes are checked as Kafka does (negative, or over
// socket.request.max.bytes: the connection is closed). One loop.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>

#include "base/bytes.h"
#include "rt/net.h"
#include "rt/stop.h"
#include "rt/task.h"
#include "server/frame_budget.h"

namespace moldau::broker {

inline constexpr std::size_t kFrameStagingBytes = kSmallFrameBytes;
// What a frame gets when it has filled the staging block: the copy of that stays small beside it.
inline constexpr std::size_t kFrameClaimBytes = std::size_t{64} << 10;
// And when it has filled that: a request of Java's default size, 1 MiB with what surrounds its
// records.
inline constexpr std::size_t kFrameFirstBytes = (std::size_t{1} << 20) + (std::size_t{64} << 10);

enum class FrameError : std::uint8_t {
  kClosed,     // the peer closed between two frames
  kCut,        // the peer closed within a frame, or the connection failed
  kNegative,   // a negative size
  kOversized,  // a size over the limit
  kStopped,
};

struct Frame {
  base::SharedBytes bytes;  // without the size
  FrameBudget::Share share;
};

class FrameReader {
 public:
  FrameReader(rt::Connection& connection, FrameBudget& budget, std::size_t frame_bytes_max)
      : connection_(&connection),
        budget_(&budget),
        of_clients_(&budget),
        frame_bytes_max_(frame_bytes_max) {}

  // Returns when the next frame begins to arrive, or as next() does when none will. Only for who
  // wants to know before it wants the frame.
  rt::Task<std::expected<void, FrameError>> begin();
  // The next frame, empty frames included.
  rt::Task<std::expected<Frame, FrameError>> next(rt::StopToken token);
  // The size that was refused, after kNegative or kOversized.
  [[nodiscard]] std::int32_t refused_size() const { return refused_size_; }
  // All bytes so far.
  [[nodiscard]] std::uint64_t received_bytes() const { return received_bytes_; }
  // A frame has taken memory, and it is the peer who has to go on.
  [[nodiscard]] bool waits_for_peer() const { return receiving_ != nullptr; }
  // And it has gone over the budget: no other large one can, until it is whole.
  [[nodiscard]] bool over_budget() const { return receiving_ != nullptr && receiving_->over(); }
  void set_frame_bytes_max(std::size_t bytes) { frame_bytes_max_ = bytes; }
  // Frames up to that size wait for nobody.
  void prefer(std::size_t bytes) { small_bytes_ = std::max(small_bytes_, bytes); }
  // A peer claims this budget by the client id of its first frame, or `at_once` by its listener.
  // That only tells a node from the tools that share its login. Until set_may_be_node() has judged
  // the login, a claim holds for frames that have arrived whole.
  void expect_nodes(FrameBudget& budget, bool at_once = false) {
    of_nodes_ = &budget;
    claims_node_ = at_once;
  }
  void set_may_be_node(bool may) { may_be_node_ = may; }
  [[nodiscard]] bool claims_node() const { return claims_node_ && may_be_node_.value_or(true); }
  [[nodiscard]] FrameBudget& budget() const { return *budget_; }

 private:
  [[nodiscard]] base::Bytes staged() const {
    return staging_.span().subspan(staged_from_, staged_to_ - staged_from_);
  }
  rt::Task<std::expected<void, FrameError>> stage(std::size_t bytes);
  rt::Task<std::expected<void, FrameError>> receive_rest(base::ByteBuffer& block, std::size_t size,
                                                         FrameBudget::Share& share,
                                                         rt::StopToken token);

  rt::Connection* connection_;
  FrameBudget* budget_;
  FrameBudget* of_clients_;
  FrameBudget* of_nodes_ = nullptr;
  bool claims_node_ = false;
  std::optional<bool> may_be_node_;
  std::size_t frame_bytes_max_;
  base::ByteBuffer staging_;  // empty while nothing is staged and nothing comes
  std::size_t staged_from_ = 0;
  std::size_t staged_to_ = 0;
  std::int32_t refused_size_ = 0;
  std::uint64_t received_bytes_ = 0;
  bool in_frame_ = false;
  std::size_t small_bytes_ = kSmallFrameBytes;
  bool known_ = false;                             // a whole frame has come
  bool sends_large_ = false;                       // one above kFrameClaimBytes
  const FrameBudget::Share* receiving_ = nullptr;  // while the peer has to go on with its frame
};

}  // namespace moldau::broker
