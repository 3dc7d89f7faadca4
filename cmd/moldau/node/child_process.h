// ChildProcess runs this same binary with other arguments. The child has a process group of its
// own, so that Ctrl-C reaches the parent alone, and the kernel kills it when the parent dies.
// Main thread only: the kernel ties that kill to the thread that forked.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <sys/types.h>
#include <utility>
#include <vector>

namespace moldau::cmd {

struct ExitStatus {
  int code = 0;
  int signal = 0;  // 0: the process exited by itself, with `code`

  [[nodiscard]] bool success() const { return code == 0 && signal == 0; }
  // "exited with code 1", "was killed by signal 9".
  [[nodiscard]] std::string to_string() const;
};

class ChildProcess {
 public:
  // Standard output and standard error are appended to the file `log`.
  [[nodiscard]] static std::expected<ChildProcess, std::string> start(
      std::vector<std::string> arguments, const std::string& log);

  ChildProcess() = default;
  ChildProcess(ChildProcess&& other) noexcept : id_(std::exchange(other.id_, 0)) {}
  ChildProcess& operator=(ChildProcess&& other) noexcept {
    std::swap(id_, other.id_);
    return *this;
  }
  // Kills a child that still runs, and waits for it.
  ~ChildProcess();

  [[nodiscard]] bool running() const { return id_ != 0; }
  [[nodiscard]] pid_t id() const { return id_; }
  void send(int signal) const;
  // Returns the status once, after the child has ended. Does not wait.
  [[nodiscard]] std::optional<ExitStatus> poll();

 private:
  explicit ChildProcess(pid_t id) : id_(id) {}

  pid_t id_ = 0;
};

// The command line that a user would type for ChildProcess::start(), quoted for a shell.
[[nodiscard]] std::string shell_command(const std::vector<std::string>& arguments);

}  // namespace moldau::cmd
