// What `moldau logs` does with records: which it takes, how it shows them, and in which order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <limits>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "cmd/moldau/logs/grep_screen.h"
#include "logformat/field_filter.h"
#include "logformat/log_line.h"
#include "logformat/search.h"

namespace moldau::cmd {

// Which time of a line has to lie between `since` and `until`.
enum class LogClock : std::uint8_t { kEither, kSender, kRecord };

struct LogQuery {
  logformat::Microseconds since = std::numeric_limits<logformat::Microseconds>::min();
  logformat::Microseconds until = std::numeric_limits<logformat::Microseconds>::max();
  LogClock clock = LogClock::kEither;
  std::shared_ptr<const re2::RE2> grep = nullptr;
  std::optional<logformat::Severity> severity = std::nullopt;  // this or a graver one
  // Any of them will do; a star stands for anything.
  std::vector<std::string> hosts = {};
  std::vector<std::string> apps = {};
  logformat::FieldFilter fields = {};
  bool json = false;
  bool colour = false;
};

// The error is a sentence.
[[nodiscard]] std::expected<std::shared_ptr<const re2::RE2>, std::string> compile_grep(
    const std::string& pattern, bool ignore_case);

struct FoundLine {
  logformat::Microseconds time = 0;
  std::string text;  // with its line end
};

class LogMatcher {
 public:
  explicit LogMatcher(LogQuery query);

  // A value that is no log line is a message itself, of the record's time.
  [[nodiscard]] std::vector<FoundLine> match(std::string_view value, base::Timestamp written);
  // Why lines may be missing from what was matched so far. Each is given once.
  [[nodiscard]] std::vector<std::string> take_warnings();

 private:
  [[nodiscard]] bool passes(const logformat::LogLine& line, logformat::Microseconds written);
  [[nodiscard]] std::string shown(const logformat::LogEntry& entry,
                                  const logformat::FoundField& found) const;

  LogQuery query_;
  GrepScreen screen_;
  std::set<std::string> field_warnings_;  // that were given
  std::uint64_t unrated_ = 0;  // lines that were left out only because they have no severity
  bool told_of_unrated_ = false;
};

// Holds lines, and gives them out by their time; those of one time in the order of add().
class LogSorter {
 public:
  void add(FoundLine line);
  // Appends those up to that time, and further ones until at most `bytes_kept` are held.
  void release(logformat::Microseconds up_to, std::size_t bytes_kept, std::string& out);
  void release_all(std::string& out) { release(0, 0, out); }

 private:
  struct Held {
    FoundLine line;
    std::uint64_t number = 0;
  };
  static bool is_later(const Held& a, const Held& b);

  std::vector<Held> heap_;
  std::size_t bytes_ = 0;
  std::uint64_t added_ = 0;
};

}  // namespace moldau::cmd
