// Feeds arbitrary bytes, in pieces that the input draws, to either end of a link whose streams echo
// what they get. Also cuts the same bytes at batches, which must lose none of them.
#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/assert.h"
#include "base/rng.h"
#include "relay/link.h"
#include "rt/scope.h"
#include "sim/runtime/node.h"
#include "sim/runtime/run_task.h"
#include "sim/runtime/simulation.h"

namespace {

using namespace moldau;

// Gives some of its bytes in each turn of the loop, and takes all that is sent.
class Script final : public rt::Connection {
 public:
  Script(rt::Loop& loop, base::Bytes bytes, std::uint64_t seed)
      : loop_(&loop), left_(bytes), rng_(seed) {}

  void close() override { left_ = {}; }
  [[nodiscard]] const rt::Endpoint& peer() const override { return nobody_; }
  [[nodiscard]] const rt::Endpoint& local() const override { return nobody_; }
  [[nodiscard]] bool submit(rt::NetOperation& operation) override {
    if (operation.kind != rt::NetOperation::Kind::kReceive) return true;
    operation.result = std::unexpected(rt::IoError{.code = rt::IoErrorCode::kClosed});
    if (const std::size_t most = std::min(left_.size(), operation.into.size()); most > 0) {
      const std::size_t count = 1 + rng_.below(most);
      std::ranges::copy(left_.first(count), operation.into.begin());
      left_ = left_.subspan(count);
      operation.result = count;
    }
    loop_->post(operation);
    return false;
  }
  void abandon(rt::NetOperation&) override {}

 private:
  rt::Loop* loop_;
  base::Bytes left_;
  base::Rng rng_;
  rt::Endpoint nobody_;
};

rt::Task<> echo_frames(relay::StreamPtr stream) {
  while (const auto frame = co_await stream->next_frame()) {
    stream->send_frame(base::ByteChain(*frame));
  }
}

rt::Task<> feed_link(rt::Loop* loop, base::Bytes bytes, std::uint8_t choice) {
  const bool dials = (choice & 1U) != 0;
  relay::Hello hello;
  hello.window_bytes = relay::kWindowBytesMin;
  hello.ring_bytes = 2048;
  relay::LinkStats stats;
  rt::Scope scope(*loop);
  relay::Link::Accept accept;
  if (!dials) accept = [&scope](relay::StreamPtr s) { scope.spawn(echo_frames(std::move(s))); };
  relay::Link link(*loop, hello, stats, accept);
  for (int i = 0; dials && i < 3; ++i) scope.spawn(echo_frames(link.open({})));
  Script script(*loop, bytes, choice);
  co_await link.run(&script);
  co_await scope.join();
  ASSERT(link.ended() && stats.streams == 0 && link.ring_bytes() <= hello.ring_bytes);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static sim::Simulation world({.seed = 1});
  static sim::Node& node = world.add_node({});
  if (size < 1) return 0;
  const auto bytes = base::SharedBytes::copy_of(std::as_bytes(std::span(data + 1, size - 1)));
  sim::run_task(world, node.loop(0), feed_link(&node.loop(0), bytes.span(), data[0]));

  static_cast<void>(relay::hello_of(bytes));
  static_cast<void>(relay::welcome_of(bytes));
  if (const auto opening = relay::opening_of(bytes)) {
    ASSERT(relay::opening_of(relay::encoded(*opening)) == opening);
  }
  base::ByteChain joined;
  for (const relay::Piece& piece : relay::cut_at_batches(bytes)) joined.append(piece.bytes);
  ASSERT(joined.flatten() == bytes);
  return 0;
}
