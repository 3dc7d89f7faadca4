#include "config/properties.h"

#include <algorithm>
#include <utility>

#include "base/json_escapes.h"
#include "base/text_file.h"

namespace moldau::config {
namespace {

bool is_blank(char c) { return c == ' ' || c == '\t' || c == '\f'; }

// One logical line at a time: continuation lines joined, comments and blank lines left out.
class LineReader {
 public:
  explicit LineReader(std::string_view text) : left_(text) {}

  // The raw text of the next logical line, escapes still in it; its first line's number in `line`.
  bool next(std::string& logical, int& line) {
    logical.clear();
    while (!left_.empty()) {
      const std::string_view natural = natural_line();
      std::string_view content = natural;
      while (!content.empty() && is_blank(content.front())) content.remove_prefix(1);
      if (logical.empty()) {
        // A comment cannot be continued, and cannot begin in a continuation.
        if (!continued_ && (content.empty() || content.front() == '#' || content.front() == '!')) {
          continue;
        }
        if (!continued_) line = number_;
      }
      continued_ = ends_in_odd_backslashes(content);
      if (continued_) content.remove_suffix(1);
      logical += content;
      if (!continued_) return true;
    }
    const bool cut = std::exchange(continued_, false);
    return cut || !logical.empty();
  }

 private:
  std::string_view natural_line() {
    const auto end = left_.find_first_of("\r\n");
    const std::string_view line = left_.substr(0, end);
    std::size_t used = line.size();
    if (end != std::string_view::npos) {
      used += left_.substr(end).starts_with("\r\n") ? 2 : 1;
    }
    left_.remove_prefix(used);
    ++number_;
    return line;
  }
  static bool ends_in_odd_backslashes(std::string_view text) {
    std::size_t count = 0;
    while (count < text.size() && text[text.size() - 1 - count] == '\\') ++count;
    return count % 2 == 1;
  }

  std::string_view left_;
  int number_ = 0;
  bool continued_ = false;
};

bool unescape(std::string_view text, std::string& out) {
  while (!text.empty()) {
    if (text.starts_with("\\u")) {
      // JSON has the same escape. One that lacks its four digits uses only the backslash.
      const std::size_t used = base::append_json_escape(out, text);
      if (used == 1) return false;
      text.remove_prefix(used);
      continue;
    }
    const char c = text.front();
    text.remove_prefix(1);
    if (c != '\\' || text.empty()) {
      if (c != '\\') out.push_back(c);
      continue;
    }
    const char escaped = text.front();
    text.remove_prefix(1);
    switch (escaped) {
      case 't':
        out.push_back('\t');
        break;
      case 'r':
        out.push_back('\r');
        break;
      case 'n':
        out.push_back('\n');
        break;
      case 'f':
        out.push_back('\f');
        break;
      default:
        out.push_back(escaped);
    }
  }
  return true;
}

// Where the key ends: at the first '=', ':' or blank that is not escaped.
std::size_t key_end(std::string_view line) {
  for (std::size_t at = 0; at < line.size(); ++at) {
    if (line[at] == '\\') {
      ++at;
    } else if (line[at] == '=' || line[at] == ':' || is_blank(line[at])) {
      return at;
    }
  }
  return line.size();
}

std::string_view value_of(std::string_view rest) {
  while (!rest.empty() && is_blank(rest.front())) rest.remove_prefix(1);
  if (!rest.empty() && (rest.front() == '=' || rest.front() == ':')) rest.remove_prefix(1);
  while (!rest.empty() && is_blank(rest.front())) rest.remove_prefix(1);
  return rest;
}

void append_escaped(std::string& out, std::string_view text, bool is_key) {
  bool leading = true;
  for (const char c : text) {
    switch (c) {
      case '\t':
        out += "\\t";
        break;
      case '\r':
        out += "\\r";
        break;
      case '\n':
        out += "\\n";
        break;
      case '\f':
        out += "\\f";
        break;
      case '\\':
      case '=':
      case ':':
      case '#':
      case '!':
        out.push_back('\\');
        out.push_back(c);
        break;
      case ' ':
        // Blanks inside a value need no escape; at its start they would be dropped.
        if (is_key || leading) out.push_back('\\');
        out.push_back(' ');
        break;
      default:
        out.push_back(c);
    }
    leading = leading && c == ' ';
  }
}

// Bounds the time that continues_pem() takes for a file.
constexpr std::size_t kLoosePemBytesMax = std::size_t{32} << 10;

// A PEM text whose lines lack their backslashes. Read as Java does, each line of a private key
// would be the name of a setting, and warnings and DescribeConfigs would print it.
bool continues_pem(std::string_view value, std::string_view line) {
  const std::size_t begin = value.rfind("-----BEGIN ");
  if (begin == std::string_view::npos) return false;
  if (line.starts_with("-----BEGIN ") || line.starts_with("-----END ")) return true;
  if (value.substr(begin).contains("-----END ")) return false;
  line = line.substr(0, line.find_last_not_of("= \t") + 1);
  return std::ranges::all_of(line, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '+' ||
           c == '/';
  });
}

}  // namespace

std::expected<Properties, PropertiesError> Properties::parse(std::string_view text) {
  if (text.size() > kPropertiesBytesMax) {
    return std::unexpected(PropertiesError{.line = 0,
                                           .message = "the file has more than " +
                                                      std::to_string(kPropertiesBytesMax) +
                                                      " bytes, which no file of settings has"});
  }
  const auto decoded = base::decode_properties_file(text);
  if (!decoded) {
    return std::unexpected(PropertiesError{.line = 0, .message = "the file " + decoded.error()});
  }
  Properties properties;
  LineReader lines(*decoded);
  std::string logical;
  int line = 0;
  std::string* open = nullptr;  // the value of the line before
  while (lines.next(logical, line)) {
    const std::string_view whole = logical;
    if (open != nullptr && open->size() < kLoosePemBytesMax && continues_pem(*open, whole)) {
      open->append("\n").append(whole);
      continue;
    }
    const std::size_t end = key_end(whole);
    std::string key;
    std::string value;
    if (!unescape(whole.substr(0, end), key) || !unescape(value_of(whole.substr(end)), value)) {
      return std::unexpected(PropertiesError{
          .line = line, .message = "\\u must be followed by four hexadecimal digits"});
    }
    properties.set(key, value, line);
    open = &properties.entries_.find(key)->second.value;
  }
  return properties;
}

void Properties::set(std::string_view key, std::string_view value, int line) {
  entries_.insert_or_assign(std::string(key), Property{.value = std::string(value), .line = line});
}

void Properties::erase(std::string_view key) {
  if (const auto at = entries_.find(key); at != entries_.end()) entries_.erase(at);
}

std::optional<std::string_view> Properties::get(std::string_view key) const {
  const auto at = entries_.find(key);
  if (at == entries_.end()) return std::nullopt;
  return at->second.value;
}

std::string Properties::to_text(std::string_view comment) const {
  std::string out;
  if (!comment.empty()) {
    out += "#";
    for (const char c : comment) out.push_back(c == '\n' || c == '\r' ? ' ' : c);
    out += "\n";
  }
  for (const auto& [key, property] : entries_) {
    append_escaped(out, key, true);
    out += "=";
    append_escaped(out, property.value, false);
    out += "\n";
  }
  return out;
}

}  // namespace moldau::config
