#include "server/paced_log.h"

#include <utility>

namespace moldau::broker {

void PacedLog::write(base::LogLevel level, std::string_view format,
                     std::initializer_list<base::LogValue> values) {
  base::Logger& log = loop_->log();
  if (!log.enabled(level)) return;
  const base::Instant now = loop_->now();
  if (lines_ > 0 && now - began_ >= kWhile) lines_ = 0;
  if (lines_ == 0) began_ = now;
  if (lines_ == lines_max_) {
    ++left_out_;
    return;
  }
  ++lines_;
  if (left_out_ > 0) {
    log.write(level, module_, "{} lines like the next one were left out",
              {std::exchange(left_out_, 0)});
  }
  log.write(level, module_, format, values);
}

}  // namespace moldau::broker
