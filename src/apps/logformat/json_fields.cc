// A reader by recursive descent that holds only the path to its place.
#include "logformat/json_fields.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <vector>

namespace moldau::logformat {
namespace {

constexpr std::size_t kUnitEscapeBytes = 6;

// Of the \uXXXX that the text begins with.
std::optional<std::uint32_t> escaped_unit(std::string_view text) {
  if (text.size() < kUnitEscapeBytes || !text.starts_with("\\u")) return std::nullopt;
  std::uint32_t unit = 0;
  const char* end = text.data() + kUnitEscapeBytes;
  if (std::from_chars(text.data() + 2, end, unit, 16).ptr != end) return std::nullopt;
  return unit;
}

// Takes \uXXXX or a pair of them. Nothing for half a pair.
std::optional<std::uint32_t> take_code_point(std::string_view& text, std::uint32_t first) {
  text.remove_prefix(kUnitEscapeBytes);
  if (first < 0xd800 || first > 0xdfff) return first;
  const std::uint32_t second = escaped_unit(text).value_or(0);
  if (first > 0xdbff || second < 0xdc00 || second > 0xdfff) return std::nullopt;
  text.remove_prefix(kUnitEscapeBytes);
  return 0x10000 + ((first - 0xd800) << 10) + (second - 0xdc00);
}

void append_code_point(std::string& out, std::uint32_t point) {
  constexpr std::array<std::uint32_t, 4> kLeads{0, 0xc0, 0xe0, 0xf0};
  std::size_t more = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
  out += static_cast<char>(kLeads[more] | point >> (6 * more));
  while (more-- > 0) out += static_cast<char>(0x80 | (point >> (6 * more) & 0x3f));
}

bool is_json_atom(std::string_view word) {
  if (word == "true" || word == "false" || word == "null" || word == "NaN") return true;
  if (word.starts_with('-')) word.remove_prefix(1);
  return word == "Infinity" || (!word.empty() && word[0] >= '0' && word[0] <= '9' &&
                                word.find_first_not_of("0123456789+-.eE") == std::string::npos);
}

class JsonVisit {
 public:
  JsonVisit(std::string_view text, const std::function<void(const JsonField&)>& visit)
      : rest_(text), visit_(&visit) {
    path_.reserve(8);
  }

  bool whole() {
    if (!value()) return false;
    skip_space();
    return rest_.empty();
  }

 private:
  using Kind = JsonField::Kind;

  void skip_space() {
    while (!rest_.empty() &&
           (rest_[0] == ' ' || rest_[0] == '\n' || rest_[0] == '\r' || rest_[0] == '\t')) {
      rest_.remove_prefix(1);
    }
  }

  bool take(char c) {
    skip_space();
    if (!rest_.starts_with(c)) return false;
    rest_.remove_prefix(1);
    return true;
  }

  // Behind its first quote. One with escapes lies in `scratch`.
  std::optional<std::string_view> string(std::string& scratch) {
    scratch.clear();
    for (;;) {
      const auto stop = std::ranges::find_if(rest_, [](char c) { return c == '"' || c == '\\'; });
      if (stop == rest_.end()) return std::nullopt;
      const std::string_view run(rest_.begin(), stop);
      rest_.remove_prefix(run.size());
      if (*stop == '"') {
        rest_.remove_prefix(1);
        return scratch.empty() ? run : std::string_view(scratch.append(run));
      }
      take_json_escape(rest_, scratch.append(run));
    }
  }

  bool parts(bool named) {
    const char close = named ? '}' : ']';
    if (take(close)) return true;
    if (path_.size() == kJsonDepthMax) return false;
    std::string scratch;
    std::size_t index = 0;
    do {
      JsonStep step{.name = {}, .index = index++};
      if (named) {
        const auto name = take('"') ? string(scratch) : std::nullopt;
        if (!name || !take(':')) return false;
        step = {.name = *name, .index = std::nullopt};
      }
      path_.push_back(step);
      if (!value()) return false;
      path_.pop_back();
    } while (take(','));
    return take(close);
  }

  bool value() {
    if (take('"')) {
      const auto text = string(text_);
      if (text) (*visit_)({path_, Kind::kString, *text});
      return text.has_value();
    }
    const std::string_view from = rest_;
    Kind kind = Kind::kAtom;
    if (take('{') || take('[')) {
      kind = from[0] == '{' ? Kind::kObject : Kind::kArray;
      if (!parts(kind == Kind::kObject)) return false;
    } else {
      const auto ends = [](char c) { return c == ',' || c == '}' || c == ']' || c <= ' '; };
      const std::string_view word(rest_.begin(), std::ranges::find_if(rest_, ends));
      if (!is_json_atom(word)) return false;
      rest_.remove_prefix(word.size());
    }
    (*visit_)({path_, kind, from.substr(0, from.size() - rest_.size())});
    return true;
  }

  std::string_view rest_;
  const std::function<void(const JsonField&)>* visit_;
  std::vector<JsonStep> path_;
  std::string text_;
};

// Takes `word` if a step of the name ends behind it.
bool take_name_step(std::string_view& dotted, std::string_view word) {
  if (!dotted.starts_with(word)) return false;
  const std::string_view rest = dotted.substr(word.size());
  if (!rest.empty() && rest[0] != '.' && rest[0] != '[') return false;
  dotted = rest.substr(rest.starts_with('.') ? 1 : 0);
  return true;
}

}  // namespace

bool JsonField::is_named(std::string_view dotted) const {
  for (const JsonStep& step : path) {
    if (!step.index) {
      if (!take_name_step(dotted, step.name)) return false;
    } else if (const std::string index = std::to_string(*step.index);
               !take_name_step(dotted, index)) {
      take_name_step(dotted, "[" + index + "]");
    }
  }
  return dotted.empty();
}

std::string JsonField::dotted_name() const {
  std::string name;
  for (const JsonStep& step : path) {
    if (!step.index) name.append(name.empty() ? "" : ".").append(step.name);
  }
  return name;
}

bool visit_json(std::string_view text, const std::function<void(const JsonField&)>& visit) {
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  return JsonVisit(text, visit).whole();
}

bool is_json(std::string_view text) {
  return visit_json(text, [](const JsonField&) {});
}

void take_json_escape(std::string_view& text, std::string& out) {
  constexpr std::string_view kWritten = "\"\\/bfnrt";
  constexpr std::string_view kMeant = "\"\\/\b\f\n\r\t";
  if (const auto unit = escaped_unit(text)) {
    return append_code_point(out, take_code_point(text, *unit).value_or(0xfffd));
  }
  const std::size_t found = text.size() > 1 ? kWritten.find(text[1]) : std::string_view::npos;
  out += found == std::string_view::npos ? '\\' : kMeant[found];
  text.remove_prefix(found == std::string_view::npos ? 1 : 2);
}

std::string mended_json(std::string_view text, std::size_t depth_max) {
  std::string mended;
  mended.reserve(text.size());
  bool in_string = false;
  std::size_t depth = 0;
  while (!text.empty()) {
    std::string_view piece = text.substr(0, text[0] == '\\' ? 2 : 1);
    if (const auto unit = escaped_unit(text)) {
      const std::string_view from = text;
      piece = take_code_point(text, *unit) ? from.substr(0, from.size() - text.size()) : "\\ufffd";
    } else {
      text.remove_prefix(piece.size());
    }
    if (piece == "\"") in_string = !in_string;
    const bool opens = !in_string && (piece == "{" || piece == "[");
    if (opens && depth++ == depth_max) mended += "null";
    // Errors name their line.
    if (depth <= depth_max || piece == "\n") mended += piece;
    if (!in_string && (piece == "}" || piece == "]") && depth > 0) --depth;
  }
  return mended;
}

}  // namespace moldau::logformat
