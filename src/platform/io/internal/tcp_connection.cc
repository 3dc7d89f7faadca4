#include "io/internal/tcp_connection.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <netinet/tcp.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <utility>

#include "base/assert.h"
#include "io/internal/address.h"
#include "io/internal/event_loop.h"
#include "io/internal/open_file.h"

namespace moldau::io::internal {

namespace {

constexpr std::size_t kSlicesPerCall = 256;
// Clients ask for a response's size, then for exactly the response, and then for the next size.
// With so much room behind each of those, a small response takes one system call and not three.
constexpr std::size_t kAheadBytes = std::size_t{2} << 10;
// The kernel lets the socket's buffer grow to what is gathered.
constexpr std::size_t kGatherBytesMax = std::size_t{1} << 20;

// The kernel goes on retransmitting after close(). A request that was given up and repeated on
// another connection could so arrive after its successors, when the network heals.
void discard_if_stuck(int socket) {
  constexpr int kStuckRetransmits = 2;
  tcp_info info{};
  socklen_t length = sizeof info;
  if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &length) != 0) return;
  if (std::max(info.tcpi_retransmits, info.tcpi_probes) < kStuckRetransmits) return;
  const linger reset{.l_onoff = 1, .l_linger = 0};
  ::setsockopt(socket, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
}

}  // namespace

TcpConnection::TcpConnection(EventLoop& loop, Descriptor socket, std::shared_ptr<const Guest> guest)
    : rt::Timer([](rt::Job& job) { static_cast<TcpConnection&>(job).take_input(); }),
      loop_(&loop),
      socket_(std::move(socket)),
      guest_(std::move(guest)),
      peer_(peer_address(socket_.get()).endpoint()),
      local_(local_address(socket_.get()).endpoint()),
      spare_(guest_ == nullptr ? kAheadBytes : 0) {
  const int on = 1;
  ::setsockopt(socket_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  // As Kafka on both sides: a peer that is gone without a word is found out one day.
  ::setsockopt(socket_.get(), SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
}

TcpConnection::~TcpConnection() {
  ASSERT(receive_ == nullptr);
  ASSERT(send_ == nullptr);
  close();
  ASSERT(!armed());
}

void TcpConnection::close() {
  if (!socket_.valid()) return;
  ASSERT(loop_->is_current());
  end_gathering();
  if (watched_) loop_->poller().remove(socket_.get(), *this);
  watched_ = false;
  discard_if_stuck(socket_.get());
  socket_.reset();
  guest_.reset();
  loop_->connections.fetch_sub(1, std::memory_order_relaxed);
  for (rt::NetOperation** waiting : {&receive_, &send_}) {
    if (*waiting == nullptr) continue;
    (*waiting)->result = std::unexpected(rt::IoError{.code = rt::IoErrorCode::kClosed});
    finish(*waiting);
  }
}

void TcpConnection::set_receive_buffer(std::int32_t bytes) {
  ::setsockopt(socket_.get(), SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes);
}

bool TcpConnection::submit(rt::NetOperation& operation) {
  ASSERT(loop_->is_current());
  if (!socket_.valid()) {
    operation.result = std::unexpected(rt::IoError{.code = rt::IoErrorCode::kClosed});
    return true;
  }
  const bool receives = operation.kind == rt::NetOperation::Kind::kReceive;
  rt::NetOperation*& place = receives ? receive_ : send_;
  ASSERT(place == nullptr);  // one of each kind at a time
  bool done = false;
  if (receives) {
    done = take_ahead(operation) || (readable_ && try_receive(operation));
  } else {
    slice_ = 0;
    slice_offset_ = 0;
    sent_ = 0;
    done = operation.kind == rt::NetOperation::Kind::kSend ? try_send(operation)
                                                           : try_send_file(operation);
  }
  if (!done && watch(operation)) {
    place = &operation;
    if (operation.announced) begin_gathering(operation.into.size());
    return false;
  }
  if (loop_->take_inline()) return true;
  loop_->post(operation);
  return false;
}

void TcpConnection::abandon(rt::NetOperation& operation) {
  ASSERT(loop_->is_current());
  if (receive_ == &operation) {
    receive_ = nullptr;
    if (gathering_) take_input();
  }
  if (send_ == &operation) send_ = nullptr;
  if (operation.queue != nullptr) loop_->withdraw(operation);
}

// False when the operation cannot wait; then it carries the error.
bool TcpConnection::watch(rt::NetOperation& operation) {
  if (watched_) return true;
  const auto added =
      loop_->poller().add(socket_.get(), *this, EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET);
  if (!added) operation.result = std::unexpected(added.error());
  watched_ = added.has_value();
  return watched_;
}

void TcpConnection::on_ready(std::uint32_t events) {
  constexpr std::uint32_t kInput = EPOLLIN | EPOLLRDHUP | EPOLLHUP | EPOLLERR;
  if ((events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0) ended_ = true;
  if ((events & kInput) != 0) take_input();
  if ((events & (EPOLLOUT | EPOLLHUP | EPOLLERR)) != 0 && send_ != nullptr) {
    const bool done =
        send_->kind == rt::NetOperation::Kind::kSend ? try_send(*send_) : try_send_file(*send_);
    if (done) finish(send_);
  }
}

// What came while the socket gathered has made no event, and need not make one now.
void TcpConnection::take_input() {
  end_gathering();
  readable_ = true;
  // Who receives into nothing knows enough by the event.
  const bool done = receive_ != nullptr && (receive_->into.empty() || try_receive(*receive_));
  if (done) finish(receive_);
}

void TcpConnection::begin_gathering(std::size_t bytes) {
  if (bytes < kGatherBytesMin) return;
  gathering_ = true;
  set_low_water_mark(std::min(bytes, kGatherBytesMax));
  loop_->arm(*this, loop_->now() + kGatherMax);
}

void TcpConnection::end_gathering() {
  if (!std::exchange(gathering_, false)) return;
  if (armed()) loop_->disarm(*this);
  set_low_water_mark(1);
}

// A system that refuses wakes us for each packet. Linux does not hold back what would fill the
// socket's buffer.
void TcpConnection::set_low_water_mark(std::size_t bytes) {
  const int mark = static_cast<int>(bytes);
  ::setsockopt(socket_.get(), SOL_SOCKET, SO_RCVLOWAT, &mark, sizeof mark);
}

void TcpConnection::finish(rt::NetOperation*& operation) {
  loop_->post(*std::exchange(operation, nullptr));
}

bool TcpConnection::fail(rt::NetOperation& operation, int os_error) {
  operation.result = std::unexpected(rt::io_error_from_errno(os_error));
  return true;
}

bool TcpConnection::take_ahead(rt::NetOperation& operation) {
  if (ahead_.empty()) return false;
  const std::size_t size = std::min(ahead_.size(), operation.into.size());
  std::ranges::copy(ahead_.first(size), operation.into.begin());
  ahead_ = ahead_.subspan(size);
  operation.result = size;
  return true;
}

bool TcpConnection::try_receive(rt::NetOperation& operation) {
  ASSERT(ahead_.empty());
  const bool looks = operation.into.empty();
  std::byte next{};
  const base::MutableBytes into = looks ? base::MutableBytes(&next, 1) : operation.into;
  const int flags = MSG_DONTWAIT | (looks ? MSG_PEEK : 0);
  std::array parts{iovec{.iov_base = into.data(), .iov_len = into.size()},
                   iovec{.iov_base = spare_.data(), .iov_len = spare_.size()}};
  msghdr message{};
  message.msg_iov = parts.data();
  message.msg_iovlen = parts.size();
  for (;;) {
    const ssize_t count = spare_.empty() ? ::recv(socket_.get(), into.data(), into.size(), flags)
                                         : ::recvmsg(socket_.get(), &message, flags);
    if (count > 0 && looks) {
      operation.result = 0;
      return true;
    }
    if (count > 0) {
      const auto size = static_cast<std::size_t>(count);
      // The end of the stream makes no second edge: after it every receive asks.
      readable_ = size == into.size() + spare_.size() || ended_;
      loop_->bytes_received.add(size);
      operation.result = std::min(size, into.size());
      ahead_ = base::Bytes(spare_).first(size - *operation.result);
      return true;
    }
    if (count == 0) {
      operation.result = std::unexpected(rt::IoError{.code = rt::IoErrorCode::kClosed});
      return true;
    }
    if (errno == EINTR) continue;
    if (errno != EAGAIN) return fail(operation, errno);
    readable_ = false;
    return false;
  }
}

bool TcpConnection::try_send(rt::NetOperation& operation) {
  for (;;) {
    std::array<iovec, kSlicesPerCall> parts;
    std::size_t used = 0;
    std::size_t offset = slice_offset_;
    for (std::size_t i = slice_; i < operation.slices.size() && used < parts.size(); ++i) {
      const base::Bytes slice = operation.slices[i].subspan(offset);
      offset = 0;
      if (slice.empty()) continue;
      parts[used] = {.iov_base = const_cast<std::byte*>(slice.data()), .iov_len = slice.size()};
      ++used;
    }
    if (used == 0) {
      operation.result = sent_;
      return true;
    }
    msghdr message{};
    message.msg_iov = parts.data();
    message.msg_iovlen = used;
    const ssize_t count = ::sendmsg(socket_.get(), &message, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (count >= 0) {
      advance(operation, static_cast<std::size_t>(count));
    } else if (errno == EAGAIN) {
      return false;
    } else if (errno != EINTR) {
      return fail(operation, errno);
    }
  }
}

void TcpConnection::advance(const rt::NetOperation& operation, std::size_t count) {
  sent_ += count;
  loop_->bytes_sent.add(count);
  while (slice_ < operation.slices.size()) {
    const std::size_t left = operation.slices[slice_].size() - slice_offset_;
    if (count < left) {
      slice_offset_ += count;
      return;
    }
    count -= left;
    ++slice_;
    slice_offset_ = 0;
  }
}

bool TcpConnection::try_send_file(rt::NetOperation& operation) {
  const int file = static_cast<const OpenFile&>(*operation.file).descriptor();
  while (sent_ < operation.length) {
    auto position = static_cast<off_t>(operation.position + sent_);
    const ssize_t count = ::sendfile(socket_.get(), file, &position, operation.length - sent_);
    if (count > 0) {
      sent_ += static_cast<std::size_t>(count);
      loop_->bytes_sent.add(static_cast<std::size_t>(count));
    } else if (count == 0) {
      operation.result = std::unexpected(rt::IoError{.code = rt::IoErrorCode::kUnexpectedEnd});
      return true;
    } else if (errno == EAGAIN) {
      return false;
    } else if (errno != EINTR) {
      return fail(operation, errno);
    }
  }
  operation.result = sent_;
  return true;
}

}  // namespace moldau::io::internal
