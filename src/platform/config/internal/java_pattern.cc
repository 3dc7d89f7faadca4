#include "config/internal/java_pattern.h"

#include <cstddef>

namespace moldau::config::internal {
namespace {

constexpr std::string_view kEscapedLetters = "ABDGHNPQRSVWXZabcdefhknprstuvwxz";

bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
bool is_digit(char c) { return c >= '0' && c <= '9'; }

// Reads from the left; `false` says that nothing can follow which would make it right.
class PatternReader {
 public:
  explicit PatternReader(std::string_view text) : left_(text) {}

  bool read() {
    while (!left_.empty()) {
      const char c = take();
      const bool valid = c == '\\'                          ? read_escape()
                         : c == '['                         ? read_class()
                         : c == '('                         ? open_group()
                         : c == ')'                         ? close_group()
                         : c == '{'                         ? read_count()
                         : c == '*' || c == '+' || c == '?' ? repeat()
                                                            : read_plain(c);
      if (!valid) return false;
    }
    return groups_ == 0;
  }

 private:
  char take() {
    const char c = left_.front();
    left_.remove_prefix(1);
    return c;
  }
  bool take_if(char wanted) {
    if (!left_.starts_with(wanted)) return false;
    left_.remove_prefix(1);
    return true;
  }
  bool take_digits() {
    const std::size_t before = left_.size();
    while (!left_.empty() && is_digit(left_.front())) take();
    return left_.size() < before;
  }

  bool read_plain(char c) {
    repeatable_ = c != '|';
    return true;
  }
  bool read_escape() {
    if (left_.empty()) return false;
    const char c = take();
    repeatable_ = true;
    if (c == 'Q') {
      const auto end = left_.find("\\E");
      left_.remove_prefix(end == std::string_view::npos ? left_.size() : end + 2);
    }
    return !is_letter(c) || kEscapedLetters.find(c) != std::string_view::npos;
  }
  // Classes may have others in them; a bracket that would end an empty one stands for itself.
  bool read_class() {
    std::size_t depth = 1;
    bool empty = true;
    take_if('^');
    while (!left_.empty()) {
      const char c = take();
      if (c == '[') {
        ++depth;
        empty = true;
        take_if('^');
        continue;
      }
      if (c == ']' && !empty && --depth == 0) {
        repeatable_ = true;
        return true;
      }
      if (c == '\\' && !read_escape()) return false;
      empty = false;
    }
    return false;
  }
  bool open_group() {
    ++groups_;
    take_if('?');
    repeatable_ = false;
    return true;
  }
  bool close_group() {
    repeatable_ = true;
    return groups_-- > 0;
  }
  // {2}, {2,} or {2,3}; here it may also stand alone.
  bool read_count() {
    if (!take_digits()) return false;
    if (take_if(',')) take_digits();
    repeatable_ = true;
    return take_if('}') && repeat_as_said();
  }
  bool repeat() { return repeatable_ && repeat_as_said(); }
  bool repeat_as_said() {
    if (!take_if('?')) take_if('+');
    repeatable_ = false;
    return true;
  }

  std::string_view left_;
  int groups_ = 0;           // open ones
  bool repeatable_ = false;  // a quantifier may come
};

}  // namespace

bool is_java_pattern(std::string_view text) { return PatternReader(text).read(); }

}  // namespace moldau::config::internal
