// --watch: a command's answer again and again.
#include <iostream>
#include <sstream>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/usage/value_checks.h"
#include "rt/sleep.h"

namespace moldau::cmd {
namespace {

constexpr std::string_view kClear = "\x1b[2J";
constexpr std::string_view kHome = "\x1b[H";
constexpr std::string_view kEraseLine = "\x1b[K";
constexpr std::string_view kClearBelow = "\x1b[J";
constexpr std::size_t kLinesWithoutSize = 24;
constexpr const char* kSecondsDefault = "2";

// What a command prints while this lives, instead of the standard streams.
class Captured {
 public:
  Captured() : out_(std::cout.rdbuf(text_.rdbuf())), errors_(std::cerr.rdbuf(text_.rdbuf())) {}
  Captured(const Captured&) = delete;
  Captured& operator=(const Captured&) = delete;
  ~Captured() {
    std::cout.rdbuf(out_);
    std::cerr.rdbuf(errors_);
  }
  [[nodiscard]] std::string text() const { return text_.str(); }

 private:
  std::ostringstream text_;
  std::streambuf* out_;
  std::streambuf* errors_;
};

rt::Task<std::string> captured_answer(client::Cluster& cluster, ClientRun& command) {
  const Captured captured;
  co_await command.run(cluster);
  co_return captured.text();
}

std::size_t lines_of_terminal() {
  winsize size{};
  const bool told = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 1;
  return told ? size.ws_row : kLinesWithoutSize;
}

// Over what was there, without a moment of an empty screen; what does not fit is left out.
void repaint(const std::string& text) {
  std::string screen(kHome);
  std::istringstream lines(text);
  std::string line;
  for (std::size_t left = lines_of_terminal() - 1; left > 0 && std::getline(lines, line); --left) {
    screen += line;
    screen += kEraseLine;
    screen += '\n';
  }
  std::cout << screen << kClearBelow << std::flush;
}

class Watched : public ClientRun {
 public:
  Watched(ClientRun& command, double seconds)
      : command_(&command),
        pause_(std::chrono::duration_cast<base::Duration>(std::chrono::duration<double>(seconds))) {
  }

  // A failure is shown like an answer: the next may be well.
  rt::Task<int> run(client::Cluster& cluster) override {
    const bool terminal = is_terminal(STDOUT_FILENO);
    if (terminal) std::cout << kClear;
    for (;;) {
      if (terminal) {
        const std::string answer = co_await captured_answer(cluster, *command_);
        repaint(iso_time(cluster.loop().wall_now()) + ", Ctrl-C ends\n\n" + answer);
      } else {
        co_await command_->run(cluster);
      }
      co_await rt::sleep_for(cluster.loop(), pause_);
    }
  }

 private:
  ClientRun* command_;
  base::Duration pause_;
};

}  // namespace

void ClientOptions::add_watch_to(CLI::App& command) {
  command
      .add_option("--watch,-w", watch_seconds, "Refresh at this interval in seconds, until Ctrl-C")
      ->type_name("[SECONDS]")
      ->expected(0, 1)
      ->default_str(kSecondsDefault)
      ->check(above_zero());
}

int watch(const ClientOptions& options, ClientRun& command) {
  Watched watched(command, *options.watch_seconds);
  ClientOptions once = options;
  once.watch_seconds.reset();
  return with_cluster(once, watched);
}

}  // namespace moldau::cmd
