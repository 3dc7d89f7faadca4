// A reader by recursive descent that holds only the path to its place.
#include "logformat/json_fields.h"

#include <algorithm>
#include <vector>

#include "base/json_escapes.h"
#include "base/text.h"
#include "base/utf8.h"

namespace moldau::logformat {
namespace {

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
      rest_.remove_prefix(base::append_json_escape(scratch.append(run), rest_));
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
    if (!step.index) base::append_listed(name, step.name, ".");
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

std::string mended_json(std::string_view text, std::size_t depth_max) {
  std::string mended;
  mended.reserve(text.size());
  bool in_string = false;
  std::size_t depth = 0;
  while (!text.empty()) {
    std::string meant;
    std::string_view piece =
        text.substr(0, text[0] == '\\' ? base::append_json_escape(meant, text) : 1);
    text.remove_prefix(piece.size());
    if (meant == base::kUtf8Replacement) piece = "\\ufffd";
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
