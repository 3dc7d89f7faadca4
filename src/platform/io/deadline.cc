#include "io/deadline.h"

#include <chrono>
#include <memory>
#include <poll.h>
#include <pthread.h>
#include <thread>
#include <tuple>
#include <unistd.h>
#include <utility>

#include "io/internal/threads.h"

namespace moldau::io {

namespace {

struct LateExit {
  base::Duration time;
  std::string line;
  int code;
};

void* wait_and_exit(void* argument) {
  const auto& late = *static_cast<const LateExit*>(argument);
  std::this_thread::sleep_for(late.time);
  // A full pipe may be why the stop hangs.
  pollfd out{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  if (::poll(&out, 1, 0) == 1) {
    std::ignore = ::write(STDERR_FILENO, late.line.data(), late.line.size());
  }
  ::_exit(late.code);
}

}  // namespace

void exit_after(base::Duration time, std::string last_line, int code) {
  auto late = std::make_unique<LateExit>(time, std::move(last_line), code);
  const auto thread =
      internal::start_thread_named("io-stop", internal::kPoolStackBytes, wait_and_exit, late.get());
  if (!thread) {
    // The process may have no more threads. SIGALRM ends it too, but without the line.
    ::alarm(static_cast<unsigned>(std::chrono::ceil<std::chrono::seconds>(time).count()));
    return;
  }
  ::pthread_detach(*thread);
  std::ignore = late.release();
}

}  // namespace moldau::io
