#include "cmd/moldau/records/output_stream.h"

#include <cerrno>
#include <cstring>
#include <poll.h>
#include <string_view>
#include <unistd.h>

#include "rt/work.h"

namespace moldau::cmd {
namespace {

// 0, or the error. Somebody who shares the pipe may have made it one that does not wait.
int write_all(std::string_view text) {
  while (!text.empty()) {
    const ssize_t count = ::write(STDOUT_FILENO, text.data(), text.size());
    if (count >= 0) {
      text.remove_prefix(static_cast<std::size_t>(count));
    } else if (errno == EAGAIN) {
      pollfd room{.fd = STDOUT_FILENO, .events = POLLOUT, .revents = 0};
      ::poll(&room, 1, -1);
    } else if (errno != EINTR) {
      return errno;
    }
  }
  return 0;
}

}  // namespace

rt::Task<> OutputStream::write() {
  const int error = co_await rt::run_work(
      *loop_, [text = std::string_view(writing_)] { return write_all(text); });
  if (error != 0) error_ = error;
  writing_.clear();
  busy_ = false;
  written_.notify_all();
}

rt::Task<> OutputStream::flush() {
  while (busy_) co_await written_.wait();
  if (closed()) text_.clear();
  if (text_.empty()) co_return;
  std::swap(text_, writing_);
  busy_ = true;
  scope_.spawn(write());
}

rt::Task<> OutputStream::finish() {
  co_await flush();
  co_await scope_.join();
}

void OutputStream::check_reader() {
  pollfd output{.fd = STDOUT_FILENO, .events = 0, .revents = 0};
  const bool gone = ::poll(&output, 1, 0) == 1 && (output.revents & (POLLERR | POLLHUP)) != 0;
  if (gone && error_ == 0) error_ = EPIPE;
}

std::string OutputStream::failure() const {
  if (error_ == 0 || error_ == EPIPE) return {};
  return std::string("cannot write to standard output: ") + std::strerror(error_);
}

}  // namespace moldau::cmd
