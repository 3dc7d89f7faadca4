#include "cmd/moldau/records/output_stream.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <poll.h>
#include <string_view>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

#include "rt/sleep.h"
#include "rt/work.h"

namespace moldau::cmd {
namespace {

// No event tells a writer that its pipe is empty, so the writer looks, ever more rarely.
constexpr base::Duration kPipeLookMin = std::chrono::microseconds(50);
constexpr base::Duration kPipeLookMax = std::chrono::milliseconds(20);
constexpr base::Duration kReaderTimeAtStop = std::chrono::milliseconds(500);

mode_t type_of_output() {
  struct stat status{};
  return ::fstat(STDOUT_FILENO, &status) == 0 ? status.st_mode & S_IFMT : 0;
}

bool has_reader_gone() {
  pollfd output{.fd = STDOUT_FILENO, .events = 0, .revents = 0};
  return ::poll(&output, 1, 0) == 1 && (output.revents & (POLLERR | POLLHUP)) != 0;
}

bool is_pipe_empty() {
  int unread = 0;
  return ::ioctl(STDOUT_FILENO, FIONREAD, &unread) == 0 && unread == 0;
}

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

void OutputStream::await_reader(rt::StopToken interrupted) {
  awaits_reader_ = type_of_output() == S_IFIFO;
  interrupted_ = interrupted;
}

rt::Task<> OutputStream::wait_for_empty_pipe() {
  base::Instant deadline = base::kNever;
  for (base::Duration pause = kPipeLookMin; !is_pipe_empty();
       pause = std::min(2 * pause, kPipeLookMax)) {
    if (closed()) co_return;
    if (loop_->now() >= deadline) {
      error_ = ECANCELED;
      co_return;
    }
    if (interrupted_.stop_requested()) {
      deadline = std::min(deadline, loop_->now() + kReaderTimeAtStop);
    }
    co_await rt::sleep_for(*loop_, pause);
    // The reader may take the last record and leave between the two looks.
    if (has_reader_gone() && !is_pipe_empty()) error_ = EPIPE;
  }
}

rt::Task<> OutputStream::write_part(std::string_view text) {
  if (text.empty() || closed()) co_return;
  const int error = co_await rt::run_work(*loop_, [text] { return write_all(text); });
  if (error != 0) error_ = error;
  if (awaits_reader_) co_await wait_for_empty_pipe();
}

// An empty pipe proves little: `head` reads a whole buffer, uses three lines and leaves. So the
// last record is written by itself. A reader that comes back for it has used all the others.
rt::Task<> OutputStream::write(std::size_t last_record) {
  const std::string_view text = writing_;
  const std::size_t split = awaits_reader_ ? last_record : 0;
  co_await write_part(text.substr(0, split));
  co_await write_part(text.substr(split));
  writing_.clear();
  busy_ = false;
  written_.notify_all();
}

void OutputStream::start_write() {
  const std::size_t last_record = std::exchange(last_record_, 0);
  if (closed()) text_.clear();
  if (text_.empty()) return;
  std::swap(text_, writing_);
  busy_ = true;
  scope_.spawn(write(last_record));
}

rt::Task<> OutputStream::flush(base::Instant deadline) {
  while (busy_ && loop_->now() < deadline) co_await written_.wait(deadline);
  if (!busy_) start_write();
}

rt::Task<> OutputStream::finish() {
  co_await flush();
  co_await scope_.join();
}

rt::Task<bool> OutputStream::finish_by(base::Instant deadline) {
  co_await flush(deadline);
  if (!text_.empty()) co_return false;
  co_await flush(deadline);
  co_return !busy_;
}

rt::Task<bool> OutputStream::deliver() {
  co_await finish();
  if (!closed() && type_of_output() == S_IFREG) {
    error_ =
        co_await rt::run_work(*loop_, [] { return ::fdatasync(STDOUT_FILENO) == 0 ? 0 : errno; });
  }
  co_return !closed();
}

void OutputStream::check_reader() {
  if (error_ == 0 && !busy_ && has_reader_gone()) error_ = EPIPE;
}

std::string OutputStream::failure() const {
  if (error_ == 0 || error_ == EPIPE) return {};
  if (error_ == ECANCELED) return "the reader of standard output has not taken the last records";
  return std::string("cannot write to standard output: ") + std::strerror(error_);
}

}  // namespace moldau::cmd
