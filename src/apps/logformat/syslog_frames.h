// Cuts a TCP stream into syslog messages. Each message may have either framing of RFC 6587: its
// length in front, or a line feed behind it. A NUL ends a message too, as Python's handler sends
// it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace moldau::logformat {

struct SyslogFrame {
  std::string_view text;
  // Of a message that is cut for its length: 1 for its first part. 0 for a whole message.
  std::uint32_t part = 0;
};

// Without the line end or NUL that senders add.
[[nodiscard]] std::string_view without_trailer(std::string_view message);

class SyslogFrames {
 public:
  explicit SyslogFrames(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // Takes the next message off the front of `bytes`; nothing when more has to arrive. What is left
  // then is at most bytes_max and a dozen long, and is the front of `bytes` in the next call. When
  // the stream has `ended`, nothing is left. Empty lines are passed over.
  [[nodiscard]] std::optional<SyslogFrame> next(std::string_view& bytes, bool ended);

 private:
  // False when it is too early to tell whether there is one.
  bool take_length(std::string_view& bytes, bool ended);
  std::optional<SyslogFrame> take_counted(std::string_view& bytes, bool ended);
  std::optional<SyslogFrame> take_line(std::string_view& bytes, bool ended);
  SyslogFrame take_part(std::string_view& bytes);
  SyslogFrame take_last(std::string_view& bytes, std::size_t size);

  std::size_t bytes_max_;
  std::size_t counted_ = 0;   // what is left of a message with a length
  std::size_t searched_ = 0;  // so many bytes at the front are no end of a line
  std::uint32_t parts_ = 0;
};

}  // namespace moldau::logformat
