// Feeds arbitrary bytes, in pieces that the input draws, to either end of a tunnel whose streams
// echo what they get. Also cuts the same bytes at batches, which must lose none of them.
#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/assert.h"
#include "base/rng.h"
#include "rt/scope.h"
#include "sim_runtime/node.h"
#include "sim_runtime/run_task.h"
#include "sim_runtime/simulation.h"
#include "tunnel/tunnel.h"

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

rt::Task<> echo_frames(tunnel::StreamPtr stream) {
  while (const auto frame = co_await stream->next_frame()) {
    stream->send_frame(base::ByteChain(*frame));
  }
}

rt::Task<> feed_tunnel(rt::Loop* loop, base::Bytes bytes, std::uint8_t choice) {
  const bool dials = (choice & 1U) != 0;
  tunnel::Hello hello;
  hello.window_bytes = tunnel::kWindowBytesMin;
  hello.ring_bytes = 2048;
  tunnel::TunnelStats stats;
  rt::Scope scope(*loop);
  tunnel::Tunnel::Accept accept;
  if (!dials) accept = [&scope](tunnel::StreamPtr s) { scope.spawn(echo_frames(std::move(s))); };
  tunnel::Tunnel tunnel(*loop, hello, stats, accept);
  for (int i = 0; dials && i < 3; ++i) scope.spawn(echo_frames(tunnel.open({})));
  Script script(*loop, bytes, choice);
  co_await tunnel.run(&script);
  co_await scope.join();
  ASSERT(tunnel.ended() && stats.streams == 0 && tunnel.ring_bytes() <= hello.ring_bytes);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static sim::Simulation world({.seed = 1});
  static sim::Node& node = world.add_node({});
  if (size < 1) return 0;
  const auto bytes = base::SharedBytes::copy_of(std::as_bytes(std::span(data + 1, size - 1)));
  sim::run_task(world, node.loop(0), feed_tunnel(&node.loop(0), bytes.span(), data[0]));

  static_cast<void>(tunnel::hello_of(bytes));
  static_cast<void>(tunnel::welcome_of(bytes));
  if (const auto opening = tunnel::opening_of(bytes)) {
    ASSERT(tunnel::opening_of(tunnel::encoded(*opening)) == opening);
  }
  base::ByteChain joined;
  for (const tunnel::Piece& piece : tunnel::cut_at_batches(bytes)) joined.append(piece.bytes);
  ASSERT(joined.flatten() == bytes);
  return 0;
}
