#include "io/internal/epoll.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <sys/eventfd.h>

#include "base/assert.h"

namespace moldau::io::internal {

rt::IoResult<void> Epoll::open() {
  epoll_ = Descriptor(::epoll_create1(EPOLL_CLOEXEC));
  if (!epoll_.valid()) return std::unexpected(rt::io_error_from_errno(errno));
  wake_ = Descriptor(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  if (!wake_.valid()) return std::unexpected(rt::io_error_from_errno(errno));
  // Edge-triggered: each write is an edge, so the counter never has to be read.
  return control(EPOLL_CTL_ADD, wake_.get(), EPOLLIN | EPOLLET, kWakeName);
}

rt::IoResult<void> Epoll::control(int operation, int descriptor, std::uint32_t events,
                                  std::uint64_t name) const {
  ASSERT(descriptor >= 0);
  epoll_event event{.events = events, .data = {.u64 = name}};
  if (::epoll_ctl(epoll_.get(), operation, descriptor, &event) == 0) return {};
  return std::unexpected(rt::io_error_from_errno(errno));
}

std::span<const epoll_event> Epoll::wait(base::Duration timeout) {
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
    return {};
  }
  return std::span(events_).first(static_cast<std::size_t>(found));
}

void Epoll::wake() const {
  const std::uint64_t one = 1;
  [[maybe_unused]] const auto written = ::write(wake_.get(), &one, sizeof one);
}

}  // namespace moldau::io::internal
