// TcpConnection is rt::Connection over a non-blocking socket. An operation tries its system call
// first and waits for readiness only when the kernel has nothing to give or no room to take; the
// socket is registered with the poller at the first wait, edge-triggered, once. A receive that
// yields less than it asked for has emptied the socket, so the next one waits without asking.
// One that waits for many announced bytes gathers: the socket is not ready before all have come
// (SO_RCVLOWAT), or kGatherMax has passed.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/time.h"
#include "io/internal/descriptor.h"
#include "io/internal/poller.h"
#include "rt/loop.h"
#include "rt/net.h"

namespace moldau::io::internal {

class EventLoop;

// One that an Acceptor has let in, which counts them by it.
struct Guest {};

class TcpConnection final : public rt::Connection, private Watch, private rt::Timer {
 public:
  // Less comes in a packet or two anyway.
  static constexpr std::size_t kGatherBytesMin = std::size_t{128} << 10;
  // So late at most the caller learns that a slow peer is getting on.
  static constexpr base::Duration kGatherMax = std::chrono::milliseconds(20);

  // The socket is connected and non-blocking, and counted in the loop's connections already. The
  // guest is let go when it closes.
  TcpConnection(EventLoop& loop, Descriptor socket, std::shared_ptr<const Guest> guest = nullptr);
  ~TcpConnection() override;

  void close() override;
  void set_receive_buffer(std::int32_t bytes) override;
  [[nodiscard]] const rt::Endpoint& peer() const override { return peer_; }
  [[nodiscard]] const rt::Endpoint& local() const override { return local_; }
  [[nodiscard]] bool submit(rt::NetOperation& operation) override;
  void abandon(rt::NetOperation& operation) override;

 private:
  void on_ready(std::uint32_t events) override;
  void take_input();
  void begin_gathering(std::size_t bytes);
  void end_gathering();
  void set_low_water_mark(std::size_t bytes);
  // True when the operation is over; else it waits for readiness.
  [[nodiscard]] bool try_receive(rt::NetOperation& operation);
  [[nodiscard]] bool take_ahead(rt::NetOperation& operation);
  [[nodiscard]] bool try_send(rt::NetOperation& operation);
  [[nodiscard]] bool try_send_file(rt::NetOperation& operation);
  [[nodiscard]] bool fail(rt::NetOperation& operation, int os_error);
  [[nodiscard]] bool watch(rt::NetOperation& operation);
  void finish(rt::NetOperation*& operation);
  void advance(const rt::NetOperation& operation, std::size_t count);

  EventLoop* loop_;
  Descriptor socket_;
  std::shared_ptr<const Guest> guest_;
  rt::Endpoint peer_;
  rt::Endpoint local_;

  std::vector<std::byte> spare_;  // of a connection that this process has opened
  base::Bytes ahead_;             // in it: received, and not asked for yet
  bool watched_ = false;
  bool gathering_ = false;
  bool readable_ = true;                 // as far as we know
  bool ended_ = false;                   // the peer's end was seen in an event
  rt::NetOperation* receive_ = nullptr;  // waiting
  rt::NetOperation* send_ = nullptr;
  // Progress of the send in flight.
  std::size_t slice_ = 0;
  std::size_t slice_offset_ = 0;
  std::size_t sent_ = 0;
};

}  // namespace moldau::io::internal
