// Finds the ends of messages, and cuts those that are too long.
#include "logformat/syslog_frames.h"

#include <algorithm>
#include <utility>

#include "base/utf8.h"

namespace moldau::logformat {
namespace {

constexpr std::size_t kLengthDigitsMax = 9;

// In steps, so that a stream with only one of the two ends is not searched again for each message.
std::size_t find_line_end(std::string_view text, std::size_t from) {
  constexpr std::size_t kStep = 512;
  for (; from < text.size(); from += kStep) {
    const std::string_view step = text.substr(from, kStep);
    const std::size_t line_feed = step.find('\n');
    const std::size_t end = std::min(line_feed, step.substr(0, line_feed).find('\0'));
    if (end != std::string_view::npos) return from + end;
  }
  return std::string_view::npos;
}

}  // namespace

std::string_view without_trailer(std::string_view message) {
  if (message.ends_with('\0')) message.remove_suffix(1);
  if (message.ends_with('\n')) message.remove_suffix(1);
  if (message.ends_with('\r')) message.remove_suffix(1);
  return message;
}

std::optional<SyslogFrame> SyslogFrames::next(std::string_view& bytes, bool ended) {
  while (!bytes.empty()) {
    if (counted_ == 0 && parts_ == 0 && !take_length(bytes, ended)) return std::nullopt;
    const auto frame = counted_ > 0 ? take_counted(bytes, ended) : take_line(bytes, ended);
    if (!frame || !frame->text.empty()) return frame;
  }
  return std::nullopt;
}

// Only before a priority: "404 not found" is a line.
bool SyslogFrames::take_length(std::string_view& bytes, bool ended) {
  if (bytes.front() == '0') return true;
  std::size_t length = 0;
  std::size_t digits = 0;
  for (; digits < std::min(bytes.size(), kLengthDigitsMax); ++digits) {
    if (bytes[digits] < '0' || bytes[digits] > '9') break;
    length = length * 10 + static_cast<std::size_t>(bytes[digits] - '0');
  }
  if (digits == 0) return true;
  const std::string_view behind = bytes.substr(digits, 2);
  if (behind.empty() || behind == " ") return ended;
  if (behind == " <") {
    counted_ = length;
    bytes.remove_prefix(digits + 1);
  }
  return true;
}

std::optional<SyslogFrame> SyslogFrames::take_counted(std::string_view& bytes, bool ended) {
  if (std::min(counted_, bytes.size()) > bytes_max_) {
    const SyslogFrame part = take_part(bytes);
    counted_ -= part.text.size();
    return part;
  }
  if (bytes.size() < counted_ && !ended) return std::nullopt;
  return take_last(bytes, std::min(std::exchange(counted_, 0), bytes.size()));
}

std::optional<SyslogFrame> SyslogFrames::take_line(std::string_view& bytes, bool ended) {
  const std::size_t end =
      find_line_end(bytes.substr(0, bytes_max_ + 1), std::exchange(searched_, 0));
  if (end != std::string_view::npos) return take_last(bytes, end + 1);
  if (bytes.size() > bytes_max_) return take_part(bytes);
  if (ended) return take_last(bytes, bytes.size());
  searched_ = bytes.size();
  return std::nullopt;
}

// There are more than bytes_max_ bytes. A character of UTF-8 stays whole.
SyslogFrame SyslogFrames::take_part(std::string_view& bytes) {
  const std::size_t size = std::max<std::size_t>(1, base::utf8_prefix(bytes, bytes_max_).size());
  const std::string_view text = bytes.substr(0, size);
  bytes.remove_prefix(size);
  parts_ = std::max(parts_, parts_ + 1);  // never back to 0
  return {.text = text, .part = parts_};
}

SyslogFrame SyslogFrames::take_last(std::string_view& bytes, std::size_t size) {
  const std::string_view text = without_trailer(bytes.substr(0, size));
  bytes.remove_prefix(size);
  const std::uint32_t before = std::exchange(parts_, 0);
  return {.text = text, .part = before == 0 ? 0 : before + 1};
}

}  // namespace moldau::logformat
