// Receives datagrams, and hears from the kernel how many it has dropped.
#include "io/internal/udp_socket.h"

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/result.h"
#include "io/internal/descriptor.h"
#include "io/internal/event_loop.h"
#include "rt/sleep.h"
#include "rt/sync.h"

namespace moldau::io::internal {
namespace {

// A burst waits here while the loop does other work. The kernel cuts it to net.core.rmem_max.
constexpr int kUdpBufferBytes = 8 << 20;
constexpr std::size_t kDatagramsPerTurn = 64;

class UdpSocket final : public rt::DatagramSocket, private Watch {
 public:
  UdpSocket(EventLoop& loop, Descriptor socket)
      : loop_(&loop),
        socket_(std::move(socket)),
        local_(local_address(socket_.get()).endpoint()),
        readable_(loop) {}
  UdpSocket(const UdpSocket&) = delete;
  UdpSocket& operator=(const UdpSocket&) = delete;
  ~UdpSocket() override {
    if (watched_) loop_->poller().remove(socket_.get(), *this);
  }

  rt::IoResult<void> watch() {
    TRY(loop_->poller().add(socket_.get(), *this, EPOLLIN | EPOLLET));
    watched_ = true;
    return {};
  }

  [[nodiscard]] rt::Task<rt::IoResult<rt::Datagram>> receive(base::MutableBytes into,
                                                             rt::StopToken token) override {
    if (++taken_ % kDatagramsPerTurn == 0) {
      co_await rt::sleep_for(*loop_, std::chrono::nanoseconds(1), token);
    }
    while (!token.stop_requested()) {
      auto datagram = take(into);
      if (datagram || datagram.error().os_error != EAGAIN) co_return datagram;
      co_await readable_.wait(token);
    }
    co_return std::unexpected(rt::IoError{.code = rt::IoErrorCode::kStopped});
  }
  [[nodiscard]] const rt::Endpoint& local() const override { return local_; }

 private:
  void on_ready(std::uint32_t) override { readable_.notify_all(); }

  rt::IoResult<rt::Datagram> take(base::MutableBytes into) {
    Address from;
    iovec data{.iov_base = into.data(), .iov_len = into.size()};
    alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(std::uint32_t))> control{};
    msghdr message{};
    message.msg_name = from.get();
    message.msg_namelen = sizeof from.storage;
    message.msg_iov = &data;
    message.msg_iovlen = 1;
    message.msg_control = control.data();
    message.msg_controllen = control.size();
    const ssize_t size = ::recvmsg(socket_.get(), &message, 0);
    if (size < 0) return std::unexpected(rt::io_error_from_errno(errno));
    from.length = message.msg_namelen;
    std::uint32_t dropped = dropped_;
    if (const cmsghdr* told = CMSG_FIRSTHDR(&message); told && told->cmsg_type == SO_RXQ_OVFL) {
      std::memcpy(&dropped, CMSG_DATA(told), sizeof dropped);
    }
    const std::uint32_t before = std::exchange(dropped_, dropped);
    return rt::Datagram{.size = static_cast<std::size_t>(size),
                        .peer = from.endpoint(),
                        .dropped = dropped - before};
  }

  EventLoop* loop_;
  Descriptor socket_;
  rt::Endpoint local_;
  rt::Signal readable_;
  std::size_t taken_ = 0;
  std::uint32_t dropped_ = 0;
  bool watched_ = false;
};

}  // namespace

rt::IoResult<std::unique_ptr<rt::DatagramSocket>> bind_udp(EventLoop& loop,
                                                           const Address& address) {
  Descriptor socket(::socket(address.family(), SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket.valid()) return std::unexpected(rt::io_error_from_errno(errno));
  const int on = 1;
  const int off = 0;
  ::setsockopt(socket.get(), SOL_SOCKET, SO_RXQ_OVFL, &on, sizeof on);
  ::setsockopt(socket.get(), SOL_SOCKET, SO_RCVBUF, &kUdpBufferBytes, sizeof kUdpBufferBytes);
  if (address.family() == AF_INET6) {
    ::setsockopt(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  }
  if (::bind(socket.get(), address.get(), address.length) != 0) {
    return std::unexpected(rt::io_error_from_errno(errno));
  }
  auto bound = std::make_unique<UdpSocket>(loop, std::move(socket));
  TRY(bound->watch());
  return bound;
}

}  // namespace moldau::io::internal
