// Runtime is the real world behind the seam of rt/: one event loop a core, epoll for
// sockets, io_uring or a worker pool for the disk, a worker pool for CPU work, a log sink, signals.
//
//   auto runtime = io::Runtime::create({.cores = 0});
//   if (!runtime) ...
//   return (*runtime)->run(serve(**runtime));   // Task<int> on loop 0; its value is the exit code
//
// The thread that calls run() begins with loop 0; the others start with run() and have ended when
// it returns. The main task joins whatever it started: when it returns nothing may be in flight. A
// process has at most one Runtime with handle_signals.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/trace.h"
#include "rt/io_error.h"
#include "rt/loop.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::io {

enum class DiskBackend : std::uint8_t {
  kAuto,     // io_uring when the kernel allows it, else workers
  kUring,    // io_uring, or create() fails
  kWorkers,  // threads only
};
[[nodiscard]] std::string_view to_string(DiskBackend backend);

// Whether idle cores poll instead of halting while readers are woken often
// (rt::Loop::count_reader_woken): docs/internals/decisions/0019-idle-polling.md.
enum class IdlePoll : std::uint8_t {
  kAuto,  // while the host is slow to wake them, if they are all ours and there is no quota
  kAlways,
  kNever,
};

enum class LogFormat : std::uint8_t { kText, kJson };
// A line as the log has it now, with its end: for what is said before there is a Runtime.
[[nodiscard]] std::string log_line(LogFormat format, base::LogLevel level, std::string_view module,
                                   const base::LogLine& line);

struct RuntimeOptions {
  std::size_t cores = 0;  // loops; 0 = available_cores()
  DiskBackend disk = DiskBackend::kAuto;
  std::size_t disk_threads_max =
      16;  // threads that sync, and as many for the rare calls; all but one started on need
  // One thread runs several loops while they are light together (internal/thread_plan.h). Without
  // this each loop has its own, as commands need whose loops block on a terminal or start programs.
  bool threads_follow_load = false;
  IdlePoll idle_poll = IdlePoll::kNever;
  base::LogLevel log_level = base::LogLevel::kInfo;
  LogFormat log_format = LogFormat::kText;
  int log_descriptor = 2;
  int send_buffer_bytes = 0;     // SO_SNDBUF of each connection; 0 leaves it to the kernel
  int receive_buffer_bytes = 0;  // SO_RCVBUF
  int listen_backlog = 1024;
  bool handle_signals =
      false;  // SIGTERM and SIGINT end wait_for_signal(); a second one exits at once
};

// Cores that the cgroup's CPU quota (v2 or v1) and the affinity mask leave to this process, at
// least one. A quota of 1.5 cores counts as 2.
[[nodiscard]] std::size_t available_cores();

class Runtime {
 public:
  // Fails when the kernel refuses a descriptor or a thread, or io_uring when it is demanded.
  [[nodiscard]] static rt::IoResult<std::unique_ptr<Runtime>> create(RuntimeOptions options);
  virtual ~Runtime() = default;

  [[nodiscard]] virtual rt::Loops loops() const = 0;
  [[nodiscard]] rt::Loop& loop(std::size_t index) const { return *loops()[index]; }

  // Runs the task on loop 0 and yields its value once all threads of the loops have ended; 1, with
  // an error in the log, when a loop can have no thread. Once.
  [[nodiscard]] virtual int run(rt::Task<int> main) = 0;

  // The number of the first SIGTERM or SIGINT; 0 when the token stopped the wait. Loop 0 only.
  [[nodiscard]] virtual rt::Task<int> wait_for_signal(rt::StopToken token) = 0;

  // What kAuto became.
  [[nodiscard]] virtual DiskBackend disk_backend() const = 0;
  // CPU time that idle cores have polled away. Any thread.
  [[nodiscard]] virtual base::Duration idle_poll_time() const = 0;
};

}  // namespace moldau::io
