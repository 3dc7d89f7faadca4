#include "io/processes.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <fcntl.h>
#include <limits>
#include <memory>
#include <optional>
#include <sys/prctl.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>
#include <vector>

#include "base/result.h"
#include "io/internal/clock.h"
#include "io/internal/descriptor.h"

namespace moldau::io {
namespace {

// A message is its length and its bytes; this length stands for the end of the piece.
using Length = std::uint32_t;
constexpr Length kPieceDone = std::numeric_limits<Length>::max();

std::unexpected<rt::IoError> failure() { return std::unexpected(rt::io_error_from_errno(errno)); }

// --- In the other process -----------------------------------------------------------------------

void send(int to, Length length, std::string_view message) {
  std::string frame(sizeof length, '\0');
  std::memcpy(frame.data(), &length, sizeof length);
  frame += message;
  std::string_view left = frame;
  while (!left.empty()) {
    const ssize_t written = ::write(to, left.data(), left.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) ::_exit(1);  // Nobody listens any more.
    left.remove_prefix(static_cast<std::size_t>(written));
  }
}

// SIGPROF ends the process when the time is used up.
void limit_cpu_time(base::Duration time) {
  const auto micros = std::chrono::duration_cast<std::chrono::microseconds>(time).count();
  const itimerval timer{.it_interval = {},
                        .it_value = {.tv_sec = micros / 1'000'000, .tv_usec = micros % 1'000'000}};
  ::setitimer(ITIMER_PROF, &timer, nullptr);
}

[[noreturn]] void work_from(const Pieces& pieces, std::size_t first, std::size_t step, int to) {
  const Say say = [to](std::string_view message) {
    send(to, static_cast<Length>(message.size()), message);
  };
  for (std::size_t piece = first; piece < pieces.count; piece += step) {
    limit_cpu_time(pieces.cpu_time_max);
    pieces.work(piece, say);
    send(to, kPieceDone, {});
  }
  ::_exit(0);
}

// --- Here ---------------------------------------------------------------------------------------

std::string text_of(int status) {
  if (!WIFSIGNALED(status)) return "exit code " + std::to_string(WEXITSTATUS(status));
  const int signal = WTERMSIG(status);
  if (signal == SIGPROF) return "it has used up its processor time";
  return "signal " + std::to_string(signal) + " (" + ::strsignal(signal) + ")";
}

class Worker {
 public:
  Worker(pid_t process, internal::Descriptor from) : process_(process), from_(std::move(from)) {}
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;
  ~Worker() {
    if (process_ == 0) return;
    ::kill(process_, SIGKILL);
    wait();
  }

  // The next message of its piece; nothing at the piece's end; an error when it is dead.
  rt::IoResult<std::optional<std::string>> next() {
    Length length = 0;
    const std::string head = TRY(take(sizeof length));
    std::memcpy(&length, head.data(), sizeof length);
    if (length == kPieceDone) return std::nullopt;
    return TRY(take(length));
  }

  // Waits for its end and says how it was.
  std::string wait() {
    int status = 0;
    while (::waitpid(process_, &status, 0) < 0 && errno == EINTR) {
    }
    process_ = 0;
    return text_of(status);
  }

 private:
  rt::IoResult<std::string> take(std::size_t size) {
    constexpr std::size_t kAtOnce = std::size_t{64} << 10;
    while (buffer_.size() - used_ < size) {
      buffer_.erase(0, std::exchange(used_, 0));
      const std::size_t before = buffer_.size();
      buffer_.resize(before + kAtOnce);
      const ssize_t count = ::read(from_.get(), buffer_.data() + before, kAtOnce);
      buffer_.resize(before + static_cast<std::size_t>(std::max<ssize_t>(count, 0)));
      if (count < 0 && errno != EINTR) return failure();
      if (count == 0) return std::unexpected(rt::IoError{.code = rt::IoErrorCode::kUnexpectedEnd});
    }
    std::string taken = buffer_.substr(used_, size);
    used_ += size;
    return taken;
  }

  pid_t process_;
  internal::Descriptor from_;
  std::string buffer_;
  std::size_t used_ = 0;  // of the buffer
};

// Does the pieces from `first` on, each `step` behind the one before.
rt::IoResult<std::unique_ptr<Worker>> start(const Pieces& pieces, std::size_t first,
                                            std::size_t step) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return failure();
  internal::Descriptor from(ends[0]);
  const internal::Descriptor to(ends[1]);
  std::fflush(nullptr);  // Or both would write what waits there.
  const pid_t parent = ::getpid();
  const pid_t process = ::fork();
  if (process < 0) return failure();
  if (process > 0) return std::make_unique<Worker>(process, std::move(from));
  from.reset();
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent) ::_exit(1);  // It died before that.
  work_from(pieces, first, step, to.get());
}

}  // namespace

rt::IoResult<base::Duration> run_in_processes(const Pieces& pieces) {
  const base::Instant began = internal::monotonic_now();
  const std::size_t jobs = std::min(std::max<std::size_t>(pieces.jobs, 1), pieces.count);
  std::vector<std::unique_ptr<Worker>> workers;
  for (std::size_t i = 0; i < jobs; ++i) workers.push_back(TRY(start(pieces, i, jobs)));
  for (std::size_t piece = 0; piece < pieces.count; ++piece) {
    std::unique_ptr<Worker>& worker = workers[piece % jobs];
    auto message = worker->next();
    for (; message && message->has_value(); message = worker->next()) {
      pieces.heard(piece, **message);
    }
    if (message) continue;
    pieces.died(piece, worker->wait());
    if (piece + jobs < pieces.count) worker = TRY(start(pieces, piece + jobs, jobs));
  }
  return internal::monotonic_now() - began;
}

}  // namespace moldau::io
