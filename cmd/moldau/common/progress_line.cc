#include "cmd/moldau/common/progress_line.h"

#include <iostream>
#include <unistd.h>
#include <utility>

#include "cmd/moldau/common/output.h"

namespace moldau::cmd {
namespace {

constexpr std::string_view kClearLine = "\r\x1b[K";

}  // namespace

ProgressLine::ProgressLine(rt::Loop& loop, bool wanted)
    : loop_(&loop), wanted_(wanted && is_terminal(STDERR_FILENO)), shown_at_(loop.now()) {}

void ProgressLine::show(Transferred now, std::string_view rest) {
  const std::chrono::duration<double> since = loop_->now() - shown_at_;
  const double rate = static_cast<double>(now.bytes - bytes_) / since.count();
  std::cerr << kClearLine << human_count(now.records) << " records, "
            << human_bytes(static_cast<double>(now.bytes)) << ", " << human_bytes(rate) << "/s"
            << rest << std::flush;
  shown_ = true;
  shown_at_ = loop_->now();
  bytes_ = now.bytes;
}

void ProgressLine::clear() {
  if (std::exchange(shown_, false)) std::cerr << kClearLine << std::flush;
}

}  // namespace moldau::cmd
