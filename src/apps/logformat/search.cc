// Plain readings of JSON, and patterns.
#include "logformat/search.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <utility>

#include <fmt/core.h>

#include "base/json_escapes.h"
#include "base/text.h"

namespace moldau::logformat {
namespace {

constexpr std::string_view kJsonSpaces = " \t\r\n";
constexpr std::string_view kJsonPunctuation = "{}[]:,";

using ReadingTest = std::function<bool(std::string_view)>;

// Takes any text, since JSON also stands in the middle of lines, and since what is searched for is
// only a piece of it.
struct PlainReading {
  bool in_string = false;
  std::size_t brackets = 0;
  std::string plain = {};

  // Ends when `inner` holds for a string that has quotes in it.
  bool read(std::string_view text, const ReadingTest& inner) {
    plain.reserve(text.size());
    std::size_t begun = 0;
    while (!text.empty()) {
      const char c = text[0];
      if (c == '\\') {
        text.remove_prefix(base::append_json_escape(plain, text));
      } else if (!in_string && brackets > 0 && kJsonSpaces.contains(c)) {
        take_spaces(text);
      } else if (in_string && c != '"') {
        const auto stop = std::ranges::find_if(text, [](char x) { return x == '"' || x == '\\'; });
        plain.append(text.begin(), stop);
        text = {stop, text.end()};
      } else {
        const std::string_view string = std::string_view(plain).substr(begun);
        if (in_string && string.contains('"') && inner(string)) return true;
        if (c == '"') in_string = !in_string;
        if (c == '{' || c == '[') ++brackets;
        if ((c == '}' || c == ']') && brackets > 0) --brackets;
        plain += c;
        begun = plain.size();
        text.remove_prefix(1);
      }
    }
    return false;
  }

  void take_spaces(std::string_view& text) {
    const std::string_view spaces = text.substr(0, text.find_first_not_of(kJsonSpaces));
    text.remove_prefix(spaces.size());
    const bool between_tokens = (!plain.empty() && kJsonPunctuation.contains(plain.back())) ||
                                (!text.empty() && kJsonPunctuation.contains(text[0]));
    if (!between_tokens) plain += spaces;
  }
};

bool any_reading_from(std::string_view text, const ReadingTest& test, std::size_t depth) {
  if (depth == kJsonInStringsMax) return false;
  PlainReading reading;
  return reading.read(text, [&](std::string_view in) {
    return any_reading_from(in, test, depth + 1);
  }) || test(reading.plain);
}

// A piece of JSON may begin within a string or between strings.
std::vector<std::string> spellings_of(std::string wanted) {
  std::vector<std::string> spellings{std::move(wanted)};
  for (const bool in_string : {true, false}) {
    if (!in_string && !spellings[0].contains('"') && !spellings[0].contains('[')) continue;
    // So many brackets that the piece's own do not close them all.
    PlainReading reading{.in_string = in_string, .brackets = spellings[0].size() + 1};
    reading.read(spellings[0], [](std::string_view) { return false; });
    if (std::ranges::count(spellings, reading.plain) == 0) spellings.push_back(reading.plain);
  }
  return spellings;
}

bool is_ascii(char c) { return static_cast<unsigned char>(c) < 0x80; }

// RE2 knows the cases of all letters. Nothing where base::lower() does, or for what is not UTF-8.
std::optional<pattern::Search> in_any_case(std::string_view text) {
  if (text.size() > kFoldedSearchBytesMax || std::ranges::all_of(text, is_ascii)) {
    return std::nullopt;
  }
  std::string literal = "(?i)";
  for (const char c : text) {
    literal += is_ascii(c) ? fmt::format("\\x{:02x}", static_cast<int>(c)) : std::string(1, c);
  }
  auto compiled = pattern::Search::compile(literal);
  return compiled ? std::optional(*std::move(compiled)) : std::nullopt;
}

}  // namespace

bool any_plain_reading(std::string_view text, const ReadingTest& test) {
  text = without_schema_id(text);
  return (text.contains('"') || text.starts_with('[')) && any_reading_from(text, test, 0);
}

// After a mismatch the last star takes one byte more; earlier stars never need to.
bool matches_pattern(std::string_view pattern, std::string_view text) {
  std::size_t at = 0;
  std::size_t in_text = 0;
  std::optional<std::size_t> behind_star;
  std::size_t star_text = 0;
  while (in_text < text.size() || at < pattern.size()) {
    if (at < pattern.size() && pattern[at] == '*') {
      behind_star = ++at;
      star_text = in_text;
      continue;
    }
    const bool quoted = pattern.substr(at).starts_with("\\*");
    const std::size_t letter = at + (quoted ? 1 : 0);
    if (letter < pattern.size() && in_text < text.size() && pattern[letter] == text[in_text]) {
      at = letter + 1;
      ++in_text;
      continue;
    }
    if (!behind_star || star_text == text.size()) return false;
    at = *behind_star;
    in_text = ++star_text;
  }
  return true;
}

WholeMatch::WholeMatch(std::string wanted, Stars stars)
    : spellings_(spellings_of(std::move(wanted))), stars_(stars) {}

bool WholeMatch::matches(std::string_view text) const {
  const auto is = [this](std::string_view wanted, std::string_view given) {
    return stars_ == Stars::kAreStars ? wanted == given : matches_pattern(wanted, given);
  };
  if (is(spellings_[0], text)) return true;
  text = without_schema_id(text);
  if (!is_json(text) || text.find_first_of("\"[") == std::string_view::npos) return false;
  PlainReading reading;
  reading.read(text, [](std::string_view) { return false; });
  return std::ranges::any_of(spellings_, [&](const auto& one) { return is(one, reading.plain); });
}

TextSearch::TextSearch(std::string wanted)
    : spellings_(spellings_of(std::move(wanted))),
      spans_tokens_(spellings_[0].find_first_of(kJsonPunctuation) != std::string::npos) {
  for (std::string& one : spellings_) {
    one = base::lower(one);
    folded_.push_back(in_any_case(one));
  }
}

bool TextSearch::holds(std::string_view text, std::size_t spellings) {
  for (const auto& folded : std::span(folded_).first(spellings)) {
    if (folded && folded->occurs_in(text)) return true;
  }
  lowered_.resize(text.size());
  std::ranges::transform(text, lowered_.begin(), [](char c) { return base::lower(c); });
  // Unlike find(), it takes linear time whatever the text is.
  return std::ranges::any_of(std::span(spellings_).first(spellings), [this](const auto& one) {
    return memmem(lowered_.data(), lowered_.size(), one.data(), one.size()) != nullptr;
  });
}

bool TextSearch::is_in(std::string_view text) {
  if (holds(text, 1)) return true;
  if (!spans_tokens_ && spellings_.size() == 1 && !text.contains('\\')) return false;
  return any_plain_reading(text,
                           [this](std::string_view one) { return holds(one, spellings_.size()); });
}

std::string_view without_schema_id(std::string_view text) {
  constexpr std::size_t kFrameBytes = 5;
  return text.size() > kFrameBytes && text[0] == '\0' ? text.substr(kFrameBytes) : text;
}

std::string_view json_object_in(std::string_view text) {
  const auto skip_spaces = [&text] {
    text.remove_prefix(std::min(text.size(), text.find_first_not_of(kJsonSpaces)));
  };
  text = without_schema_id(text);
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  skip_spaces();
  if (text.starts_with("@cee:")) text.remove_prefix(5);
  skip_spaces();
  return text.starts_with('{') ? text : std::string_view();
}

}  // namespace moldau::logformat
