#include "io/internal/tls_connection.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <unistd.h>
#include <utility>

#include "base/result.h"
#include "io/internal/event_loop.h"
#include "io/internal/open_file.h"
#include "io/internal/tcp_connection.h"
#include "rt/work.h"

namespace moldau::io::internal {
namespace {

constexpr std::size_t kWireRecordBytes = kTlsRecordBytes + kTlsRecordOverhead;
constexpr std::size_t kHelloPieceBytes = 4096;
// How long a refused peer has to read the alert: a close with unread input would discard it.
constexpr base::Duration kAlertTime = std::chrono::milliseconds(250);
constexpr rt::IoError kTlsClosed{.code = rt::IoErrorCode::kClosed};
constexpr rt::IoError kTlsBroken{.code = rt::IoErrorCode::kReset};

// Closes the connection at the deadline or the stop, which ends whatever waits for the peer.
class CloseInTime final : rt::Timer, rt::StopCallback {
 public:
  CloseInTime(EventLoop& loop, rt::Connection& connection, base::Duration time, rt::StopToken token)
      : rt::Timer([](rt::Job& job) { static_cast<CloseInTime&>(job).strike(); }),
        rt::StopCallback([](rt::StopCallback& self) { static_cast<CloseInTime&>(self).strike(); }),
        loop_(&loop),
        connection_(&connection) {
    loop.arm(*this, loop.now() + time);
    if (token.stop_requested()) {
      strike();
    } else if (token.source() != nullptr) {
      token.source()->add(*this);
    }
  }
  CloseInTime(const CloseInTime&) = delete;
  CloseInTime& operator=(const CloseInTime&) = delete;
  ~CloseInTime() {
    if (armed()) loop_->disarm(*this);
    if (queue != nullptr) loop_->withdraw(*this);
  }

  [[nodiscard]] bool struck() const { return struck_; }

 private:
  void strike() {
    struck_ = true;
    connection_->close();
  }

  EventLoop* loop_;
  rt::Connection* connection_;
  bool struck_ = false;
};

// What the first bytes of a peer are, unless they begin a record of TLS.
std::optional<std::string> other_protocol(base::Bytes first, rt::TlsRole role) {
  const std::string_view text = base::as_text(first);
  if (text.starts_with('\x16') || text.starts_with('\x15')) return std::nullopt;
  if (role == rt::TlsRole::kClient) return "the server does not speak TLS on that port";
  if (text.starts_with('\0')) return "the client speaks Kafka's protocol without TLS";
  for (const std::string_view method : {"GET ", "POST ", "HEAD ", "PUT ", "DELETE "}) {
    if (text.starts_with(method)) return "the client speaks HTTP without TLS";
  }
  return "the client speaks neither TLS 1.2 nor 1.3";
}

std::unexpected<rt::TlsError> handshake_error(rt::TlsError::Kind kind, std::string message) {
  return std::unexpected(rt::TlsError{.kind = kind, .message = std::move(message)});
}

}  // namespace

TlsConnection::TlsConnection(EventLoop& loop, rt::ConnectionPtr wire)
    : loop_(&loop), wire_(std::move(wire)) {
  wire_receive_.run = on_received;
  wire_receive_.owner = this;
  wire_send_.run = on_sent;
  wire_send_.owner = this;
  wire_send_.kind = rt::NetOperation::Kind::kSend;
  wire_send_.slices = {&wire_send_.single, 1};
}

TlsConnection::~TlsConnection() {
  ASSERT(receive_ == nullptr);
  ASSERT(send_ == nullptr);
  close();
  if (wire_receive_.in_flight) wire_->abandon(wire_receive_);
  if (wire_send_.in_flight) wire_->abandon(wire_send_);
}

rt::Task<std::expected<void, rt::TlsError>> TlsConnection::shake_hands(
    const rt::TlsContext* context, rt::TlsHandshake handshake, rt::Semaphore* steps,
    rt::StopToken token) {
  const auto state = static_cast<const OpenSslContext*>(context)->state();
  const CloseInTime limit(*loop_, *wire_, handshake.timeout, token);
  auto done = co_await exchange_hellos(state.get(), std::move(handshake.host), steps, token);
  if (token.stop_requested()) co_return handshake_error(rt::TlsError::Kind::kStopped, "stopped");
  if (limit.struck() && (done || done.error().kind != rt::TlsError::Kind::kRejected)) {
    co_return handshake_error(done ? rt::TlsError::Kind::kBroken : done.error().kind,
                              "the TLS handshake did not end within its time");
  }
  established_ = done.has_value();
  co_return done;
}

rt::Task<std::expected<void, rt::TlsError>> TlsConnection::exchange_hellos(
    const OpenSslContext::State* state, std::string host, rt::Semaphore* steps,
    rt::StopToken token) {
  using Kind = rt::TlsError::Kind;
  const bool serves = state->role == rt::TlsRole::kServer;
  bool heard = false;
  for (bool listens = serves;; listens = true) {
    if (listens && !co_await receive_hello()) break;
    if (listens && !std::exchange(heard, true)) {
      if (auto other = other_protocol(session_.in.span(), state->role)) {
        co_return handshake_error(Kind::kNotTls, std::move(*other));
      }
    }
    if (!co_await steps->acquire(1, token)) break;
    const TlsSession::Progress progress = co_await rt::run_work(
        *loop_, [this, state, &host] { return session_.shake_hands(*state, host); });
    steps->release(1);
    const base::ByteBuffer flight = std::exchange(session_.out, {});
    bool sent = true;
    if (flight.size() > 0) sent = (co_await wire_->send(flight.span())).has_value();
    if (progress == TlsSession::Progress::kFailed) {
      if (serves && flight.size() > 0) co_await await_hang_up();
      co_return handshake_error(Kind::kRejected, session_.peer.failure);
    }
    if (!sent || progress == TlsSession::Progress::kEnded) break;
    if (progress == TlsSession::Progress::kDone) co_return {};
  }
  if (heard) {
    co_return handshake_error(Kind::kBroken, "the peer left in the middle of the TLS handshake");
  }
  co_return handshake_error(Kind::kSilent,
                            "the peer closed the connection before the TLS handshake; it may not "
                            "speak TLS on that port");
}

rt::Task<bool> TlsConnection::receive_hello() {
  drop_input();
  if (!co_await wire_->receive({})) co_return false;
  const auto count = co_await wire_->receive(session_.in.extend(kHelloPieceBytes));
  session_.in.shrink(count.value_or(0));
  co_return count.has_value();
}

rt::Task<> TlsConnection::await_hang_up() {
  const CloseInTime limit(*loop_, *wire_, kAlertTime, {});
  while (co_await receive_hello()) drop_input();
}

void TlsConnection::drop_input() {
  session_.in = base::ByteBuffer();
  session_.in_taken = 0;
}

void TlsConnection::close() {
  if (std::exchange(closed_, true)) return;
  // Only if the socket takes it at once.
  if (established_ && !wire_send_.in_flight && !send_error_ && session_.peer.failure.empty()) {
    session_.say_goodbye();
    if (!send_encrypted()) wire_->abandon(wire_send_);
    wire_send_.in_flight = false;
  }
  wire_->close();
}

bool TlsConnection::submit(rt::NetOperation& operation) {
  if (closed_) {
    operation.result = std::unexpected(kTlsClosed);
    return true;
  }
  const bool receives = operation.kind == rt::NetOperation::Kind::kReceive;
  rt::NetOperation*& place = receives ? receive_ : send_;
  ASSERT(place == nullptr);  // one of each kind at a time
  if (!receives) {
    slice_ = slice_offset_ = encrypted_ = 0;
    total_ = operation.length;
    for (const base::Bytes slice : operation.slices) total_ += slice.size();
  }
  if (!(receives ? go_on_receiving(operation) : go_on_sending(operation))) {
    place = &operation;
    return false;
  }
  if (loop_->take_inline()) return true;
  loop_->post(operation);
  return false;
}

// A receive from the wire goes on, for the buffer is ours. Half a send leaves the stream useless.
void TlsConnection::abandon(rt::NetOperation& operation) {
  if (receive_ == &operation) receive_ = nullptr;
  if (send_ == &operation) {
    send_ = nullptr;
    send_error_ = kTlsClosed;
  }
  if (operation.queue != nullptr) loop_->withdraw(operation);
}

bool TlsConnection::go_on_receiving(rt::NetOperation& operation) {
  while (!wire_receive_.in_flight) {
    if (closed_ || receive_error_) {
      operation.result =
          std::unexpected(closed_ ? kTlsClosed : receive_error_.value_or(kTlsClosed));
      return true;
    }
    std::size_t count = 0;
    const TlsSession::Progress progress = session_.read(operation.into, count);
    if (session_.in_taken == session_.in.size()) drop_input();
    if (progress == TlsSession::Progress::kEnded) receive_error_ = kTlsClosed;
    // A peer can ask for alerts without end, and they leave only with the next send.
    if (progress == TlsSession::Progress::kFailed || session_.out.size() > kWireRecordBytes) {
      receive_error_ = kTlsBroken;
    }
    if (count > 0 || progress == TlsSession::Progress::kDone) {
      operation.result = count;
      return true;
    }
    if (receive_error_) continue;
    prepare_receive(operation);
    wire_receive_.in_flight = !wire_->submit(wire_receive_);
    if (!wire_receive_.in_flight) take_received();
  }
  return false;
}

void TlsConnection::prepare_receive(const rt::NetOperation& operation) {
  // The session may hold a record's worth of what was announced already.
  const std::size_t wanted = operation.into.size();
  const bool gathers =
      operation.announced && wanted >= TcpConnection::kGatherBytesMin + kWireRecordBytes;
  wire_receive_.announced = gathers;
  if (!gathers && !wire_has_more_) {
    wire_receive_.into = {};
    return;
  }
  const std::size_t room = gathers ? wanted - kWireRecordBytes : wanted + kWireRecordBytes;
  wire_receive_.into = session_.in.extend(std::min(room, kReceiveBytesMax));
}

void TlsConnection::take_received() {
  wire_receive_.in_flight = false;
  const std::size_t count = wire_receive_.result.value_or(0);
  if (!wire_receive_.result) receive_error_ = wire_receive_.result.error();
  wire_has_more_ = count == wire_receive_.into.size();
  session_.in.shrink(count);
  wire_receive_.result = 0;
}

// This is a job of the loop, so the waiter goes on in it. The connection may be gone afterwards.
void TlsConnection::on_received(rt::Job& job) {
  TlsConnection& self = *static_cast<WireOperation&>(job).owner;
  self.take_received();
  if (self.receive_ == nullptr || !self.go_on_receiving(*self.receive_)) return;
  rt::NetOperation& operation = *std::exchange(self.receive_, nullptr);
  operation.run(operation);
}

void TlsConnection::on_sent(rt::Job& job) {
  TlsConnection& self = *static_cast<WireOperation&>(job).owner;
  self.take_sent();
  if (self.send_ == nullptr || !self.go_on_sending(*self.send_)) return;
  rt::NetOperation& operation = *std::exchange(self.send_, nullptr);
  operation.run(operation);
}

bool TlsConnection::go_on_sending(rt::NetOperation& operation) {
  while (!send_error_ && encrypted_ < total_) {
    if (closed_) {
      send_error_ = kTlsClosed;
      break;
    }
    const std::size_t plain = std::min(total_ - encrypted_, kSendBytesMax);
    session_.out.reserve(session_.out.size() + plain +
                         (plain / kTlsRecordBytes + 1) * kTlsRecordOverhead);
    const auto encrypted = operation.kind == rt::NetOperation::Kind::kSendFile
                               ? encrypt_file(operation)
                               : encrypt_slices(operation);
    if (!encrypted) {
      send_error_ = encrypted.error();
    } else if (!send_encrypted()) {
      return false;
    }
  }
  operation.result = total_;
  if (send_error_) operation.result = std::unexpected(*send_error_);
  return true;
}

bool TlsConnection::send_encrypted() {
  sending_ = std::exchange(session_.out, {});
  wire_send_.single = sending_.span();
  wire_send_.in_flight = !wire_->submit(wire_send_);
  if (wire_send_.in_flight) return false;
  take_sent();
  return true;
}

void TlsConnection::take_sent() {
  wire_send_.in_flight = false;
  sending_ = base::ByteBuffer();
  if (!wire_send_.result) send_error_ = wire_send_.result.error();
}

// Whole records are encrypted from where they lie. Smaller pieces are put together first.
rt::IoResult<void> TlsConnection::encrypt_slices(const rt::NetOperation& operation) {
  std::array<std::byte, kTlsRecordBytes> record;
  std::size_t gathered = 0;
  const std::size_t end = std::min(total_, encrypted_ + kSendBytesMax);
  while (encrypted_ < end) {
    base::Bytes rest = operation.slices[slice_].subspan(slice_offset_);
    if (rest.empty()) {
      ++slice_;
      slice_offset_ = 0;
      continue;
    }
    rest = rest.first(std::min(rest.size(), end - encrypted_));
    const bool last = encrypted_ + rest.size() == end;
    base::Bytes ready;
    if (gathered == 0 && (last || rest.size() >= record.size())) {
      ready = rest = rest.first(rest.size() - (last ? 0 : rest.size() % record.size()));
    } else {
      rest = rest.first(std::min(rest.size(), record.size() - gathered));
      std::memcpy(&record[gathered], rest.data(), rest.size());
      gathered += rest.size();
      if (gathered == record.size() || encrypted_ + rest.size() == end) {
        ready = base::Bytes(record).first(std::exchange(gathered, 0));
      }
    }
    slice_offset_ += rest.size();
    encrypted_ += rest.size();
    if (!ready.empty() && !session_.write(ready)) return std::unexpected(kTlsBroken);
  }
  return {};
}

rt::IoResult<void> TlsConnection::encrypt_file(const rt::NetOperation& operation) {
  const int file = static_cast<const OpenFile&>(*operation.file).descriptor();
  base::ByteBuffer buffer;
  const base::MutableBytes plain = buffer.extend(std::min(total_ - encrypted_, kSendBytesMax));
  ssize_t count = -1;
  do {
    count = ::pread(file, plain.data(), plain.size(),
                    static_cast<off_t>(operation.position + encrypted_));
  } while (count < 0 && errno == EINTR);
  if (count < 0) return std::unexpected(rt::io_error_from_errno(errno));
  if (count == 0) return std::unexpected(rt::IoError{.code = rt::IoErrorCode::kUnexpectedEnd});
  const base::Bytes read = plain.first(static_cast<std::size_t>(count));
  encrypted_ += read.size();
  if (!session_.write(read)) return std::unexpected(kTlsBroken);
  return {};
}

}  // namespace moldau::io::internal
