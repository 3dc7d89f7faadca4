#include "serde/protobuf/spelling.h"

#include <algorithm>
#include <map>
#include <utility>

#include <fmt/core.h>

#include "base/number_text.h"
#include "base/text.h"
#include "base/utf8.h"
#include "serde/numbering.h"
#include "serde/protobuf/indexes.h"
#include "serde/protobuf/proto_text.h"

namespace moldau::serde::protobuf {
namespace {

// Takes a string, a comment or one character off the front.
std::string_view take_piece(std::string_view& rest) {
  std::size_t size = 1;
  if (rest.starts_with("//")) {
    size = rest.find_first_of("\r\n");
  } else if (rest.starts_with("/*")) {
    size = std::min(rest.find("*/", 2), rest.size()) + 2;
  } else if (rest.front() == '"' || rest.front() == '\'') {
    while (size < rest.size() && rest[size] != rest.front()) size += rest[size] == '\\' ? 2U : 1U;
    ++size;
  }
  const std::string_view piece = rest.substr(0, size);
  rest.remove_prefix(piece.size());
  return piece;
}

// Java reads each escaped byte as one character.
std::string in_utf8(std::string_view quoted) {
  std::string text;
  for (std::string_view rest = quoted; !rest.empty();) {
    const bool escape = rest.front() == '\\';
    const std::string_view octal = escape && rest.size() > 4 ? rest.substr(1, 3) : "";
    const std::uint8_t byte = base::parse_integer<std::uint8_t, 8>(octal).value_or(0);
    const std::string_view taken = rest.substr(0, byte >= 0x80 ? 4 : escape ? 2 : 1);
    if (byte >= 0x80) text += static_cast<char>(byte);
    if (byte < 0x80) text += taken;
    rest.remove_prefix(taken.size());
  }
  return base::is_valid_utf8(text) ? text : std::string(quoted);
}

// Takes `end` off too. Empty if there is none.
std::string_view take_until(std::string_view& rest, std::string_view end) {
  const std::size_t size = rest.find(end);
  if (size == std::string_view::npos) return {};
  return std::exchange(rest, rest.substr(size + end.size())).substr(0, size);
}

// Or all, if it has no such character.
std::string_view after_last(char mark, std::string_view text) {
  return text.substr(text.rfind(mark) + 1);
}

std::string entry_name_of(std::string_view field) {
  std::string name;
  bool capital = true;
  for (const char c : field) {
    if (c != '_') name += capital ? base::upper(c) : c;
    capital = c == '_';
  }
  return name + "Entry";
}

// Rewrites the lines of Layout::kDeclared, where an entry precedes its field at the same depth.
class PlaceWriter {
 public:
  void add(std::string_view line) {
    const std::string_view indent = line.substr(0, line.find_first_not_of(' '));
    std::string_view rest = line.substr(indent.size());
    const std::string_view word = take_until(rest, " ");
    if (word == "message") note_entry(line, indent, rest);
    if (word == "repeated") note_field(line, indent, rest);
  }

  // `text` holds all lines that were added.
  [[nodiscard]] std::string rewritten(std::string_view text) const {
    std::string out;
    for (const auto& [begin, change] : changes_) {
      const auto kept = static_cast<std::size_t>(begin - text.data());
      out.append(text.substr(0, kept)).append(change.text);
      text.remove_prefix(kept + change.replaced_bytes);
    }
    return out.append(text);
  }

 private:
  struct Entry {
    std::string_view line;
    std::string_view key;
    std::string_view value;
  };
  struct Change {
    std::size_t replaced_bytes = 0;
    std::string text;
  };

  void note_entry(std::string_view line, std::string_view indent, std::string_view rest) {
    const std::string_view name = take_until(rest, kEntryOpening);
    const std::string_view key = after_last(' ', take_until(rest, " key = 1; "));
    const std::string_view value = after_last(' ', take_until(rest, " value = 2; }"));
    if (name.empty() || key.empty() || value.empty() || !rest.empty()) return;
    entries_[{indent, name}] = {.line = line, .key = key, .value = value};
  }

  void note_field(std::string_view line, std::string_view indent, std::string_view rest) {
    const std::string_view name = after_last('.', take_until(rest, " "));
    const auto found = entries_.find({indent, name});
    if (found == entries_.end() || name != entry_name_of(rest.substr(0, rest.find(' ')))) return;
    const Entry& entry = found->second;
    changes_[entry.line.data()] = {
        entry.line.size(),
        fmt::format("{0}{1}\n{0}message {2}{3} {{}}", indent, kPlaceComment, name, kPlaceSuffix)};
    changes_[line.data()] = {line.size(),
                             fmt::format("{}map<{}, {}> {}", indent, entry.key, entry.value, rest)};
    entries_.erase(found);
  }

  std::map<std::pair<std::string_view, std::string_view>, Entry> entries_;  // by indent and name
  std::map<const char*, Change> changes_;
};

}  // namespace

std::string with_line_feeds(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::string_view piece = take_piece(text);
    out += piece == "\r" && !text.starts_with('\n') ? "\n" : piece;
  }
  return out;
}

}  // namespace moldau::serde::protobuf

namespace moldau::serde {

bool declares_entries(std::string_view stored) { return stored.contains(protobuf::kEntryOpening); }

std::string text_with_places(std::string_view stored) {
  protobuf::PlaceWriter writer;
  for (std::string_view rest = stored; rest.contains('\n');) {
    writer.add(protobuf::take_until(rest, "\n"));
  }
  return writer.rewritten(stored);
}

std::string respelled(std::string_view text) {
  const bool is_base64 = text.find_first_of(";{") == std::string_view::npos;
  if (is_base64 || (!text.contains('\\') && !text.contains('+'))) return std::string(text);
  std::string out;
  while (!text.empty()) {
    const std::string_view piece = protobuf::take_piece(text);
    if (piece.front() == '"' || piece.front() == '\'') {
      out += protobuf::in_utf8(piece);
    } else if (piece != "+" || (!out.ends_with('e') && !out.ends_with('E'))) {
      out += piece;
    }
  }
  return out;
}

}  // namespace moldau::serde
