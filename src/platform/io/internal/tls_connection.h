// TlsConnection is rt::Connection with TLS over another one. Records are encrypted and decrypted on
// the loop, many for each system call; the steps of the handshake run off it. A connection that
// waits for a request holds no buffer. One loop.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "io/internal/tls_session.h"
#include "rt/net.h"
#include "rt/sync.h"

namespace moldau::io::internal {

class EventLoop;

class TlsConnection final : public rt::Connection {
 public:
  // Of one receive from the wire, and of the plain bytes in one send to it.
  static constexpr std::size_t kReceiveBytesMax = std::size_t{256} << 10;
  static constexpr std::size_t kSendBytesMax = std::size_t{128} << 10;

  TlsConnection(EventLoop& loop, rt::ConnectionPtr wire);
  ~TlsConnection() override;

  // Before any other operation. Each step off the loop takes a unit of `steps`.
  [[nodiscard]] rt::Task<std::expected<void, rt::TlsError>> shake_hands(
      const rt::TlsContext* context, rt::TlsHandshake handshake, rt::Semaphore* steps,
      rt::StopToken token);

  void close() override;
  [[nodiscard]] const rt::Endpoint& peer() const override { return wire_->peer(); }
  [[nodiscard]] const rt::Endpoint& local() const override { return wire_->local(); }
  [[nodiscard]] rt::TlsPeer* tls() override { return &session_.peer; }
  [[nodiscard]] bool submit(rt::NetOperation& operation) override;
  void abandon(rt::NetOperation& operation) override;

 private:
  struct WireOperation : rt::NetOperation {
    TlsConnection* owner = nullptr;
    bool in_flight = false;
  };

  rt::Task<std::expected<void, rt::TlsError>> exchange_hellos(const OpenSslContext::State* state,
                                                              std::string host,
                                                              rt::Semaphore* steps,
                                                              rt::StopToken token);
  rt::Task<bool> receive_hello();
  rt::Task<> await_hang_up();

  // True when the operation is over; else one on the wire is in flight.
  [[nodiscard]] bool go_on_receiving(rt::NetOperation& operation);
  [[nodiscard]] bool go_on_sending(rt::NetOperation& operation);
  void prepare_receive(const rt::NetOperation& operation);
  void take_received();
  void take_sent();
  [[nodiscard]] rt::IoResult<void> encrypt_slices(const rt::NetOperation& operation);
  [[nodiscard]] rt::IoResult<void> encrypt_file(const rt::NetOperation& operation);
  [[nodiscard]] bool send_encrypted();
  void drop_input();
  static void on_received(rt::Job& job);
  static void on_sent(rt::Job& job);

  EventLoop* loop_;
  rt::ConnectionPtr wire_;
  TlsSession session_;
  bool established_ = false;
  bool closed_ = false;

  rt::NetOperation* receive_ = nullptr;
  WireOperation wire_receive_;
  bool wire_has_more_ = false;  // as far as we know
  std::optional<rt::IoError> receive_error_;

  rt::NetOperation* send_ = nullptr;
  WireOperation wire_send_;
  base::ByteBuffer sending_;  // the session's `out` may grow meanwhile
  std::optional<rt::IoError> send_error_;
  // Progress of the send in flight.
  std::size_t slice_ = 0;
  std::size_t slice_offset_ = 0;
  std::size_t encrypted_ = 0;
  std::size_t total_ = 0;
};

}  // namespace moldau::io::internal
