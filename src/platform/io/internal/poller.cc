#include "io/internal/poller.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <sys/eventfd.h>

#include "base/assert.h"

namespace moldau::io::internal {

rt::IoResult<void> Poller::open() {
  epoll_ = Descriptor(::epoll_create1(EPOLL_CLOEXEC));
  if (!epoll_.valid()) return std::unexpected(rt::io_error_from_errno(errno));
  wake_ = Descriptor(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  if (!wake_.valid()) return std::unexpected(rt::io_error_from_errno(errno));
  // Edge-triggered: each write is an edge, so the counter never has to be read.
  if (control(EPOLL_CTL_ADD, wake_.get(), EPOLLIN | EPOLLET) != 0) {
    return std::unexpected(rt::io_error_from_errno(errno));
  }
  return {};
}

int Poller::control(int operation, int descriptor, std::uint32_t events) {
  ASSERT(descriptor >= 0);
  const auto index = static_cast<std::size_t>(descriptor);
  if (index >= watched_.size()) watched_.resize(index + 1);
  const std::uint64_t name = (std::uint64_t{watched_[index].serial} << 32) | index;
  epoll_event event{.events = events, .data = {.u64 = name}};
  return ::epoll_ctl(epoll_.get(), operation, descriptor, &event);
}

rt::IoResult<void> Poller::add(int descriptor, Watch& watch, std::uint32_t events) {
  if (control(EPOLL_CTL_ADD, descriptor, events) != 0) {
    return std::unexpected(rt::io_error_from_errno(errno));
  }
  watched_[static_cast<std::size_t>(descriptor)].watch = &watch;
  return {};
}

void Poller::change(int descriptor, Watch& watch, std::uint32_t events) {
  const int result = control(EPOLL_CTL_MOD, descriptor, events);
  ASSERT(result == 0);
  ASSERT(watched_[static_cast<std::size_t>(descriptor)].watch == &watch);
}

void Poller::remove(int descriptor, Watch& watch) {
  const int result = control(EPOLL_CTL_DEL, descriptor, 0);
  ASSERT(result == 0);
  Watched& watched = watched_[static_cast<std::size_t>(descriptor)];
  ASSERT(watched.watch == &watch);
  watched = {.watch = nullptr, .serial = watched.serial + 1};
}

void Poller::wait(base::Duration timeout) {
  using std::chrono::seconds;
  constexpr base::Duration kWaitMax = seconds(3600);
  timeout = std::clamp(timeout, base::Duration::zero(), kWaitMax);
  int found = 0;
  if (timeout == base::Duration::zero()) {
    found = ::epoll_wait(epoll_.get(), events_.data(), kEventsMax, 0);
  } else {
    const auto whole = std::chrono::duration_cast<seconds>(timeout);
    const timespec limit{.tv_sec = whole.count(), .tv_nsec = (timeout - whole).count()};
    found = ::epoll_pwait2(epoll_.get(), events_.data(), kEventsMax, &limit, nullptr);
    // Linux before 5.11, and sandboxes that do not know the call.
    if (found < 0 && (errno == ENOSYS || errno == EPERM)) {
      const auto rounded = std::chrono::ceil<std::chrono::milliseconds>(timeout);
      found =
          ::epoll_wait(epoll_.get(), events_.data(), kEventsMax, static_cast<int>(rounded.count()));
    }
  }
  if (found < 0) {
    ASSERT(errno == EINTR);
    return;
  }
  count_ = found;
}

void Poller::dispatch() {
  for (int i = 0; i < count_; ++i) {
    const epoll_event event = events_[static_cast<std::size_t>(i)];
    const auto [watch, serial] = watched_[static_cast<std::uint32_t>(event.data.u64)];
    if (watch != nullptr && serial == event.data.u64 >> 32) watch->on_ready(event.events);
  }
  count_ = 0;
}

void Poller::wake() {
  const std::uint64_t one = 1;
  [[maybe_unused]] const auto written = ::write(wake_.get(), &one, sizeof one);
}

}  // namespace moldau::io::internal
