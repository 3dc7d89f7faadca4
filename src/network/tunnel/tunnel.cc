// Reads and writes the messages of a tunnel.
#include "tunnel/tunnel.h"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>
#include <vector>

#include "base/endian.h"
#include "base/result.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "tunnel/internal/lane.h"

namespace moldau::tunnel {
namespace {

// Of one receive, and about of one send.
constexpr std::size_t kTransferBytes = std::size_t{256} << 10;
// Smaller parts are copied beside their header.
constexpr std::size_t kSharedPartBytesMin = 1024;
constexpr std::size_t kUnreadBytesSpared = std::size_t{8} << 10;
// Credit is given back in this part of the window, so a whole piece always fits in the rest.
constexpr std::size_t kCreditParts = 4;
static_assert(kWindowBytesMin - kWindowBytesMin / kCreditParts >= kPieceBytesMax);

template <class Number>
std::array<std::byte, sizeof(Number)> big_endian(Number number) {
  std::array<std::byte, sizeof(Number)> bytes{};
  base::store_be(bytes.data(), number);
  return bytes;
}

base::SipKey ring_key(rt::Loop& loop) {
  base::SipKey key;
  loop.fill_random(std::as_writable_bytes(std::span(&key, 1)));
  return key;
}

}  // namespace

// The messages of one send.
class Outbox {
 public:
  void header(MessageKind kind, std::uint32_t stream, std::size_t payload_bytes) {
    append_header(small_, kind, stream, payload_bytes);
  }
  void copy(base::Bytes bytes) { small_.append(bytes); }
  void add(base::SharedBytes bytes) {
    if (bytes.size() < kSharedPartBytesMin && bytes.mapping() == nullptr) return copy(bytes.span());
    chain_.append(small_.freeze());
    chain_.append(std::move(bytes));
  }
  // Repeats count as the bytes that they stand for: hashing those takes the loop's time, too.
  void count(std::size_t bytes) { counted_ += bytes; }
  [[nodiscard]] bool full() const { return counted_ >= kTransferBytes; }
  [[nodiscard]] base::ByteChain finish() {
    chain_.append(small_.freeze());
    return std::move(chain_);
  }

 private:
  base::ByteChain chain_;
  base::ByteBuffer small_;
  std::size_t counted_ = 0;
};

Tunnel::Tunnel(rt::Loop& loop, const Hello& hello, TunnelStats& stats, Accept accept)
    : loop_(&loop),
      stats_(&stats),
      accept_(std::move(accept)),
      window_bytes_(hello.window_bytes),
      ring_bytes_(hello.ring_bytes),
      sent_(ring_bytes_, sends_repeats() ? ring_key(loop) : base::SipKey()),
      kept_(accept_ == nullptr ? ring_bytes_ : 0),
      to_write_(loop) {}

// Streams are left only when the simulator kills the node.
Tunnel::~Tunnel() {
  for (const auto& [id, lane] : lanes_) lane->tunnel = nullptr;
}

std::shared_ptr<Lane> Tunnel::add_lane(std::uint32_t id) {
  auto lane = std::make_shared<Lane>(*loop_);
  lane->tunnel = this;
  lane->id = id;
  lane->credit = window_bytes_;
  lanes_.emplace(id, lane);
  ++stats_->streams;
  return lane;
}

void Tunnel::remove(Lane& lane, std::string_view why) {
  const std::uint32_t id = lane.id;
  forget_unread(lane.unread);
  --stats_->streams;
  lane.end(why);
  lanes_.erase(id);
}

StreamPtr Tunnel::open(const Opening& opening) {
  if (last_id_ == std::numeric_limits<std::uint32_t>::max()) end("it has used all stream ids");
  std::string refusal;
  if (ended_) {
    refusal = failure_;
  } else if (lanes_.size() >= kTunnelStreamsMax) {
    refusal =
        "the link carries " + std::to_string(kTunnelStreamsMax) + " streams, which is the most";
  } else if (std::max(opening.principal_type.size(), opening.principal_name.size()) >
             kOpeningTextBytesMax) {
    refusal = "the principal has more than " + std::to_string(kOpeningTextBytesMax) + " bytes";
  } else {
    auto stream = std::make_unique<Stream>(add_lane(++last_id_), opening);
    const base::SharedBytes payload = encoded(opening);
    send_control(MessageKind::kOpen, last_id_, payload.span());
    return stream;
  }
  auto lane = std::make_shared<Lane>(*loop_);
  lane->end(refusal);
  return std::make_unique<Stream>(std::move(lane), opening);
}

void Tunnel::close(Lane& lane, std::string_view why) {
  send_control(MessageKind::kClose, lane.id, base::as_bytes(why.substr(0, kOpeningTextBytesMax)));
  remove(lane, why);
}

void Tunnel::end(std::string_view why) {
  if (std::exchange(ended_, true)) return;
  failure_ = why;
  turns_.clear();
  while (!lanes_.empty()) {
    Lane& lane = *lanes_.begin()->second;
    lane.drop_incoming();
    remove(lane, failure_);
  }
  if (connection_ != nullptr) connection_->close();
  stop_.request_stop();
}

void Tunnel::send_control(MessageKind kind, std::uint32_t stream, base::Bytes payload) {
  append_header(control_, kind, stream, payload.size());
  control_.append(payload);
  to_write_.notify_one();
}

void Tunnel::give_turn(Lane& lane) {
  if (lane.has_turn || !lane.may_send()) return;
  lane.has_turn = true;
  turns_.push_back(lane.shared_from_this());
  to_write_.notify_one();
}

void Tunnel::forget_unread(std::size_t bytes) {
  unread_bytes_ -= bytes;
  if (shared_unread_ != nullptr) shared_unread_->fetch_sub(bytes, std::memory_order_relaxed);
}

void Tunnel::was_read(Lane& lane, std::size_t bytes) {
  forget_unread(bytes);
  lane.owed += bytes;
  if (lane.owed < window_bytes_ / kCreditParts) return;
  const auto credit = big_endian(static_cast<std::uint32_t>(std::exchange(lane.owed, 0)));
  send_control(MessageKind::kCredit, lane.id, credit);
}

void Tunnel::send_wake(const Lane& lane) {
  const auto request = big_endian(lane.woken);
  send_control(MessageKind::kWake, lane.id, request);
}

rt::Task<> Tunnel::run(rt::Connection* connection) {
  connection_ = connection;
  ++stats_->tunnels;
  // Its frames use the connection, which the tunnel may outlive.
  rt::Scope scope(*loop_);
  scope.spawn(write_messages());
  scope.spawn(ping());
  co_await read_messages();
  connection->close();
  co_await scope.join();
  connection_ = nullptr;
  --stats_->tunnels;
}

rt::Task<> Tunnel::ping() {
  while (co_await rt::sleep_for(*loop_, kPingInterval, rt::StopToken(stop_))) {
    if (++silent_pings_ > kSilentPingsMax) {
      co_return end("the other end was silent for " + std::to_string(kSilentPingsMax) + " seconds");
    }
    send_control(MessageKind::kPing, 0, {});
  }
}

rt::Task<> Tunnel::read_messages() {
  MessageReader reader;
  base::ByteBuffer block;
  while (!ended_) {
    if (block.size() == 0) static_cast<void>(block.extend(kTransferBytes));
    const auto count = co_await connection_->receive(block.mutable_span());
    if (!count) co_return end("the connection ended: " + count.error().to_string());
    silent_pings_ = 0;
    stats_->received_bytes += *count;
    if (*count < kTransferBytes / 4) {
      reader.feed(base::SharedBytes::copy_of(block.span().first(*count)));
    } else {
      block.shrink(*count);
      reader.feed(block.freeze());
    }
    while (!ended_) {
      const auto next = reader.next();
      if (!next) co_return end(next.error());
      const std::optional<Message>& message = *next;
      if (!message) break;
      take(*message);
      if (brakes_ != nullptr && since_brake_ >= kBrakeStepBytes) co_await brake();
    }
    if (control_.size() > kTunnelControlBytesMax) end("the other end sends, and does not read");
  }
}

// First the streams take what has arrived: a few bytes of repeats may stand for very many.
rt::Task<> Tunnel::brake() {
  constexpr base::Duration kLookAgain = std::chrono::milliseconds(2);
  since_brake_ = 0;
  const base::Instant until = loop_->now() + kBrakeTimeMax;
  co_await rt::sleep_for(*loop_, std::chrono::nanoseconds(1));
  while (!ended_ && loop_->now() < until && brakes_()) co_await rt::sleep_for(*loop_, kLookAgain);
  silent_pings_ = 0;
}

void Tunnel::take(const Message& message) {
  if (message.kind == MessageKind::kOpen) return take_opening(message);
  if (message.kind == MessageKind::kKeep) kept_.add(message.payload);
  // It may have been closed here while the message was under way.
  const auto found = lanes_.find(message.stream);
  if (found == lanes_.end()) return;
  const std::shared_ptr<Lane> lane = found->second;
  switch (message.kind) {
    case MessageKind::kData:
    case MessageKind::kKeep:
      return take_data(*lane, message.payload);
    case MessageKind::kRepeat:
      return take_repeat(*lane, message.payload);
    case MessageKind::kCredit:
      lane->credit += base::load_be<std::uint32_t>(message.payload.data());
      if (lane->credit > window_bytes_) return end("the other end gave more credit than it owed");
      return give_turn(*lane);
    case MessageKind::kWake:
      return lane->wake(base::load_be<std::uint64_t>(message.payload.data()));
    case MessageKind::kClose:
      return remove(*lane, message.payload.text().substr(0, kOpeningTextBytesMax));
    case MessageKind::kOpen:
    case MessageKind::kPing:
      return;
  }
}

void Tunnel::take_opening(const Message& message) {
  auto opening = opening_of(message.payload);
  if (accept_ == nullptr || message.stream <= last_id_ || !opening) {
    return end("the other end opened a stream against the rules");
  }
  last_id_ = message.stream;
  if (lanes_.size() >= kTunnelStreamsMax) {
    return send_control(MessageKind::kClose, message.stream, base::as_bytes("too many streams"));
  }
  accept_(std::make_unique<Stream>(add_lane(message.stream), std::move(*opening)));
}

void Tunnel::take_data(Lane& lane, const base::SharedBytes& bytes) {
  if (lane.unread + lane.owed + bytes.size() > window_bytes_) {
    return end("the other end sent more than its credit");
  }
  lane.arrive(bytes);
  unread_bytes_ += bytes.size();
  since_brake_ += bytes.size();
  const bool short_for_all =
      shared_unread_ != nullptr &&
      shared_unread_->fetch_add(bytes.size(), std::memory_order_relaxed) > shared_unread_max_;
  if (lane.finishing) lane.drop_incoming();
  // The bytes may be those of another tunnel: small requests go on.
  const bool holds_much = short_for_all && lane.unread > kUnreadBytesSpared;
  if (unread_bytes_ <= kTunnelUnreadBytesMax && !holds_much) return;
  const auto fullest =
      std::ranges::max_element(lanes_, {}, [](const auto& each) { return each.second->unread; });
  fullest->second->drop_incoming();
  close(*fullest->second, "the streams of the link hold too many unread bytes, this one the most");
}

void Tunnel::take_repeat(Lane& lane, const base::SharedBytes& payload) {
  const auto first = base::load_be<std::uint64_t>(payload.data());
  const auto count = base::load_be<std::uint32_t>(payload.data() + sizeof first);
  for (std::uint32_t i = 0; i < count && lane.tunnel != nullptr; ++i) {
    const base::SharedBytes* piece = kept_.find(first + i);
    if (piece == nullptr) return end("the other end repeated a piece that this end does not have");
    stats_->repeated_bytes += piece->size();
    take_data(lane, *piece);
  }
}

rt::Task<> Tunnel::write_messages() {
  while (!ended_) {
    if (control_.size() == 0 && turns_.empty()) {
      co_await to_write_.wait(rt::StopToken(stop_));
      continue;
    }
    // First, so that a stream is open before its data comes.
    Outbox out;
    out.add(control_.freeze());
    while (!turns_.empty() && !out.full()) {
      const std::shared_ptr<Lane> lane = std::move(turns_.front());
      turns_.pop_front();
      lane->has_turn = false;
      if (!lane->may_send()) continue;
      lane->out.front().piece.repeatable ? write_repeatable(*lane, out) : write_plain(*lane, out);
      lane->finishing && lane->out.empty() ? close(*lane, {}) : give_turn(*lane);
    }
    const auto sent = co_await send(out.finish());
    if (!sent) end("the connection ended: " + sent.error().to_string());
  }
}

void Tunnel::write_plain(Lane& lane, Outbox& out) {
  const std::size_t most = std::min(lane.credit, kPieceBytesMax);
  std::size_t size = 0;
  for (const Lane::Outgoing& next : lane.out) {
    if (next.piece.repeatable || size == most) break;
    size = std::min(most, size + next.piece.bytes.size());
  }
  out.header(MessageKind::kData, lane.id, size);
  out.count(size);
  while (size > 0) {
    const std::size_t part = std::min(size, lane.out.front().piece.bytes.size());
    out.add(lane.take_outgoing(part));
    size -= part;
  }
}

void Tunnel::write_repeatable(Lane& lane, Outbox& out) {
  std::uint64_t first = 0;
  std::uint32_t count = 0;
  const auto end_run = [&] {
    if (count == 0) return;
    out.header(MessageKind::kRepeat, lane.id, sizeof first + sizeof count);
    out.copy(big_endian(first));
    out.copy(big_endian(std::exchange(count, 0)));
  };
  for (std::size_t size = 0;
       size < kPieceBytesMax && lane.may_send() && lane.out.front().piece.repeatable;) {
    base::SharedBytes piece = lane.take_outgoing(lane.out.front().piece.bytes.size());
    size += piece.size();
    out.count(piece.size());
    const std::optional<std::uint64_t> number = sent_.find_or_add(piece.span());
    if (number != first + count) end_run();
    if (number) {
      if (count++ == 0) first = *number;
      stats_->repeated_bytes += piece.size();
    } else {
      out.header(MessageKind::kKeep, lane.id, piece.size());
      out.add(std::move(piece));
    }
  }
  end_run();
}

rt::Task<rt::IoResult<void>> Tunnel::send(base::ByteChain bytes) {
  std::vector<base::Bytes> slices;
  for (const base::SharedBytes& part : bytes.parts()) {
    const auto* mapping = static_cast<const rt::FileMapping*>(part.mapping());
    if (mapping == nullptr) {
      slices.push_back(part.span());
      continue;
    }
    if (!slices.empty()) CO_TRY(co_await connection_->send(slices));
    slices.clear();
    const rt::FileRange range = mapping->range_of(part.span());
    CO_TRY(co_await connection_->send_file(range.file, range.position, range.length));
  }
  if (!slices.empty()) CO_TRY(co_await connection_->send(slices));
  stats_->sent_bytes += bytes.size();
  co_return {};
}

}  // namespace moldau::tunnel
