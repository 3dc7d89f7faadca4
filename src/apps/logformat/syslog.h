// Turns the syslog messages of RFC 5424 and RFC 3164 into log entries. Nothing is refused: what
// cannot be parsed becomes the entry's message, whole.
#pragma once

#include <string>
#include <string_view>

#include "logformat/log_entry.h"
#include "logformat/syslog_frames.h"

namespace moldau::logformat {

// For the messages of one connection, in their order.
class SyslogReader {
 public:
  struct Read {
    // Both are valid until the next call.
    std::string_view host;
    std::string_view json;
    bool parsed = false;
  };

  // `source` is the sender's address; it stands in for a missing host, as `now` does for the time.
  [[nodiscard]] Read read(const SyslogFrame& frame, std::string_view source, Microseconds now);
  // Frees the JSON of the last message.
  void release() { std::string().swap(json_); }

 private:
  std::string json_;
  // Of the last message, for its further parts.
  std::string host_;
  std::string app_;
  Microseconds time_ = 0;
  std::optional<Severity> severity_;
};

}  // namespace moldau::logformat
