#include "io/deadline.h"

#include <poll.h>
#include <thread>
#include <tuple>
#include <unistd.h>
#include <utility>

namespace moldau::io {

void exit_after(base::Duration time, std::string last_line, int code) {
  std::thread([time, line = std::move(last_line), code] {
    std::this_thread::sleep_for(time);
    // A full pipe may be why the stop hangs.
    pollfd out{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
    if (::poll(&out, 1, 0) == 1) std::ignore = ::write(STDERR_FILENO, line.data(), line.size());
    ::_exit(code);
  }).detach();
}

}  // namespace moldau::io
