// A pipe in memory, and a stream of a tunnel as a client's connection.
#include "gateway/internal/local_connections.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <deque>
#include <memory>
#include <utility>

#include "base/endian.h"

namespace moldau::broker::gateway {
namespace {

using OperationKind = rt::NetOperation::Kind;

rt::IoResult<std::size_t> pipe_closed() {
  return std::unexpected(rt::IoError{.code = rt::IoErrorCode::kClosed});
}

// One direction of a pipe.
struct Flow {
  rt::NetOperation* sending = nullptr;
  rt::NetOperation* receiving = nullptr;
  std::deque<base::Bytes> unsent;  // of `sending`; none is empty
  std::size_t sent = 0;
  base::SharedBytes from_file;
};

struct Pipe {
  explicit Pipe(rt::Scope& owner) : scope(&owner), loop(&owner.loop()) {}

  // The operation that is being submitted ends in place, any other on the loop's next turn.
  void finish(rt::NetOperation*& operation, rt::IoResult<std::size_t> result) const {
    operation->result = result;
    if (operation != submitted) loop->post(*operation);
    operation = nullptr;
  }

  void pump(Flow& flow) const {
    if (flow.receiving == nullptr || flow.unsent.empty()) return;
    const base::MutableBytes into = flow.receiving->into;
    std::size_t count = 0;
    while (count < into.size() && !flow.unsent.empty()) {
      base::Bytes& first = flow.unsent.front();
      const std::size_t step = std::min(first.size(), into.size() - count);
      std::memcpy(into.data() + count, first.data(), step);
      count += step;
      first = first.subspan(step);
      if (first.empty()) flow.unsent.pop_front();
    }
    flow.sent += count;
    finish(flow.receiving, count);
    if (!flow.unsent.empty()) return;
    flow.from_file = {};
    finish(flow.sending, flow.sent);
  }

  void close() {
    closed = true;
    for (Flow& flow : flows) {
      flow.unsent.clear();
      if (flow.sending != nullptr) finish(flow.sending, pipe_closed());
      if (flow.receiving != nullptr) finish(flow.receiving, pipe_closed());
    }
  }

  rt::Scope* scope;
  rt::Loop* loop;
  std::array<Flow, 2> flows;
  const rt::NetOperation* submitted = nullptr;
  bool closed = false;
};

rt::Task<> pipe_from_file(std::shared_ptr<Pipe> pipe, Flow* flow, rt::FileRange range) {
  base::ByteBuffer bytes(range.length);
  const auto count =
      co_await pipe->loop->disk().read_at(range.file, range.position, bytes.extend(range.length));
  if (!count || *count < range.length || flow->sending == nullptr) co_return pipe->close();
  flow->from_file = bytes.freeze();
  flow->unsent.push_back(flow->from_file.span());
  pipe->pump(*flow);
}

class PipeEnd final : public rt::Connection {
 public:
  PipeEnd(std::shared_ptr<Pipe> pipe, std::size_t side, rt::Endpoint local, rt::Endpoint peer)
      : pipe_(std::move(pipe)),
        out_(&pipe_->flows[side]),
        in_(&pipe_->flows[1 - side]),
        local_(std::move(local)),
        peer_(std::move(peer)) {}
  PipeEnd(const PipeEnd&) = delete;
  PipeEnd& operator=(const PipeEnd&) = delete;
  ~PipeEnd() override { pipe_->close(); }

  void close() override { pipe_->close(); }
  [[nodiscard]] const rt::Endpoint& peer() const override { return peer_; }
  [[nodiscard]] const rt::Endpoint& local() const override { return local_; }

  [[nodiscard]] bool submit(rt::NetOperation& operation) override {
    if (pipe_->closed) {
      operation.result = pipe_closed();
      return true;
    }
    const bool receives = operation.kind == OperationKind::kReceive;
    Flow& flow = receives ? *in_ : *out_;
    rt::NetOperation*& place = receives ? flow.receiving : flow.sending;
    place = &operation;
    pipe_->submitted = &operation;
    if (!receives) begin_send(operation);
    pipe_->pump(flow);
    pipe_->submitted = nullptr;
    return place == nullptr;
  }

  void abandon(rt::NetOperation& operation) override {
    if (operation.queue != nullptr) pipe_->loop->withdraw(operation);
    if (in_->receiving == &operation) in_->receiving = nullptr;
    if (out_->sending != &operation) return;
    out_->sending = nullptr;
    out_->unsent.clear();
  }

 private:
  void begin_send(const rt::NetOperation& operation) {
    out_->sent = 0;
    if (operation.kind == OperationKind::kSendFile && operation.length > 0) {
      const rt::FileRange range{
          .file = operation.file, .position = operation.position, .length = operation.length};
      pipe_->scope->spawn(pipe_from_file(pipe_, out_, range));
      return;
    }
    for (const base::Bytes slice : operation.slices) {
      if (!slice.empty()) out_->unsent.push_back(slice);
    }
    if (out_->unsent.empty()) pipe_->finish(out_->sending, 0);
  }

  std::shared_ptr<Pipe> pipe_;
  Flow* out_;
  Flow* in_;
  rt::Endpoint local_;
  rt::Endpoint peer_;
};

// What waits in the stream is bounded by the requests that the client may have in flight.
class StreamEnd final : public rt::Connection {
 public:
  explicit StreamEnd(tunnel::StreamPtr stream) : stream_(std::move(stream)) {}

  void close() override { stream_->close(); }
  [[nodiscard]] const rt::Endpoint& peer() const override { return stream_->local(); }
  [[nodiscard]] const rt::Endpoint& local() const override { return stream_->peer(); }

  [[nodiscard]] bool submit(rt::NetOperation& operation) override {
    if (operation.kind == OperationKind::kReceive) return stream_->submit(operation);
    std::size_t size = 0;
    for (const base::Bytes slice : operation.slices) {
      size += slice.size();
      gather(slice);
    }
    operation.result = stream_->ended() ? pipe_closed() : size;
    return true;
  }
  void abandon(rt::NetOperation& operation) override { stream_->abandon(operation); }

 private:
  static constexpr std::size_t kPrefixBytes = sizeof(std::uint32_t);

  // A stream takes whole frames, and a connection takes bytes wherever its sender cuts them.
  void gather(base::Bytes bytes) {
    while (!bytes.empty()) {
      const std::size_t step = std::min(bytes.size(), frame_bytes() - begun_.size());
      begun_.reserve(frame_bytes());
      begun_.append(bytes.first(step));
      bytes = bytes.subspan(step);
      if (begun_.size() < frame_bytes()) continue;
      stream_->send_frame(base::ByteChain(std::exchange(begun_, {}).freeze().slice(kPrefixBytes)));
    }
  }

  // Of the frame that is begun, as far as it is known.
  [[nodiscard]] std::size_t frame_bytes() const {
    if (begun_.size() < kPrefixBytes) return kPrefixBytes;
    return kPrefixBytes + base::load_be<std::uint32_t>(begun_.span().data());
  }

  tunnel::StreamPtr stream_;
  base::ByteBuffer begun_;
};

}  // namespace

PipeEnds open_pipe(rt::Scope& scope, const rt::Endpoint& client, const rt::Endpoint& server) {
  const auto pipe = std::make_shared<Pipe>(scope);
  return {.client = std::make_unique<PipeEnd>(pipe, 0, client, server),
          .server = std::make_unique<PipeEnd>(pipe, 1, server, client)};
}

rt::ConnectionPtr connection_over(tunnel::StreamPtr stream) {
  return std::make_unique<StreamEnd>(std::move(stream));
}

}  // namespace moldau::broker::gateway
